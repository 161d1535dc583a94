/* See condition.h. Only the compared columns are read, and the whole row where a null may hide a spilled value. */
#include "worker/load/condition.h"

#include "store/arrow/bits.h"
#include "store/labels/element_text.h"
#include "store/read/row_cursor.h"
#include "store/schema/equality.h"
#include "store/schema/points.h"
#include "store/schema/row_properties.h"
#include "worker/ingest/rows.h"

typedef struct comparison {
    const wk_complete *request;
    st_table_reader *reader;
    st_fragment *staged;
    uint32_t endpoints; /* columns before the first property */
    size_t stride;
    pf_buffer absent; /* `stride` bytes for each row of the slice; empty: the records are complete */
    pf_buffer given, stored;
    uint64_t row_bytes;
} comparison;

static sluice_status refuse_missing_value(const st_type_def *type, const char *name, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_USAGE, "the input lacks a property of --if-same",
                          "a row of %s lacks %s, which --if-same compares", type->name, name);
    pf_hint(err, "give each row the value that it had when you read it");
    return SLUICE_USAGE;
}

static sluice_status compare_spilled(comparison *state, uint64_t place, const char *name, const st_column *given,
                                     uint64_t row, bool *ret_same, sluice_error *err)
{
    const st_datum value = st_column_is_null(given, row) ? ((st_datum){0}) : st_column_datum(given, row);
    const bool has_points = st_schema_has_points(state->reader->schema);
    st_properties stored = st_properties_of(state->request->type);
    st_row_cursor cursor = {.reader = state->reader};
    sluice_status status;

    PF_GOTO(status, done, st_row_cursor_load(&cursor, place, err));
    PF_GOTO(status, done, st_properties_read(&stored, cursor.columns, cursor.row, err));
    state->given.length = state->stored.length = 0;
    PF_GOTO(status, done, st_canonical_node(st_properties_find(&stored, name).member, has_points, &state->stored, err));
    PF_GOTO(status, done, st_canonical_input(given->type, value, has_points, &state->given, err));
    *ret_same = st_canonical_equal(st_bytes_of(&state->given), st_bytes_of(&state->stored));
done:
    st_properties_free(&stored);
    free(cursor.columns);
    return status;
}

static sluice_status compare_row(comparison *state, uint32_t property, const st_column *given, uint64_t row,
                                 uint64_t *place, sluice_error *err)
{
    const st_type_def *type = state->request->type;
    const st_element element = {state->reader, *place};
    st_column stored;
    uint64_t stored_row;

    PF_TRY(st_element_column(element, state->endpoints + property, &stored, &stored_row, err));
    bool is_same = st_value_same(given, row, &stored, stored_row);
    if (st_column_is_null(&stored, stored_row) && st_type_spills(type))
        PF_TRY(compare_spilled(state, *place, type->properties[property].name, given, row, &is_same, err));
    st_reader_limit_unpacked(state->reader, (uint32_t)(*place >> 32), &state->row_bytes);
    if (!is_same)
        *place = WK_COMPLETE_PASSED;
    return SLUICE_OK;
}

static sluice_status compare_property(comparison *state, const char *name, uint64_t *places, sluice_error *err)
{
    const wk_complete *request = state->request;
    const int property = st_visible_property(request->type, name);
    st_column given = {0};

    if (property < 0)
        return pf_fail_private(err, SLUICE_USAGE, "--if-same names a property without a column",
                               "--if-same: type %s has no column %s", request->type->name, name);
    const int column = st_fragment_find_property(state->staged, request->type->properties[property].id);
    for (uint64_t i = 0, row = 0; i < request->high - request->low; i++, row++) {
        if (column < 0 || (state->absent.length > 0 &&
                           st_bit(state->absent.data + i * state->stride, state->endpoints + (uint32_t)property)))
            return refuse_missing_value(request->type, name, err);
        if (row == given.length) {
            uint32_t batch;
            st_fragment_drop_unpacked(state->staged);
            st_fragment_locate(state->staged, request->low + i, &batch, &row);
            PF_TRY(st_fragment_column(state->staged, batch, (uint32_t)column, &given, err));
        }
        if (places[i] < WK_COMPLETE_PASSED)
            PF_TRY(compare_row(state, (uint32_t)property, &given, row, &places[i], err));
        else
            places[i] = WK_COMPLETE_PASSED;
    }
    return SLUICE_OK;
}

/* What follows the colon may also be an alias (store/labels/source.h). */
static sluice_status require_label(comparison *state, const char *name, uint64_t *places, sluice_error *err)
{
    const wk_complete *request = state->request;
    st_source *source = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(st_source_find(st_snapshot_view(request->base)->schema, name, ST_WANT_NODES, &source, err));
    const bool is_label = source != NULL;
    st_source_close(source);
    PF_TRY(st_source_open(request->base, is_label ? name : name + 1, ST_WANT_NODES, &source, err));
    for (uint64_t i = 0; i < request->high - request->low; i++) {
        bool has_label = false;
        if (places[i] < WK_COMPLETE_PASSED) {
            PF_GOTO(status, done, st_source_has_row(source, request->type, places[i], &has_label, err));
            st_reader_limit_unpacked(state->reader, (uint32_t)(places[i] >> 32), &state->row_bytes);
        }
        if (!has_label)
            places[i] = WK_COMPLETE_PASSED;
    }
done:
    st_source_close(source);
    return status;
}

sluice_status wk_condition_apply(const wk_complete *request, sluice_error *err)
{
    const st_type_def *type = request->type;
    const uint64_t rows = request->high - request->low;
    comparison state = {.request = request, .endpoints = type->edge ? 2 : 0};
    sluice_status status;

    if (request->if_same_count == 0 || rows == 0)
        return SLUICE_OK;
    PF_ASSERT(request->places && !request->all_new);
    state.stride = wk_rows_absent_stride(state.endpoints + type->property_count);
    PF_TRY(st_table_reader_get(request->base, type->table, &state.reader, err));
    PF_GOTO(status, done,
            wk_fragment_open(request->spool, type->table, &request->staged->add.fragment, &state.staged, err));
    if (request->absent)
        PF_GOTO(status, done,
                wk_spool_get_range(request->spool, request->absent, request->low * state.stride, rows * state.stride,
                                   &state.absent, err));
    for (uint32_t i = 0; i < request->if_same_count; i++) {
        const char *name = request->if_same[i];
        PF_GOTO(status, done, (name[0] == ':' ? require_label : compare_property)(&state, name, request->places, err));
    }
done:
    st_fragment_close(state.staged);
    pf_buffer_free(&state.absent);
    pf_buffer_free(&state.given);
    pf_buffer_free(&state.stored);
    return status;
}
