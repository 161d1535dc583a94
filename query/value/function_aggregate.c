/*
 * Aggregates (functions.h). What an accumulator holds besides its count:
 *
 *   sum, avg, min, max   `value` is the sum or the extreme so far
 *   stDev                `value` is the mean, and `squares` the sum of squared deviations (Welford's method)
 *   collect, percentile  `items`, whose capacity is the next power of two; `value` is the percentile
 */
#include "platform/array.h"
#include "query/value/function_impl.h"
#include "query/value/vector.h"
#include <math.h>

enum { COUNT = QY_COUNT_VARIANT, SUM, AVERAGE, MINIMUM, MAXIMUM, SAMPLE, POPULATION, COLLECT, CONTINUOUS, DISCRETE };

static sluice_status keep_item(qy_context *cx, pf_arena *arena, qy_accumulator *state, qy_value value)
{
    size_t count = (size_t)state->count;
    if ((count & (count - 1)) == 0) {
        qy_value *items;
        PF_TRY(PF_ARENA_NEW(arena, items, count ? 2 * count : 1, cx->err));
        if (count > 0)
            memcpy(items, state->items, count * sizeof *items);
        state->items = items;
    }
    return qy_copy(cx->graph, arena, value, &state->items[count], cx->err);
}

static sluice_status add_to_sum(qy_context *cx, pf_arena *arena, bool average, qy_accumulator *state, qy_value value)
{
    if (average && value.kind == QY_INTEGER) /* an average does not overflow */
        value = qy_float(qy_real(value));
    if (state->count > 0)
        PF_TRY(qy_apply(cx, QY_ADD, state->value, value, &value));
    state->value = value;
    return value.kind == QY_DURATION ? qy_copy(cx->graph, arena, value, &state->value, cx->err) : SLUICE_OK;
}

sluice_status qy_aggregate_add(qy_context *cx, pf_arena *arena, const qy_function *function, qy_accumulator *state,
                               const qy_value *arguments)
{
    qy_value value = arguments[0];
    unsigned variant = function->variant;
    if (value.kind == QY_NULL)
        return SLUICE_OK;
    if (!qy_has_kind(value, function->arguments[0]))
        return qy_check_argument(cx, function, 0, value);
    if (variant >= CONTINUOUS) {
        state->value = arguments[1];
        if (!qy_has_kind(state->value, QY_NUMBERS) || !(qy_real(state->value) >= 0 && qy_real(state->value) <= 1))
            return qy_fail(cx->err, QY_ARGUMENT_ERROR, "NumberOutOfRange", "argument 2 of %s() must be between 0 and 1",
                           function->name);
    }
    if (variant >= COLLECT) {
        PF_TRY(keep_item(cx, arena, state, value));
    } else if (variant >= SAMPLE) {
        double mean = state->value.real, deviation = qy_real(value) - mean;
        state->value = qy_float(mean + deviation / (double)(state->count + 1));
        state->squares += deviation * (qy_real(value) - state->value.real);
    } else if (variant >= MINIMUM) {
        if (qy_cost(value))
            PF_TRY(qy_spend(cx->graph, qy_order_cost(value), cx->err));
        if (state->count == 0 ||
            (variant == MINIMUM ? qy_order(value, state->value) : qy_order(state->value, value)) < 0)
            PF_TRY(qy_copy(cx->graph, arena, value, &state->value, cx->err));
    } else if (variant >= SUM) {
        PF_TRY(add_to_sum(cx, arena, variant == AVERAGE, state, value));
    }
    state->count++;
    return SLUICE_OK;
}

/* False, and no change, unless it is a common case that cannot fail. */
static inline __attribute__((always_inline)) bool add_simple(unsigned variant, qy_accumulator *state,
                                                             const qy_value *value, uint64_t weight)
{
    qy_value *so_far = &state->value;
    int64_t sum = 0;
    if (value->kind == QY_NULL)
        return true;
    if (variant == COUNT) {
        if (weight > (uint64_t)(INT64_MAX - state->count))
            return false;
    } else if (so_far->kind == QY_INTEGER && value->kind == QY_INTEGER) {
        if (variant == SUM && __builtin_add_overflow(so_far->integer, value->integer, &sum))
            return false;
        if (variant == SUM ||
            (variant == MINIMUM ? value->integer < so_far->integer : value->integer > so_far->integer))
            so_far->integer = variant == SUM ? sum : value->integer;
    } else if (!qy_has_kind(*value, QY_NUMBERS) || (state->count > 0 && so_far->kind != QY_FLOAT)) {
        return false;
    } else if (state->count == 0) {
        *so_far = variant == AVERAGE ? qy_float(qy_real(*value)) : *value;
    } else if (variant <= AVERAGE) {
        so_far->real += qy_real(*value);
    } else if (value->kind != QY_FLOAT || isunordered(value->real, so_far->real)) {
        return false;
    } else if (variant == MINIMUM ? value->real < so_far->real : value->real > so_far->real) {
        so_far->real = value->real;
    }
    state->count += variant == COUNT ? (int64_t)weight : 1;
    return true;
}

static inline __attribute__((always_inline)) size_t add_all(unsigned variant, qy_accumulators to, qy_vector values,
                                                            qy_rows rows, const uint64_t *weights)
{
    size_t i = 0;
    for (; i < rows.count; i++)
        if (!add_simple(variant, to.first + (to.groups ? to.groups[i] * to.stride : 0), qy_at(values, rows.at[i]),
                        weights ? weights[rows.at[i]] : 1))
            break;
    return i;
}

