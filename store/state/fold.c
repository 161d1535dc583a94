/*
 * Folds (state.h): the edits behind a table's folded list go into its pages. Staged beside a write, named by nothing
 * until a generation takes it; whoever was faster makes it void (st_fold_applies), and it is litter of its attempt.
 *
 * Files and their syncs would outweigh the rows of a small table. So under a large schema (store/schema/large.h), the fold of
 * a small table without files is a *pack*: an edit that adds all its rows, with their ids and commits. The generation that
 * takes the fold attaches it outside of any commit, and it replaces the folded edits in the table's entry. Such a table
 * is due after PACK_PLACES separate edits or ST_FOLD_AT generations.
 *
 * A fold also merges fragments, in groups (fold_choose.c). A *batch* is a write of over ST_STREAM_ROWS rows of a table.
 * Its groups are bounded by MERGE_FACTOR, MERGE_ROWS and MERGE_BYTES. For each table, it rewrites up to two full groups
 * and ST_GROUPS_MAX times its own rows. Any other write rewrites up to one group of ST_SMALL_MERGE. A growing table
 * therefore keeps gaining fragments, each of between 1 / FAN_IN and all of the largest group. Only optimize merges
 * those.
 */
#include "store/state/fold.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/test_switch.h"
#include "platform/volume/allowance.h"
#include "platform/volume/free_space.h"
#include "store/schema/large.h"
#include "store/state/commit_edit.h"
#include "store/state/folding.h"
#include "store/state/page.h"
#include "store/state/places.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A handle's first commit folds a table that needs a wide record, if the commit has at most so many edits. */
#define FEW_EDITS     4u
#define BATCH_EDITS   8u                  /* after which a write of many rows folds */
#define ADOPTED_FILES 12u                 /* that a fold must save, in a list that the write adopts */
#define FAN_IN        4u                  /* of the tiered rule (fold_choose.c) */
#define MERGE_FACTOR  512u                /* a group has at most so many times the rows of the write, */
#define MERGE_ROWS    (UINT64_C(1) << 20) /* and at most these */
#define MERGE_BYTES   (UINT64_C(64) << 20)
#define INDEXED_SHARE 8u  /* of those for a type with indexes, which are built again for a new fragment */
#define ROOM_SHARE    8u  /* of the free disk space and quota, for the merges of one table */
#define QUOTA_SHARE   64u /* a write that replaces rows folds at once if its files take this part of the quota */
#define PACK_PLACES   6u  /* of an entry, from which it is packed: each makes its state page larger */
#define PACKS_BYTES   (UINT64_C(32) << 20) /* in one record */

