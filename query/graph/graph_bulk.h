/*
 * What a graph needs for statements that write many rows: pending writes that spill (graph.c), and a join that finds
 * the relationships of many deleted nodes at once (graph_detach.c). Neither changes a result.
 */
#ifndef QUERY_GRAPH_GRAPH_BULK_H
#define QUERY_GRAPH_GRAPH_BULK_H

#include "query/graph/graph.h"

/* Pending writes beyond `heap_bytes` go to temporary files of up to `file_bytes`. Beyond those they take the heap again,
 * and so count in qy_graph_memory. */
void qy_graph_spill_writes(qy_graph *graph, size_t heap_bytes, size_t file_bytes);
/* Have pending writes needed a temporary file that they could not have? */
bool qy_graph_lacks_files(const qy_graph *graph);

/* Between the first and the second, the caller may only delete. A node that is detached may then keep its
 * relationships until the second. The first may be repeated, or omitted. */
void qy_graph_begin_detaching(qy_graph *graph);
sluice_status qy_graph_end_detaching(qy_graph *graph, sluice_error *err);

#endif
