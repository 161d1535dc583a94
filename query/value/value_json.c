/*
 * Values from and to plain and tagged JSON (convert.h).
 */
#include "platform/array.h"
#include "query/graph/graph.h"
#include "query/value/convert.h"
#include "query/value/point.h"
#include "query/value/temporal.h"
#include "store/format/tokens.h"
#include "store/value/scalar.h"
#include <math.h>

static const char *const tags[QY_KINDS] = {
    [QY_MAP] = "$map",           [QY_NODE] = "$node",   [QY_RELATIONSHIP] = "$relationship",
    [QY_PATH] = "$path",         [QY_BYTES] = "$bytes", [QY_LOCAL_DATETIME] = "$localdatetime",
    [QY_DATETIME] = "$datetime", [QY_DATE] = "$date",   [QY_LOCAL_TIME] = "$localtime",
    [QY_TIME] = "$time",         [QY_FLOAT] = "$float", [QY_DURATION] = "$duration",
    [QY_POINT] = ST_POINT_TAG};

static bool resembles_point(qy_value content)
{
    const size_t length = strlen(ST_POINT_PREFIX);
    return content.kind == QY_STRING && content.length >= length && memcmp(content.text, ST_POINT_PREFIX, length) == 0;
}

static bool has_points(qy_json_style style)
{
    return style == QY_JSON_TAGGED || style == QY_JSON_EXTRA;
}

static bool refuses_invalid_tags(qy_json_style style)
{
    return style == QY_JSON_TAGGED || style == QY_JSON_TAGGED_WITHOUT_POINTS;
}

/* The kind that a map would stand for, or QY_NULL. */
static qy_kind tag_of(qy_value map, qy_json_style style)
{
    if (map.length != 1 || map.entries[0].key.length == 0 || map.entries[0].key.text[0] != '$')
        return QY_NULL;
    for (qy_kind kind = QY_MAP; kind < QY_KINDS; kind++)
        if (tags[kind] && qy_compare_text(map.entries[0].key, qy_cstring(tags[kind])) == 0)
            return kind != QY_POINT || (has_points(style) && resembles_point(map.entries[0].value)) ? kind : QY_NULL;
    return QY_NULL;
}

/* ---- writing ---- */

#define PUT(text) PF_TRY(pf_buffer_append((buffer), (text), strlen(text), cx->err))

static sluice_status put_element_id(qy_context *cx, const char *prefix, qy_ref element, pf_buffer *buffer)
{
    qy_value id;
    PF_TRY(qy_graph_element_id(cx->graph, element, cx->arena, &id, cx->err));
    PUT(prefix);
    return qy_to_json(cx, id, QY_JSON_PLAIN, buffer);
}

static sluice_status put_map(qy_context *cx, qy_value map, qy_json_style style, pf_buffer *buffer)
{
    PUT("{");
    for (size_t i = 0; i < qy_part_count(map); i++) {
        if (i > 0)
            PUT(i % 2 ? ":" : ",");
        PF_TRY(qy_to_json(cx, map.items[i], style, buffer));
    }
    return pf_buffer_append(buffer, "}", 1, cx->err);
}

static sluice_status put_entity(qy_context *cx, qy_value entity, qy_json_style style, pf_buffer *buffer)
{
    qy_value names, properties;
    PF_TRY(qy_entity_contents(cx, entity, &names, &properties));
    PF_TRY(put_element_id(cx, "{\"id\":", qy_ref_of(entity), buffer));
    PUT(entity.kind == QY_NODE ? ",\"labels\":" : ",\"type\":");
    PF_TRY(qy_to_json(cx, names, style, buffer));
    if (entity.kind == QY_RELATIONSHIP) {
        qy_ref from, to;
        PF_TRY(qy_graph_endpoints(cx->graph, qy_ref_of(entity), &from, &to, cx->err));
        PF_TRY(put_element_id(cx, ",\"start\":", from, buffer));
        PF_TRY(put_element_id(cx, ",\"end\":", to, buffer));
    }
    PUT(",\"properties\":");
    PF_TRY(qy_to_json(cx, properties, style, buffer));
    return pf_buffer_append(buffer, "}", 1, cx->err);
}

