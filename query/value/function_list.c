/*
 * Functions of lists, some of which also take strings, and of null.
 */
#include "query/value/function_impl.h"
#include "store/format/utf8.h"

static sluice_status coalesce(const qy_call *call, qy_value *ret)
{
    for (size_t i = 0; i < call->count && ret->kind == QY_NULL; i++)
        *ret = call->arguments[i];
    return SLUICE_OK;
}

static sluice_status null_if(const qy_call *call, qy_value *ret)
{
    PF_TRY(qy_equals(call->cx, call->arguments[0], call->arguments[1], ret));
    *ret = qy_is_true(*ret) ? qy_null() : call->arguments[0];
    return SLUICE_OK;
}

static sluice_status head_or_last(const qy_call *call, qy_value *ret)
{
    return qy_apply(call->cx, QY_INDEX, call->arguments[0], qy_integer(-call->function->variant), ret);
}

static sluice_status tail(const qy_call *call, qy_value *ret)
{
    return qy_slice(call->cx, call->arguments[0], qy_integer(1), qy_integer(INT64_MAX), ret);
}

static sluice_status size(const qy_call *call, qy_value *ret)
{
    qy_value value = call->arguments[0];
    *ret = qy_integer(value.kind == QY_STRING ? (int64_t)st_utf8_code_points(value.text, value.length) : value.length);
    return SLUICE_OK;
}

static sluice_status is_empty(const qy_call *call, qy_value *ret)
{
    *ret = qy_boolean(call->arguments[0].length == 0);
    return SLUICE_OK;
}

static sluice_status reverse(const qy_call *call, qy_value *ret)
{
    qy_value value = call->arguments[0], *items;
    if (value.kind == QY_STRING) {
        char *text = NULL;
        PF_TRY(qy_string_new(call->cx, value.length, &text, ret));
        for (size_t at = 0, step; at < value.length; at += step) {
            uint32_t code_point;
            step = st_utf8_get(value.text + at, value.length - at, &code_point);
            memcpy(text + value.length - at - step, value.text + at, step);
        }
        return SLUICE_OK;
    }
    PF_TRY(PF_ARENA_NEW(call->cx->arena, items, value.length, call->cx->err));
    for (size_t i = 0; i < value.length; i++)
        items[i] = value.items[value.length - 1 - i];
    return qy_list(call->cx, items, value.length, ret);
}

/* The language makes a wrong kind of argument a run-time error here, so the table accepts any. */
static sluice_status range(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    for (size_t i = 0; i < call->count; i++)
        if (call->arguments[i].kind != QY_INTEGER)
            return qy_fail(cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentType", "range() takes integers, not %s",
                           qy_kind_name(call->arguments[i].kind));
    __int128 start = call->arguments[0].integer, span = call->arguments[1].integer - start;
    __int128 step = call->count == 3 ? call->arguments[2].integer : 1;
    if (step == 0)
        return qy_fail(cx->err, QY_ARGUMENT_ERROR, "NumberOutOfRange", "the step of range() cannot be 0");
    __int128 count = span * step < 0 ? 0 : span / step + 1;
    if (count >= 1 << 30)
        return pf_fail(cx->err, SLUICE_RESOURCE_LIMIT, "range() would hold more than 2^30 values");
    qy_value *items;
    PF_TRY(PF_ARENA_NEW(cx->arena, items, (size_t)count, cx->err));
    for (size_t i = 0; i < (size_t)count; i++, start += step)
        items[i] = qy_integer((int64_t)start);
    return qy_list(cx, items, (size_t)count, ret);
}

/* clang-format off */
const qy_function qy_list_functions[] = {
    {"coalesce", 1, QY_ARGUMENTS_MAX, {QY_ANY, QY_ANY, QY_ANY}, QY_ANY, coalesce, QY_TAKES_NULL, 0, {"value"},
     "Returns the first argument that is not null.", "coalesce(null, 2, 3)"},
    {"nullIf", 2, 2, {QY_ANY, QY_ANY}, QY_ANY, null_if, QY_TAKES_NULL, 0, {"value", "other"},
     "Returns null if the arguments are equal, and otherwise the first.", "nullIf('n/a', 'n/a')"},
    {"head", 1, 1, {T(LIST)}, QY_ANY, head_or_last, 0, 0, {"list"},
     "Returns the first item, or null for an empty list.", "head([1, 2, 3])"},
    {"last", 1, 1, {T(LIST)}, QY_ANY, head_or_last, 0, 1, {"list"},
     "Returns the last item, or null for an empty list.", "last([1, 2, 3])"},
    {"tail", 1, 1, {T(LIST)}, T(LIST), tail, 0, 0, {"list"},
     "Returns all items but the first.", "tail([1, 2, 3])"},
    {"size", 1, 1, {T(LIST) | T(STRING) | T(BYTES)}, T(INTEGER), size, 0, 0, {"value"},
     "Counts the items of a list, the code points of a string or the bytes of a byte array.", "size([1, 2, 3])"},
    {"char_length", 1, 1, {T(STRING)}, T(INTEGER), size, 0, 0, {"text"},
     "Counts the code points of a string.", "char_length('graph')"},
    {"character_length", 1, 1, {T(STRING)}, T(INTEGER), size, 0, 0, {"text"},
     "Is another name for `char_length`.", "character_length('graph')"},
    {"isEmpty", 1, 1, {T(LIST) | T(STRING) | T(MAP)}, T(BOOLEAN), is_empty, 0, 0, {"value"},
     "Tests whether a list, string or map is empty.", "isEmpty([])"},
    {"reverse", 1, 1, {T(LIST) | T(STRING)}, T(LIST) | T(STRING), reverse, 0, 0, {"value"},
     "Reverses the items of a list or the code points of a string.", "reverse([1, 2, 3])"},
    {"range", 2, 3, {QY_ANY, QY_ANY, QY_ANY}, T(LIST), range, 0, 0, {"start", "end", "step"},
     "Lists the integers from `start` to `end` inclusive, in steps of 1 by default.", "range(0, 10, 5)"},
    {0},
};
/* clang-format on */
