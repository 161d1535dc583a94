/*
 * Mathematical functions.
 */
#include "query/value/function_impl.h"
#include "store/format/utf8.h"
#include "store/value/scalar.h"
#include <float.h>
#include <math.h>
#include <stdlib.h>

static double cot(double x)
{
    return 1 / tan(x);
}

static double degrees(double x)
{
    return x * (180 / M_PI);
}

static double radians(double x)
{
    return x * (M_PI / 180);
}

static double haversin(double x)
{
    return (1 - cos(x)) / 2;
}

/* The name in C and in the language, the description, and the argument of the example. */
#define UNARY(X)                                                                                                       \
    X(ceil, "Rounds towards positive infinity.", "-1.5")                                                               \
    X(floor, "Rounds towards negative infinity.", "-1.5")                                                              \
    X(sqrt, "Returns the square root, or NaN for a negative number.", "9")                                             \
    X(exp, "Returns e to the power of `x`.", "2")                                                                      \
    X(log, "Returns the natural logarithm.", "10")                                                                     \
    X(log10, "Returns the logarithm to base 10.", "1000")                                                              \
    X(sin, "Returns the sine of an angle in radians.", "pi() / 6")                                                     \
    X(cos, "Returns the cosine of an angle in radians.", "pi() / 3")                                                   \
    X(tan, "Returns the tangent of an angle in radians.", "pi() / 3")                                                  \
    X(cot, "Returns the cotangent of an angle in radians.", "pi() / 3")                                                \
    X(asin, "Returns the arcsine in radians.", "1")                                                                    \
    X(acos, "Returns the arccosine in radians.", "-1")                                                                 \
    X(atan, "Returns the arctangent in radians.", "1")                                                                 \
    X(degrees, "Converts radians to degrees.", "pi()")                                                                 \
    X(radians, "Converts degrees to radians.", "180")                                                                  \
    X(haversin, "Returns (1 - cos(x)) / 2 for an angle in radians.", "pi() / 3")
