/*
 * Rows of a statement as Arrow columns (statement_columns.h).
 *
 * A column's type depends on all its values in the batch, so the rows first become cells. A cell is a qy_value: null,
 * a boolean, a number, a string, FLOATS for a list of one or more floats, or TAGGED for any other value. The bytes of the
 * last three follow it, unaligned, and its length counts them.
 * A read that streams encodes its values as cells. Rows that are held, or that a host has sent, are parsed.
 */
#include "ops/cypher/statement_columns.h"
#include "query/value/convert.h"
#include "store/arrow/c_stream.h"
#include "store/arrow/list.h"
#include "store/format/tokens.h"
#include "store/value/scalar.h"

#define BATCH_BYTES ((size_t)512 << 10) /* of cells, which should stay in the processor's cache */
#define TAGGED      QY_BYTES
#define FLOATS      QY_LIST
#define FIXED_KINDS (QY_IS(QY_NULL) | QY_IS(QY_BOOLEAN) | QY_NUMBERS)

/* ---- cells ---- */

static inline sluice_status put_cell(qy_value value, pf_buffer *cells, sluice_error *err)
{
    const size_t length = qy_has_kind(value, FIXED_KINDS) ? 0 : value.length;
    if (cells->capacity - cells->length < sizeof value + length)
        PF_TRY(pf_buffer_reserve(cells, sizeof value + length, err));
    memcpy(cells->data + cells->length, &value, sizeof value);
    if (length > 0)
        memcpy(cells->data + cells->length + sizeof value, value.text, length);
    cells->length += sizeof value + length;
    return SLUICE_OK;
}

