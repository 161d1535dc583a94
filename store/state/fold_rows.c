/*
 * Rewrites the groups of fragments that a fold has chosen (fold_choose.c). The live rows of a group are merged by row id
 * into one fragment with _row_id and _commit columns, so every row keeps its identity. That fragment takes the place of
 * the group's last one in the list. It has the table's compression, and adjacency if any of its sources had that.
 *
 * Its endpoints are coded by the key directory of the last coded source, which has the keys of all older edges that were live when it
 * was made. So a fold adds no directory to a table, and a purge need not know of it.
 *
 * Memory holds one batch of new rows, one of each compressed source, the endpoints' hashes for adjacency, and the entries
 * of the runs, which spill.
 *
 * Crash rule: the files and their directories are synced before the list names them.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/process/memory.h"
#include "platform/volume/duplicates.h"
#include "store/fragment/adjacency.h"
#include "store/fragment/attached.h"
#include "store/fragment/compression.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/heap.h"
#include "store/fragment/id_ranges.h"
#include "store/fragment/key.h"
#include "store/fragment/row_block.h"
#include "store/fragment/sorter.h"
#include "store/fragment/stored_coder.h"
#include "store/state/damage.h"
#include "store/state/fold.h"
#include "store/state/footprint.h"
#include "store/state/layout.h"
#include "store/state/list_edit.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BATCH_ROWS  65536u
#define BATCH_BYTES (UINT64_C(4) << 20)
#define BATCH_SHARE 32u   /* of the memory, if that is less */
#define SLICE_ROWS  1024u /* that are copied at once, at most */

/* Only the later batches of a plain fragment compress their commit ids (store/arrow/ipc_write.c), which can be half of a
 * narrow row. So where copies are rationed, the first batch of a large fragment is short. */
#define SHORT_ROWS  1024u
#define SHORT_SHARE 8u
#define RANGE_ROWS  512u /* in a listed range of row ids, at least and on average, so that the footer stays small */

#define GROUP_WRITTEN (ST_GROUPS_MAX + 1) /* marks the item of a new fragment */

typedef struct source { /* a fragment with live rows */
    st_item *item;
    st_column *views;      /* of a row block that is read in place (row_block.h), by column of the layout */
    st_fragment *fragment; /* of any other source */
    int *columns;          /* of that fragment, by column of the layout */
    int id_column, commit_column;
    uint64_t slice_rows; /* that are copied at once: fewer if they are wide */
    uint64_t position;   /* of the next live row */
    uint32_t batch;      /* that has it, */
    uint64_t first, end; /* with these positions */
    const uint64_t *ids; /* of that batch; NULL: the list has them */
    const pf_id *commits;
} source;

typedef struct next_row {
    uint64_t id;
    source *from;
} next_row;

typedef struct group_writer {
    PF_ARRAY(source) sources;
    st_fragment *like[2]; /* the last opened, without and with explicit ids */
    next_row *heap;
    size_t heap_count;
    st_item *last;                         /* of the group, in the list */
    const st_item *first_file, *last_file; /* among the sources; NULL: all are attached */
    bool has_adjacency;
    bool has_adjacency_runs; /* adjacency replaces the endpoint runs */
    uint64_t *end_hashes[2]; /* for adjacency: of `from` and `to`, by position */
    st_codings codings;      /* of each endpoint, that of the last coded source */
    st_stored_coder *coders[2];
    uint64_t rows, written, pending;
    uint64_t id_ranges;    /* of consecutive row ids, at most */
    uint64_t low, high;    /* row ids so far */
    st_column_spec *specs; /* shallow copies of the layout, then _row_id and _commit */
    st_column_builder **builders;
    st_column *views;
    st_fragment_writer *writer;
    st_sorter *sorter;
    st_edit_add *add; /* in the fold */
    char stem[64];
} group_writer;

typedef struct row_mover {
    st_fold *result;
    st_list *list;
    pf_volume *volume;
    const st_schema *schema;
    const st_type_def *type;
    const char *stem;
    bool packs, is_rationed;
    st_column_spec *layout;
    uint32_t layout_count;
    st_block_schema blocks; /* of the layout */
    uint64_t batch_bytes;
    uint32_t group; /* that is being written, from 1 */
    group_writer out;
} row_mover;

static bool is_before(const next_row *a, const next_row *b)
{
    return a->id < b->id;
}

