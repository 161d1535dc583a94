/*
 * See tasks.h. The caller goes through the tasks in order. At one that has no result yet it starts a *round*, in which workers
 * run that task and the later ones, until one of them is *returned*: handed back unfinished, for the caller to run.
 *
 * Some inputs return nearly every task. So after each round that ends early, the caller runs twice as many tasks alone before it
 * starts the next.
 *
 * A result lies in a scratch file, and has these items: its texts, what the task has saved, its extents of streams, its tallies.
 */
#include "ops/input/passes/tasks.h"
#include "coord/pool/fork.h"
#include "ops/input/passes/stored.h"
#include "platform/files/shared_scratch.h"
#include "platform/process/memory.h"
#include "platform/process/process.h"
#include "store/read/reader.h"
#include <stdatomic.h>

#define WORKER_BYTES         (UINT64_C(2) << 20)   /* of input, which take longer to read than a worker to start */
#define PARQUET_WORKER_BYTES (UINT64_C(100) << 20) /* of memory, to decode it */

typedef struct result_place {
    uint64_t offset, length; /* 0 bytes: the task has no result */
} result_place;

typedef struct shared_state { /* of the caller and its workers */
    _Atomic uint64_t stream_bytes, result_bytes;
    _Atomic uint32_t returned; /* the first task that this round has returned, or else their count */
    result_place results[];
} shared_state;

typedef struct runner {
    imp_job *job;
    const imp_tasks *tasks;
    pf_shared_memory memory;
    shared_state *shared;
    pf_scratch *results;
    uint32_t first;         /* task of this round */
    uint64_t rows_reported; /* by it */
    bool is_spoiled;        /* in a worker: a task has failed, and may have left its changes */
} runner;

typedef imp_tallied tally_head; /* its bytes before the task follow, and in a result also those after it */

typedef struct imp_taken_texts { /* of the result that the caller is taking */
    co_result items;             /* the address of each in the worker, and then the text */
    pf_number_map offsets;       /* by that address; filled by the first imp_take_text */
    bool are_listed;
} imp_taken_texts;

/* ---- the number of workers ---- */

static co_caller describe_caller(const imp_job *job)
{
    const op_call *call = job->call;

    if (!call->owns_process)
        return (co_caller){0};
    return (co_caller){job->seen_path ? job->seen_path : "", job->options.workers, job->options.memory,
                       call->stopped_seconds};
}

sluice_status imp_count_workers(imp_job *job, uint64_t bytes, unsigned *ret_workers, sluice_error *err)
{
    const co_caller caller = describe_caller(job);
    uint64_t memory = 0;

    PF_TRY(co_write_workers(&caller, bytes, WORKER_BYTES, ret_workers, &memory, err));
    if (*ret_workers == 1 || memory == 0)
        return SLUICE_OK;
    for (uint32_t i = 0; i < job->spec.input_count; i++)
        if (strcmp(job->spec.inputs[i].dialect.format, "parquet") == 0 && memory / PARQUET_WORKER_BYTES < *ret_workers)
            *ret_workers = memory < PARQUET_WORKER_BYTES ? 1 : (unsigned)(memory / PARQUET_WORKER_BYTES);
    return SLUICE_OK;
}

/* ---- in a worker ---- */

sluice_status imp_require_caller(const imp_job *job, sluice_error *err)
{
    return job->task ? pf_fail(err, SLUICE_INTERNAL, "only the caller can run this task") : SLUICE_OK;
}

sluice_status imp_tally(imp_job *job, void *state, size_t size, imp_merge_fn *merge, sluice_error *err)
{
    const tally_head head = {state, size, merge};

    if (!job->task || size == 0 || pf_number_map_find(&job->task->tallied, (uintptr_t)state) != PF_NO_POSITION)
        return SLUICE_OK;
    PF_TRY(pf_number_map_add(&job->task->tallied, (uintptr_t)state, 0, err));
    PF_TRY(co_put(&job->task->tallies, &head, sizeof head, err));
    return co_put(&job->task->tallies, state, size, err);
}

sluice_status imp_tally_all(imp_job *job, const imp_tallies tallies, sluice_error *err)
{
    for (size_t i = 0; i < sizeof(imp_tallies) / sizeof *tallies; i++)
        PF_TRY(imp_tally(job, tallies[i].state, tallies[i].size, tallies[i].merge, err));
    return SLUICE_OK;
}

