/*
 * apoc.text.format, which follows Java's String.format: %[position$][flags][width][.precision]conversion.
 */
#include "query/apoc/apoc.h"
#include "query/apoc/decimal.h"
#include "query/value/convert.h"
#include "store/format/utf8.h"
#include <ctype.h>
#include <math.h>
#include <stdio.h>

#define NUMBER_MAX 100000000 /* of a position, width or precision */

typedef struct specifier {
    int64_t position, width, precision; /* -1: none */
    bool left, zeros, groups, plus;
    char conversion;
    qy_number_marks marks;
} specifier;

static int64_t read_number(const char **at, const char *end)
{
    int64_t number = -1;
    for (; *at < end && isdigit((unsigned char)**at) && number < NUMBER_MAX; ++*at)
        number = (number < 0 ? 0 : number * 10) + (**at - '0');
    return number;
}

/* From after the percent sign. */
static sluice_status read_specifier(qy_context *cx, const char **at, const char *end, specifier *ret)
{
    const char *start = *at;
    *ret = (specifier){.position = read_number(at, end), .precision = -1};
    if (ret->position > 0 && *at < end && **at == '$') {
        ++*at;
    } else {
        ret->position = -1;
        *at = start;
    }
    for (; *at < end && **at && strchr("-0,+", **at); ++*at)
        *(**at == '-' ? &ret->left : **at == '0' ? &ret->zeros : **at == ',' ? &ret->groups : &ret->plus) = true;
    ret->width = read_number(at, end);
    if (*at < end && **at == '.') {
        ++*at;
        ret->precision = read_number(at, end);
    }
    if (*at == end || !**at || !strchr("sSbdxXfn%", **at))
        return APOC_FAIL(cx, "a format supports only %%s, %%S, %%b, %%d, %%x, %%X, %%f, %%n and %%%%, "
                             "with a width, a precision and the flags - 0 , +");
    ret->conversion = *(*at)++;
    return SLUICE_OK;
}

static sluice_status add_repeated(qy_context *cx, const char *text, int64_t count, qy_values *parts)
{
    qy_value part;
    PF_TRY(qy_apoc_repeat(cx, qy_cstring(text), count, &part));
    return QY_PUSH(cx, parts, part);
}

/* Java rounds the shortest decimal form half up, so 1.005 becomes 1.01 where printf gives 1.00. Sets *ret to the digits of the
 * rounded magnitude without the point, which has at least one digit before it. */
static sluice_status round_digits(qy_context *cx, double real, int64_t precision, qy_value *ret)
{
    char text[QY_SCALAR_TEXT], *digits;
    qy_decimal number;
    PF_TRY(qy_decimal_parse(cx, qy_string(text, qy_format_scalar(qy_float(real), text)), &number));
    PF_TRY(qy_decimal_round(cx, number, (int)-precision, QY_DECIMAL_HALF_UP, &number));
    const int whole = qy_decimal_top(number) > 1 ? qy_decimal_top(number) : 1;
    PF_TRY(qy_string_new(cx, (uint64_t)(whole + precision), &digits, ret));
    PF_TRY(qy_visit(cx->graph, *ret, cx->err));
    for (int power = whole - 1; power >= -precision; power--)
        *digits++ = (char)('0' + qy_decimal_digit(number, power));
    return SLUICE_OK;
}

