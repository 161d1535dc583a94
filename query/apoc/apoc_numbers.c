/*
 * apoc.number: Roman numerals, and the patterns of Java's DecimalFormat, such as "#,##0.00;(#,##0.00)".
 */
#include "query/apoc/apoc.h"
#include "query/apoc/decimal.h"
#include "query/value/convert.h"
#include "query/value/regex.h"
#include "store/format/utf8.h"
#include <math.h>
#include <stdio.h>

#define PATTERN_MAX   300 /* bytes */
#define DOUBLE_DIGITS 767 /* the most significant digits of a float's exact value */

typedef struct number_pattern {
    qy_value prefix[2], suffix[2]; /* of a positive and of a negative number */
    int least_whole, least_fraction, most_fraction;
    int group; /* digits; 0: no grouping */
    bool is_percent;
    qy_number_marks marks;
} number_pattern;

sluice_status qy_apoc_read_language(const qy_call *call, qy_number_marks *ret)
{
    static const struct {
        const char *names[8];
        qy_number_marks marks;
    } languages[] = {{{"en", "ja", "ko", "zh"}, {".", ","}},
                     {{"da", "de", "es", "it", "nl", "pt", "tr"}, {",", "."}},
                     {{"cs", "pl", "ru", "uk"}, {",", "\u00a0"}},
                     {{"fr"}, {",", "\u202f"}}};
    const qy_value given = qy_apoc_text_or(call, 2, "en");
    for (size_t i = 0; i < sizeof languages / sizeof *languages; i++) {
        *ret = languages[i].marks;
        for (const char *const *name = languages[i].names; *name; name++)
            if (st_ascii_is(given.text, given.length, *name))
                return SLUICE_OK;
    }
    return APOC_FAIL(call->cx, "the language %.*s is not supported; use en for 1,000.5 or de for 1.000,5",
                     (int)given.length, given.text);
}

/* ---- patterns ---- */

static int count_byte(qy_value text, char byte)
{
    int count = 0;
    for (size_t i = 0; i < text.length; i++)
        count += text.text[i] == byte;
    return count;
}

static void count_digits(qy_value whole, qy_value fraction, number_pattern *pattern)
{
    pattern->least_whole = count_byte(whole, '0');
    pattern->least_fraction = count_byte(fraction, '0');
    pattern->most_fraction = (int)fraction.length;
    if (fraction.length > 0 && pattern->least_whole + pattern->least_fraction == 0) /* #.# means 0.#, and .# means .0 */
        *(whole.length ? &pattern->least_whole : &pattern->least_fraction) = 1;
    for (size_t i = 0; i < whole.length; i++)
        if (whole.text[i] == ',')
            pattern->group = (int)(whole.length - 1 - i);
}

#define AFFIX "([^#0,.;'\u00a4\u2030]*)"

static sluice_status read_pattern(const qy_call *call, number_pattern *ret)
{
    enum { PREFIX = 1, WHOLE, FRACTION, SUFFIX, MINUS_PREFIX, MINUS_SUFFIX, PARTS };
    static const char grammar[] =
        "^" AFFIX "(?=[,.]?[#0])((?:,?#)*(?:,?0)*)(?:[.](0+#*|#+))?" AFFIX "(?:;" AFFIX "[#0,.]+" AFFIX ")?\\z";
    qy_context *cx = call->cx;
    const qy_value text = qy_apoc_text_or(call, 1, "#,##0.###");
    qy_value parts[PARTS];
    const size_t *offsets = NULL;
    size_t count = 0;
    *ret = (number_pattern){.is_percent = count_byte(text, '%') > 0};
    if (text.length <= PATTERN_MAX)
        PF_TRY(qy_search_regex(cx, text, qy_cstring(grammar), 0, &offsets, &count));
    if (count < PARTS)
        return APOC_FAIL(cx,
                         "expected a pattern such as #,##0.00 of at most %d bytes, without an exponent, quotes, or the "
                         "signs for currency and per mille",
                         PATTERN_MAX);
    for (size_t i = 0; i < PARTS; i++)
        parts[i] = offsets[2 * i] == SIZE_MAX
                       ? qy_null()
                       : qy_string(text.text + offsets[2 * i], offsets[2 * i + 1] - offsets[2 * i]);
    count_digits(parts[WHOLE], parts[FRACTION], ret);
    if (parts[MINUS_PREFIX].kind == QY_NULL ||
        (qy_order(parts[PREFIX], parts[MINUS_PREFIX]) == 0 && qy_order(parts[SUFFIX], parts[MINUS_SUFFIX]) == 0)) {
        PF_TRY(qy_apply(cx, QY_ADD, qy_cstring("-"), parts[PREFIX], &parts[MINUS_PREFIX]));
        parts[MINUS_SUFFIX] = parts[SUFFIX];
    }
    ret->prefix[0] = parts[PREFIX], ret->prefix[1] = parts[MINUS_PREFIX];
    ret->suffix[0] = parts[SUFFIX], ret->suffix[1] = parts[MINUS_SUFFIX];
    return qy_apoc_read_language(call, &ret->marks);
}

