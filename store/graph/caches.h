/*
 * The ledger of the caches that a handle keeps for all its snapshots (platform/ledger.h).
 */
#ifndef STORE_GRAPH_CACHES_H
#define STORE_GRAPH_CACHES_H

#include "platform/ledger.h"
#include "store/graph/graph.h"

pf_ledger *st_graph_ledger(st_graph *graph);

static inline pf_budget *st_graph_budget(st_graph *graph, pf_consumer consumer)
{
    return &st_graph_ledger(graph)->budgets[consumer];
}

#endif
