/*
 * A savepoint within a statement (graph_write.c). There is at most one at a time.
 *
 * A rollback restores cells and deleted rows, and deletes the new rows. What was read stays in the read set, since it
 * decided the failure. Types and columns that were added stay too.
 */
#ifndef QUERY_GRAPH_GRAPH_UNDO_H
#define QUERY_GRAPH_GRAPH_UNDO_H

#include "query/graph/graph.h"

/* Both first check the writes so far, as the end of a statement does. A release that fails keeps the savepoint. */
sluice_status qy_graph_savepoint(qy_graph *graph, sluice_error *err);
sluice_status qy_graph_release(qy_graph *graph, sluice_error *err);
/* Also after a write that was refused for its value or by a constraint. */
sluice_status qy_graph_rollback(qy_graph *graph, sluice_error *err);
bool qy_graph_has_savepoint(const qy_graph *graph);
/* Could a rollback bring back a value of this column? Then the column must keep its type. */
bool qy_graph_may_restore(const qy_graph *graph, uint16_t table, int column);

#endif
