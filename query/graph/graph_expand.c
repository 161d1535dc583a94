/*
 * The relationships of a node (query/graph/graph.h).
 *
 * Stored edges come from adjacency where it covers a fragment, and from the runs of endpoints elsewhere. A node's list,
 * with the places of its far nodes, is cached, so that a pattern which returns to a node pays for it once. A read
 * that has listed a good part of a table builds the lists of all nodes at once (graph_links.c).
 */
#include "query/graph/graph_impl.h"
#include "store/read/attached_index.h"

#define SHORT_LIST   32u /* between two bound nodes, a longer one makes it worth trying the other */
#define PAGE_NODES   16u /* neighbouring rows share an entry of the cache, which keeps its hash table small */
#define WRITE_PROBES 64u /* before a write opens adjacency; the runs stay open from one write to the next */
#define JOIN_GAIN    32u /* a probe costs about so many rows of a join, for each node and edge that it lists */
#define JOIN_LEAST   256u

typedef struct link_list {
    uint64_t count;
    const qy_link *items; /* NULL: there are at least `count` */
} link_list;

typedef struct listing { /* of the stored edges of one table at one node, into graph->links */
    qy_graph *graph;
    qy_table *edges;
    uint32_t end;
    uint64_t limit;
    qy_key key;
    uint64_t hash;
    size_t hashed; /* so many of the first links have the hash of the far key in `far` */
} listing;

static sluice_status add_link(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    listing *list = context;
    *stop = list->graph->links.count >= list->limit;
    PF_TRY(qy_graph_step(list->graph, err));
    return PF_ARRAY_PUSH(&list->graph->links, err, (qy_link){.edge = (uint64_t)fragment << 32 | position});
}

static sluice_status open_adjacency(listing *list, qy_end *side, sluice_error *err)
{
    if (side->probes++ != (list->graph->writable ? WRITE_PROBES : 0))
        return SLUICE_OK;
    PF_TRY(st_nearby_open(list->graph->snapshot, list->edges->stored, &side->adjacency, err));
    side->covered = true;
    for (uint32_t i = 0; i < st_table_reader_fragments(list->edges->reader); i++)
        side->covered = side->covered && st_nearby_covers(side->adjacency, i);
    return SLUICE_OK;
}

static sluice_status list_adjacent(listing *list, qy_end *side, sluice_error *err)
{
    qy_graph *graph = list->graph;
    st_nearby_edges *found = &graph->adjacent;
    const bool exact = st_key_hash_is_exact(list->key.columns, list->key.count);
    bool usable = false;
    found->count = 0;
    PF_TRY(st_nearby_gather(side->adjacency, list->end == 0 ? ST_ADJACENCY_OUT : ST_ADJACENCY_IN, &list->hash, 1, found,
                            &usable, err));
    if (!usable) { /* it is damaged, or the node has too many edges for it */
        st_nearby_close(side->adjacency);
        side->adjacency = NULL;
        side->covered = false;
        return SLUICE_OK;
    }
    for (uint64_t i = 0; i < found->count && graph->links.count <= list->limit; i++) {
        const qy_link link = {(uint64_t)found->items[i].fragment << 32 | found->items[i].position, found->items[i].far};
        qy_key near;
        near.count = 0;
        if (!exact)
            PF_TRY(qy_key_add_end(graph, &near, qy_row(list->edges, link.edge), list->end, err));
        if (exact || st_key_equal(near.columns, 0, list->key.columns, 0, near.count))
            PF_TRY(PF_ARRAY_PUSH(&graph->links, err, link));
    }
    list->hashed = graph->links.count;
    return SLUICE_OK;
}

