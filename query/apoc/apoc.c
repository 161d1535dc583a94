/*
 * What the tables of query/apoc share (apoc.h).
 */
#include "query/apoc/apoc.h"
#include "platform/check.h"
#include "query/value/integral.h"
#include "query/value/temporal.h"

static sluice_status first_value(qy_context *cx, const char *statement, qy_entry *entries, size_t count, qy_value *ret)
{
    qy_value parameters, rows;
    PF_TRY(qy_map(cx, entries, count, &parameters));
    PF_TRY(qy_run_nested(cx, qy_cstring(statement), parameters, &rows));
    *ret = rows.length ? rows.items[0].items[0] : qy_null();
    return SLUICE_OK;
}

sluice_status qy_body(const qy_call *call, qy_value *ret)
{
    const qy_function *function = call->function;
    qy_entry entries[sizeof function->argument_names / sizeof *function->argument_names];
    for (size_t i = 0; i < function->most; i++)
        entries[i] =
            (qy_entry){qy_cstring(function->argument_names[i]), i < call->count ? call->arguments[i] : qy_null()};
    PF_TRY(first_value(call->cx, ((const qy_apoc_function *)function)->body, entries, function->most, ret));
    PF_ASSERT(qy_has_kind(*ret, function->result | T(NULL)));
    return SLUICE_OK;
}

sluice_status qy_apoc_evaluate(qy_context *cx, const char *statement, qy_value x, qy_value *ret)
{
    return first_value(cx, statement, &(qy_entry){qy_cstring("x"), x}, 1, ret);
}

static sluice_status add_leaves(qy_context *cx, qy_kind kind, qy_value value, qy_values *leaves)
{
    PF_TRY(qy_visit(cx->graph, value, cx->err));
    for (size_t i = 0; value.kind == QY_LIST && i < value.length; i++)
        PF_TRY(add_leaves(cx, kind, value.items[i], leaves));
    if (qy_has_kind(value, T(LIST) | T(NULL)))
        return SLUICE_OK;
    value = qy_narrow_float(value);
    if (!qy_has_kind(value, QY_IS(kind) | T(INTEGER) | T(STRING)))
        return APOC_FAIL(cx, "expected a %s or its id, not %s", qy_kind_name(kind), qy_kind_name(value.kind));
    return QY_PUSH(cx, leaves, value);
}

#define LOOKUP(pattern, id)                                                                                            \
    "MATCH " pattern " WHERE " id "(e) IN $x WITH e LIMIT size($x) "                                                   \
    "WITH apoc.map.fromPairs(collect([toString(" id "(e)), e])) AS found RETURN [i IN $x | found[toString(i)]]"

/* Replaces all ids of one kind by their elements at once, since finding them may take a scan. */
static sluice_status resolve_ids(qy_context *cx, qy_kind kind, qy_kind id_kind, qy_values *elements)
{
    static const char *const lookups[2][2] = {{LOOKUP("()-[e]->()", "id"), LOOKUP("()-[e]->()", "elementId")},
                                              {LOOKUP("(e)", "id"), LOOKUP("(e)", "elementId")}};
    qy_values ids = {0};
    qy_value list, found;
    QY_EACH (element, *elements)
        if (element->kind == id_kind)
            PF_TRY(QY_PUSH(cx, &ids, *element));
    if (ids.count == 0)
        return SLUICE_OK;
    PF_TRY(qy_list(cx, ids.items, ids.count, &list));
    PF_TRY(qy_apoc_evaluate(cx, lookups[kind == QY_NODE][id_kind == QY_STRING], list, &found));
    QY_EACH (element, *elements) {
        if (element->kind == id_kind)
            *element = *found.items++;
        if (element->kind == QY_NULL)
            return qy_fail(cx->err, QY_ENTITY_NOT_FOUND, "UnknownId", "no %s has the given id", qy_kind_name(kind));
    }
    return SLUICE_OK;
}

sluice_status qy_apoc_elements(qy_context *cx, qy_kind kind, qy_value value, qy_value *ret)
{
    qy_values elements = {0};
    PF_TRY(add_leaves(cx, kind, value, &elements));
    PF_TRY(resolve_ids(cx, kind, QY_INTEGER, &elements));
    PF_TRY(resolve_ids(cx, kind, QY_STRING, &elements));
    return qy_list(cx, elements.items, elements.count, ret);
}

sluice_status qy_apoc_call_on_elements(const qy_procedure *self, qy_graph *graph, qy_kind kind,
                                       const qy_value *arguments, pf_arena *arena, qy_value *rows, sluice_error *err)
{
    qy_value given[4];
    PF_ASSERT(self->input_count <= sizeof given / sizeof *given);
    memcpy(given, arguments, self->input_count * sizeof *given);
    PF_TRY(qy_apoc_elements(qy_caller_context(graph), kind, *arguments, given));
    return qy_call_body(self, graph, given, arena, rows, err);
}

sluice_status qy_apoc_call_on_nodes(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                    pf_arena *arena, qy_value *rows, sluice_error *err)
{
    return qy_apoc_call_on_elements(self, graph, QY_NODE, arguments, arena, rows, err);
}

