/* See index_files.h. */
#include "adapters/maintain/index_files.h"
#include "adapters/registry.h"
#include "platform/process/memory.h"
#include "platform/volume/allowance.h"
#include "platform/volume/duplicates.h"
#include "store/index/files.h"
#include <stdio.h>

#define WORKER_WORK   (UINT64_C(16) << 20) /* in bytes of fragments */
#define ROW_WORK      32u
#define WORKER_MEMORY (UINT64_C(56) << 20) /* a full builder, its part, and a batch of rows */

typedef struct missing_file {
    st_index index;
    st_fragment_info fragment;
} missing_file;

typedef struct plan {
    const co_index_options *options;
    st_index_listing listing;
    PF_ARRAY(missing_file) files;
    uint64_t work;
} plan;

static bool is_chosen(const co_index_options *options, const st_type_def *type)
{
    for (uint32_t i = 0; i < options->type_count; i++)
        if (strcmp(options->types[i], type->name) == 0)
            return true;
    return options->type_count == 0;
}

/* Its name begins with a UUIDv7, and that with its milliseconds. */
static bool is_older(const st_fragment_info *fragment, int64_t time_us)
{
    char prefix[16];
    (void)snprintf(prefix, sizeof prefix, "%08x-%04x", (unsigned)(time_us / 1000 >> 16),
                   (unsigned)(time_us / 1000 & 0xFFFF));
    return strcmp(fragment->name, prefix) < 0;
}

/* The file takes the place of earlier ones, so it costs a tenant no room (platform/volume/duplicates.h). */
static bool replaces_files(const plan *all, const st_index *index, const st_fragment_info *fragment)
{
    char directory[ST_INDEX_PATH];
    st_index_path(index, NULL, directory);
    const size_t at = st_index_seek(&all->listing, directory);
    return pf_has_duplicate_mark(fragment->name) && at < all->listing.count &&
           strncmp(all->listing.items[at].path, directory, strlen(directory)) == 0;
}

static sluice_status consider(void *context, const st_index *index, const st_fragment_info *fragment, const char *path,
                              sluice_error *err)
{
    plan *all = context;
    const char *problem = NULL;
    const bool exists = st_index_listed(&all->listing, path);

    if (!is_chosen(all->options, index->type) || (all->options->since_us && is_older(fragment, all->options->since_us)))
        return SLUICE_OK;
    if (all->options->only_merged && !replaces_files(all, index, fragment))
        return SLUICE_OK;
    if (exists && all->options->repairs) {
        PF_TRY(st_watch_step(all->options->watch, 0, err));
        PF_TRY(st_index_check(index, fragment, ST_INDEX_CHECKSUMS, &problem, err));
    }
    if (exists && !problem)
        return SLUICE_OK;
    all->work += fragment->bytes + index->lender.bytes + fragment->rows * ROW_WORK;
    return PF_ARRAY_PUSH(&all->files, err, (missing_file){*index, *fragment});
}

static sluice_status store(const missing_file *file, st_graph *graph, st_watch watch, sluice_error *err)
{
    st_index index = file->index;
    index.graph = graph;
    PF_TRY(st_watch_step(watch, 0, err));
    return st_index_store(&index, &file->fragment, err);
}

static sluice_status run_task(void *context, co_task *task, sluice_error *err)
{
    const plan *all = context;
    return store(&all->files.items[task->index], task->runner->graph, task->watch, err);
}

static sluice_status run_here(st_graph *graph, const plan *all, sluice_error *err)
{
    st_graph *own = NULL;
    sluice_status status = SLUICE_OK;

    if (st_graph_access(graph) != PF_WRITE) {
        PF_TRY(co_graph_open(all->options->graph_path, PF_WRITE, &ad_registry, &own, err));
        if (!pf_id_equal(st_graph_id(own), st_graph_id(graph)))
            status = pf_fail(err, SLUICE_NOT_FOUND, "the graph has moved since it was opened");
    }
    for (size_t i = 0; i < all->files.count && status == SLUICE_OK; i++)
        status = store(&all->files.items[i], own ? own : graph, all->options->watch, err);
    st_graph_close(own);
    return status;
}

static sluice_status run(st_graph *graph, plan *all, sluice_error *err)
{
    static const co_task_phase building = {.name = "index", .run = run_task};
    const co_caller *caller = &all->options->caller;
    const uint64_t fitting = (caller->memory ? caller->memory : pf_memory_available() / 2) / WORKER_MEMORY;
    const uint64_t most = fitting < all->files.count ? fitting : all->files.count;
    unsigned workers = 1;

    pf_allowance_hold_to_quota();
    PF_TRY(co_fork_workers(caller, all->work, WORKER_WORK, &workers, err));
    workers = workers < most ? workers : (unsigned)most;
    if (workers < 2)
        return run_here(graph, all, err);
    const co_fork fork = {.tasks = {&building, all, (uint32_t)all->files.count, all->work},
                          .graph = graph,
                          .stores = true,
                          .pool = {.workers = workers}};
    return co_fork_run(caller, &fork, err);
}

sluice_status co_index_build(st_graph *graph, st_snapshot *snapshot, const co_index_options *options,
                             uint64_t *ret_built, sluice_error *err)
{
    const st_view *view = st_snapshot_view(snapshot);
    plan all = {.options = options};
    sluice_status status;

    *ret_built = 0;
    if (!st_schema_has_indexes(view->schema))
        return SLUICE_OK;
    PF_GOTO(status, done, st_index_list(graph, &all.listing, err));
    PF_GOTO(status, done, st_index_each_wanted(graph, view, consider, &all, err));
    if (all.files.count > 0)
        PF_GOTO(status, done, run(graph, &all, err));
    *ret_built = all.files.count;
done:
    free(all.listing.items);
    free(all.files.items);
    return status;
}
