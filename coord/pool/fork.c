/*
 * Forks workers for one phase that the caller leads (see fork.h).
 */
#include "coord/pool/fork.h"
#include "coord/pool/memory.h"
#include "platform/process/memory.h"
#include "platform/process/process.h"
#include "shm/region.h"
#include "store/read/reader.h"
#include <stdlib.h>

sluice_status co_fork_workers(const co_caller *caller, uint64_t work, uint64_t worker_work, unsigned *ret_workers,
                              sluice_error *err)
{
    unsigned allowed = 1;
    bool asked = false;
    worker_work = co_task_work(worker_work);
    *ret_workers = 1;
    if (!caller->graph_path || work / worker_work < 2)
        return SLUICE_OK;
    const unsigned fitting = co_memory_workers(caller->memory ? caller->memory : pf_memory_available() / 2);
    PF_TRY(co_pool_workers(caller->workers, &allowed, &asked, err));
    allowed = allowed < fitting ? allowed : fitting;
    allowed = allowed < SHM_WORKERS_MAX ? allowed : SHM_WORKERS_MAX;
    *ret_workers = allowed < work / worker_work ? allowed : (unsigned)(work / worker_work);
    return SLUICE_OK;
}

/* The plan counts against the limit once in the caller, and again in each worker that inherits it. */
sluice_status co_write_workers(const co_caller *caller, uint64_t work, uint64_t worker_work, unsigned *ret_workers,
                               uint64_t *ret_memory, sluice_error *err)
{
    const uint64_t limit = caller->memory;
    PF_TRY(co_fork_workers(caller, work, worker_work, ret_workers, err));
    const uint64_t own = limit > 0 && *ret_workers > 1 ? pf_memory_of(pf_pid()) : 0;
    for (*ret_memory = limit; own > 0 && *ret_workers > 1; --*ret_workers) {
        const uint64_t inherited = own * (*ret_workers + 1);
        *ret_memory = inherited < limit ? limit - inherited : 0;
        if (co_memory_workers(*ret_memory) >= *ret_workers)
            break;
    }
    return SLUICE_OK;
}

/* `own` has this process's graph, base and attempt. */
static void begin_write_task(const co_write *write, co_write *own, co_task *task)
{
    own->plan_number = write->plan_number;
    own->delta.commit.id = write->delta.commit.id;
    task->write = own;
    task->spool = co_attempt_spool(own->graph, own->attempt);
}

static void end_write_task(co_task *task)
{
    st_delta_free(&task->write->delta);
    co_read_set_free(&task->write->reads);
}

/* ---- in a worker ---- */

typedef struct forked { /* each worker has its own copy */
    const co_fork *fork;
    const char *graph_path;
    const co_registry *registry;
    co_runner runner;
    st_snapshot *stored, *base; /* the same, unless the base is recast to another schema */
} forked;

static void leave(void *context)
{
    forked *self = context;
    if (self->base != self->stored)
        st_snapshot_close(self->base);
    st_snapshot_close(self->stored);
    co_attempt_leave(&self->runner.attempt);
    st_graph_close(self->runner.graph);
}

static sluice_status join(const void *spec, wk_executor *executor, void **ret_context, sluice_error *err)
{
    forked *self = *ret_context = *(forked *const *)spec;
    const co_fork *fork = self->fork;
    co_runner *runner = &self->runner;

    *runner = (co_runner){.context = fork->tasks.context, .executor = executor, .scope = fork->scope};
    if (!fork->graph)
        return SLUICE_OK;
    PF_TRY(co_graph_open(self->graph_path, fork->write || fork->stores ? PF_WRITE : PF_READ, self->registry,
                         &runner->graph, err));
    if (!pf_id_equal(st_graph_id(runner->graph), st_graph_id(fork->graph)))
        return pf_fail(err, SLUICE_NOT_FOUND, "the graph has moved since it was opened");
    if (fork->write) {
        PF_TRY(co_attempt_join(runner->graph, &fork->write->attempt->id, &runner->attempt, err));
        runner->spool = co_attempt_spool(runner->graph, &runner->attempt);
    }
    if (!fork->base)
        return SLUICE_OK;
    const st_view *view = st_snapshot_view(fork->base);
    const st_reach commit = {view->incarnation, view->generation, view->index};
    PF_TRY(st_snapshot_open_commit(runner->graph, &commit, &self->stored, err));
    self->base = self->stored;
    return fork->base->recast ? st_snapshot_recast(self->stored, view->schema, &self->base, err) : SLUICE_OK;
}

static sluice_status fail_cancelled(sluice_error *err)
{
    return pf_fail(err, SLUICE_CANCELLED, "the operation was cancelled");
}