sluice_status qy_apoc_call_on_relationships(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                            pf_arena *arena, qy_value *rows, sluice_error *err)
{
    return qy_apoc_call_on_elements(self, graph, QY_RELATIONSHIP, arguments, arena, rows, err);
}

typedef struct wrapped_function {
    qy_procedure procedure;
    const qy_function *function;
} wrapped_function;

static sluice_status call_wrapped(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                  qy_value *rows, sluice_error *err)
{
    qy_context *cx = qy_caller_context(graph);
    qy_value *values; /* the result, and then its row */
    PF_TRY(PF_ARENA_NEW(arena, values, 2, err));
    PF_TRY(qy_function_call(cx, ((const wrapped_function *)self)->function, arguments, self->input_count, &values[0]));
    PF_TRY(qy_list(cx, &values[0], 1, &values[1]));
    return qy_list(cx, &values[1], 1, rows);
}

sluice_status qy_apoc_wrap_function(const qy_function *function, size_t count, pf_arena *arena,
                                    const qy_procedure **ret, sluice_error *err)
{
    static const qy_procedure_field untyped[] = {{"value", "ANY"}, {"value", "ANY"}, {"value", "ANY"}};
    wrapped_function *made;
    PF_ASSERT(count <= sizeof untyped / sizeof *untyped);
    PF_TRY(PF_ARENA_NEW(arena, made, 1, err));
    made->procedure = (qy_procedure){function->name,     .inputs = untyped, .input_count = count,
                                     .outputs = untyped, .output_count = 1, .call = call_wrapped};
    made->function = function;
    *ret = &made->procedure;
    return SLUICE_OK;
}

qy_value qy_apoc_text_or(const qy_call *call, size_t index, const char *otherwise)
{
    return index < call->count && call->arguments[index].length ? call->arguments[index] : qy_cstring(otherwise);
}

sluice_status qy_apoc_add_name(qy_context *cx, const char *before, qy_value name, qy_values *parts)
{
    qy_value quoted;
    char *text;
    if (name.kind != QY_STRING || name.length == 0 || memchr(name.text, 0, name.length))
        return APOC_FAIL(cx, "a label, type or key must be a string that is not empty and has no U+0000");
    PF_TRY(qy_string_new(cx, 2 * (uint64_t)name.length + 2, &text, &quoted));
    size_t length = 0;
    text[length++] = '`';
    for (size_t i = 0; i < name.length; i++)
        if ((text[length++] = name.text[i]) == '`')
            text[length++] = '`';
    text[length++] = '`';
    PF_TRY(QY_PUSH(cx, parts, qy_cstring(before)));
    return QY_PUSH(cx, parts, qy_string(text, length));
}

sluice_status qy_apoc_java_text(qy_context *cx, qy_value value, qy_value null, qy_value *ret)
{
    const bool is_map = value.kind == QY_MAP;
    char text[QY_SCALAR_TEXT];
    qy_values parts = {0};
    *ret = null;
    PF_TRY(qy_visit(cx->graph, value, cx->err));
    if (qy_has_kind(value, QY_ENTITIES | T(PATH) | T(BYTES)))
        return APOC_FAIL(cx, "a %s has no text; use its properties", qy_kind_name(value.kind));
    if (qy_has_kind(value, QY_INSTANTS))
        return qy_string_copy(cx, text, qy_temporal_format(value, false, text), ret);
    if (!is_map && value.kind != QY_LIST)
        return value.kind == QY_NULL ? SLUICE_OK : qy_to_string(cx, value, ret);
    PF_TRY(QY_PUSH(cx, &parts, qy_cstring(is_map ? "{" : "[")));
    for (size_t i = 0; i < qy_part_count(value); i++) {
        qy_value part;
        PF_TRY(qy_apoc_java_text(cx, value.items[i], null, &part));
        PF_TRY(QY_PUSH(cx, &parts, qy_cstring(i == 0 ? "" : is_map && i % 2 ? "=" : ", ")));
        PF_TRY(QY_PUSH(cx, &parts, part));
    }
    PF_TRY(QY_PUSH(cx, &parts, qy_cstring(is_map ? "}" : "]")));
    return qy_apoc_join(cx, &parts, ret);
}

sluice_status qy_apoc_repeat(qy_context *cx, qy_value text, int64_t count, qy_value *ret)
{
    const uint64_t times = count <= 0 ? 0 : (uint64_t)count > QY_LENGTH_MAX ? QY_LENGTH_MAX + 1 : (uint64_t)count;
    char *made;
    PF_TRY(qy_string_new(cx, times * text.length, &made, ret));
    PF_TRY(qy_visit(cx->graph, *ret, cx->err));
    for (size_t at = 0, size; at < ret->length; at += size) { /* it doubles what it has */
        size = at == 0 ? text.length : ret->length - at < at ? ret->length - at : at;
        memcpy(made + at, at == 0 ? text.text : made, size);
    }
    return SLUICE_OK;
}

sluice_status qy_apoc_join(qy_context *cx, const qy_values *parts, qy_value *ret)
{
    uint64_t length = 0;
    char *text;
    QY_EACH (part, *parts)
        length += part->length;
    PF_TRY(qy_string_new(cx, length, &text, ret));
    QY_EACH (part, *parts) {
        memcpy(text, part->text, part->length);
        text += part->length;
    }
    return SLUICE_OK;
}
