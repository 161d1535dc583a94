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
    allowed = allowed < OP_READ_WORKERS_MAX ? allowed : OP_READ_WORKERS_MAX;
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
    PF_TRY(op_open(&job->call, PF_READ, err));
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
    const read_job *job = context;
    op_work now = job->pool->work;
    (void)elapsed_ms;
    now.done += progress->rows;
    now.bytes += progress->bytes;
    (void)op_progress(job->owner, &now, NULL); /* the pool itself watches for interrupts */
}

sluice_status op_pool_run(op_call *call, const op_pool *pool, sluice_error *err)
{
    read_job job = {.pool = pool, .owner = call}, *spec = &job;
    const wk_job tasks = {.spec = &spec,
                          .descriptors = pool->descriptors,
                          .descriptor_count = pool->descriptor_count,
                          .open = join,
                          .close = leave,
                          .task = run_task,
                          .conduct = lead};
    co_pool_options options = {
        .stopped_seconds = call->stopped_seconds, .progress_context = &job, .progress = show_progress};
    if (call->snapshot) {
        const st_view *view = st_snapshot_view(call->snapshot);
        job.place = (st_reach){view->incarnation, view->generation, view->index};
    }
    PF_TRY(pf_shared_memory_make(pool->tasks * pool->result_size, &job.results, err));
    sluice_status status =
        co_memory_run(&tasks, op_number(call, "memory"), pool->workers, &options, pool->results, err);
    if (status == SLUICE_OK)
        memcpy(pool->results, job.results.address, pool->tasks * pool->result_size);
    pf_shared_memory_free(&job.results);
    if (status == SLUICE_CANCELLED) { /* the pool speaks of a write */
        pf_error_clear(err);
        return pf_fail(err, status, "the operation was cancelled");
    }
    if (status != SLUICE_OK && err)
        err->committed = err->acknowledged = SLUICE_FALSE;
    return status;
}