static sluice_status put_untagged(qy_context *cx, qy_value value, qy_json_style style, pf_buffer *buffer)
{
    char text[QY_SCALAR_TEXT];
    PF_TRY(qy_spend(cx->graph, 1 + qy_cost(value), cx->err));
    switch (value.kind) {
    case QY_STRING:
    case QY_BYTES:
        return st_datum_json(value.kind == QY_STRING ? ST_STRING : ST_BYTES, (st_datum){value.text, value.length},
                             buffer, cx->err);
    case QY_NODE:
    case QY_RELATIONSHIP:
        return put_entity(cx, value, style, buffer);
    case QY_POINT:
        return st_datum_json(ST_STRING, (st_datum){text, st_point_format(qy_point_of(value), text)}, buffer, cx->err);
    case QY_MAP:
        return put_map(cx, value, style, buffer);
    case QY_LIST:
    case QY_PATH:
        PUT("[");
        for (size_t i = 0; i < value.length; i++) {
            if (i > 0)
                PUT(",");
            PF_TRY(qy_to_json(cx, value.items[i], style, buffer));
        }
        return pf_buffer_append(buffer, "]", 1, cx->err);
    default:;
        size_t length = qy_format_scalar(value, text);
        if (qy_has_kind(value, QY_TEMPORALS) || (value.kind == QY_FLOAT && !isfinite(value.real)))
            return pf_buffer_append_format(buffer, cx->err, "\"%.*s\"", (int)length, text);
        return pf_buffer_append(buffer, text, length, cx->err);
    }
}

sluice_status qy_to_json(qy_context *cx, qy_value value, qy_json_style style, pf_buffer *buffer)
{
    if (style == QY_JSON_PLAIN || !tags[value.kind] || (value.kind == QY_FLOAT && isfinite(value.real)) ||
        (value.kind == QY_MAP && tag_of(value, style) == QY_NULL))
        return put_untagged(cx, value, style, buffer);
    PUT("{\"");
    PUT(tags[value.kind]);
    PUT("\":");
    PF_TRY(put_untagged(cx, value, style, buffer));
    return pf_buffer_append(buffer, "}", 1, cx->err);
}

/* ---- reading ---- */

typedef struct reader {
    qy_context *cx;
    qy_json_style style;
    st_tokens tokens;
    PF_ARRAY(qy_value) stack; /* the parts of the open arrays and objects */
} reader;

static sluice_status next_token(reader *r, st_token *ret_token)
{
    if (st_tokens_next(&r->tokens, ret_token))
        return SLUICE_OK;
    return pf_fail(r->cx->err, SLUICE_INPUT_SYNTAX, "invalid JSON in line %llu: %s", (unsigned long long)r->tokens.line,
                   r->tokens.problem);
}

static sluice_status read_number(const reader *r, const st_token *token, qy_value *ret)
{
    qy_context *cx = r->cx;
    *ret = qy_integer(0);
    st_parse parsed = st_parse_i64(token->text, token->length, &ret->integer);
    if (memchr(token->text, '.', token->length) || memchr(token->text, 'e', token->length) ||
        memchr(token->text, 'E', token->length)) {
        *ret = qy_float(0);
        parsed = st_parse_f64(token->text, token->length, &ret->real);
    }
    if (parsed == ST_PARSE_OK)
        return SLUICE_OK;
    if (r->style != QY_JSON_PLAIN && !refuses_invalid_tags(r->style))
        return qy_string_copy(cx, token->text, token->length, ret);
    return qy_fail(cx->err, QY_ARGUMENT_ERROR, "NumberOutOfRange", "%.*s does not fit a 64-bit %s",
                   token->length < 80 ? (int)token->length : 80, token->text, qy_kind_name(ret->kind));
}

/* The tokenizer bounds the depth. */
static sluice_status read_value(reader *r, const st_token *token, qy_value *ret)
{
    qy_context *cx = r->cx;
    if (token->kind == ST_TOKEN_NUMBER)
        return read_number(r, token, ret);
    if (token->kind == ST_TOKEN_STRING || token->kind == ST_TOKEN_NAME) {
        char *text = NULL;
        PF_TRY(qy_string_new(cx, token->length, &text, ret));
        ret->length = (uint32_t)st_token_decode_to(token, text);
        return SLUICE_OK;
    }
    if (token->kind != ST_TOKEN_ARRAY && token->kind != ST_TOKEN_OBJECT) {
        *ret = token->kind == ST_TOKEN_NULL ? qy_null() : qy_boolean(token->kind == ST_TOKEN_TRUE);
        return SLUICE_OK;
    }
    size_t base = r->stack.count;
    for (;;) {
        st_token inner;
        qy_value part;
        PF_TRY(next_token(r, &inner));
        if (inner.kind == ST_TOKEN_ARRAY_END || inner.kind == ST_TOKEN_OBJECT_END)
            break;
        PF_TRY(read_value(r, &inner, &part));
        PF_TRY(PF_ARRAY_PUSH(&r->stack, cx->err, part));
    }
    size_t count = r->stack.count - base;
    qy_value *parts;
    PF_TRY(PF_ARENA_NEW(cx->arena, parts, count, cx->err));
    if (count > 0)
        memcpy(parts, r->stack.items + base, count * sizeof *parts);
    r->stack.count = base;
    return token->kind == ST_TOKEN_ARRAY ? qy_list(cx, parts, count, ret)
                                         : qy_map(cx, (qy_entry *)parts, count / 2, ret);
}