ST_DEFINE_HEAP(heap, next_row, is_before)

/* ---- reading ---- */

static sluice_status fail_damaged(const row_mover *mover, const source *from, const char *fault, sluice_error *err)
{
    return st_fail_table_file(err, mover->list->table, "fragments", from->item->add.fragment.name, fault);
}

static sluice_status enter_batch(const row_mover *mover, source *from, sluice_error *err)
{
    st_column ids, commits;
    uint64_t row = 0;
    st_fragment_drop_unpacked(from->fragment);
    st_fragment_locate(from->fragment, from->position, &from->batch, &row);
    from->first = from->position - row;
    from->end = from->first + st_fragment_batch_rows(from->fragment, from->batch);
    if (!from->item->add.fragment.explicit_ids)
        return SLUICE_OK;
    if (from->id_column < 0 || from->commit_column < 0)
        return fail_damaged(mover, from, " lacks its row ids", err);
    PF_TRY(st_fragment_column(from->fragment, from->batch, (uint32_t)from->id_column, &ids, err));
    PF_TRY(st_fragment_column(from->fragment, from->batch, (uint32_t)from->commit_column, &commits, err));
    if ((ids.type != ST_ROW_ID && ids.type != ST_UINT64) || commits.type != ST_COMMIT_ID)
        return fail_damaged(mover, from, ": its row ids are damaged", err);
    from->ids = ids.values;
    from->commits = commits.values;
    return SLUICE_OK;
}

static uint64_t id_at(const source *from, uint64_t position)
{
    return from->ids ? from->ids[position - from->first] : from->item->low + position;
}

static bool is_dead(const source *from, uint64_t position)
{
    return from->item->dead_count > 0 && st_row_set_contains(from->item->dead, position);
}

static void close_source(source *from)
{
    st_fragment_close(from->fragment);
    free(from->columns);
    free(from->views);
    *from = (source){0};
}

/* Moves to the next live row, or closes the source if it has none. */
static sluice_status skip_dead_rows(const row_mover *mover, source *from, sluice_error *err)
{
    while (is_dead(from, from->position))
        from->position++;
    if (from->position < from->item->add.fragment.rows)
        return from->position < from->end ? SLUICE_OK : enter_batch(mover, from, err);
    close_source(from);
    return SLUICE_OK;
}

static sluice_status collect_source(void *context, st_item *item, sluice_error *err)
{
    row_mover *mover = context;
    if (item->group != mover->group)
        return SLUICE_OK;
    PF_TRY(st_item_load_dead(mover->list, item, err));
    mover->out.last = item;
    if (!item->add.fragment.attached)
        mover->out.last_file = item;
    if (!mover->out.first_file)
        mover->out.first_file = mover->out.last_file;
    mover->out.has_adjacency |= item->add.index.present;
    for (uint32_t i = 0; i < item->add.run_count; i++)
        mover->out.has_adjacency_runs |= st_run_is_adjacency(&item->add.runs[i].info, NULL);
    for (uint32_t end = 0; end < 2 && st_item_live_rows(item) > 0; end++)
        if (item->add.codings.ends[end].directory.name[0])
            mover->out.codings.ends[end] = item->add.codings.ends[end];
    mover->out.rows += st_item_live_rows(item);
    const bool has_gaps = item->high - item->low != item->add.fragment.rows - 1;
    mover->out.id_ranges += has_gaps ? st_item_live_rows(item) : 1 + item->dead_count;
    return st_item_live_rows(item) > 0 ? PF_ARRAY_PUSH(&mover->out.sources, err, (source){.item = item}) : SLUICE_OK;
}

static sluice_status collect_sources(row_mover *mover, sluice_error *err)
{
    PF_TRY(st_list_each(mover->list, collect_source, mover, err));
    return PF_NEW(mover->out.heap, mover->out.sources.count + 1, err);
}

/* Sets `views` if the source can be read in place. All its rows are then one batch. */
static sluice_status view_block(const row_mover *mover, source *from, sluice_error *err)
{
    const st_fragment_info *info = &from->item->add.fragment;
    if (!st_block_has_schema(&mover->blocks, info))
        return SLUICE_OK;
    PF_TRY(PF_RESIZE(from->views, mover->blocks.view_count, err));
    if (!st_block_view(&mover->blocks, info, from->views)) {
        free(from->views);
        from->views = NULL;
        return SLUICE_OK;
    }
    from->slice_rows = SLICE_ROWS;
    from->end = info->rows;
    if (info->explicit_ids) {
        from->ids = from->views[mover->layout_count].values;
        from->commits = from->views[mover->layout_count + 1].values;
    }
    return SLUICE_OK;
}

