/*
 * Printing rows (see ops/output/rows.h), and the order of values.
 */
#include "ops/output/rows.h"
#include "platform/check.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool op_has_row_id(const st_type_def *type)
{
    return !type->edge && type->key_count == 0;
}

/* ---- headings ---- */

static uint32_t flat_columns(const op_rows *rows)
{
    uint32_t flat = rows->row_id;
    for (uint32_t i = 0; i < rows->count; i++)
        flat += rows->specs[i]->type == ST_STRUCT ? rows->specs[i]->child_count : 1;
    return flat;
}

/* Calls `each` with the flat name of every column that a table or CSV file has. */
typedef sluice_status name_fn(op_rows *rows, uint32_t column, const st_column_spec *spec, const char *name,
                              sluice_error *err);
static sluice_status each_flat_name(op_rows *rows, name_fn *each, sluice_error *err)
{
    static const st_column_spec row_id = {.type = ST_ROW_ID};
    uint32_t column = 0;
    if (rows->row_id)
        PF_TRY(each(rows, column++, &row_id, "_row_id", err));
    for (uint32_t i = 0; i < rows->count; i++) {
        const st_column_spec *spec = rows->specs[i];
        if (spec->type != ST_STRUCT) {
            PF_TRY(each(rows, column++, spec, spec->name, err));
            continue;
        }
        for (uint32_t k = 0; k < spec->child_count; k++) {
            pf_buffer name = {0};
            sluice_status status =
                pf_buffer_append_format(&name, err, "%s.%s%c", spec->name, spec->children[k].name, '\0');
            if (status == SLUICE_OK)
                status = each(rows, column++, &spec->children[k], (const char *)name.data, err);
            pf_buffer_free(&name);
            PF_TRY(status);
        }
    }
    return SLUICE_OK;
}

static sluice_status head_of_table(op_rows *rows, uint32_t column, const st_column_spec *spec, const char *name,
                                   sluice_error *err)
{
    if (st_type_is_number(spec->type))
        op_table_right(&rows->table, column);
    return op_table_text(&rows->table, name, err);
}

static sluice_status head_of_csv(op_rows *rows, uint32_t column, const st_column_spec *spec, const char *name,
                                 sluice_error *err)
{
    (void)spec;
    if (column > 0)
        PF_TRY(pf_buffer_append(&rows->line, ",", 1, err));
    return op_csv_cell(rows->csv, name, strlen(name), &rows->line, err);
}

static sluice_status print_line(op_rows *rows, sluice_error *err)
{
    PF_TRY(pf_buffer_append(&rows->line, "\n", 1, err));
    PF_TRY(pf_output_write(rows->out, rows->line.data, rows->line.length, err));
    rows->line.length = 0;
    return SLUICE_OK;
}

/* The names of a JSON object are the same in every row: encoded once. */
static sluice_status prepare_json_names(op_rows *rows, sluice_error *err)
{
    rows->name_ends = calloc((size_t)rows->count + 1, sizeof *rows->name_ends);
    if (!rows->name_ends)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i <= rows->count; i++) {
        const char *name = i == 0 ? "_row_id" : rows->specs[i - 1]->name;
        if (i > 0 || rows->row_id) {
            st_json json;
            if (rows->names.length > 0)
                PF_TRY(pf_buffer_append(&rows->names, ",", 1, err));
            st_json_begin(&json, &rows->names);
            st_json_text(&json, name);
            PF_TRY(st_json_end(&json, false, err));
            PF_TRY(pf_buffer_append(&rows->names, ":", 1, err));
        }
        rows->name_ends[i] = rows->names.length;
    }
    return SLUICE_OK;
}

