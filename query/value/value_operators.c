/*
 * The operators on values (value.h). The table `rules` says which operands are valid, at compile time and at run time.
 */
#include "query/graph/graph.h"
#include "query/value/convert.h"
#include "query/value/integral.h"
#include "query/value/point.h"
#include "query/value/regex.h"
#include "query/value/temporal.h"
#include "store/value/pattern_java.h"
#include <math.h>

#define OP(name)   (1u << QY_##name)
#define ARITHMETIC (OP(ADD) | OP(SUBTRACT) | OP(MULTIPLY) | OP(DIVIDE) | OP(MODULO))
#define PREDICATES ((OP(ADD) - 1) | OP(STARTS_WITH) | OP(ENDS_WITH) | OP(CONTAINS) | OP(MATCHES))
#define IS(name)   QY_IS(QY_##name)
/* What + joins with a string. Durations are left out, because '2020-01-31' + duration is usually a forgotten date(). */
#define PRINTABLE (QY_NUMBERS | IS(BOOLEAN) | IS(STRING) | QY_INSTANTS)

static const struct rule {
    uint32_t operators;
    qy_kinds left, right, result;
} rules[] = {
    {ARITHMETIC, IS(INTEGER), IS(INTEGER), IS(INTEGER)},
    {ARITHMETIC, IS(FLOAT), QY_NUMBERS, IS(FLOAT)},
    {ARITHMETIC, QY_NUMBERS, IS(FLOAT), IS(FLOAT)},
    {OP(POWER), QY_NUMBERS, QY_NUMBERS, IS(FLOAT)},
    {OP(ADD), IS(STRING), PRINTABLE, IS(STRING)},
    {OP(ADD), PRINTABLE, IS(STRING), IS(STRING)},
    {OP(ADD), IS(LIST), QY_ANY, IS(LIST)},
    {OP(ADD), QY_ANY, IS(LIST), IS(LIST)},
    {OP(CONCATENATE), IS(STRING), IS(STRING), IS(STRING)},
    {OP(CONCATENATE), IS(LIST), IS(LIST), IS(LIST)},
    {OP(ADD) | OP(SUBTRACT), QY_TEMPORALS, IS(DURATION), QY_TEMPORALS},
    {OP(ADD), IS(DURATION), QY_INSTANTS, QY_INSTANTS},
    {OP(MULTIPLY) | OP(DIVIDE), IS(DURATION), QY_NUMBERS, IS(DURATION)},
    {OP(MULTIPLY), QY_NUMBERS, IS(DURATION), IS(DURATION)},
    {PREDICATES, QY_ANY, QY_ANY, IS(BOOLEAN)},
    {OP(IN), QY_ANY, IS(LIST), IS(BOOLEAN)},
    {OP(INDEX), IS(LIST), IS(INTEGER), QY_ANY},
    {OP(INDEX), IS(MAP) | QY_ENTITIES | QY_TEMPORALS | IS(POINT), IS(STRING), QY_ANY},
};

qy_kinds qy_apply_kinds(qy_operator op, qy_kinds a, qy_kinds b)
{
    qy_kinds result = 0;
    a = a & ~IS(NULL) ? a & ~IS(NULL) : QY_ANY;
    b = b & ~IS(NULL) ? b & ~IS(NULL) : QY_ANY;
    for (const struct rule *rule = rules; rule < rules + sizeof rules / sizeof *rules; rule++)
        if (rule->operators >> op & 1 && rule->left & a && rule->right & b)
            result |= rule->result | IS(NULL);
    return result;
}

static const char *const symbols[QY_OPERATORS] = {
    [QY_ADD] = "+",   [QY_SUBTRACT] = "-",     [QY_MULTIPLY] = "*", [QY_DIVIDE] = "/",         [QY_MODULO] = "%",
    [QY_POWER] = "^", [QY_CONCATENATE] = "||", [QY_IN] = "IN",      [QY_INDEX] = "[] or a dot"};