static sluice_status list_from_runs(listing *list, const qy_end *side, sluice_error *err)
{
    const st_run_use use = list->end == 0 ? ST_RUN_FROM : ST_RUN_TO;
    const st_column composite = {
        .type = ST_STRUCT, .length = 1, .children = list->key.members, .child_count = list->key.count};
    const st_column *near = list->key.count > 1 ? &composite : &list->key.members[0];
    st_table_reader *reader = list->edges->reader;
    st_candidates candidates;
    bool stop = list->graph->links.count > list->limit;
    PF_TRY(st_candidates_open(reader, use, 0, list->hash, &candidates, err));
    for (uint32_t i = 0; !stop && st_candidates_next(&candidates, &i);)
        if (!side->adjacency || !st_nearby_covers(side->adjacency, i))
            PF_TRY(st_table_match_in(reader, i, use, 0, &near, 1, 0, add_link, list, &stop, err));
    return SLUICE_OK;
}

/* Without far nodes or a record of the edges if there are more than the limit. */
static sluice_status list_edges(listing *list, qy_ref node, sluice_error *err)
{
    qy_graph *graph = list->graph;
    qy_end *side = &list->edges->ends[list->end];
    PF_TRY(qy_key_add_row(graph, &list->key, node, err));
    list->hash = qy_key_hash(&list->key);
    PF_TRY(qy_table_open(graph, list->edges, err));
    PF_TRY(open_adjacency(list, side, err));
    if (side->adjacency)
        PF_TRY(list_adjacent(list, side, err));
    if (!side->covered)
        PF_TRY(list_from_runs(list, side, err));
    const bool complete = graph->links.count <= list->limit;
    PF_TRY(qy_note(graph, side->nodes, QY_PROBE_EDGES, 0, complete ? &list->hash : NULL, err));
    for (size_t i = 0; complete && i < graph->links.count; i++) {
        qy_link *link = &graph->links.items[i];
        const qy_ref edge = qy_row(list->edges, link->edge);
        const uint64_t far_hash = link->far;
        PF_TRY(qy_locate_end(graph, edge, !list->end, i < list->hashed ? &far_hash : NULL, &link->far, err));
        PF_TRY(qy_note_row(graph, edge, QY_PROBE_PRESENT, err));
        PF_TRY(qy_graph_step(graph, err));
    }
    return SLUICE_OK;
}

/* Joins the table once the probes of this statement have cost as much. A short statement therefore never waits for that. */
static sluice_status count_probe(qy_graph *graph, qy_table *edges, uint32_t end, uint64_t listed, sluice_error *err)
{
    qy_end *side = &edges->ends[end];
    const uint64_t before = side->statement == graph->statement ? side->listed : 0;
    const uint64_t enough = JOIN_LEAST + (edges->rows + side->nodes->rows + edges->ends[!end].nodes->rows) / JOIN_GAIN;
    side->statement = graph->statement;
    side->listed = before + listed;
    return !graph->writable && before < enough && side->listed >= enough ? qy_sparse_build(graph, edges, end, err)
                                                                         : SLUICE_OK;
}

static sluice_status probe_links(qy_graph *graph, qy_table *edges, uint32_t end, qy_ref node, uint64_t limit,
                                 link_list *ret_list, sluice_error *err)
{
    static const qy_link none;
    qy_lookup *pages = &edges->ends[end].stored;
    link_list *page = qy_lookup_get(pages, node.id / PAGE_NODES), *kept = page ? &page[node.id % PAGE_NODES] : NULL;
    if (kept && (kept->items || kept->count > limit)) {
        *ret_list = (link_list){kept->count, kept->count <= limit ? kept->items : NULL};
        return SLUICE_OK;
    }
    listing list; /* not zeroed: its key is large */
    list.graph = graph;
    list.edges = edges;
    list.end = end;
    list.limit = limit;
    list.key.count = 0;
    list.hashed = graph->links.count = 0;
    PF_TRY(list_edges(&list, node, err));
    const size_t count = graph->links.count, bytes = count <= limit ? count * sizeof none : 0;
    *ret_list = (link_list){count, count > limit ? NULL : count > 0 ? graph->links.items : &none};
    PF_TRY(count_probe(graph, edges, end, 1 + count, err));
    if (!qy_may_cache(graph, bytes))
        return SLUICE_OK;
    if (!page) {
        PF_TRY(PF_ARENA_NEW(&graph->cache, page, PAGE_NODES, err));
        PF_TRY(qy_lookup_put(pages, &graph->cache, node.id / PAGE_NODES, page, err));
    }
    void *copy = pf_arena_alloc(&graph->cache, 1, bytes);
    if (!copy)
        return pf_fail_memory(err);
    page[node.id % PAGE_NODES] = (link_list){count, ret_list->items ? memcpy(copy, ret_list->items, bytes) : NULL};
    return SLUICE_OK;
}

