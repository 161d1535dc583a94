/* Building index files on this machine (index_files.h). */
#include "adapters/maintain/index_files.h"
#include "adapters/maintain/index_plan.h"
#include "adapters/registry.h"
#include "platform/process/memory.h"
#include "platform/volume/allowance.h"
#include "store/state/footprint.h"

#define WORKER_WORK   (UINT64_C(16) << 20) /* in bytes of fragments */
#define ROW_WORK      32u
#define WORKER_MEMORY (UINT64_C(56) << 20) /* a full builder, its part, and a batch of rows */

typedef struct build {
    const co_index_options *options;
    const st_schema *schema;
    index_plan plan;
} build;

static sluice_status add_damaged(st_graph *graph, build *all, sluice_error *err)
{
    for (size_t i = 0; i < all->plan.existing.count; i++) {
        bool damaged = false;
        PF_TRY(st_watch_step(all->options->watch, 0, err));
        PF_TRY(index_file_check(graph, all->schema, &all->plan.existing.items[i], &damaged, err));
        if (damaged)
            PF_TRY(PF_ARRAY_PUSH(&all->plan.missing, err, all->plan.existing.items[i]));
    }
    return SLUICE_OK;
}

static uint64_t count_work(const index_files *files)
{
    uint64_t work = 0;
    for (const index_file *file = files->items; file < files->items + files->count; file++)
        work += st_file_plain_bytes(&file->fragment) + file->lender.bytes + file->fragment.rows * ROW_WORK;
    return work;
}

static sluice_status store(const build *all, size_t number, st_graph *graph, st_watch watch, sluice_error *err)
{
    PF_TRY(st_watch_step(watch, 0, err));
    return index_file_build(graph, all->schema, &all->plan.missing.items[number], err);
}

static sluice_status run_task(void *context, co_task *task, sluice_error *err)
{
    return store(context, task->index, task->runner->graph, task->watch, err);
}

static sluice_status run_here(st_graph *graph, const build *all, sluice_error *err)
{
    st_graph *own = NULL;
    sluice_status status = SLUICE_OK;

    if (st_graph_access(graph) != PF_WRITE) {
        PF_TRY(co_graph_open(all->options->graph_path, PF_WRITE, &ad_registry, &own, err));
        if (!pf_id_equal(st_graph_id(own), st_graph_id(graph)))
            status = pf_fail(err, SLUICE_NOT_FOUND, "the graph has moved since it was opened");
    }
    for (size_t i = 0; i < all->plan.missing.count && status == SLUICE_OK; i++)
        status = store(all, i, own ? own : graph, all->options->watch, err);
    st_graph_close(own);
    return status;
}

static sluice_status run(st_graph *graph, build *all, sluice_error *err)
{
    static const co_task_phase building = {.name = "index", .run = run_task};
    const co_caller *caller = &all->options->caller;
    const uint64_t fitting = (caller->memory ? caller->memory : pf_memory_available() / 2) / WORKER_MEMORY;
    const uint64_t most = fitting < all->plan.missing.count ? fitting : all->plan.missing.count;
    const uint64_t work = count_work(&all->plan.missing);
    unsigned workers = 1;

    pf_allowance_hold_to_quota();
    PF_TRY(co_fork_workers(caller, work, WORKER_WORK, &workers, err));
    workers = workers < most ? workers : (unsigned)most;
    if (workers < 2)
        return run_here(graph, all, err);
    const co_fork fork = {.tasks = {&building, all, (uint32_t)all->plan.missing.count, work},
                          .graph = graph,
                          .stores = true,
                          .pool = {.workers = workers}};
    return co_fork_run(caller, &fork, err);
}

sluice_status co_index_build(st_graph *graph, st_snapshot *snapshot, const co_index_options *options,
                             uint64_t *ret_built, sluice_error *err)
{
    const st_view *view = st_snapshot_view(snapshot);
    build all = {.options = options, .schema = view->schema};
    sluice_status status;

    *ret_built = 0;
    if (!st_schema_has_indexes(view->schema))
        return SLUICE_OK;
    PF_GOTO(status, done, index_plan_make(graph, view, options, &all.plan, err));
    PF_GOTO(status, done, add_damaged(graph, &all, err));
    if (all.plan.missing.count > 0)
        PF_GOTO(status, done, run(graph, &all, err));
    *ret_built = all.plan.missing.count;
done:
    index_plan_free(&all.plan);
    return status;
}
