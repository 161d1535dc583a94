#include "platform/process/thread.h"
#include "platform/linux/kernel.h"
#include "platform/reason.h"
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <time.h>

#define TICK_NS 20000000

typedef struct task {
    sluice_status (*work)(void *, sluice_error *);
    void *context;
    sluice_error *err;
    sluice_status status;
} task;

static void *run(void *argument)
{
    task *own = argument;
    own->status = own->work(own->context, own->err);
    return NULL;
}

sluice_status pf_run_watched(sluice_status (*work)(void *, sluice_error *), void (*tick)(void *), void *context,
                             sluice_error *err)
{
    task own = {work, context, err, SLUICE_OK};
    pthread_t thread;
    sigset_t all, before;
    struct timespec until;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    int problem = pthread_create(&thread, NULL, run, &own);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (problem) {
        pf_fail(err, SLUICE_RESOURCE_LIMIT, "starting a thread: %s", pf_errno_text(problem));
        pf_hint(err, "increase --memory, which its stack counts against, or the limit on processes");
        pf_set_reason(err, PF_REASON_MEMORY_LIMIT);
        return SLUICE_RESOURCE_LIMIT;
    }
    for (;; tick(context)) {
        (void)clock_gettime(CLOCK_REALTIME, &until);
        until.tv_sec += (until.tv_nsec + TICK_NS) / 1000000000;
        until.tv_nsec = (until.tv_nsec + TICK_NS) % 1000000000;
        if (pthread_timedjoin_np(thread, NULL, &until) != ETIMEDOUT)
            return own.status;
    }
}
