/* See decimal.h. The methods are those of pencil and paper; the bound on digits keeps them quick. */
#include "query/apoc/decimal.h"
#include "query/apoc/apoc.h"

static int greater_of(int a, int b)
{
    return a > b ? a : b;
}

static qy_decimal make_decimal(const uint8_t *digits, int count, int exponent, bool negative)
{
    while (count > 0 && digits[count - 1] == 0)
        count--;
    return (qy_decimal){digits, count, exponent, negative};
}

static sluice_status new_digits(qy_context *cx, int count, uint8_t **ret)
{
    PF_TRY(PF_ARENA_NEW(cx->arena, *ret, (size_t)count, cx->err));
    return qy_spend(cx->graph, 1 + (uint64_t)count / 8, cx->err);
}

/* ---- text ---- */

/* True after a minus. */
static bool skip_sign(const char **at, const char *end)
{
    return *at < end && (**at == '-' || **at == '+') && *(*at)++ == '-';
}

static int skip_digits(const char **at, const char *end)
{
    const char *start = *at;
    while (*at < end && **at >= '0' && **at <= '9')
        ++*at;
    return (int)(*at - start);
}

/* False unless the rest of the text is empty, or an exponent within the bound. */
static bool read_exponent(const char *at, const char *end, int *ret)
{
    *ret = 0;
    if (at == end)
        return true;
    if ((*at++ | 32) != 'e')
        return false;
    const bool negative = skip_sign(&at, end);
    const char *digit = at;
    if (skip_digits(&at, end) == 0 || at < end)
        return false;
    for (; digit < end; digit++)
        if ((*ret = *ret * 10 + (*digit - '0')) > QY_DECIMAL_DIGITS)
            return false;
    *ret = negative ? -*ret : *ret;
    return true;
}

sluice_status qy_decimal_parse(qy_context *cx, qy_value text, qy_decimal *ret)
{
    const char *at = text.text, *end = at + text.length;
    const bool negative = skip_sign(&at, end);
    const int whole = skip_digits(&at, end);
    at += at < end && *at == '.';
    const int fraction = skip_digits(&at, end), count = whole + fraction;
    uint8_t *digits;
    int exponent;
    if (count == 0 || count > QY_DECIMAL_DIGITS || !read_exponent(at, end, &exponent))
        return APOC_FAIL(cx, "expected a decimal number whose digits and exponent are at most %d, not %.*s",
                         QY_DECIMAL_DIGITS, (int)text.length, text.text);
    PF_TRY(new_digits(cx, count, &digits));
    for (int i = 0; i < count;)
        if (*--at != '.')
            digits[i++] = (uint8_t)(*at - '0');
    *ret = make_decimal(digits, count, exponent - fraction, negative);
    return SLUICE_OK;
}

sluice_status qy_decimal_print(qy_context *cx, qy_decimal number, qy_value *ret)
{
    const int whole = greater_of(qy_decimal_top(number), 1), fraction = greater_of(-number.exponent, 0);
    const bool has_sign = number.negative && number.count > 0;
    const int length = has_sign + whole + (fraction > 0) + fraction;
    char *at;
    PF_TRY(qy_string_new(cx, (uint64_t)length, &at, ret));
    if (has_sign)
        *at++ = '-';
    for (int power = whole - 1; power >= -fraction; power--) {
        if (power == -1)
            *at++ = '.';
        *at++ = (char)('0' + qy_decimal_digit(number, power));
    }
    return SLUICE_OK;
}

/* ---- arithmetic ---- */

static int compare_magnitudes(qy_decimal a, qy_decimal b)
{
    int order = 0;
    for (int power = greater_of(a.exponent + a.count, b.exponent + b.count);
         order == 0 && (power >= a.exponent || power >= b.exponent); power--)
        order = qy_decimal_digit(a, power) - qy_decimal_digit(b, power);
    return order;
}

/* Writes `count` digits of |a| + factor * |b|, from the power `low`. The result must fit and must not be negative.
 * `digits` may be those of `a`, if they start at that power. */
static void add_multiple(qy_decimal a, int factor, qy_decimal b, int low, int count, uint8_t *digits)
{
    int carry = 0;
    for (int i = 0; i < count; i++) {
        const int sum = qy_decimal_digit(a, low + i) + factor * qy_decimal_digit(b, low + i) + carry;
        carry = sum < 0 ? -1 : sum / 10;
        digits[i] = (uint8_t)(sum - 10 * carry);
    }
    PF_ASSERT(carry == 0);
}

