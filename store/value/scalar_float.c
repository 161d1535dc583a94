/*
 * Floats and decimals as text (scalar.h): exact both ways and without locale.
 *
 * Reading: short decimals, whose digits and power of ten are both exact floats, take one exact operation (Clinger's
 * fast path: one correctly rounded multiplication or division of exact operands), and float64 fractions of up to 19 digits one
 * integer division; anything else goes to strtod in the C
 * locale, which rounds correctly. float32 is read through an estimate in a double, where its error cannot matter. Writing: the least number of
 * digits that reads back equal, laid out here, since printf's decimal point follows the locale.
 */
#include "platform/check.h"
#include "store/format/digits.h"
#include "store/value/scalar.h"
#include <float.h>
#include <locale.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_ON_STACK 128
#define POWERS        23 /* of ten that are doubles */
#define FIVES_MAX     27 /* the greatest power of five below 2^63 */

static const double powers[POWERS] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,  1e8,  1e9,  1e10, 1e11,
                                      1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};

/* What the grammar found: value = digits * 10^power, unless too long to say. */
typedef struct decimal {
    bool minus, exact; /* exact: `digits` and `power` hold the whole number */
    uint64_t digits;
    int64_t power;
} decimal;

/* Appends the digits at `p` to the number, and returns their count. */
static inline size_t add_digits(decimal *number, const char *p, const char *end)
{
    const size_t count = st_count_digits(p, end);
    uint64_t digits = number->digits;
    for (end = p + count; end - p >= 8 && digits < UINT64_MAX / 10 / ST_EIGHT_DIGITS; p += 8)
        digits = digits * ST_EIGHT_DIGITS + st_get_digits(p);
    for (; p < end; p++) {
        if (digits > (UINT64_MAX - 9) / 10)
            number->exact = false;
        else
            digits = digits * 10 + (unsigned)(*p - '0');
    }
    number->digits = digits;
    return count;
}

static bool read_decimal(const char *text, size_t length, decimal *ret)
{
    const char *p = text, *end = text + length;
    *ret = (decimal){.minus = p < end && *p == '-', .exact = true};
    p += ret->minus;
    const size_t whole = add_digits(ret, p, end);
    p += whole;
    p += p < end && *p == '.';
    const size_t fraction = add_digits(ret, p, end);
    p += fraction;
    ret->power = -(int64_t)fraction;
    if (whole + fraction == 0)
        return false;
    if (p < end && (*p == 'e' || *p == 'E')) {
        bool minus = ++p < end && *p == '-';
        int64_t exponent = 0;
        if (p < end && (*p == '-' || *p == '+'))
            p++;
        if (p == end)
            return false;
        for (; p < end && *p >= '0' && *p <= '9'; p++)
            exponent = exponent > INT32_MAX ? exponent : exponent * 10 + (*p - '0');
        ret->power += minus ? -exponent : exponent;
        if (p[-1] < '0' || p[-1] > '9')
            return false;
    }
    return p == end;
}

/* NaN, Infinity, -Infinity. */
static bool read_word(const char *text, size_t length, double *ret_value)
{
    if (length == 3 && memcmp(text, "NaN", 3) == 0)
        *ret_value = (double)NAN;
    else if (length == 8 && memcmp(text, "Infinity", 8) == 0)
        *ret_value = (double)INFINITY;
    else if (length == 9 && memcmp(text, "-Infinity", 9) == 0)
        *ret_value = -(double)INFINITY;
    else
        return false;
    return true;
}

/* strtod or strtof of a checked decimal in the C locale; *ret_value is infinite beyond the range. */
static bool convert(const char *text, size_t length, bool narrow, double *ret_value)
{
    char on_stack[TEXT_ON_STACK];
    char *copy = length < sizeof(on_stack) ? on_stack : malloc(length + 1);
    locale_t plain = newlocale(LC_ALL_MASK, "C", (locale_t)0);
    bool done = copy && plain != (locale_t)0;
    if (done) {
        memcpy(copy, text, length);
        copy[length] = '\0';
        *ret_value = narrow ? (double)strtof_l(copy, NULL, plain) : strtod_l(copy, NULL, plain);
    }
    if (plain != (locale_t)0)
        freelocale(plain);
    if (copy != on_stack)
        free(copy);
    return done;
}

static uint64_t power_of_five(int exponent)
{
    PF_ASSERT(exponent >= 0 && exponent < 20);
    return (uint64_t)powers[exponent] >> exponent;
}

