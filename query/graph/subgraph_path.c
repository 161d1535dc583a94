/*
 * A cheapest path (subgraph.h), by Dijkstra's algorithm from both ends. The side that has read fewer relationships goes next.
 *
 * Invariants:
 *   1. A node is *settled* by at most one side, at its least cost from that end. So a path repeats no node.
 *   2. Only settled nodes are hashed. A heap may hold a node several times, and a hub's neighbors cost one push each.
 *   3. `bridge` is the best relationship between the two sides' settled nodes. A path that has an unsettled node costs at
 *      least the sum of the heaps' least costs.
 */
#include "platform/check.h"
#include "query/graph/graph_impl.h"
#include "query/graph/subgraph.h"
#include <math.h>

typedef struct visit {
    double cost;
    uint64_t node, relationship;
    uint16_t node_table, relationship_table;
    uint32_t parent : 31, side : 1; /* an index into `visits`, which begins with the two ends */
} visit;
typedef PF_ARRAY(visit) visits;

typedef struct search {
    qy_subgraph *sub;
    const qy_path_request *request;
    qy_step steps[2];
    visits heaps[2], visits;
    qy_set settled; /* numbered like `visits` */
    uint64_t read[2];
    qy_hops hops;
    bool found;
    double cost;
    qy_ref bridge;
    uint32_t banks[2]; /* its nodes, by side */
} search;

static qy_value node_of(const visit *at)
{
    return qy_node((qy_ref){at->node, at->node_table});
}

static sluice_status push(search *s, visit item)
{
    visits *heap = &s->heaps[item.side];
    PF_TRY(PF_ARENA_RESERVE(s->sub->work, heap, 1, s->sub->err));
    size_t at = heap->count++;
    for (; at > 0 && heap->items[(at - 1) / 4].cost > item.cost; at = (at - 1) / 4)
        heap->items[at] = heap->items[(at - 1) / 4];
    heap->items[at] = item;
    return SLUICE_OK;
}

static visit pop(visits *heap)
{
    const visit top = heap->items[0], last = heap->items[--heap->count];
    size_t at = 0;
    for (size_t least; (least = 4 * at + 1) < heap->count; at = least) {
        for (size_t child = least + 1; child <= 4 * at + 4 && child < heap->count; child++)
            least = heap->items[child].cost < heap->items[least].cost ? child : least;
        if (heap->items[least].cost >= last.cost)
            break;
        heap->items[at] = heap->items[least];
    }
    heap->items[at] = last;
    return top;
}

static sluice_status relax(search *s, uint32_t from, qy_hop hop, double weight)
{
    const bool side = s->visits.items[from].side;
    const double cost = s->visits.items[from].cost + weight;
    const qy_value node = qy_node(hop.node);
    if (isnan(weight))
        return qy_fail_weight(s->sub, hop.relationship);
    if (s->found && cost >= s->cost)
        return SLUICE_OK;
    const uint32_t to = qy_set_find(&s->settled, &node);
    if (to == QY_ABSENT)
        return push(s, (visit){cost, hop.node.id, hop.relationship.id, hop.node.table, hop.relationship.table,
                               from & INT32_MAX, side});
    if (s->visits.items[to].side != side && (!s->found || cost + s->visits.items[to].cost < s->cost)) {
        s->found = true;
        s->cost = cost + s->visits.items[to].cost;
        s->bridge = hop.relationship;
        s->banks[side] = from;
        s->banks[!side] = to;
    }
    return SLUICE_OK;
}

static sluice_status relax_hops(search *s, uint32_t from)
{
    qy_ref relationships[QY_WEIGHT_ROWS], nodes[QY_WEIGHT_ROWS];
    double weights[QY_WEIGHT_ROWS];
    for (size_t next = 0, count; next < s->hops.count;) {
        for (count = 0; next < s->hops.count && count < QY_WEIGHT_ROWS; next++) {
            bool follows = false;
            relationships[count] = s->hops.items[next].relationship;
            nodes[count] = s->hops.items[next].node;
            PF_TRY(qy_subgraph_has(s->sub, nodes[count], &follows));
            if (follows && s->request->accepts)
                PF_TRY(s->request->accepts(s->request->context, relationships[count], &follows, s->sub->err));
            count += follows;
        }
        PF_TRY(qy_subgraph_weights(s->sub, relationships, count, weights));
        for (size_t i = 0; i < count; i++)
            PF_TRY(relax(s, from, (qy_hop){relationships[i], nodes[i]}, weights[i]));
    }
    return SLUICE_OK;
}