static sluice_status open_fragment(row_mover *mover, source *from, sluice_error *err)
{
    group_writer *out = &mover->out;
    const st_fragment_info *info = &from->item->add.fragment;
    PF_TRY(st_fragment_open_like(mover->volume, mover->list->table, info, out->like[info->explicit_ids], ST_FETCH_WHOLE,
                                 &from->fragment, err));
    out->like[info->explicit_ids] = from->fragment;
    st_fragment_form form = {0};
    if (!info->attached)
        PF_TRY(st_fragment_get_form(from->fragment, &form, err));
    const uint64_t fitting = mover->batch_bytes / (form.plain_bytes / info->rows + 1);
    from->slice_rows = fitting < SLICE_ROWS ? fitting + 1 : SLICE_ROWS;
    PF_TRY(PF_NEW(from->columns, (size_t)mover->layout_count + 1, err));
    for (uint32_t i = 0; i < mover->layout_count; i++)
        from->columns[i] = st_layout_find(mover->type, from->fragment, i);
    if (info->explicit_ids) {
        from->id_column = st_fragment_find_name(from->fragment, ST_FRAGMENT_ROW_ID);
        from->commit_column = st_fragment_find_name(from->fragment, ST_FRAGMENT_COMMIT);
    }
    return SLUICE_OK;
}

static sluice_status open_source(row_mover *mover, source *from, sluice_error *err)
{
    group_writer *out = &mover->out;
    PF_TRY(view_block(mover, from, err));
    if (!from->views)
        PF_TRY(open_fragment(mover, from, err));
    PF_TRY(skip_dead_rows(mover, from, err));
    PF_ALWAYS(from->item);
    out->heap[out->heap_count++] = (next_row){id_at(from, from->position), from};
    return SLUICE_OK;
}

/* ---- writing ---- */

/* Do all sources store this int64 endpoint as int32? */
static bool is_narrow(const group_writer *out, uint32_t column)
{
    for (const source *from = out->sources.items; from < out->sources.items + out->sources.count; from++)
        if (from->item->add.fragment.attached || from->columns[column] < 0 ||
            st_fragment_spec(from->fragment, (uint32_t)from->columns[column])->type != ST_INT32)
            return false;
    return out->specs[column].type == ST_INT64;
}

static sluice_status start_columns(row_mover *mover, sluice_error *err)
{
    group_writer *out = &mover->out;
    const uint32_t count = mover->layout_count;
    heap_build(out->heap, out->heap_count);
    out->low = out->heap[0].id;
    out->add = &mover->result->made.adds[mover->result->made.add_count++];
    (void)snprintf(out->stem, sizeof out->stem, "%s%.0x", mover->stem, (unsigned)mover->group - 1); /* 0 is omitted */
    PF_TRY(PF_NEW(out->specs, (size_t)count + 2, err));
    PF_TRY(PF_NEW(out->builders, (size_t)count + 2, err));
    PF_TRY(PF_NEW(out->views, (size_t)count + 2, err));
    for (uint32_t i = 0; i < count + 2; i++) {
        out->specs[i] = mover->blocks.specs[i];
        if (mover->type->edge && i < 2 && is_narrow(out, i))
            out->specs[i].type = ST_INT32;
        PF_TRY(st_column_builder_new(&out->specs[i], &out->builders[i], err));
    }
    return SLUICE_OK;
}

static void name_file(const group_writer *out, const char *suffix, char *name, size_t room)
{
    const int length = snprintf(name, room, "%s.%s", out->stem, suffix);
    PF_ALWAYS(length > 0 && (size_t)length < room);
}