static sluice_status mismatch(qy_context *cx, qy_operator op, qy_value a, qy_value b)
{
    bool keyed = op == QY_INDEX && qy_has_kind(a, IS(MAP) | QY_ENTITIES);
    return qy_fail(cx->err, QY_TYPE_ERROR, keyed ? "MapElementAccessByNonString" : "InvalidArgumentType",
                   "cannot apply %s to %s and %s", symbols[op], qy_kind_name(a.kind), qy_kind_name(b.kind));
}

static sluice_status integer_arithmetic(qy_context *cx, qy_operator op, int64_t a, int64_t b, qy_value *ret)
{
    int64_t result = 0;
    bool overflow = false;
    if (op == QY_ADD)
        overflow = __builtin_add_overflow(a, b, &result);
    else if (op == QY_SUBTRACT)
        overflow = __builtin_sub_overflow(a, b, &result);
    else if (op == QY_MULTIPLY || (op == QY_DIVIDE && b == -1))
        overflow = __builtin_mul_overflow(a, b, &result);
    else if (b == 0)
        return qy_fail(cx->err, QY_ARITHMETIC_ERROR, "DivisionByZero", "division by zero");
    else if (b != -1)
        result = op == QY_DIVIDE ? a / b : a % b;
    if (overflow)
        return qy_fail(cx->err, QY_ARITHMETIC_ERROR, "IntegerOverflow", "%lld %s %lld does not fit a 64-bit integer",
                       (long long)a, symbols[op], (long long)b);
    *ret = qy_integer(result);
    return SLUICE_OK;
}

static double float_arithmetic(qy_operator op, double a, double b)
{
    return op == QY_ADD        ? a + b
           : op == QY_SUBTRACT ? a - b
           : op == QY_MULTIPLY ? a * b
           : op == QY_DIVIDE   ? a / b
           : op == QY_MODULO   ? fmod(a, b)
                               : pow(a, b);
}

/* An operand that is no list counts as one item. */
static sluice_status join_lists(qy_context *cx, qy_value a, qy_value b, qy_value *ret)
{
    size_t left = a.kind == QY_LIST ? a.length : 1, right = b.kind == QY_LIST ? b.length : 1;
    qy_value *items;
    PF_TRY(PF_ARENA_NEW(cx->arena, items, left + right, cx->err));
    memcpy(items, a.kind == QY_LIST ? a.items : &a, left * sizeof *items);
    memcpy(items + left, b.kind == QY_LIST ? b.items : &b, right * sizeof *items);
    return qy_list(cx, items, left + right, ret);
}

static sluice_status join_strings(qy_context *cx, qy_value a, qy_value b, qy_value *ret)
{
    char *text = NULL;
    PF_TRY(qy_to_string(cx, a, &a));
    PF_TRY(qy_to_string(cx, b, &b));
    PF_TRY(qy_string_new(cx, (uint64_t)a.length + b.length, &text, ret));
    memcpy(text, a.text, a.length);
    memcpy(text + a.length, b.text, b.length);
    return SLUICE_OK;
}

static sluice_status arithmetic(qy_context *cx, qy_operator op, qy_value a, qy_value b, qy_value *ret)
{
    if (a.kind == QY_INTEGER && b.kind == QY_INTEGER && op <= QY_MODULO)
        return integer_arithmetic(cx, op, a.integer, b.integer, ret);
    if (qy_has_kind(a, QY_NUMBERS) && qy_has_kind(b, QY_NUMBERS) && op <= QY_POWER) {
        *ret = qy_float(float_arithmetic(op, qy_real(a), qy_real(b)));
        return SLUICE_OK;
    }
    qy_kinds result = qy_apply_kinds(op, QY_IS(a.kind), QY_IS(b.kind));
    if (!result)
        return mismatch(cx, op, a, b);
    if (result & IS(LIST))
        return join_lists(cx, a, b, ret);
    if (result & IS(STRING))
        return join_strings(cx, a, b, ret);
    if (op == QY_MULTIPLY || op == QY_DIVIDE)
        return a.kind == QY_DURATION ? qy_duration_scale(cx, a, b, op == QY_DIVIDE, ret)
                                     : qy_duration_scale(cx, b, a, false, ret);
    return b.kind == QY_DURATION ? qy_temporal_add(cx, a, b, op == QY_ADD ? 1 : -1, ret)
                                 : qy_temporal_add(cx, b, a, 1, ret);
}

