/*
 * apoc.text. Positions and lengths count code points. A result is joined from parts in the arena, which bounds it.
 */
#include "platform/percent.h"
#include "query/apoc/apoc.h"
#include "query/value/convert.h"
#include "query/value/regex.h"
#include "store/format/utf8.h"
#include "store/value/pattern.h"
#include "store/value/scalar.h"
#include <stdio.h>
#include <stdlib.h>

static qy_value between(const char *from, const char *to)
{
    return qy_string(from, (size_t)(to - from));
}

static sluice_status join(const qy_call *call, qy_value *ret)
{
    const qy_value list = call->arguments[0];
    qy_values parts = {0};
    for (size_t i = 0; i < list.length; i++) {
        const qy_value item = list.items[i].kind == QY_NULL ? qy_cstring("null") : list.items[i];
        if (item.kind != QY_STRING)
            return APOC_FAIL(call->cx, "only strings can be joined, not %s; use toStringList()",
                             qy_kind_name(item.kind));
        if (i > 0)
            PF_TRY(QY_PUSH(call->cx, &parts, call->arguments[1]));
        PF_TRY(QY_PUSH(call->cx, &parts, item));
    }
    return qy_apoc_join(call->cx, &parts, ret);
}

/* ---- regular expressions ---- */

/* For each match the list of its groups, which point into the text. */
static sluice_status regex_groups(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    const qy_value text = call->arguments[0], pattern = call->arguments[1];
    qy_values matches = {0};
    for (size_t from = 0; text.kind != QY_NULL && pattern.kind != QY_NULL && from <= text.length;) {
        const size_t *offsets;
        size_t count;
        qy_value *groups, match;
        PF_TRY(qy_search_regex(cx, text, pattern, from, &offsets, &count));
        if (count == 0)
            break;
        PF_TRY(qy_spend(cx->graph, count, cx->err));
        PF_TRY(PF_ARENA_NEW(cx->arena, groups, count, cx->err));
        for (size_t i = 0; i < count; i++) {
            const size_t start = offsets[2 * i], end = offsets[2 * i + 1];
            if (start == SIZE_MAX)
                continue;
            if (offsets[0] < from || start > end)
                return APOC_FAIL(cx, "a match is not a part of the text; remove \\K from the pattern");
            groups[i] = qy_string(text.text + start, end - start);
        }
        from = offsets[1];
        if (groups->length == 0)
            from += from < text.length ? st_utf8_sequence((const uint8_t *)text.text + from, text.length - from) : 1;
        PF_TRY(qy_list(cx, groups, count, &match));
        PF_TRY(QY_PUSH(cx, &matches, match));
    }
    return qy_list(cx, matches.items, matches.count, ret);
}

/* Runs the body with the list of matches as $text, and a map from names to the numbers of groups as $regex. */
static sluice_status name_groups(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    PF_ARRAY(qy_entry) names = {0};
    qy_value inputs[2];
    size_t group;
    PF_TRY(regex_groups(call, &inputs[0]));
    for (const char *name; inputs[0].length > 0 && (name = st_pattern_group_name(cx->regex, names.count, &group));) {
        qy_entry entry = {.value = qy_integer((int64_t)group)};
        PF_TRY(qy_string_copy(cx, name, strlen(name), &entry.key));
        PF_TRY(QY_PUSH(cx, &names, entry));
    }
    PF_TRY(qy_map(cx, names.items, names.count, &inputs[1]));
    return qy_body(&(qy_call){cx, call->function, inputs, 2}, ret);
}

static bool is_digit(const char *at, const char *end)
{
    return at < end && *at >= '0' && *at <= '9';
}

