/*
 * The rows of a statement as a table, CSV, JSON Lines or Arrow.
 *
 * A value can be read only while its statement runs, and the rows of a write are printed after its commit. So an
 * encoder first turns each value into a cell: a header, then the bytes that the format needs.
 *
 * All formats stream. A column of Arrow has one type, so the first rows are held to choose it: values that share no
 * column type become json. A later value of another type is an error.
 */
#include "ops/cypher/statement.h"
#include "ops/output/rows.h"
#include "query/value/convert.h"
#include "query/value/point.h"

#define FETCH_BYTES ((size_t)64 << 10)
#define HELD_BYTES  ((size_t)64 << 20)
#define NULL_CELL   ((st_type)ST_KINDS)
#define EMPTY_LIST  (NULL_CELL + 1) /* fits every list type */

typedef struct cell {
    st_type type; /* in the text formats: ST_INT64 for any number, ST_STRING for the rest */
    uint32_t length;
} cell;

/* ---- encoding ---- */

typedef sluice_status cell_fn(qy_context *cx, qy_value value, st_type *type, pf_buffer *buffer);

static sluice_status json_cell(qy_context *cx, qy_value value, st_type *type, pf_buffer *buffer)
{
    (void)type;
    return qy_to_json(cx, value, QY_JSON_PLAIN, buffer);
}

static sluice_status csv_cell(qy_context *cx, qy_value value, st_type *type, pf_buffer *buffer)
{
    char text[ST_POINT_TEXT_MAX];
    if (value.kind == QY_POINT)
        return pf_buffer_append(buffer, text, st_point_format(qy_point_of(value), text), cx->err);
    if (value.kind == QY_BYTES)
        return st_datum_text(ST_BYTES, (st_datum){value.text, value.length}, buffer, cx->err);
    if (qy_has_kind(value, QY_CONTAINERS | QY_ENTITIES))
        return json_cell(cx, value, type, buffer);
    PF_TRY(qy_to_string(cx, value, &value));
    return pf_buffer_append(buffer, value.text, value.length, cx->err);
}

static sluice_status table_cell(qy_context *cx, qy_value value, st_type *type, pf_buffer *buffer)
{
    bool doubtful = value.kind == QY_STRING && (value.length == 0 || qy_order(value, qy_cstring("null")) == 0);
    if (doubtful)
        return json_cell(cx, value, type, buffer);
    return qy_has_kind(value, QY_CONTAINERS | QY_ENTITIES | QY_IS(QY_POINT)) ? qy_to_literal(cx, value, buffer)
                                                                             : csv_cell(cx, value, type, buffer);
}

static sluice_status arrow_cell(qy_context *cx, qy_value value, st_type *type, pf_buffer *buffer)
{
    st_datum_room room = {0};
    st_datum datum = {0};
    qy_fit fit = QY_FIT_NONE;
    sluice_status status = SLUICE_OK;
    if (value.kind == QY_LIST && value.length == 0) {
        *type = EMPTY_LIST;
        return SLUICE_OK;
    }
    if (value.kind == QY_DATETIME) /* as the same instant in UTC */
        *type = ST_TIMESTAMP;
    if (value.kind == QY_DATETIME || qy_column_type(value, type))
        status = qy_to_datum(cx, *type, value, &room, &datum, &fit);
    if (status == SLUICE_OK && fit >= QY_FIT_EQUAL) {
        status = pf_buffer_append(buffer, datum.bytes, datum.length, cx->err);
    } else if (status == SLUICE_OK) {
        *type = qy_has_kind(value, QY_TEMPORALS | QY_IS(QY_POINT)) ? ST_STRING : ST_JSON;
        status = (*type == ST_STRING ? csv_cell : json_cell)(cx, value, type, buffer);
    }
    pf_buffer_free(&room.buffer);
    return status;
}

static sluice_status encode_cells(cell_fn *encode, qy_context *cx, const qy_value *row, size_t count, pf_buffer *buffer)
{
    for (size_t i = 0; i < count; i++) {
        cell head = {row[i].kind == QY_NULL ? NULL_CELL : qy_has_kind(row[i], QY_NUMBERS) ? ST_INT64 : ST_STRING, 0};
        size_t start = buffer->length;
        PF_TRY(pf_buffer_append(buffer, &head, sizeof head, cx->err));
        if (row[i].kind != QY_NULL)
            PF_TRY(encode(cx, row[i], &head.type, buffer));
        if (buffer->length - start > QY_LENGTH_MAX)
            return pf_fail(cx->err, SLUICE_RESOURCE_LIMIT, "a value of the result is larger than 2 GiB");
        head.length = (uint32_t)(buffer->length - start - sizeof head);
        memcpy(buffer->data + start, &head, sizeof head);
    }
    return SLUICE_OK;
}

