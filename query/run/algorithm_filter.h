/*
 * The options `nodeFilter` and `relationshipFilter` of the procedures algo.*. Each is the text of an openCypher condition
 * on one variable, and can use the parameters of the statement that calls the procedure.
 */
#ifndef QUERY_RUN_ALGORITHM_FILTER_H
#define QUERY_RUN_ALGORITHM_FILTER_H

#include "query/graph/subgraph.h"

/* Compiles the condition, for QY_NODE or QY_RELATIONSHIP. `option` names it in errors. The filter lives in sub->work, and is
 * valid until the procedure returns. It may set the caller's warning. A null condition leaves the filter as it is. */
sluice_status qy_compile_algorithm_filter(qy_subgraph *sub, const char *option, qy_kind kind, qy_value condition,
                                          qy_row_filter *ret_filter);

#endif
