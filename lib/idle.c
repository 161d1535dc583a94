/*
 * See lib/idle.h. The mutex protects the list and keeps the handles in it alive. No other lock is waited for under it.
 */
#include "lib/handle.h"
#include "platform/check.h"
#include "platform/volume/parking.h"

#define WARM_DESCRIPTORS 16u /* of a handle that has written and read one branch */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static sluice_graph *warm;
static uint64_t warm_count;
static _Atomic uint64_t calls;

static void lock(void)
{
    PF_ALWAYS(pthread_mutex_lock(&mutex) == 0);
}

static void unlock(void)
{
    PF_ALWAYS(pthread_mutex_unlock(&mutex) == 0);
}

static void hold_over_forks(void)
{
    PF_ALWAYS(pthread_atfork(lock, unlock, unlock) == 0);
}

void lib_idle_remove(sluice_graph *graph)
{
    if (!graph->idle.warm)
        return;
    lock();
    sluice_graph **link = &warm;
    while (*link != graph)
        link = &(*link)->idle.next;
    *link = graph->idle.next;
    warm_count--;
    unlock();
    graph->idle.warm = false;
}

/* Returns a handle to trim, with its guard borrowed, or NULL. */
static sluice_graph *borrow_surplus(uint64_t most)
{
    sluice_graph *oldest = NULL;
    lock();
    for (sluice_graph *graph = warm_count > most ? warm : NULL; graph; graph = graph->idle.next)
        if (graph->guard.state == 0 && (!oldest || graph->idle.used < oldest->idle.used))
            oldest = graph;
    if (oldest && !lib_guard_borrow(&oldest->guard))
        oldest = NULL;
    unlock();
    return oldest;
}

static void trim(void *handle)
{
    sluice_graph *graph = handle;
    lib_idle_remove(graph);
    st_graph_trim(graph->graph);
}

void lib_idle_note_call(sluice_graph *graph)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    atomic_store_explicit(&graph->idle.used, atomic_fetch_add_explicit(&calls, 1, memory_order_relaxed),
                          memory_order_relaxed);
    if (graph->idle.warm)
        return;
    PF_ALWAYS(pthread_once(&once, hold_over_forks) == 0);
    graph->idle.warm = true;
    lock();
    graph->idle.next = warm;
    warm = graph;
    warm_count++;
    unlock();
    const uint64_t most = pf_descriptor_limit() / 2 / WARM_DESCRIPTORS;
    for (sluice_graph *other = borrow_surplus(most); other; other = borrow_surplus(most))
        if (!lib_guard_run_borrowed(&other->guard, trim))
            return;
}