/* Values of texts and bytes, but not the ends of edges. */
static void let_texts_be_cut(op_rows *rows)
{
    uint32_t column = rows->row_id;
    for (uint32_t i = 0; i < rows->count; i++) {
        st_type type = rows->specs[i]->type;
        const char *name = rows->specs[i]->name;
        const bool is_endpoint =
            rows->specs[i]->property == 0 && (strcmp(name, "from") == 0 || strcmp(name, "to") == 0);
        if (st_type_has_offsets(type) && !is_endpoint)
            op_table_may_cut(&rows->table, column);
        column += type == ST_STRUCT ? rows->specs[i]->child_count : 1;
    }
}

sluice_status op_rows_begin(op_rows *rows, op_format format, pf_output *out, const st_column_spec *const *specs,
                            uint32_t count, bool row_id, op_csv *csv, sluice_error *err)
{
    *rows = (op_rows){.format = format, .out = out, .specs = specs, .count = count, .row_id = row_id, .csv = csv};
    if (csv->spreadsheet && format != OP_FORMAT_CSV)
        return pf_fail(err, SLUICE_USAGE, "--spreadsheet needs --format csv");
    if (count > ST_SCHEMA_PROPERTIES_MAX + 2)
        return pf_fail(err, SLUICE_USAGE, "more columns than a type can have");
    switch (format) {
    case OP_FORMAT_TABLE:
        if (flat_columns(rows) == 0)
            return SLUICE_OK;
        PF_TRY(op_table_begin(out, flat_columns(rows), &rows->table, err));
        let_texts_be_cut(rows);
        return each_flat_name(rows, head_of_table, err);
    case OP_FORMAT_CSV:
        PF_TRY(each_flat_name(rows, head_of_csv, err));
        return print_line(rows, err);
    case OP_FORMAT_JSONL:
        return prepare_json_names(rows, err);
    case OP_FORMAT_ARROW:
    case OP_FORMAT_ARROW_FILE:
        return op_arrow_begin(out, format == OP_FORMAT_ARROW_FILE, specs, count, row_id, NULL, &rows->arrow, err);
    }
    return SLUICE_OK;
}

/* ---- rows ---- */

static sluice_status add_table_value(op_rows *rows, const st_column *column, uint64_t row, sluice_error *err)
{
    rows->line.length = 0;
    if (st_column_is_null(column, row))
        return op_table_text(&rows->table, "null", err);
    PF_TRY(st_value_text(column, row, &rows->line, err));
    bool doubtful = column->type == ST_STRING &&
                    (rows->line.length == 0 || (rows->line.length == 4 && memcmp(rows->line.data, "null", 4) == 0));
    if (!doubtful)
        return op_table_cell(&rows->table, rows->line.data, rows->line.length, err);
    char quoted[8];
    (void)snprintf(quoted, sizeof quoted, "\"%.*s\"", (int)rows->line.length, (const char *)rows->line.data);
    return op_table_text(&rows->table, quoted, err);
}

static sluice_status add_table_row(op_rows *rows, const st_column *const *columns, uint64_t row, uint64_t row_id,
                                   sluice_error *err)
{
    if (rows->row_id)
        PF_TRY(op_table_number(&rows->table, row_id, err));
    for (uint32_t i = 0; i < rows->count; i++) {
        if (columns[i]->type != ST_STRUCT)
            PF_TRY(add_table_value(rows, columns[i], row, err));
        else
            for (uint32_t k = 0; k < columns[i]->child_count; k++)
                PF_TRY(add_table_value(rows, &columns[i]->children[k], row, err));
    }
    return SLUICE_OK;
}

static sluice_status add_csv_value(op_rows *rows, const st_column *column, uint64_t row, bool first, sluice_error *err)
{
    if (rows->line.length == rows->line.capacity)
        PF_TRY(pf_buffer_reserve(&rows->line, 1, err));
    if (!first)
        rows->line.data[rows->line.length++] = ',';
    if (st_column_is_null(column, row))
        return SLUICE_OK;
    st_datum text = st_column_datum(column, row);
    if (!column->offsets)
        return st_datum_text(column->type, text, &rows->line, err);
    if (column->type != ST_STRING) {
        rows->cell.length = 0;
        PF_TRY(st_datum_text(column->type, text, &rows->cell, err));
        text = (st_datum){rows->cell.data, rows->cell.length};
    }
    return op_csv_cell(rows->csv, text.bytes, text.length, &rows->line, err);
}