#define UNARY_VARIANT(name, ...) UNARY_##name,
#define UNARY_POINTER(name, ...) name,
#define UNARY_ROW(name, description, x)                                                                                \
    {#name, 1, 1, {QY_NUMBERS}, T(FLOAT), unary, 0, UNARY_##name, {"x"}, description, #name "(" x ")"},
enum { UNARY(UNARY_VARIANT) };

static sluice_status unary(const qy_call *call, qy_value *ret)
{
    static double (*const functions[])(double) = {UNARY(UNARY_POINTER)};
    *ret = qy_float(functions[call->function->variant](qy_real(call->arguments[0])));
    return SLUICE_OK;
}

static sluice_status constant(const qy_call *call, qy_value *ret)
{
    *ret = qy_float(call->function->variant ? M_PI : M_E);
    return SLUICE_OK;
}

static sluice_status arctangent(const qy_call *call, qy_value *ret)
{
    *ret = qy_float(atan2(qy_real(call->arguments[0]), qy_real(call->arguments[1])));
    return SLUICE_OK;
}

static sluice_status absolute(const qy_call *call, qy_value *ret)
{
    *ret = call->arguments[0];
    return signbit(qy_real(*ret)) ? qy_negate(call->cx, *ret, ret) : SLUICE_OK;
}

static sluice_status sign(const qy_call *call, qy_value *ret)
{
    double x = qy_real(call->arguments[0]);
    *ret = qy_integer((x > 0) - (x < 0));
    return SLUICE_OK;
}

static sluice_status is_nan(const qy_call *call, qy_value *ret)
{
    *ret = qy_boolean(isnan(qy_real(call->arguments[0])));
    return SLUICE_OK;
}

static sluice_status random_float(const qy_call *call, qy_value *ret)
{
    *ret = qy_float((double)(qy_random(call->cx) >> 11) * 0x1p-53);
    return SLUICE_OK;
}

/* x * 10^places, computed on the shortest text of x, so that 1.005 becomes exactly 100.5. */
static double shift_point(double x, int64_t places)
{
    char text[2 * ST_SCALAR_TEXT_MAX] = {0};
    (void)st_format_f64(x, text);
    size_t length = strcspn(text, "eE");
    places += text[length] ? strtol(text + length + 1, NULL, 10) : 0;
    text[length++] = 'e';
    length += st_format_i64(places, text + length);
    return st_parse_f64(text, length, &x) == ST_PARSE_OK ? x : (double)NAN;
}

static sluice_status round_number(const qy_call *call, qy_value *ret)
{
    enum { UP, DOWN, CEILING, FLOOR, HALF_UP, HALF_DOWN, HALF_EVEN, MODES };
    static const char *const modes[] = {"UP", "DOWN", "CEILING", "FLOOR", "HALF_UP", "HALF_DOWN", "HALF_EVEN"};
    double x = qy_real(call->arguments[0]);
    int64_t places = call->count > 1 ? call->arguments[1].integer : 0;
    size_t mode = call->count > 2 ? 0 : places == 0 && x < 0 ? HALF_DOWN : HALF_UP;
    while (call->count > 2 && mode < MODES &&
           !st_ascii_is(call->arguments[2].text, call->arguments[2].length, modes[mode]))
        mode++;
    if (mode == MODES || places < 0)
        return qy_fail(
            call->cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
            "round() takes a precision of 0 or more, and one of the modes UP, DOWN, CEILING, FLOOR, HALF_UP, "
            "HALF_DOWN and HALF_EVEN");
    double scaled = places == 0 || !isfinite(x) ? fabs(x) : shift_point(fabs(x), places < 400 ? places : 400);
    if (scaled < 0x1p52) { /* otherwise it has no fraction */
        double whole = floor(scaled), rest = scaled - whole;
        const bool away[] = {rest > 0,
                             false,
                             rest > 0 && x > 0,
                             rest > 0 && x < 0,
                             rest >= 0.5,
                             rest > 0.5,
                             rest > 0.5 || (rest == 0.5 && fmod(whole, 2) == 1)};
        whole += away[mode];
        x = whole == 0 ? 0 : copysign(places ? shift_point(whole, places < 400 ? -places : -400) : whole, x);
    }
    *ret = qy_float(x);
    return SLUICE_OK;
}

/* The binary exponent of the list's largest number. */
static int largest_exponent(qy_value list)
{
    double largest = 0;
    for (size_t i = 0; i < list.length; i++)
        if (qy_has_kind(list.items[i], QY_NUMBERS) && fabs(qy_real(list.items[i])) > largest)
            largest = fabs(qy_real(list.items[i]));
    return isnormal(largest) ? ilogb(largest) : DBL_MIN_EXP;
}

/* Both measures are scaled to lie between 0 and 1. */
static sluice_status similarity(const qy_call *call, qy_value *ret)
{
    qy_value a = call->arguments[0], b = call->arguments[1];
    bool valid = a.length == b.length && a.length > 0, cosine = call->function->variant;
    double product = 0, left = 0, right = 0, distance = 0;
    /* A power of two changes no cosine, and keeps the squares from overflowing or vanishing. */
    const double scale_a = cosine ? ldexp(1, -largest_exponent(a)) : 1;
    const double scale_b = cosine ? ldexp(1, -largest_exponent(b)) : 1;
    for (size_t i = 0; i < a.length && valid; i++) {
        valid = qy_has_kind(a.items[i], QY_NUMBERS) && qy_has_kind(b.items[i], QY_NUMBERS);
        double x = valid ? qy_real(a.items[i]) * scale_a : 0, y = valid ? qy_real(b.items[i]) * scale_b : 0;
        product += x * y, left += x * x, right += y * y, distance += (x - y) * (x - y);
    }
    *ret = qy_float(cosine ? (1 + product / sqrt(left * right)) / 2 : 1 / (1 + distance));
    if (!valid || isnan(ret->real))
        return qy_fail(call->cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                       "%s() takes two lists of finite numbers of the same length%s", call->function->name,
                       cosine ? " that are not all zero" : "");
    return SLUICE_OK;
}

/* clang-format off */
const qy_function qy_number_functions[] = {
    {"abs", 1, 1, {QY_NUMBERS}, QY_NUMBERS, absolute, 0, 0, {"x"},
     "Returns the absolute value.", "abs(-3)"},
    {"sign", 1, 1, {QY_NUMBERS}, T(INTEGER), sign, 0, 0, {"x"},
     "Returns -1 for a negative number, 1 for a positive one, and otherwise 0.", "sign(-2.5)"},
    {"isNaN", 1, 1, {QY_NUMBERS}, T(BOOLEAN), is_nan, 0, 0, {"x"},
     "Tests whether a number is NaN.", "isNaN(0.0 / 0.0)"},
    {"round", 1, 3, {QY_NUMBERS, T(INTEGER), T(STRING)}, T(FLOAT), round_number, 0, 0, {"x", "places", "mode"},
     "Rounds to `places` decimals (default: 0) in the mode UP, DOWN, CEILING, FLOOR, HALF_UP, HALF_DOWN or HALF_EVEN;"
     " without a mode, a tie goes to the larger number at 0 places, and otherwise away from zero.",
     "[round(-2.5), round(-1.25, 1), round(1.25, 1, 'HALF_EVEN')]"},
    {"rand", 0, 0, {0}, T(FLOAT), random_float, QY_RANDOM, 0, {0},
     "Returns a pseudorandom number that is at least 0 and less than 1.", "0 <= rand() < 1"},
    {"e", 0, 0, {0}, T(FLOAT), constant, 0, 0, {0},
     "Returns the base of the natural logarithm.", "e()"},
    {"pi", 0, 0, {0}, T(FLOAT), constant, 0, 1, {0},
     "Returns the ratio of a circle's circumference to its diameter.", "pi()"},
    {"atan2", 2, 2, {QY_NUMBERS, QY_NUMBERS}, T(FLOAT), arctangent, 0, 0, {"y", "x"},
     "Returns the angle of the point (x, y) in radians, from -pi to pi.", "atan2(1, 0)"},
    {"vector.similarity.euclidean", 2, 2, {T(LIST), T(LIST)}, T(FLOAT), similarity, 0, 0, {"a", "b"},
     "Returns 1 / (1 + d^2), where d is the distance between two vectors.",
     "vector.similarity.euclidean([0, 0], [0, 2])"},
    {"vector.similarity.cosine", 2, 2, {T(LIST), T(LIST)}, T(FLOAT), similarity, 0, 1, {"a", "b"},
     "Returns (1 + c) / 2, where c is the cosine of the angle between two vectors.",
     "vector.similarity.cosine([1, 0], [0, 1])"},
    UNARY(UNARY_ROW){0},
};
/* clang-format on */
