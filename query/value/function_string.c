/*
 * Functions of strings. Positions and lengths count code points.
 */
#include "query/value/function_impl.h"
#include "store/format/utf8.h"
#include "store/index/unicode.h"
#include <stdio.h>

enum { LEFT = 1, RIGHT = 2 };

/* The byte after the first `count` code points, or the end. */
static size_t skip(qy_value string, int64_t count)
{
    size_t at = 0;
    for (; at < string.length && count > 0; count--)
        for (at++; at < string.length && (string.text[at] & 0xC0) == 0x80;)
            at++;
    return at;
}

static qy_value rest(qy_value string, size_t bytes)
{
    return qy_string(string.text + bytes, string.length - bytes);
}

static sluice_status substring(const qy_call *call, qy_value *ret)
{
    for (size_t i = 1; i < call->count; i++)
        if (call->arguments[i].integer < 0)
            return qy_fail(call->cx->err, QY_ARGUMENT_ERROR, "NumberOutOfRange", "argument %zu of %s() is negative",
                           i + 1, call->function->name);
    qy_value string = call->arguments[0];
    int64_t start = call->arguments[1].integer, length = call->count > 2 ? call->arguments[2].integer : INT64_MAX;
    if (call->function->variant == LEFT)
        length = start, start = 0;
    if (call->function->variant == RIGHT)
        start = (int64_t)st_utf8_code_points(string.text, string.length) - start;
    string = rest(string, skip(string, start));
    *ret = qy_string(string.text, skip(string, length));
    return SLUICE_OK;
}

/* Unicode's white space, except for the spaces that do not break. */
static bool is_space(uint32_t c)
{
    return (c >= 9 && c <= 13) || (c >= 28 && c <= 32) || c == 0x1680 || (c >= 0x2000 && c <= 0x200A && c != 0x2007) ||
           c == 0x2028 || c == 0x2029 || c == 0x205F || c == 0x3000;
}

static sluice_status trim(const qy_call *call, qy_value *ret)
{
    qy_value string = call->arguments[0];
    size_t first = string.length, end = 0; /* of the characters to keep */
    for (size_t at = 0, step; at < string.length; at += step) {
        uint32_t c;
        step = st_utf8_get(string.text + at, string.length - at, &c);
        if (call->count > 1)
            PF_TRY(qy_visit(call->cx->graph, call->arguments[1], call->cx->err));
        if (call->count > 1 ? !memmem(call->arguments[1].text, call->arguments[1].length, string.text + at, step)
                            : !is_space(c))
            first = first < at ? first : at, end = at + step;
    }
    first = call->function->variant & LEFT ? first : 0;
    end = call->function->variant & RIGHT ? end : string.length;
    *ret = qy_string(string.text + first, end > first ? end - first : 0);
    return SLUICE_OK;
}

/* Frees the buffer, which work that gave `status` has filled. */
static sluice_status take_buffer(qy_context *cx, sluice_status status, pf_buffer *text, qy_value *ret)
{
    if (status == SLUICE_OK)
        status = qy_string_copy(cx, text->length ? (const char *)text->data : "", text->length, ret);
    pf_buffer_free(text);
    return status;
}

static sluice_status change_unicode_case(qy_context *cx, qy_value string, bool upper, qy_value *ret)
{
    pf_buffer text = {0};
    return take_buffer(cx, st_unicode_change_case((st_datum){string.text, string.length}, upper, &text, cx->err), &text,
                       ret);
}

static sluice_status normalize(const qy_call *call, qy_value *ret)
{
    static const char *const forms[] = {[ST_NFC] = "nfc", [ST_NFD] = "nfd", [ST_NFKC] = "nfkc", [ST_NFKD] = "nfkd"};
    const st_datum string = {call->arguments[0].text, call->arguments[0].length};
    pf_buffer text = {0};
    for (st_normal_form form = ST_NFC; form <= ST_NFKD; form++)
        if (call->count == 1 || st_ascii_is(call->arguments[1].text, call->arguments[1].length, forms[form]))
            return take_buffer(call->cx, st_unicode_normalize(string, form, &text, call->cx->err), &text, ret);
    return qy_fail(call->cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                   "the normal form must be NFC, NFD, NFKC or NFKD");
}