/* digits / 10^places. The quotient by 5^places gets over 62 bits, of which the last is set if there is a remainder. So its
 * conversion is the only rounding. */
static double divide_exactly(uint64_t digits, int places)
{
    const uint64_t root = power_of_five(places / 2);
    const uint64_t fives = root * root * (places % 2 ? 5 : 1);
    const int shift = __builtin_clzll(digits) + 63 - __builtin_clzll(fives);
    const unsigned __int128 dividend = (unsigned __int128)digits << shift, quotient = dividend / fives;
    return ldexp((double)((uint64_t)quotient | (quotient * fives != dividend)), -shift - places);
}

st_parse st_parse_f64(const char *text, size_t length, double *ret_value)
{
    decimal number;
    if (!read_decimal(text, length, &number))
        return read_word(text, length, ret_value) ? ST_PARSE_OK : ST_PARSE_BAD;
    if (number.exact && number.digits <= UINT64_C(1) << 53 && number.power >= -22 && number.power <= 22) {
        double value = (double)number.digits;
        value = number.power < 0 ? value / powers[-number.power] : value * powers[number.power];
        *ret_value = number.minus ? -value : value;
        return ST_PARSE_OK;
    }
    double value = 0;
    if (number.exact && number.digits > 0 && number.power < 0 && number.power >= -FIVES_MAX)
        value = divide_exactly(number.digits, (int)-number.power) * (number.minus ? -1 : 1);
    else if (!convert(text, length, false, &value) || isinf(value))
        return ST_PARSE_RANGE;
    *ret_value = value;
    return ST_PARSE_OK;
}

/* Finds the nearest float32 from an estimate in a double, which three roundings leave within `margin` units of its last place.
 * False if the estimate is that close to halfway between two float32, or out of range. */
static bool estimate_float32(const decimal *number, float *ret_value)
{
    const uint64_t half = UINT64_C(1) << (DBL_MANT_DIG - FLT_MANT_DIG - 1), margin = 8;
    const int64_t most = POWERS - 1;
    int64_t power = number->power;
    double value = (double)number->digits;
    uint64_t bits;
    if (!number->exact || power < -2 * most || power > most)
        return false;
    if (power < -most) {
        value /= powers[most];
        power += most;
    }
    value = power < 0 ? value / powers[-power] : value * powers[power];
    memcpy(&bits, &value, sizeof bits);
    if (value < (double)FLT_MIN || value > (double)FLT_MAX || (bits + half + margin) % (2 * half) <= 2 * margin)
        return false;
    *ret_value = copysignf((float)value, (float)-number->minus);
    return true;
}

st_parse st_parse_f32(const char *text, size_t length, float *ret_value)
{
    static const float narrow_powers[] = {1e0F, 1e1F, 1e2F, 1e3F, 1e4F, 1e5F, 1e6F, 1e7F, 1e8F, 1e9F, 1e10F};
    decimal number;
    double value = 0;
    if (!read_decimal(text, length, &number)) {
        if (!read_word(text, length, &value))
            return ST_PARSE_BAD;
        *ret_value = (float)value;
        return ST_PARSE_OK;
    }
    if (number.exact && number.digits <= UINT64_C(1) << 24 && number.power >= -10 && number.power <= 10) {
        float narrow = (float)number.digits;
        narrow = number.power < 0 ? narrow / narrow_powers[-number.power] : narrow * narrow_powers[number.power];
        *ret_value = number.minus ? -narrow : narrow;
        return ST_PARSE_OK;
    }
    if (estimate_float32(&number, ret_value))
        return ST_PARSE_OK;
    if (!convert(text, length, true, &value) || isinf(value))
        return ST_PARSE_RANGE;
    *ret_value = (float)value;
    return ST_PARSE_OK;
}

st_parse st_parse_decimal(const char *text, size_t length, unsigned precision, int64_t scale, __int128 *ret_digits)
{
    decimal number;
    __int128 digits = 0;
    size_t end = 0;

    if (!read_decimal(text, length, &number))
        return ST_PARSE_BAD;
    int64_t place = number.power + scale; /* how many digits are left before the result's end */
    for (; end < length && text[end] != 'e' && text[end] != 'E'; end++)
        place += text[end] >= '0';
    for (size_t i = 0; i < end; i++) {
        if (text[i] < '0') /* the sign, the point */
            continue;
        if (text[i] != '0' && (place > precision || place <= 0))
            return place > 0 ? ST_PARSE_RANGE : ST_PARSE_INEXACT;
        if (place-- > 0)
            digits = digits * 10 + (text[i] - '0');
    }
    for (; digits != 0 && place > 0; place--)
        digits *= 10;
    *ret_digits = number.minus ? -digits : digits;
    return ST_PARSE_OK;
}

