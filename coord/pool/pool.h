/*
 * A pool runs one job in worker processes. The calling process becomes the supervisor: it creates the shared region and
 * forks the workers, one of which becomes the job leader.
 *
 * The supervisor does none of the job's work. It waits on the workers' pidfds, fences and cleans up after those that
 * die, records their exits, replaces them with back-off, and reports progress. If the leader dies, another worker takes
 * over. SIGINT or SIGTERM cancels the job, unless its write is already armed.
 */
#ifndef COORD_POOL_POOL_H
#define COORD_POOL_POOL_H

#include "worker/task.h"

#define CO_PHASE_IDS 256u /* progress and errors show the number of a phase modulo this */

typedef struct co_pool_options {
    unsigned workers;         /* including the leader; at least 1 */
    uint64_t share;           /* each worker's limit on anonymous memory, in bytes; 0: none */
    unsigned stopped_seconds; /* a worker that is stopped (SIGSTOP) for longer is killed; 0: never */
    uint64_t *peak;           /* gets the highest sampled memory of all processes together; NULL allowed */
    bool *check_log;          /* set if the outcome is unknown and all workers have exited; NULL allowed */
    bool *interrupted;        /* set if a signal came, whatever the outcome; NULL allowed */
    void *progress_context;
    void (*progress)(void *context, const wk_progress *progress,
                     int64_t elapsed_ms); /* about 5 times a second; NULL: none */
} co_pool_options;

/* The number of workers: `asked`, or if that is 0, SLUICE_WORKERS, or else one per processor (*ret_asked false).
 * USAGE if the variable is not a valid number. */
sluice_status co_pool_workers(unsigned asked, unsigned *ret_workers, bool *ret_asked, sluice_error *err);
/* Runs the job, and on success fills `result` (job->result_size bytes). CANCELLED after SIGINT before arming. After
 * the loss of a worker, an error has `committed` unknown, unless the leader found the outcome in the log. */
sluice_status co_pool_run(const wk_job *job, const co_pool_options *options, void *result, sluice_error *err);

#endif