/* Also restores each tally for the worker's next task. */
static sluice_status put_tallies(const imp_task *task, pf_buffer *result, sluice_error *err)
{
    for (co_result rest = {task->tallies.data, task->tallies.length}; rest.length > 0;) {
        tally_head head;
        co_take_copy(&rest, &head, sizeof head);
        const co_result before = co_take(&rest);
        if (memcmp(before.data, head.state, head.size) == 0)
            continue;
        PF_TRY(co_put(result, &head, sizeof head, err));
        PF_TRY(co_put(result, before.data, head.size, err));
        PF_TRY(co_put(result, head.state, head.size, err));
        memcpy(head.state, before.data, head.size);
    }
    return SLUICE_OK;
}

static sluice_status put_texts(const imp_task *task, pf_buffer *result, sluice_error *err)
{
    pf_buffer texts = {0};
    sluice_status status = SLUICE_OK;

    for (size_t i = 0; i < task->texts.count; i++) {
        const char *text = task->texts.items[i];
        PF_GOTO(status, done, co_put(&texts, &(uint64_t){(uintptr_t)text}, sizeof(uint64_t), err));
        PF_GOTO(status, done, co_put(&texts, text, strlen(text), err));
    }
    status = co_put(result, texts.data, texts.length, err);
done:
    pf_buffer_free(&texts);
    return status;
}

static sluice_status store_result(runner *self, uint32_t index, sluice_error *err)
{
    const imp_task *task = self->job->task;
    pf_buffer result = {0};
    sluice_status status;

    PF_GOTO(status, done, put_texts(task, &result, err));
    PF_GOTO(status, done, co_put(&result, task->saved.data, task->saved.length, err));
    PF_GOTO(status, done, co_put(&result, task->flushed.items, task->flushed.count * sizeof(imp_flushed), err));
    PF_GOTO(status, done, put_tallies(task, &result, err));
    const uint64_t offset = atomic_fetch_add(&self->shared->result_bytes, result.length);
    PF_GOTO(status, done, pf_scratch_write_at(self->results, offset, result.data, result.length, err));
    self->shared->results[index].offset = offset;
    atomic_thread_fence(memory_order_release); /* a worker that dies here has left no result */
    self->shared->results[index].length = result.length;
done:
    pf_buffer_free(&result);
    return status;
}

static sluice_status run_and_store(runner *self, uint32_t index, sluice_error *err)
{
    imp_job *job = self->job;

    PF_TRY(self->tasks->run(self->tasks->context, index, err));
    PF_TRY(imp_streams_flush_all(job, err));
    if (job->arena.failed)
        return pf_fail_memory(err);
    if (job->reads)
        imp_assert_reads_recorded(job);
    return store_result(self, index, err);
}

/* The task gets a call, an arena and keys of its own, which end with it. */
static sluice_status run_apart(runner *self, uint32_t index, const co_task *given, sluice_error *err)
{
    imp_job *job = self->job;
    const wk_executor *executor = given->runner->executor;
    op_call *const callers_call = job->call;
    const pf_arena callers_arena = job->arena;
    op_call call = {.op = callers_call->op,
                    .context = executor->context,
                    .advance = executor->advance,
                    .cancelled = executor->cancelled};
    imp_key_overlay keys;
    imp_task task = {0};

    memcpy(call.values, callers_call->values, sizeof call.values);
    job->call = &call;
    job->task = &task;
    job->seen = given->base;
    job->arena = (pf_arena){0};
    imp_keys_overlay(job, &keys);
    const sluice_status status = run_and_store(self, index, err);
    imp_keys_remove_overlay(job);
    pf_arena_free(&job->arena);
    job->arena = callers_arena;
    job->task = NULL;
    job->call = callers_call;
    PF_ARRAY_FREE(&task.texts);
    PF_ARRAY_FREE(&task.flushed);
    pf_buffer_free(&task.tallies);
    pf_number_map_free(&task.tallied);
    pf_buffer_free(&task.saved);
    return status;
}

static sluice_status run_in_worker(void *context, co_task *task, sluice_error *err)
{
    runner *self = context;
    shared_state *shared = self->shared;
    const uint32_t index = self->first + task->index;
    sluice_error error = {0};

    if (shared->results[index].length > 0 || index >= shared->returned)
        return SLUICE_OK;
    if (!self->is_spoiled && run_apart(self, index, task, &error) == SLUICE_OK)
        return SLUICE_OK;
    self->is_spoiled = true;
    uint32_t returned = shared->returned;
    while (index < returned && !atomic_compare_exchange_weak(&shared->returned, &returned, index))
        continue;
    return error.code == SLUICE_CANCELLED ? pf_fail(err, SLUICE_CANCELLED, "the operation was cancelled") : SLUICE_OK;
}

