/* See route_listing.h. */
#include "query/run/route_listing.h"
#include "store/format/mix.h"

typedef struct listing_frame {
    qy_value relationship; /* from the previous frame; null at the start of a section */
    qy_value node;
    uint32_t section, hops;
    size_t height; /* of `untried`, without the hops from this frame */
} listing_frame;

static sluice_status bind_stack(qy_run *run, const qy_op *op, qy_state *s, const qy_listing *listing,
                                qy_values *bindings)
{
    const listing_frame *f = listing->stack.items, *end = f + listing->stack.count;
    qy_binder binder;
    PF_TRY(qy_binder_begin(run, op, s, bindings, listing->stack.count - op->route.count, f->node, &binder));
    for (f++; f < end; f++) {
        if (f->relationship.kind != QY_NULL)
            qy_binder_add_hop(op, &binder, f->relationship, f->node);
        else
            PF_TRY(qy_binder_end_section(run, op, &binder));
    }
    return qy_binder_end_section(run, op, &binder);
}

static sluice_status push_frame(qy_run *run, const qy_op *op, qy_state *s, qy_listing *listing, listing_frame at)
{
    const qy_section *section = &op->route.items[at.section];
    at.height = listing->untried.count;
    PF_TRY(PF_ARENA_RESERVE(&s->kept, &listing->stack, 1, run->cx.err));
    listing->stack.items[listing->stack.count++] = at;
    if (at.hops >= section->syntax->most)
        return SLUICE_OK;
    s->hops.count = 0;
    PF_TRY(qy_graph_expand(run->graph, qy_ref_of(at.node), &section->legs[qy_next_leg(section, at.hops)].step, NULL,
                           &s->hops, run->cx.err));
    *run->reads += s->hops.count;
    listing->work += listing->stack.count > 1 ? s->hops.count / 8 : 0; /* so those that wait are bounded too */
    PF_TRY(PF_ARENA_RESERVE(&s->kept, &listing->untried, s->hops.count, run->cx.err));
    QY_EACH (hop, s->hops)
        listing->untried.items[listing->untried.count++] = *hop;
    return SLUICE_OK;
}

/* At this position, and at the start of each section that can follow without a relationship. */
static sluice_status arrive(qy_run *run, const qy_op *op, qy_state *s, qy_listing *listing, listing_frame at,
                            bool *found)
{
    for (*found = true; *found && at.section < op->route.count; at.section++) {
        PF_TRY(push_frame(run, op, s, listing, at));
        PF_TRY(qy_may_leave(run, op, s, at.section, at.hops, at.node, found));
        at.relationship = qy_null();
        at.hops = 0;
    }
    return SLUICE_OK;
}

sluice_status qy_test_distance(qy_run *run, const qy_op *op, qy_state *s, qy_listing *listing, qy_ref node,
                               uint64_t length, bool *passes)
{
    uint64_t distance = 0;
    PF_TRY(qy_bound_distance(run, op, s, &listing->distances, op->relationship->most, node, &distance));
    *passes &= length + distance <= op->relationship->most;
    return SLUICE_OK;
}

static sluice_status try_hop(qy_run *run, const qy_op *op, qy_state *s, qy_listing *listing, bool *found)
{
    const listing_frame *top = &listing->stack.items[listing->stack.count - 1], *f = top;
    const qy_section *section = &op->route.items[top->section];
    const qy_hop hop = listing->untried.items[--listing->untried.count];
    const qy_value path[] = {top->node, qy_relationship(hop.relationship), qy_node(hop.node)};
    const uint32_t leg = qy_next_leg(section, top->hops);
    while (f > listing->stack.items && !qy_is_same_relationship(f->relationship, path[1]))
        f--;
    bool passes = f == listing->stack.items;
    listing->work += 1 + (size_t)(top - f) / 8;
    PF_TRY(qy_tick(run, 1 + (size_t)(top - f) / 8));
    if (passes)
        PF_TRY(qy_may_take(run, op, s, &hop, &passes));
    uint32_t number = 0;
    if (passes && st_mix(hop.node.id ^ hop.node.table) % QY_LISTING_SAMPLE == 0)
        PF_TRY(qy_number_node(&listing->sample, &s->kept, qy_key_of_node(hop.node), &number, run->cx.err));
    if (passes && op->prunes)
        PF_TRY(qy_test_distance(run, op, s, listing, hop.node, listing->stack.count - top->section, &passes));
    if (passes && qy_leg_has_tests(&section->legs[leg]))
        PF_TRY(qy_test_leg(run, op, s, section, leg, leg, path, &passes));
    const listing_frame next = {path[1], path[2], top->section, .hops = top->hops + 1};
    return passes ? arrive(run, op, s, listing, next, found) : SLUICE_OK;
}

sluice_status qy_listing_step(qy_run *run, const qy_op *op, qy_state *s, qy_listing *listing, qy_values *bindings,
                              bool *found)
{
    *found = false;
    if (!listing->stack.count) {
        PF_TRY(arrive(run, op, s, listing, (listing_frame){qy_null(), .node = run->frame[op->from]}, found));
    } else {
        while (listing->stack.count && listing->stack.items[listing->stack.count - 1].height == listing->untried.count)
            listing->stack.count--;
        if (listing->stack.count)
            PF_TRY(try_hop(run, op, s, listing, found));
    }
    return *found && (!op->takes_any_trail || s->unchecked) ? bind_stack(run, op, s, listing, bindings) : SLUICE_OK;
}
