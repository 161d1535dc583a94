/*
 * Values as text: toString(), and the language's literals (convert.h).
 */
#include "platform/check.h"
#include "query/graph/graph.h"
#include "query/value/convert.h"
#include "query/value/point.h"
#include "query/value/temporal.h"
#include "store/value/scalar.h"
#include <math.h>
#include <stdio.h>

/* The shortest digits, placed as other implementations of the language do: 0.001, 100.0, 1.0E7, 1.5E-4. */
static size_t format_float(double value, char *text)
{
    char shortest[ST_SCALAR_TEXT_MAX + 1] = {0}, digits[ST_SCALAR_TEXT_MAX] = {0};
    if (!isfinite(value))
        return st_format_f64(value, text);
    (void)st_format_f64(fabs(value), shortest);
    const char *mark = shortest + strcspn(shortest, "eE");
    int count = 0, exponent = (int)strcspn(shortest, ".eE") - 1 + (*mark ? (int)strtol(mark + 1, NULL, 10) : 0);
    for (const char *at = shortest; at < mark; at++) {
        if (*at == '0' && count == 0)
            exponent--;
        else if (*at != '.')
            digits[count++] = *at;
    }
    while (count > 0 && digits[count - 1] == '0')
        count--;
    exponent = count ? exponent : 0;
    bool scientific = exponent < -3 || exponent >= 7;
    int point = scientific ? 1 : exponent + 1; /* digits before it */
    size_t length = 0;
    if (signbit(value))
        text[length++] = '-';
    for (int i = point > 0 ? 0 : point - 1; i < count || i <= point; i++) {
        if (i == point)
            text[length++] = '.';
        text[length++] = (char)(i >= 0 && i < count ? digits[i] : '0');
    }
    if (scientific) {
        text[length++] = 'E';
        length += st_format_i64(exponent, text + length);
    }
    return length;
}

size_t qy_format_scalar(qy_value value, char text[QY_SCALAR_TEXT])
{
    if (value.kind == QY_INTEGER)
        return st_format_i64(value.integer, text);
    if (value.kind == QY_FLOAT)
        return format_float(value.real, text);
    if (qy_has_kind(value, QY_TEMPORALS))
        return qy_temporal_format(value, false, text);
    if (value.kind == QY_POINT)
        return qy_point_format(value, text);
    return (size_t)snprintf(text, QY_SCALAR_TEXT, "%s",
                            value.kind == QY_NULL ? "null"
                            : value.boolean       ? "true"
                                                  : "false");
}

sluice_status qy_to_string(qy_context *cx, qy_value value, qy_value *ret)
{
    char text[QY_SCALAR_TEXT];
    if (qy_has_kind(value, QY_TEMPORALS))
        return qy_string_copy(cx, text, qy_temporal_format(value, true, text), ret);
    if (qy_has_kind(value, QY_NUMBERS | QY_IS(QY_BOOLEAN) | QY_IS(QY_POINT)))
        return qy_string_copy(cx, text, qy_format_scalar(value, text), ret);
    PF_ASSERT(value.kind == QY_STRING || value.kind == QY_NULL);
    *ret = value;
    return SLUICE_OK;
}

#define PUT(text) PF_TRY(pf_buffer_append_text(buffer, (text), cx->err))

static sluice_status put_string(qy_context *cx, qy_value string, pf_buffer *buffer)
{
    static const char special[] = "'\\\n\r\t", escapes[] = "'\\nrt";
    PUT("'");
    for (const char *at = string.text; at < string.text + string.length; at++) {
        const char *found = *at ? strchr(special, *at) : NULL;
        if (found)
            PF_TRY(pf_buffer_append_format(buffer, cx->err, "\\%c", escapes[found - special]));
        else if ((uint8_t)*at < ' ' || *at == 0x7F)
            PF_TRY(pf_buffer_append_format(buffer, cx->err, "\\u%04X", (unsigned)*at));
        else
            PF_TRY(pf_buffer_append(buffer, at, 1, cx->err));
    }
    return pf_buffer_append_text(buffer, "'", cx->err);
}

