/* See borrow.h. */
#include "worker/load/borrow.h"

#include "platform/failpoint.h"
#include "platform/files/spill_buffer.h"
#include "platform/files/user_file.h"
#include "platform/process/memory.h"
#include "platform/volume/allowance.h"
#include "platform/volume/free_space.h"
#include "store/arrow/bits.h"
#include "store/fragment/compression.h"
#include "store/fragment/fragment_format.h"
#include "store/read/reader.h"
#include "store/schema/equality.h"
#include "store/state/fold.h"
#include "store/state/footprint.h"
#include "store/state/thin.h"
#include "worker/load/borrow_pause.h"
#include "worker/load/overlay.h"
#include "worker/load/row_array.h"
#include <inttypes.h>
#include <stdio.h>

#define WRITE_ROWS_MIN   1024u                /* smaller writes copy, since their rows fit one small file */
#define SOURCE_BYTES_MIN (UINT64_C(64) << 10) /* copying merges smaller fragments */
#define CHANGED_PART     4u  /* of a source's rows, at least: a diff of the commit compares the carried ones too */
#define KEPT_PART        8u  /* of the replaced bytes, which stay in the lender, at least so many must be borrowed */
#define COPIED_ROW_BYTES 32u /* of a copy's id, commit and key run */
#define VALUES_PART      8u  /* of the process's memory, for the long values of one batch */

/* The batches are the source's, however much the values grow. A lookup verifies one column of a batch, and may have to
 * download or decompress it. Beyond these sizes of the changed values, copying the rest of the rows adds little. */
#define BATCH_BYTES_MAX      (UINT64_C(128) << 20)
#define COMPRESSED_BYTES_MAX (4 * ST_COMPRESSED_BATCH_BYTES) /* of a batch, without vectors */
#define FILE_BYTES_MAX       (UINT64_C(2) << 30)

/* Compaction cannot merge fragments that each update replaces. So small thin ones are copied once there are enough. */
#define MERGED_WRITES 8u
#define MERGED_BYTES  (UINT64_C(8) << 20) /* of the fragments that stem from one write, at most */
#define INDEXED_SHARE 8u                  /* of that for a type with indexes, which a copy must build again */
#define TAIL_PART     32u                 /* of a table's rows, which are copied if small writes have stored them */

typedef struct value_bytes { /* of a given column whose values vary in length */
    uint64_t batch, largest_batch, all;
} value_bytes;

typedef struct new_column {     /* one batch of a column that changes */
    st_column_builder *builder; /* of a type with offsets, it holds only the nulls */
    int32_t *offsets;           /* NULL: the type has none */
    pf_spill_buffer data;
} new_column;

typedef struct new_run {
    const wk_run_plan *plan;
    st_column_spec specs[ST_KEY_LEAVES_MAX];
    wk_sink *sink; /* NULL: the source's run serves */
} new_run;

typedef struct borrowing {
    const wk_borrow *request;
    const st_type_def *type;
    st_table_reader *reader;
    const st_edit_add *source;
    wk_overlay overlay;
    uint64_t first; /* position of the overlay's batch */
    /* From the first pass: */
    bool *row_changes, *column_changes;
    pf_extent row_flags; /* holds `row_changes` */
    uint64_t changed_rows;
    uint64_t batch_rows; /* the most of any batch */
    value_bytes *sizes;  /* per property */
    /* For the second: */
    st_thin_writer *writer;
    uint64_t number; /* in its name */
    new_column *columns;
    st_column *views;
    pf_id *commits; /* NULL: every row changes */
    uint64_t *numbers;
    wk_run_plan *plans;
    new_run *runs;
    uint32_t plan_count;
    wk_gone *gone;
} borrowing;

/* ---- whether to borrow ---- */

