/*
 * Folds move rows: those of attached fragments, which a folded list cannot name, and those of small fragments at the
 * end of the list, so that many small writes do not leave many small fragments.
 *
 * Merging goes in levels, like a log-structured tree: fragments at the end merge if the largest has at most twice the
 * rows of the others, up to a bound. So a row is written again a logarithmic number of times, and a fold never costs
 * more than the bound. The new fragment has _row_id and _commit columns, ascending by row id, and stands at the end.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "store/fragment/attached.h"
#include "store/fragment/compression.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/key.h"
#include "store/fragment/row_block.h"
#include "store/state/fold.h"
#include "store/state/layout.h"
#include "store/state/list_edit.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MERGE_ROWS  65536u     /* rows of a merged fragment; one record batch */
#define MERGE_BYTES (8u << 20) /* bytes of what is merged */
#define EDIT_ROWS   32u        /* values that are copied in the time that one edit takes */

typedef struct moving { /* an item whose rows move */
    st_item *item;
    st_fragment *fragment;
    int *columns; /* of the fragment, by column of the layout */
    int ids, commits;
} moving;

typedef struct moved_row {
    uint64_t id;
    uint64_t position;
    uint32_t from;
} moved_row;

typedef struct st_row_mover {
    st_fold *result;
    uint32_t step, turn; /* what comes next */
    st_list *list;
    const st_schema *schema;
    const st_type_def *type;
    const char *stem;
    bool packs;
    pf_id commit; /* of the new fragment; each row has its own in the column */
    moving *items;
    uint32_t count;
    size_t capacity;
    st_fragment *last[2]; /* opened, without and with explicit ids */
    uint64_t live, bytes; /* living rows of them, and bytes of their fragments */
    moved_row *rows;
    uint64_t row_count;
    st_column_spec *specs;   /* the layout */
    uint32_t layout;         /* how many */
    st_column_spec *written; /* shallow copies of them, then _row_id and _commit */
    st_column_builder **builders;
    st_column *views; /* the layout, then _row_id and _commit */
} fold_rows;

/* ---- which fragments ---- */

static sluice_status choose(fold_rows *fold, st_item *item, sluice_error *err)
{
    PF_TRY(PF_ARRAY_RESERVE(fold, 1, err));
    item->moves = true;
    fold->items[fold->count++] = (moving){.item = item, .ids = -1, .commits = -1};
    fold->live += item->add.fragment.rows - item->dead_count;
    fold->bytes += item->add.fragment.bytes;
    return SLUICE_OK;
}

/* Attached fragments came with the edits that are being folded: they stand in pages that are at hand. */
static sluice_status choose_attached(fold_rows *fold, sluice_error *err)
{
    st_list_node *root = &fold->list->root;
    for (uint32_t i = 0; i < root->count; i++) {
        st_list_node *leaf = &root->children[i];
        for (uint32_t k = 0; leaf->level == 0 && leaf->loaded && k < leaf->count; k++)
            if (leaf->items[k].add.fragment.attached)
                PF_TRY(choose(fold, &leaf->items[k], err));
    }
    return SLUICE_OK;
}

/* Goes back from the end. *ret_count of the candidates are worth merging. */
static sluice_status list_small(fold_rows *fold, st_merging merge, uint32_t *ret_count, sluice_error *err)
{
    st_list_node *root = &fold->list->root;
    uint64_t largest = 0;
    *ret_count = fold->count;
    for (uint32_t i = root->count; i-- > 0 && root->children[i].level == 0;) {
        st_list_node *leaf = &root->children[i];
        PF_TRY(st_list_node_load(fold->list, leaf, err));
        for (uint32_t k = leaf->count; k-- > 0;) {
            st_item *item = &leaf->items[k];
            if (item->add.fragment.attached)
                continue;
            PF_TRY(st_item_load_dead(fold->list, item, err));
            const uint64_t live = item->add.fragment.rows - item->dead_count;
            const bool may_wait =
                merge == ST_MERGE_BATCHES && !item->add.index.present; /* for earlier ones of its size */
            if ((live > 2 * fold->live && !may_wait) || fold->live + live > MERGE_ROWS ||
                fold->bytes + item->add.fragment.bytes > MERGE_BYTES)
                return SLUICE_OK;
            PF_TRY(choose(fold, item, err));
            largest = live > largest ? live : largest;
            if (largest <= 2 * (fold->live - largest))
                *ret_count = fold->count;
        }
    }
    return SLUICE_OK;
}