/* ---- writing ---- */

size_t st_format_decimal(__int128 digits, unsigned scale, char *ret_text)
{
    char text[ST_SCALAR_TEXT_MAX];
    size_t at = sizeof text;
    unsigned __int128 left = digits < 0 ? -(unsigned __int128)digits : (unsigned __int128)digits;

    for (unsigned count = 0; left > 0 || count <= scale; left /= 10) {
        text[--at] = (char)('0' + (int)(left % 10));
        if (++count == scale)
            text[--at] = '.';
    }
    if (digits < 0)
        text[--at] = '-';
    memcpy(ret_text, text + at, sizeof text - at);
    return sizeof text - at;
}

/* The digits of |value| (non-zero, finite) at this precision, and the power of ten of the first one. */
static size_t take_digits(double value, int precision, char ret_digits[20], int *ret_exponent)
{
    char text[40];
    size_t count = 0;
    int wrote = snprintf(text, sizeof(text), "%.*e", precision - 1, value);
    PF_ASSERT(wrote > 0 && (size_t)wrote < sizeof(text));
    const char *p = text;
    for (; *p != 'e'; p++)
        if (*p >= '0' && *p <= '9') /* passes over the sign and whatever stands for the point */
            ret_digits[count++] = *p;
    *ret_exponent = (int)strtol(p + 1, NULL, 10);
    while (count > 1 && ret_digits[count - 1] == '0')
        count--;
    return count;
}

/* digits[0].digits[1..] * 10^exponent, plain from 1e-5 to 1e16, else with an exponent. */
static size_t lay_out(const char *digits, size_t count, int exponent, char *ret_text)
{
    size_t at = 0;
    if (exponent >= -5 && exponent < 0) {
        memcpy(ret_text, "0.0000", 6);
        at = 1 + (size_t)-exponent;
        memcpy(ret_text + at, digits, count);
        return at + count;
    }
    size_t whole = exponent >= 0 && exponent < 17 ? (size_t)exponent + 1 : 1;
    for (size_t i = 0; i < whole; i++)
        ret_text[at++] = i < count ? digits[i] : '0';
    if (count > whole) {
        ret_text[at++] = '.';
        memcpy(ret_text + at, digits + whole, count - whole);
        at += count - whole;
    } else if (exponent >= 0 && exponent < 17) {
        memcpy(ret_text + at, ".0", 2); /* a whole number that is still seen to be a float */
        at += 2;
    }
    if (exponent < -5 || exponent >= 17) {
        ret_text[at++] = 'e';
        at += st_format_i64(exponent, ret_text + at);
    }
    return at;
}

static size_t format_special(double value, char *ret_text)
{
    const char *word = isnan(value) ? "NaN"
                       : value == 0 ? (signbit(value) ? "-0.0" : "0.0")
                       : value < 0  ? "-Infinity"
                                    : "Infinity";
    size_t length = strlen(word);
    memcpy(ret_text, word, length);
    return length;
}

/* A number n with |value| < 10^n, which is at most 1 above the least. For magnitudes from 1e-50 to 1e50. */
static int count_integer_digits(double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    const int binary = (int)(bits >> (DBL_MANT_DIG - 1) & 0x7FF) - (DBL_MAX_EXP - 2); /* |value| < 2^binary */
    return (binary * 30103 + 100 * 100000) / 100000 - 99; /* log10(2), shifted so that the division rounds down */
}

/* The same as take_digits at DBL_DIG, of a value that so many digits say exactly, as most do that were text once; else
 * 0. Whatever the multiplication rounds, the division is how they would be read, and no two such decimals are one
 * double. */
static size_t take_few_digits(double value, char ret_digits[20], int *ret_exponent)
{
    int power = POWERS - 1;
    while (power >= 0 && value * powers[power] >= powers[DBL_DIG])
        power--;
    if (power < 0)
        return 0;
    uint64_t digits = (uint64_t)(value * powers[power] + 0.5);
    if ((double)digits / powers[power] != value)
        return 0;
    size_t count = st_format_u64(digits, ret_digits);
    *ret_exponent = (int)count - 1 - power;
    while (count > 1 && ret_digits[count - 1] == '0')
        count--;
    return count;
}

/* The digits that format_float's loop finds for a positive value, in exact integer arithmetic; 0 outside the range in which
 * 128 bits suffice. value * 10^power = mantissa * 5^power / 2^shift, so the next float is 5^power units of 2^-shift away. */
