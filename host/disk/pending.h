/*
 * Marks for the graphs that a promoted host has not taken over, because their turn has not come or because that failed.
 * The copy of such a *pending* graph may be newer than its directory, and may still have the previous owner's term.
 *
 *   .pending/KEY           the mark. Its content is the last failure, if any; that is only a hint, and is not synced
 *   .pending/KEY.removed   an operator has removed the graph since
 *   .pending/KEY.revoked   an operator has revoked a token in its entry, and the record may still have that token
 *   .pending/KEY.cleared   the former mark, until its removal is durable. A reader that finds it syncs. The main loop
 *                          may not, so it takes the graph for marked until a child has done that
 *
 * Invariants:
 *
 *   1. A mark is durable before the directory becomes the primary, and durably gone before its graph is copied.
 *   2. A pending graph serves no request, and no round writes its copy.
 *   3. Its record is marked as removed only if KEY.removed exists.
 *   4. While KEY.revoked exists, no record adds a token to its entry.
 *
 * Marks mean nothing to a standby. Their writers hold the key's lock, or are the promotion itself.
 */
#ifndef HOST_DISK_PENDING_H
#define HOST_DISK_PENDING_H

#include "platform/buffer.h"
#include "platform/volume/volume.h"

typedef struct host_pending {
    bool marked, removed, revoked;
    bool is_clearing;   /* marked only by KEY.cleared */
    sluice_error cause; /* its code and message; SLUICE_OK: no attempt has failed */
} host_pending;

/* `catalog` may be NULL. */
sluice_status host_pending_read(pf_volume *catalog, const char *key, host_pending *ret_pending, sluice_error *err);
/* The error with which a pending graph refuses a request. */
sluice_status host_pending_refuse(const host_pending *pending, sluice_error *err);
/* Appends each marked key, as PF_ID_TEXT bytes. */
sluice_status host_pending_keys(pf_volume *catalog, pf_buffer *keys, sluice_error *err);

/* `cause` may be NULL. The mark is durable after host_pending_sync. */
sluice_status host_pending_mark(pf_volume *catalog, const char *key, const sluice_error *cause, sluice_error *err);
sluice_status host_pending_sync(pf_volume *catalog, sluice_error *err);
/* These are durable. All but the last require the mark. */
sluice_status host_pending_set_revoked(pf_volume *catalog, const char *key, bool revoked, sluice_error *err);
sluice_status host_pending_set_removed(pf_volume *catalog, const char *key, bool removed, sluice_error *err);
sluice_status host_pending_clear(pf_volume *catalog, const char *key, sluice_error *err);
sluice_status host_pending_clear_all(pf_volume *catalog, sluice_error *err);

/* Makes their directory in advance. It then stays, because a full disk has room only for empty files. */
sluice_status host_pending_prepare(pf_volume *catalog, sluice_error *err);

#endif