/* Unless the node is settled already. */
static sluice_status settle(search *s, visit item)
{
    qy_graph *graph = s->sub->graph;
    sluice_error *err = s->sub->err;
    const qy_value node = node_of(&item);
    uint32_t index = 0;
    PF_TRY(qy_set_add(&s->settled, &node, &index, err));
    if (index < s->visits.count)
        return qy_spend(graph, 1, err);
    PF_TRY(PF_ARENA_RESERVE(s->sub->work, &s->visits, 1, err));
    s->visits.items[s->visits.count++] = item;
    for (qy_expansion cursor = {0}; !cursor.done; s->hops.count = 0) {
        PF_TRY(
            qy_graph_expand_next(graph, qy_ref_of(node), &s->steps[item.side], &cursor, ST_WATCH_ROWS, &s->hops, err));
        s->read[item.side] += s->hops.count;
        graph->reads += s->hops.count;
        PF_TRY(relax_hops(s, index));
        PF_TRY(qy_spend(graph, 1 + s->hops.count, err));
    }
    return SLUICE_OK;
}

static sluice_status explore(search *s)
{
    const qy_ref *ends = s->request->ends;
    for (uint32_t side = 0; side < 2; side++)
        PF_TRY(settle(s, (visit){.node = ends[side].id, .node_table = ends[side].table, .side = side & 1}));
    while (s->heaps[0].count && s->heaps[1].count &&
           (!s->found || s->heaps[0].items->cost + s->heaps[1].items->cost < s->cost))
        PF_TRY(settle(s, pop(&s->heaps[s->read[1] < s->read[0]])));
    return SLUICE_OK;
}

static sluice_status trace(const search *s, pf_arena *arena, qy_value *ret_path)
{
    size_t lengths[2] = {1, 1};
    qy_value *items;
    for (uint32_t side = 0; side < 2; side++)
        for (uint32_t i = s->banks[side]; i != side; i = s->visits.items[i].parent)
            lengths[side] += 2;
    PF_TRY(PF_ARENA_NEW(arena, items, lengths[0] + 1 + lengths[1], s->sub->err));
    items[lengths[0]] = qy_relationship(s->bridge);
    for (uint32_t side = 0; side < 2; side++) {
        const visit *at = &s->visits.items[s->banks[side]];
        for (size_t i = 1; i <= lengths[side]; i++) {
            PF_ASSERT(at->side == side);
            items[side ? lengths[0] + i : lengths[0] - i] =
                i % 2 ? node_of(at) : qy_relationship((qy_ref){at->relationship, at->relationship_table});
            at = i % 2 ? at : &s->visits.items[at->parent];
        }
    }
    *ret_path = qy_path(items, lengths[0] + 1 + lengths[1]);
    return SLUICE_OK;
}

/* From the start, so that the rounding does not depend on where the sides met. */
static sluice_status add_costs(qy_subgraph *sub, qy_value path, double *costs)
{
    for (size_t i = 1; i <= path.length / 2; i++) {
        const qy_ref relationship = qy_ref_of(path.items[2 * i - 1]);
        PF_TRY(qy_subgraph_weights(sub, &relationship, 1, &costs[i]));
        costs[i] += costs[i - 1];
        if (!isfinite(costs[i]))
            return qy_fail(sub->err, QY_ARITHMETIC_ERROR, "FloatingPointOverflow",
                           "the cost of the cheapest path is too large for a float; scale the weights down");
    }
    return SLUICE_OK;
}

sluice_status qy_cheapest_path(qy_subgraph *sub, const qy_path_request *request, pf_arena *arena, qy_value *ret_path,
                               double **ret_costs)
{
    const st_direction back = sub->direction == ST_BOTH ? ST_BOTH : sub->direction == ST_IN ? ST_OUT : ST_IN;
    search s = {sub, request, .steps = {{sub->types, .direction = sub->direction}, {sub->types, .direction = back}},
                .settled = {sub->work, .width = 1, .graph = sub->graph}};
    bool has[2] = {false, false};
    *ret_path = qy_null();
    for (uint32_t side = 0; side < 2; side++)
        PF_TRY(qy_subgraph_has(sub, request->ends[side], &has[side]));
    if (!has[0] || !has[1])
        return SLUICE_OK;
    if (request->ends[0].id == request->ends[1].id && request->ends[0].table == request->ends[1].table) {
        qy_value *node;
        PF_TRY(PF_ARENA_NEW(arena, node, 1, sub->err));
        *node = qy_node(request->ends[0]);
        *ret_path = qy_path(node, 1);
    } else {
        const sluice_status status = explore(&s);
        PF_ARRAY_FREE(&s.hops);
        if (status != SLUICE_OK || !s.found)
            return status;
        PF_TRY(trace(&s, arena, ret_path));
    }
    PF_TRY(PF_ARENA_NEW(arena, *ret_costs, ret_path->length / 2 + 1, sub->err));
    return add_costs(sub, *ret_path, *ret_costs);
}
