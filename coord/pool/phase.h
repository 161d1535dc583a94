/*
 * The task runner. A phase is a table entry that says what its tasks do; the runner names, stores and reads their
 * results, and runs a task again if its worker dies. Two policies run phases:
 *
 *   job.h   A worker leads, and another takes over if it dies. What the tasks depend on is an input, which the leader
 *           writes to the attempt. Loads, optimize and index. The workers may be on other machines (cluster.h).
 *   fork.h  The caller leads. Workers are forked for one phase and inherit its memory. Mutations, merges and reads.
 *
 * Invariants:
 *   1. A result is complete or absent, and the first one counts. A task that has one does not run again.
 *   2. A task runs under the input for which its phase was started, even if the leader has died since. So the results of
 *      all earlier phases under that input exist.
 *   3. A process opens an input only after it has read an object store's ROOT again, since the input may name a schema
 *      or a commit that is newer than its copy.
 *
 * Crash rule: nothing here is synced. After a power cut the attempt is dead, and nobody reads its files.
 */
#ifndef COORD_POOL_PHASE_H
#define COORD_POOL_PHASE_H

#include "coord/pool/result.h"
#include "coord/write.h"
#include "store/read/watch.h"
#include "worker/sink/spool.h"

#define CO_NO_INPUT   UINT32_MAX
#define CO_INPUTS_MAX 65536u

/* A kind of input. The inputs of one kind are numbered in the order in which the job's leaders wrote them. */
typedef struct co_input {
    const char *name;
    uint32_t limit;                           /* at most CO_INPUTS_MAX */
    bool reused;                              /* equal bytes get the same number, and with it the earlier results */
    uint32_t (*current)(const void *context); /* the one that this process has open, or CO_NO_INPUT */
    sluice_status (*open)(void *context, uint32_t number, co_result *bytes, sluice_error *err);
} co_input;

typedef struct co_task {
    const struct co_task_phase *phase;
    uint32_t index;
    pf_buffer result;         /* see result.h */
    char name[WK_SPOOL_NAME]; /* of the result's file */
    /* If the caller leads: */
    const struct co_runner *runner; /* of a worker; NULL in the caller's process */
    st_snapshot *base;
    st_watch watch;
    /* In a write, a copy of it with this process's graph, base and attempt. The delta has only its commit id, and what
     * the task adds to it or to the read set is freed afterwards. */
    co_write *write;
    wk_spool spool;
} co_task;

typedef struct co_task_phase {
    const char *name; /* of its result files */
    sluice_status (*run)(void *context, co_task *task, sluice_error *err);
    /* Gets the results in order of index. It must not change what `run` reads. */
    sluice_status (*collect)(void *context, uint32_t index, co_result *result, sluice_error *err);
    /* In a job: */
    uint8_t id;            /* unique in the job, and not 0; progress events show it */
    const co_input *input; /* NULL: the job's spec is all that the tasks need */
    /* The number in the names of the results, if they hold for more than one input. NULL: that of the input. */
    uint32_t (*scope)(const void *context);
    bool lasting; /* runs once for each input, and counts as progress when leaders keep crashing */
    bool streams; /* `run` writes the file task->name itself, if there is anything to write */
    sluice_status (*after)(sluice_error *err); /* a failpoint after the result is stored; may be NULL */
    /* If the caller leads: */
    uint64_t worker_work; /* the work that is worth a worker */
} co_task_phase;

/* One process's part in running phases. */
typedef struct co_runner {
    void *context; /* of the phases' and inputs' functions */
    wk_executor *executor;
    st_graph *graph;
    co_attempt attempt;
    wk_spool spool;
    uint64_t scope; /* for phases without an input */
} co_runner;

/* The least work that is worth a task or a worker of its own. In builds with failpoints, SLUICE_TEST_BULK makes it 1. */
uint64_t co_task_work(uint64_t least);

/* Where the tasks of an attempt leave their results. */
wk_spool co_attempt_spool(st_graph *graph, const co_attempt *attempt);

/* Runs task->phase for task->index under the open input, and stores the result. */
sluice_status co_task_run(const co_runner *runner, co_task *task, sluice_error *err);

/* ---- results, under the open input; a missing one is INTERNAL ---- */

/* The number in their names, for a phase that has an input. */
uint32_t co_result_scope(const co_runner *runner, const co_task_phase *phase);
void co_result_name(const co_runner *runner, const co_task_phase *phase, uint32_t index, char ret_name[WK_SPOOL_NAME]);
/* The same for a process that has no input open. */
void co_result_name_in(uint64_t scope, const co_task_phase *phase, uint32_t index, char ret_name[WK_SPOOL_NAME]);
/* *ret_result points into `buffer`, which the caller frees, also on failure. */
sluice_status co_result_read(const co_runner *runner, const co_task_phase *phase, uint32_t index, pf_buffer *buffer,
                             co_result *ret_result, sluice_error *err);
/* A result that is one item of this length. */
sluice_status co_result_copy(const co_runner *runner, const co_task_phase *phase, uint32_t index, void *ret_bytes,
                             size_t length, sluice_error *err);
sluice_status co_phase_collect(const co_runner *runner, const co_task_phase *phase, uint32_t count, sluice_error *err);

/* ---- inputs ---- */

/* Writes an input, but does not open it. REBASE_EXHAUSTED beyond the limit. */
sluice_status co_input_add(const co_runner *runner, const co_input *input, const void *bytes, size_t length,
                           uint32_t *ret_number, sluice_error *err);
sluice_status co_input_count(const co_runner *runner, const co_input *input, uint32_t *ret_count, sluice_error *err);
/* *ret_bytes points into `buffer`, which the caller frees, also on failure. */
sluice_status co_input_read(const wk_spool *spool, const co_input *input, uint32_t number, pf_buffer *buffer,
                            co_result *ret_bytes, sluice_error *err);
/* Does nothing if it is open. */
sluice_status co_input_open(const co_runner *runner, const co_input *input, uint32_t number, sluice_error *err);

/* ---- notes: values that the processes of a job share. The first that is put stays. ---- */

/* `ret_first` may be NULL. */
sluice_status co_note_put(const wk_spool *spool, const char *name, uint32_t number, const void *bytes, size_t length,
                          bool *ret_first, sluice_error *err);
/* Of a known length. */
sluice_status co_note_get(const wk_spool *spool, const char *name, uint32_t number, void *ret_bytes, size_t length,
                          bool *ret_found, sluice_error *err);
/* Of any length. With `ret_bytes` NULL, it only checks that the note exists. */
sluice_status co_note_read(const wk_spool *spool, const char *name, uint32_t number, pf_buffer *ret_bytes,
                           bool *ret_found, sluice_error *err);

#endif
