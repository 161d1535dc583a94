/* See first_value.h. */
#include "store/labels/first_value.h"
#include "store/labels/rule_values.h"
#include "store/schema/grow.h"

typedef struct first_value {
    st_element row;
    pf_buffer json;
} first_value;

static sluice_status take_first(void *context, st_element row, st_datum value, sluice_error *err)
{
    first_value *first = context;

    PF_TRY(st_canonical_to_json(value, true, &first->json, err));
    first->row = row;
    return SLUICE_CANCELLED; /* ends the scan */
}

static st_type type_of_member(char first)
{
    if (first == '"')
        return ST_STRING;
    if (first == 't' || first == 'f')
        return ST_BOOL;
    return first == '[' || first == '{' ? ST_KINDS : ST_FLOAT64;
}

sluice_status st_find_first_value(st_snapshot *snapshot, const st_type_def *type, const st_scope *scope,
                                  const char *name, st_first_value *ret_first, sluice_error *err)
{
    const st_rule rule = {.kind = ST_RULE_UNIQUE, .scope = *scope, .properties = &name, .count = 1};
    const int at = st_type_find_property(type, name);
    st_row_cursor cursor = {0};
    first_value first = {0};

    PF_TRY(st_table_reader_get(snapshot, type->table, &cursor.reader, err));
    sluice_status status = st_rule_scan(&rule, cursor.reader, NULL, (st_watch){0}, take_first, &first, err);
    *ret_first = (st_first_value){first.row.reader != NULL, .type = ST_KINDS};
    if (ret_first->found) {
        status = st_row_cursor_load(&cursor, first.row.place, err);
        ret_first->in_column = status == SLUICE_OK && at >= 0 &&
                               !st_column_is_null(&cursor.columns[at + (type->edge ? 2 : 0)], cursor.row);
        ret_first->type = ret_first->in_column ? type->properties[at].type : type_of_member((char)first.json.data[0]);
    }
    st_row_cursor_close(&cursor);
    pf_buffer_free(&first.json);
    return status;
}

sluice_status st_column_is_provisional(st_snapshot *snapshot, uint64_t table, const char *name, bool also_vector,
                                       bool *ret_is, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    const st_type_def *type = st_schema_find_table(schema, table);
    const int at = type ? st_type_find_property(type, name) : -1;
    st_first_value first = {.found = true};

    if (at >= 0 &&
        (type->properties[at].type == ST_STRING || (also_vector && st_vector_length(type->properties[at].type))) &&
        st_property_is_inferred(&type->properties[at]) && st_property_may_retype(schema, type, (uint32_t)at, ST_STRING))
        PF_TRY(st_find_first_value(snapshot, type, &(st_scope){type->edge, .type = type->name}, name, &first, err));
    *ret_is = !first.found;
    return SLUICE_OK;
}

static sluice_status check_fragment_empty(st_table_reader *reader, uint32_t index, uint32_t column, bool *ret_is,
                                          sluice_error *err)
{
    st_fragment *fragment = NULL;
    uint64_t first = 0;

    PF_TRY(st_table_reader_fragment(reader, index, &fragment, err));
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment) && *ret_is; batch++) {
        const uint64_t rows = st_fragment_batch_rows(fragment, batch);
        st_column cells;
        PF_TRY(st_table_reader_column(reader, fragment, batch, column, &cells, err));
        for (uint64_t row = 0; row < rows && cells.nulls < cells.length && *ret_is; row++)
            *ret_is = st_column_is_null(&cells, row) || st_table_reader_row_is_dead(reader, index, first + row);
        first += rows;
    }
    return SLUICE_OK;
}

/* The newest fragments come first, since a column that is being filled has its values there. */
sluice_status st_column_is_empty(st_snapshot *snapshot, uint64_t table, uint32_t property, bool *ret_is,
                                 sluice_error *err)
{
    st_table_reader *reader = NULL;

    *ret_is = true;
    PF_TRY(st_table_reader_get(snapshot, table, &reader, err));
    for (uint32_t i = reader->list.count; *ret_is && i-- > 0;)
        PF_TRY(check_fragment_empty(reader, i, property + (reader->type->edge ? 2 : 0), ret_is, err));
    return SLUICE_OK;
}