static sluice_status advance(void *context, uint64_t done, sluice_error *err)
{
    const wk_executor *executor = context;
    executor->advance(executor->context, done, 0);
    return executor->cancelled(executor->context) ? fail_cancelled(err) : SLUICE_OK;
}

static sluice_status run_task(void *context, uint32_t phase, uint32_t index, sluice_error *err)
{
    forked *self = context;
    co_write own = {.graph = self->runner.graph, .base = self->base, .attempt = &self->runner.attempt};
    co_task task = {.phase = self->fork->tasks.phase,
                    .index = index,
                    .runner = &self->runner,
                    .base = self->base,
                    .watch = {advance, self->runner.executor}};
    (void)phase;
    if (!self->fork->write)
        return task.phase->run(self->runner.context, &task, err);
    begin_write_task(self->fork->write, &own, &task);
    sluice_status status = co_task_run(&self->runner, &task, err);
    end_write_task(&task);
    st_snapshot_close_readers(self->base); /* the next task may need their memory for other tables */
    return status;
}

static sluice_status lead(void *context, wk_executor *executor, void *result, sluice_error *err)
{
    const forked *self = context;
    (void)result;
    return executor->run(executor->context, 1, self->fork->tasks.count, err);
}

/* ---- in the caller ---- */

sluice_status co_fork_run(const co_caller *caller, const co_fork *fork, sluice_error *err)
{
    forked self = {.fork = fork, .graph_path = caller->graph_path}, *spec = &self;
    const wk_job job = {.spec = &spec,
                        .descriptors = fork->descriptors,
                        .descriptor_count = fork->descriptor_count,
                        .open = join,
                        .close = leave,
                        .task = run_task,
                        .conduct = lead};
    co_pool_options pool = fork->pool;
    bool interrupted = false;

    pool.stopped_seconds = caller->stopped_seconds;
    pool.interrupted = &interrupted;
    if (fork->graph)
        PF_TRY(co_graph_registry(fork->graph, &self.registry, err));
    sluice_status status = co_memory_run(&job, caller->memory, pool.workers, &pool, &self, err);
    /* A write is cancelled even after its last task, since its commit is still to come. */
    if (status == SLUICE_CANCELLED || (interrupted && (fork->write || fork->precedes_write))) {
        pf_error_clear(err);
        return fail_cancelled(err);
    }
    if (status != SLUICE_OK && err)
        err->committed = err->acknowledged = SLUICE_FALSE;
    return status;
}

typedef struct relay {
    st_watch watch;
    uint64_t rows; /* reported so far */
} relay;

static void relay_progress(void *context, const wk_progress *progress, int64_t elapsed_ms)
{
    relay *to = context;
    (void)elapsed_ms;
    (void)st_watch_step(to->watch, progress->rows - to->rows, NULL); /* the pool itself watches for interrupts */
    to->rows = progress->rows;
}

static sluice_status run_here(co_write *write, st_watch watch, const co_tasks *tasks, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < tasks->count && status == SLUICE_OK; i++) {
        co_write own = {.graph = write->graph, .base = write->base, .attempt = write->attempt};
        co_task task = {.phase = tasks->phase, .index = i, .base = write->base, .watch = watch};
        begin_write_task(write, &own, &task);
        status = tasks->phase->run(tasks->context, &task, err);
        end_write_task(&task);
        if (status == SLUICE_OK)
            status = tasks->phase->collect(tasks->context, i, &(co_result){task.result.data, task.result.length}, err);
        pf_buffer_free(&task.result);
    }
    return status;
}

sluice_status co_write_tasks(co_write *write, const co_caller *caller, st_watch watch, const co_tasks *tasks,
                             sluice_error *err)
{
    co_caller limited = *caller;
    unsigned workers = 1;

    PF_TRY(co_write_need_attempt(write, err));
    if (tasks->count > 1)
        PF_TRY(co_write_workers(caller, tasks->work, tasks->phase->worker_work, &workers, &limited.memory, err));
    if (workers < 2)
        return run_here(write, watch, tasks, err);
    const co_runner runner = {
        .context = tasks->context, .spool = co_attempt_spool(write->graph, write->attempt), .scope = pf_random_u64()};
    const co_fork fork = {.tasks = *tasks,
                          .graph = write->graph,
                          .base = write->base,
                          .write = write,
                          .pool = {.workers = workers < tasks->count ? workers : tasks->count,
                                   .progress = relay_progress,
                                   .progress_context = &(relay){.watch = watch}},
                          .scope = runner.scope};
    write->attempt->litter = true; /* a worker may die */
    PF_TRY(co_fork_run(&limited, &fork, err));
    return co_phase_collect(&runner, tasks->phase, tasks->count, err);
}
