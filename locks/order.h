/*
 * The lock order (docs/internals/locking.md "Lock order"). Builds with assertions record the locks that are held.
 * Waiting for a lock that does not rank after all of those is a bug, and calls lk_order_failed. Release builds record
 * nothing.
 *
 * Locks are held by an *actor*, which is one volume of a process. Two handles of one process are two actors: they
 * conflict like two processes, and only a timeout reveals that. The actor NULL is the process itself, and is checked
 * against all of its volumes. It holds the region's latches.
 *
 * lk_take records the bytes of lock files, and the code of every other lock calls these functions itself. A try-lock
 * never waits and cannot deadlock, so it is recorded but not checked.
 */
#ifndef LOCKS_ORDER_H
#define LOCKS_ORDER_H

#include <stdint.h>

typedef enum lk_rank {
    LK_RANK_COMPACTION, /* ordered by table id */
    LK_RANK_ADMISSION,
    LK_RANK_CLAIM,
    LK_RANK_ATTEMPT,
    LK_RANK_SCHEMA_GATE,
    LK_RANK_BRANCH_GATE,
    LK_RANK_TABLE_GATE,  /* ordered by table id */
    LK_RANK_INTENT_SLOT, /* ordered by slot */
    LK_RANK_REFS,
    LK_RANK_PUBLISH,
    LK_RANK_RECLAIM,
    LK_RANK_CONTROL_PUBLISH,
    LK_RANK_LATCH_TASKS,
    LK_RANK_LATCH_GRAPHS,
    LK_RANK_LATCH_GATES,
    LK_RANK_LATCH_PINS,
    LK_RANK_LATCH_WORKERS
} lk_rank;

extern void (*lk_order_failed)(lk_rank held, lk_rank wanted); /* aborts unless replaced (tests) */

#ifndef NDEBUG
/* Call it before a wait. Checks that the lock ranks after all that this actor holds. */
void lk_order_wait(const void *actor, lk_rank rank, uint64_t detail); /* detail: a table id, a slot, or 0 */
/* Call them after taking and after releasing a lock. Each hold of the same lock is recorded separately. */
void lk_order_take(const void *actor, lk_rank rank, uint64_t detail);
void lk_order_drop(const void *actor, lk_rank rank, uint64_t detail);
#else
#define lk_order_wait(actor, rank, detail) ((void)(actor), (void)(rank), (void)(detail))
#define lk_order_take                      lk_order_wait
#define lk_order_drop                      lk_order_wait
#endif

#endif