/* Reads no page beyond the last one with a file, so that a fold's cost does not grow with the list. */
static sluice_status find_largest_file(st_list *list, st_list_node *node, st_largest_file *largest, sluice_error *err)
{
    if (!node->loaded && largest->info)
        return SLUICE_OK;
    PF_TRY(st_list_node_load(list, node, err));
    for (uint32_t i = node->count; node->level > 0 && i-- > 0;)
        PF_TRY(find_largest_file(list, &node->children[i], largest, err));
    for (uint32_t i = 0; node->level == 0 && i < node->count; i++) {
        const st_fragment_info *info = &node->items[i].add.fragment;
        st_largest_file_offer(largest, info, info->rows - st_item_live_rows(&node->items[i]));
    }
    return SLUICE_OK;
}

static bool has_short_batch(const row_mover *mover)
{
    return mover->is_rationed && mover->out.rows / SHORT_SHARE >= SHORT_ROWS;
}

/* Row ids would add half or more to a rationed copy of narrow rows, such as edges without properties. It compresses
 * them if their ranges can be listed (id_ranges.h), since readers would be slower otherwise. */
static bool should_list_row_ids(const row_mover *mover)
{
    uint64_t row_bytes = 0;
    if (!has_short_batch(mover) || mover->out.id_ranges > mover->out.rows / RANGE_ROWS)
        return false;
    for (uint32_t i = 0; i < mover->layout_count; i++) {
        const st_type type = mover->out.specs[i].type;
        if (st_type_has_offsets(type) || type == ST_STRUCT)
            return false;
        row_bytes += st_type_width(type);
    }
    const uint64_t keys = mover->type->edge ? 2 : 1;
    return row_bytes <= keys * sizeof(uint64_t);
}

/* A few rows stay text, so that they do not keep a large directory in the table. */
static sluice_status code_endpoints(row_mover *mover, st_compression compression, sluice_error *err)
{
    group_writer *out = &mover->out;
    if (compression == ST_COMPRESSION_OFF || !st_compression_packs(ST_COMPRESSION_EAGER, out->rows, 0))
        return SLUICE_OK;
    for (uint32_t end = 0; end < 2; end++) {
        const st_directory_ref *directory = &out->codings.ends[end].directory;
        if (!directory->name[0])
            continue;
        PF_TRY(st_stored_coder_open(mover->volume, mover->list->table, directory, &out->coders[end], err));
        st_fragment_code_endpoint(out->writer, end, st_stored_coder_get(out->coders[end]));
    }
    return SLUICE_OK;
}

static sluice_status create_files(row_mover *mover, sluice_error *err)
{
    group_writer *out = &mover->out;
    st_edit_add *add = out->add;
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    char name[sizeof add->fragment.name], mark[PF_MARK_BYTES] = "";
    st_compression compression;
    st_largest_file largest = {0};
    PF_TRY(find_largest_file(mover->list, &mover->list->root, &largest, err));
    PF_TRY(st_compression_inherit(mover->volume, mover->list->table, largest, &compression, err));
    for (uint32_t end = 0; end < 2 && out->has_adjacency; end++)
        PF_TRY(PF_RESIZE(out->end_hashes[end], out->rows, err));
    PF_TRY(PF_NEW(add->runs, (size_t)mover->type->unique_count + 3, err));
    for (st_run_use use = ST_RUN_KEY; use <= ST_RUN_TO; use++)
        if (st_run_columns(mover->type, use, 0, columns) > 0)
            add->runs[add->run_count++] = (st_run_ref){.use = use};
    for (uint32_t i = 0; i < mover->type->unique_count; i++)
        add->runs[add->run_count++] = (st_run_ref){.use = ST_RUN_UNIQUE, .unique = mover->type->uniques[i].id};
    PF_TRY(st_sorter_open(mover->volume, NULL, add->run_count, out->rows, &out->sorter, err));
    const bool lists_ids = should_list_row_ids(mover);
    const bool has_plain_ids = compression == ST_COMPRESSION_UNSET && !lists_ids;
    const uint64_t id_bytes = has_plain_ids ? out->rows * sizeof(uint64_t) : 0;
    if (out->last_file)
        pf_duplicate_mark(st_add_base_name(&out->first_file->add), out->last_file->add.fragment.name, id_bytes, mark);
    if (snprintf(name, sizeof name, "%s%s.arrow", out->stem, mark) >= (int)sizeof name)
        name_file(out, "arrow", name, sizeof name);
    PF_TRY(st_fragment_create(mover->volume, mover->list->table, name, out->specs, mover->layout_count + 2, compression,
                              &out->writer, err));
    if (lists_ids)
        st_fragment_list_row_ids(out->writer, mover->layout_count);
    return code_endpoints(mover, compression, err);
}

