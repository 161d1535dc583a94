/*
 * Conversions between kinds. A string that does not spell a value converts to null.
 */
#include "query/value/convert.h"
#include "query/value/function_impl.h"
#include "query/value/value_type.h"
#include "store/format/utf8.h"
#include "store/value/scalar.h"
#include <math.h>

#define TO_BOOLEAN (T(BOOLEAN) | T(INTEGER) | T(STRING))
#define TO_INTEGER (T(BOOLEAN) | QY_NUMBERS | T(STRING))
#define TO_FLOAT   (QY_NUMBERS | T(STRING))
#define TO_STRING  (TO_INTEGER | QY_TEMPORALS | T(POINT))

static qy_value parse(qy_value string, qy_kind kind)
{
    const char *text = string.text, *end = text + string.length;
    while (text < end && (uint8_t)*text <= ' ')
        text++;
    while (text < end && (uint8_t)end[-1] <= ' ')
        end--;
    text += kind != QY_BOOLEAN && end - text > 1 && text[0] == '+' && text[1] != '-';
    size_t length = (size_t)(end - text);
    int64_t integer;
    double real;
    if (kind == QY_BOOLEAN) {
        bool yes = st_ascii_is(text, length, "true");
        return yes || st_ascii_is(text, length, "false") ? qy_boolean(yes) : qy_null();
    }
    if (kind == QY_INTEGER && st_parse_i64(text, length, &integer) == ST_PARSE_OK)
        return qy_integer(integer);
    return st_parse_f64(text, length, &real) == ST_PARSE_OK && (kind == QY_FLOAT || isfinite(real)) ? qy_float(real)
                                                                                                    : qy_null();
}

/* Null if the value has none of the kinds that convert. */
static sluice_status cast(qy_context *cx, qy_value value, qy_kind kind, bool lenient, qy_value *ret)
{
    static const qy_kinds sources[QY_KINDS] = {
        [QY_BOOLEAN] = TO_BOOLEAN, [QY_INTEGER] = TO_INTEGER, [QY_FLOAT] = TO_FLOAT, [QY_STRING] = TO_STRING};
    int64_t whole;
    if (!qy_has_kind(value, sources[kind]))
        value = qy_null();
    if (kind == QY_STRING)
        return qy_to_string(cx, value, ret);
    if (value.kind == QY_STRING)
        value = parse(value, kind);
    if (value.kind == kind || value.kind == QY_NULL)
        *ret = value;
    else if (kind == QY_BOOLEAN)
        *ret = qy_boolean(value.integer != 0);
    else if (kind == QY_FLOAT)
        *ret = qy_float(qy_real(value));
    else if (value.kind == QY_BOOLEAN)
        *ret = qy_integer(value.boolean);
    else if (qy_truncate(value.real, &whole))
        *ret = qy_integer(whole);
    else if (lenient)
        *ret = qy_null();
    else
        return qy_fail(cx->err, QY_ARITHMETIC_ERROR, "IntegerOverflow", "%g does not fit a 64-bit integer", value.real);
    return SLUICE_OK;
}

static sluice_status cast_value(const qy_call *call, qy_value *ret)
{
    return cast(call->cx, call->arguments[0], call->function->variant, call->function->arguments[0] == QY_ANY, ret);
}

static sluice_status cast_items(const qy_call *call, qy_value *ret)
{
    qy_value list = call->arguments[0], *items;
    PF_TRY(PF_ARENA_NEW(call->cx->arena, items, list.length, call->cx->err));
    for (size_t i = 0; i < list.length; i++) {
        PF_TRY(qy_spend(call->cx->graph, 1 + qy_cost(list.items[i]), call->cx->err));
        PF_TRY(cast(call->cx, list.items[i], call->function->variant, true, &items[i]));
    }
    return qy_list(call->cx, items, list.length, ret);
}

/* The binder replaces these calls in a statement with LOAD CSV. */
static sluice_status without_record(const qy_call *call, qy_value *ret)
{
    (void)call;
    *ret = qy_null();
    return SLUICE_OK;
}

/* clang-format off */
#define CASTS(name, kind, description, value)                                                                          \
    {name, 1, 1, {TO_##kind}, T(kind), cast_value, 0, QY_##kind, {"value"}, description, name "(" value ")"},          \
    {name "OrNull", 1, 1, {QY_ANY}, T(kind), cast_value, 0, QY_##kind, {"value"},                                      \
     "Converts like `" name "`, but returns null where that fails.", name "OrNull([])"},                               \
    {name "List", 1, 1, {T(LIST)}, T(LIST), cast_items, 0, QY_##kind, {"list"},                                        \
     "Applies `" name "OrNull` to each item.", name "List([" value ", 0, 'x'])"}
/* clang-format on */

const qy_function qy_cast_functions[] = {
    CASTS("toBoolean", BOOLEAN,
          "Converts 'true' or 'false' in any case, or an integer (0 is false); other text gives null.", "'TRUE'"),
    CASTS("toInteger", INTEGER, "Converts to an integer, rounding towards zero; text that is not a number gives null.",
          "'-2.9'"),
    CASTS("toFloat", FLOAT, "Converts to a float; text that is not a number gives null.", "'2.5'"),
    CASTS("toString", STRING, "Converts to text, in ISO 8601 for a temporal value.", "2.5"),
    /* clang-format off */
    {"valueType", 1, 1, {QY_ANY}, T(STRING), qy_value_type, QY_TAKES_NULL, 0, {"value"},
     "Returns the narrowest type, as `IS ::` spells it.", "valueType([1, null])"},
    {"linenumber", 0, 0, {0}, T(INTEGER), without_record, 0, 0, {0},
     "Returns the number of the record of `LOAD CSV`, counting a header.", "linenumber()"},
    {"file", 0, 0, {0}, T(STRING), without_record, 0, 0, {0}, "Returns the name that `LOAD CSV` was given.", "file()"},
    /* clang-format on */
    {0},
};
