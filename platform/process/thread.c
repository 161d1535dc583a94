#include "platform/process/thread.h"
#include "platform/check.h"
#include "platform/linux/kernel.h"
#include "platform/reason.h"
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>

#define TICK_NS 20000000

typedef struct task {
    pf_watched watched;
    pthread_t thread;
    sluice_error error;
    sluice_status status;
} task;

static atomic_uint abandoned;

unsigned pf_abandoned_count(void)
{
    return abandoned;
}

__attribute__((unused)) static void forget_abandoned(void) /* Windows does not fork */
{
    abandoned = 0;
}

/* The threads outlive the program's last call, so this code must stay loaded. A forked child has none of them. */
static void prepare_to_abandon(void)
{
#ifdef _WIN32
    (void)dlopen("libsluice.dll", RTLD_LAZY);
#else
    Dl_info own;
    if (dladdr(&abandoned, &own))
        (void)dlopen(own.dli_fname, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE); /* fails if it is no library */
#endif
    PF_ALWAYS(pthread_atfork(NULL, NULL, forget_abandoned) == 0);
}

static int start_thread(pthread_t *ret_thread, void *(*function)(void *), task *own)
{
    sigset_t all, before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const int problem = pthread_create(ret_thread, NULL, function, own);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return problem;
}

static void *run(void *argument)
{
    task *own = argument;
    own->status = own->watched.work(own->watched.context, &own->error);
    return NULL;
}

static bool ends_within_tick(const task *own)
{
    struct timespec until;
    (void)clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += (until.tv_nsec + TICK_NS) / 1000000000;
    until.tv_nsec = (until.tv_nsec + TICK_NS) % 1000000000;
    return pthread_timedjoin_np(own->thread, NULL, &until) != ETIMEDOUT;
}

static void *reap(void *argument)
{
    task *own = argument;
    while (!ends_within_tick(own))
        (void)own->watched.tick(own->watched.context);
    own->watched.release(own->watched.context);
    free(own);
    abandoned--;
    return NULL;
}

static bool abandon(task *own)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_t reaper;
    PF_ALWAYS(pthread_once(&once, prepare_to_abandon) == 0);
    abandoned++;
    if (start_thread(&reaper, reap, own) != 0) {
        abandoned--;
        return false;
    }
    PF_ALWAYS(pthread_detach(reaper) == 0);
    return true;
}

sluice_status pf_run_watched(pf_watched watched, bool *ret_abandoned, sluice_error *err)
{
    task *own = calloc(1, sizeof *own);
    *ret_abandoned = false;
    if (!own)
        return pf_fail_memory(err);
    own->watched = watched;
    const int problem = start_thread(&own->thread, run, own);
    if (problem) {
        free(own);
        pf_fail(err, SLUICE_RESOURCE_LIMIT, "starting a thread: %s", pf_errno_text(problem));
        pf_hint(err, "increase --memory, which its stack counts against, or the limit on processes");
        pf_set_reason(err, PF_REASON_MEMORY_LIMIT);
        return SLUICE_RESOURCE_LIMIT;
    }
    while (!ends_within_tick(own)) {
        *ret_abandoned = watched.tick(watched.context) && abandon(own);
        if (*ret_abandoned)
            return SLUICE_CANCELLED;
    }
    const sluice_status status = own->status;
    if (status != SLUICE_OK && err)
        *err = own->error;
    free(own);
    return status;
}
