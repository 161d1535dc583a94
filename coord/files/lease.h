/*
 * Leases: on an object store, what keeps gc from the uploads of a write in progress and from the history that it reads.
 *
 * No kernel proves another machine's death. An attempt therefore adds a lease to ROOT before its first upload, and its
 * commit requires and removes it. gc evicts a lease whose attempt has been silent for long, which fences the owner: a
 * wrong clock costs work, never committed data. An id that was removed must not be taken again.
 */
#ifndef COORD_FILES_LEASE_H
#define COORD_FILES_LEASE_H

#include "store/graph/transaction.h"
#include "store/state/state.h"

/* Exists from the start of a backup into the graph until that completes or the graph is written to. It protects all
 * objects, because a backup uploads them under their original names. */
#define CO_BACKUP_LEASE "locks/backup"

/* Adds the lease, in a transaction of its own. It records the handle's pins that were taken after `since`
 * (st_bucket_lock_count); for one that gc has expired, the head of its branch. `substitutes`: the attempt takes fragments
 * out of their lists, and would lose its work if incremental compaction merged them. */
sluice_status co_lease_take(st_graph *graph, const pf_id *attempt, uint64_t since, bool substitutes, sluice_error *err);
/* Refreshes, and removes the lease if it exists. */
sluice_status co_lease_drop(st_graph *graph, const pf_id *attempt, sluice_error *err);
/* FENCED if the ROOT that was read last lacks the lease. */
sluice_status co_lease_check(st_graph *graph, const pf_id *attempt, sluice_error *err);
/* Inside a transaction: removes the lease. FENCED if it is gone. */
sluice_status co_lease_redeem(st_graph *graph, const pf_id *attempt, sluice_error *err);
/* Inside a transaction: has gc expired a generation that the handle has pinned since `since`? */
sluice_status co_pins_expired(st_graph *graph, uint64_t since, bool *ret_expired, sluice_error *err);

/* The two listings find nothing in a local graph. */
typedef sluice_status co_lease_fn(void *context, const pf_id *attempt, int64_t taken_us, sluice_error *err);
sluice_status co_leases_list(st_graph *graph, co_lease_fn *each, void *context, sluice_error *err);
typedef sluice_status co_lease_pin_fn(void *context, uint64_t incarnation, uint64_t generation, sluice_error *err);
sluice_status co_leases_list_pins(st_graph *graph, co_lease_pin_fn *each, void *context, sluice_error *err);
/* The pins of one lease, which must exist. A generation of UINT64_MAX keeps nothing. */
sluice_status co_lease_list_pins(st_graph *graph, const pf_id *attempt, co_lease_pin_fn *each, void *context,
                                 sluice_error *err);
/* For how long gc spares a silent attempt. False, with the default, if SLUICE_LEASE_SECONDS is invalid. */
bool co_lease_get_duration(int64_t *ret_us);
/* Is it certain that no attempt with a lease substitutes fragments? */
bool co_leases_allow_merging(st_graph *graph);

#endif