/* What does not fit into memory takes up to two temporary files of its size. Copying the rows needs none. */
static bool has_room_for(uint64_t bytes)
{
    pf_scratch *scratch = NULL;

    if (bytes <= pf_memory_part(VALUES_PART, 0, UINT64_MAX))
        return true;
    const bool has_room = pf_allowance_left() / 3 >= bytes && pf_scratch_open(&scratch, NULL) == SLUICE_OK &&
                          pf_descriptor_free_bytes(pf_scratch_descriptor(scratch)) / 3 >= bytes;
    pf_scratch_close(scratch);
    return has_room;
}

bool wk_may_borrow_from(const st_edit_add *source, uint64_t rows)
{
    if (source->fragment.attached || rows == 0 || !has_room_for(source->fragment.rows * sizeof(uint64_t)))
        return false;
    return st_thin_is_forced() || (rows * CHANGED_PART >= source->fragment.rows &&
                                   (source->borrows.count > 0 || source->fragment.bytes >= SOURCE_BYTES_MIN));
}

sluice_status wk_may_borrow(st_snapshot *base, const st_type_def *type, uint64_t rows, bool *ret_may, sluice_error *err)
{
    st_table_reader *reader = NULL;

    *ret_may = false;
    if (type->edge || base->rewritten || rows < (st_thin_is_forced() ? 1 : WRITE_ROWS_MIN) ||
        pf_test_without("borrowing"))
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(base, type->table, &reader, err));
    for (uint32_t i = 0; i < reader->list.count; i++) {
        bool paused = false;
        if (!wk_may_borrow_from(&reader->list.fragments[i], rows))
            continue;
        PF_TRY(wk_borrowing_is_paused(base, &paused, err));
        *ret_may = !paused;
        return SLUICE_OK;
    }
    return SLUICE_OK;
}

/* The changed values cost the same either way. A copy adds the rest of their rows, a thin fragment the rest of their columns. */
static sluice_status is_worthwhile(borrowing *b, bool *ret_worthwhile, sluice_error *err)
{
    const double share = (double)b->changed_rows / (double)b->source->fragment.rows;
    uint64_t kept = 0, replaced = 0, key = 0;

    st_thin_measure(b->writer, &kept, &replaced);
    for (uint32_t i = 0; i < b->type->key_count; i++) {
        const int at = st_layout_find(b->type, b->overlay.fragment, b->type->key[i]);
        uint64_t bytes = 0;
        if (at >= 0)
            PF_TRY(st_fragment_column_bytes(b->overlay.fragment, (uint32_t)at, &bytes, err));
        key += bytes;
    }
    const bool is_smaller =
        (1 - share) * (double)replaced < share * (double)kept + (double)(b->changed_rows * COPIED_ROW_BYTES);
    const bool uses_lender = b->source->borrows.count > 0 ? kept > key : kept >= key + replaced / KEPT_PART;
    *ret_worthwhile = st_thin_is_forced() || (is_smaller && uses_lender);
    return SLUICE_OK;
}

static bool is_too_large(const borrowing *b, const st_fragment_form *form)
{
    uint64_t batch = 0, compressed = 0, all = 0;

    for (uint32_t i = 0; i < b->type->property_count; i++) {
        if (!b->column_changes[i])
            continue;
        all += b->sizes[i].all;
        batch += b->sizes[i].largest_batch;
        if (st_form_is_compressed(form) && st_vector_length(b->type->properties[i].type) == 0)
            compressed += b->sizes[i].largest_batch;
    }
    return batch > BATCH_BYTES_MAX || compressed > COMPRESSED_BYTES_MAX || all > FILE_BYTES_MAX || !has_room_for(batch);
}

/* The name of a file begins with the id of the attempt that wrote it. */
static bool has_same_origin(const st_edit_add *a, const st_edit_add *b)
{
    return strncmp(st_add_base_name(a), st_add_base_name(b), PF_ID_TEXT - 1) == 0;
}