static size_t take_many_digits(double value, bool narrow, char ret_digits[20], int *ret_exponent)
{
    const int bits = narrow ? FLT_MANT_DIG : DBL_MANT_DIG;
    const uint64_t least = (uint64_t)powers[(narrow ? FLT_DIG : DBL_DIG) - 1]; /* with that many digits */
    int binary = 0;
    if (value < 1e-14 || value >= (double)least)
        return 0;
    int power = (narrow ? FLT_DIG : DBL_DIG) - count_integer_digits(value);
    const uint64_t mantissa = (uint64_t)(frexp(value, &binary) * 0x1p53) >> (DBL_MANT_DIG - bits);
    unsigned __int128 gap = (unsigned __int128)power_of_five(power / 2) * power_of_five(power - power / 2);
    for (;; gap *= 5, power++) {
        const int shift = bits - binary - power;
        const unsigned __int128 scaled = mantissa * gap, one = (unsigned __int128)1 << shift, rest = scaled & (one - 1);
        const uint64_t digits = (uint64_t)(scaled >> shift);
        if (digits < least)
            continue;
        const bool up = 2 * rest + (digits & 1) > one;                         /* ties to even */
        const unsigned closer = mantissa == UINT64_C(1) << (bits - 1) ? 2 : 1; /* the float below a power of two */
        if (2 * (up ? one - rest : closer * rest) > gap) /* it would be read as another; never with the most digits */
            continue;
        size_t count = st_format_u64(digits + up, ret_digits);
        *ret_exponent = (int)count - 1 - power;
        while (ret_digits[count - 1] == '0')
            count--;
        return count;
    }
}

static size_t format_float(double value, int least, int most, bool narrow, char *ret_text)
{
    char digits[20];
    int exponent = 0;
    size_t count = 0;
    if (!isfinite(value) || value == 0)
        return format_special(value, ret_text);
    const size_t at = value < 0; /* no branch, since signs are unpredictable */
    ret_text[0] = '-';
    count = narrow ? 0 : take_few_digits(fabs(value), digits, &exponent);
    if (count == 0)
        count = take_many_digits(fabs(value), narrow, digits, &exponent);
    if (count > 0)
        return lay_out(digits, count, exponent, ret_text + at) + at;
    for (int precision = least; precision <= most; precision++) {
        float narrow_again = 0;
        double again = 0;
        count = take_digits(value, precision, digits, &exponent);
        size_t length = lay_out(digits, count, exponent, ret_text + at) + at;
        if (narrow ? st_parse_f32(ret_text, length, &narrow_again) == ST_PARSE_OK && (double)narrow_again == value
                   : st_parse_f64(ret_text, length, &again) == ST_PARSE_OK && again == value)
            return length;
    }
    return lay_out(digits, count, exponent, ret_text + at) + at; /* the greatest precision always reads back equal */
}

size_t st_format_f64(double value, char *ret_text)
{
    return format_float(value, fabs(value) < DBL_MIN ? 1 : DBL_DIG, 17, false,
                        ret_text); /* subnormals have fewer digits */
}

size_t st_format_f32(float value, char *ret_text)
{
    return format_float((double)value, fabsf(value) < FLT_MIN ? 1 : FLT_DIG, 9, true, ret_text);
}

/* Takes the fewest digits that read back equal, as st_format_f32 does; the division is how they would be read. No float32
 * in this range is changed by being rounded twice. The loop has no branch, since no processor could predict it. */
double st_widen_float(float narrow)
{
    char text[ST_SCALAR_TEXT_MAX];
    double wide = (double)narrow;
    if (fabs(wide) >= 1e-12 && fabs(wide) < 1e4) {
        const double *scales = &powers[FLT_DIG - count_integer_digits(wide)];
        double rounded[5]; /* to 5 or 6 digits, and so on to 9 or 10 */
        unsigned equal = 0;
        for (unsigned i = 0; i < 5; i++) {
            rounded[i] = (wide * scales[i] + 0x1.8p52 - 0x1.8p52) / scales[i]; /* ties to even */
            equal |= (unsigned)((float)rounded[i] == narrow) << i;
        }
        PF_ASSERT(equal != 0);
        return rounded[__builtin_ctz(equal)];
    }
    if (!isfinite(narrow) || st_parse_f64(text, st_format_f32(narrow, text), &wide) != ST_PARSE_OK)
        return (double)narrow;
    return wide;
}
