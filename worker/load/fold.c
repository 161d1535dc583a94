/* See fold.h. A first pass only finds out whether any row gains a property, which rows with the same columns never do. */
#include "worker/load/fold.h"

#include "platform/volume/mappings.h"
#include "store/arrow/bits.h"
#include "store/schema/equality.h"
#include "worker/load/events.h"
#include "worker/load/upsert.h"

typedef struct cell {
    const st_column *column;
    uint64_t row;
} cell;

typedef struct folding {
    const wk_fold *request;
    wk_upsert layout;
    wk_upsert_output out; /* without a sink in the first pass */
    pf_buffer all_absent;
    wk_event_array events;
    bool gains;
    uint64_t conflict;
    /* The folded row: */
    cell *cells;
    uint8_t absent[WK_ABSENT_BYTES];
    st_extra members;
    pf_buffer text, next_text; /* of the members */
    st_properties earlier;
} folding;

/* ---- one row ---- */

static sluice_status read_row(const folding *f, uint64_t code, wk_staged_row *ret_row, sluice_error *err)
{
    PF_TRY(wk_staged_rows_open(f->request->rows, (uint32_t)(code >> 32), err));
    *ret_row = wk_staged_rows_get(f->request->rows, code);
    PF_ASSERT(ret_row->absent);
    return SLUICE_OK;
}

static sluice_status set_members(folding *f, st_datum text, sluice_error *err)
{
    st_tree_free(f->members.tree);
    f->members = (st_extra){0};
    f->text.length = 0;
    PF_TRY(pf_buffer_append(&f->text, text.bytes, text.length, err));
    return st_extra_parse(st_bytes_of(&f->text), &f->members, err);
}

static sluice_status begin_row(folding *f, uint64_t position, sluice_error *err)
{
    const int holder = f->earlier.extra_column;
    wk_staged_row last;

    PF_TRY(read_row(f, wk_row_code(f->request->item, position), &last, err));
    memcpy(f->absent, last.absent, f->layout.stride);
    for (uint32_t i = 0; i < f->layout.count; i++)
        f->cells[i] = (cell){&last.columns[i], last.row};
    if (holder < 0 || st_column_is_null(&last.columns[holder], last.row))
        return set_members(f, (st_datum){"", 0}, err);
    return set_members(f, st_column_datum(&last.columns[holder], last.row), err);
}

static void note_conflict(folding *f, uint64_t position)
{
    if (position < f->conflict)
        f->conflict = position;
}

/* Lists the members of the folded row in next_text. A cell of `_extra` that is given replaces all earlier ones. It is stored as it
 * is, so it must have no null member. */
static sluice_status fold_members(folding *f, uint64_t position, bool gives_cell, sluice_error *err)
{
    const wk_given later = {f->absent, .members = &f->members};
    const bool is_replaced = !st_bit(f->absent, (uint64_t)f->earlier.extra_column);

    f->next_text.length = 0;
    for (const st_node *pair[2] = {0}; st_extra_next_pair(&f->earlier.extra, &f->members, pair);) {
        const st_node *member = pair[1];
        bool is_same = true;
        if (pair[0] && pair[1])
            PF_TRY(st_extra_same(pair[0], pair[1], &is_same, err));
        if (!is_same)
            note_conflict(f, position);
        if (!member && !is_replaced) {
            const st_named property = st_properties_member(&f->earlier, pair[0]);
            member = wk_gives(&later, &property) ? NULL : pair[0];
            f->gains |= member != NULL;
        }
        if (member && !(gives_cell && member->kind == ST_NODE_NULL))
            PF_TRY(st_extra_put(&f->next_text, member, err));
    }
    return SLUICE_OK;
}

static void fold_column(folding *f, uint64_t position, uint32_t column, const wk_staged_row *earlier)
{
    const st_named property = st_properties_column(&f->earlier, column);
    const cell given = {&earlier->columns[column], earlier->row}, *later = &f->cells[column];

    if (!wk_gives(&(wk_given){f->absent, .members = &f->members}, &property)) {
        f->cells[column] = given;
        f->absent[column / 8] &= (uint8_t)~(1u << column % 8);
        f->gains = true;
    } else if (property.name[0] != '_' && !st_value_same(given.column, given.row, later->column, later->row)) {
        note_conflict(f, position);
    }
}

static sluice_status fold_earlier(folding *f, const wk_event *event, sluice_error *err)
{
    const int holder = f->earlier.extra_column;
    wk_staged_row earlier;

    PF_TRY(read_row(f, wk_row_code(event->other_item, event->other_position), &earlier, err));
    PF_TRY(st_properties_read(&f->earlier, earlier.columns, earlier.row, err));
    if (holder >= 0)
        PF_TRY(fold_members(f, event->position, !st_bit(earlier.absent, (uint64_t)holder), err));
    for (uint32_t i = f->layout.endpoints; i < f->layout.count; i++)
        if (!st_bit(earlier.absent, i) && !st_type_key_has(f->earlier.type, i - f->layout.endpoints))
            fold_column(f, event->position, i, &earlier);
    return holder >= 0 ? set_members(f, st_bytes_of(&f->next_text), err) : SLUICE_OK;
}