/* Compressed candidates take more memory than their files. Lowers *count until those from `first` on fit. */
static sluice_status limit_plain_bytes(const fold_rows *fold, uint32_t first, uint32_t *count, sluice_error *err)
{
    uint64_t bytes = 0;
    for (uint32_t i = first; i < *count; i++) {
        st_fragment_form form;
        PF_TRY(st_fragment_read_form(st_graph_volume(fold->list->graph), fold->list->table,
                                     &fold->items[i].item->add.fragment, &form, err));
        bytes += form.plain_bytes;
        if (bytes > MERGE_BYTES)
            *count = i > first + 1 ? i : first; /* one file alone would be copied by every fold */
    }
    return SLUICE_OK;
}

static sluice_status choose_small(fold_rows *fold, st_merging merge, sluice_error *err)
{
    uint32_t count = 0;
    const uint32_t attached = fold->count;
    PF_TRY(list_small(fold, merge, &count, err));
    PF_TRY(limit_plain_bytes(fold, attached, &count, err));
    while (fold->count > count) {
        st_item *item = fold->items[--fold->count].item;
        item->moves = false;
        fold->live -= item->add.fragment.rows - item->dead_count;
        fold->bytes -= item->add.fragment.bytes;
    }
    return SLUICE_OK;
}

/* ---- reading ---- */

static sluice_status open_one(fold_rows *fold, moving *from, sluice_error *err)
{
    const st_fragment_info *info = &from->item->add.fragment;
    PF_TRY(st_fragment_open_like(st_graph_volume(fold->list->graph), fold->list->table, info,
                                 fold->last[info->explicit_ids], &from->fragment, err));
    fold->last[info->explicit_ids] = from->fragment;
    from->columns = calloc((size_t)fold->layout + 1, sizeof(*from->columns));
    if (!from->columns)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < fold->layout; i++)
        from->columns[i] = st_layout_find(fold->type, from->fragment, i);
    if (!info->explicit_ids)
        return SLUICE_OK;
    from->ids = st_fragment_find_name(from->fragment, ST_FRAGMENT_ROW_ID);
    from->commits = st_fragment_find_name(from->fragment, ST_FRAGMENT_COMMIT);
    return from->ids >= 0 && from->commits >= 0
               ? SLUICE_OK
               : pf_fail(err, SLUICE_CORRUPT, "a fragment of table %llu lacks its row ids",
                         (unsigned long long)fold->list->table);
}

static sluice_status value_at(const moving *from, int column, uint64_t position, st_column *ret_column,
                              uint64_t *ret_row, sluice_error *err)
{
    uint32_t batch = 0;
    st_fragment_locate(from->fragment, position, &batch, ret_row);
    return st_fragment_column(from->fragment, batch, (uint32_t)column, ret_column, err);
}

/* The living rows of one item, with their ids. */
static sluice_status note_rows(fold_rows *fold, uint32_t number, sluice_error *err)
{
    const moving *from = &fold->items[number];
    const st_item *item = from->item;
    for (uint64_t position = 0; position < item->add.fragment.rows; position++) {
        if (st_row_set_contains(item->dead, position))
            continue;
        moved_row *row = &fold->rows[fold->row_count++];
        *row = (moved_row){.id = item->low + position, .position = position, .from = number};
        if (from->ids >= 0) {
            st_column ids;
            uint64_t at = 0;
            PF_TRY(value_at(from, from->ids, position, &ids, &at, err));
            row->id = ((const uint64_t *)ids.values)[at];
        }
    }
    return SLUICE_OK;
}

static int by_id(const void *a, const void *b)
{
    const moved_row *left = a, *right = b;
    return (left->id > right->id) - (left->id < right->id);
}

