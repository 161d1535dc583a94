/*
 * Failover: a standby follows the archive of a host (host/backup/archive.h), and a promotion makes it the owner of that archive.
 */
#ifndef HOST_FAILOVER_FAILOVER_H
#define HOST_FAILOVER_FAILOVER_H

#include "host/backup/archive.h"

/* ---- promote.c ---- */

/* Makes the directory the owner of the archive, with the archive's state. It must be a standby, unless `restores`. Repeatable.
 * If some graphs fail, the host is promoted all the same: it returns the code of the first, with `committed` true. */
sluice_status host_promote(host_backup_call *call, bool restores, sluice_error *err);
/* The error with which host_promote would refuse this directory. */
sluice_status host_promotion_check(const host_transfer *transfer, bool restores, sluice_error *err);

/* ---- room.c ---- */

/* On a full disk, creates the entries that a standby lacks, and may delete removed graphs for that. NO_SPACE if they do not fit.
 * The standby must not be held. It does not change the archive. */
sluice_status host_promotion_reserve_room(host_transfer *transfer, sluice_error *err);

/* ---- forecast.c ---- */

/* Puts the members that say what a promotion would lose or fail to take over. It changes neither the archive nor the directory.
 * Unless `examines`, it relies on what a running standby knows, and sends no request for a graph. */
sluice_status host_promotion_forecast(const host_backup_call *call, bool examines, st_json *json, sluice_error *err);

/* ---- tenant.c; the caller holds the key's lock ---- */

/* Gives the graph the entry of its record. If that is unusable, a graph without an entry gets one with its key as the name. */
sluice_status host_provide_entry(host_transfer *transfer, const char *key, sluice_error *err);
/* Raises the key's terms and fetches it. After a failure of that key alone, it is pending and counts as degraded. */
sluice_status host_take_over_key(host_transfer *transfer, const char *key, sluice_error *err);
/* The same for a primary, if the key is pending. Success ends that state, unless its graph is removed. */
sluice_status host_take_over_pending(host_transfer *transfer, const char *key, sluice_error *err);

/* ---- diagnose.c ---- */

/* OK if the failure is that of one key. Else the archive as a whole fails or has another owner, and `failure` says so. */
sluice_status host_check_key_at_fault(const host_transfer *transfer, sluice_error *failure);
/* For a key without a record: NOT_FOUND if its copy shows that the record was lost. */
sluice_status host_check_record_deleted(const host_archive *archive, const char *key, sluice_error *err);
sluice_status host_fail_lost_record(const char *key, sluice_error *err);

/* ---- claim.c ---- */

/* *ret_outdated: the archive has a change that the directory lacks, or with `raises` a higher term than its writer. */
sluice_status host_claim_compare(const host_transfer *transfer, bool raises, bool *ret_outdated, sluice_error *err);
sluice_status host_claim(host_transfer *transfer, bool *ret_outdated,
                         sluice_error *err); /* under the directory's lock */

/* ---- keys.c ---- */

/* Calls `each` for host_standby_keys, in worker processes and under the key's lock. Its failures count in the transfer. */
typedef sluice_status host_key_fn(host_transfer *transfer, const char *key, sluice_error *err);
sluice_status host_keys_each(host_transfer *transfer, host_key_fn *each, sluice_error *err);
/* Likewise for these keys. */
sluice_status host_keys_each_of(host_transfer *transfer, const pf_buffer *keys, host_key_fn *each, sluice_error *err);
/* Likewise for the copies that have neither a record nor an entry. It lists every object of the archive. */
sluice_status host_keys_each_unrecorded(host_transfer *transfer, host_key_fn *each, sluice_error *err);
/* Likewise, but only for the keys of the archive's changes. */
sluice_status host_keys_each_changed(host_transfer *transfer, host_key_fn *each, sluice_error *err);

/* ---- standby.c ---- */

/* Makes the directory a standby of the archive, unless it is the primary; *ret_standing says which. Reads host.json again. */
sluice_status host_standby_enter(host_transfer *transfer, host_standing *ret_standing, sluice_error *err);
/* Stores the role of a standby, held or not. */
sluice_status host_standby_hold(const host_transfer *transfer, host_standing *standing, bool held, sluice_error *err);
/* For a key without an entry: undoes a removal on this machine that the archive does not have. */
sluice_status host_standby_revive(host_transfer *transfer, const char *key, sluice_error *err);
/* Applies the record's entry. `current`: the directory's, which is empty if there is none. */
sluice_status host_standby_write_entry(host_transfer *transfer, const host_record *record, const pf_buffer *current,
                                       sluice_error *err);
/* The keys of the archive and of the directory, each once, as host_record_keys gives them. */
sluice_status host_standby_keys(host_transfer *transfer, pf_buffer *keys, sluice_error *err);
/* Gives the directory the archive's state of a key, whose lock the caller holds. If the archive has a writer, it first raises the terms. */
sluice_status host_standby_fetch(host_transfer *transfer, const char *key, sluice_error *err);
/* Counts the commits that the copy lacks. With `logs`, it logs the newest of them. */
sluice_status host_count_uncopied(const host_transfer *transfer, const char *key, st_graph *graph, bool logs,
                                  uint64_t *ret_count, sluice_error *err);

#endif
