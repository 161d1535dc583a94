/*
 * Spare files let a host replace its documents on a full disk: entries, revisions and term.json (host/disk/replace.h).
 *
 * Deleting a reserve would not do, because another writer can take the freed space first. Instead, the new text is written
 * over the blocks of a file in .spare/, which is then exchanged with the document. The old version becomes the spare, so
 * this can be repeated without end.
 *
 * Crash rules: the text is synced before the exchange, which commits. A used spare is overwritten only after all directories
 * of documents have been synced. Its last writer may have died before that, and a power loss would make it a document again.
 *
 * Locks, on bytes of the file itself, and never awaited: a writer owns a spare until the exchange. It excludes readers while
 * it writes, because a reader may have opened the file when it was still a document. Other programs take no locks,
 * so unused spares are taken first, and a refill replaces the used ones with new files.
 */
#ifndef HOST_DISK_SPARES_H
#define HOST_DISK_SPARES_H

#include "platform/buffer.h"
#include "platform/volume/volume.h"

/* Creates the spares, and erases and extends the used ones. It does nothing while the disk has no room for that. */
sluice_status host_spares_refill(pf_volume *catalog, sluice_error *err);
/* Replaces an existing file if the disk is almost full and the volume has a spare. The caller then syncs its directory. */
sluice_status host_spares_replace(pf_volume *volume, const char *path, const pf_buffer *text, bool *ret_replaced,
                                  sluice_error *err);
/* st_document_read for a file that may become a spare meanwhile. */
sluice_status host_spares_read(pf_volume *volume, const char *path, size_t max, pf_buffer *ret_text, sluice_error *err);

#endif