#define ENCODER(format)                                                                                                \
    static sluice_status format##_row(qy_context *cx, const qy_value *row, size_t count, pf_buffer *buffer)            \
    {                                                                                                                  \
        return encode_cells(format##_cell, cx, row, count, buffer);                                                    \
    }
ENCODER(table)
ENCODER(csv)
ENCODER(json)
ENCODER(arrow)

co_row_fn *op_query_encoder(uint64_t format)
{
    static co_row_fn *const encoders[] = {[OP_FORMAT_TABLE] = table_row,
                                          [OP_FORMAT_CSV] = csv_row,
                                          [OP_FORMAT_JSONL] = json_row,
                                          [OP_FORMAT_ARROW] = arrow_row};
    return encoders[format];
}

/* ---- printing ---- */

typedef struct printer {
    op_format format;
    op_call *call;
    const char *const *names;
    uint32_t count;
    pf_buffer cells, line;
    op_table table;
    op_csv csv;
    op_rows arrow;
    st_column_spec *specs;
    st_column_builder **builders;
} printer;

static st_type take_cell(const pf_buffer *cells, size_t *at, st_datum *ret_value)
{
    cell head;
    memcpy(&head, cells->data + *at, sizeof head);
    *ret_value = (st_datum){head.type == NULL_CELL ? NULL : cells->data + *at + sizeof head, head.length};
    *at += sizeof head + head.length;
    return head.type;
}

static sluice_status print_cell(printer *p, uint32_t column, st_type type, st_datum text, sluice_error *err)
{
    const st_datum shown = text.bytes ? text : (st_datum){"null", 4};
    const bool json = p->format == OP_FORMAT_JSONL;
    if (p->format == OP_FORMAT_TABLE) {
        if (type == ST_INT64 && !p->table.settled)
            op_table_right(&p->table, column);
        return op_table_cell(&p->table, shown.bytes, shown.length, err);
    }
    PF_TRY(pf_buffer_append_text(&p->line, column > 0 ? "," : json ? "{" : "", err));
    if (json) {
        st_json name;
        st_json_begin(&name, &p->line);
        st_json_name(&name, p->names[column]);
        PF_TRY(st_json_end(&name, false, err));
    }
    if (json || type == ST_INT64)
        PF_TRY(pf_buffer_append(&p->line, shown.bytes, shown.length, err));
    else if (text.bytes)
        PF_TRY(op_csv_cell(&p->csv, text.bytes, text.length, &p->line, err));
    if (column + 1 < p->count)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append_text(&p->line, json ? "}\n" : "\n", err));
    size_t length = p->line.length;
    p->line.length = 0;
    return pf_output_write(p->call->out, p->line.data, length, err);
}

static sluice_status print_text(printer *p, co_query_result *result, sluice_error *err)
{
    bool done = false;
    /* The header follows the first rows, so that most failures print nothing. */
    PF_TRY(co_query_fetch(result, FETCH_BYTES, &p->cells, &done, err));
    if (p->format == OP_FORMAT_TABLE)
        PF_TRY(op_table_begin(p->call->out, p->count, &p->table, err));
    for (uint32_t i = 0; i < p->count && p->format != OP_FORMAT_JSONL; i++)
        PF_TRY(print_cell(p, i, ST_STRING, (st_datum){p->names[i], strlen(p->names[i])}, err));
    for (;;) {
        for (size_t at = 0, column = 0; at < p->cells.length; column = (column + 1) % p->count) {
            st_datum text;
            st_type type = take_cell(&p->cells, &at, &text);
            PF_TRY(print_cell(p, (uint32_t)column, type, text, err));
        }
        if (done)
            break;
        p->cells.length = 0;
        PF_TRY(co_query_fetch(result, FETCH_BYTES, &p->cells, &done, err));
    }
    if (p->csv.has_formula)
        op_note(p->call, OP_FORMULA_WARNING);
    return p->format == OP_FORMAT_TABLE ? op_table_end(&p->table, err) : SLUICE_OK;
}

/* ---- Arrow ---- */

static st_type common_type(st_type a, st_type b)
{
    if (a == b || b == NULL_CELL || (b == EMPTY_LIST && st_type_kind(a) == ST_LIST))
        return a;
    return a == NULL_CELL || (a == EMPTY_LIST && st_type_kind(b) == ST_LIST) ? b : ST_JSON;
}

static sluice_status append_cell(printer *p, uint32_t column, st_type type, st_datum value, sluice_error *err)
{
    if (common_type(p->specs[column].type, type) != p->specs[column].type) {
        pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a value does not fit its Arrow column",
                        "column `%s` has a value of another type than in the first rows, which set its Arrow type",
                        p->names[column]);
        pf_hint(err, "give its values one type, with toFloat(), toString() or coalesce(), or use --format jsonl");
        return SLUICE_CONSTRAINT_TYPE;
    }
    if (value.bytes && p->specs[column].type == ST_JSON && type != ST_JSON) {
        p->line.length = 0;
        PF_TRY(st_datum_json(type == EMPTY_LIST ? ST_LIST_OF(ST_STRING) : type, value, &p->line, err));
        value = (st_datum){p->line.data, p->line.length};
    }
    return st_append_datum(p->builders[column], value, err);
}

