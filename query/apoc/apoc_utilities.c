/*
 * apoc.util apart from its hashes, apoc.math, apoc.scoring, apoc.bitwise and apoc.version.
 */
#include "platform/clock.h"
#include "platform/reason.h"
#include "query/apoc/apoc.h"
#include "query/run/procedure_server.h"
#include "store/format/utf8.h"

#define NAP_NS    INT64_C(5000000)
#define NAP_STEPS 10000 /* enough for the statement to check its limits after each nap */

static bool is_operator(qy_value given, const char *sign, const char *name)
{
    return st_ascii_is(given.text, given.length, sign) || st_ascii_is(given.text, given.length, name);
}

/* As in Java, a shift uses the low six bits of its distance. */
static sluice_status bitwise(const qy_call *call, qy_value *ret)
{
    const qy_value name = call->arguments[1];
    const uint64_t a = (uint64_t)call->arguments[0].integer, b = (uint64_t)call->arguments[2].integer;
    const struct {
        const char *sign, *name;
        uint64_t result;
    } operators[] = {{"~", "not", ~a},
                     {"&", "and", a & b},
                     {"|", "or", a | b},
                     {"^", "xor", a ^ b},
                     {"<<", "left shift", a << b % 64},
                     {">>>", "right shift unsigned", a >> b % 64},
                     {">>", "right shift", a >> 63 ? ~(~a >> b % 64) : a >> b % 64}};
    if (call->arguments[0].kind == QY_NULL || name.length == 0)
        return SLUICE_OK;
    for (size_t i = 0; i < sizeof operators / sizeof *operators; i++)
        if (is_operator(name, operators[i].sign, operators[i].name)) {
            *ret = i > 0 && call->arguments[2].kind == QY_NULL ? qy_null() : qy_integer((int64_t)operators[i].result);
            return SLUICE_OK;
        }
    return APOC_FAIL(call->cx, "the operator must be one of & | ^ ~ << >> >>>");
}

static sluice_status validate(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                              qy_value *rows, sluice_error *err)
{
    if (!qy_is_true(arguments[0]))
        return SLUICE_OK;
    PF_TRY(qy_call_body(self, graph, arguments, arena, rows, err));
    const qy_value message = rows->items[0].items[0];
    return pf_with_reason(
        qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "%.*s", (int)message.length, message.text),
        PF_REASON_VALIDATION, err);
}

static sluice_status wait_for(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                              qy_value *rows, sluice_error *err)
{
    const int64_t began = pf_monotonic_ns();
    (void)self, (void)arena, (void)rows;
    while (arguments->kind == QY_INTEGER && (pf_monotonic_ns() - began) / 1000000 < arguments->integer) {
        PF_TRY(qy_spend(graph, NAP_STEPS, err));
        pf_sleep_until(pf_monotonic_ns() + NAP_NS);
    }
    return SLUICE_OK;
}

/* clang-format off */
#define MATH(name, description, formula) \
    {{"apoc.math." name, 1, 1, {QY_NUMBERS}, T(FLOAT), qy_body, 0, 0, {"x"}, description, \
      "round(apoc.math." name "(1), 3)"}, "RETURN " formula}
/* There both parts of the quotient overflow. */
#define UNLESS_HUGE(quotient) "CASE WHEN $x > 700 THEN 1.0 WHEN $x < -700 THEN -1.0 ELSE " quotient " END"
#define LIMIT(name, kind, description, value) \
    {{"apoc.math." name, 0, 0, {0}, T(kind), qy_body, 0, 0, {0}, description, "apoc.math." name "()"}, "RETURN " value}

