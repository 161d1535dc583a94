/*
 * Tables that are taken over as they are: the source's list becomes the target's, by one edit that replaces the list
 * and names the same fragments, under the same row ids and commits.
 * Nothing is copied but rows that lie in the source's records (they are few: folds stage them) and the positions of
 * deleted rows. In a fast-forward that goes for tables of which many rows changed, or which are large. The changed
 * rows are read only to be counted.
 *
 * The edit names all that it needs, so the source's own log may go.
 */
#include "adapters/common/unique_ids.h"
#include "adapters/merge/merge_pairs.h"
#include "adapters/merge/rows/merge_rows.h"
#include "platform/check.h"
#include "store/state/tail.h"
#include <stdlib.h>
#include <string.h>

#define ADOPT_BYTES (UINT64_C(512) << 10) /* of a table that is taken over for a single row */

static int by_name(const void *a, const void *b)
{
    const st_edit_add *const *one = a, *const *two = b;
    return strcmp((*one)->fragment.name, (*two)->fragment.name);
}

/* The fragments of a list by name; malloc'd. */
static const st_edit_add **sort_list(const st_table_list *list)
{
    const st_edit_add **sorted = calloc((size_t)list->count + 1, sizeof *sorted);
    for (uint32_t i = 0; sorted && i < list->count; i++)
        sorted[i] = &list->fragments[i];
    if (sorted)
        qsort(sorted, list->count, sizeof *sorted, by_name);
    return sorted;
}

/* About how many rows of `list` the other one lacks: of fragments that only it has, or that have lost rows since. */
static uint64_t count_lacking(const st_table_list *list, const st_table_list *other, const st_edit_add **sorted)
{
    uint64_t rows = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        const st_edit_add *sought = &list->fragments[i];
        const st_edit_add **found = bsearch(&sought, sorted, other->count, sizeof *sorted, by_name);
        if (!found) {
            rows += sought->fragment.rows - list->dead_count[i];
            continue;
        }
        uint64_t there = other->dead_count[*found - other->fragments];
        rows += there > list->dead_count[i] ? there - list->dead_count[i] : 0;
    }
    return rows;
}

sluice_status mrg_is_adopted(mrg_job *job, const st_type_def *type, bool *ret_adopted, sluice_error *err)
{
    st_table_reader *source = NULL, *target = NULL;
    *ret_adopted = false;
    PF_TRY(st_table_reader_get(job->source.snapshot, type->table, &source, err));
    PF_TRY(st_table_reader_get(job->write->base, type->table, &target, err));
    const st_table_list *theirs = st_table_reader_list(source), *ours = st_table_reader_list(target);
    const st_edit_add **sorted_theirs = sort_list(theirs), **sorted_ours = sort_list(ours);
    if (sorted_theirs && sorted_ours) {
        const st_table_entry *entry = st_view_table(st_snapshot_view(job->write->base), type->table);
        uint64_t lacking = count_lacking(theirs, ours, sorted_ours) + count_lacking(ours, theirs, sorted_theirs);
        *ret_adopted = lacking > MRG_MANY_ROWS || (lacking > 0 && entry && entry->bytes > ADOPT_BYTES);
    }
    bool failed = !sorted_theirs || !sorted_ours;
    free(sorted_theirs);
    free(sorted_ours);
    return failed ? pf_fail_memory(err) : SLUICE_OK;
}

/* ---- the counts ---- */

static sluice_status count_change(void *context, const st_row_change *change, sluice_error *err)
{
    co_merge_result *counts = context;
    (void)err;
    counts->inserted += change->kind == ST_INSERTED;
    counts->updated += change->kind == ST_UPDATED;
    counts->deleted += change->kind == ST_DELETED;
    return SLUICE_OK;
}

static bool is_known_equal(const mrg_job *job)
{
    const pf_id *heads = job->options->equal_heads;
    return pf_id_equal(&heads[0], &st_snapshot_view(job->write->base)->head) &&
           pf_id_equal(&heads[1], &st_snapshot_view(job->source.snapshot)->head);
}

/* As `diff` counts them. No row is read if the source only added rows, or only removed some. */
static sluice_status count_rows(mrg_job *job, uint64_t table, sluice_error *err)
{
    st_diff_rows rows = {0};
    if (is_known_equal(job))
        return SLUICE_OK;
    sluice_status status = st_diff_candidates(job->write->base, job->source.snapshot, table, &rows, err);
    const st_diff_options options = {.from_rows = rows.from,
                                     .to_rows = rows.to,
                                     .watch = job->options->watch,
                                     .without_keys = true,
                                     CO_DIFF_ELEMENTS};
    if (status == SLUICE_OK && st_row_set_count(rows.from) > 0 && st_row_set_count(rows.to) > 0) {
        status =
            st_diff_table_with(job->write->base, job->source.snapshot, table, &options, count_change, job->result, err);
    } else {
        job->result->inserted += st_row_set_count(rows.to);
        job->result->deleted += st_row_set_count(rows.from);
    }
    st_diff_rows_free(&rows);
    return status;
}

/* ---- the edit ---- */

sluice_status mrg_adopt_table(mrg_job *job, uint64_t table, sluice_error *err)
{
    st_table_reader *source = NULL;
    PF_TRY(st_table_reader_get(job->source.snapshot, table, &source, err));
    PF_TRY(mrg_begin_staging(job, err));
    PF_TRY(ad_commit_replace(job->write, table, st_table_reader_list(source), err));
    return count_rows(job, table, err);
}

/* Does the target list the same? */
static sluice_status is_same(mrg_job *job, uint64_t table, bool *ret_same, sluice_error *err)
{
    const st_view *view = st_snapshot_view(job->write->base);
    st_table_reader *source = NULL;
    st_table_list ours = {0};
    PF_TRY(st_table_reader_get(job->source.snapshot, table, &source, err));
    const st_table_list *theirs = st_table_reader_list(source);
    *ret_same = theirs->count == 0;
    if (!st_view_table(view, table)) /* a type that is new here */
        return SLUICE_OK;
    PF_TRY(st_table_list_with_tails(job->graph, view, table, &ours, err));
    *ret_same = st_table_list_same(theirs, &ours) &&
                ad_runs_stay_valid(&ours, st_schema_find_table(view->schema, table), source->type);
    st_table_list_free(&ours);
    return SLUICE_OK;
}

sluice_status mrg_adopt_all(mrg_job *job, sluice_error *err)
{
    const st_view *view = st_snapshot_view(job->source.snapshot);
    const st_schema *before = st_snapshot_view(job->write->base)->schema;
    for (uint32_t i = 0; i < view->schema->type_count; i++) {
        bool same = false;
        PF_TRY(is_same(job, view->schema->types[i].table, &same, err));
        PF_TRY((same ? count_rows : mrg_adopt_table)(job, view->schema->types[i].table, err));
    }
    for (uint32_t i = 0; i < before->type_count; i++)
        if (!st_schema_find_table(view->schema, before->types[i].table))
            PF_TRY(count_rows(job, before->types[i].table, err));
    job->write->delta.new_schema = view->schema_identity;
    return SLUICE_OK;
}
