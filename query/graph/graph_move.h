/*
 * Moving spilled values into their column, for a new vector index and for the procedure sluice.moveValues.
 *
 * The moves are pending writes, so they take the memory and the commit of any other SET. A value moves only if statements
 * then read the same value, and so the statement's counts of changes omit it.
 */
#ifndef QUERY_GRAPH_GRAPH_MOVE_H
#define QUERY_GRAPH_GRAPH_MOVE_H

#include "query/graph/graph.h"
#include "store/schema/rules.h"

/* For a vector index that the statement has just added. `index` is not the schema's own, which growth may free. Vectors that do not
 * fit their column or the quota stay, with a warning. */
sluice_status qy_move_vectors(qy_graph *graph, const st_rule *index, sluice_error *err);
/* For an index of the schema. */
sluice_status qy_warn_of_unindexed(qy_graph *graph, const st_rule *index, sluice_error *err);
/* The procedure. Its arguments are the names of a type, of a property, and of the type for a missing column. */
sluice_status qy_move_values(qy_graph *graph, const qy_value arguments[3], uint64_t *ret_moved, sluice_error *err);

#endif
