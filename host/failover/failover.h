/*
 * Failover: a standby follows the archive of a host (host/backup/archive.h), and a promotion makes it the owner of that archive.
 */
#ifndef HOST_FAILOVER_FAILOVER_H
#define HOST_FAILOVER_FAILOVER_H

#include "host/backup/archive.h"

/* ---- promote.c ---- */

/* Makes the directory the owner of the archive, with the archive's state. It must be a standby, unless `restores`. Repeatable. */
sluice_status host_promote(host_backup_call *call, bool restores, sluice_error *err);

/* ---- claim.c ---- */

/* *ret_outdated: the archive has a change that the directory lacks, or with `raises` a higher term than its writer. */
sluice_status host_claim_compare(const host_transfer *transfer, bool raises, bool *ret_outdated, sluice_error *err);
sluice_status host_claim(host_transfer *transfer, bool *ret_outdated,
                         sluice_error *err); /* under the directory's lock */

/* ---- keys.c ---- */

/* Calls `each` for host_standby_keys, in worker processes and under the key's lock. Its failures count in the transfer. */
typedef sluice_status host_key_fn(host_transfer *transfer, const char *key, sluice_error *err);
sluice_status host_keys_each(host_transfer *transfer, host_key_fn *each, sluice_error *err);
/* Likewise, but only for the keys of the archive's changes. */
sluice_status host_keys_each_changed(host_transfer *transfer, host_key_fn *each, sluice_error *err);

/* ---- standby.c ---- */

/* Makes the directory a standby of the archive, unless it is the primary; *ret_standing says which. Reads host.json again. */
sluice_status host_standby_enter(host_transfer *transfer, host_standing *ret_standing, sluice_error *err);
/* Stores the role of a standby, held or not. */
sluice_status host_standby_hold(const host_transfer *transfer, host_standing *standing, bool held, sluice_error *err);
/* The keys of the archive and of the directory, each once, as host_record_keys gives them. */
sluice_status host_standby_keys(host_transfer *transfer, pf_buffer *keys, sluice_error *err);
/* Gives the directory the archive's state of a key, whose lock the caller holds. If the archive has a writer, it first raises the terms. */
sluice_status host_standby_fetch(host_transfer *transfer, const char *key, sluice_error *err);
/* Counts the commits that the copy lacks. With `logs`, it logs the newest of them. */
sluice_status host_count_uncopied(const host_transfer *transfer, const char *key, st_graph *graph, bool logs,
                                  uint64_t *ret_count, sluice_error *err);

#endif
