/* See query/value/value_type.h. */
#include "query/value/value_type.h"
#include "query/value/function_impl.h"

/* clang-format off */
const struct qy_type_name qy_type_names[] = {
    {"BOOLEAN", T(BOOLEAN)}, {"STRING", T(STRING)}, {"BYTES", T(BYTES)}, {"INTEGER", T(INTEGER)}, {"FLOAT", T(FLOAT)},
    {"DATE", T(DATE)}, {"LOCAL TIME", T(LOCAL_TIME)}, {"ZONED TIME", T(TIME)}, {"LOCAL DATETIME", T(LOCAL_DATETIME)},
    {"ZONED DATETIME", T(DATETIME)}, {"DURATION", T(DURATION)}, {"POINT", T(POINT)}, {"NODE", T(NODE)},
    {"RELATIONSHIP", T(RELATIONSHIP)}, {"MAP", T(MAP)}, {"PATH", T(PATH)},
    {"NULL", 0}, {"BOOL", T(BOOLEAN)}, {"VARCHAR", T(STRING)}, {"INT", T(INTEGER)},
    {"SIGNED INTEGER", T(INTEGER)}, {"VERTEX", T(NODE)}, {"EDGE", T(RELATIONSHIP)},
    {"TIME WITHOUT TIME ZONE", T(LOCAL_TIME)}, {"TIME WITHOUT TIMEZONE", T(LOCAL_TIME)},
    {"TIME WITH TIME ZONE", T(TIME)}, {"TIME WITH TIMEZONE", T(TIME)},
    {"TIMESTAMP WITHOUT TIME ZONE", T(LOCAL_DATETIME)}, {"TIMESTAMP WITHOUT TIMEZONE", T(LOCAL_DATETIME)},
    {"TIMESTAMP WITH TIME ZONE", T(DATETIME)}, {"TIMESTAMP WITH TIMEZONE", T(DATETIME)},
    {"ANY NODE", T(NODE)}, {"ANY VERTEX", T(NODE)}, {"ANY RELATIONSHIP", T(RELATIONSHIP)},
    {"ANY EDGE", T(RELATIONSHIP)}, {"ANY MAP", T(MAP)}, {"ANY VALUE", QY_ANY}, {"ANY", QY_ANY}, {0}};
/* clang-format on */

static qy_kinds kinds_of(qy_value type)
{
    return (qy_kinds)type.items[0].integer;
}

/* Does `wide` include each value of `narrow`? */
static sluice_status includes(qy_context *cx, qy_value wide, qy_value narrow, bool *ret)
{
    *ret = !(kinds_of(narrow) & ~kinds_of(wide));
    for (size_t i = 1; *ret && i < narrow.length; i++) {
        *ret = kinds_of(wide) & T(LIST);
        for (size_t j = 1; !*ret && j < wide.length; j++)
            PF_TRY(includes(cx, wide.items[j], narrow.items[i], ret));
    }
    return qy_spend(cx->graph, 1, cx->err);
}

/* Types with fewer alternatives come first; then the first name that only one of them has decides. */
static bool precedes(qy_value a, qy_value b)
{
    const qy_kinds x = kinds_of(a) & ~T(NULL), y = kinds_of(b) & ~T(NULL);
    const int64_t more = __builtin_popcount(x) - __builtin_popcount(y) + (int64_t)a.length - b.length;
    for (const struct qy_type_name *name = qy_type_names; !more && name->kinds; name++)
        if ((x ^ y) & name->kinds)
            return x & name->kinds;
    return more || a.length == 1 ? more < 0 : precedes(a.items[1], b.items[1]);
}

/* Keeps the list types in order, and none of them inside another. */
static sluice_status add_list_type(qy_context *cx, qy_value *parts, size_t *count, qy_value inner)
{
    bool included = false;
    size_t kept = 1;
    for (size_t i = 1; i < *count; i++) {
        PF_TRY(includes(cx, parts[i], inner, &included));
        if (included)
            return SLUICE_OK;
    }
    for (size_t i = 1; i < *count; i++) {
        PF_TRY(includes(cx, inner, parts[i], &included));
        if (!included)
            parts[kept++] = parts[i];
    }
    for (*count = kept + 1; kept > 1 && precedes(inner, parts[kept - 1]); kept--)
        parts[kept] = parts[kept - 1];
    parts[kept] = inner;
    return SLUICE_OK;
}

/* The narrowest type that includes the values. */
static sluice_status type_of(qy_context *cx, const qy_value *values, size_t count, qy_value *ret)
{
    qy_value *parts, inner;
    qy_kinds kinds = 0;
    size_t lists = 0, used = 1;
    PF_TRY(qy_spend(cx->graph, count, cx->err));
    for (size_t i = 0; i < count; i++) {
        lists += values[i].kind == QY_LIST;
        kinds |= QY_IS(values[i].kind);
    }
    PF_TRY(PF_ARENA_NEW(cx->arena, parts, lists + 1, cx->err));
    parts[0] = qy_integer(kinds & ~T(LIST));
    for (size_t i = 0; lists && i < count; i++)
        if (values[i].kind == QY_LIST) {
            PF_TRY(type_of(cx, values[i].items, values[i].length, &inner));
            PF_TRY(add_list_type(cx, parts, &used, inner));
        }
    return qy_list(cx, parts, used, ret);
}

static sluice_status is_typed(const qy_call *call, qy_value *ret)
{
    qy_value type;
    *ret = qy_boolean(false);
    PF_TRY(type_of(call->cx, call->arguments, 1, &type));
    return includes(call->cx, call->arguments[1], type, &ret->boolean);
}

const qy_function qy_is_typed = {"IS ::", 2, 2, {QY_ANY, T(LIST)}, T(BOOLEAN), is_typed, .flags = QY_TAKES_NULL};

static sluice_status print_type(qy_value type, pf_buffer *text, sluice_error *err)
{
    const char *suffix = kinds_of(type) & T(NULL) ? "" : " NOT NULL";
    const size_t start = text->length;
    for (const struct qy_type_name *name = qy_type_names; name->kinds; name++) {
        for (size_t i = 1; name->kinds == T(PATH) && i < type.length; i++) {
            PF_TRY(pf_buffer_append_text(text, text->length > start ? " | LIST<" : "LIST<", err));
            PF_TRY(print_type(type.items[i], text, err));
            PF_TRY(pf_buffer_append_format(text, err, ">%s", suffix));
        }
        if (kinds_of(type) & name->kinds)
            PF_TRY(
                pf_buffer_append_format(text, err, "%s%s%s", text->length > start ? " | " : "", name->words, suffix));
    }
    return text->length > start ? SLUICE_OK : pf_buffer_append_text(text, *suffix ? "NOTHING" : "NULL", err);
}

sluice_status qy_value_type(const qy_call *call, qy_value *ret)
{
    pf_buffer text = {0};
    qy_value type;
    PF_TRY(type_of(call->cx, call->arguments, 1, &type));
    sluice_status status = print_type(type, &text, call->cx->err);
    if (status == SLUICE_OK)
        status = qy_string_copy(call->cx, text.data, text.length, ret);
    pf_buffer_free(&text);
    return status;
}
