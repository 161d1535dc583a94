/*
 * A latch is a robust, error-checking, process-shared mutex in the shared region. It guards one table, and is held for
 * microseconds.
 *
 * If the holder dies, the kernel releases the mutex and reports EOWNERDEAD to the next process that takes it. In that
 * process lk_latch_take runs the table's repair function, and then returns LK_HELD_AFTER_DEATH. If the table cannot be
 * repaired, the function poisons the region and returns false. The mutex is then released in a usable state, and the
 * caller gets LK_POISONED.
 *
 * Rules:
 *   1. A repair can be killed at any point, and the next holder then repeats it. So it must be restartable, depend only
 *      on the region, and not allocate.
 *   2. A latch is never moved, copied or initialized again while any process maps the region.
 *   3. No latch is held across exec, fork or a wait.
 *
 * A stopped holder is alive and keeps the latch. Waiters give up at their deadline. The supervisor detects such a
 * holder by lk_latch_owner and `holds`, and kills it.
 */
#ifndef LOCKS_LATCH_H
#define LOCKS_LATCH_H

#include "locks/order.h"
#include "platform/check.h"
#include "platform/clock.h"
#include <pthread.h>
#include <stdatomic.h>

typedef enum lk_latch_result {
    LK_HELD,
    LK_HELD_AFTER_DEATH, /* the last holder died; the table was repaired */
    LK_TIMEOUT,
    LK_POISONED /* the table or the mutex cannot be recovered, so the region must be abandoned */
} lk_latch_result;

typedef struct lk_latch {
    alignas(64) pthread_mutex_t mutex;
    _Atomic uint64_t holds; /* how often it was taken; written by the holder */
} lk_latch;

typedef bool lk_latch_repair_fn(void *table);

void lk_latch_init(lk_latch *latch); /* once, before any other process maps the region */
/* The slow path of lk_latch_take, after a first try that failed with `error_number`. */
lk_latch_result lk_latch_take_slow(lk_latch *latch, int error_number, pf_deadline deadline, lk_latch_repair_fn *repair,
                                   void *table);

/* The first try is a timed lock with an expired time. pthread_mutex_trylock is avoided, because in glibc 2.36 it
 * leaves the mutex locked when it returns ENOTRECOVERABLE. */
static inline lk_latch_result lk_latch_take(lk_latch *latch, lk_rank rank, pf_deadline deadline,
                                            lk_latch_repair_fn *repair, void *table)
{
    static const struct timespec passed = {0, 0};
    lk_order_wait(NULL, rank, 0);
    int error_number = pthread_mutex_timedlock(&latch->mutex, &passed);
    lk_latch_result result =
        error_number == 0 ? LK_HELD : lk_latch_take_slow(latch, error_number, deadline, repair, table);
    if (result == LK_HELD || result == LK_HELD_AFTER_DEATH) {
        uint64_t holds = atomic_load_explicit(&latch->holds, memory_order_relaxed);
        atomic_store_explicit(&latch->holds, holds + 1, memory_order_relaxed);
        lk_order_take(NULL, rank, 0);
    }
    return result;
}

static inline void lk_latch_release(lk_latch *latch, lk_rank rank)
{
    lk_order_drop(NULL, rank, 0);
    PF_ALWAYS(pthread_mutex_unlock(&latch->mutex) == 0);
}

/* The thread id of the holder at this instant, as the kernel sees it, or 0. For the supervisor and for assertions. */
int32_t lk_latch_owner(const lk_latch *latch);

#endif
