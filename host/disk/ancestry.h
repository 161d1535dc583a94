/*
 * The ids of restored entries.
 *
 * A created graph's entry has the graph's id. A restore that cannot use the id in the backup takes the first unused one in a
 * sequence that is derived from it and the graph's name. So a repeated restore finds the directory of an interrupted one, and
 * the later entries of a graph can be found from an earlier one.
 *
 * An id also holds its depth: the number of restores under another name that lie between it and the created graph. This
 * distinguishes a copy from its original.
 *
 * The entries of one graph id are *relatives*. A withdrawal of access changes several of them (host/manage/relatives.c), so
 * whoever edits, removes or restores an entry holds a lock that they all share.
 */
#ifndef HOST_DISK_ANCESTRY_H
#define HOST_DISK_ANCESTRY_H

#include "platform/ids.h"
#include "platform/volume/volume.h"

unsigned host_entry_depth(const char *id);
/* Replaces `id` with the next one of its sequence. */
void host_entry_derive(char id[PF_ID_TEXT], const char *name, unsigned depth);

/* Sets nothing if the entry's id may be a derived one, and it has no graph in `directory` whose id can be read. */
void host_entry_read_graph_id(const char *directory, const char *id, pf_id *ret_graph_id);
/* Takes the lock of the entry's relatives. *ret_lock stays NULL if no backup or restore has used the directory, since no
 * entry has relatives then. The caller closes it, also after an error. */
sluice_status host_relatives_lock(const char *directory, pf_volume *catalog, const char *id, pf_file **ret_lock,
                                  sluice_error *err);

#endif