static sluice_status add_csv_row(op_rows *rows, const st_column *const *columns, uint64_t row, uint64_t row_id,
                                 sluice_error *err)
{
    bool first = true;
    if (rows->row_id) {
        PF_TRY(pf_buffer_append_format(&rows->line, err, "%llu", (unsigned long long)row_id));
        first = false;
    }
    for (uint32_t i = 0; i < rows->count; i++) {
        uint32_t members = columns[i]->type == ST_STRUCT ? columns[i]->child_count : 0;
        if (members == 0)
            PF_TRY(add_csv_value(rows, columns[i], row, first, err));
        for (uint32_t k = 0; k < members; k++)
            PF_TRY(add_csv_value(rows, &columns[i]->children[k], row, first && k == 0, err));
        first = false;
    }
    return print_line(rows, err);
}

static sluice_status add_json_row(op_rows *rows, const st_column *const *columns, uint64_t row, uint64_t row_id,
                                  sluice_error *err)
{
    PF_TRY(pf_buffer_append(&rows->line, "{", 1, err));
    PF_TRY(pf_buffer_append(&rows->line, rows->names.data, rows->name_ends[0], err));
    if (rows->row_id)
        PF_TRY(pf_buffer_append_format(&rows->line, err, "%llu", (unsigned long long)row_id));
    for (uint32_t i = 0; i < rows->count; i++) {
        size_t start = rows->name_ends[i];
        PF_TRY(pf_buffer_append(&rows->line, rows->names.data + start, rows->name_ends[i + 1] - start, err));
        if (st_column_is_null(columns[i], row))
            PF_TRY(pf_buffer_append_text(&rows->line, "null", err));
        else
            PF_TRY(st_value_json(columns[i], row, &rows->line, err));
    }
    PF_TRY(pf_buffer_append(&rows->line, "}", 1, err));
    return print_line(rows, err);
}

sluice_status op_rows_add(op_rows *rows, const st_column *const *columns, uint64_t row, uint64_t row_id,
                          sluice_error *err)
{
    switch (rows->format) {
    case OP_FORMAT_TABLE:
        return add_table_row(rows, columns, row, row_id, err);
    case OP_FORMAT_CSV:
        return add_csv_row(rows, columns, row, row_id, err);
    case OP_FORMAT_JSONL:
        return add_json_row(rows, columns, row, row_id, err);
    case OP_FORMAT_ARROW:
    case OP_FORMAT_ARROW_FILE:
        return op_arrow_add(rows->arrow, columns, row, 1, &row_id, err);
    }
    return SLUICE_OK;
}

sluice_status op_rows_add_batch(op_rows *rows, const st_column *const *columns, const st_batch *batch,
                                sluice_error *err)
{
    if (rows->arrow)
        return op_arrow_add(rows->arrow, columns, 0, batch->rows, batch->row_ids, err);
    for (uint64_t row = 0; row < batch->rows; row++)
        PF_TRY(op_rows_add(rows, columns, row, rows->row_id ? batch->row_ids[row] : 0, err));
    return SLUICE_OK;
}

sluice_status op_rows_end(op_rows *rows, sluice_error *err)
{
    if (rows->arrow)
        return op_arrow_end(rows->arrow, err);
    return rows->format == OP_FORMAT_TABLE && rows->table.columns > 0 ? op_table_end(&rows->table, err) : SLUICE_OK;
}

void op_rows_free(op_rows *rows)
{
    op_table_free(&rows->table);
    pf_buffer_free(&rows->line);
    pf_buffer_free(&rows->cell);
    pf_buffer_free(&rows->names);
    free(rows->name_ends);
    op_arrow_free(rows->arrow);
    *rows = (op_rows){0};
}