/* $1 is a group, with as many digits as still name one. A backslash quotes the next character. */
static sluice_status add_replacement(qy_context *cx, qy_value replacement, qy_value groups, qy_values *parts)
{
    PF_TRY(qy_spend(cx->graph, 1 + qy_cost(replacement), cx->err));
    for (const char *at = replacement.text, *end = at + replacement.length; at < end;) {
        if (*at != '$') {
            at += *at == '\\' && at + 1 < end;
            const char *start = at++;
            while (at < end && *at != '$' && *at != '\\')
                at++;
            PF_TRY(QY_PUSH(cx, parts, between(start, at)));
            continue;
        }
        const char *digits = ++at;
        size_t group = 0;
        while (is_digit(at, end) && group * 10 + (size_t)(*at - '0') < groups.length)
            group = group * 10 + (size_t)(*at++ - '0');
        if (at == digits)
            return APOC_FAIL(cx, "$ in a replacement needs the number of a group; write \\$ for the character");
        if (groups.items[group].kind != QY_NULL)
            PF_TRY(QY_PUSH(cx, parts, groups.items[group]));
    }
    return SLUICE_OK;
}

static sluice_status replace(const qy_call *call, qy_value *ret)
{
    const char *at = call->arguments[0].text, *end = at + call->arguments[0].length;
    qy_values parts = {0};
    qy_value matches;
    PF_TRY(regex_groups(call, &matches));
    for (size_t i = 0; i < matches.length; i++) {
        const qy_value match = matches.items[i].items[0];
        PF_TRY(QY_PUSH(call->cx, &parts, between(at, match.text)));
        PF_TRY(add_replacement(call->cx, call->arguments[2], matches.items[i], &parts));
        at = match.text + match.length;
    }
    PF_TRY(QY_PUSH(call->cx, &parts, between(at, end)));
    return qy_apoc_join(call->cx, &parts, ret);
}

/* As in Java, an empty match at the start does not split, and a limit of 0 drops the empty parts at the end. */
static sluice_status split(const qy_call *call, qy_value *ret)
{
    const qy_value text = call->arguments[0];
    const int64_t limit = call->count > 2 ? call->arguments[2].integer : 0;
    const char *at = text.text;
    qy_values parts = {0};
    qy_value matches;
    PF_TRY(regex_groups(call, &matches));
    for (size_t i = 0; i < matches.length && (int64_t)parts.count + 1 != limit; i++) {
        const qy_value match = matches.items[i].items[0];
        if (match.text + match.length > text.text)
            PF_TRY(QY_PUSH(call->cx, &parts, between(at, match.text)));
        at = match.text + match.length;
    }
    PF_TRY(QY_PUSH(call->cx, &parts, between(at, text.text + text.length)));
    while (limit == 0 && text.length > 0 && parts.count > 0 && parts.items[parts.count - 1].length == 0)
        parts.count--;
    return qy_list(call->cx, parts.items, parts.count, ret);
}

/* ---- others ---- */

static sluice_status list_positions(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    const qy_value text = call->arguments[0], part = call->arguments[1];
    const int64_t from = call->count > 2 && call->arguments[2].kind == QY_INTEGER ? call->arguments[2].integer : 0;
    const int64_t to = call->count > 3 && call->arguments[3].kind == QY_INTEGER ? call->arguments[3].integer : -1;
    qy_values positions = {0};
    int64_t position = 0;
    if (text.kind == QY_NULL)
        return SLUICE_OK;
    for (const char *at = text.text, *end = at + text.length; part.kind != QY_NULL && at < end; position++) {
        const char *found = memmem(at, (size_t)(end - at), part.text, part.length);
        if (!found)
            break;
        PF_TRY(qy_spend(cx->graph, 1 + qy_cost(part), cx->err));
        position += (int64_t)st_utf8_code_points(at, (size_t)(found - at));
        if (position >= from && (to == -1 || position < to))
            PF_TRY(QY_PUSH(cx, &positions, qy_integer(position)));
        at = found + st_utf8_sequence((const uint8_t *)found, (size_t)(end - found));
    }
    return qy_list(cx, positions.items, positions.count, ret);
}

static sluice_status repeat(const qy_call *call, qy_value *ret)
{
    return qy_apoc_repeat(call->cx, call->arguments[0], call->arguments[1].integer, ret);
}