const qy_apoc_function qy_apoc_utilities[] = {
    {{"apoc.version", 0, 0, {0}, T(STRING), qy_body, 0, 0, {0}, "Returns the version of APOC that Sluice follows.",
      "apoc.version()"}, "RETURN '" QY_NEO4J_VERSION "'"},
    {{"apoc.util.validatePredicate", 3, 3, {T(BOOLEAN), T(STRING), T(LIST)}, T(BOOLEAN), qy_body, QY_TAKES_NULL, 0,
      {"predicate", "message", "params"}, "Fails with the formatted message if the predicate is true.",
      "apoc.util.validatePredicate(1 > 2, '%d is too large', [1])"},
      "CALL apoc.util.validate($predicate, $message, $params) RETURN true"},
    {{"apoc.bitwise.op", 3, 3, {T(INTEGER), T(STRING), T(INTEGER)}, T(INTEGER), bitwise, QY_TAKES_NULL, 0,
      {"a", "operator", "b"}, "Applies an operator to the bits of integers.", "apoc.bitwise.op(6, '&', 3)"}, NULL},
    MATH("sigmoid", "Computes the logistic function.", "1 / (1 + exp(-$x))"),
    MATH("sigmoidPrime", "Computes its derivative.", "apoc.math.sigmoid($x) * (1 - apoc.math.sigmoid($x))"),
    MATH("sinh", "Computes the hyperbolic sine.", "(exp($x) - exp(-$x)) / 2"),
    MATH("cosh", "Computes the hyperbolic cosine.", "(exp($x) + exp(-$x)) / 2"),
    MATH("tanh", "Computes the hyperbolic tangent.", UNLESS_HUGE("apoc.math.sinh($x) / apoc.math.cosh($x)")),
    MATH("coth", "Computes the hyperbolic cotangent.",
         UNLESS_HUGE("apoc.math.cosh($x) / apoc.math.sinh(nullIf($x, 0))")),
    MATH("sech", "Computes the hyperbolic secant.", "1 / apoc.math.cosh($x)"),
    MATH("csch", "Computes the hyperbolic cosecant.", "1 / apoc.math.sinh(nullIf($x, 0))"),
    LIMIT("maxLong", INTEGER, "Returns the greatest integer.", "9223372036854775807"),
    LIMIT("minLong", INTEGER, "Returns the least integer.", "-9223372036854775808"),
    LIMIT("maxInt", INTEGER, "Returns the greatest integer of 32 bits.", "2147483647"),
    LIMIT("minInt", INTEGER, "Returns the least integer of 32 bits.", "-2147483648"),
    LIMIT("maxByte", INTEGER, "Returns the greatest integer of 8 bits.", "127"),
    LIMIT("minByte", INTEGER, "Returns the least integer of 8 bits.", "-128"),
    LIMIT("maxDouble", FLOAT, "Returns the greatest finite float.", "1.7976931348623157e308"),
    {{"apoc.math.minDouble", 0, 0, {0}, T(FLOAT), qy_body, 0, 0, {0}, "Returns the least positive float.",
      "toString(apoc.math.minDouble())"}, "RETURN 4.9e-324"},
    {{"apoc.scoring.existence", 2, 2, {T(INTEGER), T(BOOLEAN)}, T(FLOAT), qy_body, 0, 0, {"score", "exists"},
      "Returns the score, or 0.", "apoc.scoring.existence(5, true)"}, "RETURN toFloat($score * toInteger($exists))"},
    {{"apoc.scoring.pareto", 4, 4, {T(INTEGER), T(INTEGER), T(INTEGER)}, T(FLOAT), qy_body, 0, 0,
      {"threshold", "eightyPercentValue", "maximum", "score"}, "Scales a score so that it approaches a maximum.",
      "round(apoc.scoring.pareto(0, 10, 100, 10))"},
      "RETURN CASE WHEN $score < $threshold THEN 0.0 "
      "ELSE $maximum * (1 - 0.2 ^ (toFloat($score) / $eightyPercentValue)) END"},
    {.body = NULL},
};

const qy_procedure qy_apoc_controls[] = {
    {"apoc.util.validate", QY_INPUTS({"predicate", "BOOLEAN"}, {"message", "STRING"}, {"params", "LIST"}),
     .call = validate, .description = "Fails with the formatted message if the predicate is true.",
     .example = "CALL apoc.util.validate(1 > 2, '%d is too large', [1])",
     .body = "RETURN coalesce(apoc.text.format($message, nullIf($params, [])), 'validation failed')"},
    {"apoc.util.sleep", QY_INPUTS({"duration", "INTEGER"}), .call = wait_for,
     .description = "Waits for so many milliseconds, within the statement's timeout.",
     .example = "CALL apoc.util.sleep(1)"},
    {0},
};
/* clang-format on */
