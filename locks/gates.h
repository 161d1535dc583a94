/*
 * A gate is a shared or exclusive lock on a branch's schema, on the branch, or on one table. A write takes all of its
 * gates before it revalidates its plan, and holds them until it has finished (stages C to H; OW-060 to OW-062).
 *
 * Every gate is a byte-range lock in the branch's lock file. That orders all pools and embedded writers, and the kernel
 * releases it if the process dies. A pool's worker first takes an entry in the region's gate table (shm/gate_table.h),
 * which queues waiters in order of arrival and records a holder's death. Without a region, as in a single process or
 * the simulator, only the file lock is taken.
 *
 * Gates only order writes and avoid wasted work. Correctness rests on the publish lock, which is not a gate. In builds
 * with failpoints, SLUICE_NO_GATES=1 disables all gates, so that tests can show this.
 */
#ifndef LOCKS_GATES_H
#define LOCKS_GATES_H

#include "locks/oslock.h"
#include "platform/ids.h"

typedef enum lk_gate_kind { LK_GATE_SCHEMA, LK_GATE_BRANCH, LK_GATE_TABLE } lk_gate_kind;
typedef struct lk_gate_key {
    lk_gate_kind kind;
    uint64_t incarnation; /* of the branch */
    uint64_t table;       /* only for LK_GATE_TABLE */
    bool exclusive;
} lk_gate_key;

/* Access to a pool's gate table, provided by shm_gate_hooks. A process without a region passes NULL. */
typedef struct lk_gate_hooks {
    void *context;
    /* *ret_orphaned: an earlier holder died. The mark stays until a holder settles the gate. */
    sluice_status (*enter)(void *context, const lk_gate_key *key, const pf_id *operation, pf_deadline deadline,
                           bool *ret_orphaned, pf_id *ret_orphan_operation, sluice_error *err);
    void (*settle)(void *context, const lk_gate_key *key);
    void (*leave)(void *context, const lk_gate_key *key);
} lk_gate_hooks;

typedef struct lk_gates lk_gates;
/* Takes the gates of `keys`, which must be of one branch. They may be in any order, and a duplicate gets the
 * stronger mode. LIVE_WRITER_CONTENTION at the deadline, with nothing held.
 *
 * *ret_orphaned: an earlier holder of some gate died, and its intent must be recovered before the gates are used. A
 * death outside the pool leaves no mark, so a write lists the intents again in any case. If it finds a dead owner's,
 * it releases the gates and runs recovery. */
sluice_status lk_gates_take(lk_lockfile *lockfile, const lk_gate_hooks *hooks, const lk_gate_key *keys, uint32_t count,
                            const pf_id *operation, pf_deadline deadline, lk_gates **ret_gates, bool *ret_orphaned,
                            sluice_error *err);
/* Clears the orphan marks, if there are any. Call it under the gates, once no overlapping intent of a dead owner
 * remains. */
void lk_gates_settle(lk_gates *gates);
void lk_gates_release(lk_gates *gates); /* accepts NULL; unsettled orphan marks stay */

/* The same for the end of a write: also releases every other lock of the lock file, all with one system call. */
void lk_gates_release_all(lk_gates *gates);

#endif