/* As for an HTML form: a space becomes +. */
static sluice_status url_encode(const qy_call *call, qy_value *ret)
{
    const qy_value text = call->arguments[0];
    char *made;
    PF_TRY(qy_string_new(call->cx, 3 * (uint64_t)text.length + 1, &made, ret));
    const size_t length = pf_percent_encode(text.text, text.length, " .-*_", made);
    for (size_t i = 0; i < length; i++)
        if (made[i] == ' ')
            made[i] = '+';
    *ret = qy_string(made, length);
    return SLUICE_OK;
}

static sluice_status url_decode(const qy_call *call, qy_value *ret)
{
    const qy_value text = call->arguments[0];
    char *made;
    PF_TRY(qy_string_new(call->cx, text.length, &made, ret));
    if (!pf_percent_is_valid(text.text, text.length))
        return APOC_FAIL(call->cx, "%% in a URL needs two hexadecimal digits");
    const size_t length = pf_percent_decode(text.text, text.length, PF_PERCENT_PLUS_IS_SPACE, made);
    *ret = qy_string(made, length);
    return st_utf8_is_valid(made, length) ? SLUICE_OK : APOC_FAIL(call->cx, "the decoded text is not UTF-8");
}

static sluice_status edit_distance(const qy_call *call, qy_value *ret)
{
    const qy_value a = call->arguments[0], b = call->arguments[1];
    const size_t count = st_utf8_code_points(b.text, b.length);
    uint32_t *row, x, y; /* row[j]: the distance between what has been read of `a` and j code points of `b` */
    PF_TRY(PF_ARENA_NEW(call->cx->arena, row, count + 1, call->cx->err));
    for (uint32_t j = 0; j <= count; j++)
        row[j] = j;
    for (size_t i = 0; i < a.length;) {
        uint32_t diagonal = row[0]++;
        i += st_utf8_get(a.text + i, a.length - i, &x);
        PF_TRY(qy_spend(call->cx->graph, 1 + count / 8, call->cx->err));
        for (size_t j = 1, at = 0; j <= count; j++) {
            at += st_utf8_get(b.text + at, b.length - at, &y);
            const uint32_t replaced = diagonal + (x != y), gap = 1 + (row[j] < row[j - 1] ? row[j] : row[j - 1]);
            diagonal = row[j];
            row[j] = replaced < gap ? replaced : gap;
        }
    }
    *ret = qy_integer(row[count]);
    return SLUICE_OK;
}

typedef struct letter {
    uint32_t code;
    bool matched;
} letter;

static sluice_status read_letters(qy_context *cx, qy_value text, letter **ret_letters, size_t *ret_count)
{
    *ret_count = st_utf8_code_points(text.text, text.length);
    PF_TRY(PF_ARENA_NEW(cx->arena, *ret_letters, *ret_count, cx->err));
    for (size_t i = 0, at = 0; i < *ret_count; i++)
        at += st_utf8_get(text.text + at, text.length - at, &(*ret_letters)[i].code);
    return SLUICE_OK;
}

/* Two letters match if they are equal and less than half the longer text apart. A common prefix counts from 0.7 on. */
static sluice_status jaro_winkler_distance(const qy_call *call, qy_value *ret)
{
    letter *texts[2];
    size_t counts[2], matches = 0, misplaced = 0, prefix = 0;
    for (size_t i = 0; i < 2; i++)
        PF_TRY(read_letters(call->cx, call->arguments[i], &texts[i], &counts[i]));
    const bool longer = counts[0] <= counts[1];
    letter *a = texts[!longer], *b = texts[longer];
    const size_t least = counts[!longer], most = counts[longer], reach = most > 1 ? most / 2 - 1 : 0;
    for (size_t i = 0; i < least; i++) {
        PF_TRY(qy_spend(call->cx->graph, 1 + reach / 8, call->cx->err));
        for (size_t k = i > reach ? i - reach : 0; k < most && k <= i + reach && !a[i].matched; k++)
            if (!b[k].matched && a[i].code == b[k].code)
                a[i].matched = b[k].matched = true;
        matches += a[i].matched;
        prefix += prefix == i && i < 4 && a[i].code == b[i].code;
    }
    for (size_t i = 0, k = 0; i < least; i++) {
        while (a[i].matched && !b[k].matched)
            k++;
        misplaced += a[i].matched && a[i].code != b[k++].code;
    }
    const double m = (double)matches;
    const double jaro =
        matches ? (m / (double)least + m / (double)most + (m - (double)misplaced / 2) / m) / 3 : most == 0;
    *ret = qy_float(1 - (jaro < 0.7 ? jaro : jaro + 0.1 * (double)prefix * (1 - jaro)));
    return SLUICE_OK;
}

