/*
 * The slow path of a latch: waiting, and repairing after a holder's death (see locks/latch.h).
 *
 * Crash rule: after EOWNERDEAD the table is repaired first, and pthread_mutex_consistent is called second. If the
 * process is killed before that call, the next one gets EOWNERDEAD too and repeats the repair. No path unlocks the
 * mutex without that call, which would make it permanently unusable.
 */
#include "locks/latch.h"
#include "platform/check.h"
#include "platform/test_clock.h"
#include <errno.h>
#include <linux/futex.h>
#include <string.h>

static_assert(sizeof(lk_latch) % 64 == 0, "a latch fills whole cache lines");

void lk_latch_init(lk_latch *latch)
{
    pthread_mutexattr_t attributes;
    PF_ALWAYS(pthread_mutexattr_init(&attributes) == 0);
    PF_ALWAYS(pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED) == 0);
    PF_ALWAYS(pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST) == 0);
    PF_ALWAYS(pthread_mutexattr_settype(&attributes, PTHREAD_MUTEX_ERRORCHECK) == 0);
    PF_ALWAYS(pthread_mutex_init(&latch->mutex, &attributes) == 0);
    PF_ALWAYS(pthread_mutexattr_destroy(&attributes) == 0);
    atomic_store(&latch->holds, 0);
}

static int lock_until(pthread_mutex_t *mutex, pf_deadline deadline)
{
    if (deadline.monotonic_ns == INT64_MAX)
        return pthread_mutex_lock(mutex);
    int64_t at = pf_test_clock_to_kernel(deadline.monotonic_ns);
#if !__GLIBC_PREREQ(2, 30) /* only the wall clock can bound the wait */
    if (__builtin_add_overflow(at - pf_monotonic_ns(), pf_wall_us() * 1000, &at))
        return pthread_mutex_lock(mutex);
#define pthread_mutex_clocklock(mutex, clock, until) pthread_mutex_timedlock(mutex, until)
#endif
    struct timespec until = {.tv_sec = (time_t)(at / 1000000000), .tv_nsec = (long)(at % 1000000000)};
    return pthread_mutex_clocklock(mutex, CLOCK_MONOTONIC, &until);
}

lk_latch_result lk_latch_take_slow(lk_latch *latch, int error_number, pf_deadline deadline, lk_latch_repair_fn *repair,
                                   void *table)
{
    if (error_number == ETIMEDOUT && deadline.monotonic_ns > 0)
        error_number = lock_until(&latch->mutex, deadline);
    if (error_number == ETIMEDOUT)
        return LK_TIMEOUT;
    if (error_number == ENOTRECOVERABLE)
        return LK_POISONED;
    PF_ALWAYS(error_number == 0 || error_number == EOWNERDEAD);
    lk_latch_result result = LK_HELD;
    if (error_number == EOWNERDEAD) {
        bool repaired = repair(table);
        PF_ALWAYS(pthread_mutex_consistent(&latch->mutex) == 0);
        if (!repaired) {
            PF_ALWAYS(pthread_mutex_unlock(&latch->mutex) == 0);
            return LK_POISONED;
        }
        result = LK_HELD_AFTER_DEATH;
    }
    return result;
}

/* The mutex's first word is the kernel's robust futex word (Documentation/locking/robust-futex-ABI), whose low 30
 * bits are the owner's thread id. It is exact at every instruction, which a separate word of our own could not be. */
int32_t lk_latch_owner(const lk_latch *latch)
{
    static_assert(sizeof(_Atomic uint32_t) == sizeof(uint32_t), "an atomic word is a plain word");
    const _Atomic uint32_t *word = (const _Atomic uint32_t *)(const void *)&latch->mutex;
    uint32_t value = atomic_load(word);
    return (value & FUTEX_OWNER_DIED) != 0 ? 0 : (int32_t)(value & FUTEX_TID_MASK);
}