/* Gives the null cell at `start` its kind, and the bytes that were appended after it. */
static sluice_status end_cell(qy_kind kind, size_t start, pf_buffer *cells, sluice_error *err)
{
    const size_t length = cells->length - start - sizeof(qy_value);
    if (length > QY_LENGTH_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a value of the result is larger than 2 GiB");
    const qy_value value = {.kind = (uint8_t)kind, .length = (uint32_t)length};
    memcpy(cells->data + start, &value, sizeof value);
    return SLUICE_OK;
}

static inline qy_value take_cell(const pf_buffer *cells, size_t *at)
{
    qy_value value;
    PF_ASSERT(*at + sizeof value <= cells->length);
    memcpy(&value, cells->data + *at, sizeof value);
    *at += sizeof value;
    if (!qy_has_kind(value, FIXED_KINDS)) {
        value.text = (const char *)cells->data + *at;
        *at += value.length;
    }
    return value;
}

static bool is_float_list(qy_value value)
{
    if (value.kind != QY_LIST)
        return false;
    for (uint32_t i = 0; i < value.length; i++)
        if (value.items[i].kind != QY_FLOAT)
            return false;
    return value.length > 0;
}

static sluice_status put_floats(qy_context *cx, qy_value list, pf_buffer *cells)
{
    PF_TRY(qy_visit(cx->graph, list, cx->err));
    PF_TRY(pf_buffer_reserve(cells, list.length * sizeof(double), cx->err));
    for (uint32_t i = 0; i < list.length; i++)
        memcpy(cells->data + cells->length + i * sizeof(double), &list.items[i].real, sizeof(double));
    cells->length += list.length * sizeof(double);
    return SLUICE_OK;
}

static sluice_status encode_row(qy_context *cx, const qy_value *row, size_t count, pf_buffer *cells)
{
    size_t i = 0;
    if (cells->capacity - cells->length >= count * sizeof *row) {
        for (uint8_t *to = cells->data + cells->length; i < count && qy_has_kind(row[i], FIXED_KINDS); i++)
            memcpy(to + i * sizeof *row, &row[i], sizeof *row);
        cells->length += i * sizeof *row;
    }
    for (; i < count; i++) {
        const size_t start = cells->length;
        if (qy_has_kind(row[i], FIXED_KINDS | QY_IS(QY_STRING))) {
            PF_TRY(put_cell(row[i], cells, cx->err));
            continue;
        }
        PF_TRY(put_cell(qy_null(), cells, cx->err));
        if (is_float_list(row[i])) {
            PF_TRY(put_floats(cx, row[i], cells));
            PF_TRY(end_cell(FLOATS, start, cells, cx->err));
        } else {
            PF_TRY(qy_to_json(cx, row[i], QY_JSON_TAGGED, cells));
            PF_TRY(end_cell(TAGGED, start, cells, cx->err));
        }
    }
    return SLUICE_OK;
}

/* ---- cells from text ---- */

/* The comma or bracket after a value, or `end`. The tokenizer would refuse U+0000 and deep nesting, which results have. */
static const char *skip_value(const char *at, const char *end)
{
    bool quoted = false;
    for (size_t depth = 0; at < end; at++) {
        if (*at == '"')
            quoted = !quoted;
        else if (quoted)
            at += *at == '\\' && at + 1 < end;
        else if (depth == 0 && (*at == ',' || *at == ']' || *at == '}'))
            break;
        else if (*at == '[' || *at == '{')
            depth++;
        else if (*at == ']' || *at == '}')
            depth--;
    }
    return at;
}

static bool parse_fixed(const st_token *token, qy_value *ret)
{
    if (token->kind != ST_TOKEN_NUMBER) {
        *ret = token->kind == ST_TOKEN_NULL ? qy_null() : qy_boolean(token->kind == ST_TOKEN_TRUE);
        return token->kind != ST_TOKEN_STRING;
    }
    size_t digits = 1; /* or a sign */
    while (digits < token->length && token->text[digits] >= '0' && token->text[digits] <= '9')
        digits++;
    *ret = digits == token->length ? qy_integer(0) : qy_float(0);
    return (ret->kind == QY_INTEGER ? st_parse_i64(token->text, token->length, &ret->integer)
                                    : st_parse_f64(token->text, token->length, &ret->real)) == ST_PARSE_OK;
}

static bool parse_nonfinite(const char *text, size_t length, qy_value *ret)
{
    static const char tag[] = "{\"$float\":\"";
    const size_t before = sizeof tag - 1, around = before + strlen("\"}");
    *ret = qy_float(0);
    return length > around && memcmp(text, tag, before) == 0 &&
           st_parse_f64(text + before, length - around, &ret->real) == ST_PARSE_OK;
}

/* Parses the value at *at, and moves past it. False unless it is null, a boolean or a number. */
static bool take_fixed(const char **at, const char *end, st_token *ret_token, qy_value *ret)
{
    const char *text = *at, *after = st_token_scalar(text, end, ret_token);
    if (after) {
        *at = after;
        return parse_fixed(ret_token, ret);
    }
    *ret_token = (st_token){.kind = ST_TOKEN_NULL};
    *at = skip_value(text, end);
    return parse_nonfinite(text, (size_t)(*at - text), ret);
}

/* If a list of one or more floats starts at *at, appends its cell and moves past it. Otherwise nothing changes. */
static sluice_status parse_floats(const char **at, const char *end, pf_buffer *cells, sluice_error *err)
{
    const size_t start = cells->length;
    const char *next = *at;
    st_token token;
    qy_value item;
    PF_ASSERT(*next == '[');
    PF_TRY(put_cell(qy_null(), cells, err));
    while (++next < end && take_fixed(&next, end, &token, &item) && item.kind == QY_FLOAT && next < end) {
        PF_TRY(pf_buffer_append(cells, &item.real, sizeof item.real, err));
        if (*next == ']') {
            *at = next + 1;
            return end_cell(FLOATS, start, cells, err);
        }
        if (*next != ',')
            break;
    }
    cells->length = start;
    return SLUICE_OK;
}

static sluice_status parse_cell(const char **at, const char *end, pf_buffer *cells, sluice_error *err)
{
    st_token token;
    qy_value value;
    const char *text = *at;
    if (*text == '[')
        PF_TRY(parse_floats(at, end, cells, err));
    if (*at > text)
        return SLUICE_OK;
    if (take_fixed(at, end, &token, &value))
        return put_cell(value, cells, err);
    const size_t start = cells->length, length = (size_t)(*at - text);
    const bool is_string = token.kind == ST_TOKEN_STRING;
    PF_TRY(put_cell(qy_null(), cells, err));
    PF_TRY(is_string ? st_token_decode(&token, cells, err) : pf_buffer_append(cells, text, length, err));
    return end_cell(is_string ? QY_STRING : TAGGED, start, cells, err);
}

static sluice_status parse_lines(const char *lines, size_t length, uint32_t count, pf_buffer *cells, sluice_error *err)
{
    for (size_t done = 0, line = 1; done < length; line++) {
        const char *at = lines + done, *end = memchr(at, '\n', length - done);
        bool valid = end && count > 0;
        for (uint32_t i = 0; valid && i < count; i++) {
            const char *value = at + 1;
            if (*at++ == (i == 0 ? '[' : ',') && at < end)
                PF_TRY(parse_cell(&at, end, cells, err));
            valid = at > value;
        }
        if (!valid || at + 1 != end || *at != ']') {
            pf_fail(err, SLUICE_INPUT_SYNTAX, "line %zu is not a row of %u values", line, count);
            pf_hint(err, "pass complete lines of the format \"typed\", without the column names and the summary");
            return SLUICE_INPUT_SYNTAX;
        }
        done = (size_t)(end - lines) + 1;
    }
    return SLUICE_OK;
}

/* ---- columns ---- */

static char no_name[] = "";

typedef struct batch {
    pf_arena arena;
    uint32_t count;
    uint64_t rows; /* 0 once the stream has returned them */
    st_column_spec *specs;
    st_column_builder **builders;
    st_column *views;
    bool float_lists;
    pf_buffer text; /* of one value: its JSON, or its packed items */
} batch;

static st_type type_of(qy_kinds kinds)
{
    switch (kinds & ~QY_IS(QY_NULL)) {
    case QY_IS(QY_BOOLEAN):
        return ST_BOOL;
    case QY_IS(QY_INTEGER):
        return ST_INT64;
    case QY_IS(QY_FLOAT):
        return ST_FLOAT64;
    case QY_IS(QY_STRING):
        return ST_STRING;
    case QY_IS(FLOATS):
        return ST_LIST_OF(ST_FLOAT64);
    default:
        return ST_BYTES;
    }
}

static sluice_status unpack_floats(qy_context *cx, qy_value cell, qy_value *ret_list)
{
    const size_t count = cell.length / sizeof(double);
    qy_value *items;
    PF_TRY(PF_ARENA_NEW(cx->arena, items, count, cx->err));
    for (size_t i = 0; i < count; i++) {
        items[i] = qy_float(0);
        memcpy(&items[i].real, cell.text + i * sizeof(double), sizeof(double));
    }
    return qy_list(cx, items, count, ret_list);
}

static sluice_status append_as_json(batch *b, st_column_builder *builder, qy_value value, sluice_error *err)
{
    qy_context cx = {.arena = &b->arena, .err = err};
    if (value.kind == FLOATS)
        PF_TRY(unpack_floats(&cx, value, &value));
    b->text.length = 0;
    PF_TRY(qy_to_json(&cx, value, QY_JSON_TAGGED, &b->text));
    return st_append_bytes(builder, b->text.data, b->text.length, err);
}

static sluice_status append_floats(batch *b, st_column_builder *builder, qy_value cell, sluice_error *err)
{
    b->text.length = 0;
    for (size_t at = 0; at < cell.length; at += sizeof(double))
        PF_TRY(st_items_put(builder->type, (st_datum){cell.text + at, sizeof(double)}, &b->text, err));
    return st_append_bytes(builder, b->text.data, b->text.length, err);
}

static inline sluice_status append(batch *b, uint32_t column, qy_value value, sluice_error *err)
{
    st_column_builder *builder = b->builders[column];
    if (value.kind == QY_NULL)
        return st_append_null(builder, err);
    if (b->specs[column].type == ST_BYTES && value.kind != TAGGED)
        return append_as_json(b, builder, value, err);
    if (value.kind == FLOATS)
        return append_floats(b, builder, value, err);
    if (value.kind == QY_INTEGER)
        return st_append_i64(builder, value.integer, err);
    if (value.kind == QY_FLOAT)
        return st_append_f64(builder, value.real, err);
    return value.kind == QY_BOOLEAN ? st_append_bool(builder, value.boolean, err)
                                    : st_append_bytes(builder, value.text, value.length, err);
}

/* Does each column have only integers or only floats? Then the cells are an array. */
static bool is_numeric(const pf_buffer *cells, uint32_t count)
{
    const size_t row = count * sizeof(qy_value);
    for (size_t at = offsetof(qy_value, kind); at < cells->length; at += sizeof(qy_value))
        if (at < row ? !(QY_IS(cells->data[at]) & QY_NUMBERS) : cells->data[at] != cells->data[at - row])
            return false;
    return cells->length > 0;
}

static sluice_status build_numeric(batch *b, const pf_buffer *cells, sluice_error *err)
{
    const size_t stride = b->count * sizeof(qy_value), rows = b->rows = cells->length / stride;
    for (uint32_t i = 0; i < b->count; i++) {
        const uint8_t *first = cells->data + i * sizeof(qy_value);
        uint64_t *values;
        PF_TRY(PF_ARENA_NEW(&b->arena, values, rows, err));
        for (size_t row = 0; row < rows; row++)
            memcpy(&values[row], first + row * stride + offsetof(qy_value, integer), sizeof *values);
        b->specs[i] = (st_column_spec){no_name, type_of(QY_IS(first[offsetof(qy_value, kind)])), .nullable = true};
        b->views[i] = (st_column){.type = b->specs[i].type, .length = rows, .values = values};
    }
    return SLUICE_OK;
}

static sluice_status build(batch *b, const pf_buffer *cells, sluice_error *err)
{
    qy_kinds *kinds;
    PF_ASSERT(b->count > 0 || cells->length == 0);
    PF_TRY(PF_ARENA_NEW(&b->arena, kinds, b->count, err));
    PF_TRY(PF_ARENA_NEW(&b->arena, b->specs, b->count, err));
    PF_TRY(PF_ARENA_NEW(&b->arena, b->views, b->count, err));
    if (is_numeric(cells, b->count))
        return build_numeric(b, cells, err);
    PF_TRY(PF_ARENA_NEW(&b->arena, b->builders, b->count, err));
    for (size_t at = 0; at < cells->length; b->rows++)
        for (uint32_t i = 0; i < b->count; i++)
            kinds[i] |= QY_IS(take_cell(cells, &at).kind);
    for (uint32_t i = 0; i < b->count; i++) {
        if (!b->float_lists && (kinds[i] & QY_IS(FLOATS)))
            kinds[i] |= QY_IS(TAGGED);
        b->specs[i] = (st_column_spec){no_name, type_of(kinds[i]), .nullable = true};
        PF_TRY(st_column_builder_new(&b->specs[i], &b->builders[i], err));
        PF_TRY(st_builder_reserve(b->builders[i], b->rows, 0, err));
    }
    for (size_t at = 0; at < cells->length;)
        for (uint32_t i = 0; i < b->count; i++)
            PF_TRY(append(b, i, take_cell(cells, &at), err));
    for (uint32_t i = 0; i < b->count; i++)
        st_builder_view(b->builders[i], &b->views[i]);
    return SLUICE_OK;
}

static sluice_status next_batch(void *context, st_c_batch *ret_batch, sluice_error *err)
{
    batch *b = context;
    (void)err;
    *ret_batch = (st_c_batch){.columns = b->rows > 0 ? b->views : NULL, .rows = b->rows};
    b->rows = 0;
    return SLUICE_OK;
}

static void free_batch(void *context)
{
    batch *b = context;
    for (uint32_t i = 0; b->builders && i < b->count; i++)
        st_column_builder_free(b->builders[i]);
    pf_buffer_free(&b->text);
    pf_arena_free(&b->arena);
    free(b);
}

static sluice_status make_stream(const pf_buffer *cells, uint32_t count, bool float_lists,
                                 struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    batch *b;
    PF_TRY(PF_NEW(b, 1, err));
    b->count = count;
    b->float_lists = float_lists;
    const sluice_status status = build(b, cells, err);
    if (status == SLUICE_OK)
        return st_c_stream_make(b->specs, count, &(st_c_batches){b, next_batch, free_batch}, ret_stream, err);
    free_batch(b);
    return status;
}

sluice_status op_lines_to_columns(const char *lines, size_t length, uint32_t count, bool float_lists,
                                  struct ArrowArrayStream *ret_stream, sluice_error *err)
{
    pf_buffer cells = {0};
    sluice_status status = parse_lines(lines, length, count, &cells, err);
    if (status == SLUICE_OK)
        status = make_stream(&cells, count, float_lists, ret_stream, err);
    pf_buffer_free(&cells);
    return status;
}

sluice_status op_statement_read_columns(op_statement *statement, bool float_lists, struct ArrowArrayStream *ret_stream,
                                        sluice_error *err)
{
    const uint32_t count = (uint32_t)co_query_summary_of(statement->result)->column_count;
    pf_buffer *rows = &statement->text;
    bool done = false; /* op_statement_read finds that again */
    PF_ASSERT(!statement->encode);
    rows->length = 0;
    const bool streams = co_query_set_encoder(statement->result, encode_row);
    PF_TRY(co_query_fetch(statement->result, BATCH_BYTES, rows, &done, err));
    co_query_set_encoder(statement->result, NULL);
    return streams ? make_stream(rows, count, float_lists, ret_stream, err)
                   : op_lines_to_columns((const char *)rows->data, rows->length, count, float_lists, ret_stream, err);
}
