/*
 * Path selectors on any pattern: for each end node, the shortest trails along a route (route.h) that pass the filters.
 *
 * A breadth-first search explores the product of the graph and the route, only as far as is needed. Its *visits* are nodes
 * at positions of the route, and it keeps every link between them. Each match is exactly one walk from the first visit
 * to a *target*, a visit beyond the last section. For each target, iterative deepening lists those walks backwards and skips
 * any that repeats a relationship. A visit's depth is a lower bound on the rest of the walk.
 *
 * That bound ignores the relationships already used, so a dead end could hold exponentially many trails. Whenever the
 * listing has cost as much as a search, it therefore *verifies* one more frame by a search without those relationships.
 */
#include "platform/check.h"
#include "query/run/route.h"

#define NONE UINT32_MAX

typedef struct visit {
    uint32_t section,
        hops; /* its position; beyond a section's least length, only a counted one tells repetitions apart */
    uint32_t depth;
    uint32_t first, last; /* links that lead to it, in order of the depth at which they arrive */
    uint64_t mark;        /* of the last verification that reached it */
} visit;

typedef struct link {
    qy_value relationship; /* null from the end of a section to the start of the next */
    uint32_t parent, next;
} link;

typedef struct frame {
    qy_value relationship; /* to the previous frame */
    uint32_t visit, link;  /* the next one to try */
    uint32_t length;       /* from the target */
    uint32_t exceeded;     /* a lower bound on the walks through it that were too long, or NONE */
} frame;

typedef struct selection { /* its arrays are in the state's `kept` */
    qy_set keys;           /* node and position, numbered as the visits */
    PF_ARRAY(visit) visits;
    PF_ARRAY(link) links;
    uint32_t expanded, examined; /* so many visits; the last one examined is the current target */

    PF_ARRAY(frame) stack;
    uint32_t length, next_length; /* of the trails in this round; a lower bound for the next, by the known links */
    uint64_t groups, earlier;     /* the target's rounds that returned rows, and those rows */
    bool on_target;

    size_t verified; /* so many frames */
    uint64_t wasted, mark;
    qy_slots levels[2];
    qy_values bindings;
} selection;

#define RESERVE(array, more) PF_TRY(PF_ARENA_RESERVE(&s->kept, array, more, run->cx.err))
#define PUSH(array, ...)                                                                                               \
    do {                                                                                                               \
        RESERVE(array, 1);                                                                                             \
        (array)->items[(array)->count++] = (__VA_ARGS__);                                                              \
    } while (0)