/* ---- writing ---- */

/* A float has its shortest digits if the pattern shows them all. Otherwise its exact value is rounded. */
static sluice_status round_number(qy_context *cx, const number_pattern *pattern, qy_value number, qy_decimal *ret)
{
    char text[DOUBLE_DIGITS + QY_SCALAR_TEXT];
    PF_TRY(qy_decimal_parse(cx, qy_string(text, qy_format_scalar(number, text)), ret));
    if (number.kind == QY_INTEGER && pattern->is_percent)
        ret->exponent += 2;
    if (ret->exponent >= -pattern->most_fraction)
        return SLUICE_OK;
    (void)snprintf(text, sizeof text, "%.*e", DOUBLE_DIGITS, fabs(number.real));
    text[1] = '.'; /* in any locale */
    PF_TRY(qy_decimal_parse(cx, qy_cstring(text), ret));
    return qy_decimal_round(cx, *ret, -pattern->most_fraction, QY_DECIMAL_HALF_EVEN, ret);
}

static sluice_status add_digits(qy_context *cx, const number_pattern *pattern, qy_value value, qy_values *parts)
{
    qy_decimal number;
    PF_TRY(round_number(cx, pattern, value, &number));
    const int whole = qy_decimal_top(number) > pattern->least_whole ? qy_decimal_top(number) : pattern->least_whole;
    int fraction = pattern->most_fraction;
    while (fraction > pattern->least_fraction && qy_decimal_digit(number, -fraction) == 0)
        fraction--;
    for (int power = whole + fraction > 0 ? whole - 1 : 0; power >= -fraction; power--) {
        if (power == -1)
            PF_TRY(QY_PUSH(cx, parts, qy_cstring(pattern->marks.point)));
        PF_TRY(QY_PUSH(cx, parts, qy_string(&"0123456789"[qy_decimal_digit(number, power)], 1)));
        if (power > 0 && pattern->group > 0 && power % pattern->group == 0)
            PF_TRY(QY_PUSH(cx, parts, qy_cstring(pattern->marks.group)));
    }
    return SLUICE_OK;
}

static sluice_status format_number(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    qy_value number = call->arguments[0];
    number_pattern pattern;
    qy_values parts = {0};
    if (!qy_has_kind(number, QY_NUMBERS))
        return SLUICE_OK;
    PF_TRY(read_pattern(call, &pattern));
    if (isnan(qy_real(number)))
        return qy_to_string(cx, number, ret);
    if (number.kind == QY_FLOAT && pattern.is_percent)
        number.real *= 100;
    const bool negative = signbit(qy_real(number)) != 0;
    PF_TRY(QY_PUSH(cx, &parts, pattern.prefix[negative]));
    PF_TRY(isinf(qy_real(number)) ? QY_PUSH(cx, &parts, qy_cstring("\u221e"))
                                  : add_digits(cx, &pattern, number, &parts));
    PF_TRY(QY_PUSH(cx, &parts, pattern.suffix[negative]));
    return qy_apoc_join(cx, &parts, ret);
}

/* ---- reading ---- */

static bool skip_prefix(qy_value *text, qy_value prefix)
{
    if (text->length < prefix.length || memcmp(text->text, prefix.text, prefix.length) != 0)
        return false;
    *text = qy_string(text->text + prefix.length, text->length - prefix.length);
    return true;
}

/* Moves the digits at the start of the text to *out. False if there is none. */
static bool take_digits(qy_value *text, char **out)
{
    const char *start = text->text;
    for (; text->length > 0 && *text->text >= '0' && *text->text <= '9'; text->length--)
        *(*out)++ = *text->text++;
    return text->text > start;
}

/* Takes a mark and its digits only together. `written` replaces the mark. */
static bool take_marked_digits(qy_value *text, const char *mark, const char *written, char **out)
{
    qy_value rest = *text;
    char *end = *out + strlen(written);
    if (!skip_prefix(&rest, qy_cstring(mark)) || !take_digits(&rest, &end))
        return false;
    memcpy(*out, written, strlen(written));
    *text = rest;
    *out = end;
    return true;
}