static sluice_status read_tagged(qy_context *cx, qy_kind kind, qy_value content, qy_value *ret)
{
    if (content.kind == QY_STRING && QY_IS(kind) & QY_TEMPORALS)
        return qy_temporal_parse(cx, kind, content, true, ret);
    *ret = qy_float(0);
    if (content.kind == QY_STRING && kind == QY_FLOAT &&
        st_parse_f64(content.text, content.length, &ret->real) == ST_PARSE_OK)
        return SLUICE_OK;
    if (content.kind == QY_STRING && kind == QY_BYTES) {
        char *bytes = NULL;
        size_t length = 0;
        PF_TRY(qy_string_new(cx, content.length, &bytes, ret));
        if (st_parse_base64(content.text, content.length, (uint8_t *)bytes, &length) == ST_PARSE_OK) {
            *ret = (qy_value){.kind = QY_BYTES, .length = (uint32_t)length, .text = bytes};
            return SLUICE_OK;
        }
    }
    if (QY_IS(kind) & (QY_ENTITIES | QY_IS(QY_PATH)))
        return qy_fail(cx->err, QY_TYPE_ERROR, "InvalidArgumentType", "a %s cannot be passed in; pass its elementId",
                       qy_kind_name(kind));
    const sluice_status status =
        qy_fail(cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "invalid content of a %s tag", tags[kind]);
    pf_hint(cx->err, "a tag holds a string; pass a map with this one key as {\"$map\": {\"%s\": ...}}", tags[kind]);
    return status;
}

/* Leaves the map as it is if its tag has invalid content. */
static sluice_status try_tagged(qy_context *cx, qy_kind kind, qy_value *map)
{
    sluice_error cause = {0}, *err = cx->err;
    qy_value value;
    cx->err = &cause;
    const sluice_status status = read_tagged(cx, kind, map->entries[0].value, &value);
    cx->err = err;
    if (status == SLUICE_OK)
        *map = value;
    if (status != SLUICE_RESOURCE_LIMIT)
        return SLUICE_OK;
    if (err)
        *err = cause;
    return status;
}

static sluice_status try_point(qy_context *cx, qy_value *map)
{
    const qy_value content = map->entries[0].value;
    st_point point;
    return st_point_parse(content.text, content.length, &point) ? SLUICE_OK : qy_point_value(cx, NULL, &point, map);
}

/* In place: the reader has just allocated the parts. */
static sluice_status resolve_tags(qy_context *cx, qy_json_style style, bool outermost, qy_value *value)
{
    const qy_kind kind = value->kind == QY_MAP ? tag_of(*value, style) : QY_NULL;
    if (kind == QY_POINT)
        return outermost ? SLUICE_OK : try_point(cx, value);
    if (kind == QY_MAP && value->entries[0].value.kind == QY_MAP)
        *value = value->entries[0].value;
    else if (kind != QY_NULL && refuses_invalid_tags(style))
        return read_tagged(cx, kind, value->entries[0].value, value);
    else if (kind != QY_NULL && !outermost)
        PF_TRY(try_tagged(cx, kind, value));
    for (size_t i = 0; value->depth > 1 && i < qy_part_count(*value); i++)
        if (value->items[i].depth > 0)
            PF_TRY(resolve_tags(cx, style, false, (qy_value *)(uintptr_t)&value->items[i]));
    return SLUICE_OK;
}

sluice_status qy_from_json(qy_context *cx, const char *text, size_t length, qy_json_style style, qy_value *ret)
{
    reader r = {.cx = cx, .style = style};
    st_token token;
    sluice_status status;
    st_tokens_begin(&r.tokens, text, length);
    PF_GOTO(status, done, next_token(&r, &token));
    PF_GOTO(status, done, read_value(&r, &token, ret));
    PF_GOTO(status, done, next_token(&r, &token));
    if (style != QY_JSON_PLAIN && style != QY_JSON_SHOWN)
        status = resolve_tags(cx, style, true, ret);
done:
    PF_ARRAY_FREE(&r.stack);
    return status;
}
