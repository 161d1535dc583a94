/*
 * The ids of restored entries.
 *
 * A created graph's entry has the graph's id. A restore that cannot use the id in the backup takes the first unused one in a
 * sequence that is derived from it and the graph's name. So a repeated restore finds the directory of an interrupted one, and
 * the later entries of a graph can be found from an earlier one.
 *
 * An id also holds its depth: the number of restores under another name that lie between it and the created graph. This
 * distinguishes a copy from its original.
 */
#ifndef HOST_DISK_ANCESTRY_H
#define HOST_DISK_ANCESTRY_H

#include "platform/ids.h"

unsigned host_entry_depth(const char *id);
/* Replaces `id` with the next one of its sequence. */
void host_entry_derive(char id[PF_ID_TEXT], const char *name, unsigned depth);

#endif