static int by_first_id(const void *a, const void *b)
{
    const moving *left = a, *right = b;
    return (left->item->low > right->item->low) - (left->item->low < right->item->low);
}

static bool rows_ascend(const fold_rows *fold)
{
    for (uint64_t i = 1; i < fold->row_count; i++)
        if (fold->rows[i - 1].id > fold->rows[i].id)
            return false;
    return true;
}

static sluice_status prepare(fold_rows *fold, sluice_error *err)
{
    fold->result->made = (st_edit){.table = fold->list->table, .adds = calloc(1, sizeof(st_edit_add))};
    fold->rows = malloc(((size_t)fold->live + 1) * sizeof(*fold->rows));
    if (!fold->result->made.adds || !fold->rows)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < fold->count; i++)
        fold->result->merged |= !fold->items[i].item->add.fragment.attached;
    fold->result->bytes_out = fold->bytes;
    fold->commit = fold->items[0].item->add.commit;
    qsort(fold->items, fold->count, sizeof(*fold->items), by_first_id); /* then inserted rows need no sorting */
    return st_type_columns(fold->schema, fold->type, &fold->specs, &fold->layout, err);
}

static sluice_status read_item(fold_rows *fold, sluice_error *err)
{
    moving *from = &fold->items[fold->turn];
    if (from->item->dead_count == from->item->add.fragment.rows)
        return SLUICE_OK;
    PF_TRY(open_one(fold, from, err));
    return note_rows(fold, fold->turn, err);
}

static sluice_status close_item(fold_rows *fold, sluice_error *err)
{
    moving *from = &fold->items[fold->turn];
    (void)err;
    st_fragment_close(from->fragment);
    free(from->columns);
    *from = (moving){.item = from->item};
    return SLUICE_OK;
}

/* ---- building ---- */

static sluice_status start_columns(fold_rows *fold, sluice_error *err)
{
    static char id_name[] = ST_FRAGMENT_ROW_ID, commit_name[] = ST_FRAGMENT_COMMIT;
    if (!rows_ascend(fold))
        qsort(fold->rows, fold->row_count, sizeof(*fold->rows), by_id);
    fold->written = calloc((size_t)fold->layout + 2, sizeof(*fold->written));
    fold->builders = calloc((size_t)fold->layout + 3, sizeof(st_column_builder *));
    fold->views = calloc((size_t)fold->layout + 3, sizeof(*fold->views));
    if (!fold->written || !fold->builders || !fold->views)
        return pf_fail_memory(err);
    memcpy(fold->written, fold->specs, fold->layout * sizeof(*fold->written));
    fold->written[fold->layout] = (st_column_spec){.name = id_name, .type = ST_ROW_ID};
    fold->written[fold->layout + 1] = (st_column_spec){.name = commit_name, .type = ST_COMMIT_ID};
    for (uint32_t i = 0; i < fold->layout + 2; i++)
        PF_TRY(st_column_builder_new(&fold->written[i], &fold->builders[i], err));
    return SLUICE_OK;
}

static sluice_status build_column(fold_rows *fold, sluice_error *err)
{
    const uint32_t column = fold->turn;
    st_column_builder *builder = fold->builders[column];
    PF_ASSERT(builder);
    for (uint64_t i = 0; i < fold->row_count; i++) {
        const moving *from = &fold->items[fold->rows[i].from];
        PF_TRY(st_layout_append(fold->type, column, from->fragment, from->columns[column], fold->rows[i].position,
                                builder, err));
    }
    return SLUICE_OK;
}

static sluice_status build_ids(fold_rows *fold, sluice_error *err)
{
    st_column_builder *ids = fold->builders[fold->layout], *commits = fold->builders[fold->layout + 1];
    for (uint64_t i = 0; i < fold->row_count; i++) {
        const moving *from = &fold->items[fold->rows[i].from];
        st_column values = {0};
        uint64_t row = 0;
        PF_TRY(st_append_u64(ids, fold->rows[i].id, err));
        if (from->commits >= 0)
            PF_TRY(value_at(from, from->commits, fold->rows[i].position, &values, &row, err));
        if (from->commits < 0 || (values.type == ST_COMMIT_ID && pf_id_is_nil((const pf_id *)values.values + row)))
            PF_TRY(st_append_bytes(commits, from->item->add.commit.bytes, sizeof(pf_id), err));
        else
            PF_TRY(st_append_from(commits, &values, row, err));
    }
    return SLUICE_OK;
}

