/*
 * The gate table records which workers of one pool hold each gate, and which wait for it (docs/internals/locking.md
 * "Gates"). It admits them in order of arrival. The gate's file lock is taken afterwards (locks/gates.h).
 *
 * Invariants, which shm_gates_check verifies after a death under the latch:
 *   1. Holds and waits are recorded only in each worker's shm_holder. A gate's counts are computed from those, so the
 *      two cannot disagree.
 *   2. A gate has at most one exclusive holder, and then no shared one. A worker holds a gate at most once.
 *   3. An entry is in use exactly if it has a holder or a waiter, or is orphaned. A key has at most one entry.
 *
 * The waiter with the lowest ticket is next. If it could enter but does not within SHM_TURN_MS, it is presumably
 * stopped, and moves to the back. Waiters sleep on the gate's futex for SHM_WAIT_MS at a time, so a lost wake-up causes
 * a delay and never a hang.
 *
 * Crash rule: a dead worker keeps its gates until the supervisor has reaped it and calls shm_gates_bury. That releases
 * them, and marks each as orphaned by the worker's operation. The mark blocks nobody. It is reported to each later
 * holder until one clears it with shm_gate_settle. If two holders of a shared gate die, they leave one mark.
 */
#ifndef SHM_GATE_TABLE_H
#define SHM_GATE_TABLE_H

#include "locks/gates.h"
#include "shm/slots.h"

#define SHM_TURN_MS 100

void shm_gates_init(shm_region *region); /* once, by shm_region_make */
bool shm_gates_check(const shm_region *region);
bool shm_gates_repair(void *region); /* as shm_tasks_repair */

typedef struct shm_gate_answer {
    bool entered;
    bool orphaned; /* only if entered */
    pf_id orphan_operation;
    pf_id holder_operation;           /* if not entered: of a current holder; nil if there are only waiters */
    const _Atomic uint32_t *sequence; /* if not entered: the futex to wait on; `seen` is its current value */
    uint32_t seen;
} shm_gate_answer;

/* Enters the gate if it is this worker's turn and no holder conflicts, and otherwise registers it as a waiter.
 * RESOURCE_LIMIT if the table or the worker's list is full. `now_ns` is monotonic time. With SHM_NOW, the clock is
 * read only if another waiter's turn must be timed. */
#define SHM_NOW INT64_MIN
sluice_status shm_gate_try(shm_region *region, const shm_token *token, const lk_gate_key *key, const pf_id *operation,
                           int64_t now_ns, shm_gate_answer *ret_answer, sluice_error *err);
/* Cancels this worker's wait, if it has one. */
sluice_status shm_gate_give_up(shm_region *region, const shm_token *token, sluice_error *err);
/* Clears the orphan mark of a gate that this worker holds. */
sluice_status shm_gate_settle(shm_region *region, const shm_token *token, const lk_gate_key *key, sluice_error *err);
sluice_status shm_gate_leave(shm_region *region, const shm_token *token, const lk_gate_key *key, sluice_error *err);
/* For the supervisor, after it has reaped a worker: releases and orphans its gates, and cancels its wait. The caller
 * then wakes the waiters (shm_wake_all). */
sluice_status shm_gates_bury(shm_region *region, uint32_t slot, sluice_error *err);

typedef struct shm_gate_status { /* of a gate that is held, awaited or orphaned */
    lk_gate_kind kind;
    uint64_t incarnation, table;
    uint32_t holders, waiters;
    bool exclusive, orphaned;
} shm_gate_status;
/* Describes up to `most` gates, and returns their number. It takes no latch, so the result is approximate. */
uint32_t shm_gates_status(const shm_region *region, shm_gate_status *statuses, uint32_t most);

/* A worker's access to the table, for lk_gates_take. The hooks repeat shm_gate_try until it succeeds, the deadline
 * passes or the job is cancelled. */
typedef struct shm_gate_user {
    shm_region *region;
    shm_token token;
} shm_gate_user;
lk_gate_hooks shm_gate_hooks(shm_gate_user *user); /* `user` must outlive the hooks */

#endif