static sluice_status add_number(qy_context *cx, const specifier *spec, qy_value number, qy_values *parts)
{
    const bool is_real = spec->conversion == 'f', is_hex = !is_real && spec->conversion != 'd';
    const bool negative = is_real ? signbit(qy_real(number)) != 0 : !is_hex && number.integer < 0;
    const int64_t fraction = !is_real ? 0 : spec->precision < 0 ? 6 : spec->precision;
    qy_value digits;
    if (is_real) {
        PF_TRY(round_digits(cx, qy_real(number), fraction, &digits));
    } else {
        char text[24];
        const unsigned long long magnitude = negative ? 0 - (uint64_t)number.integer : (uint64_t)number.integer;
        const int length = snprintf(text, sizeof text,
                                    !is_hex                   ? "%llu"
                                    : spec->conversion == 'x' ? "%llx"
                                                              : "%llX",
                                    magnitude);
        PF_TRY(qy_string_copy(cx, text, (size_t)length, &digits));
    }
    const qy_value sign = qy_cstring(negative ? "-" : spec->plus ? "+" : "");
    const int64_t whole = digits.length - fraction, commas = spec->groups ? (whole - 1) / 3 : 0;
    PF_TRY(QY_PUSH(cx, parts, sign));
    if (spec->zeros)
        PF_TRY(add_repeated(cx, "0", spec->width - sign.length - digits.length - commas - (fraction > 0), parts));
    for (int64_t at = 0, size = whole - 3 * commas; at < whole; at += size, size = 3) {
        PF_TRY(QY_PUSH(cx, parts, qy_cstring(at ? spec->marks.group : "")));
        PF_TRY(QY_PUSH(cx, parts, qy_string(digits.text + at, (size_t)size)));
    }
    PF_TRY(QY_PUSH(cx, parts, qy_cstring(fraction ? spec->marks.point : "")));
    return QY_PUSH(cx, parts, qy_string(digits.text + whole, (size_t)fraction));
}

/* Without the spaces that fill its width. A value that is no number of the expected kind is shown as by %s. */
static sluice_status convert(qy_context *cx, const specifier *spec, qy_value value, qy_value *ret)
{
    const bool is_number = spec->conversion == 'f' ? qy_has_kind(value, QY_NUMBERS) && isfinite(qy_real(value))
                                                   : strchr("dxX", spec->conversion) && value.kind == QY_INTEGER;
    qy_values parts = {0};
    if (is_number) {
        PF_TRY(add_number(cx, spec, value, &parts));
        return qy_apoc_join(cx, &parts, ret);
    }
    if (spec->conversion == 'b' && value.kind != QY_BOOLEAN)
        value = qy_boolean(value.kind != QY_NULL);
    PF_TRY(qy_has_kind(value, QY_TEMPORALS) ? qy_to_string(cx, value, ret)
                                            : qy_apoc_java_text(cx, value, qy_cstring("null"), ret));
    if (spec->precision >= 0 && strchr("sSb", spec->conversion))
        PF_TRY(qy_function_call(cx, qy_function_find("left", strlen("left")),
                                (qy_value[]){*ret, qy_integer(spec->precision)}, 2, ret));
    return spec->conversion == 'S' ? qy_apoc_evaluate(cx, "RETURN toUpper($x)", *ret, ret) : SLUICE_OK;
}

sluice_status qy_apoc_format(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    const qy_value values = call->arguments[1];
    *ret = call->arguments[0];
    if (ret->kind == QY_NULL || values.kind == QY_NULL)
        return SLUICE_OK;
    const char *at = call->arguments[0].text, *end = at + call->arguments[0].length;
    qy_values parts = {0};
    int64_t used = 0;
    for (const char *mark; (mark = memchr(at, '%', (size_t)(end - at)));) {
        specifier spec;
        PF_TRY(QY_PUSH(cx, &parts, qy_string(at, (size_t)(mark - at))));
        at = mark + 1;
        PF_TRY(read_specifier(cx, &at, end, &spec));
        PF_TRY(qy_apoc_read_language(call, &spec.marks));
        qy_value text = qy_cstring(spec.conversion == 'n' ? "\n" : "%");
        if (spec.conversion != 'n' && spec.conversion != '%') {
            const int64_t position = spec.position > 0 ? spec.position : ++used;
            if (position > values.length)
                return APOC_FAIL(cx, "the format needs a value %lld", (long long)position);
            PF_TRY(convert(cx, &spec, values.items[position - 1], &text));
        }
        PF_TRY(qy_visit(cx->graph, text, cx->err));
        const int64_t spaces = spec.width - (int64_t)st_utf8_code_points(text.text, text.length);
        PF_TRY(add_repeated(cx, " ", spec.left ? 0 : spaces, &parts));
        PF_TRY(QY_PUSH(cx, &parts, text));
        PF_TRY(add_repeated(cx, " ", spec.left ? spaces : 0, &parts));
    }
    PF_TRY(QY_PUSH(cx, &parts, qy_string(at, (size_t)(end - at))));
    return qy_apoc_join(cx, &parts, ret);
}