/* The magnitude in the form of qy_decimal_parse, or null unless the text starts with a number of this sign. */
static sluice_status read_magnitude(qy_context *cx, const number_pattern *pattern, qy_value text, bool negative,
                                    qy_value *ret)
{
    char *start;
    *ret = qy_null();
    if (!skip_prefix(&text, pattern->prefix[negative]))
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(cx->arena, start, text.length + sizeof "E-", cx->err));
    char *out = start;
    (void)take_digits(&text, &out);
    while (pattern->group > 0 && skip_prefix(&text, qy_cstring(pattern->marks.group)))
        (void)take_digits(&text, &out);
    if (!take_marked_digits(&text, pattern->marks.point, ".", &out))
        (void)skip_prefix(&text, qy_cstring(pattern->marks.point));
    if (out > start && !take_marked_digits(&text, "E", "E", &out))
        (void)take_marked_digits(&text, "E-", "E-", &out);
    if (out > start && skip_prefix(&text, pattern->suffix[negative]))
        *ret = qy_string(start, (size_t)(out - start));
    return SLUICE_OK;
}

/* Passes the number to the body as a plain decimal. If both signs fit, the one with the longer suffix wins. */
static sluice_status parse_number(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    number_pattern pattern;
    qy_value magnitudes[2], plain;
    qy_decimal number;
    if (call->arguments[0].kind == QY_NULL)
        return SLUICE_OK;
    PF_TRY(read_pattern(call, &pattern));
    for (size_t sign = 0; sign < 2; sign++)
        PF_TRY(read_magnitude(cx, &pattern, call->arguments[0], sign, &magnitudes[sign]));
    const bool negative = magnitudes[0].kind == QY_NULL ||
                          (magnitudes[1].kind != QY_NULL && pattern.suffix[1].length > pattern.suffix[0].length);
    if (magnitudes[negative].kind == QY_NULL)
        return SLUICE_OK;
    PF_TRY(qy_decimal_parse(cx, magnitudes[negative], &number));
    number.negative = negative;
    number.exponent -= pattern.is_percent ? 2 : 0;
    PF_TRY(qy_decimal_print(cx, number, &plain));
    return qy_body(&(qy_call){cx, call->function, &plain, 1}, ret);
}

/* clang-format off */
#define NUMERALS "{M: 1000, CM: 900, D: 500, CD: 400, C: 100, XC: 90, L: 50, XL: 40, X: 10, IX: 9, V: 5, IV: 4, I: 1}"

const qy_apoc_function qy_apoc_numbers[] = {
    {{"apoc.number.format", 1, 3, {QY_ANY, T(STRING), T(STRING)}, T(STRING), format_number, QY_TAKES_NULL, 0,
      {"number", "pattern", "language"}, "Formats a number by a pattern of Java's `DecimalFormat`.",
      "apoc.number.format(1234.5, '#,##0.00', 'de')"}, NULL},
    {{"apoc.number.parseFloat", 1, 3, {T(STRING), T(STRING), T(STRING)}, T(FLOAT), parse_number, QY_TAKES_NULL, 0,
      {"text", "pattern", "language"}, "Reads the number at the start of a text, or returns null.",
      "apoc.number.parseFloat('1,234.5 km')"}, "RETURN toFloat($text)"},
    {{"apoc.number.parseInt", 1, 3, {T(STRING), T(STRING), T(STRING)}, T(INTEGER), parse_number, QY_TAKES_NULL, 0,
      {"text", "pattern", "language"}, "Reads such a number without its fraction.", "apoc.number.parseInt('1,234.5')"},
      "RETURN toInteger(split($text, '.')[0])"},
    {{"apoc.number.arabicToRoman", 1, 1, {QY_ANY}, T(STRING), qy_body, 0, 0, {"number"}, "Writes a Roman numeral.",
      "apoc.number.arabicToRoman(1984)"},
      "WITH " NUMERALS " AS worth WHERE $number IS :: INTEGER | FLOAT "
      "RETURN reduce(s = {text: '', rest: toInteger($number)}, "
      "k IN COLLECT { UNWIND keys(worth) AS key RETURN key ORDER BY worth[key] DESC } | "
      "{text: s.text + apoc.text.repeat(k, s.rest / worth[k]), rest: s.rest % worth[k]}).text"},
    {{"apoc.number.romanToArabic", 1, 1, {T(STRING)}, T(INTEGER), qy_body, QY_TAKES_NULL, 0, {"text"},
      "Reads the Roman numeral at the start of a text.", "apoc.number.romanToArabic('MCMLXXXIV')"},
      "UNWIND apoc.text.regexGroups(toUpper($text), '\\\\G(C[MD]|X[CL]|I[XV]|[MDCLXVI])') AS m "
      "RETURN sum(" NUMERALS "[m[0]])"},
    {.body = NULL},
};
/* clang-format on */