static bool feeds_adjacency(const group_writer *out, const st_run_ref *run)
{
    return out->has_adjacency && (run->use == ST_RUN_FROM || run->use == ST_RUN_TO);
}

static sluice_status add_run_entries(row_mover *mover, uint32_t number, sluice_error *err)
{
    group_writer *out = &mover->out;
    const st_run_ref *run = &out->add->runs[number];
    uint32_t columns[ST_RUN_COLUMNS_MAX], count = st_run_columns(mover->type, run->use, run->unique, columns);
    const st_column *key[ST_RUN_COLUMNS_MAX];
    uint64_t *hashes = NULL;
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < count; i++)
        key[i] = &out->views[columns[i]];
    PF_TRY(PF_RESIZE(hashes, out->pending, err));
    st_key_hash_rows(key, count, out->pending, hashes);
    if (feeds_adjacency(out, run))
        memcpy(out->end_hashes[run->use == ST_RUN_TO] + out->written, hashes, out->pending * sizeof *hashes);
    for (uint64_t first = 0, end; first < out->pending && status == SLUICE_OK; first = end + 1) {
        end = run->use == ST_RUN_UNIQUE ? first : out->pending;
        while (end < out->pending && !st_key_has_null(key, count, end)) /* tuples with a null never collide */
            end++;
        status = st_sorter_add(out->sorter, number, hashes + first, end - first, out->written + first, err);
    }
    free(hashes);
    return status;
}

/* Clears `packs` if the rows have grown too large, by their ids or by added columns. */
static sluice_status pack_rows(row_mover *mover, sluice_error *err)
{
    group_writer *out = &mover->out;
    st_edit_add packed = {.fragment = {.rows = out->rows, .explicit_ids = true}, .low = out->low, .high = out->high};
    name_file(out, "arrow", packed.fragment.name, sizeof packed.fragment.name);
    PF_TRY(st_row_block_encode(out->specs, out->views, mover->layout_count + 2, &packed.fragment, err));
    mover->packs = packed.fragment.bytes <= ST_ATTACHED_EDIT_MAX;
    if (mover->packs)
        *out->add = packed;
    else
        st_fragment_drop_content(&packed.fragment);
    return SLUICE_OK;
}

static sluice_status write_batch(row_mover *mover, sluice_error *err)
{
    group_writer *out = &mover->out;
    for (uint32_t i = 0; i < mover->layout_count + 2; i++)
        st_builder_view(out->builders[i], &out->views[i]);
    mover->packs &= out->pending == out->rows;
    if (mover->packs)
        PF_TRY(pack_rows(mover, err));
    if (mover->packs)
        return SLUICE_OK;
    if (!out->writer)
        PF_TRY(create_files(mover, err));
    PF_TRY(st_fragment_write(out->writer, out->views, out->pending, err));
    for (uint32_t i = 0; i < out->add->run_count; i++)
        PF_TRY(add_run_entries(mover, i, err));
    for (uint32_t i = 0; i < mover->layout_count + 2; i++)
        st_builder_truncate(out->builders[i], 0);
    out->written += out->pending;
    out->pending = 0;
    return SLUICE_OK;
}

static bool is_batch_full(const row_mover *mover)
{
    const bool is_short = mover->out.written == 0 && has_short_batch(mover);
    uint64_t bytes = 0;
    if (is_short && mover->out.pending >= SHORT_ROWS)
        return true;
    for (uint32_t i = 0; i < mover->layout_count; i++) {
        const st_column_builder *builder = mover->out.builders[i];
        bytes += builder->data_length + builder->length * sizeof(uint64_t); /* about */
        for (uint32_t k = 0; k < builder->child_count; k++)
            bytes += builder->children[k].data_length;
    }
    return mover->out.pending == BATCH_ROWS || bytes >= mover->batch_bytes;
}

