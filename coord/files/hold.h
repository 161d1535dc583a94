/*
 * A hold keeps an attempt from gc while no process has its lock, as between the requests of a load through a host.
 *
 * It is the file attempts/<id>/hold, with two 64-bit numbers: when it expires (microseconds since the epoch), and by how many
 * seconds a renewal extends it. An expired hold can still be renewed, until it is *revoked*: both numbers are then 0 for good.
 * A shorter file counts as revoked.
 *
 * Lock rule: a process changes a hold only while it has the attempt's lock, shared or alone, and byte 0 of the hold.
 * Crash rule: a revocation is durable before any file of the attempt is removed. So a wrong clock can cost a load its work, but
 * no load goes on with missing files.
 */
#ifndef COORD_FILES_HOLD_H
#define COORD_FILES_HOLD_H

#include "platform/ids.h"
#include "platform/volume/volume.h"

#define CO_HOLD_FILE "hold"
#define CO_NO_HOLD   INT64_C(-1) /* as an expiry; that of a revoked hold is 0 */

sluice_status co_hold_create(pf_volume *volume, const pf_id *attempt, uint32_t seconds, sluice_error *err);
/* NOT_FOUND if the hold is missing or revoked. */
sluice_status co_hold_renew(pf_volume *volume, const pf_id *attempt, sluice_error *err);
sluice_status co_hold_revoke(pf_volume *volume, const pf_id *attempt, sluice_error *err);
/* For a collector that has the attempt's lock alone: revokes a hold that has expired, unless `dry_run`. */
sluice_status co_hold_evict(pf_volume *volume, const pf_id *attempt, bool dry_run, bool *ret_is_held,
                            sluice_error *err);

/* These take no lock, so their results are only hints. */
sluice_status co_hold_read_expiry(pf_volume *volume, const pf_id *attempt, int64_t *ret_us, sluice_error *err);
typedef sluice_status co_hold_fn(void *context, const pf_id *attempt, int64_t expires_us, sluice_error *err);
sluice_status co_holds_list(pf_volume *volume, co_hold_fn *each, void *context, sluice_error *err);

#endif