/* The bytes of the live thin fragments from *next on whose rows one write first stored. Moves *next past them. */
static uint64_t measure_origin(const st_table_list *list, uint32_t *next)
{
    const st_edit_add *first = NULL;
    uint64_t bytes = 0;

    for (; *next < list->count; ++*next) {
        const st_edit_add *add = &list->fragments[*next];
        if (add->borrows.count == 0 || list->dead_count[*next] == add->fragment.rows)
            continue;
        if (first && !has_same_origin(first, add))
            break;
        first = add;
        bytes += st_add_row_bytes(add);
    }
    return bytes;
}

/* The sparse and tiered rules of store/state/fold_choose.c. They depend only on the list, so all tasks agree. */
static bool is_due_for_compaction(const borrowing *b)
{
    const st_table_list *list = &b->reader->list;
    const uint32_t source = b->request->source;
    uint64_t own = 0, limit = MERGED_BYTES / (b->type->index_count > 0 ? INDEXED_SHARE : 1);

    if (2 * list->dead_count[source] >= b->source->fragment.rows)
        return true;
    for (uint32_t next = 0; b->source->borrows.count > 0 && next <= source;)
        own = measure_origin(list, &next);
    while (own > 0 && own <= limit) {
        uint64_t sum = 0, largest = 0;
        for (uint32_t next = 0; next < list->count;) {
            const uint64_t bytes = measure_origin(list, &next);
            sum += bytes <= limit ? bytes : 0;
            largest = bytes <= limit && bytes > largest ? bytes : largest;
        }
        if (sum >= MERGED_WRITES * largest)
            return true;
        limit = largest - 1;
    }
    return false;
}

/* Small writes leave their rows at the end of the list, and soon merge those files. A load that has lost a source
 * that way needs another full pass, for which they would wait. */
static bool is_in_tail(const borrowing *b)
{
    const st_table_list *list = &b->reader->list;
    uint64_t all_rows = 0, rows = 0, bytes = 0;

    for (uint32_t i = 0; i < list->count; i++) {
        const st_edit_add *add = &list->fragments[i];
        const uint64_t live = add->fragment.rows - list->dead_count[i];
        all_rows += live;
        rows += i >= b->request->source ? live : 0;
        bytes += i >= b->request->source && live > 0 ? st_add_row_bytes(add) : 0;
    }
    return b->source->borrows.count == 0 && b->source->fragment.explicit_ids && rows <= all_rows / TAIL_PART &&
           bytes <= ST_SMALL_MERGE.bytes;
}

static sluice_status plan_file(borrowing *b, sluice_error *err)
{
    const st_thin_setup setup = {.volume = b->request->staged->spool->volume,
                                 .schema = b->request->schema,
                                 .type = b->type,
                                 .source = b->source,
                                 .changed = b->column_changes};

    st_thin_free(b->writer);
    b->writer = NULL;
    return st_thin_plan(&setup, &b->writer, err);
}

static sluice_status decide(borrowing *b, bool *ret_borrows, sluice_error *err)
{
    const wk_borrow *request = b->request;
    const bool carries =
        b->changed_rows + st_row_set_count(b->reader->list.dead[request->source]) < b->source->fragment.rows;
    st_fragment_form form;

    *ret_borrows = false;
    if (!wk_may_borrow_from(b->source, b->changed_rows) || b->batch_rows > WK_SINK_ROWS)
        return SLUICE_OK;
    if (carries && st_fragment_has_dropped_column(b->overlay.fragment, b->type))
        return SLUICE_OK; /* a merge may restore that property, and then needs the values of the unchanged rows */
    PF_TRY(st_fragment_get_form(b->overlay.fragment, &form, err));
    if (request->compression != ST_COMPRESSION_UNSET && request->compression != form.compression)
        return SLUICE_OK; /* only a copy can change the setting */
    if (is_too_large(b, &form) || (!st_thin_is_forced() && (is_due_for_compaction(b) || is_in_tail(b))))
        return SLUICE_OK;
    PF_TRY(plan_file(b, err));
    return is_worthwhile(b, ret_borrows, err);
}

/* ---- the first pass ---- */

