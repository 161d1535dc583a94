/*
 * A join that finds the relationships of many deleted nodes at once (graph_detach.c). It changes no result.
 */
#ifndef QUERY_GRAPH_GRAPH_BULK_H
#define QUERY_GRAPH_GRAPH_BULK_H

#include "query/graph/graph.h"

/* Between the first and the second, the caller may only delete. A node that is detached may then keep its
 * relationships until the second. The first may be repeated, or omitted. */
void qy_graph_begin_detaching(qy_graph *graph);
sluice_status qy_graph_end_detaching(qy_graph *graph, sluice_error *err);

#endif
