/* See lib/guard.h. */
#include "lib/guard.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "platform/process/process.h"

enum { IN_CALL = 1, IN_CLOSE = 2, OCCUPANT = IN_CALL | IN_CLOSE };

static thread_local char this_thread; /* its address identifies the thread */

static bool is_inside(lib_guard *guard)
{
    return atomic_load_explicit(&guard->thread, memory_order_relaxed) == &this_thread;
}

static lib_closer *queue_of(uintptr_t state)
{
    return (lib_closer *)(state & ~(uintptr_t)OCCUPANT);
}

void lib_guard_lock(lib_guard *guard)
{
    if (guard && guard->sharer)
        PF_ALWAYS(pthread_mutex_lock(&guard->mutex) == 0);
}

void lib_guard_unlock(lib_guard *guard)
{
    if (guard && guard->sharer)
        PF_ALWAYS(pthread_mutex_unlock(&guard->mutex) == 0);
}

static void run_closer(lib_guard *guard, lib_closer closer)
{
    if (!guard->sharer || guard->sharer == pf_pid())
        lib_guard_lock(guard);
    else if (pthread_mutex_trylock(&guard->mutex) != 0)
        return; /* forked while a stream was read: the handle is inconsistent, so its memory stays */
    closer.release(closer.handle);
    lib_guard_unlock(guard);
}

/* Runs queued closes until there are none, then frees the guard or destroys its handle. */
static void vacate(lib_guard *guard, uintptr_t occupant)
{
    while (guard->holds > 0) {
        if (atomic_compare_exchange_strong(&guard->state, &occupant, 0))
            return;
        occupant = IN_CLOSE;
        for (lib_closer *closer = queue_of(atomic_exchange(&guard->state, occupant)), *next; closer; closer = next) {
            next = closer->next;
            run_closer(guard, *closer);
        }
    }
    guard->destroy(guard->handle);
}

void lib_guard_init(lib_guard *guard, void (*destroy)(void *handle), void *handle)
{
    *guard =
        (lib_guard){.mutex = PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP, .holds = 1, .destroy = destroy, .handle = handle};
}

lib_guard *lib_guard_enter(lib_guard *guard, bool exclusive, sluice_error *err)
{
    if (is_inside(guard) && guard->exclusive) {
        (void)pf_fail(err, SLUICE_USAGE, "a callback used the handle of the write that called it");
        pf_hint(err, "open a second handle for the callback");
        return NULL;
    }
    for (unsigned attempt = 0; !is_inside(guard); attempt++) {
        uintptr_t state = 0;
        if (atomic_compare_exchange_strong(&guard->state, &state, IN_CALL)) {
            atomic_store_explicit(&guard->thread, &this_thread, memory_order_relaxed);
            break;
        }
        if (state & IN_CALL) {
            (void)pf_fail(err, SLUICE_USAGE, "the handle is in use by another thread");
            pf_hint(err, "open the graph once per thread, or hold a mutex during each call");
            return NULL;
        }
        pf_backoff(attempt, PF_FOREVER);
    }
    lib_guard_lock(guard);
    guard->depth++;
    guard->exclusive = exclusive;
    return guard;
}

void lib_guard_leave(lib_guard **entered)
{
    lib_guard *guard = *entered;
    if (!guard)
        return;
    guard->exclusive = false;
    lib_guard_unlock(guard);
    if (--guard->depth > 0)
        return;
    atomic_store_explicit(&guard->thread, NULL, memory_order_relaxed);
    vacate(guard, IN_CALL);
}

void lib_guard_defer(lib_guard *guard, lib_closer *closer, void (*release)(void *handle), void *handle)
{
    if (is_inside(guard) && !guard->exclusive) {
        run_closer(guard, (lib_closer){.release = release, .handle = handle});
        return;
    }
    uintptr_t state = atomic_load(&guard->state);
    do {
        *closer = (lib_closer){.next = queue_of(state), .release = release, .handle = handle};
    } while (!atomic_compare_exchange_weak(&guard->state, &state,
                                           (uintptr_t)closer | (state ? state & OCCUPANT : IN_CLOSE)));
    if (state == 0)
        vacate(guard, IN_CLOSE);
}

bool lib_guard_borrow(lib_guard *guard)
{
    return atomic_compare_exchange_strong(&guard->state, &(uintptr_t){0}, IN_CLOSE);
}

bool lib_guard_run_borrowed(lib_guard *guard, void (*work)(void *handle))
{
    const bool alone = !guard->sharer || pthread_mutex_trylock(&guard->mutex) == 0;
    if (alone) {
        work(guard->handle);
        lib_guard_unlock(guard);
    }
    vacate(guard, IN_CLOSE);
    return alone;
}

static void drop_hold(void *handle)
{
    lib_guard *guard = handle;
    guard->holds--;
}

void lib_guard_close(lib_guard *guard)
{
    lib_guard_defer(guard, &guard->closer, drop_hold, guard);
}
