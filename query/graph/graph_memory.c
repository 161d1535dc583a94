/*
 * A graph's ledger, and the eviction of its cached lookups (graph_memory.h).
 */
#include "query/graph/graph_memory.h"

#include "query/graph/graph_impl.h"
#include "store/fragment/unpacked.h"
#include "store/graph/caches.h"

#define COMMIT_FACTOR 4  /* the effect, the mutation's model and the encoded rows */
#define LOADER_SPARE  32 /* the loader divides the whole limit, so caches may keep only this part of it */
#define SMALL_ARENA   ((size_t)33 << 10) /* a smaller one never spills */

static void evict_lookups(void *context)
{
    qy_graph *graph = context;
    for (size_t i = 0; i < graph->tables.count; i++) {
        qy_table *table = graph->tables.items[i];
        table->places = (qy_lookup){0};
        if (table->links)
            st_links_forget(table->links);
    }
    pf_arena_free(&graph->lookups);
}

void qy_graph_open_ledger(qy_graph *graph)
{
    pf_budget *budgets = graph->ledger.budgets;
    pf_ledger_init(&graph->ledger, graph->snapshot ? st_graph_ledger(graph->snapshot->graph) : NULL);
    graph->arena.budget = &budgets[graph->writable ? PF_FOR_VALUES : PF_FOR_LOOKUPS];
    graph->writes.budget = &budgets[PF_FOR_WRITES];
    graph->ledger.always_spills = graph->forces_bulk ? PF_BIT_OF(PF_FOR_WRITES) : 0;
    graph->cache.budget = graph->lookups.budget = &budgets[PF_FOR_LOOKUPS];
    pf_cache_register(&graph->evictable, graph->lookups.budget, evict_lookups, graph);
}

pf_ledger *qy_graph_ledger(qy_graph *graph)
{
    return &graph->ledger;
}

void qy_graph_limit_memory(qy_graph *graph, uint64_t limit)
{
    st_unpacked_begin(&graph->ledger);
    pf_ledger_begin(&graph->ledger, limit);
    if (graph->forces_bulk && !graph->writes.block) /* the first rows then follow it in its file */
        (void)pf_arena_alloc(&graph->writes, 1, SMALL_ARENA);
}

bool qy_graph_suits_limit(const qy_graph *graph, uint64_t limit)
{
    return limit == graph->ledger.limit || graph->ledger.heap <= pf_consumer_ceiling(PF_FOR_COLUMNS, limit);
}

void qy_graph_make_room_for_commit(qy_graph *graph)
{
    (void)pf_ledger_make_room(&graph->ledger, COMMIT_FACTOR * graph->writes.bytes);
}

void qy_graph_make_room_for_loader(qy_graph *graph)
{
    if (graph->ledger.limit)
        (void)pf_ledger_evict(&graph->ledger, graph->ledger.limit / LOADER_SPARE);
}