/* Appends the ids and commits of the source's next rows, as far as they are live, in one batch, and below `limit`. */
static sluice_status append_ids(row_mover *mover, const source *from, uint64_t limit, uint64_t *ret_rows,
                                sluice_error *err)
{
    group_writer *out = &mover->out;
    uint64_t ids[SLICE_ROWS], rows = 0;
    pf_id commits[SLICE_ROWS];
    for (uint64_t at = from->position; at < from->end && rows < from->slice_rows && out->pending + rows < BATCH_ROWS;
         at++) {
        const uint64_t id = id_at(from, at);
        if (id >= limit || id <= out->high || is_dead(from, at))
            break;
        const pf_id *stored = from->commits ? &from->commits[at - from->first] : NULL;
        commits[rows] = stored && !pf_id_is_nil(stored) ? *stored : from->item->add.commit;
        ids[rows++] = out->high = id;
    }
    if (rows == 0)
        return fail_damaged(mover, from, ": a row id appears twice, or out of order", err);
    *ret_rows = rows;
    PF_TRY(st_append_values(out->builders[mover->layout_count], ids, rows, err));
    return st_append_values(out->builders[mover->layout_count + 1], commits, rows, err);
}

static sluice_status append_values(row_mover *mover, const source *from, uint32_t column, uint64_t rows,
                                   sluice_error *err)
{
    st_column_builder *builder = mover->out.builders[column];
    const uint64_t row = from->position - from->first;
    st_column values;
    if (from->views && rows == 1)
        return st_append_from(builder, &from->views[column], row, err);
    if (from->views)
        return st_append_slice(builder, &from->views[column], row, rows, err);
    if (from->columns[column] < 0)
        return st_layout_append_absent(mover->type, column, rows, builder, err);
    PF_TRY(st_fragment_column(from->fragment, from->batch, (uint32_t)from->columns[column], &values, err));
    if (!st_type_reads_as(values.type, builder->type))
        return fail_damaged(mover, from, ": a column does not match its property type", err);
    return rows == 1 ? st_append_from(builder, &values, row, err) : st_append_slice(builder, &values, row, rows, err);
}

/* Copies rows of one source that precede those of all others. */
static sluice_status copy_rows(row_mover *mover, sluice_error *err)
{
    group_writer *out = &mover->out;
    source *from = out->heap[0].from;
    uint64_t limit = UINT64_MAX, rows = 0;
    if (out->pending > 0 && is_batch_full(mover))
        PF_TRY(write_batch(mover, err));
    for (size_t child = 1; child <= 2 && child < out->heap_count; child++)
        limit = out->heap[child].id < limit ? out->heap[child].id : limit;
    PF_TRY(append_ids(mover, from, limit, &rows, err));
    for (uint32_t i = 0; i < mover->layout_count; i++)
        PF_TRY(append_values(mover, from, i, rows, err));
    out->pending += rows;
    from->position += rows;
    PF_TRY(skip_dead_rows(mover, from, err));
    out->heap[0] = from->item ? (next_row){id_at(from, from->position), from} : out->heap[--out->heap_count];
    if (out->heap_count > 0)
        heap_sift(out->heap, out->heap_count, 0);
    return SLUICE_OK;
}

static sluice_status finish_fragment(row_mover *mover, sluice_error *err)
{
    group_writer *out = &mover->out;
    st_fragment_writer *writer = out->writer;
    if (!mover->packs) {
        PF_ALWAYS(out->written == out->rows);
        PF_TRY(st_layout_describe(mover->schema, mover->type, writer, err));
        out->add->codings = st_fragment_writer_codings(writer);
        out->writer = NULL;
        PF_TRY(st_fragment_finish(writer, &out->add->fragment, err));
    }
    mover->result->bytes_in += out->add->fragment.bytes;
    return SLUICE_OK;
}

typedef struct sorted_run {
    row_mover *mover;
    st_run_ref *run;
} sorted_run;

static sluice_status write_adjacency(const row_mover *mover, bool is_out, const st_run_source *near,
                                     st_run_info *ret_file, sluice_error *err)
{
    const group_writer *out = &mover->out;
    const uint64_t *far = out->end_hashes[is_out];
    st_adjacency_cover cover = {.rows = out->rows};
    char name[sizeof ret_file->name], suffix[16];
    memcpy(cover.fragment, out->add->fragment.name, sizeof cover.fragment);
    /* A write's folds share their stem, but `verify` identifies an adjacency file by its name alone. */
    (void)snprintf(suffix, sizeof suffix, "%x.%s", (unsigned)mover->list->table, is_out ? "out" : "in");
    name_file(out, suffix, name, sizeof name);
    return st_adjacency_write(mover->volume, mover->list->table, name, is_out ? ST_ADJACENCY_OUT : ST_ADJACENCY_IN,
                              &cover, 1, near, out->rows, (st_far_ends){.hashes = &far}, ret_file, err);
}