/* ---- taking results ---- */

void imp_merge_counts(imp_job *job, void *total, const void *before, const void *after, size_t size)
{
    (void)job;
    for (size_t i = 0; i < size / sizeof(uint64_t); i++)
        ((uint64_t *)total)[i] += ((const uint64_t *)after)[i] - ((const uint64_t *)before)[i];
}

void imp_merge_flags(imp_job *job, void *total, const void *before, const void *after, size_t size)
{
    (void)job;
    (void)before;
    for (size_t i = 0; i < size; i++)
        ((uint8_t *)total)[i] |= ((const uint8_t *)after)[i];
}

static sluice_status list_texts(imp_taken_texts *texts, sluice_error *err)
{
    texts->are_listed = true;
    for (co_result rest = texts->items; rest.length > 0; (void)co_take(&rest)) {
        uint64_t address;
        co_take_copy(&rest, &address, sizeof address);
        PF_TRY(pf_number_map_add(&texts->offsets, address, texts->items.length - rest.length, err));
    }
    return SLUICE_OK;
}

const char *imp_take_text(imp_job *job, const char *text)
{
    imp_taken_texts *texts = job->taken_texts;

    if (!texts || !text)
        return text;
    if (!texts->are_listed && list_texts(texts, NULL) != SLUICE_OK)
        job->arena.failed = true;
    if (job->arena.failed)
        return "";
    const size_t at = pf_number_map_find(&texts->offsets, (uintptr_t)text);
    if (at == PF_NO_POSITION)
        return text;
    const co_result copy = co_take(&(co_result){texts->items.data + at, texts->items.length - at});
    return imp_format(job, "%.*s", (int)copy.length, (const char *)copy.data);
}

