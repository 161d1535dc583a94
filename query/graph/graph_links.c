/*
 * The stored edges of one table at a node (query/graph/graph_impl.h).
 *
 * They come from the table's topology. Until that is worth making, they are looked up by key, and a node's list is cached
 * with the graph. Both ways give them in the order of their places, so no result depends on what a handle did before.
 *
 * The read set has the node's edges, and each of them as present. That covers the far nodes, which cannot go without them.
 */
#include "platform/sabotage.h"
#include "query/graph/graph_impl.h"

#define PAGE_NODES   16u /* neighbouring rows share an entry of the cache, which keeps its hash table small */
#define WRITE_PROBES 64u /* before a write opens adjacency; the runs stay open from one write to the next */
#define OPEN_LOOKUPS 64u /* the cost of opening it */

static sluice_status want_topology(qy_graph *graph, qy_table *edges, uint64_t lookups, sluice_error *err)
{
    if (!edges->topology.kept) {
        PF_TRY(qy_table_open(graph, edges, err));
        PF_TRY(qy_table_open(graph, edges->ends[0].nodes, err));
        PF_TRY(qy_table_open(graph, edges->ends[1].nodes, err));
        PF_TRY(st_topology_open(graph->snapshot, edges->stored, &edges->topology, err));
    }
    edges->lookups = lookups + (edges->statement == graph->statement ? edges->lookups : 0);
    edges->statement = graph->statement;
    return st_topology_prepare(&edges->topology,
                               &(st_topology_demand){lookups, edges->lookups, graph->cache_limit, graph->watch}, err);
}

/* ---- by key ---- */

typedef struct link_list {
    uint64_t count;
    const st_link *items; /* NULL: there are at least `count` */
} link_list;

typedef struct probe {
    qy_graph *graph;
    qy_table *edges;
    uint32_t end;
    uint64_t node, limit;
} probe;

static sluice_status add_link(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    const probe *at = context;
    *stop = at->graph->links.count >= at->limit;
    PF_TRY(qy_graph_step(at->graph, err));
    return PF_ARRAY_PUSH(&at->graph->links, err, (st_link){.edge = (uint64_t)fragment << 32 | position});
}

/* Sets graph->links, without far nodes. Only the runs can stop at the limit. */
static sluice_status find_edges(probe *at, sluice_error *err)
{
    qy_graph *graph = at->graph;
    qy_end *side = &at->edges->ends[at->end];
    const bool opens = at->limit == UINT64_MAX && side->probes++ == (graph->writable ? WRITE_PROBES : 0);
    qy_key key;
    key.count = 0;
    PF_TRY(qy_key_add_row(graph, &key, qy_row(side->nodes, at->node), err));
    const st_column composite = {.type = ST_STRUCT, .length = 1, .children = key.members, .child_count = key.count};
    const st_column *near = key.count > 1 ? &composite : &key.members[0];
    if (opens)
        PF_TRY(st_links_open(graph->snapshot, at->edges->stored, at->end == 0 ? ST_OUT : ST_IN, &side->adjacency, err));
    graph->links.count = 0;
    PF_TRY(side->adjacency && at->limit == UINT64_MAX
               ? st_links_match(side->adjacency, near, add_link, at, err)
               : st_table_each_match(at->edges->reader, at->end == 0 ? ST_RUN_FROM : ST_RUN_TO, 0, &near, 1, 0,
                                     add_link, at, err));
    PF_TRY(qy_note(graph, side->nodes, QY_PROBE_EDGES, 0, NULL, err));
    return want_topology(graph, at->edges, graph->links.count + (opens ? OPEN_LOOKUPS : 0), err);
}

/* Of the edges in graph->links, which are all of the node's. */
static sluice_status record(qy_graph *graph, const qy_table *edges, uint32_t end, uint64_t node, sluice_error *err)
{
    for (size_t i = 0; graph->writable && i < graph->links.count; i++) {
        PF_TRY(qy_note_row(graph, qy_row(edges, graph->links.items[i].edge), QY_PROBE_PRESENT, err));
        PF_TRY(qy_graph_step(graph, err));
    }
    return qy_note_row(graph, qy_row(edges->ends[end].nodes, node), QY_PROBE_EDGES, err);
}

static sluice_status find_far_nodes(const probe *at, sluice_error *err)
{
    st_link_array *links = &at->graph->links;
    PF_ARRAY_SORT(links, pf_compare_u64);
    for (size_t i = 0; i < links->count; i++) {
        PF_TRY(qy_locate_end(at->graph, qy_row(at->edges, links->items[i].edge), !at->end, &links->items[i].far, err));
        PF_TRY(qy_graph_step(at->graph, err));
    }
    return record(at->graph, at->edges, at->end, at->node, err);
}

