/*
 * Merging all tables: in this process, or, where several have many changes, each as a task for a worker.
 *
 * A worker opens the sides again and merges its table as this process would. It returns the table's sets and staged
 * fragments, which this process applies. It lists no conflicts: this process merges such a table again, so that the list
 * has one order.
 *
 * The edges of a link come last, because they follow the merged nodes (merge_links.h).
 */
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/rows/merge_groups.h"
#include "adapters/merge/rows/merge_rows.h"
#include "platform/check.h"
#include <stdlib.h>
#include <string.h>

#define WORKER_ROWS (UINT64_C(1) << 19) /* changed rows that are worth a worker */

typedef struct outcome {
    uint64_t conflicts, inserted, updated, deleted, settled;
    bool combines;
} outcome;

typedef struct changed_tables {
    mrg_job *job;
    uint32_t *indexes; /* per task */
} changed_tables;

uint64_t mrg_count_changes(const st_diff_rows *rows)
{
    uint64_t old_rows = st_row_set_count(rows->from), new_rows = st_row_set_count(rows->to);
    return old_rows > new_rows ? old_rows : new_rows;
}

st_row_set *mrg_set_of(const mrg_table *table, uint32_t number)
{
    st_row_set *const fixed[] = {table->copied.from, table->copied.to, table->copied_ids, table->inserted,
                                 table->deleted,     table->gone,      table->adopted};
    const uint32_t count = sizeof fixed / sizeof(st_row_set *);
    return number < count ? fixed[number] : table->updated[number - count];
}

/* ---- a task ---- */

static sluice_status reopen_side(const mrg_job *job, const mrg_side *like, mrg_side *side, sluice_error *err)
{
    const st_view *view = st_snapshot_view(like->snapshot);
    const st_reach commit = {view->incarnation, view->generation, view->index};
    PF_TRY(st_snapshot_open_commit(job->graph, &commit, &side->snapshot, err));
    const bool is_cast = like->cast || like->snapshot->recast; /* as the source of an undo may be */
    return is_cast ? st_snapshot_recast(side->snapshot, st_snapshot_view(mrg_target(job))->schema, &side->cast, err)
                   : SLUICE_OK;
}

static sluice_status merge_alone(const mrg_job *owner, mrg_job *job, uint32_t index, co_task *task, sluice_error *err)
{
    if (owner->cast)
        PF_TRY(st_snapshot_recast(job->write->base, st_snapshot_view(owner->cast)->schema, &job->cast, err));
    PF_TRY(reopen_side(job, &owner->source, &job->source, err));
    PF_TRY(reopen_side(job, &owner->bases[0], &job->bases[0], err));
    PF_TRY(mrg_open_tables(job, err));
    mrg_table *table = &job->tables[index];
    if (owner->tables[index].kept) {
        PF_TRY(st_row_set_new(&table->kept, err));
        PF_TRY(st_row_set_add_set(table->kept, owner->tables[index].kept, err));
    }
    PF_TRY(mrg_compare_table(job, table, err));
    const co_merge_result *counts = job->result;
    const outcome done = {counts->conflicts_found, counts->inserted, counts->updated,
                          counts->deleted,         counts->settled,  table->combines};
    PF_TRY(co_put(&task->result, &done, sizeof done, err));
    for (uint32_t i = 0; mrg_set_of(table, i); i++)
        PF_TRY(co_put_rows(&task->result, mrg_set_of(table, i), err));
    return co_put_adds(&task->result, &table->written, err);
}

static sluice_status run_task(void *context, co_task *task, sluice_error *err)
{
    const changed_tables *changed = context;
    co_merge_options options = *changed->job->options;
    co_merge_result result = {0};
    mrg_job job = {.graph = task->write->graph,
                   .options = &options,
                   .result = &result,
                   .base_count = 1,
                   .ancestor_count = 1,
                   .write = task->write,
                   .large = true,
                   .stages = true,
                   .fragments = (uint64_t)(task->index + 1) << 32}; /* apart from the names of all others */
    options.watch = task->watch;
    memcpy(job.rules, changed->job->rules, sizeof job.rules); /* borrowed */
    job.doubts = changed->job->doubts;
    sluice_status status = merge_alone(changed->job, &job, changed->indexes[task->index], task, err);
    mrg_drop_tables(&job);
    mrg_drop_schema(&job);
    st_snapshot_close(job.source.snapshot);
    st_snapshot_close(job.bases[0].snapshot);
    mrg_conflicts_drop(&result);
    return status;
}