/* ---- writing ---- */

static sluice_status write_run(fold_rows *fold, st_run_use use, uint32_t unique, st_edit_add *add, sluice_error *err)
{
    static const char *const uses[] = {
        [ST_RUN_KEY] = "key", [ST_RUN_FROM] = "from", [ST_RUN_TO] = "to", [ST_RUN_UNIQUE] = "u"};
    uint32_t columns[ST_RUN_COLUMNS_MAX], count = st_run_columns(fold->type, use, unique, columns);
    const st_column *key[ST_RUN_COLUMNS_MAX];
    uint64_t used = 0;
    if (count == 0)
        return SLUICE_OK;
    st_run_entry *entries = malloc((size_t)fold->row_count * sizeof(*entries));
    if (!entries)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < count; i++)
        key[i] = &fold->views[columns[i]];
    for (uint64_t row = 0; row < fold->row_count; row++)
        if (use != ST_RUN_UNIQUE || !st_key_has_null(key, count, row)) /* tuples with a null never collide */
            entries[used++] = (st_run_entry){.hash = st_key_hash_row(key, count, row), .position = row};
    st_run_ref *run = &add->runs[add->run_count];
    char name[sizeof(run->info.name)], number[16] = "";
    if (use == ST_RUN_UNIQUE)
        (void)snprintf(number, sizeof(number), "%u", (unsigned)unique);
    (void)snprintf(name, sizeof(name), "%s.%s%s.run", fold->stem, uses[use], number);
    *run = (st_run_ref){.use = use, .unique = unique};
    sluice_status status =
        st_run_write(st_graph_volume(fold->list->graph), fold->list->table, name, entries, used, &run->info, err);
    if (status == SLUICE_OK)
        add->run_count++;
    free(entries);
    return status;
}

static sluice_status sync_folder(const fold_rows *fold, const char *folder, sluice_error *err)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "tables/%llu/%s", (unsigned long long)fold->list->table, folder);
    return pf_sync_dir(st_graph_volume(fold->list->graph), path, err);
}

/* Clears `packs` if the rows have grown too large, by their ids or by added columns. */
static sluice_status pack(fold_rows *fold, st_edit_add *add, sluice_error *err)
{
    st_edit_add packed = {.fragment = {.rows = fold->row_count, .explicit_ids = true},
                          .low = fold->rows[0].id,
                          .high = fold->rows[fold->row_count - 1].id};
    (void)snprintf(packed.fragment.name, sizeof packed.fragment.name, "%s.arrow", fold->stem);
    PF_TRY(st_row_block_encode(fold->written, fold->views, fold->layout + 2, &packed.fragment, err));
    fold->result->bytes_in = packed.fragment.bytes;
    fold->packs = packed.fragment.bytes <= ST_ATTACHED_EDIT_MAX;
    if (fold->packs)
        *add = packed;
    else
        st_fragment_drop_content(&packed.fragment);
    return SLUICE_OK;
}

/* Reads no page beyond the last one with a file, so that a fold's cost does not grow with the list. */
static sluice_status find_compression(const fold_rows *fold, st_compression *ret_compression, sluice_error *err)
{
    st_list_node *root = &fold->list->root;
    st_largest_file largest = {0};
    for (uint32_t i = root->count; i-- > 0 && root->children[i].level == 0;) {
        st_list_node *leaf = &root->children[i];
        if (!largest.info)
            PF_TRY(st_list_node_load(fold->list, leaf, err));
        for (uint32_t k = 0; leaf->loaded && k < leaf->count; k++)
            st_largest_file_offer(&largest, &leaf->items[k].add.fragment, leaf->items[k].dead_count);
    }
    return st_compression_inherit(st_graph_volume(fold->list->graph), fold->list->table, largest, ret_compression, err);
}

