/*
 * The relationships of a node (query/graph/graph.h).
 *
 * They come by end, then by table; the stored ones (graph_links.c) before the new ones.
 */
#include "query/graph/graph_identity.h"
#include "query/graph/graph_impl.h"

#define SHORT_LIST 32u /* between two bound nodes, a longer one makes it worth trying the other */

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
    uint64_t limit;  /* of the stored edges of one table */
    uint64_t next;   /* the place at which those go on; 0 before and after them */
} expansion;

static inline sluice_status add_hop(const expansion *at, uint64_t edge, uint64_t far, sluice_error *err)
{
    const qy_table *far_table = at->edges->ends[!at->end].nodes;
    const qy_hop hop = {qy_row(at->edges, edge), qy_row(far_table, far)};
    bool matches = !qy_row_is_deleted(at->edges, edge);
    if (at->step->direction == ST_BOTH && at->end == 1 && hop.node.table == at->node.table && far == at->node.id)
        return SLUICE_OK; /* a loop, which the other direction has */
    if (matches && qy_table_stores_labels(at->edges))
        PF_TRY(qy_row_matches(at->graph, hop.relationship, &at->step->types, &matches, err));
    if (matches && qy_table_stores_labels(far_table))
        PF_TRY(qy_row_matches(at->graph, hop.node, &at->step->far_labels, &matches, err));
    return matches ? PF_ARRAY_PUSH(at->hops, err, hop) : SLUICE_OK;
}

/* From the node with fewer edges, so that a hub costs no time and its other edges cause no conflicts. */
static sluice_status expand_stored_between(const expansion *at, sluice_error *err)
{
    const qy_ref nodes[2] = {at->node, *at->far};
    const st_link_array *links = &at->graph->links;
    uint32_t from = 0;
    for (uint64_t limit = SHORT_LIST, count = 0;; limit *= from == 1 ? 16 : 1, from = !from) {
        PF_TRY(qy_links_count(at->graph, at->edges, at->end ^ from, nodes[from].id, limit, &count, err));
        if (count <= limit)
            break;
    }
    PF_TRY(qy_links_list(at->graph, at->edges,
                         &(st_link_range){at->end ^ from, nodes[from].id, nodes[!from].id, 0, UINT64_MAX}, err));
    for (size_t i = 0; i < links->count; i++)
        PF_TRY(add_hop(at, links->items[i].edge, at->far->id, err));
    return SLUICE_OK;
}

static sluice_status use_edges(const expansion *at, sluice_error *err)
{
    uint64_t ends[2];
    if (!at->far) {
        qy_use_table(at->graph, at->edges, QY_LISTS);
        return SLUICE_OK;
    }
    PF_TRY(qy_graph_identity(at->graph, at->node, &ends[at->end], err));
    PF_TRY(qy_graph_identity(at->graph, *at->far, &ends[!at->end], err));
    qy_use_endpoints(at->graph, at->edges, ends[0], ends[1]);
    return SLUICE_OK;
}

static sluice_status expand_stored(expansion *at, sluice_error *err)
{
    if (at->node.id & QY_NEW_ROW || (at->far && at->far->id & QY_NEW_ROW) || !at->edges->stored)
        return SLUICE_OK;
    if (at->graph->usage && qy_usage_wants_searches(at->graph, at->edges))
        PF_TRY(use_edges(at, err));
    if (at->edges->rows == 0)
        return qy_note_row(at->graph, at->node, QY_PROBE_EDGES, err);
    if (at->far)
        return expand_stored_between(at, err);
    const qy_table *far_table = at->edges->ends[!at->end].nodes;
    const bool all = !at->edges->has_deleted && !qy_tests_rows(at->edges, &at->step->types) &&
                     !qy_tests_rows(far_table, &at->step->far_labels) &&
                     (at->step->direction != ST_BOTH || at->end == 0 || far_table->index != at->node.table);
    if (all && at->count) {
        uint64_t degree = 0;
        PF_TRY(qy_links_count(at->graph, at->edges, at->end, at->node.id, UINT64_MAX, &degree, err));
        *at->count += degree;
        return SLUICE_OK;
    }
    PF_TRY(qy_links_list(at->graph, at->edges, &(st_link_range){at->end, at->node.id, ST_NO_PLACE, at->next, at->limit},
                         err));
    const st_link *links = at->graph->links.items;
    const size_t count = at->graph->links.count, first = at->hops->count;
    const uint16_t edge_index = at->edges->index, far_index = far_table->index;
    at->next = count == at->limit ? links[count - 1].edge + 1 : 0;
    PF_TRY(PF_ARRAY_RESERVE(at->hops, count, err));
    qy_hop *hops = at->hops->items;
    for (size_t i = 0; i < count; i++)
        if (all)
            hops[first + i] =
                (qy_hop){{.id = links[i].edge, .table = edge_index}, {.id = links[i].far, .table = far_index}};
        else
            PF_TRY(add_hop(at, links[i].edge, links[i].far, err));
    at->hops->count += all ? count : 0;
    return SLUICE_OK;
}