static uint32_t least_of(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static qy_value node_of(const selection *x, uint32_t index)
{
    return x->keys.tuples[2 * (size_t)index];
}

/* ---- the search ---- */

static sluice_status add_link(qy_run *run, qy_state *s, link from, visit *to)
{
    selection *x = s->own;
    if (x->links.count == INT32_MAX)
        return pf_fail(run->cx.err, SLUICE_RESOURCE_LIMIT, "a search for paths follows more than 2^31 relationships");
    *(to->first == NONE ? &to->first : &x->links.items[to->last].next) = (uint32_t)x->links.count;
    to->last = (uint32_t)x->links.count;
    PUSH(&x->links, from);
    return SLUICE_OK;
}

/* Visits the node at this position, and at the start of each section that can follow without a relationship. */
static sluice_status reach(qy_run *run, const qy_op *op, qy_state *s, qy_value node, visit at, link from)
{
    selection *x = s->own;
    for (bool passes = true; passes; at.section++, at.hops = 0) {
        uint32_t index = 0;
        PF_TRY(qy_set_add(&x->keys, (qy_value[]){node, qy_integer((int64_t)at.section << 32 | at.hops)}, &index,
                          run->cx.err));
        const bool is_new = index == x->visits.count;
        if (is_new)
            PUSH(&x->visits, at);
        if (from.parent != NONE)
            PF_TRY(add_link(run, s, from, &x->visits.items[index]));
        if (!is_new || at.section == op->route.count)
            break;
        const qy_section *section = &op->route.items[at.section];
        passes =
            at.hops >= section->syntax->least && at.hops <= section->syntax->most && at.hops % section->leg_count == 0;
        if (passes && at.section + 1 == op->route.count)
            PF_TRY(qy_accept_end(run, op, qy_ref_of(node), &passes));
        PF_TRY(qy_test_with(run, op, s, &section->end_tests, &section->end, &node, 1, &passes));
        from = (link){qy_null(), index, NONE};
    }
    return SLUICE_OK;
}

static sluice_status expand_visit(qy_run *run, const qy_op *op, qy_state *s)
{
    selection *x = s->own;
    const uint32_t index = x->expanded++;
    const visit at = x->visits.items[index];
    const qy_section *section = op->route.items + at.section;
    PF_TRY(qy_tick(run, 1));
    if (at.section == op->route.count || at.hops >= section->syntax->most)
        return SLUICE_OK;
    const uint32_t leg = at.hops % section->leg_count;
    visit next = {at.section, at.hops + 1, at.depth + 1, .first = NONE};
    if (!section->counted && next.hops == (uint64_t)section->syntax->least + section->leg_count)
        next.hops = section->syntax->least;
    s->hops.count = 0;
    PF_TRY(qy_graph_expand(run->graph, qy_ref_of(node_of(x, index)), &section->legs[leg].step, NULL, &s->hops,
                           run->cx.err));
    *run->reads += s->hops.count;
    QY_EACH (hop, s->hops) {
        const qy_value path[] = {node_of(x, index), qy_relationship(hop->relationship), qy_node(hop->node)};
        bool passes = false;
        PF_TRY(qy_tick(run, 1));
        PF_TRY(qy_may_take(run, op, s, hop, &passes));
        PF_TRY(qy_test_leg(run, op, s, section, leg, leg, path, &passes));
        if (passes)
            PF_TRY(reach(run, op, s, path[2], next, (link){path[1], index, NONE}));
    }
    return SLUICE_OK;
}

/* All links of each shorter walk are known. NONE once the search is complete. */
static uint32_t horizon(const selection *x)
{
    return x->expanded < x->visits.count ? x->visits.items[x->expanded].depth + 1 : NONE;
}

/* ---- the trails of one length to one target ---- */

static bool is_used(const selection *x, size_t frames, qy_value relationship)
{
    for (const frame *f = x->stack.items; relationship.kind != QY_NULL && f < x->stack.items + frames; f++)
        if (f->relationship.kind != QY_NULL && qy_is_element(f->relationship, qy_ref_of(relationship)))
            return true;
    return false;
}

/* Drops the frames from `height` on; no walk through them that is yet to be listed is shorter than `bound`. */
static void retreat(selection *x, size_t height, uint32_t bound)
{
    uint32_t *exceeded = height ? &x->stack.items[height - 1].exceeded : &x->next_length;
    PF_ASSERT(bound > x->length);
    *exceeded = least_of(*exceeded, bound);
    x->stack.count = height;
    if (x->verified > height)
        x->verified = height;
}

static sluice_status verify_frame(qy_run *run, qy_state *s)
{
    selection *x = s->own;
    const frame *f = &x->stack.items[x->verified++];
    uint32_t length = f->length;
    x->wasted = x->levels[0].count = x->levels[1].count = 0;
    x->mark++;
    PUSH(&x->levels[length % 2], f->visit);
    while (x->visits.items->mark != x->mark && x->levels[0].count + x->levels[1].count) {
        length += x->levels[length % 2].count == 0;
        visit *v = &x->visits.items[x->levels[length % 2].items[--x->levels[length % 2].count]];
        for (uint32_t i = v->mark == x->mark ? NONE : v->first; i != NONE; i = x->links.items[i].next) {
            const link *l = &x->links.items[i];
            PF_TRY(qy_tick(run, 1 + x->verified / 8));
            if (!is_used(x, x->verified, l->relationship))
                PUSH(&x->levels[(length + (l->relationship.kind != QY_NULL)) % 2], l->parent);
        }
        v->mark = x->mark;
    }
    if (x->visits.items->mark != x->mark)
        length = NONE;
    if (length > x->length)
        retreat(x, x->verified - 1, length);
    return SLUICE_OK;
}

static sluice_status try_link(qy_run *run, qy_state *s, bool *found)
{
    selection *x = s->own;
    frame *top = &x->stack.items[x->stack.count - 1];
    if (top->link == NONE) {
        retreat(x, x->stack.count - 1, top->exceeded);
        return SLUICE_OK;
    }
    const link *l = &x->links.items[top->link];
    const visit *parent = &x->visits.items[l->parent];
    const uint32_t length = top->length + (l->relationship.kind != QY_NULL);
    top->link = l->next;
    if (is_used(x, x->stack.count, l->relationship))
        return SLUICE_OK;
    if (length + parent->depth > x->length) {
        retreat(x, x->stack.count - 1, least_of(top->exceeded, length + parent->depth));
        return SLUICE_OK;
    }
    PUSH(&x->stack, (frame){l->relationship, l->parent, parent->first, length, NONE});
    *found = l->parent == 0 && length == x->length;
    return SLUICE_OK;
}

static sluice_status bind_trail(qy_run *run, const qy_op *op, qy_state *s)
{
    selection *x = s->own;
    const size_t count = 2 * (size_t)x->length + 1;
    RESERVE(&x->bindings, count + QY_LISTED_PER_HOP * (size_t)x->length);
    qy_value *path = x->bindings.items;
    size_t start = op->reversed ? x->length : 0,
           at = start; /* of the current section and node, in the pattern's order */
    path[2 * at] = node_of(x, 0);
    for (const frame *f = x->stack.items + x->stack.count - 1; f > x->stack.items; f--) {
        if (f->relationship.kind != QY_NULL) {
            path[2 * (op->reversed ? --at : at++) + 1] = f->relationship;
            path[2 * at] = node_of(x, f[-1].visit);
            continue;
        }
        const qy_section *section = &op->route.items[x->visits.items[f->visit].section];
        const size_t left = op->reversed ? at : start, right = op->reversed ? start : at;
        PF_TRY(qy_bind_section(run, section->syntax, path + 2 * left, right - left,
                               path + count + QY_LISTED_PER_HOP * left));
        run->frame[section->end] = path[2 * at];
        start = at;
    }
    if (op->pattern->symbol)
        run->frame[op->pattern->slot] = qy_path(path, count);
    x->wasted = 0;
    return SLUICE_OK;
}

/* ---- rounds and targets ---- */

static bool is_allowed(const qy_op *op, uint32_t length)
{
    return length != NONE && length <= op->relationship->most;
}

static sluice_status next_target(qy_run *run, const qy_op *op, qy_state *s)
{
    selection *x = s->own;
    for (x->on_target = false; !x->on_target;) {
        if (x->examined < x->visits.count)
            x->on_target = x->visits.items[x->examined++].section == op->route.count;
        else if (is_allowed(op, horizon(x)))
            PF_TRY(expand_visit(run, op, s));
        else
            break;
    }
    x->groups = s->returned = 0;
    x->length = x->visits.items[x->examined - 1].depth;
    return SLUICE_OK;
}

static bool has_quota(const qy_op *op, const qy_state *s)
{
    const selection *x = s->own;
    return (op->pattern->selector == QY_SHORTEST_PATH ? s->returned : x->groups) == op->pattern->quota;
}

/* Leaves the stack empty if there is none. */
static sluice_status next_round(qy_run *run, const qy_op *op, qy_state *s)
{
    selection *x = s->own;
    x->stack.count = x->verified = 0;
    x->groups += s->returned > x->earlier;
    x->length = least_of(x->next_length, horizon(x));
    if (!x->on_target || has_quota(op, s) || !is_allowed(op, x->length)) {
        if (x->on_target && op->into)
            return SLUICE_OK;
        PF_TRY(next_target(run, op, s));
    }
    if (!x->on_target)
        return SLUICE_OK;
    while (horizon(x) <= x->length)
        PF_TRY(expand_visit(run, op, s));
    x->earlier = s->returned;
    x->next_length = NONE;
    PUSH(&x->stack, (frame){qy_null(), x->examined - 1, x->visits.items[x->examined - 1].first, 0, NONE});
    return SLUICE_OK;
}

static sluice_status select_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    const qy_value start = run->frame[op->from];
    PF_ASSERT(op->pattern->quota > 0 && op->route.count > 0 && !op->used.count);
    s->unchecked = false;
    s->chosen = op->inner.count && !qy_is_element(run->frame[op->slot], qy_ref_of(start)) ? op->inner.items[0] : NULL;
    if (s->chosen)
        return qy_start_inner(run, op, s, keep);
    pf_arena_reset(&s->kept);
    *(selection *)s->own = (selection){.keys = {.arena = &s->kept, .width = 2, .graph = run->graph}};
    PF_TRY(qy_bound_ends(run, op, keep));
    PF_TRY(qy_satisfies(run, s, &op->each_node, start, keep));
    return *keep ? reach(run, op, s, start, (visit){.first = NONE}, (link){.parent = NONE}) : SLUICE_OK;
}

static sluice_status select_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    selection *x = s->own;
    if (s->chosen)
        return qy_pull(run, s->chosen, found);
    for (*found = false; !*found;) {
        if (!x->stack.count || has_quota(op, s))
            PF_TRY(next_round(run, op, s));
        if (!x->stack.count)
            return SLUICE_OK;
        PF_TRY(qy_tick(run, 1 + x->stack.count / 8));
        const bool verifies = ++x->wasted > x->links.count && x->verified < x->stack.count;
        PF_TRY(verifies ? verify_frame(run, s) : try_link(run, s, found));
    }
    return bind_trail(run, op, s);
}

const qy_op_type qy_op_select_paths = {"SelectPaths", .keeps_for = PF_FOR_ALGORITHMS, .row = select_row,
                                       .step = select_step, sizeof(selection)};