/* Either the topology is ready afterwards, or the list is set. It has no items only if there are more than the limit. */
static sluice_status look_up(probe at, link_list *ret_list, sluice_error *err)
{
    static const st_link none;
    qy_graph *graph = at.graph;
    qy_lookup *pages = &at.edges->ends[at.end].stored;
    link_list *page = qy_lookup_get(pages, at.node / PAGE_NODES);
    *ret_list = page ? page[at.node % PAGE_NODES] : (link_list){0};
    PF_TRY(want_topology(graph, at.edges, 1, err));
    if (st_topology_is_ready(&at.edges->topology) || ret_list->items || ret_list->count > at.limit)
        return SLUICE_OK;
    PF_TRY(find_edges(&at, err));
    if (st_topology_is_ready(&at.edges->topology))
        return SLUICE_OK;
    const size_t count = graph->links.count, bytes = count <= at.limit ? count * sizeof none : 0;
    if (count <= at.limit)
        PF_TRY(find_far_nodes(&at, err));
    *ret_list = (link_list){count, count > at.limit ? NULL : count > 0 ? graph->links.items : &none};
    if (!qy_may_cache(graph, bytes))
        return SLUICE_OK;
    if (!page) {
        PF_TRY(PF_ARENA_NEW(&graph->cache, page, PAGE_NODES, err));
        PF_TRY(qy_lookup_put(pages, &graph->cache, at.node / PAGE_NODES, page, err));
    }
    void *copy = pf_arena_alloc(&graph->cache, 1, bytes);
    if (!copy)
        return pf_fail_memory(err);
    page[at.node % PAGE_NODES] = (link_list){count, ret_list->items ? memcpy(copy, ret_list->items, bytes) : NULL};
    return SLUICE_OK;
}

/* A list that is not cached is returned to its end, since each call would look it up again. */
static sluice_status take_range(qy_graph *graph, link_list list, const st_link_range *range, sluice_error *err)
{
    const uint64_t limit = list.items == graph->links.items ? UINT64_MAX : range->limit;
    size_t at =
        range->first ? pf_items_lower_bound(list.items, list.count, sizeof(st_link), &range->first, pf_compare_u64) : 0;
    for (; at < list.count && graph->links.count < limit; at++)
        if (range->far == ST_NO_PLACE || list.items[at].far == range->far)
            PF_TRY(PF_ARRAY_PUSH(&graph->links, err, list.items[at]));
    return SLUICE_OK;
}

/* ---- either way ---- */

/* Recording costs more than listing, and a transaction that only reads never needs it. */
static sluice_status record_later(qy_end *side, uint64_t node, sluice_error *err)
{
    if (!side->unrecorded)
        PF_TRY(st_row_set_new(&side->unrecorded, err));
    return PF_SABOTAGE(expansion_not_recorded) ? SLUICE_OK : st_row_set_add(side->unrecorded, node, err);
}

sluice_status qy_links_list(qy_graph *graph, qy_table *edges, const st_link_range *range, sluice_error *err)
{
    link_list list = {0};
    if (!st_topology_is_ready(&edges->topology))
        PF_TRY(look_up((probe){graph, edges, range->end, range->node, UINT64_MAX}, &list, err));
    graph->links.count = 0;
    if (!st_topology_is_ready(&edges->topology))
        return take_range(graph, list, range, err);
    if (graph->writable)
        PF_TRY(record_later(&edges->ends[range->end], range->node, err));
    return st_topology_list(&edges->topology, range, &graph->links, err);
}

sluice_status qy_links_count(qy_graph *graph, qy_table *edges, uint32_t end, uint64_t node, uint64_t limit,
                             uint64_t *ret_count, sluice_error *err)
{
    link_list list = {0};
    if (!st_topology_is_ready(&edges->topology))
        PF_TRY(look_up((probe){graph, edges, end, node, limit}, &list, err));
    const bool ready = st_topology_is_ready(&edges->topology);
    *ret_count = ready ? st_topology_degree(&edges->topology, end, node, limit) : list.count;
    return ready && graph->writable && *ret_count <= limit ? record_later(&edges->ends[end], node, err) : SLUICE_OK;
}

sluice_status qy_links_endpoint(qy_graph *graph, qy_ref edge, uint32_t end, uint64_t *ret_place, sluice_error *err)
{
    qy_table *edges = qy_table_of(graph, edge);
    uint64_t hash = 0;
    if (!st_topology_is_ready(&edges->topology))
        PF_TRY(want_topology(graph, edges, 1, err));
    if (!st_topology_is_ready(&edges->topology))
        return qy_locate_end(graph, edge, end, ret_place, err);
    PF_TRY(qy_hash_end(graph, edge, end, &hash, err));
    *ret_place = st_topology_endpoint(&edges->topology, end, hash);
    return *ret_place == ST_NO_PLACE ? qy_fail_endpoint(edges, err) : SLUICE_OK;
}

static sluice_status record_end(qy_graph *graph, qy_table *edges, uint32_t end, sluice_error *err)
{
    uint64_t nodes[ST_ROW_WINDOW];
    for (uint64_t next = 0, count;
         (count = st_row_set_read(edges->ends[end].unrecorded, next, nodes, ST_ROW_WINDOW)) > 0;
         next = nodes[count - 1] + 1)
        for (uint64_t i = 0; i < count; i++) {
            graph->links.count = 0;
            if (!edges->scanned)
                PF_TRY(qy_links_list(graph, edges, &(st_link_range){end, nodes[i], ST_NO_PLACE, 0, UINT64_MAX}, err));
            PF_TRY(record(graph, edges, end, nodes[i], err));
            PF_TRY(qy_graph_step(graph, err));
        }
    return SLUICE_OK;
}

sluice_status qy_links_record(qy_graph *graph, sluice_error *err)
{
    for (size_t i = 0; i < graph->tables.count; i++)
        for (uint32_t end = 0; end < 2; end++)
            if (graph->tables.items[i]->ends[end].unrecorded)
                PF_TRY(record_end(graph, graph->tables.items[i], end, err));
    return SLUICE_OK;
}
