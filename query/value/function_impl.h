/*
 * What the implementations of functions share. Each function_*.c file has a table that ends with a row without a name.
 */
#ifndef QUERY_VALUE_FUNCTION_IMPL_H
#define QUERY_VALUE_FUNCTION_IMPL_H

#include "query/value/functions.h"

/* The arguments have the kinds that the function's row gives. */
struct qy_call {
    qy_context *cx;
    const qy_function *function;
    const qy_value *arguments;
    size_t count;
};

#define T(name) QY_IS(QY_##name)

extern const qy_function qy_list_functions[], qy_graph_functions[], qy_number_functions[], qy_string_functions[],
    qy_cast_functions[], qy_temporal_functions[], qy_point_functions[], qy_aggregate_functions[];

/* TypeError unless the argument is null or has one of the kinds that the function accepts. */
sluice_status qy_check_argument(qy_context *cx, const qy_function *function, size_t index, qy_value argument);
uint64_t qy_random(qy_context *cx);

#endif