static sluice_status write_fragment(fold_rows *fold, sluice_error *err)
{
    st_edit_add *add = &fold->result->made.adds[0];
    st_fragment_writer *writer = NULL;
    char name[sizeof(add->fragment.name)];
    if (fold->row_count == 0)
        return SLUICE_OK;
    for (uint32_t i = 0; i < fold->layout + 2; i++)
        st_builder_view(fold->builders[i], &fold->views[i]);
    fold->result->made.add_count = 1; /* from here on what it holds is freed with it */
    if (fold->packs)
        PF_TRY(pack(fold, add, err));
    if (fold->packs)
        return SLUICE_OK;
    (void)snprintf(name, sizeof(name), "%s.arrow", fold->stem);
    st_compression compression;
    PF_TRY(find_compression(fold, &compression, err));
    PF_TRY(st_fragment_create(st_graph_volume(fold->list->graph), fold->list->table, name, fold->written,
                              fold->layout + 2, compression, &writer, err));
    sluice_status status = st_fragment_write(writer, fold->views, fold->row_count, err);
    if (status == SLUICE_OK)
        status = st_layout_describe(fold->schema, fold->type, writer, err);
    if (status != SLUICE_OK) {
        st_fragment_abandon(writer);
        return status;
    }
    PF_TRY(st_fragment_finish(writer, &add->fragment, err));
    fold->result->bytes_in = add->fragment.bytes;
    return sync_folder(fold, "fragments", err);
}

static sluice_status write_runs(fold_rows *fold, sluice_error *err)
{
    st_edit_add *add = &fold->result->made.adds[0];
    if (fold->row_count == 0 || fold->packs)
        return SLUICE_OK;
    add->runs = calloc((size_t)fold->type->unique_count + 3, sizeof(*add->runs));
    if (!add->runs)
        return pf_fail_memory(err);
    for (st_run_use use = ST_RUN_KEY; use <= ST_RUN_TO; use++)
        PF_TRY(write_run(fold, use, 0, add, err));
    for (uint32_t i = 0; i < fold->type->unique_count; i++)
        PF_TRY(write_run(fold, ST_RUN_UNIQUE, fold->type->uniques[i].id, add, err));
    return add->run_count > 0 ? sync_folder(fold, "keys", err) : SLUICE_OK;
}

/* ---- the list ---- */

static void take_out(fold_rows *fold)
{
    st_list_node *root = &fold->list->root;
    for (uint32_t i = 0; i < root->count; i++) {
        st_list_node *leaf = &root->children[i];
        uint32_t kept = 0;
        for (uint32_t k = 0; leaf->level == 0 && leaf->loaded && k < leaf->count; k++) {
            st_item item = leaf->items[k];
            if (item.moves)
                st_item_free(&item);
            else
                leaf->items[kept++] = item;
        }
        if (leaf->level == 0 && leaf->loaded && kept < leaf->count) {
            leaf->count = kept;
            leaf->changed = true;
        }
    }
    /* Pages that were made for what is gone again go too: the new fragment joins the page before them. */
    for (; root->count > 0; root->count--) {
        st_list_node *last = &root->children[root->count - 1];
        if (!last->loaded || last->count > 0)
            break;
        st_list_node_free(last);
    }
}

/* The new fragment's item; the list has copies of what the fold keeps. */
static sluice_status put_in(fold_rows *fold, const st_edit_add *add, const pf_id *commit, sluice_error *err)
{
    st_item item = {0};
    uint64_t no_row = 0;
    PF_TRY(st_list_make_item(fold->list, add, commit, &no_row, &item, err));
    return st_list_append_item(fold->list, &item, err);
}

/* What was staged under no living attempt's id may have been collected since: nothing is damaged then. */
static bool is_collected(const fold_rows *fold, const st_edit_add *add)
{
    char path[160];
    pf_stat stat;
    (void)snprintf(path, sizeof(path), "tables/%llu/fragments/%s", (unsigned long long)fold->list->table,
                   add->fragment.name);
    return pf_stat_path(st_graph_volume(fold->list->graph), path, &stat, NULL) == SLUICE_NOT_FOUND;
}

