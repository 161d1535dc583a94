/*
 * A cheapest path (subgraph.h), by Dijkstra's algorithm from both ends. The side that has read fewer relationships goes next,
 * even in the middle of a node, so a hub is often left unfinished.
 *
 * Invariants:
 *   1. A node is *settled* by at most one side, at its least cost from that end. So a path repeats no node.
 *   2. Only settled nodes are hashed. A heap may hold a node several times, and a hub's neighbors cost one push each.
 *   3. A side's *radius* is the cost of the node that it is expanding, or else the least in its heap. A path that is cheaper
 *      than the one over `bridge` costs at least the sum of both radii.
 *   4. An invalid weight is an error only if the start reaches it. The other side stops there, and keeps its radius.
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

typedef struct frontier {
    qy_step step;
    visits heap;
    uint64_t read; /* relationships */
    bool expanding, stopped;
    uint32_t current; /* that node's visit */
    qy_expansion cursor;
    qy_hops hops;
    size_t next; /* of those */
} frontier;

typedef struct search {
    qy_subgraph *sub;
    const qy_ref *ends;
    frontier sides[2];
    visits visits;
    qy_set settled; /* numbered like `visits` */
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
    visits *heap = &s->sides[item.side].heap;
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

/* The item has reached a settled node. */
static void meet(search *s, const visit *item, uint32_t settled)
{
    const double cost = item->cost + s->visits.items[settled].cost;
    if (s->visits.items[settled].side == item->side || (s->found && cost >= s->cost))
        return;
    s->found = true;
    s->cost = cost;
    s->bridge = (qy_ref){item->relationship, item->relationship_table};
    s->banks[item->side] = item->parent;
    s->banks[!item->side] = settled;
}

static sluice_status relax(search *s, uint32_t from, qy_hop hop, double weight)
{
    const visit item = {s->visits.items[from].cost + weight,
                        hop.node.id,
                        hop.relationship.id,
                        hop.node.table,
                        hop.relationship.table,
                        from & INT32_MAX,
                        s->visits.items[from].side};
    const qy_value node = qy_node(hop.node);
    if (isnan(weight)) {
        s->sides[item.side].stopped = true;
        return item.side == 0 ? qy_fail_weight(s->sub, hop.relationship) : SLUICE_OK;
    }
    if (s->found && item.cost >= s->cost)
        return SLUICE_OK;
    const uint32_t settled = qy_set_find(&s->settled, &node);
    if (settled == QY_ABSENT)
        return push(s, item);
    meet(s, &item, settled);
    return SLUICE_OK;
}

/* Reads a fixed number of relationships, since the parts in which the graph lists them depend on its caches. */
static sluice_status advance(search *s, frontier *side)
{
    qy_subgraph *sub = s->sub;
    qy_ref relationships[QY_WEIGHT_ROWS], nodes[QY_WEIGHT_ROWS];
    double weights[QY_WEIGHT_ROWS];
    bool follows[QY_WEIGHT_ROWS];
    const qy_row_filter *filter = &sub->relationship_filter;
    size_t count = 0, read = 0;
    while (read < QY_WEIGHT_ROWS && (side->next < side->hops.count || !side->cursor.done)) {
        if (side->next == side->hops.count) {
            side->next = side->hops.count = 0;
            PF_TRY(qy_graph_expand_next(sub->graph, qy_ref_of(node_of(&s->visits.items[side->current])), &side->step,
                                        &side->cursor, QY_WEIGHT_ROWS, &side->hops, sub->err));
            PF_TRY(qy_spend(sub->graph, 1, sub->err));
            continue;
        }
        relationships[read] = side->hops.items[side->next].relationship;
        nodes[read++] = side->hops.items[side->next++].node;
    }
    PF_TRY(qy_subgraph_has(sub, nodes, read, follows));
    if (filter->test)
        PF_TRY(filter->test(filter->context, relationships, read, follows, sub->err));
    for (size_t i = 0; i < read; i++) {
        relationships[count] = relationships[i];
        nodes[count] = nodes[i];
        count += follows[i];
    }
    PF_TRY(qy_subgraph_weights(sub, relationships, count, weights));
    for (size_t i = 0; i < count; i++)
        PF_TRY(relax(s, side->current, (qy_hop){relationships[i], nodes[i]}, weights[i]));
    side->expanding = read == QY_WEIGHT_ROWS || side->stopped;
    side->read += read;
    sub->graph->reads += read;
    return qy_spend(sub->graph, read, sub->err);
}

static sluice_status settle(search *s, visit item)
{
    frontier *side = &s->sides[item.side];
    const qy_value node = node_of(&item);
    PF_TRY(qy_set_add(&s->settled, &node, &side->current, s->sub->err));
    if (side->current < s->visits.count) {
        meet(s, &item, side->current);
        return qy_spend(s->sub->graph, 1, s->sub->err);
    }
    PF_TRY(PF_ARENA_RESERVE(s->sub->work, &s->visits, 1, s->sub->err));
    s->visits.items[s->visits.count++] = item;
    side->expanding = true;
    side->cursor = (qy_expansion){0};
    return SLUICE_OK;
}

static bool may_improve(const search *s)
{
    double radii = 0;
    for (const frontier *side = s->sides; side < s->sides + 2; side++) {
        if (!side->expanding && side->heap.count == 0)
            return false;
        radii += side->expanding ? s->visits.items[side->current].cost : side->heap.items->cost;
    }
    return !s->found || radii < s->cost;
}

static sluice_status explore(search *s)
{
    const qy_ref *ends = s->ends;
    for (uint32_t side = 0; side < 2; side++)
        PF_TRY(settle(s, (visit){.node = ends[side].id, .node_table = ends[side].table, .side = side & 1}));
    while (may_improve(s)) {
        frontier *side = &s->sides[!s->sides[1].stopped && s->sides[1].read < s->sides[0].read];
        PF_TRY(side->expanding ? advance(s, side) : settle(s, pop(&side->heap)));
    }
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

sluice_status qy_cheapest_path(qy_subgraph *sub, const qy_ref ends[2], pf_arena *arena, qy_value *ret_path,
                               double **ret_costs)
{
    const st_direction back = sub->direction == ST_BOTH ? ST_BOTH : sub->direction == ST_IN ? ST_OUT : ST_IN;
    search s = {
        sub, ends,
        .sides = {{.step = {sub->types, .direction = sub->direction}}, {.step = {sub->types, .direction = back}}},
        .settled = {sub->work, .width = 1, .graph = sub->graph}};
    bool has[2] = {false, false};
    *ret_path = qy_null();
    PF_TRY(qy_subgraph_has(sub, ends, 2, has));
    if (!has[0] || !has[1])
        return SLUICE_OK;
    if (ends[0].id == ends[1].id && ends[0].table == ends[1].table) {
        qy_value *node;
        PF_TRY(PF_ARENA_NEW(arena, node, 1, sub->err));
        *node = qy_node(ends[0]);
        *ret_path = qy_path(node, 1);
    } else {
        const sluice_status status = explore(&s);
        PF_ARRAY_FREE(&s.sides[0].hops);
        PF_ARRAY_FREE(&s.sides[1].hops);
        if (status != SLUICE_OK || !s.found)
            return status;
        PF_TRY(trace(&s, arena, ret_path));
    }
    PF_TRY(PF_ARENA_NEW(arena, *ret_costs, ret_path->length / 2 + 1, sub->err));
    return add_costs(sub, *ret_path, *ret_costs);
}
