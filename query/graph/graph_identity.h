/*
 * Recognizing a node or relationship in another snapshot, where an update or compaction may have moved its row.
 */
#ifndef QUERY_GRAPH_GRAPH_IDENTITY_H
#define QUERY_GRAPH_GRAPH_IDENTITY_H

#include "query/graph/graph.h"

/* A hash of its type and key; of a pending one, of its type and its number among the pending rows. Unlike qy_graph_id it
 * has no effect on the ids that a commit assigns. The element may be deleted. */
sluice_status qy_graph_identity(qy_graph *graph, qy_ref element, uint64_t *ret_hash, sluice_error *err);

#endif
