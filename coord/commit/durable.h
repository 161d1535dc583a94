/*
 * Makes the tail of a log durable before anything relies on it.
 *
 * A record is visible before its flush returns, and its writer may die in between. A caller that builds on such a record,
 * or gives an answer that depends on it, must first raise the durable watermark over it (docs/reference/contract.md).
 *
 * `locks` is the branch's lock file, or NULL to open it for the call. The caller holds no publish lock, unless stated.
 */
#ifndef COORD_COMMIT_DURABLE_H
#define COORD_COMMIT_DURABLE_H

#include "locks/oslock.h"
#include "store/state/state.h"

/* Opens "branches/<incarnation>/locks". The caller closes it. */
sluice_status co_branch_locks(st_graph *graph, uint64_t incarnation, lk_lockfile **ret_locks, sluice_error *err);

/* Waits for a publisher in progress, repairs the log if it is suspect, and makes its entire tail durable. */
sluice_status co_log_settle(st_graph *graph, st_log *log, lk_lockfile *locks, pf_deadline deadline, sluice_error *err);
/* Takes the branch's publish lock, and continues its log in a new segment. *ret_last is the last generation before that. */
sluice_status co_start_segment(st_graph *graph, uint64_t incarnation, uint64_t *ret_last, sluice_error *err);
/* Returns when `generation`, which the handle has seen, is durable. Does no I/O if the handle knows that it is. */
sluice_status co_log_rely(st_graph *graph, st_log *log, lk_lockfile *locks, uint64_t generation, pf_deadline deadline,
                          sluice_error *err);

#endif
