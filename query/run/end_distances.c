/* See end_distances.h. */
#include "query/run/end_distances.h"
#include "platform/check.h"
#include "query/run/route.h"

#define HEAD_START 32 /* requests before the search begins */

static sluice_status add_node(qy_run *run, qy_end_distances *search, qy_ref node, uint32_t distance)
{
    uint32_t number = 0;
    PF_TRY(qy_number_node(&search->nodes, search->arena, qy_key_of_node(node), &number, run->cx.err));
    PF_ASSERT(number == search->distances.count);
    PF_TRY(PF_ARENA_RESERVE(search->arena, &search->distances, 1, run->cx.err));
    search->distances.items[search->distances.count++] = distance;
    return SLUICE_OK;
}

sluice_status qy_start_distances(qy_run *run, const qy_op *op, bool is_far, pf_arena *arena, qy_end_distances *search)
{
    search->arena = arena;
    search->step = (qy_step){.types = op->step.types, .direction = op->step.direction};
    if (is_far && op->step.direction != ST_BOTH)
        search->step.direction = op->step.direction == ST_OUT ? ST_IN : ST_OUT;
    return add_node(run, search, qy_ref_of(run->frame[is_far ? op->slot : op->from]), 0);
}

uint64_t qy_least_unknown_distance(const qy_end_distances *search)
{
    return search->expanded < search->distances.count ? search->distances.items[search->expanded] + 1 : QY_UNREACHABLE;
}

sluice_status qy_extend_distances(qy_run *run, const qy_op *op, qy_state *s, qy_end_distances *search)
{
    const uint32_t from = search->expanded++, distance = search->distances.items[from] + 1;
    const size_t first = s->hops.count;
    PF_TRY(qy_graph_expand(run->graph, qy_numbered_node(&search->nodes, from), &search->step, NULL, &s->hops,
                           run->cx.err));
    *run->reads += s->hops.count - first;
    search->credit -= (int64_t)(s->hops.count - first);
    for (size_t i = first; i < s->hops.count; i++) {
        const qy_hop *hop = &s->hops.items[i];
        const uint32_t number = qy_find_node_number(&search->nodes, qy_key_of_node(hop->node));
        bool passes = number == QY_NO_NUMBER || (search->tests_ties && search->distances.items[number] == distance);
        PF_TRY(qy_tick(run, 1));
        if (passes)
            PF_TRY(qy_may_take(run, op, s, hop, &passes));
        if (passes && number == QY_NO_NUMBER)
            PF_TRY(add_node(run, search, hop->node, distance));
    }
    s->hops.count = first;
    return qy_tick(run, 1);
}

sluice_status qy_bound_distance(qy_run *run, const qy_op *op, qy_state *s, qy_end_distances *search, uint64_t most,
                                qy_ref node, uint64_t *ret_distance)
{
    PF_ASSERT(op->into && most < QY_UNREACHABLE);
    const bool has_credit = ++search->credit > HEAD_START;
    if (!search->distances.count) {
        *ret_distance = !qy_is_element(run->frame[op->slot], node);
        if (!has_credit)
            return SLUICE_OK;
        PF_TRY(qy_start_distances(run, op, true, &s->kept, search));
    }
    if (has_credit && qy_least_unknown_distance(search) < most)
        PF_TRY(qy_extend_distances(run, op, s, search));
    const uint32_t number = qy_find_node_number(&search->nodes, qy_key_of_node(node));
    *ret_distance = number != QY_NO_NUMBER ? search->distances.items[number] : qy_least_unknown_distance(search);
    return SLUICE_OK;
}