static sluice_status put_name(qy_context *cx, qy_value name, pf_buffer *buffer)
{
    PF_TRY(qy_visit(cx->graph, name, cx->err));
    bool plain = name.length > 0;
    for (size_t i = 0; i < name.length; i++) {
        uint8_t byte = (uint8_t)name.text[i];
        plain &= byte >= 0x80 || byte == '_' || ((byte | 32) >= 'a' && (byte | 32) <= 'z') ||
                 (i > 0 && byte >= '0' && byte <= '9');
    }
    PUT(plain ? "" : "`");
    for (size_t i = 0; i < name.length; i++) {
        PF_TRY(pf_buffer_append(buffer, name.text + i, 1, cx->err));
        PUT(name.text[i] == '`' ? "`" : "");
    }
    return pf_buffer_append_text(buffer, plain ? "" : "`", cx->err);
}

sluice_status qy_entity_contents(qy_context *cx, qy_value entity, qy_value *ret_names, qy_value *ret_properties)
{
    qy_ref ref = qy_ref_of(entity);
    PF_TRY(qy_list(cx, NULL, 0, ret_names));
    PF_TRY(qy_map(cx, NULL, 0, ret_properties));
    if (entity.kind == QY_RELATIONSHIP)
        PF_TRY(qy_graph_type(cx->graph, ref, ret_names, cx->err));
    if (qy_graph_is_deleted(cx->graph, ref))
        return SLUICE_OK;
    if (entity.kind == QY_NODE)
        PF_TRY(qy_graph_labels(cx->graph, ref, cx->arena, ret_names, cx->err));
    return qy_graph_properties(cx->graph, ref, QY_READ_SHOWN, cx->arena, ret_properties, cx->err);
}

static sluice_status put_entity(qy_context *cx, qy_value entity, pf_buffer *buffer)
{
    qy_value names, properties;
    PF_TRY(qy_entity_contents(cx, entity, &names, &properties));
    bool node = entity.kind == QY_NODE;
    size_t count = node ? names.length : 1;
    PUT(node ? "(" : "[");
    for (size_t i = 0; i < count; i++) {
        PUT(":");
        PF_TRY(put_name(cx, node ? names.items[i] : names, buffer));
    }
    if (properties.length > 0) {
        PUT(count ? " " : "");
        PF_TRY(qy_to_literal(cx, properties, buffer));
    }
    return pf_buffer_append_text(buffer, node ? ")" : "]", cx->err);
}

static sluice_status put_path(qy_context *cx, qy_value path, pf_buffer *buffer)
{
    PUT("<");
    PF_TRY(put_entity(cx, path.items[0], buffer));
    for (size_t i = 1; i < path.length; i += 2) {
        qy_ref from, to;
        PF_TRY(qy_graph_endpoints(cx->graph, qy_ref_of(path.items[i]), &from, &to, cx->err));
        bool forward = qy_order(qy_node(from), path.items[i - 1]) == 0;
        PUT(forward ? "-" : "<-");
        PF_TRY(put_entity(cx, path.items[i], buffer));
        PUT(forward ? "->" : "-");
        PF_TRY(put_entity(cx, path.items[i + 1], buffer));
    }
    return pf_buffer_append_text(buffer, ">", cx->err);
}

sluice_status qy_to_literal(qy_context *cx, qy_value value, pf_buffer *buffer)
{
    char text[QY_SCALAR_TEXT];
    bool map = value.kind == QY_MAP;
    PF_TRY(qy_spend(cx->graph, 1 + qy_cost(value), cx->err));
    switch (value.kind) {
    case QY_STRING:
        return put_string(cx, value, buffer);
    case QY_BYTES:
        return st_datum_text(ST_BYTES, (st_datum){value.text, value.length}, buffer, cx->err);
    case QY_NODE:
    case QY_RELATIONSHIP:
        return put_entity(cx, value, buffer);
    case QY_PATH:
        return put_path(cx, value, buffer);
    case QY_LIST:
    case QY_MAP:
        PUT(map ? "{" : "[");
        for (size_t i = 0; i < value.length; i++) {
            PUT(i ? ", " : "");
            if (map) {
                PF_TRY(put_name(cx, value.entries[i].key, buffer));
                PUT(": ");
            }
            PF_TRY(qy_to_literal(cx, map ? value.entries[i].value : value.items[i], buffer));
        }
        return pf_buffer_append_text(buffer, map ? "}" : "]", cx->err);
    default:
        return pf_buffer_append(buffer, text, qy_format_scalar(value, text), cx->err);
    }
}
