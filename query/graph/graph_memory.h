/*
 * The ledger of a graph's statements (platform/ledger.h). It belongs to the graph, because pending writes and cached
 * lookups outlive a run, and nested runs share it.
 */
#ifndef QUERY_GRAPH_GRAPH_MEMORY_H
#define QUERY_GRAPH_GRAPH_MEMORY_H

#include "platform/ledger.h"
#include "query/graph/graph.h"

void qy_graph_open_ledger(qy_graph *graph); /* for qy_graph_open */
pf_ledger *qy_graph_ledger(qy_graph *graph);
/* Starts a statement with this limit; 0: none. */
void qy_graph_limit_memory(qy_graph *graph, uint64_t limit);
/* False if an idle graph holds too much for a statement with this limit. Only closing it frees its decompressed columns. */
bool qy_graph_suits_limit(const qy_graph *graph, uint64_t limit);
/* Evicts caches for the commit of the pending writes, which takes several times their size. */
void qy_graph_make_room_for_commit(qy_graph *graph);
/* Evicts nearly all of them, before the writes go to the loader. Its workers would inherit them too. */
void qy_graph_make_room_for_loader(qy_graph *graph);

#endif