/* Adds a number for each changed row of the batch: its id if there are `ids`, or else `origin` plus its position. */
static sluice_status add_changed_rows(const borrowing *b, uint64_t origin, const uint64_t *ids, st_row_set *set,
                                      sluice_error *err)
{
    const bool *changes = b->row_changes + b->first;
    uint64_t count = 0;

    if (!ids && !memchr(changes, 0, b->overlay.rows))
        return st_row_set_add_range(set, origin + b->first, b->overlay.rows, err);
    for (uint64_t row = 0; row < b->overlay.rows; row++)
        if (changes[row])
            b->numbers[count++] = ids ? ids[row] : origin + b->first + row;
    return st_row_set_add_many(set, b->numbers, count, err);
}

static sluice_status compare_batch(borrowing *b, sluice_error *err)
{
    wk_overlay *overlay = &b->overlay;
    const uint64_t *updates = b->request->updates + b->first;
    bool *changes = b->row_changes + b->first;

    if (overlay->is_numeric)
        return wk_overlay_update_batch(overlay, updates, changes, err);
    for (uint64_t row = 0; row < overlay->rows; row++) {
        if (row % WK_OVERLAY_AHEAD == 0)
            wk_overlay_prefetch(overlay, updates + row, overlay->rows - row);
        if (updates[row] != WK_MATCH_NONE)
            PF_TRY(wk_overlay_update(overlay, row, updates[row], &changes[row], err));
        for (size_t k = 0; k < overlay->given.count; k++) {
            const wk_overlay_column *column = &overlay->columns[overlay->given.items[k]];
            if (column->stored.offsets)
                b->sizes[overlay->given.items[k]].batch +=
                    changes[row] ? column->value.length : wk_overlay_cell(&column->stored, row).length;
        }
    }
    for (value_bytes *size = b->sizes; size < b->sizes + b->type->property_count; size++) {
        size->largest_batch = size->batch > size->largest_batch ? size->batch : size->largest_batch;
        size->all += size->batch;
        size->batch = 0;
    }
    return SLUICE_OK;
}

static sluice_status compare(borrowing *b, st_row_set *changed, sluice_error *err)
{
    const st_fragment *fragment = b->overlay.fragment;

    for (uint32_t batch = 0; batch < st_fragment_batches(fragment); batch++)
        if (st_fragment_batch_rows(fragment, batch) > b->batch_rows)
            b->batch_rows = st_fragment_batch_rows(fragment, batch);
    PF_TRY(PF_NEW(b->numbers, b->batch_rows, err));
    PF_TRY(wk_row_array_new(b->source->fragment.rows, sizeof *b->row_changes, &b->row_flags, err));
    b->row_changes = b->row_flags.data;
    PF_TRY(PF_NEW(b->sizes, b->type->property_count, err));
    PF_TRY(PF_NEW(b->column_changes, b->type->property_count, err));
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment); batch++, b->first += b->overlay.rows) {
        PF_TRY(wk_overlay_read_batch(&b->overlay, batch, err));
        PF_TRY(compare_batch(b, err));
        PF_TRY(add_changed_rows(b, 0, NULL, changed, err));
    }
    b->changed_rows = st_row_set_count(changed);
    for (uint32_t i = 0; i < b->type->property_count; i++)
        b->column_changes[i] = b->overlay.columns[i].changed;
    return SLUICE_OK;
}

/* ---- the second pass: values ---- */

static sluice_status open_columns(borrowing *b, sluice_error *err)
{
    PF_TRY(PF_NEW(b->columns, b->type->property_count, err));
    PF_TRY(PF_NEW(b->views, b->type->property_count, err));
    for (uint32_t i = 0; i < b->type->property_count; i++) {
        st_column_spec spec = b->overlay.upsert.specs[i];
        if (!b->column_changes[i])
            continue;
        if (st_type_has_offsets(spec.type)) {
            PF_TRY(PF_NEW(b->columns[i].offsets, b->batch_rows + 1, err));
            spec.type = ST_BOOL;
        }
        PF_TRY(st_column_builder_new(&spec, &b->columns[i].builder, err));
    }
    return b->changed_rows < b->source->fragment.rows ? PF_NEW(b->commits, b->batch_rows, err) : SLUICE_OK;
}

