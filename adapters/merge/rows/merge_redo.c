/*
 * After a conflict, a large merge compares again only the keys that the target has changed since the lost plan.
 *
 * The decision about a key depends only on its rows in the merge base, the source and the target, and the source is
 * captured once. So while the merge base and the schemas stay, a table's decisions hold for all other keys. Copied rows
 * are decided again too, because they contain the lost plan's commit id.
 *
 * Invariants:
 *   1. The result equals that of a full pass, up to which rows are adopted and which copied.
 *   2. Only decisions are kept. The new plan checks the constraints, and declares its delta and read set, for all rows.
 *   3. They are row ids, or places in the source and the merge base, so compaction may move the target's rows.
 *
 * Crash rule: they are in memory only, and refer to no staged file.
 */
#include "adapters/common/deletes.h"
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/rows/merge_rows.h"
#include "platform/check.h"

void mrg_forget_lost(mrg_job *job)
{
    mrg_free_tables(job->lost.tables, job->lost.table_count);
    job->lost = (mrg_lost){0};
}

void mrg_keep_lost(mrg_job *job)
{
    mrg_forget_lost(job);
    if (!job->is_reusable)
        return;
    job->lost = (mrg_lost){.tables = job->tables,
                           .table_count = job->table_count,
                           .target = job->target,
                           .schema = job->target_schema,
                           .base = st_snapshot_view(job->bases[0].snapshot)->head};
    job->tables = NULL;
    job->table_count = 0;
}

/* ---- the keys to decide again ---- */

typedef struct redo {
    mrg_job *job;
    mrg_table *table, *lost;
    st_snapshot *old;     /* the lost plan's target, under the merge's schema */
    st_diff_rows touched; /* from there to the target */
} redo;

/* Adds the places of the source's changes with these keys to those that are decided again. */
static sluice_status add_keys(const redo *state, st_snapshot *target, const st_row_set *rows, sluice_error *err)
{
    const mrg_job *job = state->job;
    const mrg_table *table = state->table;
    st_join_side keys = {.rows = rows, .use = ST_RUN_KEY}, base = {.rows = table->theirs.from, .use = ST_RUN_KEY};
    const st_join_side source = {table->source, table->theirs.to, ST_RUN_KEY, 0};
    PF_TRY(st_table_reader_get(target, table->type->table, &keys.reader, err));
    PF_TRY(st_table_reader_get(mrg_rows(&job->bases[0]), table->type->table, &base.reader, err));
    PF_TRY(mrg_semi_join(job, base, keys, state->lost->copied.from, err));
    return mrg_semi_join(job, source, keys, state->lost->copied.to, err);
}

/* A row id never changes its key, and a merged row has the id of the target's row or of the source's. */
static sluice_status withdraw_decisions(const redo *state, sluice_error *err)
{
    mrg_table *lost = state->lost;
    st_table_reader *old = NULL;
    PF_TRY(add_keys(state, state->old, state->touched.from, err));
    PF_TRY(add_keys(state, mrg_target(state->job), state->touched.to, err));
    PF_TRY(st_table_reader_get(state->old, state->table->type->table, &old, err));
    PF_TRY(ad_row_ids(old, state->touched.from, lost->copied_ids, err));
    PF_TRY(ad_row_ids(state->table->source, lost->copied.to, lost->copied_ids, err));
    for (uint32_t i = MRG_FIRST_DECISIONS; mrg_set_of(lost, i); i++) {
        st_row_set *set = mrg_set_of(lost, i);
        PF_TRY(st_row_set_remove_set(set, set == lost->adopted ? lost->copied.to : lost->copied_ids, err));
    }
    return SLUICE_OK;
}

/* ---- a table ---- */

static sluice_status take_decisions(const redo *state, sluice_error *err)
{
    const mrg_table *lost = state->lost;
    co_merge_result *counts = state->job->result;
    PF_ASSERT(st_row_set_count(lost->gone) >= st_row_set_count(lost->deleted));
    counts->inserted += st_row_set_count(lost->inserted);
    counts->updated += st_row_set_count(lost->gone) - st_row_set_count(lost->deleted);
    counts->deleted += st_row_set_count(lost->deleted);
    for (uint32_t i = MRG_FIRST_DECISIONS; mrg_set_of(lost, i); i++)
        PF_TRY(st_row_set_add_set(mrg_set_of(state->table, i), mrg_set_of(lost, i), err));
    return SLUICE_OK;
}

/* Opens the table, gives it the decisions that hold, and leaves the other changes in table->theirs. */
static sluice_status narrow_table(const redo *state, sluice_error *err)
{
    mrg_table *table = state->table, *lost = state->lost;
    const uint64_t again = st_row_set_count(lost->copied.to) + mrg_count_changes(&state->touched);
    if (again > mrg_count_changes(&table->theirs) / 2 + MRG_MANY_ROWS) /* a full pass costs no more, and has workers */
        return SLUICE_OK;
    PF_TRY(mrg_open_table(state->job, table, err));
    PF_ASSERT(table->count == lost->count);
    /* A revert may have made the target list an adopted fragment. */
    for (uint32_t i = 0; i < table->source->list.count; i++)
        if (st_row_set_count_range(lost->adopted, ST_PLACE(i, 0), ST_PLACE(1, 0)) > 0 &&
            !mrg_adopts(table, i, UINT64_MAX))
            return SLUICE_OK;
    PF_TRY(withdraw_decisions(state, err));
    st_diff_rows_free(&table->theirs);
    table->theirs = lost->copied;
    lost->copied = (st_diff_rows){0};
    return take_decisions(state, err);
}

static sluice_status redo_table(redo *state, st_snapshot *old, sluice_error *err)
{
    const mrg_job *job = state->job;
    sluice_status status;
    PF_TRY(st_snapshot_recast(old, st_snapshot_view(mrg_target(job))->schema, &state->old, err));
    PF_GOTO(status, done,
            st_diff_candidates(state->old, mrg_target(job), state->table->type->table, &state->touched, err));
    status = narrow_table(state, err);
done:
    st_diff_rows_free(&state->touched);
    st_snapshot_close(state->old);
    return status;
}

sluice_status mrg_reuse_decisions(mrg_job *job, mrg_table *table, sluice_error *err)
{
    const mrg_lost *plan = &job->lost;
    st_snapshot *old = NULL;
    if (!plan->tables || job->base_count != 1 || job->retyped || job->aligned || table->source || table->by_value ||
        !pf_id_equal(&plan->base, &st_snapshot_view(job->bases[0].snapshot)->head) ||
        !pf_sha256_equal(&plan->schema, &job->target_schema))
        return SLUICE_OK;
    PF_ASSERT(plan->table_count == job->table_count);
    redo state = {.job = job, .table = table, .lost = &plan->tables[table - job->tables]};
    if (!state.lost->gone || state.lost->by_value || state.lost->settled || state.lost->kept || table->kept)
        return SLUICE_OK;
    if (mrg_has_rule(job, table->type, ST_SETTLE_NONE)) /* the decisions do not say which values its rules settled */
        return SLUICE_OK;
    sluice_status status = st_snapshot_open_commit(job->graph, &plan->target, &old, err);
    if (status == SLUICE_NOT_FOUND) { /* gc has expired it */
        pf_error_clear(err);
        return SLUICE_OK;
    }
    if (status == SLUICE_OK)
        status = redo_table(&state, old, err);
    st_snapshot_close(old);
    return status;
}
