/*
 * A write that runs as a job (load, optimize, index), in a pool or in the calling process. Its leader is one of the
 * workers, and another takes over if it dies (see phase.h). Its owner is the calling process, which supervises the
 * pool.
 *
 *   the owner    co_job_run, reads the notes that the job left in its spool, co_job_end
 *   the leader   co_job_write, whose adapter calls co_phase_run
 *
 * Crash rules:
 *   1. Only the leader takes gates, writes the intent and publishes. Every leader of a job uses the same operation id
 *      and attempt. A successor starts the write again, and so first recovers its predecessor's intent, which publishes
 *      or discards it. It then looks for the operation id in the log. If that is committed it returns the receipt, and
 *      otherwise it plans again. So the job commits at most once.
 *   2. A leader can die after it has committed. So once a worker is lost, no error reports `committed` false unless the
 *      owner has checked the log after the last worker exited.
 */
#ifndef COORD_POOL_JOB_H
#define COORD_POOL_JOB_H

#include "coord/pool/phase.h"
#include "coord/pool/pool.h"

/* Each process has a context, which begins with its co_runner and is zeroed otherwise. */
typedef struct co_job_type {
    size_t context_size, answer_size;
    sluice_status (*open)(void *context, const void *spec, sluice_error *err);
    void (*close)(void *context); /* also if `open` failed or was not called */
    sluice_status (*lead)(void *context, void *answer, sluice_error *err);
} co_job_type;

/* Part of the adapter's spec: workers inherit it and only read it. */
typedef struct co_job {
    const co_job_type *type;
    const void *spec;
    const co_task_phase *const *phases; /* all that it may run; ends with NULL */
    const int *descriptors;             /* open files of the spec that workers need */
    uint32_t descriptor_count;
    st_graph *graph;        /* the owner's handle */
    const char *graph_path; /* where a pool's workers open their own; NULL: no pool */
    co_request request;
    uint64_t memory;      /* as for co_memory_run */
    co_pool_options pool; /* `workers` may be 0; without a pool only the progress callback is used */
    bool (*cancelled)(void *progress_context); /* without a pool; may be NULL */
    const pf_id *borrowed; /* an attempt that the caller made and will end; NULL: the job has its own */
    /* Without a pool: may replace the leader's executor, as a cluster does (cluster.h). NULL: this process runs the tasks. */
    void (*choose_executor)(void *context, co_runner *leader);
    void *executor_context;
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
    bool litter, uncertain; /* these four are the leader's view of the attempt */
    uint64_t incarnation, since;
} co_job_answer;

/* A request on `branch` (NULL: main) under `operation` (nil: a new id). */
co_request co_job_request(const char *branch, const pf_id *operation);

/* Creates the attempt and runs the job, whose answer begins at `answer`. `err` must not be NULL. */
sluice_status co_job_run(co_job *job, co_job_answer *answer, sluice_error *err);
/* Cleans up the attempt, and completes `err` (not NULL) if `status` is an error. Call it also if the job failed before
 * co_job_run. */
void co_job_end(co_job *job, const co_job_answer *answer, sluice_status status, sluice_error *err);

/* co_write_run for a leader, which may have had a predecessor. The adapter gets the runner's context. */
sluice_status co_job_write(co_runner *runner, const co_request *request, const co_adapter *adapter,
                           co_job_answer *ret_answer, sluice_error *err);
/* Has the workers run tasks 0 to count - 1 under the input that the leader has open. Returns the error of the first task
 * that failed. */
sluice_status co_phase_run(const co_runner *runner, const co_task_phase *phase, uint32_t count, sluice_error *err);

/* For executors, which know a phase under an input by one number. */
const co_task_phase *co_job_phase(const co_job *job, uint32_t number);
sluice_status co_job_task(const co_job *job, const co_runner *runner, uint32_t number, uint32_t index,
                          sluice_error *err);

#endif
