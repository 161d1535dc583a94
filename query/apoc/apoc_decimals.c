/*
 * apoc.number.exact: arithmetic on decimal numbers in strings. An empty string counts as null.
 */
#include "query/apoc/apoc.h"
#include "query/apoc/decimal.h"

/* The third argument; 0 keeps all digits. */
static sluice_status read_precision(const qy_call *call, int *ret)
{
    const qy_value given = call->count > 2 && call->arguments[2].kind != QY_NULL ? call->arguments[2] : qy_integer(0);
    *ret = (int)given.integer;
    if (given.kind != QY_INTEGER || given.integer < 0 || given.integer > QY_DECIMAL_DIGITS)
        return APOC_FAIL(call->cx, "the precision must be an integer from 0 to %d", QY_DECIMAL_DIGITS);
    return SLUICE_OK;
}

/* The fourth argument. */
static sluice_status read_mode(const qy_call *call, qy_rounding *ret)
{
    static const char *const names[] = {"UP",      "DOWN",      "CEILING",   "FLOOR",
                                        "HALF_UP", "HALF_DOWN", "HALF_EVEN", "UNNECESSARY"};
    const qy_value given =
        call->count > 3 && call->arguments[3].kind != QY_NULL ? call->arguments[3] : qy_cstring("HALF_UP");
    for (*ret = QY_DECIMAL_UP; given.kind == QY_STRING && *ret <= QY_DECIMAL_EXACT; ++*ret)
        if (qy_compare_text(given, qy_cstring(names[*ret])) == 0)
            return SLUICE_OK;
    return APOC_FAIL(call->cx,
                     "the mode must be UP, DOWN, CEILING, FLOOR, HALF_UP, HALF_DOWN, HALF_EVEN or UNNECESSARY");
}

/* The variant is the operator. */
static sluice_status calculate(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    const qy_operator op = call->function->variant;
    qy_decimal a, b, result;
    qy_rounding mode;
    int precision;
    if (call->arguments[0].length == 0 || call->arguments[1].length == 0)
        return SLUICE_OK;
    PF_TRY(qy_decimal_parse(cx, call->arguments[0], &a));
    PF_TRY(qy_decimal_parse(cx, call->arguments[1], &b));
    PF_TRY(read_precision(call, &precision));
    PF_TRY(read_mode(call, &mode));
    b.negative ^= op == QY_SUBTRACT;
    PF_TRY(op == QY_DIVIDE     ? qy_decimal_divide(cx, a, b, precision, &result)
           : op == QY_MULTIPLY ? qy_decimal_multiply(cx, a, b, &result)
                               : qy_decimal_add(cx, a, b, &result));
    while (precision > 0 && result.count > precision) /* again if a carry has added a digit */
        PF_TRY(qy_decimal_round(cx, result, qy_decimal_top(result) - precision, mode, &result));
    return qy_decimal_print(cx, result, ret);
}

/* clang-format off */
#define OPERATOR(name, op, most, description, arguments) \
    {{"apoc.number.exact." name, 2, most, {T(STRING), T(STRING), T(INTEGER) | T(STRING)}, T(STRING), calculate, \
      QY_TAKES_NULL, op, {"a", "b", "precision", "mode"}, description, "apoc.number.exact." name arguments}, NULL}

const qy_apoc_function qy_apoc_decimals[] = {
    OPERATOR("add", QY_ADD, 2, "Adds decimal numbers.", "('0.1', '0.2')"),
    OPERATOR("sub", QY_SUBTRACT, 2, "Subtracts decimal numbers.", "('0.3', '0.10')"),
    OPERATOR("mul", QY_MULTIPLY, 4, "Multiplies exactly, or to so many significant digits.", "('1.1', '1.1')"),
    OPERATOR("div", QY_DIVIDE, 4, "Divides exactly, or to so many significant digits.", "('2', '3', 4, 'DOWN')"),
    {{"apoc.number.exact.toFloat", 1, 3, {T(STRING), T(INTEGER), T(STRING)}, T(FLOAT), qy_body, QY_TAKES_NULL, 0,
      {"text", "precision", "mode"}, "Rounds a decimal number to a float.", "apoc.number.exact.toFloat('1.25', 2)"},
      "RETURN toFloat(apoc.number.exact.mul($text, '1', $precision, $mode))"},
    /* Here APOC keeps 10 digits for the precision 1, 200 for 2, and more than a number can have from 3 on. */
    {{"apoc.number.exact.toInteger", 1, 3, {T(STRING), T(INTEGER), T(STRING)}, T(INTEGER), qy_body, QY_TAKES_NULL, 0,
      {"text", "precision", "mode"}, "Drops the fraction of a decimal number.", "apoc.number.exact.toInteger('1.25e1')"},
      "RETURN toInteger(split(apoc.number.exact.mul($text, '1', CASE $precision WHEN 1 THEN 10 WHEN 2 THEN 200 END, "
      "$mode), '.')[0])"},
    {{"apoc.number.exact.toExact", 1, 1, {T(INTEGER)}, T(INTEGER), qy_body, 0, 0, {"number"}, "Returns the integer.",
      "apoc.number.exact.toExact(1)"}, "RETURN $number"},
    {.body = NULL},
};
/* clang-format on */
