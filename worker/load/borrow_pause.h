/*
 * A purge cannot finish while updates keep borrowing from the files that it replaces (adapters/maintain/purge.c). So one
 * that has to start over asks the branch's writers to copy rows for a while. No writer waits.
 *
 * The request is the file cache/borrow-pause: an incarnation, and the start and end of the pause in microseconds, as 64-bit
 * numbers. It is only a hint, and never synced. If it is lost, torn or overwritten by another purge, the purge needs
 * another round. That of a dead purge expires.
 */
#ifndef WORKER_LOAD_BORROW_PAUSE_H
#define WORKER_LOAD_BORROW_PAUSE_H

#include "store/read/snapshot.h"

/* Replaces any earlier pause; a duration of 0 only ends it. */
sluice_status wk_borrowing_pause(st_graph *graph, uint64_t incarnation, int64_t duration_us, sluice_error *err);
sluice_status wk_borrowing_is_paused(const st_snapshot *base, bool *ret_paused, sluice_error *err);

#endif
