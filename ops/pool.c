#include "ops/pool.h"
#include "platform/process/memory.h"
#include "platform/process/process.h"

co_caller op_caller(const op_call *call)
{
    if (!call->owns_process)
        return (co_caller){0};
    return (co_caller){call->path, (unsigned)op_number(call, "workers"), op_number(call, "memory"),
                       call->stopped_seconds};
}

sluice_status op_pool_workers(const op_call *call, uint64_t amount, uint64_t each, unsigned *ret_workers,
                              sluice_error *err)
{
    const co_caller caller = op_caller(call);
    return co_fork_workers(&caller, amount, each, ret_workers, err);
}

typedef struct read_job {
    const op_pool *pool;
    op_call *owner;
    pf_shared_memory results;
} read_job;

static sluice_status run_task(void *context, co_task *task, sluice_error *err)
{
    const read_job *job = context;
    const op_pool *pool = job->pool;
    const wk_executor *executor = task->runner->executor;
    uint8_t *result = (uint8_t *)job->results.address + task->index * pool->result_size;
    op_call call = {.op = job->owner->op,
                    .path = job->owner->path,
                    .graph = task->runner->graph,
                    .snapshot = task->base,
                    .context = executor->context,
                    .advance = executor->advance,
                    .cancelled = executor->cancelled};
    memcpy(call.values, job->owner->values, sizeof call.values);
    memset(result, 0, pool->result_size);
    return pool->run(&(op_task){&call, task->index, pool->tasks, task->watch, result}, pool->context, err);
}

static void show_progress(void *context, const wk_progress *progress, int64_t elapsed_ms)
{
    const read_job *job = context;
    op_work now = job->pool->work;
    (void)elapsed_ms;
    now.done += progress->rows;
    now.bytes += progress->bytes;
    (void)op_progress(job->owner, &now, NULL); /* the pool itself watches for interrupts */
}

sluice_status op_pool_run(op_call *call, const op_pool *pool, sluice_error *err)
{
    static const co_task_phase reading = {.name = "read", .run = run_task};
    const co_caller caller = op_caller(call);
    const size_t bytes = pool->tasks * pool->result_size;
    read_job job = {.pool = pool, .owner = call};
    const co_fork fork = {.tasks = {&reading, &job, pool->tasks, 0},
                          .graph = call->graph,
                          .base = call->snapshot,
                          .precedes_write = pool->is_followed,
                          .pool = {.workers = pool->workers, .progress = show_progress, .progress_context = &job},
                          .descriptors = pool->descriptors,
                          .descriptor_count = pool->descriptor_count};

    PF_TRY(pf_shared_memory_make(bytes + 1, &job.results, err));
    sluice_status status = co_fork_run(&caller, &fork, err);
    if (status == SLUICE_OK && bytes > 0)
        memcpy(pool->results, job.results.address, bytes);
    pf_shared_memory_free(&job.results);
    return status;
}