/* The list has no items if there are more than `limit`. They are valid until the next call. */
static inline sluice_status stored_links(qy_graph *graph, qy_table *edges, uint32_t end, qy_ref node, uint64_t limit,
                                         link_list *ret_list, sluice_error *err)
{
    const qy_sparse *sparse = &edges->ends[end].sparse;
    if (!sparse->starts)
        return probe_links(graph, edges, end, node, limit, ret_list, err);
    const uint32_t *start = &sparse->starts[qy_sparse_number(sparse, node.id)], count = start[1] - start[0];
    *ret_list = (link_list){count, count <= limit ? &sparse->links[*start] : NULL};
    return SLUICE_OK;
}

/* ---- one edge table in one direction ---- */

typedef struct expansion {
    qy_graph *graph;
    qy_step *step;
    qy_table *edges;
    uint32_t end; /* of the node */
    qy_ref node;
    const qy_ref *far;
    qy_hops *hops;
    uint64_t *count; /* if not NULL, hops may be counted here instead */
} expansion;

static inline sluice_status add_hop(const expansion *at, uint64_t edge, uint64_t far, sluice_error *err)
{
    const qy_table *far_table = at->edges->ends[!at->end].nodes;
    const qy_hop hop = {qy_row(at->edges, edge), qy_row(far_table, far)};
    bool matches = !qy_row_is_deleted(at->edges, edge);
    if (at->step->direction == ST_BOTH && at->end == 1 && hop.node.table == at->node.table && far == at->node.id)
        return SLUICE_OK; /* a loop, which the other direction has */
    if (matches && far_table->labels_column >= 0)
        PF_TRY(qy_row_matches(at->graph, hop.node, &at->step->far_labels, &matches, err));
    return matches ? PF_ARRAY_PUSH(at->hops, err, hop) : SLUICE_OK;
}

/* From the node with fewer edges, so that a hub costs no time and its other edges cause no conflicts. */
static sluice_status expand_stored_between(const expansion *at, sluice_error *err)
{
    const qy_ref nodes[2] = {at->node, *at->far};
    link_list list = {0};
    uint32_t from = 1;
    for (uint64_t limit = SHORT_LIST; !list.items; limit *= from == 1 ? 16 : 1) {
        from = !from;
        PF_TRY(stored_links(at->graph, at->edges, at->end ^ from, nodes[from], limit, &list, err));
    }
    for (uint64_t i = 0; i < list.count; i++)
        if (list.items[i].far == nodes[!from].id)
            PF_TRY(add_hop(at, list.items[i].edge, at->far->id, err));
    return SLUICE_OK;
}

static sluice_status expand_stored(const expansion *at, sluice_error *err)
{
    link_list list = {0};
    if (at->node.id & QY_NEW_ROW || (at->far && at->far->id & QY_NEW_ROW) || !at->edges->stored)
        return SLUICE_OK;
    if (at->edges->rows == 0)
        return qy_note_row(at->graph, at->node, QY_PROBE_EDGES, err);
    if (at->far)
        return expand_stored_between(at, err);
    PF_TRY(stored_links(at->graph, at->edges, at->end, at->node, UINT64_MAX, &list, err));
    const qy_table *far_table = at->edges->ends[!at->end].nodes;
    const bool all = at->edges->pending.count == 0 &&
                     (far_table->labels_column < 0 || at->step->far_labels.count == 0) &&
                     (at->step->direction != ST_BOTH || at->end == 0 || far_table->index != at->node.table);
    if (all && at->count) {
        *at->count += list.count;
        return SLUICE_OK;
    }
    /* A pattern often goes on over the same table. The cache misses of all far nodes then overlap. */
    const qy_sparse *next = &at->edges->ends[at->end].sparse;
    for (uint64_t i = 0; next->starts && far_table->index == at->node.table && i < list.count && i < SHORT_LIST; i++)
        __builtin_prefetch(&next->links[next->starts[qy_sparse_number(next, list.items[i].far)]]);
    PF_TRY(PF_ARRAY_RESERVE(at->hops, list.count, err));
    for (const qy_link *link = list.items; link < list.items + list.count; link++)
        if (all)
            at->hops->items[at->hops->count++] = (qy_hop){qy_row(at->edges, link->edge), qy_row(far_table, link->far)};
        else
            PF_TRY(add_hop(at, link->edge, link->far, err));
    return SLUICE_OK;
}

