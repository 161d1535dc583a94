/*
 * Samples and degrees, which choose among plans. Each depends only on the snapshot and the pending writes, never on a
 * cache or a derived file, so that a replayed transaction makes the same choices.
 */
#ifndef QUERY_GRAPH_GRAPH_STATISTICS_H
#define QUERY_GRAPH_GRAPH_STATISTICS_H

#include "query/graph/graph.h"

#define QY_SAMPLE_ROWS 256

/* Would a pass over the types take longer than a small statement? */
bool qy_graph_has_many_types(const qy_graph *graph);
/* An upper bound on the nodes with these labels, or on the relationships of these types. */
uint64_t qy_graph_most_elements(qy_graph *graph, bool relationships, const qy_names *names);
/* A read-only graph of the same snapshot, with the same watch. */
sluice_status qy_graph_open_stored(qy_graph *graph, qy_graph **ret_graph, sluice_error *err);
/* Of a read-only graph. The rows come from 16 ranges in turn, so that a large table has few of its batches read.
 * The sample stays in the first range that is compressed in large batches or on an object store. */
sluice_status qy_graph_sample(qy_graph *graph, bool relationships, const qy_names *names,
                              qy_ref ret_rows[QY_SAMPLE_ROWS], size_t *ret_count, sluice_error *err);
/* Adds the relationships that the step may follow to *total, or else more than `limit`. A list that is longer than that
 * does not enter the read set. */
sluice_status qy_graph_add_degree(qy_graph *graph, qy_ref node, const qy_step *step, uint64_t limit, uint64_t *total,
                                  sluice_error *err);

#endif
