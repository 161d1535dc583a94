/*
 * Threads, which only SQL queries use. A process that forks workers must have none.
 */
#ifndef PLATFORM_PROCESS_THREAD_H
#define PLATFORM_PROCESS_THREAD_H

#include "platform/fail.h"

/* Runs `work` on a new thread with all signals blocked, which the threads that it starts inherit. Until it returns,
 * the calling thread calls `tick` every 20 ms. */
sluice_status pf_run_watched(sluice_status (*work)(void *, sluice_error *), void (*tick)(void *), void *context,
                             sluice_error *err);

#endif
