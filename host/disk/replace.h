/*
 * Documents that a host replaces, such as a graph's entry (host/disk/entry.h). A document's `id` is its path without ".json".
 *
 * A volume cannot rename over a file. So a change syncs ID.next, commits by deleting ID.json, and then renames ID.next.
 * ID.next is therefore garbage beside ID.json, and the document without it.
 * A document has one writer at a time, who settles it before anything else. Readers never wait for it.
 * On a disk that is almost full, a change uses a spare file instead (host/disk/spares.h).
 */
#ifndef HOST_DISK_REPLACE_H
#define HOST_DISK_REPLACE_H

#include "platform/buffer.h"
#include "platform/volume/volume.h"

#define HOST_LIVE ".json"
#define HOST_NEXT ".next"

typedef char host_entry_name[96];
const char *host_entry_file(const char *id, const char *suffix, host_entry_name name); /* returns `name` */

/* A document exists if ID.json or ID.next does. With a concurrent writer, this may miss it. */
sluice_status host_entry_exists(pf_volume *volume, const char *id, bool *ret_exists, sluice_error *err);
sluice_status host_entry_read(pf_volume *volume, const char *id, size_t max, pf_buffer *ret_text, sluice_error *err);
/* Creates or replaces it, durably. After an error it has the old or the new content. */
sluice_status host_entry_write(pf_volume *volume, const char *id, const pf_buffer *text, sluice_error *err);
bool host_entry_equal(const pf_buffer *one, const pf_buffer *other);
sluice_status host_entry_settle(pf_volume *volume, const char *id, sluice_error *err); /* no ID.next is left */

#endif
