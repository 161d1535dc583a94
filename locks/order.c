/*
 * Records the locks that this thread holds, and checks the lock order before each wait (see locks/order.h).
 *
 * The list is thread-local, since each handle belongs to one thread. A forked child starts with its parent's list,
 * which is correct for locks that it inherits on purpose. The list has a fixed size and needs no allocation or lock,
 * because it is used inside latches and after a death.
 */
#include "locks/order.h"
#include "platform/check.h"
#include <stddef.h>

#ifndef NDEBUG

/* Two locks for each of 1,024 tables, and those around them. Further ones are only counted. */
#define HELD_MAX 2112u

typedef struct held {
    const void *actor;
    lk_rank rank;
    uint64_t detail;
} held;

static thread_local held list[HELD_MAX];
static thread_local unsigned count, unlisted;

static void abort_on_disorder(lk_rank have, lk_rank wanted)
{
    (void)have;
    (void)wanted;
    pf_assertion_failed("locks are taken in the one order", __FILE__, __LINE__);
}

void (*lk_order_failed)(lk_rank held, lk_rank wanted) = abort_on_disorder;

void lk_order_wait(const void *actor, lk_rank rank, uint64_t detail)
{
    for (unsigned i = 0; i < count; i++) {
        bool related = !actor || !list[i].actor || actor == list[i].actor;
        bool below = list[i].rank < rank || (list[i].rank == rank && list[i].detail < detail);
        if (related && !below) {
            lk_order_failed(list[i].rank, rank);
            return;
        }
    }
}

void lk_order_take(const void *actor, lk_rank rank, uint64_t detail)
{
    unlisted += count == HELD_MAX;
    if (count < HELD_MAX)
        list[count++] = (held){actor, rank, detail};
}

void lk_order_drop(const void *actor, lk_rank rank, uint64_t detail)
{
    unsigned i = count;
    while (i > 0 && !(list[i - 1].actor == actor && list[i - 1].rank == rank && list[i - 1].detail == detail))
        i--;
    PF_ASSERT(i > 0 || unlisted > 0);
    unlisted -= i == 0;
    if (i > 0)
        list[i - 1] = list[--count];
}

#else

void (*lk_order_failed)(lk_rank held, lk_rank wanted) = NULL;

#endif
