/*
 * Threads, which only SQL queries use. A process that forks workers must have none.
 */
#ifndef PLATFORM_PROCESS_THREAD_H
#define PLATFORM_PROCESS_THREAD_H

#include "platform/fail.h"

typedef struct pf_watched {
    sluice_status (*work)(void *context, sluice_error *err);
    bool (*tick)(void *context);    /* true: abandon the work */
    void (*release)(void *context); /* after abandoned work has ended */
    void *context;
} pf_watched;

/* Runs `work` on a new thread with all signals blocked, which the threads that it starts inherit. Until it returns,
 * the calling thread calls `tick` every 20 ms. With *ret_abandoned, the status is CANCELLED and `err` is not set. The
 * context then belongs to another thread, which continues the ticks and releases it. */
sluice_status pf_run_watched(pf_watched watched, bool *ret_abandoned, sluice_error *err);
/* Abandoned work that has not ended. While there is any, the process must not fork. */
unsigned pf_abandoned_count(void);

#endif