void st_fold_free(st_fold *fold)
{
    free(fold->base);
    free(fold->edits);
    free(fold->pages);
    free(fold->ledger);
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

/* ---- how much is merged ---- */

/* For tests with few rows: every write of files folds, and merges all that it may. */
static bool is_eager(void)
{
    return pf_test_switch("SLUICE_TEST_EAGER_COMPACTION", 0) != 0;
}

static uint32_t adopted_files(void)
{
    return is_eager() ? 1 : ADOPTED_FILES;
}

static uint64_t least_of(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* New files count against a quota until the disk is measured again, and they never take the whole directory beyond it. */
uint64_t st_merge_room(st_graph *graph)
{
    const uint64_t left = least_of(pf_allowance_left(), pf_volume_free_bytes(st_graph_volume(graph)));
    return least_of(left / ROOM_SHARE, pf_allowance_spare());
}

/* The limits for a write of so many rows. */
static st_merge_limits limit_merges(st_graph *graph, const st_view *view, uint64_t table, uint64_t rows)
{
    const st_type_def *type = st_schema_find_table(view->schema, table);
    const uint64_t room = st_merge_room(graph);
    st_merge_limits limits = {
        .merges = true, .incarnation = view->incarnation, .whole_list = rows > ST_STREAM_ROWS, .group = ST_SMALL_MERGE};
    if (!pf_test_without("compaction"))
        limits.fan_in = is_eager() ? 1 : FAN_IN;
    if (limits.whole_list) {
        const uint64_t share = type && type->index_count > 0 ? INDEXED_SHARE : 1;
        limits.group =
            (st_fold_size){least_of(rows, MERGE_ROWS / share / MERGE_FACTOR) * MERGE_FACTOR, MERGE_BYTES / share};
    }
    const uint64_t groups =
        limits.whole_list ? 2 + least_of(rows / (limits.group.rows / ST_GROUPS_MAX), ST_GROUPS_MAX) : 1;
    limits.total = (st_fold_size){groups * limits.group.rows, least_of(groups * limits.group.bytes, room)};
    return limits;
}

/* ---- staging ---- */

typedef struct staging { /* a fold that is being made */
    st_fold fold;
    st_list list;
    const st_schema *schema;
    st_merge_limits limits;
    const char *stem;
    const st_bound_edit *own; /* NULL, or the edit that follows the published ones */
} staging;

static void end_staging(staging *work)
{
    st_list_free(&work->list);
    st_fold_free(&work->fold);
}

/* It borrows the view and the stem. After a failure there is nothing to free. */
static sluice_status begin_staging(st_graph *graph, const st_view *view, uint64_t table, const char *stem,
                                   staging *ret_work, sluice_error *err)
{
    const st_table_entry *entry = st_view_table(view, table);
    if (!entry)
        return pf_fail(err, SLUICE_NOT_FOUND, "there is no table %llu", (unsigned long long)table);
    *ret_work = (staging){.fold = {.table = table,
                                   .base = copy_items(entry->pages, entry->page_count, sizeof(*entry->pages)),
                                   .base_count = entry->page_count,
                                   .edits = copy_items(entry->edits, entry->edit_count, sizeof(*entry->edits)),
                                   .edit_count = entry->edit_count},
                          .schema = view->schema,
                          .stem = stem};
    const sluice_status status = ret_work->fold.base && ret_work->fold.edits
                                     ? st_list_open(graph, table, entry->pages, entry->page_count, &ret_work->list, err)
                                     : pf_fail_memory(err);
    if (status != SLUICE_OK)
        end_staging(ret_work);
    return status;
}

/* Names the fold's new deletion sets in `made`, whose files stage G checks: gc may have removed just these. */
static sluice_status note_deletion_set(void *context, st_item *item, sluice_error *err)
{
    staging *work = context;
    st_edit *made = &work->fold.made;
    st_edit_out noted = {.applied = item->add.dead};
    if (!item->add.dead.present || strncmp(item->add.dead.name, work->stem, strlen(work->stem)) != 0)
        return SLUICE_OK;
    static_assert(sizeof noted.fragment == sizeof item->add.fragment.name);
    memcpy(noted.fragment, item->add.fragment.name, sizeof noted.fragment);
    made->table = work->fold.table;
    return PF_APPEND(made->out, made->out_count, err, noted);
}

static sluice_status write_files(staging *work, sluice_error *err)
{
    st_fold *fold = &work->fold;
    PF_TRY(st_list_apply_places(&work->list, fold->edits, fold->edit_count, err));
    if (work->own)
        PF_TRY(st_list_apply(&work->list, work->own, err));
    PF_TRY(st_fold_move_rows(&work->list, work->schema, &work->limits, work->stem, fold, err));
    PF_TRY(st_list_write(&work->list, work->stem, &fold->pages, &fold->page_count, err));
    return st_list_each(&work->list, note_deletion_set, work, err);
}

/* Ends the staging, also after a failure. */
static sluice_status finish_staging(staging *work, st_fold *ret_fold, sluice_error *err)
{
    const sluice_status status = write_files(work, err);
    if (status == SLUICE_OK) {
        *ret_fold = work->fold;
        work->fold = (st_fold){0};
    }
    end_staging(work);
    return status;
}

sluice_status st_fold_stage(st_graph *graph, const st_view *view, uint64_t table, bool merge, const char *stem,
                            st_fold *ret_fold, sluice_error *err)
{
    staging work;
    PF_TRY(begin_staging(graph, view, table, stem, &work, err));
    if (merge)
        work.limits = limit_merges(graph, view, table, 1);
    return finish_staging(&work, ret_fold, err);
}

bool st_entry_is_small(const st_view *view, const st_table_entry *entry)
{
    return entry && entry->page_count == 0 && entry->bytes <= ST_PACK_BYTES && st_schema_is_large(view->schema);
}

sluice_status st_fold_stage_small(st_graph *graph, const st_view *view, const st_delta *delta, uint64_t table,
                                  const char *stem, st_fold *ret_fold, sluice_error *err)
{
    staging work;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < delta->fold_count; i++)
        bytes += delta->folds[i].page_count == 0 ? delta->folds[i].bytes_in : 0;
    PF_TRY(begin_staging(graph, view, table, stem, &work, err));
    if (bytes < PACKS_BYTES && st_entry_is_small(view, st_view_table(view, table)))
        work.limits.packs = true;
    return finish_staging(&work, ret_fold, err);
}

sluice_status st_fold_stage_with(st_graph *graph, const st_view *view, const st_edit *substitution, const pf_id *commit,
                                 const char *stem, st_fold *ret_fold, sluice_error *err)
{
    const st_bound_edit own = {.edit = *substitution, .commit = *commit};
    staging work;
    PF_ASSERT(substitution->out_count > 0 && substitution->delete_count == 0 && !substitution->deletes.present);
    PF_TRY(begin_staging(graph, view, substitution->table, stem, &work, err));
    work.own = &own;
    work.fold.substituted = true;
    return finish_staging(&work, ret_fold, err);
}

/* ---- applying ---- */

bool st_fold_applies(const st_fold *fold, const st_table_entry *entry)
{
    return fold->table == entry->id && fold->base_count == entry->page_count &&
           (fold->edit_count > 0 || fold->substituted) &&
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
    entry->edit_count =
        st_places_drop(entry->edits, entry->edit_count - fold->substituted, fold->edits, fold->edit_count);
    return SLUICE_OK;
}

/* ---- when ---- */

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

static uint64_t count_deleted(const st_edit *edit)
{
    return edit->deletes.rows + edit->delete_count;
}

static uint64_t count_written(const st_edit *edit)
{
    uint64_t rows = 0;
    for (uint32_t i = 0; i < edit->add_count; i++)
        rows += edit->adds[i].fragment.rows;
    return rows > count_deleted(edit) ? rows : count_deleted(edit);
}

static bool adds_files(const st_edit *edit)
{
    for (uint32_t i = 0; i < edit->add_count; i++)
        if (!edit->adds[i].fragment.attached)
            return true;
    return edit->deletes.present;
}

static bool is_bulky(const st_edit *edit)
{
    return count_written(edit) > ST_STREAM_ROWS;
}

/* A fold costs little beside a write of many rows in files, so it comes early. Once a table has been folded, it also comes
 * when edits like this one have replaced half of the rows. An update by column leaves a dead fragment for each that it
 * adds, which every new reader would have to parse, so it always folds. */
static bool is_batch_due(const st_table_entry *entry, const st_edit *edit, uint64_t edits)
{
    if (edits == 0 || edit->out_count > 0 || !adds_files(edit) || pf_test_without("compaction"))
        return false;
    const bool is_half_replaced = entry->page_count > 0 && count_deleted(edit) > entry->rows / 2 / edits;
    return is_eager() || (is_bulky(edit) && (edits >= BATCH_EDITS || is_half_replaced || st_edit_borrows(edit)));
}

typedef struct dropped_search {
    st_edit_reader reader;
    const st_type_def *type;
    bool found;
} dropped_search;

static sluice_status seek_dropped_values(void *context, const st_edit_place *place, sluice_error *err)
{
    dropped_search *search = context;
    const uint64_t table = search->type->table;
    st_bound_edit bound = {0};
    sluice_status status = st_edit_reader_read(&search->reader, place, table, &bound, err);
    for (uint32_t i = 0; status == SLUICE_OK && i < bound.edit.add_count; i++) {
        const st_fragment_info *info = &bound.edit.adds[i].fragment;
        st_fragment *fragment = NULL;
        if (info->attached)
            status = st_fragment_open(st_graph_volume(search->reader.graph), table, info, &fragment, err);
        search->found |= fragment && st_fragment_has_dropped_column(fragment, search->type);
        st_fragment_close(fragment);
    }
    st_edit_free(&bound.edit);
    return status;
}

/* Do rows in the log have values of a dropped property? A fold discards those, although a merge may need them
 * (fold_choose.c), so it does not come early. Rows that cannot be read are left to the regular fold, which reports that. */
bool st_entry_has_dropped_values(st_graph *graph, const st_view *view, const st_table_entry *entry)
{
    dropped_search search = {.reader.graph = graph, .type = st_schema_find_table(view->schema, entry->id)};
    if (!search.type)
        return false;
    const sluice_status status =
        st_places_each(&search.reader, entry->id, entry->edits, entry->edit_count, seek_dropped_values, &search, NULL);
    st_edit_reader_close(&search.reader);
    return status != SLUICE_OK || search.found;
}

/* A fast-forward or a revert replaces the table's edits by one that lists existing fragments. Their number never makes
 * a fold due, so the fold is of that edit itself. */
static bool adopts_long_list(const st_view *view, const st_delta *delta, const st_edit *edit)
{
    bool adopts = edit->replace && edit->add_count > adopted_files() && st_view_table(view, edit->table) &&
                  st_schema_find_table(view->schema, edit->table) && !st_delta_changes_schema(delta) &&
                  !pf_test_without("compaction");
    for (uint32_t i = 0; adopts && i < edit->add_count; i++)
        adopts = edit->adds[i].commit_given && (edit->adds[i].fragment.explicit_ids || edit->adds[i].first_row_given);
    for (uint32_t i = 0; adopts && i < delta->edit_count; i++)
        adopts = &delta->edits[i].edit == edit || delta->edits[i].edit.table != edit->table;
    return adopts;
}

/* Until a fold drops the files that such writes have emptied, each generation lists them, and gc cannot free them. A small
 * quota would be full before the regular fold. */
static bool replaces_much_of_quota(const st_edit *edit)
{
    uint64_t bytes = 0;
    if (pf_allowance_quota() == 0 || (!edit->deletes.present && edit->delete_count == 0))
        return false;
    for (uint32_t i = 0; i < edit->add_count; i++)
        bytes += edit->adds[i].fragment.bytes;
    return bytes >= pf_allowance_quota() / QUOTA_SHARE;
}

/* Does this write fold the table of its edit i? Whoever has the table's folder does (*ret_mine), and beyond a bound
 * everybody. */
static st_fold_need need_of(st_graph *graph, const st_view *view, const st_delta *delta, uint32_t i, bool is_stream,
                            st_may_merge_fn *may_merge, void *context, bool *ret_mine)
{
    const st_edit *edit = &delta->edits[i].edit;
    const st_table_entry *entry = st_view_table(view, edit->table);
    fold_bounds bounds = {ST_FOLD_AT, ST_FOLD_EDITS, ST_FOLD_MUST};
    uint64_t writers = 0; /* of the table, in a group */
    fold_tail tail = entry && !edit->replace ? measure_tail(entry) : (fold_tail){0};
    const bool small = tail.edits > 0 && st_entry_is_small(view, entry);
    if (small && (edit->out_count > 0 || (entry->edit_count < PACK_PLACES && tail.generations < ST_FOLD_AT)))
        return ST_FOLD_NOT_DUE;
    for (uint32_t k = 0; k < delta->edit_count; k++) {
        if (k < i && delta->edits[k].edit.table == edit->table)
            return ST_FOLD_NOT_DUE;
        writers += delta->edits[k].edit.table == edit->table;
    }
    if (small)
        return ST_FOLD_NOW;
    if (adopts_long_list(view, delta, edit)) {
        *ret_mine = may_merge && may_merge(context, edit->table);
        return *ret_mine ? ST_FOLD_NOW : ST_FOLD_NOT_DUE;
    }
    const bool is_due_early = (tail.edits < ST_FOLD_AT && is_batch_due(entry, edit, tail.edits)) ||
                              (tail.edits > 0 && tail.edits < ST_FOLD_MUST && replaces_much_of_quota(edit));
    /* Every process that opens the table would check all of such a record again. One that stays has it at hand. */
    if ((tail.edits > 0 && delta->edit_count <= FEW_EDITS && st_records_published(graph) == 0 &&
         st_entry_needs_wide_record(graph, entry)) ||
        (tail.row_bytes >= ST_ROW_RECORD_BYTES && st_schema_is_large(view->schema)) ||
        (is_due_early && !st_entry_has_dropped_values(graph, view, entry))) {
        *ret_mine = may_merge && may_merge(context, edit->table);
        return !may_merge || *ret_mine ? ST_FOLD_NOW : ST_FOLD_NOT_DUE;
    }
    if (tail.edits < ST_FOLD_AT)
        return ST_FOLD_NOT_DUE;
    uint32_t factor =
        delta->in_rows && tail.only_rows && tail.row_bytes < ST_ROW_RECORD_BYTES ? ST_ROW_RECORD_FACTOR : 1;
    is_stream |= (st_records_published(graph) + 1) * writers > ST_STREAM;
    if (is_stream && !is_bulky(edit) && !adds_files(edit) &&
        view->generation - entry->edits[0].generation <= (uint64_t)factor * ST_STREAM_AGE)
        bounds = (fold_bounds){factor * ST_STREAM_FOLD_AT, factor * ST_STREAM_FOLD_EDITS, factor * ST_STREAM_FOLD_MUST};
    if (tail.edits < bounds.edits && tail.generations < bounds.generations)
        return ST_FOLD_NOT_DUE;
    *ret_mine = may_merge && may_merge(context, edit->table);
    if (tail.edits >= bounds.must)
        return ST_FOLD_NOW;
    return !may_merge || *ret_mine ? ST_FOLD_CAN_WAIT : ST_FOLD_NOT_DUE;
}

/* Not under the hands of what takes fragments out. */
static bool merges(const st_edit *edit, bool mine)
{
    return mine && edit->out_count == 0;
}

st_fold_need st_delta_fold_need(st_graph *graph, const st_view *view, const st_delta *delta, bool is_stream,
                                st_may_merge_fn *may_merge, void *context, uint64_t *ret_table, bool *ret_merge)
{
    st_fold_need most = ST_FOLD_NOT_DUE;
    for (uint32_t i = 0; i < delta->edit_count && most != ST_FOLD_NOW; i++) {
        bool mine = false;
        const st_fold_need need = need_of(graph, view, delta, i, is_stream, may_merge, context, &mine);
        if (need <= most)
            continue;
        most = need;
        *ret_table = delta->edits[i].edit.table;
        *ret_merge = merges(&delta->edits[i].edit, mine);
    }
    return most;
}

/* Stages the fold of a list that the edit adopts, if that saves enough files. Otherwise the two branches go on sharing
 * all fragments, which keeps their next merge cheap. */
static sluice_status fold_adopted_list(staging *work, const st_edit *edit, st_delta *delta, sluice_error *err)
{
    st_fold_groups groups = {0};
    sluice_status status = st_list_apply(&work->list, &(st_bound_edit){.edit = *edit}, err);
    if (status == SLUICE_OK)
        status = st_fold_choose(&work->list, work->schema, &work->limits, &groups, err);
    if (status != SLUICE_OK || groups.files < groups.count + adopted_files()) {
        end_staging(work);
        return status;
    }
    work->fold.base_count = work->fold.edit_count = 0; /* as the replacement leaves the entry */
    work->fold.substituted = true;
    PF_TRY(finish_staging(work, &delta->folds[delta->fold_count], err));
    delta->fold_count++;
    return SLUICE_OK;
}

static sluice_status add_fold(st_graph *graph, const st_view *view, st_delta *delta, const st_edit *edit, bool merge,
                              const char *stem, sluice_error *err)
{
    staging work;
    PF_ASSERT(merge || !edit->replace);
    PF_TRY(PF_RESIZE(delta->folds, (size_t)delta->fold_count + 1, err));
    st_fold *fold = &delta->folds[delta->fold_count];
    if (merge) {
        const uint64_t changed = delta->commit.inserted + delta->commit.updated + delta->commit.deleted;
        PF_TRY(begin_staging(graph, view, edit->table, stem, &work, err));
        work.limits = limit_merges(graph, view, edit->table, edit->replace ? changed : count_written(edit));
        if (edit->replace)
            return fold_adopted_list(&work, edit, delta, err);
        work.limits.borrower = st_edit_borrows(edit) ? edit : NULL;
    }
    PF_TRY(merge ? finish_staging(&work, fold, err)
                 : st_fold_stage_small(graph, view, delta, edit->table, stem, fold, err));
    delta->fold_count++;
    return SLUICE_OK;
}

/* One that has the write's own substitution may be dropped alone, so it does not count. */
static bool has_fold(const st_delta *delta, uint64_t table)
{
    for (uint32_t i = 0; i < delta->fold_count; i++)
        if (delta->folds[i].table == table && !delta->folds[i].substituted)
            return true;
    return false;
}

sluice_status st_delta_add_folds(st_graph *graph, const st_view *view, st_delta *delta, const char *stem,
                                 st_may_merge_fn *may_merge, void *context, sluice_error *err)
{
    for (uint32_t i = 0; i < delta->edit_count; i++) {
        const st_edit *edit = &delta->edits[i].edit;
        bool mine = false;
        if (need_of(graph, view, delta, i, false, may_merge, context, &mine) != ST_FOLD_NOT_DUE &&
            !has_fold(delta, edit->table))
            PF_TRY(add_fold(graph, view, delta, edit, merges(edit, mine), stem, err));
    }
    return SLUICE_OK;
}