sluice_status qy_decimal_add(qy_context *cx, qy_decimal a, qy_decimal b, qy_decimal *ret)
{
    const bool swaps = compare_magnitudes(a, b) < 0;
    const qy_decimal large = swaps ? b : a, small = swaps ? a : b;
    const int low = a.exponent < b.exponent ? a.exponent : b.exponent, count = large.exponent + large.count - low + 1;
    uint8_t *digits;
    PF_TRY(new_digits(cx, count, &digits));
    add_multiple(large, a.negative == b.negative ? 1 : -1, small, low, count, digits);
    *ret = make_decimal(digits, count, low, large.negative);
    return SLUICE_OK;
}

sluice_status qy_decimal_multiply(qy_context *cx, qy_decimal a, qy_decimal b, qy_decimal *ret)
{
    uint8_t *digits;
    PF_TRY(new_digits(cx, a.count + b.count, &digits));
    for (int i = 0; i < a.count; i++) {
        const qy_decimal sum = {digits + i, b.count, b.exponent, false};
        PF_TRY(qy_spend(cx->graph, 1 + (uint64_t)b.count / 8, cx->err));
        add_multiple(sum, a.digits[i], b, b.exponent, b.count + 1, digits + i);
    }
    *ret = make_decimal(digits, a.count + b.count, a.exponent + b.exponent, a.negative != b.negative);
    return SLUICE_OK;
}

sluice_status qy_decimal_divide(qy_context *cx, qy_decimal a, qy_decimal b, int precision, qy_decimal *ret)
{
    /* A quotient that ends has at most log2(b) further digits. The first position is kept for marking a remainder. */
    const int further = 1 + (precision ? precision + b.count + 1 : 4 * b.count), count = a.count + further;
    uint8_t *quotient, *rest;
    bool is_exact = true;
    int at = count;
    if (b.count == 0)
        return qy_fail(cx->err, QY_ARITHMETIC_ERROR, "DivisionByZero", "division by zero");
    PF_TRY(new_digits(cx, count, &quotient));
    PF_TRY(new_digits(cx, count + b.count, &rest));
    memcpy(rest + further, a.digits, (size_t)a.count);
    while (at > (is_exact ? further : 1)) {
        const qy_decimal window = {rest + --at, b.count + 1, b.exponent, false};
        PF_TRY(qy_spend(cx->graph, (uint64_t)b.count, cx->err));
        for (; compare_magnitudes(window, b) >= 0; quotient[at]++)
            add_multiple(window, -1, b, b.exponent, window.count, rest + at);
        is_exact = make_decimal(window.digits, window.count, 0, false).count == 0;
    }
    if (!is_exact && precision == 0)
        return APOC_FAIL(cx, "the quotient has no end; give a precision");
    if (!is_exact)
        quotient[--at] = 1;
    *ret = make_decimal(quotient + at, count - at, a.exponent - b.exponent - further + at, a.negative != b.negative);
    return SLUICE_OK;
}

sluice_status qy_decimal_round(qy_context *cx, qy_decimal number, int power, qy_rounding mode, qy_decimal *ret)
{
    static const uint8_t one = 1, five = 5;
    *ret = number;
    if (power <= number.exponent)
        return SLUICE_OK;
    const int dropped = power - number.exponent < number.count ? power - number.exponent : number.count;
    const qy_decimal rest = make_decimal(number.digits, dropped, number.exponent, false);
    const int to_half = compare_magnitudes(rest, (qy_decimal){&five, 1, power - 1, false});
    const bool grows[QY_DECIMAL_EXACT + 1] = {
        [QY_DECIMAL_UP] = true,
        [QY_DECIMAL_CEILING] = !number.negative,
        [QY_DECIMAL_FLOOR] = number.negative,
        [QY_DECIMAL_HALF_UP] = to_half >= 0,
        [QY_DECIMAL_HALF_DOWN] = to_half > 0,
        [QY_DECIMAL_HALF_EVEN] = to_half > 0 || (to_half == 0 && qy_decimal_digit(number, power) % 2),
    };
    *ret = (qy_decimal){number.digits + dropped, number.count - dropped, power, number.negative};
    if (rest.count > 0 && mode == QY_DECIMAL_EXACT)
        return APOC_FAIL(cx, "the number needs rounding; give a greater precision or another mode");
    return rest.count > 0 && grows[mode] ? qy_decimal_add(cx, *ret, (qy_decimal){&one, 1, power, number.negative}, ret)
                                         : SLUICE_OK;
}