static sluice_status apply_result(runner *self, uint32_t index, co_result result, imp_verdict *ret_verdict,
                                  sluice_error *err)
{
    imp_job *job = self->job;
    co_result saved = co_take(&result);
    const co_result flushed = co_take(&result);

    if (self->tasks->take)
        PF_TRY(self->tasks->take(self->tasks->context, index, &saved, ret_verdict, err));
    if (*ret_verdict != IMP_VALID)
        return SLUICE_OK;
    if (flushed.length > 0) /* the caller's own bytes come first */
        PF_TRY(imp_streams_flush(job, err));
    for (size_t i = 0; i < flushed.length / sizeof(imp_flushed); i++)
        PF_TRY(imp_stream_extend(((const imp_flushed *)(const void *)flushed.data)[i], err));
    while (result.length > 0) {
        tally_head head;
        co_take_copy(&result, &head, sizeof head);
        const co_result before = co_take(&result);
        head.merge(job, head.state, before.data, co_take(&result).data, head.size);
    }
    return job->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

/* A missing result counts as stale. */
static sluice_status take_result(runner *self, uint32_t index, pf_buffer *bytes, imp_verdict *ret_verdict,
                                 sluice_error *err)
{
    const result_place place = self->shared->results[index];
    size_t got = 0;

    *ret_verdict = place.length > 0 ? IMP_VALID : IMP_STALE;
    if (place.length == 0)
        return SLUICE_OK;
    PF_TRY(pf_buffer_reserve(bytes, (size_t)place.length, err));
    PF_TRY(pf_scratch_read_at(self->results, place.offset, bytes->data, (size_t)place.length, &got, err));
    if (got < place.length)
        return pf_fail(err, SLUICE_IO, "a temporary file is damaged");
    co_result result = {bytes->data, got};
    imp_taken_texts texts = {.items = co_take(&result)};
    self->job->taken_texts = &texts;
    const sluice_status status = apply_result(self, index, result, ret_verdict, err);
    self->job->taken_texts = NULL;
    pf_number_map_free(&texts.offsets);
    return status;
}

/* ---- rounds ---- */

static void report_progress(void *context, const wk_progress *progress, int64_t elapsed_ms)
{
    runner *self = context;

    (void)elapsed_ms;
    (void)imp_advance(self->job, progress->rows - self->rows_reported, NULL); /* the pool watches for interrupts */
    self->rows_reported = progress->rows;
}

static sluice_status list_descriptors(const runner *self, int **ret_descriptors, uint32_t *ret_count, sluice_error *err)
{
    const imp_job *job = self->job;
    const pf_scratch *const files[] = {job->scratch, self->results, self->tasks->files[0], self->tasks->files[1]};

    PF_TRY(PF_NEW(*ret_descriptors, job->spec.input_count + sizeof files / sizeof(pf_scratch *), err));
    for (uint32_t i = 0; i < job->spec.input_count; i++)
        if (job->spec.inputs[i].file && pf_input_descriptor(job->spec.inputs[i].file) >= 0)
            (*ret_descriptors)[(*ret_count)++] = pf_input_descriptor(job->spec.inputs[i].file);
    for (size_t i = 0; i < sizeof files / sizeof(pf_scratch *); i++)
        if (files[i])
            (*ret_descriptors)[(*ret_count)++] = pf_scratch_descriptor(files[i]);
    return SLUICE_OK;
}

static sluice_status run_round(runner *self, uint32_t first, sluice_error *err)
{
    static const co_task_phase phase = {.name = "import", .run = run_in_worker};
    imp_job *job = self->job;
    const imp_tasks *tasks = self->tasks;
    const uint32_t count = tasks->count - first;
    co_caller caller = describe_caller(job);
    co_fork fork = {.tasks = {&phase, self, count, 0},
                    .graph = tasks->reads_seen ? job->seen->graph : NULL,
                    .base = tasks->reads_seen ? job->seen : NULL,
                    .precedes_write = true,
                    .pool = {.progress = report_progress, .progress_context = self}};
    int *descriptors = NULL;

    caller.workers = tasks->workers < count ? tasks->workers : count;
    PF_TRY(co_write_workers(&caller, UINT64_MAX, 1, &fork.pool.workers, &caller.memory, err));
    self->first = first;
    self->rows_reported = 0;
    self->shared->returned = fork.pool.workers > 1 ? tasks->count : first;
    if (fork.pool.workers < 2) /* the caller has taken the memory */
        return SLUICE_OK;
    PF_TRY(imp_streams_flush_all(job, err));
    wk_read_ahead_drop();
    PF_TRY(list_descriptors(self, &descriptors, &fork.descriptor_count, err));
    fork.descriptors = descriptors;
    const sluice_status status = co_fork_run(&caller, &fork, err);
    free(descriptors);
    return status;
}

static sluice_status run_rounds(runner *self, pf_buffer *bytes, sluice_error *err)
{
    const imp_tasks *tasks = self->tasks;
    uint64_t alone = 1, next_round = 0;

    for (uint32_t i = 0; i < tasks->count; i++) {
        imp_verdict verdict;
        if (i >= next_round && i + 1 < tasks->count && self->shared->results[i].length == 0) {
            PF_TRY(run_round(self, i, err));
            const uint32_t returned = self->shared->returned;
            next_round = returned + alone;
            alone = returned - i < tasks->workers ? 2 * alone : 1;
        }
        PF_TRY(take_result(self, i, bytes, &verdict, err));
        if (verdict == IMP_STALE)
            PF_TRY(tasks->run(tasks->context, i, err));
    }
    return SLUICE_OK;
}

static sluice_status open_runner(runner *self, sluice_error *err)
{
    PF_TRY(imp_scratch_open(self->job, err));
    PF_TRY(pf_scratch_open(&self->results, err));
    PF_TRY(pf_shared_memory_make(sizeof(shared_state) + self->tasks->count * sizeof(result_place), &self->memory, err));
    self->shared = self->memory.address;
    return SLUICE_OK;
}

sluice_status imp_tasks_run(imp_job *job, const imp_tasks *tasks, sluice_error *err)
{
    runner self = {.job = job, .tasks = tasks};
    pf_buffer bytes = {0};
    sluice_status status = SLUICE_OK;

    PF_ASSERT(!job->task && !job->shared_bytes);
    if (tasks->workers < 2 || tasks->count < 2) {
        for (uint32_t i = 0; i < tasks->count; i++)
            PF_TRY(tasks->run(tasks->context, i, err));
        return SLUICE_OK;
    }
    PF_GOTO(status, done, open_runner(&self, err));
    self.shared->stream_bytes = job->scratch_bytes;
    job->shared_bytes = &self.shared->stream_bytes;
    status = run_rounds(&self, &bytes, err);
    job->scratch_bytes = self.shared->stream_bytes;
    job->shared_bytes = NULL;
    pf_shared_memory_free(&self.memory);
done:
    pf_scratch_close(self.results);
    pf_buffer_free(&bytes);
    return status;
}