static sluice_status replace_items(fold_rows *fold, sluice_error *err)
{
    const st_edit *made = &fold->result->made;
    take_out(fold);
    if (made->add_count == 0 || fold->packs)
        return SLUICE_OK;
    sluice_error cause = {0};
    sluice_status status = put_in(fold, &made->adds[0], &fold->commit, &cause);
    if (status == SLUICE_CORRUPT && is_collected(fold, &made->adds[0]))
        return pf_fail(err, SLUICE_NOT_FOUND, "files staged by incremental compaction were collected");
    if (status != SLUICE_OK && err)
        *err = cause;
    return status;
}

/* ---- the steps ---- */

typedef enum step_turns { ONCE, EACH_ITEM, EACH_COLUMN } step_turns;

static const struct {
    sluice_status (*run)(fold_rows *fold, sluice_error *err);
    step_turns turns;
    uint32_t passes; /* over all rows, as an estimate of a turn's time */
} steps[] = {
    {prepare, ONCE, 0},       {read_item, EACH_ITEM, 0},  {start_columns, ONCE, 0},  {build_column, EACH_COLUMN, 2},
    {build_ids, ONCE, 2},     {close_item, EACH_ITEM, 0}, {write_fragment, ONCE, 8}, {write_runs, ONCE, 8},
    {replace_items, ONCE, 8},
};
#define STEPS (sizeof steps / sizeof *steps)

sluice_status st_row_mover_advance(st_row_mover *mover, uint64_t effort, bool *ret_done, sluice_error *err)
{
    for (uint64_t spent = 0; mover->step < STEPS && spent < effort;) {
        const uint32_t turns[] = {[ONCE] = 1, [EACH_ITEM] = mover->count, [EACH_COLUMN] = mover->layout};
        if (mover->turn == turns[steps[mover->step].turns]) {
            mover->step++;
            mover->turn = 0;
            continue;
        }
        PF_TRY(steps[mover->step].run(mover, err));
        mover->turn++;
        spent += 1 + steps[mover->step].passes * mover->row_count / EDIT_ROWS;
    }
    *ret_done = mover->step == STEPS;
    return SLUICE_OK;
}

void st_row_mover_free(st_row_mover *mover)
{
    if (!mover)
        return;
    for (mover->turn = 0; mover->turn < mover->count; mover->turn++)
        (void)close_item(mover, NULL); /* cannot fail */
    for (uint32_t i = 0; mover->builders && i < mover->layout + 2; i++)
        st_column_builder_free(mover->builders[i]);
    free(mover->builders);
    free(mover->views);
    free(mover->written);
    st_type_columns_free(mover->specs, mover->layout);
    free(mover->rows);
    free(mover->items);
    free(mover);
}

sluice_status st_row_mover_new(st_list *list, const st_schema *schema, st_merging merge, const char *stem,
                               st_fold *fold, st_row_mover **ret_mover, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(schema, list->table);
    *ret_mover = NULL;
    if (!type) /* its rows are nobody's any more */
        return SLUICE_OK;
    st_row_mover *mover = malloc(sizeof *mover);
    if (!mover)
        return pf_fail_memory(err);
    *mover = (st_row_mover){.result = fold, .list = list, .schema = schema, .stem = stem, .type = type};
    sluice_status status = choose_attached(mover, err);
    const bool attached = mover->count > 0;
    uint64_t listed = 0;
    for (uint32_t i = 0; i < list->root.count; i++)
        listed += list->root.children[i].count;
    PF_ASSERT(merge != ST_MERGE_PACK || fold->base_count == 0);
    mover->packs = merge == ST_MERGE_PACK && mover->count == listed;
    if (status == SLUICE_OK && merge > ST_MERGE_PACK)
        status = choose_small(mover, merge, err);
    if (status == SLUICE_OK && (attached || mover->count > 1))
        *ret_mover = mover;
    else
        st_row_mover_free(mover);
    return status;
}
