/*
 * Runs the tasks of an import on several processes, with the result that they would have if one process ran them in order.
 *
 * The process that runs the import is the *caller*. Workers are forked from it (coord/pool/fork.h), so a task sees the
 * caller's memory. It is the same function in both, and may have these effects:
 *
 *   | effect                     | how                      | from a worker, the caller gets it             |
 *   | counts, flags and examples | changes a tally in place | by the tally's merge function                 |
 *   | bytes                      | imp_stream_put           | in the order of the tasks                     |
 *   | keys                       | collect.h                | after the last task                           |
 *   | anything else              | imp_require_caller first | it does not: the caller runs that task itself |
 *
 * So only the caller changes the structure of the import, such as its columns and types. It also runs each task that has failed
 * in a worker, and reports the first error itself. Such a change must not make the finished result of a later task wrong,
 * unless `take` detects that.
 *
 * Crash rule: a worker's effects count only once the caller takes its result, so a task may run any number of times.
 */
#ifndef OPS_INPUT_PASSES_TASKS_H
#define OPS_INPUT_PASSES_TASKS_H

#include "coord/pool/result.h"
#include "ops/input/formats/job.h"

typedef enum imp_verdict {
    IMP_VALID,
    IMP_STALE,   /* the caller has changed what the task relied on, and runs it again */
    IMP_UNWANTED /* the task would now do nothing */
} imp_verdict;

typedef struct imp_tasks {
    uint32_t count;
    unsigned workers; /* of imp_count_workers. With 1, the caller runs all tasks */
    void *context;
    sluice_status (*run)(void *context, uint32_t index, sluice_error *err);
    /* Gets what `run` has put into job->task->saved, before its other effects. *ret_verdict is IMP_VALID at first. May be NULL. */
    sluice_status (*take)(void *context, uint32_t index, co_result *saved, imp_verdict *ret_verdict, sluice_error *err);
    bool reads_seen;            /* the tasks use job->seen, which each worker opens again */
    const pf_scratch *files[2]; /* that they use, besides the inputs and streams */
} imp_tasks;

/* For so many bytes of text, or work of the same cost. */
sluice_status imp_count_workers(imp_job *job, uint64_t bytes, unsigned *ret_workers, sluice_error *err);
sluice_status imp_tasks_run(imp_job *job, const imp_tasks *tasks, sluice_error *err);

/* ---- in a task ---- */

/* Fails in a worker, so that the caller runs the task. */
sluice_status imp_require_caller(const imp_job *job, sluice_error *err);

/* Adds to `total` what a task has made of `before`. The caller may have changed `total` since. */
typedef void imp_merge_fn(imp_job *job, void *total, const void *before, const void *after, size_t size);
imp_merge_fn imp_merge_counts; /* of an array of uint64_t */
imp_merge_fn imp_merge_flags;  /* of bools or bits, which only get set */
/* Declares memory that this task changes, before it does. It must exist in the caller too, and may be declared again. */
sluice_status imp_tally(imp_job *job, void *state, size_t size, imp_merge_fn *merge, sluice_error *err);

typedef struct imp_tallied { /* the arguments of imp_tally. Zeroed: nothing */
    void *state;
    size_t size;
    imp_merge_fn *merge;
} imp_tallied;
typedef imp_tallied imp_tallies[2]; /* what all tasks of a pass change */
sluice_status imp_tally_all(imp_job *job, const imp_tallies tallies, sluice_error *err);

/* ---- in a merge or take function ---- */

/* The caller's copy of a text that the worker has got from imp_format. Any other pointer is returned as it is. */
const char *imp_take_text(imp_job *job, const char *text);

#endif
