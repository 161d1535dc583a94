/*
 * The tests on the steps of a path, and the variables that a path binds (route.h).
 */
#include "query/run/route.h"

#include "platform/check.h"

static sluice_status test(qy_run *run, qy_state *s, qy_expr *condition, bool wanted, bool *passes)
{
    qy_value truth = qy_null();
    if (s->scratch.used)
        pf_arena_reset(&s->scratch);
    run->cx.arena = &s->scratch;
    const sluice_status status = qy_eval_condition(run, condition, &truth);
    *passes = status != SLUICE_OK || (truth.kind == QY_BOOLEAN && truth.boolean == wanted);
    return qy_defer(run, status, &s->unchecked);
}

sluice_status qy_satisfies(qy_run *run, qy_state *s, const qy_exprs *quantifiers, qy_value item, bool *passes)
{
    for (size_t i = 0; *passes && i < quantifiers->count; i++) {
        const qy_expr *e = quantifiers->items[i];
        run->frame[e->args.items[0]->slot] = item;
        PF_TRY(test(run, s, e->args.items[2], e->variant == QY_ALL_OF, passes));
    }
    return SLUICE_OK;
}

sluice_status qy_test_with(qy_run *run, const qy_op *op, qy_state *s, const qy_exprs *tests, const uint32_t *slots,
                           const qy_value *values, size_t count, bool *passes)
{
    const qy_value end = run->frame[op->slot]; /* it may belong to the input row */
    for (size_t i = 0; tests->count && i < count; i++)
        run->frame[slots[i]] = values[i];
    for (size_t i = 0; *passes && i < tests->count; i++)
        PF_TRY(test(run, s, tests->items[i], true, passes));
    run->frame[op->slot] = end;
    return SLUICE_OK;
}

sluice_status qy_test_leg(qy_run *run, const qy_op *op, qy_state *s, const qy_section *section, size_t first,
                          size_t last, const qy_value *path, bool *passes)
{
    const qy_leg *leg = &section->legs[last];
    const size_t near = 2 * (last - first);
    PF_ASSERT(first <= last && last < section->leg_count);
    for (size_t i = 0; i < 3; i++)
        PF_TRY(qy_satisfies(run, s, &leg->each[i], path[near + i], passes));
    return qy_test_with(run, op, s, &leg->tests, section->slots.items + 2 * first, path, near + 3, passes);
}

sluice_status qy_test_windows(qy_run *run, const qy_op *op, qy_state *s, const qy_values *path, bool *failed,
                              bool *passes)
{
    const bool was_unchecked = s->unchecked;
    s->unchecked = false;
    QY_EACH (window, op->windows) {
        if (!*passes || path->count / 2 < window->least)
            continue;
        PF_ASSERT(window->back < path->count && window->width <= window->back + 1);
        const qy_value *first = &path->items[path->count - 1 - window->back];
        PF_TRY(qy_list(&run->cx, first, window->width, &run->frame[window->slot]));
        PF_TRY(test(run, s, window->test, window->wanted, passes));
    }
    *failed = s->unchecked;
    s->unchecked |= was_unchecked;
    return SLUICE_OK;
}

static sluice_status bind_list(qy_run *run, uint32_t slot, const qy_value *first, size_t stride, size_t count,
                               qy_value *room)
{
    for (size_t i = 0; i < count; i++)
        room[i] = first[i * stride];
    return qy_list(&run->cx, room, count, &run->frame[slot]);
}

sluice_status qy_bind_section(qy_run *run, const qy_element *syntax, const qy_value *path, size_t length,
                              qy_value *room)
{
    if (!syntax->variable_length) {
        run->frame[syntax->slot] = path[1];
        return SLUICE_OK;
    }
    for (uint32_t i = 0; syntax->body && i < syntax->body->elements.count; i++) {
        const size_t legs = syntax->body->elements.count / 2, count = length / legs;
        PF_ASSERT(length % legs == 0);
        PF_TRY(
            bind_list(run, syntax->slot + 1 + i, count ? path + i : path, 2 * legs, count, room + length + i * count));
    }
    return bind_list(run, syntax->slot, path + 1, 2, length, room);
}

sluice_status qy_eval_repetitions(qy_run *run, const qy_expr *e, qy_value *ret)
{
    const qy_pattern *body = e->group->body;
    const qy_value *lists = &run->frame[e->group->slot + 1];
    *ret = qy_boolean(true);
    for (size_t repetition = 0; qy_is_true(*ret) && repetition < lists->length; repetition++) {
        for (size_t i = 0; i < body->elements.count; i++)
            run->frame[body->elements.items[i].slot] = lists[i].items[repetition];
        PF_TRY(qy_tick(run, 1));
        PF_TRY(qy_eval_condition(run, e->args.items[0], ret));
    }
    return SLUICE_OK;
}

sluice_status qy_accept_end(qy_run *run, const qy_op *op, qy_ref node, bool *found)
{
    if (!op->into)
        run->frame[op->slot] = qy_node(node);
    *found = qy_is_element(run->frame[op->slot], node);
    return op->labels.count ? qy_graph_has_labels(run->graph, node, &op->labels, found, run->cx.err) : SLUICE_OK;
}

sluice_status qy_may_leave(qy_run *run, const qy_op *op, qy_state *s, uint32_t number, uint32_t hops, qy_value node,
                           bool *ret_passes)
{
    const qy_section *section = &op->route.items[number];
    *ret_passes = hops >= section->syntax->least && hops <= section->syntax->most && qy_next_leg(section, hops) == 0;
    if (*ret_passes && number + 1 == op->route.count)
        PF_TRY(qy_accept_end(run, op, qy_ref_of(node), ret_passes));
    if (!section->end_tests.count)
        return SLUICE_OK;
    return qy_test_with(run, op, s, &section->end_tests, &section->end, &node, 1, ret_passes);
}

sluice_status qy_binder_begin(qy_run *run, const qy_op *op, qy_state *s, qy_values *room, size_t length, qy_value start,
                              qy_binder *ret_binder)
{
    const size_t at = op->reversed ? length : 0;
    PF_TRY(PF_ARENA_RESERVE(&s->kept, room, 2 * length + 1 + QY_LISTED_PER_HOP * length, run->cx.err));
    *ret_binder = (qy_binder){room->items, length, .start = at, .at = at};
    room->items[2 * at] = start;
    return qy_tick(run, length / 8);
}

sluice_status qy_binder_end_section(qy_run *run, const qy_op *op, qy_binder *binder)
{
    const qy_section *section = &op->route.items[binder->section++];
    const size_t count = 2 * binder->length + 1;
    const size_t left = op->reversed ? binder->at : binder->start, right = op->reversed ? binder->start : binder->at;
    PF_TRY(qy_bind_section(run, section->syntax, binder->path + 2 * left, right - left,
                           binder->path + count + QY_LISTED_PER_HOP * left));
    run->frame[section->end] = binder->path[2 * binder->at];
    binder->start = binder->at;
    if (binder->section == op->route.count && op->pattern->symbol)
        run->frame[op->pattern->slot] = qy_path(binder->path, count);
    return SLUICE_OK;
}
