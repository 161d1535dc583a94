/*
 * Folds (state.h): the edits behind a table's folded list go into its pages. Staged beside a write, named by nothing
 * until a generation takes it; whoever was faster makes it void (st_fold_applies), and it is litter of its attempt.
 */
#include "store/state/fold.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/state/commit_edit.h"
#include "store/state/page.h"
#include "store/state/places.h"
#include <stdlib.h>
#include <string.h>

#define FEW_EDITS 4u

void st_fold_free(st_fold *fold)
{
    free(fold->base);
    free(fold->edits);
    free(fold->pages);
    st_edit_free(&fold->made);
    *fold = (st_fold){0};
}

static void *copy_items(const void *items, size_t count, size_t size)
{
    void *copy = calloc(count + 1, size);
    if (copy && count > 0)
        memcpy(copy, items, count * size);
    return copy;
}

sluice_status st_fold_stage(st_graph *graph, const st_view *view, uint64_t table, bool merge, const char *stem,
                            st_fold *ret_fold, sluice_error *err)
{
    const st_table_entry *entry = st_view_table(view, table);
    st_list list = {0};
    st_fold fold = {.table = table};
    sluice_status status;
    if (!entry)
        return pf_fail(err, SLUICE_NOT_FOUND, "there is no table %llu", (unsigned long long)table);
    fold.base = copy_items(entry->pages, entry->page_count, sizeof(*fold.base));
    fold.edits = copy_items(entry->edits, entry->edit_count, sizeof(*fold.edits));
    if (!fold.base || !fold.edits) {
        status = pf_fail_memory(err);
        goto done;
    }
    fold.base_count = entry->page_count;
    fold.edit_count = entry->edit_count;
    PF_GOTO(status, done, st_list_open(graph, table, entry->pages, entry->page_count, &list, err));
    PF_GOTO(status, done, st_list_apply_places(&list, entry->edits, entry->edit_count, err));
    PF_GOTO(status, done, st_fold_rows(&list, view->schema, merge, stem, &fold, err));
    PF_GOTO(status, done, st_list_write(&list, stem, &fold.pages, &fold.page_count, err));
    *ret_fold = fold;
    fold = (st_fold){0};
done:
    st_list_free(&list);
    st_fold_free(&fold);
    return status;
}

bool st_fold_applies(const st_fold *fold, const st_table_entry *entry)
{
    return fold->table == entry->id && fold->base_count == entry->page_count && fold->edit_count > 0 &&
           st_list_refs_equal(fold->base, entry->pages, fold->base_count) &&
           st_places_start_with(entry->edits, entry->edit_count, fold->edits, fold->edit_count);
}

sluice_status st_fold_apply(const st_fold *fold, st_table_entry *entry, sluice_error *err)
{
    PF_ASSERT(st_fold_applies(fold, entry));
    PF_TRY(st_table_entry_own(entry, err));
    st_list_ref *pages = copy_items(fold->pages, fold->page_count, sizeof(*pages));
    uint64_t bytes = 0;
    if (!pages)
        return pf_fail_memory(err);
    if (entry->bytes < fold->bytes_out || !pf_add_u64(entry->bytes - fold->bytes_out, fold->bytes_in, &bytes)) {
        free(pages);
        return pf_fail(err, SLUICE_CORRUPT, "compaction of table %llu removes more than the table holds",
                       (unsigned long long)entry->id);
    }
    entry->bytes = bytes;
    free(entry->pages);
    entry->pages = pages;
    entry->page_count = fold->page_count;
    entry->edit_count = st_places_drop(entry->edits, entry->edit_count, fold->edits, fold->edit_count);
    return SLUICE_OK;
}

typedef struct fold_bounds {
    uint32_t generations, edits, must;
} fold_bounds;

typedef struct fold_tail { /* what stands behind a folded list */
    uint64_t generations;  /* that a reader reads: a group of writers adds one for all */
    uint64_t edits;
    uint64_t row_bytes; /* in row records */
    bool only_rows;
} fold_tail;