static sluice_status append_value(new_column *column, uint64_t row, st_datum value, sluice_error *err)
{
    if (!column->offsets)
        return st_append_datum(column->builder, value, err);
    column->offsets[row + 1] = column->offsets[row] + (int32_t)value.length; /* BATCH_BYTES_MAX bounds the sum */
    if (!value.bytes)
        return st_append_null(column->builder, err);
    PF_TRY(pf_spill_buffer_append(&column->data, value.bytes, value.length, err));
    return st_append_bool(column->builder, true, err);
}

static sluice_status view_column(new_column *column, st_type type, st_column *ret_view, sluice_error *err)
{
    st_builder_view(column->builder, ret_view);
    if (!column->offsets)
        return SLUICE_OK;
    ret_view->type = type;
    ret_view->values = NULL;
    ret_view->offsets = column->offsets;
    return pf_spill_buffer_read(&column->data, &ret_view->data, err);
}

/* Sets the views of the columns that change, and clears the others. */
static sluice_status build_columns(borrowing *b, sluice_error *err)
{
    wk_overlay *overlay = &b->overlay;

    for (uint32_t i = 0; i < b->type->property_count; i++) {
        b->views[i] = (st_column){0};
        if (!b->column_changes[i])
            continue;
        st_builder_truncate(b->columns[i].builder, 0);
        pf_spill_buffer_free(&b->columns[i].data);
        b->columns[i].data.limit = (size_t)pf_memory_part(VALUES_PART, 0, UINT32_MAX) / overlay->given.count;
    }
    for (uint64_t row = 0; row < overlay->rows; row++) {
        bool changes = b->row_changes[b->first + row];
        if (row % WK_OVERLAY_AHEAD == 0)
            wk_overlay_prefetch(overlay, b->request->updates + b->first + row, overlay->rows - row);
        if (changes)
            PF_TRY(wk_overlay_update(overlay, row, b->request->updates[b->first + row], &changes, err));
        for (size_t k = 0; k < overlay->given.count; k++) {
            const uint32_t i = overlay->given.items[k];
            const wk_overlay_column *from = &overlay->columns[i];
            if (b->column_changes[i])
                PF_TRY(append_value(&b->columns[i], row, changes ? from->value : wk_overlay_cell(&from->stored, row),
                                    err));
        }
    }
    for (uint32_t i = 0; i < b->type->property_count; i++)
        if (b->column_changes[i])
            PF_TRY(view_column(&b->columns[i], b->type->properties[i].type, &b->views[i], err));
    return SLUICE_OK;
}

/* The same for a numeric overlay. */
static sluice_status build_numbers(borrowing *b, sluice_error *err)
{
    PF_TRY(wk_overlay_update_batch(&b->overlay, b->request->updates + b->first, b->row_changes + b->first, err));
    for (uint32_t i = 0; i < b->type->property_count; i++)
        b->views[i] = b->column_changes[i] ? b->overlay.columns[i].updated : (st_column){0};
    return SLUICE_OK;
}

/* Sets the view of a column that may be borrowed. */
static sluice_status need_column(borrowing *b, uint32_t column, sluice_error *err)
{
    if (b->views[column].length > 0)
        return SLUICE_OK;
    PF_TRY(wk_overlay_read_column(&b->overlay, column, err));
    b->views[column] = b->overlay.columns[column].stored;
    return SLUICE_OK;
}

static sluice_status check_row_sizes(borrowing *b, sluice_error *err)
{
    bool may_grow = false;

    for (uint32_t i = 0; i < b->type->property_count; i++)
        may_grow |= b->columns[i].offsets != NULL;
    if (!may_grow || !wk_sink_limits_rows())
        return SLUICE_OK;
    for (uint32_t i = 0; i < b->type->property_count; i++)
        if (st_type_has_offsets(b->type->properties[i].type))
            PF_TRY(need_column(b, i, err));
    return wk_sink_check_sizes(b->type, b->views, b->type->property_count, b->overlay.rows, b->row_changes + b->first,
                               err);
}

