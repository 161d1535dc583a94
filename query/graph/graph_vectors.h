/*
 * Reading the graph for many rows at once. The invariants of graph.h hold.
 */
#ifndef QUERY_GRAPH_GRAPH_VECTORS_H
#define QUERY_GRAPH_GRAPH_VECTORS_H

#include "query/graph/graph.h"
#include "query/value/vector.h"

/* Sets `subject.name` for each of the rows. A subject may be of any kind (graph_rows.c). */
sluice_status qy_graph_gather(qy_context *cx, qy_vector subjects, qy_rows rows, qy_name *name, qy_value *values);
/* The same for a caller that only tests for null. It may get `true` in place of a vector or a list of floats. */
sluice_status qy_graph_gather_presence(qy_context *cx, qy_vector subjects, qy_rows rows, qy_name *name,
                                       qy_value *values);

/* Do the types alone decide which relationships the step follows from nodes with the labels? */
bool qy_graph_can_scan_step(qy_graph *graph, const qy_names *labels, const qy_step *step);
/* If so, this appends at most `limit` of them, like qy_graph_scan. With `unlisted`, it may count them there instead. */
sluice_status qy_graph_scan_step(qy_graph *graph, const qy_names *labels, const qy_step *step, qy_scan *scan,
                                 size_t limit, qy_refs *relationships, uint64_t *unlisted, sluice_error *err);
/* Do the types alone show that the relationship's start node and end node exist, and have these labels? */
bool qy_graph_implies_endpoints(qy_graph *graph, qy_ref relationship, const qy_names *start, const qy_names *end);
/* Would qy_graph_expand list this live hop of the node? `oriented`: its direction is known to fit. */
sluice_status qy_graph_follows(qy_graph *graph, qy_ref node, const qy_step *step, qy_hop hop, bool oriented,
                               bool *ret_follows, sluice_error *err);

#define QY_PREFETCH_NODES 32u
/* Advises that these nodes, at most so many, will be expanded next. Other values are ignored. */
void qy_graph_prefetch(qy_graph *graph, const qy_step *step, const qy_value *nodes, size_t count);

#endif
