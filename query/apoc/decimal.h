/*
 * Decimal numbers of up to QY_DECIMAL_DIGITS digits, with the scales and rounding of Java's BigDecimal.
 *
 * A number is immutable, and its digits are in the context's arena. `ret` may point at an operand.
 */
#ifndef QUERY_APOC_DECIMAL_H
#define QUERY_APOC_DECIMAL_H

#include "query/value/value.h"

#define QY_DECIMAL_DIGITS 2000 /* of a text that is read, and the bound on its exponent and on a precision */

typedef struct qy_decimal {
    const uint8_t *digits; /* the least significant one first; the last is not 0 */
    int count;             /* 0 for zero */
    int exponent;          /* the power of ten of the first digit */
    bool negative;
} qy_decimal;

typedef enum qy_rounding {
    QY_DECIMAL_UP,
    QY_DECIMAL_DOWN,
    QY_DECIMAL_CEILING,
    QY_DECIMAL_FLOOR,
    QY_DECIMAL_HALF_UP,
    QY_DECIMAL_HALF_DOWN,
    QY_DECIMAL_HALF_EVEN,
    QY_DECIMAL_EXACT /* fails unless the dropped digits are 0 */
} qy_rounding;

/* The digit for this power of ten. */
static inline int qy_decimal_digit(qy_decimal number, int power)
{
    const int at = power - number.exponent;
    return at >= 0 && at < number.count ? number.digits[at] : 0;
}

/* The power of ten above the most significant digit; 0 for zero. */
static inline int qy_decimal_top(qy_decimal number)
{
    return number.count ? number.exponent + number.count : 0;
}

sluice_status qy_decimal_parse(qy_context *cx, qy_value text, qy_decimal *ret);   /* such as -1.5e3 */
sluice_status qy_decimal_print(qy_context *cx, qy_decimal number, qy_value *ret); /* without an exponent */
sluice_status qy_decimal_add(qy_context *cx, qy_decimal a, qy_decimal b, qy_decimal *ret);
sluice_status qy_decimal_multiply(qy_context *cx, qy_decimal a, qy_decimal b, qy_decimal *ret);
/* The exact quotient, or enough of it to be rounded to `precision` digits. With 0, it fails unless the quotient ends. */
sluice_status qy_decimal_divide(qy_context *cx, qy_decimal a, qy_decimal b, int precision, qy_decimal *ret);
/* Drops the digits below this power of ten. */
sluice_status qy_decimal_round(qy_context *cx, qy_decimal number, int power, qy_rounding mode, qy_decimal *ret);

#endif