/* ---- ids and commits ---- */

/* *ret_values is NULL if the list gives the source's ids and commit. */
static sluice_status read_hidden(borrowing *b, const char *name, st_type type, const void **ret_values,
                                 sluice_error *err)
{
    const int at = st_fragment_find_name(b->overlay.fragment, name);
    st_column column = {0};

    *ret_values = NULL;
    if (!b->source->fragment.explicit_ids)
        return SLUICE_OK;
    if (at >= 0)
        PF_TRY(st_fragment_column(b->overlay.fragment, b->overlay.batch, (uint32_t)at, &column, err));
    if (at < 0 || column.type != type || column.nulls > 0)
        return pf_fail(err, SLUICE_CORRUPT, "a fragment of table %" PRIu64 " lacks the column %s", b->type->table,
                       name);
    *ret_values = column.values;
    return SLUICE_OK;
}

static sluice_status fill_commits(borrowing *b, sluice_error *err)
{
    const void *values = NULL;

    PF_TRY(read_hidden(b, ST_FRAGMENT_COMMIT, ST_COMMIT_ID, &values, err));
    const pf_id *stored = values;
    memset(b->commits, 0, b->overlay.rows * sizeof *b->commits);
    for (uint64_t row = 0; row < b->overlay.rows; row++)
        if (!b->row_changes[b->first + row])
            b->commits[row] = stored && !pf_id_is_nil(&stored[row]) ? stored[row] : b->source->commit;
    return SLUICE_OK;
}

static sluice_status note_gone_rows(borrowing *b, sluice_error *err)
{
    const void *ids = NULL;

    PF_TRY(read_hidden(b, ST_FRAGMENT_ROW_ID, ST_ROW_ID, &ids, err));
    PF_TRY(add_changed_rows(b, b->source->first_row, ids, b->gone->ids, err));
    return b->type->unique_count > 0
               ? add_changed_rows(b, wk_row_code(b->request->source, 0), NULL, b->gone->places, err)
               : SLUICE_OK;
}

/* ---- runs ---- */

/* A run is written if its values change, or if the source has none to lend. */
static sluice_status open_run(borrowing *b, new_run *run, sluice_error *err)
{
    const wk_run_plan *plan = run->plan;
    const wk_spool *spool = b->request->staged->spool;
    st_run *lent = NULL;
    bool changes = false;

    for (uint32_t i = 0; i < plan->count; i++) {
        changes |= b->column_changes[plan->columns[i]];
        run->specs[i] = b->overlay.upsert.specs[plan->columns[i]];
    }
    const unsigned probed = b->reader->probed;
    if (!changes)
        PF_TRY(st_table_reader_run(b->reader, b->request->source, plan->use, plan->unique, &lent, err));
    b->reader->probed = probed; /* no value was sought, so the write has no read to declare */
    if (lent)
        return SLUICE_OK;
    wk_sink_setup setup = {.volume = spool->volume,
                           .schema = b->request->schema,
                           .type = b->type,
                           .specs = run->specs,
                           .count = plan->count,
                           .number = b->number,
                           .spool = spool,
                           .expected = b->source->fragment.rows,
                           .only_run = plan};
    (void)snprintf(setup.prefix, sizeof setup.prefix, "%s", b->request->prefix);
    return wk_sink_open(&setup, &run->sink, err);
}

