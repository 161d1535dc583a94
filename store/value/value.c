/*
 * Values in columns (value.h): structs here, every other type through the table of type operations.
 */
#include "store/value/value.h"
#include "store/format/tokens.h"

/* One member of a key of several: a JSON scalar. */
static sluice_status parse_member(const st_column_spec *spec, const st_token *token, st_column_builder *builder,
                                  sluice_error *err)
{
    pf_buffer decoded = {0};
    sluice_status status = SLUICE_OK;
    if (token->kind == ST_TOKEN_TRUE || token->kind == ST_TOKEN_FALSE)
        return token->kind == ST_TOKEN_TRUE ? st_value_parse(spec, "true", 4, builder, err)
                                            : st_value_parse(spec, "false", 5, builder, err);
    if (token->kind != ST_TOKEN_STRING || !token->escaped)
        return st_value_parse(spec, token->text, token->length, builder, err);
    status = st_token_decode(token, &decoded, err);
    if (status == SLUICE_OK)
        status = st_value_parse(spec, (const char *)decoded.data, decoded.length, builder, err);
    pf_buffer_free(&decoded);
    return status;
}

static sluice_status refuse_struct(const st_column_spec *spec, sluice_error *err)
{
    return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "a key of %u members is written as a JSON list of them, like [\"a\",1]",
                   (unsigned)spec->child_count);
}

/* A key of several members: a JSON array with one scalar for each. */
static sluice_status parse_struct(const st_column_spec *spec, const char *text, size_t length,
                                  st_column_builder *builder, sluice_error *err)
{
    st_tokens tokens;
    st_token token;
    uint64_t rows = st_builder_length(builder);
    sluice_status status = SLUICE_OK;
    st_tokens_begin(&tokens, text, length);
    tokens.allow_nul = true; /* it only refers to a node, whose key may have one */
    if (!st_tokens_next(&tokens, &token) || token.kind != ST_TOKEN_ARRAY)
        return refuse_struct(spec, err);
    for (uint32_t i = 0; i < spec->child_count && status == SLUICE_OK; i++) {
        if (!st_tokens_next(&tokens, &token) || (token.kind != ST_TOKEN_STRING && token.kind != ST_TOKEN_NUMBER &&
                                                 token.kind != ST_TOKEN_TRUE && token.kind != ST_TOKEN_FALSE))
            status = refuse_struct(spec, err);
        else
            status = parse_member(&spec->children[i], &token, st_builder_child(builder, i), err);
    }
    if (status == SLUICE_OK &&
        (!st_tokens_next(&tokens, &token) || token.kind != ST_TOKEN_ARRAY_END || !st_tokens_next(&tokens, &token)))
        status = refuse_struct(spec, err);
    if (status == SLUICE_OK)
        return st_append_struct(builder, err);
    st_builder_truncate(builder, rows);
    return status;
}

sluice_status st_value_parse(const st_column_spec *spec, const char *text, size_t length, st_column_builder *builder,
                             sluice_error *err)
{
    st_datum_room room = {0};
    st_datum value;

    if (spec->type == ST_STRUCT)
        return parse_struct(spec, text, length, builder, err);
    sluice_status status = st_datum_parse(spec->type, (st_text_style){0}, text, length, &room, &value, err);
    if (status == SLUICE_OK)
        status = st_append_datum(builder, value, err);
    if (room.buffer.data)
        pf_buffer_free(&room.buffer);
    return status;
}

sluice_status st_value_text(const st_column *column, uint64_t row, pf_buffer *buffer, sluice_error *err)
{
    return column->type == ST_STRUCT ? st_value_json(column, row, buffer, err)
                                     : st_datum_text(column->type, st_column_datum(column, row), buffer, err);
}

sluice_status st_value_json(const st_column *column, uint64_t row, pf_buffer *buffer, sluice_error *err)
{
    if (st_column_is_null(column, row))
        return pf_buffer_append_text(buffer, "null", err);
    if (column->type != ST_STRUCT)
        return st_datum_json(column->type, st_column_datum(column, row), buffer, err);
    for (uint32_t i = 0; i < column->child_count; i++) {
        PF_TRY(pf_buffer_append_text(buffer, i ? "," : "[", err));
        PF_TRY(st_value_json(&column->children[i], row, buffer, err));
    }
    return pf_buffer_append_text(buffer, "]", err);
}

bool st_value_compare(const st_column *a, uint64_t row_a, const st_column *b, uint64_t row_b, int *ret_order)
{
    bool null_a = st_column_is_null(a, row_a), null_b = st_column_is_null(b, row_b);

    PF_ASSERT(a->type == b->type);
    *ret_order = (int)null_a - (int)null_b;
    if (null_a || null_b)
        return true;
    if (a->type != ST_STRUCT) {
        *ret_order = st_datum_compare(a->type, st_column_datum(a, row_a), st_column_datum(b, row_b));
        return *ret_order != ST_UNORDERED;
    }
    for (uint32_t i = 0; i < a->child_count && *ret_order == 0; i++)
        (void)st_value_compare(&a->children[i], row_a, &b->children[i], row_b, ret_order);
    return *ret_order != ST_UNORDERED;
}
