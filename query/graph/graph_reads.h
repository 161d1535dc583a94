/*
 * Spares the commit the hashes of a probe that is going to stand for all keys anyway.
 */
#ifndef QUERY_GRAPH_GRAPH_READS_H
#define QUERY_GRAPH_GRAPH_READS_H

#include "query/graph/graph_impl.h"

/* Announces so many more rows of a probe. It does nothing to one that has no row yet. */
void qy_expect_rows(qy_graph *graph, const qy_table *table, qy_probe_kind kind, uint64_t count);

#endif