/* Which values of a unique tuple the batch gives up, and which it takes. */
static sluice_status note_tuples(borrowing *b, const wk_run_plan *plan, sluice_error *err)
{
    const size_t tuple = (size_t)(st_type_find_unique(b->type, plan->unique) - b->type->uniques);
    const st_column *old[ST_KEY_LEAVES_MAX], *new[ST_KEY_LEAVES_MAX];

    for (uint32_t i = 0; i < plan->count; i++) {
        old[i] = &b->overlay.columns[plan->columns[i]].stored;
        new[i] = &b->views[plan->columns[i]];
    }
    for (uint64_t row = 0; row < b->overlay.rows; row++) {
        bool same = true;
        for (uint32_t i = 0; same && i < plan->count; i++)
            same = st_value_same(old[i], row, new[i], row);
        if (!same && !st_key_has_null(old, plan->count, row))
            PF_TRY(wk_hashes_add(&b->gone->freed[tuple], st_key_hash_row(old, plan->count, row), err));
        if (!same && !st_key_has_null(new, plan->count, row))
            PF_TRY(wk_hashes_add(&b->gone->set[tuple], st_key_hash_row(new, plan->count, row), err));
    }
    return SLUICE_OK;
}

static sluice_status extend_run(borrowing *b, const new_run *run, sluice_error *err)
{
    st_column members[ST_KEY_LEAVES_MAX];

    for (uint32_t i = 0; i < run->plan->count; i++) {
        PF_TRY(need_column(b, run->plan->columns[i], err));
        members[i] = b->views[run->plan->columns[i]];
    }
    PF_TRY(wk_sink_write(run->sink, members, b->overlay.rows, err));
    return run->plan->use == ST_RUN_UNIQUE ? note_tuples(b, run->plan, err) : SLUICE_OK;
}