size_t qy_aggregate_vector(const qy_function *function, qy_accumulators to, qy_vector values, qy_rows rows,
                           const uint64_t *weights)
{
    const unsigned variant = function->variant; /* a loop for each */
    return variant == COUNT     ? add_all(COUNT, to, values, rows, weights)
           : variant == SUM     ? add_all(SUM, to, values, rows, NULL)
           : variant == AVERAGE ? add_all(AVERAGE, to, values, rows, NULL)
           : variant == MINIMUM ? add_all(MINIMUM, to, values, rows, NULL)
           : variant == MAXIMUM ? add_all(MAXIMUM, to, values, rows, NULL)
                                : 0;
}

/* A stable merge sort, which unlike qsort can be cancelled. `spare` has room for half of the items. */
static sluice_status sort_numbers(qy_context *cx, qy_value *items, size_t count, qy_value *spare)
{
    const size_t half = count / 2;
    if (half == 0)
        return SLUICE_OK;
    PF_TRY(sort_numbers(cx, items, half, spare));
    PF_TRY(sort_numbers(cx, items + half, count - half, spare));
    memcpy(spare, items, half * sizeof *items);
    for (size_t a = 0, b = half, out = 0; a < half; out++)
        items[out] = b < count && qy_order(items[b], spare[a]) < 0 ? items[b++] : spare[a++];
    return qy_spend(cx->graph, count, cx->err);
}

static sluice_status sort_items(qy_context *cx, qy_accumulator *state)
{
    qy_value *spare;
    PF_TRY(PF_NEW(spare, (size_t)state->count / 2 + 1, cx->err));
    const sluice_status status = sort_numbers(cx, state->items, (size_t)state->count, spare);
    free(spare);
    return status;
}

static qy_value percentile(const qy_accumulator *state, bool discrete)
{
    double fraction = qy_real(state->value), count = (double)state->count;
    double position = discrete ? fmax(ceil(fraction * count) - 1, 0) : fraction * (count - 1);
    const qy_value *below = &state->items[(size_t)position];
    if (discrete)
        return *below;
    double above = position - floor(position);
    return qy_float(above == 0 ? qy_real(*below) : qy_real(below[0]) * (1 - above) + qy_real(below[1]) * above);
}

sluice_status qy_aggregate_result(qy_context *cx, const qy_function *function, qy_accumulator *state, qy_value *ret)
{
    unsigned variant = function->variant;
    *ret = state->value;
    if (variant == COLLECT)
        return qy_list(cx, state->items, (size_t)state->count, ret);
    if (variant == AVERAGE)
        return qy_apply(cx, QY_DIVIDE, state->value, qy_integer(state->count), ret);
    if (variant >= CONTINUOUS)
        PF_TRY(sort_items(cx, state));
    if (variant == COUNT || (variant == SUM && state->count == 0))
        *ret = qy_integer(state->count);
    else if ((variant == SAMPLE || variant == POPULATION) && state->count > 0)
        *ret = qy_float(state->count < 2 ? 0 : sqrt(state->squares / (double)(state->count - (variant == SAMPLE))));
    else if (variant >= CONTINUOUS && state->count > 0)
        *ret = percentile(state, variant == DISCRETE);
    return SLUICE_OK;
}

/* clang-format off */
const qy_function qy_aggregate_functions[] = {
    {"count", 1, 1, {QY_ANY}, T(INTEGER), NULL, 0, COUNT, {"value"},
     "Counts the values; `count(*)` counts rows.", "count(x)"},
    {"sum", 1, 1, {QY_NUMBERS | T(DURATION)}, QY_NUMBERS | T(DURATION), NULL, 0, SUM, {"value"},
     "Adds the values, and returns 0 if there are none.", "sum(x)"},
    {"avg", 1, 1, {QY_NUMBERS | T(DURATION)}, T(FLOAT) | T(DURATION), NULL, 0, AVERAGE, {"value"},
     "Returns the arithmetic mean.", "avg(x)"},
    {"min", 1, 1, {QY_ANY}, QY_ANY, NULL, 0, MINIMUM, {"value"},
     "Returns the value that `ORDER BY` puts first.", "min(x)"},
    {"max", 1, 1, {QY_ANY}, QY_ANY, NULL, 0, MAXIMUM, {"value"},
     "Returns the value that `ORDER BY` puts last.", "max(x)"},
    {"stDev", 1, 1, {QY_NUMBERS}, T(FLOAT), NULL, 0, SAMPLE, {"value"},
     "Returns the standard deviation of a sample, or 0.0 for one value.", "stDev(x)"},
    {"stDevP", 1, 1, {QY_NUMBERS}, T(FLOAT), NULL, 0, POPULATION, {"value"},
     "Returns the standard deviation of a whole population.", "stDevP(x)"},
    {"collect", 1, 1, {QY_ANY}, T(LIST), NULL, 0, COLLECT, {"value"},
     "Returns the values as a list, which is empty if there are none.", "collect(x)"},
    {"percentileCont", 2, 2, {QY_NUMBERS, QY_NUMBERS}, T(FLOAT), NULL, 0, CONTINUOUS, {"value", "fraction"},
     "Returns the percentile at a fraction from 0 to 1, interpolated between the two nearest values.",
     "percentileCont(x, 0.5)"},
    {"percentileDisc", 2, 2, {QY_NUMBERS, QY_NUMBERS}, QY_NUMBERS, NULL, 0, DISCRETE, {"value", "fraction"},
     "Returns the smallest value that has at least this fraction of the values at or below it.",
     "percentileDisc(x, 0.5)"},
    {0},
};
/* clang-format on */
