/*
 * Finding and calling functions (functions.h).
 */
#include "query/apoc/apoc.h"
#include "query/value/integral.h"
#include "store/format/mix.h"
#include "store/format/utf8.h"
#include <stdio.h>

#define TABLE(category, rows) {category, (const qy_function *)(rows), sizeof *(rows)}

static const struct table {
    const char *category;
    const qy_function *rows;
    size_t row_size; /* a row starts with its function */
} tables[] = {TABLE("Aggregating", qy_aggregate_functions),
              TABLE("Graph", qy_graph_functions),
              TABLE("List and null", qy_list_functions),
              TABLE("Conversion", qy_cast_functions),
              TABLE("String", qy_string_functions),
              TABLE("Numeric", qy_number_functions),
              TABLE("Temporal", qy_temporal_functions),
              TABLE("Spatial", qy_point_functions),
              TABLE("APOC", qy_apoc_lists),
              TABLE("APOC", qy_apoc_maps),
              TABLE("APOC", qy_apoc_texts),
              TABLE("APOC", qy_apoc_values),
              TABLE("APOC", qy_apoc_json),
              TABLE("APOC", qy_apoc_dates),
              TABLE("APOC", qy_apoc_utilities),
              TABLE("APOC", qy_apoc_aggregates),
              TABLE("APOC", qy_apoc_characters),
              TABLE("APOC", qy_apoc_numbers),
              TABLE("APOC", qy_apoc_decimals),
              TABLE("APOC", qy_apoc_hashes),
              TABLE("APOC", qy_apoc_nodes),
              TABLE("APOC", qy_apoc_subqueries),
              {0}};

static const qy_function *next_row(const struct table *table, const qy_function *row)
{
    return (const void *)((const char *)row + table->row_size);
}

const qy_function *qy_function_find(const char *name, size_t length)
{
    for (const struct table *table = tables; table->rows; table++)
        for (const qy_function *function = table->rows; function->name; function = next_row(table, function))
            if (st_ascii_is(name, length, function->name))
                return function;
    return NULL;
}

const qy_function *qy_function_at(size_t index)
{
    for (const struct table *table = tables; table->rows; table++)
        for (const qy_function *function = table->rows; function->name; function = next_row(table, function))
            if (index-- == 0)
                return function;
    return NULL;
}

const char *qy_function_category(const qy_function *function)
{
    for (const struct table *table = tables; table->rows; table++)
        for (const qy_function *row = table->rows; row->name; row = next_row(table, row))
            if (row == function)
                return table->category;
    return NULL;
}

sluice_status qy_check_argument(qy_context *cx, const qy_function *function, size_t index, qy_value argument)
{
    qy_kinds kinds = qy_argument_kinds(function, index);
    if (qy_has_kind(argument, kinds | T(NULL)))
        return SLUICE_OK;
    char expected[256] = "";
    size_t length = 0;
    for (qy_kind kind = QY_MAP; kind < QY_KINDS; kind++)
        if (kinds & QY_IS(kind))
            length += (size_t)snprintf(expected + length, sizeof expected - length, "%s%s",
                                       length == 0          ? ""
                                       : kinds >> kind == 1 ? " or "
                                                            : ", ",
                                       qy_kind_name(kind));
    return qy_fail(cx->err, QY_TYPE_ERROR, "InvalidArgumentValue", "argument %zu of %s() must be %s, not %s", index + 1,
                   function->name, expected, qy_kind_name(argument.kind));
}

/* Replaces the arguments by a copy, in which the one at `index` is narrowed. */
static sluice_status narrow_argument(qy_context *cx, const qy_value **arguments, size_t count, size_t index)
{
    qy_value *copy;
    PF_TRY(PF_ARENA_NEW(cx->arena, copy, count, cx->err));
    memcpy(copy, *arguments, count * sizeof *copy);
    copy[index] = qy_narrow_float(copy[index]);
    *arguments = copy;
    return SLUICE_OK;
}

sluice_status qy_function_call(qy_context *cx, const qy_function *function, const qy_value *arguments, size_t count,
                               qy_value *ret)
{
    qy_value result = qy_null(); /* `ret` may be among the arguments */
    bool has_null = false;
    for (size_t i = 0; i < count; i++) {
        if (arguments[i].kind == QY_FLOAT && qy_argument_kinds(function, i) == T(INTEGER))
            PF_TRY(narrow_argument(cx, &arguments, count, i));
        PF_TRY(qy_check_argument(cx, function, i, arguments[i]));
        has_null |= arguments[i].kind == QY_NULL;
    }
    if (!has_null || function->flags & QY_TAKES_NULL)
        PF_TRY(function->call(&(qy_call){cx, function, arguments, count}, &result));
    *ret = result;
    return SLUICE_OK;
}

uint64_t qy_random(qy_context *cx)
{
    return st_mix(cx->random += 0x9E3779B97F4A7C15u); /* splitmix64 */
}