static sluice_status expand_new(const expansion *at, sluice_error *err)
{
    qy_hops *hops = at->hops;
    size_t first = hops->count;
    uint32_t end = at->end;
    const qy_pending *edge = qy_lookup_get(&at->edges->ends[end].added, at->node.id);
    const qy_pending *other = at->far ? qy_lookup_get(&at->edges->ends[!end].added, at->far->id) : NULL;
    if (edge && at->far && (!other || other->degree[!end] < edge->degree[end])) {
        edge = other;
        end = !end;
    }
    for (; edge; edge = edge->previous[end])
        if (edge->ends[at->end].id == at->node.id && (!at->far || edge->ends[!at->end].id == at->far->id))
            PF_TRY(add_hop(at, edge->ref.id, edge->ends[!at->end].id, err));
    QY_REVERSE(hops, first); /* into the order of their creation */
    return SLUICE_OK;
}

/* The step remembers this for the first 64 tables. */
static inline bool may_follow(qy_step *step, const qy_table *edges, uint32_t end)
{
    const uint64_t bit = edges->index < 64 ? UINT64_C(1) << edges->index : 0;
    if (step->known_[end] & bit)
        return step->matches_[end] & bit;
    const bool matches =
        qy_table_may_match(edges, &step->types) && qy_table_may_match(edges->ends[!end].nodes, &step->far_labels);
    step->known_[end] |= bit;
    step->matches_[end] = (step->matches_[end] & ~bit) | (matches ? bit : 0);
    return matches;
}

static sluice_status expand(expansion *at, sluice_error *err)
{
    const uint64_t stamp = at->graph->tables.items[0]->stamp; /* any growth of the schema renews all stamps */
    if (at->step->stamp_ != stamp) {
        at->step->stamp_ = stamp;
        at->step->known_[0] = at->step->known_[1] = 0;
    }
    for (at->end = 0; at->end < 2; at->end++) {
        at->edges = qy_follows(at->step->direction, at->end) ? qy_table_of(at->graph, at->node)->edges[at->end] : NULL;
        for (; at->edges; at->edges = at->edges->ends[at->end].next) {
            if (!may_follow(at->step, at->edges, at->end) ||
                (at->far && at->far->table != at->edges->ends[!at->end].nodes->index))
                continue;
            PF_TRY(expand_stored(at, err));
            if (at->edges->pending.count > 0)
                PF_TRY(expand_new(at, err));
        }
    }
    return SLUICE_OK;
}

sluice_status qy_graph_expand(qy_graph *graph, qy_ref node, qy_step *step, const qy_ref *far, qy_hops *hops,
                              sluice_error *err)
{
    return expand(&(expansion){.graph = graph, .step = step, .node = node, .far = far, .hops = hops}, err);
}

sluice_status qy_graph_degree(qy_graph *graph, qy_ref node, qy_step *step, uint64_t *ret_count, sluice_error *err)
{
    *ret_count = graph->hops.count = 0;
    PF_TRY(expand(&(expansion){.graph = graph, .step = step, .node = node, .hops = &graph->hops, .count = ret_count},
                  err));
    *ret_count += graph->hops.count;
    return SLUICE_OK;
}