static fold_tail measure_tail(const st_table_entry *entry)
{
    fold_tail tail = {.edits = st_places_edits(entry->edits, entry->edit_count)};
    uint32_t others = 0;
    for (uint32_t i = 0; i < entry->edit_count; i++) {
        const st_edit_place *place = &entry->edits[i];
        tail.generations +=
            place->generations ? place->generations : i == 0 || place->generation != place[-1].generation;
        tail.row_bytes += place->bytes;
        others += place->generations == 0;
    }
    tail.only_rows = others < ST_FOLD_AT;
    return tail;
}

static bool is_bulky(const st_edit *edit)
{
    for (uint32_t i = 0; i < edit->add_count; i++)
        if (edit->adds[i].fragment.rows > ST_STREAM_ROWS)
            return true;
    return false;
}

/* Does this write fold the table of its edit i? Whoever has the table's folder does (*ret_mine), and beyond a bound
 * everybody. */
static bool is_due(st_graph *graph, const st_view *view, const st_delta *delta, uint32_t i, st_may_merge_fn *may_merge,
                   void *context, bool *ret_mine)
{
    const st_edit *edit = &delta->edits[i].edit;
    const st_table_entry *entry = st_view_table(view, edit->table);
    fold_bounds bounds = {ST_FOLD_AT, ST_FOLD_EDITS, ST_FOLD_MUST};
    uint64_t writers = 0; /* of the table, in a group */
    for (uint32_t k = 0; k < delta->edit_count; k++) {
        if (k < i && delta->edits[k].edit.table == edit->table)
            return false;
        writers += delta->edits[k].edit.table == edit->table;
    }
    fold_tail tail = entry && !edit->replace ? measure_tail(entry) : (fold_tail){0};
    /* Every process that opens the table would check all of such a record again. One that stays has it at hand. */
    if (tail.edits > 0 && delta->edit_count <= FEW_EDITS && st_records_published(graph) == 0 &&
        st_entry_needs_wide_record(graph, entry)) {
        *ret_mine = may_merge && may_merge(context, edit->table);
        return !may_merge || *ret_mine;
    }
    if (tail.edits < ST_FOLD_AT)
        return false;
    uint32_t factor =
        delta->in_rows && tail.only_rows && tail.row_bytes < ST_ROW_RECORD_BYTES ? ST_ROW_RECORD_FACTOR : 1;
    if ((st_records_published(graph) + 1) * writers > ST_STREAM && !is_bulky(edit) &&
        view->generation - entry->edits[0].generation <= (uint64_t)factor * ST_STREAM_AGE)
        bounds = (fold_bounds){factor * ST_STREAM_FOLD_AT, factor * ST_STREAM_FOLD_EDITS, factor * ST_STREAM_FOLD_MUST};
    if (tail.edits < bounds.edits && tail.generations < bounds.generations)
        return false;
    *ret_mine = may_merge && may_merge(context, edit->table);
    return !may_merge || *ret_mine || tail.edits >= bounds.must;
}

bool st_delta_wants_folds(st_graph *graph, const st_view *view, const st_delta *delta, st_may_merge_fn *may_merge,
                          void *context)
{
    bool mine;
    for (uint32_t i = 0; i < delta->edit_count; i++)
        if (is_due(graph, view, delta, i, may_merge, context, &mine))
            return true;
    return false;
}

sluice_status st_delta_add_folds(st_graph *graph, const st_view *view, st_delta *delta, const char *stem,
                                 st_may_merge_fn *may_merge, void *context, sluice_error *err)
{
    for (uint32_t i = 0; i < delta->edit_count; i++) {
        uint64_t table = delta->edits[i].edit.table;
        bool mine;
        if (!is_due(graph, view, delta, i, may_merge, context, &mine))
            continue;
        PF_TRY(PF_RESIZE(delta->folds, (size_t)delta->fold_count + 1, err));
        bool merge = mine && delta->edits[i].edit.out_count == 0; /* not under the hands of what takes fragments out */
        PF_TRY(st_fold_stage(graph, view, table, merge, stem, &delta->folds[delta->fold_count], err));
        delta->fold_count++;
    }
    return SLUICE_OK;
}
