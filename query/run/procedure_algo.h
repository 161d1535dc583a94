/*
 * The procedures that run graph algorithms (docs/guides/algorithms.md).
 */
#ifndef QUERY_RUN_PROCEDURE_ALGO_H
#define QUERY_RUN_PROCEDURE_ALGO_H

#include "query/query.h"

extern const qy_procedure qy_algorithms[]; /* until one without a name */

/* Does it yield a row for each node, by a cursor that has `fill`? */
bool qy_yields_each_node(const qy_procedure *procedure);

#endif