static sluice_status is_normalized(const qy_call *call, qy_value *ret)
{
    *ret = qy_null();
    if (call->arguments[0].kind == QY_STRING) {
        PF_TRY(normalize(call, ret));
        *ret = qy_boolean(qy_compare_text(*ret, call->arguments[0]) == 0);
    }
    return SLUICE_OK;
}

static sluice_status change_case(const qy_call *call, qy_value *ret)
{
    qy_value string = call->arguments[0];
    char *text = NULL, first = call->function->variant ? 'a' : 'A';
    PF_TRY(qy_string_new(call->cx, string.length, &text, ret));
    for (size_t i = 0; i < string.length; i++) {
        char c = string.text[i];
        if (c & 0x80)
            return change_unicode_case(call->cx, string, call->function->variant, ret);
        text[i] = (char)(c >= first && c < first + 26 ? c ^ 32 : c);
    }
    return SLUICE_OK;
}

/* Counts the pieces between the separators, and stores them unless `pieces` is NULL. An empty separator
 * stands between any two characters. */
static sluice_status cut(qy_context *cx, qy_value string, const qy_value *separators, size_t separator_count,
                         qy_value *pieces, size_t *ret_count)
{
    size_t count = 0, start = 0, compared = 0;
    for (size_t at = 0; at < string.length;) {
        const qy_value *found = NULL;
        for (const qy_value *s = separators; s < separators + separator_count && !found; s++) {
            compared += 1 + s->length / QY_STEP_BYTES;
            if (compared >= 256) {
                PF_TRY(qy_spend(cx->graph, compared / 16, cx->err));
                compared = 0;
            }
            if (s->length ? s->length <= string.length - at && memcmp(string.text + at, s->text, s->length) == 0
                          : at > start)
                found = s;
        }
        if (!found) {
            at += skip(rest(string, at), 1);
            continue;
        }
        if (pieces)
            pieces[count] = qy_string(string.text + start, at - start);
        count++, start = at += found->length;
    }
    if (pieces)
        pieces[count] = rest(string, start);
    *ret_count = count + 1;
    return SLUICE_OK;
}

static sluice_status split(const qy_call *call, qy_value *ret)
{
    qy_value given = call->arguments[1], *pieces;
    const qy_value *separators = given.kind == QY_LIST ? given.items : &given;
    size_t separator_count = given.kind == QY_LIST ? given.length : 1;
    for (size_t i = 0; i < separator_count; i++)
        if (separators[i].kind != QY_STRING)
            return qy_fail(call->cx->err, QY_TYPE_ERROR, "InvalidArgumentValue",
                           "the separators of split() must be strings");
    size_t count = 0;
    PF_TRY(qy_visit(call->cx->graph, given, call->cx->err));
    PF_TRY(cut(call->cx, call->arguments[0], separators, separator_count, NULL, &count));
    PF_TRY(PF_ARENA_NEW(call->cx->arena, pieces, count, call->cx->err));
    PF_TRY(cut(call->cx, call->arguments[0], separators, separator_count, pieces, &count));
    return qy_list(call->cx, pieces, count, ret);
}

static sluice_status replace(const qy_call *call, qy_value *ret)
{
    qy_value string = call->arguments[0], search = call->arguments[1], with = call->arguments[2], pieces;
    PF_TRY(split(call, &pieces));
    /* The empty string also occurs at both ends. */
    bool before = search.length == 0, after = before && string.length > 0;
    uint64_t count = (uint64_t)pieces.length - 1 + before + after;
    char *at = NULL;
    PF_TRY(qy_string_new(call->cx, string.length - count * search.length + count * with.length, &at, ret));
    for (size_t i = 0; i < pieces.length; i++) {
        at = mempcpy(at, with.text, i > 0 || before ? with.length : 0);
        at = mempcpy(at, pieces.items[i].text, pieces.items[i].length);
    }
    memcpy(at, with.text, after ? with.length : 0);
    return SLUICE_OK;
}