/* By the rows that begin within `bytes`. */
static sluice_status choose_types(printer *p, size_t bytes, pf_arena *arena, sluice_error *err)
{
    st_datum value;
    for (uint32_t i = 0; i < p->count; i++) {
        p->specs[i] =
            (st_column_spec){pf_arena_copy(arena, p->names[i], strlen(p->names[i])), NULL_CELL, .nullable = true};
        if (!p->specs[i].name)
            return pf_fail_memory(err);
    }
    for (size_t at = 0, column = 0; at < p->cells.length && (at < bytes || column > 0);
         column = column + 1 < p->count ? column + 1 : 0)
        p->specs[column].type = common_type(p->specs[column].type, take_cell(&p->cells, &at, &value));
    for (uint32_t i = 0; i < p->count; i++) {
        st_type *type = &p->specs[i].type;
        *type = *type == NULL_CELL ? ST_STRING : *type == EMPTY_LIST ? ST_LIST_OF(ST_STRING) : *type;
        PF_TRY(st_column_builder_new(&p->specs[i], &p->builders[i], err));
    }
    return SLUICE_OK;
}

static sluice_status print_arrow(printer *p, co_query_result *result, pf_arena *arena, sluice_error *err)
{
    const st_column_spec **spec_list;
    const st_column **view_list;
    st_column *views;
    const uint64_t share = op_query_memory(p->call) / 16;
    const size_t held = share < HELD_BYTES ? (size_t)share : HELD_BYTES;
    /* On trial, a read that would stream gets all its rows at once. That must not change its types. */
    const bool tried = p->call->hosting && p->call->hosting->on_trial && !op_given(p->call, "transaction");
    bool done = false;
    PF_TRY(co_query_fetch(result, held, &p->cells, &done, err));
    PF_TRY(PF_ARENA_NEW(arena, p->specs, p->count, err));
    PF_TRY(PF_ARENA_NEW(arena, p->builders, p->count, err));
    PF_TRY(PF_ARENA_NEW(arena, spec_list, p->count, err));
    PF_TRY(PF_ARENA_NEW(arena, view_list, p->count, err));
    PF_TRY(PF_ARENA_NEW(arena, views, p->count, err));
    PF_TRY(choose_types(p, tried ? held : SIZE_MAX, arena, err));
    for (uint32_t i = 0; i < p->count; i++) {
        spec_list[i] = &p->specs[i];
        view_list[i] = &views[i];
    }
    PF_TRY(op_rows_begin(&p->arrow, OP_FORMAT_ARROW, p->call->out, spec_list, p->count, false, &p->csv, err));
    for (size_t at = 0, start = 0; at < p->cells.length;) {
        for (uint32_t i = 0; i < p->count; i++) {
            st_datum value;
            st_type type = take_cell(&p->cells, &at, &value);
            PF_TRY(append_cell(p, i, type, value, err));
        }
        if (at - start < FETCH_BYTES && at < p->cells.length)
            continue;
        for (uint32_t i = 0; i < p->count; i++)
            st_builder_view(p->builders[i], &views[i]);
        PF_TRY(op_rows_add_batch(&p->arrow, view_list, &(st_batch){.rows = views[0].length}, err));
        for (uint32_t i = 0; i < p->count; i++)
            st_builder_truncate(p->builders[i], 0);
        if (at == p->cells.length && !done) {
            at = p->cells.length = 0;
            PF_TRY(co_query_fetch(result, FETCH_BYTES, &p->cells, &done, err));
        }
        start = at;
    }
    return op_rows_end(&p->arrow, err);
}

sluice_status op_query_print(op_call *call, op_statement *statement, uint64_t format, sluice_error *err)
{
    const co_query_summary *summary = co_query_summary_of(statement->result);
    printer p = {.format = (op_format)format,
                 .call = call,
                 .names = summary->columns,
                 .count = (uint32_t)summary->column_count,
                 .csv.spreadsheet = op_given(call, "spreadsheet")};
    pf_arena arena = {0};
    sluice_status status;
    if (p.count == 0) /* a procedure without outputs runs only when it is read */
        status = co_query_fetch(statement->result, SIZE_MAX, &p.cells, &statement->done, err);
    else if (p.format == OP_FORMAT_ARROW)
        status = print_arrow(&p, statement->result, &arena, err);
    else
        status = print_text(&p, statement->result, err);
    op_rows_free(&p.arrow);
    for (uint32_t i = 0; p.builders && i < p.count; i++)
        st_column_builder_free(p.builders[i]);
    op_table_free(&p.table);
    pf_buffer_free(&p.cells);
    pf_buffer_free(&p.line);
    pf_arena_free(&arena);
    return status;
}