static sluice_status base64(const qy_call *call, qy_value *ret)
{
    const qy_value text = call->arguments[0];
    size_t length;
    char *made;
    PF_TRY(qy_string_new(call->cx, (uint64_t)text.length / 3 * 4 + 5, &made, ret));
    if (call->function->variant)
        length = st_format_base64(text.text, text.length, made);
    else if (st_parse_base64(text.text, text.length, (uint8_t *)made, &length) != ST_PARSE_OK ||
             !st_utf8_is_valid(made, length))
        return APOC_FAIL(call->cx, "the text is not UTF-8 in padded base64");
    *ret = qy_string(made, length);
    return SLUICE_OK;
}

#define PADDING             "apoc.text.repeat(left(coalesce($pad, ' '), 1), $width - size($text))"
#define FIRST(change, text) change "(left(" text ", 1)) + substring(" text ", 1)"
#define EACH_FIRST(change)  "RETURN trim(apoc.text.join([w IN split($text, ' ') | " FIRST(change, "w") "], ' '))"

/* clang-format off */
const qy_apoc_function qy_apoc_texts[] = {
    {{"apoc.text.join", 2, 2, {T(LIST), T(STRING)}, T(STRING), join, 0, 0, {"texts", "delimiter"}, "Joins strings.",
      "apoc.text.join(['a', 'b'], '-')"}, NULL},
    {{"apoc.text.regexGroups", 2, 2, {T(STRING), T(STRING)}, T(LIST), regex_groups, QY_TAKES_NULL, 0,
      {"text", "regex"}, "Lists the groups of each match.", "apoc.text.regexGroups('a1 b2', '(.)[0-9]')"}, NULL},
    {{"apoc.text.regexGroupsByName", 2, 2, {T(STRING), T(STRING)}, T(LIST), name_groups, QY_TAKES_NULL, 0,
      {"text", "regex"}, "Lists each match with its named groups.", "apoc.text.regexGroupsByName('a1', '.(?<n>.)')"},
      "RETURN [m IN $text | {group: m[0], matches: "
      "apoc.map.fromPairs([k IN keys($regex) WHERE m[$regex[k]] IS NOT NULL | [k, m[$regex[k]]]])}]"},
    {{"apoc.text.replace", 3, 3, {T(STRING), T(STRING), T(STRING)}, T(STRING), replace, 0, 0,
      {"text", "regex", "replacement"}, "Replaces each match.", "apoc.text.replace('a1 b2', '(.)[0-9]', '$1!')"}, NULL},
    {{"apoc.text.regreplace", 3, 3, {T(STRING), T(STRING), T(STRING)}, T(STRING), replace, 0, 0,
      {"text", "regex", "replacement"}, "Replaces each match.", "apoc.text.regreplace('a1', '[0-9]', '')"}, NULL},
    {{"apoc.text.split", 2, 3, {T(STRING), T(STRING), T(INTEGER)}, T(LIST), split, 0, 0, {"text", "regex", "limit"},
      "Splits at each match.", "apoc.text.split('a, b,c', ', *', 2)"}, NULL},
    {{"apoc.text.format", 2, 3, {T(STRING), T(LIST), T(STRING)}, T(STRING), qy_apoc_format, QY_TAKES_NULL, 0,
      {"format", "values", "language"}, "Fills in values, as Java's `String.format` does.",
      "apoc.text.format('%s: %03d, %.2f', ['x', 1, 0.5])"}, NULL},
    {{"apoc.text.indexOf", 2, 4, {T(STRING), T(STRING), T(INTEGER)}, T(INTEGER), qy_body, QY_TAKES_NULL, 0,
      {"text", "part", "from", "to"}, "Finds a part's first position, or -1.", "apoc.text.indexOf('banana', 'an', 2)"},
      "WITH CASE WHEN $from > 0 THEN $from ELSE 0 END AS start "
      "WITH start, substring(CASE WHEN $to >= 0 THEN left($text, $to) ELSE $text END, start) AS rest WHERE rest "
      "IS NOT NULL "
      "RETURN CASE WHEN $part = '' THEN start WHEN rest CONTAINS $part THEN start + size(split(rest, $part)[0]) "
      "ELSE -1 END"},
    {{"apoc.text.indexesOf", 2, 4, {T(STRING), T(STRING), T(INTEGER)}, T(LIST), list_positions, QY_TAKES_NULL, 0,
      {"text", "part", "from", "to"}, "Lists all positions of a part.", "apoc.text.indexesOf('banana', 'ana')"}, NULL},
    {{"apoc.text.repeat", 2, 2, {T(STRING), T(INTEGER)}, T(STRING), repeat, 0, 0, {"text", "count"},
      "Repeats a string.", "apoc.text.repeat('ab', 2)"}, NULL},
    {{"apoc.text.lpad", 2, 3, {T(STRING), T(INTEGER), T(STRING)}, T(STRING), qy_body, 0, 0, {"text", "width", "pad"},
      "Pads on the left.", "apoc.text.lpad('7', 3, '0')"}, "RETURN " PADDING " + $text"},
    {{"apoc.text.rpad", 2, 3, {T(STRING), T(INTEGER), T(STRING)}, T(STRING), qy_body, 0, 0, {"text", "width", "pad"},
      "Pads on the right.", "apoc.text.rpad('7', 3, '0')"}, "RETURN $text + " PADDING},
    {{"apoc.text.capitalize", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"text"}, "Capitalizes the first letter.",
      "apoc.text.capitalize('a b')"}, "RETURN " FIRST("toUpper", "$text")},
    {{"apoc.text.decapitalize", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"text"}, "Lowers the first letter.",
      "apoc.text.decapitalize('A B')"}, "RETURN " FIRST("toLower", "$text")},
    {{"apoc.text.capitalizeAll", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"text"}, "Capitalizes each word.",
      "apoc.text.capitalizeAll('a b')"}, EACH_FIRST("toUpper")},
    {{"apoc.text.decapitalizeAll", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"text"},
      "Lowers each word's first letter.", "apoc.text.decapitalizeAll('A B')"}, EACH_FIRST("toLower")},
    {{"apoc.text.upperCamelCase", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"text"}, "Joins capitalized words.",
      "apoc.text.upperCamelCase('works at')"},
      "RETURN apoc.text.join([w IN apoc.text.split(toLower($text), '[^\\\\p{L}0-9]') | " FIRST("toUpper", "w") "], "
      "'')"},
    {{"apoc.text.camelCase", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"text"}, "Converts to camel case.",
      "apoc.text.camelCase('works at')"}, "RETURN apoc.text.decapitalize(apoc.text.upperCamelCase($text))"},
    {{"apoc.text.slug", 1, 2, {T(STRING), T(STRING)}, T(STRING), qy_body, 0, 0, {"text", "delimiter"},
      "Joins words with a delimiter.", "apoc.text.slug('a, b')"},
      "RETURN apoc.text.replace(trim($text), '[^\\\\p{L}0-9_]+', coalesce($delimiter, '-'))"},
    {{"apoc.text.clean", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"text"},
      "Keeps letters and digits, in lower case and without accents.", "apoc.text.clean('A-1 b')"},
      "WITH reduce(t = toLower($text), p IN ['\\u00e4ae', '\\u00f6oe', '\\u00fcue', '\\u00dfss'] | replace(t, "
      "left(p, 1), right(p, 2))) AS text "
      "RETURN apoc.text.replace(normalize(text, 'NFD'), '[^\\\\p{L}\\\\p{N}]+', '')"},
    {{"apoc.text.compareCleaned", 2, 2, {T(STRING), T(STRING)}, T(BOOLEAN), qy_body, QY_TAKES_NULL, 0,
      {"text", "other"}, "Compares after `clean`.", "apoc.text.compareCleaned('A b', 'ab!')"},
      "RETURN coalesce(apoc.text.clean($text) = apoc.text.clean($other), false)"},
    {{"apoc.text.distance", 2, 2, {T(STRING), T(STRING)}, T(INTEGER), edit_distance, 0, 0, {"text", "other"},
      "Computes the Levenshtein distance.", "apoc.text.distance('kitten', 'sitting')"}, NULL},
    {{"apoc.text.levenshteinDistance", 2, 2, {T(STRING), T(STRING)}, T(INTEGER), edit_distance, 0, 0,
      {"text", "other"}, "Computes the Levenshtein distance.", "apoc.text.levenshteinDistance('ab', 'ba')"}, NULL},
    {{"apoc.text.levenshteinSimilarity", 2, 2, {T(STRING), T(STRING)}, T(FLOAT), qy_body, 0, 0, {"text", "other"},
      "Scales that distance from 1 down to 0.", "apoc.text.levenshteinSimilarity('book', 'look')"},
      "UNWIND [size($text), size($other), 1] AS n RETURN toFloat(max(n) - apoc.text.distance($text, $other)) / "
      "max(n)"},
    {{"apoc.text.fuzzyMatch", 2, 2, {T(STRING), T(STRING)}, T(BOOLEAN), qy_body, 0, 0, {"text", "other"},
      "Allows one edit from 3 characters, two from 5.", "apoc.text.fuzzyMatch('book', 'look')"},
      "RETURN apoc.text.distance($text, $other) <= toInteger(size($text) >= 3) + toInteger(size($text) >= 5)"},
    {{"apoc.text.base64Encode", 1, 1, {T(STRING)}, T(STRING), base64, 0, 1, {"text"}, "Encodes in base64.",
      "apoc.text.base64Encode('ab')"}, NULL},
    {{"apoc.text.base64Decode", 1, 1, {T(STRING)}, T(STRING), base64, 0, 0, {"text"}, "Decodes base64.",
      "apoc.text.base64Decode('YWI=')"}, NULL},
    {{"apoc.text.base64UrlEncode", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"text"},
      "Encodes in base64 with `-` and `_`.", "apoc.text.base64UrlEncode('ab?')"},
      "RETURN replace(replace(apoc.text.base64Encode($text), '+', '-'), '/', '_')"},
    {{"apoc.text.base64UrlDecode", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"text"}, "Decodes that form.",
      "apoc.text.base64UrlDecode('YWI_')"},
      "RETURN apoc.text.base64Decode(replace(replace($text, '-', '+'), '_', '/') + left('==', (4 - "
      "size($text) % 4) % 4))"},
    {{"apoc.text.urlencode", 1, 1, {T(STRING)}, T(STRING), url_encode, 0, 0, {"text"}, "Encodes for a URL's query.",
      "apoc.text.urlencode('a b&c')"}, NULL},
    {{"apoc.text.urldecode", 1, 1, {T(STRING)}, T(STRING), url_decode, 0, 0, {"text"}, "Decodes that form.",
      "apoc.text.urldecode('a+b%26c')"}, NULL},
    {{"apoc.text.hexValue", 1, 1, {T(INTEGER)}, T(STRING), qy_body, 0, 0, {"value"},
      "Writes 4, 8 or 16 hexadecimal digits.", "apoc.text.hexValue(255)"},
      "RETURN apoc.text.format(CASE WHEN $value > 0xFFFFFFFF THEN '%016X' WHEN $value > 0xFFFF THEN '%08X' "
      "ELSE '%04X' END, [CASE WHEN $value < 0 THEN apoc.bitwise.op($value, '&', 0xFFFFFFFF) ELSE $value END])"},
    {{"apoc.text.toUpperCase", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"text"},
      "Joins words in upper case with underscores.", "apoc.text.toUpperCase('worksAt')"},
      "RETURN apoc.text.join([w IN [p IN apoc.text.split($text, '(?=[^a-z0-9])') | "
      "apoc.text.replace(toUpper(p), '[^A-Z0-9]+', '')] WHERE w <> ''], '_')"},
    {{"apoc.text.snakeCase", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"text"},
      "Joins words in lower case with hyphens, as APOC does.", "apoc.text.snakeCase('worksAt')"},
      "WITH CASE WHEN $text =~ '[\\\\p{Lu}0-9_]+' THEN replace(toLower($text), '_', ' ') ELSE $text END AS text "
      "RETURN replace(apoc.text.join([w IN apoc.text.split(text, '(?=[^\\\\p{Ll}0-9])') WHERE trim(w) <> '' | "
      "toLower(trim(w))], '-'), '--', '-')"},
    {{"apoc.text.jaroWinklerDistance", 2, 2, {T(STRING), T(STRING)}, T(FLOAT), jaro_winkler_distance, 0, 0,
      {"text", "other"}, "Computes the Jaro-Winkler distance, which is 0 for equal strings.",
      "round(apoc.text.jaroWinklerDistance('martha', 'marhta'), 3)"}, NULL},
    {{"apoc.text.sorensenDiceSimilarity", 2, 3, {T(STRING), T(STRING), T(STRING)}, T(FLOAT), qy_body, 0, 0,
      {"text", "other", "language"}, "Computes the share of common pairs of letters, in any case.",
      "apoc.text.sorensenDiceSimilarity('night', 'nacht')"},
      REFUSE("$language =~ '(?i)(tr|az|lt)(-.*)?'", "the upper case of the language %s is not supported", "$language")
      "WITH [t IN [$text, $other] | apoc.text.split(toUpper(trim(t)), '\\\\s+')] AS words "
      "CALL (words) { UNWIND [0, 1] AS side UNWIND words[side] AS word WITH side, split(word, '') AS letters "
      "UNWIND apoc.coll.pairsMin(letters) AS pair WITH pair, count(*) AS n, sum(side) AS second "
      "RETURN sum(n - abs(n - 2 * second)) AS shared, sum(n) AS total } "
      "RETURN CASE WHEN words[0] = words[1] THEN 1.0 ELSE 1.0 * shared / total END"},
    {{"apoc.text.swapCase", 1, 1, {T(STRING)}, T(STRING), qy_body, 0, 0, {"text"}, "Swaps upper and lower case.",
      "apoc.text.swapCase('aB')"},
      "RETURN apoc.text.join([c IN split($text, '') | CASE c WHEN toLower(c) THEN toUpper(c) ELSE "
      "toLower(c) END], '')"},
    {{"apoc.text.hammingDistance", 2, 2, {T(STRING), T(STRING)}, T(INTEGER), qy_body, 0, 0, {"text", "other"},
      "Counts the positions that differ.", "apoc.text.hammingDistance('book', 'look')"},
      REFUSE("size($text) <> size($other)", "the strings must have the same length", "")
      "RETURN size([p IN apoc.coll.zip(split($text, ''), split($other, '')) WHERE p[0] <> p[1]])"},
    {{"apoc.text.random", 1, 2, {T(INTEGER), T(STRING)}, T(STRING), qy_body, QY_RANDOM, 0, {"length", "valid"},
      "Picks characters at random, by default from `A-Za-z0-9`. It is unfit for secrets.", "apoc.text.random(3, 'a')"},
      "WITH split(replace(replace(replace(coalesce($valid, 'A-Za-z0-9'), 'A-Z', 'ABCDEFGHIJKLMNOPQRSTUVWXYZ'), "
      "'a-z', 'abcdefghijklmnopqrstuvwxyz'), '0-9', '0123456789'), '') AS valid "
      REFUSE("$valid = ''", "there is no valid character", "")
      "UNWIND range(1, $length) AS i WITH valid[toInteger(rand() * size(valid))] AS c RETURN "
      "apoc.text.join(collect(c), '')"},
    {.body = NULL},
};
/* clang-format on */