static sluice_status expand_new(const expansion *at, sluice_error *err)
{
    qy_hops *hops = at->hops;
    size_t first = hops->count;
    uint32_t end = at->end;
    const qy_pending_table *pending = &at->edges->pending;
    const qy_pending *edge = qy_pending_last_at(pending, end, at->node.id);
    const qy_pending *other = at->far ? qy_pending_last_at(pending, !end, at->far->id) : NULL;
    if (edge && at->far && (!other || qy_new_ends(other)[!end].degree < qy_new_ends(edge)[end].degree)) {
        edge = other;
        end = !end;
    }
    while (edge) {
        const qy_new_end *ends = qy_new_ends(edge);
        if (ends[at->end].node == at->node.id && (!at->far || ends[!at->end].node == at->far->id))
            PF_TRY(add_hop(at, edge->id, ends[!at->end].node, err));
        edge = qy_pending_follow(pending, ends[end].previous);
    }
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

static inline qy_table *next_edges(const expansion *at)
{
    return qy_next_edges(at->graph, qy_table_of(at->graph, at->node), at->end,
                         at->far ? qy_table_of(at->graph, *at->far) : NULL, at->edges);
}

static sluice_status expand(expansion *at, sluice_error *err)
{
    if (at->step->stamp_ != at->graph->stamp) {
        at->step->stamp_ = at->graph->stamp;
        at->step->known_[0] = at->step->known_[1] = 0;
    }
    for (; at->end < 2; at->end++) {
        if (!at->edges && qy_follows(at->step->direction, at->end))
            at->edges = next_edges(at);
        for (; at->edges; at->edges = next_edges(at)) {
            if (!may_follow(at->step, at->edges, at->end))
                continue;
            PF_TRY(expand_stored(at, err));
            if (at->next)
                return SLUICE_OK;
            if (at->edges->pending.count > 0)
                PF_TRY(expand_new(at, err));
        }
    }
    return SLUICE_OK;
}

sluice_status qy_graph_expand(qy_graph *graph, qy_ref node, qy_step *step, const qy_ref *far, qy_hops *hops,
                              sluice_error *err)
{
    return expand(
        &(expansion){.graph = graph, .step = step, .node = node, .far = far, .hops = hops, .limit = UINT64_MAX}, err);
}

sluice_status qy_graph_expand_next(qy_graph *graph, qy_ref node, qy_step *step, qy_expansion *cursor, size_t limit,
                                   qy_hops *hops, sluice_error *err)
{
    expansion at = {graph, step,         cursor->edges_, cursor->end_,
                    node,  .hops = hops, .limit = limit, .next = cursor->next_};
    PF_ASSERT(limit > 0 && !cursor->done);
    PF_TRY(expand(&at, err));
    *cursor = (qy_expansion){at.edges, at.next, at.end, .done = at.end == 2};
    return SLUICE_OK;
}

sluice_status qy_graph_degree(qy_graph *graph, qy_ref node, qy_step *step, uint64_t *ret_count, sluice_error *err)
{
    *ret_count = graph->hops.count = 0;
    PF_TRY(expand(
        &(expansion){
            .graph = graph, .step = step, .node = node, .hops = &graph->hops, .count = ret_count, .limit = UINT64_MAX},
        err));
    *ret_count += graph->hops.count;
    return SLUICE_OK;
}
