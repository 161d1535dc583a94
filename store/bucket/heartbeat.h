/*
 * Keeping a metadata file alive without a thread: long work calls st_bucket_heartbeat, which now and then stores the
 * time in that file. Opening, creating or syncing any file of the volume counts as such a call.
 *
 * Invariants:
 *   1. A renewal never changes what its handle reads, so it is safe anywhere outside a request to the store.
 *   2. It never creates the file, and is best effort: nothing may rely on one.
 */
#ifndef STORE_BUCKET_HEARTBEAT_H
#define STORE_BUCKET_HEARTBEAT_H

#include "platform/volume/volume.h"

/* Accepts any volume, and NULL. */
void st_bucket_heartbeat(pf_volume *volume);

/* ---- These require a bucket ---- */

/* Ends all renewals, and begins to measure the gaps between heartbeats. */
void st_bucket_heartbeat_reset(pf_volume *volume);
int64_t st_bucket_longest_gap_ms(pf_volume *volume); /* since then */
/* For `duration_ms`, a heartbeat in each period stores the wall clock, in microseconds, in the file's first 8 bytes. This
 * replaces the previous call. */
void st_bucket_keep_alive(pf_volume *volume, const char *path, int64_t period_ms, int64_t duration_ms);

#endif
