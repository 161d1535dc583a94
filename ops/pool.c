/* See pool.h. In builds with failpoints, SLUICE_TEST_BULK makes any amount of work worth a worker. */
#include "ops/pool.h"
#include "coord/pool/memory.h"
#include "platform/memory.h"
#include "platform/process.h"

typedef struct read_job { /* each worker has its own copy */
    const op_pool *pool;
    op_call *owner, call;
    st_reach place; /* of the owner's snapshot */
    wk_executor *executor;
    pf_shared_memory results;
    uint64_t shown; /* in the owner: work done */
} read_job;

sluice_status op_pool_workers(const op_call *call, uint64_t amount, uint64_t each, unsigned *ret_workers,
                              sluice_error *err)
{
    uint64_t memory = op_given(call, "memory") ? op_number(call, "memory") : pf_memory_available() / 2;
    unsigned allowed = 1;
    bool asked = false;
#if SLUICE_FAILPOINTS
    each = getenv("SLUICE_TEST_BULK") ? 1 : each;
#endif
    *ret_workers = 1;
    if (!call->owns_process || amount / each < 2)
        return SLUICE_OK;
    PF_TRY(co_pool_workers((unsigned)op_number(call, "workers"), &allowed, &asked, err));
    allowed = allowed < co_memory_workers(memory) ? allowed : co_memory_workers(memory);
    allowed = allowed < OP_POOL_WORKERS_MAX ? allowed : OP_POOL_WORKERS_MAX;
    *ret_workers = allowed < amount / each ? allowed : (unsigned)(amount / each);
    return SLUICE_OK;
}

/* ---- in a worker ---- */

static void leave(void *context)
{
    read_job *job = context;
    st_snapshot_close(job->call.snapshot);
    st_graph_close(job->call.graph);
}

static sluice_status join(const void *spec, wk_executor *executor, void **ret_context, sluice_error *err)
{
    read_job *job = *(read_job *const *)spec;
    const op_call *owner = job->owner;
    job->executor = executor;
    job->call = (op_call){.op = owner->op,
                          .path = owner->path,
                          .context = executor->context,
                          .advance = executor->advance,
                          .cancelled = executor->cancelled};
    memcpy(job->call.values, owner->values, sizeof owner->values);
    *ret_context = job;
    PF_TRY(op_open(&job->call, job->pool->writes ? PF_WRITE : PF_READ, err));
    if (!pf_id_equal(st_graph_id(job->call.graph), st_graph_id(owner->graph)))
        return pf_fail(err, SLUICE_NOT_FOUND, "the graph has moved since it was opened");
    return owner->snapshot ? st_snapshot_open_commit(job->call.graph, &job->place, &job->call.snapshot, err)
                           : SLUICE_OK;
}

static sluice_status advance(void *context, uint64_t done, sluice_error *err)
{
    const read_job *job = context;
    job->executor->advance(job->executor->context, done, 0);
    return op_check_cancelled(&job->call, err);
}

static sluice_status run_task(void *context, uint32_t phase, uint32_t index, sluice_error *err)
{
    read_job *job = context;
    const op_pool *pool = job->pool;
    uint8_t *result = (uint8_t *)job->results.address + index * pool->result_size;
    (void)phase;
    memset(result, 0, pool->result_size);
    return pool->run(&(op_task){&job->call, index, pool->tasks, {advance, job}, result}, pool->context, err);
}

static sluice_status lead(void *context, wk_executor *executor, void *result, sluice_error *err)
{
    const read_job *job = context;
    (void)result;
    return executor->run(executor->context, 1, job->pool->tasks, err);
}

/* ---- in the owner ---- */

static void show_progress(void *context, const wk_progress *progress, int64_t elapsed_ms)
{
    read_job *job = context;
    op_work now = job->pool->work;
    (void)elapsed_ms;
    job->shown = now.done += progress->rows;
    now.bytes += progress->bytes;
    (void)op_progress(job->owner, &now, NULL); /* the pool itself watches for interrupts */
}

static sluice_status run_pool(op_call *call, const op_pool *pool, uint64_t memory, sluice_error *err)
{
    read_job job = {.pool = pool, .owner = call, .shown = pool->work.done}, *spec = &job;
    bool interrupted = false;
    const wk_job tasks = {.spec = &spec,
                          .descriptors = pool->descriptors,
                          .descriptor_count = pool->descriptor_count,
                          .open = join,
                          .close = leave,
                          .task = run_task,
                          .conduct = lead};
    co_pool_options options = {.stopped_seconds = call->stopped_seconds,
                               .interrupted = &interrupted,
                               .progress_context = &job,
                               .progress = show_progress};
    if (call->snapshot) {
        const st_view *view = st_snapshot_view(call->snapshot);
        job.place = (st_reach){view->incarnation, view->generation, view->index};
    }
    const size_t bytes = pool->tasks * pool->result_size;
    PF_TRY(pf_shared_memory_make(bytes + 1, &job.results, err));
    sluice_status status = co_memory_run(&tasks, memory, pool->workers, &options, &job, err);
    if (status == SLUICE_OK && bytes > 0)
        memcpy(pool->results, job.results.address, bytes);
    pf_shared_memory_free(&job.results);
    if (pool->writes) {
        call->rows_read = job.shown;
        status = interrupted ? SLUICE_CANCELLED : status; /* also after the last task: the commit is still to come */
    }
    if (status == SLUICE_CANCELLED) { /* the pool speaks of a write */
        pf_error_clear(err);
        return pf_fail(err, status, "the operation was cancelled");
    }
    if (status != SLUICE_OK && err)
        err->committed = err->acknowledged = SLUICE_FALSE;
    return status;
}

sluice_status op_pool_run(op_call *call, const op_pool *pool, sluice_error *err)
{
    return run_pool(call, pool, op_number(call, "memory"), err);
}

/* ---- tasks of a write ---- */

static sluice_status run_write_task(const op_task *task, void *fork, sluice_error *err)
{
    return ad_run_forked(fork, task->call->graph, task->index, task->watch, err);
}

/* The owner holds the write's plan. That counts against the limit, and again in each worker that inherits it. */
static sluice_status count_write_workers(void *owner, uint64_t work, uint64_t worker_work, unsigned *ret_workers,
                                         uint64_t *ret_memory, sluice_error *err)
{
    const op_call *call = owner;
    const uint64_t limit = op_number(call, "memory");
    PF_TRY(op_pool_workers(call, work, worker_work, ret_workers, err));
    const uint64_t own = limit > 0 && *ret_workers > 1 ? pf_memory_of(pf_pid()) : 0;
    for (*ret_memory = limit; own > 0 && *ret_workers > 1; --*ret_workers) {
        const uint64_t inherited = own * (*ret_workers + 1);
        *ret_memory = inherited < limit ? limit - inherited : 0;
        if (co_memory_workers(*ret_memory) >= *ret_workers)
            break;
    }
    return SLUICE_OK;
}

static sluice_status run_write_tasks(void *owner, unsigned workers, uint64_t memory, uint32_t count, ad_fork *fork,
                                     sluice_error *err)
{
    op_call *call = owner;
    const op_pool pool = {.run = run_write_task,
                          .context = fork,
                          .tasks = count,
                          .workers = workers,
                          .writes = true,
                          .work = {.unit = "rows", .done = call->rows_read, .total = call->rows_expected}};
    return run_pool(call, &pool, memory, err);
}

ad_pool op_write_pool(op_call *call)
{
    return (ad_pool){count_write_workers, run_write_tasks, call};
}