static sluice_status watch_match(void *graph, uint64_t rows, sluice_error *err)
{
    (void)rows;
    return qy_spend(graph, ST_WATCH_ROWS, err);
}

/* cx->regex_text is one byte for the use, then the pattern. */
static sluice_status matches(qy_context *cx, qy_value text, qy_value pattern, st_pattern_use use, size_t from,
                             qy_value *ret)
{
    if (memchr(pattern.text, 0, pattern.length))
        return qy_fail(cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "write U+0000 in a pattern as \\x00");
    if (!cx->regex || cx->regex_text[0] != (char)use || qy_compare_text(qy_cstring(cx->regex_text + 1), pattern) != 0) {
        PF_TRY(qy_spend(cx->graph, pattern.length, cx->err));
        st_pattern_free(cx->regex);
        cx->regex = NULL;
        PF_TRY(PF_RESIZE(cx->regex_text, (size_t)pattern.length + 2, cx->err));
        cx->regex_text[0] = (char)use;
        memcpy(cx->regex_text + 1, pattern.text, pattern.length);
        cx->regex_text[pattern.length + 1] = '\0';
        sluice_status status = st_pattern_compile_java(cx->regex_text + 1, use, &cx->regex, cx->err);
        if (status == SLUICE_INPUT_SYNTAX && cx->err)
            return qy_fail(cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "%s", cx->err->text);
        PF_TRY(status);
    }
    st_match_watch watch = {watch_match, cx->graph, cx->err, SLUICE_OK};
    st_match match = st_pattern_match_from(cx->regex, text.text, text.length, from, &watch);
    PF_TRY(watch.status);
    if (match == ST_MATCH_LIMIT)
        return pf_fail(cx->err, SLUICE_RESOURCE_LIMIT, "a regular expression backtracks too much; simplify it");
    *ret = qy_boolean(match == ST_MATCH_YES);
    return SLUICE_OK;
}

sluice_status qy_search_regex(qy_context *cx, qy_value text, qy_value pattern, size_t from, const size_t **ret_offsets,
                              size_t *ret_groups)
{
    qy_value found = qy_null();
    PF_ASSERT(from <= text.length);
    PF_TRY(matches(cx, text, pattern, ST_PATTERN_SEARCH, from, &found));
    *ret_groups = qy_is_true(found) ? st_pattern_groups(cx->regex, ret_offsets) : 0;
    return SLUICE_OK;
}

static bool has_substring(qy_operator op, qy_value text, qy_value part)
{
    if (part.length > text.length)
        return false;
    if (op == QY_CONTAINS)
        return memmem(text.text, text.length, part.text, part.length) != NULL;
    return memcmp(text.text + (op == QY_ENDS_WITH ? text.length - part.length : 0), part.text, part.length) == 0;
}

static sluice_status membership(qy_context *cx, qy_value value, qy_value list, qy_value *ret)
{
    *ret = qy_boolean(false);
    for (size_t i = 0; i < list.length && !qy_is_true(*ret); i++) {
        qy_value equal;
        PF_TRY(qy_equals(cx, value, list.items[i], &equal));
        if (equal.kind == QY_NULL || equal.boolean)
            *ret = equal;
    }
    return SLUICE_OK;
}

static sluice_status element(qy_context *cx, qy_value a, qy_value b, qy_value *ret)
{
    if (a.kind == QY_LIST && b.kind == QY_INTEGER) {
        int64_t index = b.integer < 0 ? b.integer + a.length : b.integer;
        *ret = index >= 0 && index < a.length ? a.items[index] : qy_null();
        return SLUICE_OK;
    }
    if (b.kind != QY_STRING || !qy_has_kind(a, IS(MAP) | QY_ENTITIES | QY_TEMPORALS | IS(POINT)))
        return mismatch(cx, QY_INDEX, a, b);
    if (qy_has_kind(a, QY_TEMPORALS))
        return qy_temporal_component(cx, a, b, ret);
    if (a.kind == QY_POINT)
        return qy_point_component(cx, a, b, ret);
    if (a.kind != QY_MAP)
        return qy_graph_property(cx->graph, qy_ref_of(a), &(qy_name){.text = b.text, .length = b.length}, cx->arena,
                                 ret, cx->err);
    const qy_value *found = qy_map_find(a, b);
    *ret = found ? *found : qy_null();
    return SLUICE_OK;
}