static sluice_status write_row(folding *f, sluice_error *err)
{
    for (uint32_t i = 0; i < f->layout.count; i++)
        if ((int)i == f->earlier.extra_column)
            PF_TRY(wk_upsert_append_text(&f->out, i, &f->text, err));
        else
            PF_TRY(wk_upsert_append(&f->out, i, f->cells[i].column, f->cells[i].row, err));
    PF_TRY(pf_buffer_append(&f->all_absent, f->absent, f->layout.stride, err));
    return wk_upsert_keep_row(&f->out, err);
}

/* ---- the chunk ---- */

/* By position, and then the latest earlier row first. */
static int compare_events(const void *left, const void *right)
{
    const wk_event *a = left, *b = right;

    if (a->position != b->position)
        return a->position < b->position ? -1 : 1;
    const uint64_t row_of_a = wk_row_code(a->other_item, a->other_position);
    const uint64_t row_of_b = wk_row_code(b->other_item, b->other_position);
    return pf_compare_u64(&row_of_b, &row_of_a);
}

static sluice_status fold_slice(folding *f, uint64_t low, uint64_t high, sluice_error *err)
{
    const wk_fold *request = f->request;
    bool found = false;
    size_t next = 0;

    f->events.count = 0;
    PF_TRY(wk_events_find(request->chunk.spool, request->list, request->item, low, high, &f->events, &found, err));
    if (!found)
        return pf_fail(err, SLUICE_INTERNAL, "the list %s of the load is missing", request->list);
    PF_ARRAY_SORT(&f->events, compare_events);
    for (uint64_t position = low; position < high; position++) {
        const bool is_repeated = next < f->events.count && f->events.items[next].position == position;
        if (!is_repeated && !f->out.sink)
            continue;
        if (position % WK_STAGED_STEP == 0 && pf_mappings_over_budget())
            wk_staged_rows_release(request->rows);
        PF_TRY(begin_row(f, position, err));
        for (; next < f->events.count && f->events.items[next].position == position; next++)
            PF_TRY(fold_earlier(f, &f->events.items[next], err));
        if (f->out.sink)
            PF_TRY(write_row(f, err));
    }
    return SLUICE_OK;
}

static sluice_status fold_slices(folding *f, sluice_error *err)
{
    const uint64_t rows = f->request->chunk.staged->add.fragment.rows, slice = f->request->slice;

    for (uint64_t low = 0; low < rows; low += slice)
        PF_TRY(fold_slice(f, low, rows - low > slice ? low + slice : rows, err));
    return SLUICE_OK;
}

/* As in a staged chunk, a null stands for a required value that a record lacks. */
static sluice_status open_output(folding *f, sluice_error *err)
{
    const wk_fold *request = f->request;
    const uint64_t rows = request->chunk.staged->add.fragment.rows;
    wk_sink_setup setup = {.count = f->layout.count, .number = request->number, .expected = rows};
    uint8_t lacked[WK_ABSENT_BYTES];

    PF_TRY(wk_absent_columns(request->chunk.spool, request->rows->chunks.items[request->item].absent_name,
                             f->layout.count, 0, rows, true, lacked, err));
    for (uint32_t i = f->layout.endpoints; i < f->layout.count; i++)
        f->layout.specs[i].nullable |= st_bit(lacked, i);
    setup.compression = request->compression;
    return wk_upsert_output_open(&f->out, &f->layout, request->prefix, &setup, err);
}

static sluice_status fold_chunk(folding *f, st_edit_add *ret_add, sluice_error *err)
{
    const wk_fold *request = f->request;

    PF_TRY(wk_upsert_open(&f->layout, &request->chunk, err));
    PF_TRY(PF_NEW(f->cells, f->layout.count, err));
    PF_TRY(fold_slices(f, err));
    if (!f->gains)
        return SLUICE_OK;
    PF_TRY(open_output(f, err));
    PF_TRY(fold_slices(f, err));
    PF_TRY(wk_upsert_flush(&f->out, err));
    PF_TRY(wk_spool_put(request->chunk.spool, request->absent, f->all_absent.data, f->all_absent.length, NULL, err));
    return wk_sink_finish(f->out.sink, ret_add, err);
}

sluice_status wk_fold_chunk(const wk_fold *request, st_edit_add *ret_add, uint64_t *ret_conflict, sluice_error *err)
{
    folding f = {.request = request, .conflict = WK_FOLD_NO_ROW, .earlier = st_properties_of(request->chunk.type)};

    *ret_add = (st_edit_add){0};
    const sluice_status status = fold_chunk(&f, ret_add, err);
    *ret_conflict = f.conflict;
    wk_upsert_output_close(&f.out);
    wk_upsert_close(&f.layout);
    st_properties_free(&f.earlier);
    st_tree_free(f.members.tree);
    pf_buffer_free(&f.all_absent);
    pf_buffer_free(&f.text);
    pf_buffer_free(&f.next_text);
    free(f.events.items);
    free(f.cells);
    return status;
}
