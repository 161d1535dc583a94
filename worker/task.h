/*
 * Jobs, tasks and executors.
 *
 * A job has a leader, which calls one restartable function (wk_job.conduct) that runs phases of tasks. A task is a
 * small, idempotent piece of work, identified by (phase, index). It leaves its result in the attempt's directory
 * (coord/pool/phase.h). An executor runs the tasks:
 *
 *   inline    in order, in this process; also on the simulated volume
 *   pool      in workers, through the region's task table; the leader runs tasks too while it waits
 *   cluster   on a caller's scheduler (coord/pool/cluster.h)
 *
 * If a task's worker dies, another worker runs the task again. After WK_TASK_TRIES crashes, or many more kills from
 * outside, the job fails with INTERNAL and names the task and phase.
 *
 * A phase number identifies the same work throughout the job. So finished tasks never run again, even if the leader
 * dies and its successor repeats the phase. Work that depends on the current plan is different, since a plan is made
 * again after each conflict and by each leader. It runs with WK_PHASE_ANEW, which ignores earlier runs of the phase.
 */
#ifndef WORKER_TASK_H
#define WORKER_TASK_H

#include "locks/gates.h"
#include "platform/fail.h"
#include "platform/ids.h"
#include "platform/volume/volume.h"
#include <stdint.h>

#define WK_TASK_TRIES 5u
#define WK_RESULT_MAX 4096u       /* bytes of a job's result */
#define WK_PHASES_MAX 256u        /* different phases of one job */
#define WK_PHASE_ANEW 0x80000000u /* a flag on the phase that is passed to `run`; tasks see the plain number */

typedef struct wk_progress { /* counters that only grow; a pool has them in the region, for each worker */
    uint64_t rows, bytes;
    uint32_t phase, tasks_done, tasks_total;
} wk_progress;

typedef struct wk_executor {
    void *context;
    unsigned workers;
    /* Runs tasks 0 to count - 1 of a phase. After a failure it starts no more, waits for the running ones, and
     * returns the error of the lowest task that failed. */
    sluice_status (*run)(void *context, uint32_t phase, uint32_t count, sluice_error *err);
    void (*advance)(void *context, uint64_t rows, uint64_t bytes); /* progress of this process */
    const lk_gate_hooks *gates;                                    /* NULL without a region */
    pf_id epoch;           /* the region's random id; a fresh one without a region */
    bool own_epoch;        /* it is a fresh one, so no other process knows or voids it */
    const pf_id *given_up; /* the epochs of earlier, poisoned regions, which must be voided */
    uint32_t given_up_count;
    bool (*allowed)(void *context); /* the fence check of this process's token; NULL: always allowed */
    /* Whether the user has cancelled the job (SIGINT). It is polled between steps until the write is armed or starts
     * to publish, and true ends the write with CANCELLED and no change. After that point the write ends normally.
     * NULL: never cancelled. */
    bool (*cancelled)(void *context);
    /* A write fails instead of waiting for a reservation, with the reason RESERVED. The owner runs it again later under the same
     * operation id, so that failure is neither counted nor checked against the log. */
    bool impatient;
    /* After a commit on an object store: has another machine update the branch's summaries. NULL, or false: this process
     * does. */
    bool (*summarize)(void *context, uint64_t incarnation);
} wk_executor;

/* Defines a job. `spec` is built before the first fork and is read-only afterwards, since replacements for dead
 * workers inherit it too. Workers keep the three standard descriptors and those listed here, and close all others. */
typedef struct wk_job {
    const void *spec;
    const int *descriptors; /* open files in spec that workers need; NULL: none */
    uint32_t descriptor_count;
    size_t result_size; /* of the result that `conduct` fills; at most WK_RESULT_MAX */
    /* Inline only: the context of the next two callbacks, which run in the calling thread and may be NULL. */
    void *observer;
    void (*progress)(void *observer, const wk_progress *progress); /* rows and bytes so far */
    bool (*cancelled)(void *observer);                             /* as in wk_executor; also polled before each task */
    /* Called in each process before its first task, for example to open its own graph handle. */
    sluice_status (*open)(const void *spec, wk_executor *executor, void **ret_context, sluice_error *err);
    void (*close)(void *context);
    sluice_status (*task)(void *context, uint32_t phase, uint32_t index, sluice_error *err);
    /* The job leader's function. A dead leader's successor calls it again from the start. */
    sluice_status (*conduct)(void *context, wk_executor *executor, void *result, sluice_error *err);
} wk_job;

/* Runs a whole job in this process, one task at a time. */
sluice_status wk_run_inline(const wk_job *job, void *result, sluice_error *err);

#endif