static sluice_status collect_table(void *context, uint32_t task, co_result *result, sluice_error *err)
{
    const changed_tables *changed = context;
    mrg_job *job = changed->job;
    mrg_table *table = &job->tables[changed->indexes[task]];
    const outcome *done = (const void *)co_take(result).data;
    if (done->conflicts > 0)
        return mrg_merge_table(job, table, err);
    if (job->result->conflicts_found > 0)
        return SLUICE_OK;
    PF_TRY(mrg_open_table(job, table, err));
    job->result->inserted += done->inserted;
    job->result->updated += done->updated;
    job->result->deleted += done->deleted;
    job->result->settled += done->settled;
    table->combines = done->combines;
    for (uint32_t i = 0; mrg_set_of(table, i); i++)
        PF_TRY(co_take_rows(result, mrg_set_of(table, i), err));
    PF_TRY(co_take_adds(result, &table->written, err));
    if (table->written.add_count > 0)
        PF_TRY(mrg_begin_staging(job, err));
    return mrg_apply_table(job, table, err);
}

/* ---- all tables ---- */

static sluice_status merge_in_pool(mrg_job *job, const mrg_links *links, uint64_t work, sluice_error *err)
{
    changed_tables changed = {job, calloc(job->table_count, sizeof *changed.indexes)};
    static const co_task_phase merging = {"table", run_task, collect_table, .worker_work = WORKER_ROWS};
    co_tasks tasks = {&merging, &changed, 0, work};
    if (!changed.indexes)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < job->table_count; i++)
        if (!job->tables[i].source && mrg_count_changes(&job->tables[i].theirs) > 0 &&
            !mrg_follows_links(links, &job->tables[i]))
            changed.indexes[tasks.count++] = i;
    sluice_status status =
        tasks.count > 0 ? co_write_tasks(job->write, &job->options->pool, job->options->watch, &tasks, err) : SLUICE_OK;
    free(changed.indexes);
    return status;
}

static sluice_status merge_independent(mrg_job *job, const mrg_links *links, sluice_error *err)
{
    uint64_t rows = 0, largest = 0, memory = 0;
    unsigned workers = 1;
    for (mrg_table *table = job->tables; table < job->tables + job->table_count; table++) {
        PF_TRY(mrg_find_theirs(job, table, 0, err));
        rows += mrg_count_changes(&table->theirs);
        largest = mrg_count_changes(&table->theirs) > largest ? mrg_count_changes(&table->theirs) : largest;
    }
    job->large = rows > mrg_many_rows();
    PF_TRY(mrg_check_untraced(job, links, err));
    for (mrg_table *table = job->tables; table < job->tables + job->table_count; table++) {
        if (mrg_follows_links(links, table))
            continue;
        PF_TRY(mrg_both_replaced(job, table->type, &table->by_value, err));
        PF_TRY(table->by_value ? mrg_merge_by_value(job, table, err) : mrg_settle_successors(job, table, err));
        PF_TRY(mrg_reuse_decisions(job, table, err));
        if (table->source && !table->by_value)
            PF_TRY(mrg_merge_table(job, table, err));
    }
    /* The open tables are finished. */
    const uint64_t work = 2 * (rows - largest); /* the largest table takes one worker in any case */
    if (job->large && job->base_count == 1 && !job->aligned)
        PF_TRY(co_write_workers(&job->options->pool, work, WORKER_ROWS, &workers, &memory, err));
    if (workers > 1)
        return merge_in_pool(job, links, work, err);
    for (uint32_t i = 0; i < job->table_count; i++)
        if (!job->tables[i].source && !mrg_follows_links(links, &job->tables[i]))
            PF_TRY(mrg_merge_table(job, &job->tables[i], err));
    return SLUICE_OK;
}

static sluice_status merge_linked(mrg_job *job, const mrg_links *links, mrg_table *table, sluice_error *err)
{
    PF_TRY(mrg_both_replaced(job, table->type, &table->by_value, err));
    PF_TRY(table->by_value ? SLUICE_OK : mrg_settle_successors(job, table, err));
    PF_TRY(mrg_settle_links(job, links, table, err));
    return table->by_value ? mrg_merge_by_value(job, table, err) : mrg_merge_table(job, table, err);
}

sluice_status mrg_merge_tables(mrg_job *job, sluice_error *err)
{
    mrg_links links = {0};
    sluice_status status;
    PF_GOTO(status, done, mrg_find_links(job, &links, err));
    PF_GOTO(status, done, merge_independent(job, &links, err));
    for (mrg_table *table = job->tables; table < job->tables + job->table_count; table++)
        if (mrg_follows_links(&links, table))
            PF_GOTO(status, done, merge_linked(job, &links, table, err));
    PF_GOTO(status, done, mrg_check_references(job, &links, err));
    mrg_narrow_disputes(&links, job->result);
done:
    PF_ARRAY_FREE(&links);
    return status;
}