static sluice_status write_run(void *context, const st_run_source *entries, uint64_t count, sluice_error *err)
{
    static const char *const suffixes[] = {
        [ST_RUN_KEY] = "key.run", [ST_RUN_FROM] = "from.run", [ST_RUN_TO] = "to.run"};
    const sorted_run *sorted = context;
    const row_mover *mover = sorted->mover;
    const group_writer *out = &mover->out;
    st_run_ref *run = sorted->run;
    char name[sizeof run->info.name], unique[16];
    if (feeds_adjacency(out, run)) {
        st_run_info *file = run->use == ST_RUN_FROM ? &out->add->index.out : &out->add->index.in;
        PF_TRY(write_adjacency(mover, run->use == ST_RUN_FROM, entries, file, err));
        if (out->has_adjacency_runs && st_adjacency_name_run(file, 0, count, &run->info))
            return SLUICE_OK;
        PF_TRY(entries->rewind(entries->context, err));
    }
    (void)snprintf(unique, sizeof unique, "u%u.run", (unsigned)run->unique);
    name_file(out, run->use == ST_RUN_UNIQUE ? unique : suffixes[run->use], name, sizeof name);
    return st_run_write_sorted(mover->volume, mover->list->table, name, entries, count, &run->info, err);
}

static sluice_status write_runs(row_mover *mover, sluice_error *err)
{
    group_writer *out = &mover->out;
    for (uint32_t i = 0; i < out->add->run_count; i++)
        PF_TRY(st_sorter_read(out->sorter, i, write_run, &(sorted_run){mover, &out->add->runs[i]}, err));
    out->add->index.present = out->has_adjacency;
    return SLUICE_OK;
}

/* ---- the list ---- */

static void release_item(st_fold *fold, st_item *item)
{
    PF_ALWAYS(item->group != 0 && (item->group != ST_GROUP_DROPPED || st_item_live_rows(item) == 0));
    PF_ASSERT(item->add.fragment.attached || fold->merged);
    fold->bytes_out += item->add.fragment.bytes;
    st_item_free(item);
}

static sluice_status replace_last_item(row_mover *mover, sluice_error *err)
{
    group_writer *out = &mover->out;
    st_item item = {.low = out->low, .high = out->high, .dead_loaded = true, .group = GROUP_WRITTEN};
    if (mover->packs)
        return SLUICE_OK;
    PF_TRY(st_add_copy(out->add, &item.add, err));
    item.add.commit = out->last->add.commit; /* each row has its own in the column */
    release_item(mover->result, out->last);
    *out->last = item;
    return SLUICE_OK;
}

static void remove_moved_items(st_fold *fold, st_list_node *node)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < node->count; i++) {
        if (node->level > 0) {
            remove_moved_items(fold, &node->children[i]);
            node->changed |= node->children[i].changed;
            continue;
        }
        st_item *item = &node->items[i];
        node->changed |= item->group != 0;
        if (item->group == 0 || item->group == GROUP_WRITTEN)
            node->items[kept++] = *item;
        else
            release_item(fold, item);
    }
    if (node->level == 0)
        node->count = kept;
}

/* The folded edits have added pages, which are now almost empty. Each joins the page before it while that has room. */
static sluice_status join_last_pages(st_list *list, sluice_error *err)
{
    for (st_list_node *root = &list->root; root->count > 1; root->count--) {
        st_list_node *last = &root->children[root->count - 1], *before = last - 1;
        if (!last->changed || before->level > 0 ||
            (before->loaded ? before->count : before->ref.fragments) + last->count > ST_LIST_ITEMS_MAX)
            break;
        PF_TRY(st_list_node_load(list, before, err));
        for (uint32_t i = 0; i < last->count; i++) {
            st_item item = last->items[i];
            last->items[i] = (st_item){0};
            PF_TRY(st_list_push_item(before, &item, err));
        }
        st_list_node_free(last);
    }
    return SLUICE_OK;
}

static sluice_status sync_directory(const row_mover *mover, const char *name, sluice_error *err)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "tables/%llu/%s", (unsigned long long)mover->list->table, name);
    return pf_sync_dir(mover->volume, path, err);
}