/* Gives the fragment exactly the runs of its type, as a sink would. */
static sluice_status finish_runs(borrowing *b, st_edit_add *add, sluice_error *err)
{
    PF_TRY(PF_RESIZE(add->runs, (size_t)b->plan_count + 1, err));
    add->run_count = 0;
    for (const new_run *run = b->runs; run < b->runs + b->plan_count; run++) {
        st_edit_add written = {0};
        const sluice_status status = run->sink ? wk_sink_finish(run->sink, &written, err) : SLUICE_OK;
        const st_run_ref *named = st_named_run(run->sink ? &written : b->source, run->plan->use, run->plan->unique);
        if (status == SLUICE_OK) {
            PF_ALWAYS(named);
            add->runs[add->run_count++] = *named;
        }
        free(written.runs);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

/* ---- the file ---- */

/* Takes the first of the task's names that no earlier try has taken. */
static sluice_status create_file(borrowing *b, wk_staged *thin, sluice_error *err)
{
    char name[sizeof thin->add.fragment.name];

    PF_TRY(PF_FAILPOINT(LOAD_BEFORE_FRAGMENT, err));
    for (; thin->tries < WK_SINK_NAMES; thin->tries++) {
        b->number = b->request->number + thin->tries;
        const int length = snprintf(name, sizeof name, "%s%" PRIu64 ".arrow", b->request->prefix, b->number);
        PF_ALWAYS(length > 0 && (size_t)length < sizeof name);
        const sluice_status status = st_thin_create(b->writer, name, b->commits != NULL, err);
        if (status != SLUICE_ALREADY_EXISTS)
            return status;
        pf_error_clear(err);
        PF_TRY(plan_file(b, err));
    }
    return pf_fail(err, SLUICE_INTERNAL, "a fragment was tried %u times without success", WK_SINK_NAMES);
}

static sluice_status write_batch(borrowing *b, uint32_t batch, sluice_error *err)
{
    PF_TRY(wk_overlay_read_batch(&b->overlay, batch, err));
    b->overlay.cells = b->request->cells;
    b->overlay.first_place = wk_row_code(b->request->source, b->first);
    PF_TRY(b->overlay.is_numeric ? build_numbers(b, err) : build_columns(b, err));
    PF_TRY(check_row_sizes(b, err));
    if (b->commits)
        PF_TRY(fill_commits(b, err));
    PF_TRY(st_thin_write(b->writer, b->views, b->commits, err));
    for (uint32_t i = 0; i < b->plan_count; i++)
        if (b->runs[i].sink)
            PF_TRY(extend_run(b, &b->runs[i], err));
    return note_gone_rows(b, err);
}

static sluice_status write_thin(borrowing *b, wk_staged *thin, sluice_error *err)
{
    PF_TRY(open_columns(b, err));
    PF_TRY(create_file(b, thin, err));
    PF_TRY(wk_run_plans(b->type, &b->plans, &b->plan_count, err));
    PF_TRY(PF_NEW(b->runs, b->plan_count, err));
    for (uint32_t i = 0; i < b->plan_count; i++) {
        b->runs[i].plan = &b->plans[i];
        PF_TRY(open_run(b, &b->runs[i], err));
    }
    /* Now, since writing completes each row again, which would count it twice. */
    PF_TRY(wk_emptied_add(&b->gone->emptied, st_bytes_of(&b->overlay.upsert.emptied.entries), err));
    b->first = 0;
    for (uint32_t batch = 0; batch < st_fragment_batches(b->overlay.fragment); batch++, b->first += b->overlay.rows)
        PF_TRY(write_batch(b, batch, err));
    PF_TRY(PF_FAILPOINT(LOAD_AFTER_FRAGMENT_WRITE, err));
    PF_TRY(st_thin_finish(b->writer, &thin->add, err));
    PF_TRY(PF_FAILPOINT(LOAD_AFTER_THIN_FRAGMENT, err));
    PF_TRY(finish_runs(b, &thin->add, err));
    for (uint32_t i = 0; i < b->type->property_count; i++)
        b->gone->changed[i / 64] |= (uint64_t)b->column_changes[i] << i % 64;
    return PF_FAILPOINT(LOAD_AFTER_FRAGMENT_SYNC, err);
}

static void close_all(borrowing *b)
{
    for (uint32_t i = 0; b->columns && i < b->type->property_count; i++) {
        st_column_builder_free(b->columns[i].builder);
        pf_spill_buffer_free(&b->columns[i].data);
        free(b->columns[i].offsets);
    }
    for (uint32_t i = 0; b->runs && i < b->plan_count; i++)
        wk_sink_close(b->runs[i].sink);
    st_thin_free(b->writer);
    wk_overlay_close(&b->overlay);
    wk_row_array_free(&b->row_flags);
    free(b->column_changes);
    free(b->sizes);
    free(b->columns);
    free(b->views);
    free(b->commits);
    free(b->numbers);
    free(b->plans);
    free(b->runs);
}

sluice_status wk_borrow_update(const wk_borrow *request, st_row_set *changed, wk_gone *gone, wk_staged *ret_thin,
                               sluice_error *err)
{
    borrowing b = {.request = request, .type = request->staged->type, .gone = gone};
    const wk_match like = {request->staged->spool, .schema = request->schema, .type = b.type, .base = request->base};
    bool borrows = false;
    sluice_status status;

    *ret_thin = (wk_staged){.table = b.type->table, .updates = true};
    PF_TRY(st_table_reader_get(request->base, b.type->table, &b.reader, err));
    PF_ASSERT(request->source < b.reader->list.count && st_row_set_count(changed) == 0);
    b.source = &b.reader->list.fragments[request->source];
    PF_GOTO(
        status, done,
        wk_overlay_open(&b.overlay, &like, request->keep, &b.source->fragment, request->staged, request->updates, err));
    PF_GOTO(status, done, compare(&b, changed, err));
    PF_GOTO(status, done, decide(&b, &borrows, err));
    if (borrows)
        status = write_thin(&b, ret_thin, err);
done:
    close_all(&b);
    return status;
}

sluice_status wk_borrow_put_order(const wk_borrow *request, const char *name, wk_staged *thin, sluice_error *err)
{
    (void)snprintf(thin->order, sizeof thin->order, "%s", name);
    return wk_spool_put(request->staged->spool, name, request->updates,
                        thin->add.fragment.rows * sizeof *request->updates, NULL, err);
}
