/*
 * A write that runs as a job of many tasks (load, optimize, index), in a pool or in the calling process.
 *
 *   the owner    co_job_run, reads what the job left in its spool, co_job_end
 *   each worker  co_job_join ... co_job_leave
 *   the leader   co_job_write; a worker takes over when the leader dies
 *
 * Crash rule: a leader can die after it has committed. So once a worker is lost, no error reports `committed` false
 * unless the owner has checked the log after the last worker exited.
 */
#ifndef COORD_POOL_JOB_H
#define COORD_POOL_JOB_H

#include "coord/pool/pool.h"
#include "coord/write.h"
#include "worker/sink/spool.h"

/* Part of the adapter's spec: workers inherit it and only read it. */
typedef struct co_job {
    st_graph *graph;        /* the owner's handle */
    const char *graph_path; /* where a pool's workers open their own; NULL: no pool */
    co_request request;
    uint64_t memory;      /* as for co_memory_run */
    co_pool_options pool; /* `workers` may be 0; without a pool only the progress callback is used */
    bool (*cancelled)(void *progress_context); /* without a pool; may be NULL */
    const pf_id *borrowed; /* an attempt that the caller made and will end; NULL: the job has its own */
    /* Set by co_job_run: */
    const co_registry *registry;
    co_attempt attempt;
    wk_spool spool;
    bool answered;
    int64_t started_ns;
    double seconds;
    uint64_t memory_peak;
} co_job;

/* The first member of a job's result. */
typedef struct co_job_answer {
    co_receipt receipt;
    bool found;             /* the commit was in the log already, from an earlier job or leader */
    bool litter, uncertain; /* the rest is the leader's view of the attempt */
    uint64_t incarnation, since;
} co_job_answer;

/* Where the tasks of an attempt leave their results. */
wk_spool co_attempt_spool(st_graph *graph, const co_attempt *attempt);

/* A request on `branch` (NULL: main) under `operation` (nil: a new id). */
co_request co_job_request(const char *branch, const pf_id *operation);

/* Creates the attempt and runs `tasks`, whose result begins at `answer`. `err` must not be NULL. */
sluice_status co_job_run(co_job *job, const wk_job *tasks, co_job_answer *answer, sluice_error *err);
/* Cleans up the attempt, and completes `err` (not NULL) if `status` is an error. Call it also if the job failed before
 * co_job_run. */
void co_job_end(co_job *job, const co_job_answer *answer, sluice_status status, sluice_error *err);

/* Gives a worker its handle, its share of the attempt and its spool, all zeroed before. Call co_job_leave even if it fails. */
sluice_status co_job_join(const co_job *job, st_graph **ret_graph, co_attempt *ret_attempt, wk_spool *ret_spool,
                          sluice_error *err);
void co_job_leave(const co_job *job, st_graph *graph, co_attempt *attempt);

/* co_write_run for a leader, which may have had a predecessor. */
sluice_status co_job_write(st_graph *graph, const co_request *request, co_attempt *attempt, wk_executor *executor,
                           const co_adapter *adapter, void *context, co_job_answer *ret_answer, sluice_error *err);

#endif