sluice_status qy_apply(qy_context *cx, qy_operator op, qy_value a, qy_value b, qy_value *ret)
{
    static const uint8_t accepted[] = {[QY_EQUAL] = QY_SAME,    [QY_NOT_EQUAL] = QY_BELOW | QY_ABOVE,
                                       [QY_LESS] = QY_BELOW,    [QY_LESS_EQUAL] = QY_BELOW | QY_SAME,
                                       [QY_GREATER] = QY_ABOVE, [QY_GREATER_EQUAL] = QY_ABOVE | QY_SAME};
    *ret = qy_null();
    if (b.kind == QY_NULL || (a.kind == QY_NULL && op != QY_IN))
        return SLUICE_OK;
    if (op <= QY_GREATER_EQUAL && a.kind == QY_INTEGER && b.kind == QY_INTEGER) {
        *ret = qy_boolean(accepted[op] & (a.integer < b.integer   ? QY_BELOW
                                          : a.integer > b.integer ? QY_ABOVE
                                                                  : QY_SAME));
    } else if (op <= QY_NOT_EQUAL) {
        qy_value equal;
        PF_TRY(qy_equals(cx, a, b, &equal));
        if (equal.kind != QY_NULL)
            *ret = qy_boolean(equal.boolean == (op == QY_EQUAL));
    } else if (op <= QY_GREATER_EQUAL) {
        qy_comparison comparison = QY_INCOMPARABLE;
        PF_TRY(qy_compare(cx, a, b, &comparison));
        if (comparison != QY_INCOMPARABLE && (a.kind != QY_POINT || accepted[op] & QY_SAME)) /* p < p is null too */
            *ret = qy_boolean(accepted[op] & comparison);
    } else if (op <= QY_CONCATENATE) {
        return arithmetic(cx, op, a, b, ret);
    } else if (op == QY_INDEX) {
        return element(cx, a, b, ret);
    } else if (op == QY_IN) {
        if (b.kind != QY_LIST)
            return mismatch(cx, op, a, b);
        return membership(cx, a, b, ret);
    } else if (a.kind == QY_STRING && b.kind == QY_STRING) {
        if (op == QY_MATCHES)
            return matches(cx, a, b, ST_PATTERN_WHOLE, 0, ret);
        *ret = qy_boolean(has_substring(op, a, b));
    }
    return SLUICE_OK;
}

sluice_status qy_negate(qy_context *cx, qy_value value, qy_value *ret)
{
    if (!qy_has_kind(value, QY_NUMBERS | IS(DURATION) | IS(NULL)))
        return qy_fail(cx->err, QY_TYPE_ERROR, "InvalidArgumentType", "cannot apply - to %s", qy_kind_name(value.kind));
    return qy_apply(cx, QY_MULTIPLY, value, qy_integer(-1), ret);
}

static int64_t slice_bound(int64_t index, int64_t length)
{
    index += index < 0 ? length : 0;
    return index < 0 ? 0 : index < length ? index : length;
}

sluice_status qy_slice(qy_context *cx, qy_value list, qy_value from, qy_value to, qy_value *ret)
{
    *ret = qy_null();
    if (list.kind == QY_NULL || from.kind == QY_NULL || to.kind == QY_NULL)
        return SLUICE_OK;
    from = qy_narrow_float(from);
    to = qy_narrow_float(to);
    if (list.kind != QY_LIST || from.kind != QY_INTEGER || to.kind != QY_INTEGER)
        return qy_fail(cx->err, QY_TYPE_ERROR, "InvalidArgumentType",
                       "a slice takes List[Integer..Integer], not %s[%s..%s]", qy_kind_name(list.kind),
                       qy_kind_name(from.kind), qy_kind_name(to.kind));
    int64_t first = slice_bound(from.integer, list.length), end = slice_bound(to.integer, list.length);
    return qy_list(cx, list.items + first, end > first ? (size_t)(end - first) : 0, ret);
}
