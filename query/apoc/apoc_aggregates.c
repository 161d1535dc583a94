/*
 * apoc.agg. The parser passes each function the collect() of its first argument; see APOC_AGGREGATES.
 */
#include "query/apoc/apoc.h"

static sluice_status add_elements(qy_context *cx, qy_value value, qy_values *elements)
{
    PF_TRY(qy_visit(cx->graph, value, cx->err));
    for (size_t i = 0; qy_has_kind(value, QY_CONTAINERS) && i < qy_part_count(value); i++)
        PF_TRY(add_elements(cx, value.items[i], elements));
    return qy_has_kind(value, QY_ENTITIES) ? QY_PUSH(cx, elements, value) : SLUICE_OK;
}

/* Runs the body on a list of the nodes and relationships at any depth of the argument. */
static sluice_status call_on_elements(const qy_call *call, qy_value *ret)
{
    qy_values elements = {0};
    qy_value list;
    PF_TRY(add_elements(call->cx, call->arguments[0], &elements));
    PF_TRY(qy_list(call->cx, elements.items, elements.count, &list));
    return qy_body(&(qy_call){call->cx, call->function, &list, 1}, ret);
}

/* clang-format off */
#define EXTREME_ITEMS(extreme, description) \
    {{APOC_AGGREGATES extreme "Items", 2, 3, {QY_ANY, QY_ANY, T(INTEGER)}, T(MAP), qy_body, QY_TAKES_NULL, \
      APOC_COLLECTS_PAIRS, {"item", "value", "limit"}, description, APOC_AGGREGATES extreme "Items('a', 1)"}, \
      "UNWIND $item AS p WITH p WHERE p[0] IS NOT NULL WITH " extreme "(p[1]) AS value " \
      "WITH value, [p IN $item WHERE p[0] IS NOT NULL AND p[1] = value | p[0]] AS items " \
      "RETURN {value: value, items: CASE WHEN $limit > 0 THEN items[..$limit] WHEN $limit = 0 THEN items[..1] " \
      "ELSE items END}"}
#define SHARES "coalesce($percentiles, [0.5, 0.75, 0.9, 0.95, 0.99])"
/* The item of `sorted` whose rank is nearest to the share p. */
#define PERCENTILE "sorted[CASE WHEN p > 1 THEN -1 WHEN p * size(sorted) < 1 THEN 0 " \
                   "ELSE toInteger(p * size(sorted) - 0.5) END]"

const qy_apoc_function qy_apoc_aggregates[] = {
    {{APOC_AGGREGATES "first", 1, 1, {QY_ANY}, QY_ANY, qy_body, 0, 0, {"value"}, "Aggregates to the first value.",
      "apoc.agg.first(1)"}, "RETURN head($value)"},
    {{APOC_AGGREGATES "last", 1, 1, {QY_ANY}, QY_ANY, qy_body, 0, 0, {"value"}, "Aggregates to the last value.",
      "apoc.agg.last(1)"}, "RETURN last($value)"},
    {{APOC_AGGREGATES "nth", 2, 2, {QY_ANY, T(INTEGER)}, QY_ANY, qy_body, 0, 0, {"value", "offset"},
      "Aggregates to the value at a position; -1 is the last.", "apoc.agg.nth(1, 0)"},
      "RETURN CASE WHEN $offset >= -1 THEN $value[$offset] END"},
    {{APOC_AGGREGATES "slice", 1, 3, {QY_ANY, T(INTEGER), T(INTEGER)}, T(LIST), qy_body, 0, 0, {"value", "from",
      "length"},
      "Aggregates to a part of the values.", "apoc.agg.slice(1, 0, 2)"},
      "WITH coalesce($from, 0) AS from RETURN [i IN " POSITIONS("$value")
      " WHERE i >= from AND (coalesce($length, -1) = -1 OR i - from < $length) | $value[i]]"},
    {{APOC_AGGREGATES "median", 1, 1, {QY_ANY}, T(FLOAT), qy_body, 0, 0, {"value"}, "Aggregates to the median.",
      "apoc.agg.median(1)"},
      "UNWIND $value AS x WITH x WHERE x IS :: INTEGER | FLOAT RETURN toFloat(percentileCont(x, 0.5))"},
    {{APOC_AGGREGATES "product", 1, 1, {QY_ANY}, QY_NUMBERS, qy_body, 0, 0, {"value"}, "Aggregates to the product.",
      "apoc.agg.product(2)"}, "RETURN CASE $value WHEN [] THEN 0.0 ELSE reduce(p = 1, x IN $value | p * x) END"},
    EXTREME_ITEMS("max", "Aggregates to the greatest value and the items that have it."),
    EXTREME_ITEMS("min", "Aggregates to the least value and the items that have it."),
    {{APOC_AGGREGATES "percentiles", 1, 2, {QY_ANY, T(LIST)}, T(LIST), qy_body, 0, 0, {"value", "percentiles"},
      "Aggregates to the value at each percentile.", "apoc.agg.percentiles(1, [0.5, 0.9])"},
      "WITH apoc.coll.sort($value) AS sorted RETURN [p IN " SHARES " | " PERCENTILE "]"},
    {{APOC_AGGREGATES "statistics", 1, 2, {QY_ANY, T(LIST)}, T(MAP), qy_body, 0, 0, {"value", "percentiles"},
      "Aggregates to the count, extremes, mean, deviation and percentiles.", "apoc.agg.statistics(1, [])"},
      "UNWIND $value AS x WITH {total: count(x), min: min(x), max: max(x), minNonZero: toFloat(min(nullIf(x, 0))), "
      "mean: coalesce(avg(x), 0.0), stdev: coalesce(stDevP(x), 0.0)} AS s "
      "WITH s, apoc.coll.sort($value) AS sorted RETURN apoc.map.setPairs(s, "
      "[p IN " SHARES " WHERE p IS NOT NULL AND s.total > 0 | [toString(toFloat(p)), " PERCENTILE "]])"},
    {{APOC_AGGREGATES "graph", 1, 1, {QY_ANY}, T(MAP), call_on_elements, 0, 0, {"value"},
      "Aggregates to the distinct `nodes` and `relationships` in the values.", "size(apoc.agg.graph(path).nodes)"},
      "UNWIND $value AS e UNWIND CASE WHEN e IS :: NODE THEN [e] ELSE [startNode(e), endNode(e)] END AS n "
      "RETURN {nodes: collect(DISTINCT n), relationships: collect(DISTINCT nullIf(e, n))}"},
    {.body = NULL},
};
/* clang-format on */