static sluice_status random_uuid(const qy_call *call, qy_value *ret)
{
    unsigned long long high = qy_random(call->cx), low = qy_random(call->cx);
    char text[40];
    (void)snprintf(text, sizeof text, "%08llx-%04llx-4%03llx-%04llx-%012llx", high >> 32, high >> 16 & 0xFFFF,
                   high & 0xFFF, 0x8000 | low >> 50, low & 0xFFFFFFFFFFFF);
    return qy_string_copy(call->cx, text, 36, ret);
}

/* clang-format off */
const qy_function qy_string_functions[] = {
    {"substring", 2, 3, {T(STRING), T(INTEGER), T(INTEGER)}, T(STRING), substring, 0, 0, {"text", "start", "length"},
     "Returns `length` code points, or all the rest, from the position `start`, which counts from 0.",
     "substring('graph', 1, 3)"},
    {"left", 2, 2, {T(STRING), T(INTEGER)}, T(STRING), substring, 0, LEFT, {"text", "length"},
     "Returns the first `length` code points.", "left('graph', 2)"},
    {"right", 2, 2, {T(STRING), T(INTEGER)}, T(STRING), substring, 0, RIGHT, {"text", "length"},
     "Returns the last `length` code points.", "right('graph', 2)"},
    {"trim", 1, 1, {T(STRING)}, T(STRING), trim, 0, LEFT | RIGHT, {"text"},
     "Removes white space from both ends.", "trim(' a b ')"},
    {"btrim", 1, 2, {T(STRING), T(STRING)}, T(STRING), trim, 0, LEFT | RIGHT, {"text", "characters"},
     "Removes white space, or else any of `characters`, from both ends.", "btrim('-+a-', '+-')"},
    {"ltrim", 1, 2, {T(STRING), T(STRING)}, T(STRING), trim, 0, LEFT, {"text", "characters"},
     "Removes white space, or else any of `characters`, from the start.", "ltrim('0070', '0')"},
    {"rtrim", 1, 2, {T(STRING), T(STRING)}, T(STRING), trim, 0, RIGHT, {"text", "characters"},
     "Removes white space, or else any of `characters`, from the end.", "rtrim('0070', '0')"},
    {"toLower", 1, 1, {T(STRING)}, T(STRING), change_case, 0, 0, {"text"},
     "Converts to lower case, whatever the locale.", "toLower('Graph')"},
    {"lower", 1, 1, {T(STRING)}, T(STRING), change_case, 0, 0, {"text"},
     "Is another name for `toLower`.", "lower('Graph')"},
    {"toUpper", 1, 1, {T(STRING)}, T(STRING), change_case, 0, 1, {"text"},
     "Converts to upper case, whatever the locale.", "toUpper('Graph')"},
    {"upper", 1, 1, {T(STRING)}, T(STRING), change_case, 0, 1, {"text"},
     "Is another name for `toUpper`.", "upper('Graph')"},
    {"normalize", 1, 2, {T(STRING), T(STRING)}, T(STRING), normalize, 0, 0, {"text", "form"},
     "Converts to Unicode's normal form NFC (default), NFD, NFKC or NFKD.", "normalize('x²', 'NFKC')"},
    {"isNormalized", 1, 2, {QY_ANY, T(STRING)}, T(BOOLEAN), is_normalized, 0, 0, {"value", "form"},
     "Tests whether `normalize` keeps a string, and is null for other values.", "isNormalized('x²')"},
    {"split", 2, 2, {T(STRING), T(STRING) | T(LIST)}, T(LIST), split, 0, 0, {"text", "separator"},
     "Splits a string at a separator, or at any of a list of separators.", "split('a,b;c', [',', ';'])"},
    {"replace", 3, 3, {T(STRING), T(STRING), T(STRING)}, T(STRING), replace, 0, 0, {"text", "search", "replacement"},
     "Replaces every occurrence of the literal text `search`.", "replace('a.b.c', '.', '/')"},
    {"randomUUID", 0, 0, {0}, T(STRING), random_uuid, QY_RANDOM, 0, {0},
     "Returns a pseudorandom version 4 UUID, which is not suitable as a secret.", "size(randomUUID())"},
    {0},
};
/* clang-format on */