static sluice_status finish_list(row_mover *mover, sluice_error *err)
{
    const st_edit *made = &mover->result->made;
    if (made->add_count > 0 && !mover->packs)
        PF_TRY(sync_directory(mover, "fragments", err));
    if (made->add_count > 0 && made->adds[0].run_count > 0)
        PF_TRY(sync_directory(mover, "keys", err));
    bool has_adjacency = false;
    for (uint32_t i = 0; i < made->add_count; i++)
        has_adjacency |= made->adds[i].index.present;
    if (has_adjacency)
        PF_TRY(sync_directory(mover, "indexes", err));
    if (mover->result->merged)
        PF_TRY(PF_FAILPOINT(COMPACT_AFTER_MERGE, err));
    remove_moved_items(mover->result, &mover->list->root);
    return join_last_pages(mover->list, err);
}

/* ---- the groups ---- */

static void close_group(row_mover *mover)
{
    group_writer *out = &mover->out;
    for (size_t i = 0; i < out->sources.count; i++)
        close_source(&out->sources.items[i]);
    for (uint32_t i = 0; out->builders && i < mover->layout_count + 2; i++)
        st_column_builder_free(out->builders[i]);
    st_fragment_abandon(out->writer);
    st_stored_coder_close(out->coders[0]);
    st_stored_coder_close(out->coders[1]);
    st_sorter_close(out->sorter);
    PF_ARRAY_FREE(&out->sources);
    free(out->end_hashes[0]);
    free(out->end_hashes[1]);
    free(out->heap);
    free(out->specs);
    free(out->builders);
    free(out->views);
    *out = (group_writer){0};
}

static sluice_status write_group(row_mover *mover, sluice_error *err)
{
    group_writer *out = &mover->out;
    PF_TRY(collect_sources(mover, err));
    if (out->rows == 0)
        return SLUICE_OK;
    for (size_t i = 0; i < out->sources.count; i++)
        PF_TRY(open_source(mover, &out->sources.items[i], err));
    PF_TRY(start_columns(mover, err));
    while (out->heap_count > 0)
        PF_TRY(copy_rows(mover, err));
    PF_TRY(write_batch(mover, err));
    PF_TRY(finish_fragment(mover, err));
    PF_TRY(write_runs(mover, err));
    return replace_last_item(mover, err);
}

static sluice_status write_groups(row_mover *mover, uint32_t count, sluice_error *err)
{
    PF_TRY(st_type_columns(mover->schema, mover->type, &mover->layout, &mover->layout_count, err));
    PF_TRY(st_block_schema_make(mover->layout, mover->layout_count, &mover->blocks, err));
    for (mover->group = 1; mover->group <= count; mover->group++) {
        const sluice_status status = write_group(mover, err);
        close_group(mover);
        PF_TRY(status);
    }
    return finish_list(mover, err);
}

sluice_status st_fold_move_rows(st_list *list, const st_schema *schema, const st_merge_limits *limits, const char *stem,
                                st_fold *fold, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(schema, list->table);
    st_fold_groups groups = {0};
    uint64_t listed = 0;
    PF_ASSERT(!limits->packs || (fold->base_count == 0 && !limits->merges));
    if (type) /* else the type was dropped */
        PF_TRY(st_fold_choose(list, schema, limits, &groups, err));
    if (groups.attached + groups.files == 0)
        return SLUICE_OK;
    for (uint32_t i = 0; i < list->root.count; i++)
        listed += list->root.children[i].count;
    fold->merged = groups.files > 0;
    fold->made.table = list->table;
    PF_TRY(PF_NEW(fold->made.adds, (size_t)groups.count + 1, err));
    row_mover mover = {.result = fold,
                       .list = list,
                       .volume = st_graph_volume(list->graph),
                       .schema = schema,
                       .type = type,
                       .stem = stem,
                       .packs = limits->packs && groups.attached == listed,
                       .is_rationed = groups.is_rationed,
                       .batch_bytes = pf_memory_part(BATCH_SHARE, ST_ATTACHED_EDIT_MAX, BATCH_BYTES)};
    const sluice_status status = write_groups(&mover, groups.count, err);
    st_block_schema_free(&mover.blocks);
    st_type_columns_free(mover.layout, mover.layout_count);
    return status;
}
