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
 *
 * Without a selector, one trail to each end node is enough, and more do no harm (match_reach.c). Where trails are few,
 * listing them all (route_listing.h) costs less than this search. So the listing goes first, until it has passed its nodes
 * many times. From then on they take turns, and the first to finish ends the operator's rows. If the end node is bound,
 * both skip the nodes that are too far from it (end_distances.h).
 */
#include "platform/check.h"
#include "query/run/route_listing.h"

#define NONE         UINT32_MAX
#define HEAD_START   16 /* the listing's work for each node that it has reached */
#define SEARCH_SHARE 4  /* after that, the relationships that searches follow for each step of the listing */

typedef struct visit {
    uint32_t section,
        hops; /* its position; beyond a section's least length, only a counted one tells repetitions apart */
    uint32_t depth;
    uint32_t first, last; /* links that lead to it, in order of the depth at which they arrive */
    uint32_t entry;       /* the nearest visit along first links that has another position; else the first visit */
    bool is_trail;        /* the walk along first links repeats no relationship; only set without a selector */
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
    qy_node_numbers nodes; /* of the visits */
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

    /* Without a selector. */
    bool is_settled;       /* the target has had its row */
    uint64_t work;         /* of listing backwards */
    uint64_t recheck_work; /* that its provisional trails have caused */
    bool was_listed;       /* the current row comes from the listing */
    qy_listing listing;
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
    return qy_node(qy_numbered_node(&x->nodes, index));
}

static bool has_selector(const qy_op *op)
{
    return op->pattern->selector != QY_EVERY_PATH;
}

/* ---- the search ---- */

/* Of a new visit, which `from` leads to. Visits at one position have different nodes, so among those at its own
 * position only its parent can have arrived by the same relationship. */
static sluice_status study_first_walk(qy_run *run, const selection *x, const link *from, visit *at)
{
    const visit *parent = &x->visits.items[from->parent];
    const bool stays = parent->section == at->section && parent->hops == at->hops;
    uint32_t compared = 0;
    at->entry = stays ? parent->entry : from->parent;
    at->is_trail = parent->is_trail;
    for (uint32_t i = from->relationship.kind == QY_NULL ? 0 : from->parent; i != 0 && at->is_trail; compared++) {
        const link *l = &x->links.items[x->visits.items[i].first];
        at->is_trail = !qy_is_same_relationship(l->relationship, from->relationship);
        i = stays && i == from->parent ? parent->entry : l->parent;
    }
    return qy_tick(run, compared / 8);
}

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
        const qy_node_key key = {node.id, node.table, (uint16_t)at.section, at.hops};
        PF_TRY(qy_number_node(&x->nodes, &s->kept, key, &index, run->cx.err));
        const bool is_new = index == x->visits.count;
        if (is_new && from.parent != NONE && !has_selector(op))
            PF_TRY(study_first_walk(run, x, &from, &at));
        if (is_new)
            PUSH(&x->visits, at);
        if (from.parent != NONE)
            PF_TRY(add_link(run, s, from, &x->visits.items[index]));
        if (!is_new || at.section == op->route.count)
            break;
        PF_TRY(qy_may_leave(run, op, s, at.section, at.hops, node, &passes));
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
    const uint32_t leg = qy_next_leg(section, at.hops);
    visit next = {at.section, at.hops + 1, at.depth + 1, .first = NONE};
    if (!section->counted && next.hops == (uint64_t)section->syntax->least + section->leg_count)
        next.hops = section->syntax->least;
    s->hops.count = 0;
    PF_TRY(qy_graph_expand(run->graph, qy_ref_of(node_of(x, index)), &section->legs[leg].step, NULL, &s->hops,
                           run->cx.err));
    *run->reads += s->hops.count;
    for (size_t i = 0; i < s->hops.count; i++) {
        const qy_hop hop = s->hops.items[i];
        const qy_value path[] = {node_of(x, index), qy_relationship(hop.relationship), qy_node(hop.node)};
        bool passes = false;
        PF_TRY(qy_tick(run, 1));
        PF_TRY(qy_may_take(run, op, s, &hop, &passes));
        if (passes && op->prunes && !has_selector(op))
            PF_TRY(qy_test_distance(run, op, s, &x->listing, hop.node, next.depth, &passes));
        if (passes && qy_leg_has_tests(&section->legs[leg]))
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

static sluice_status try_link(qy_run *run, const qy_op *op, qy_state *s, bool *found)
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
    *found = l->parent == 0 && (length == x->length || op->takes_any_trail);
    return SLUICE_OK;
}

static sluice_status bind_trail(qy_run *run, const qy_op *op, qy_state *s)
{
    selection *x = s->own;
    const frame *f = x->stack.items + x->stack.count - 1;
    qy_binder binder;
    PF_TRY(qy_binder_begin(run, op, s, &x->bindings, f->length, node_of(x, 0), &binder));
    for (; f > x->stack.items; f--) {
        if (f->relationship.kind != QY_NULL)
            qy_binder_add_hop(op, &binder, f->relationship, node_of(x, f[-1].visit));
        else
            PF_TRY(qy_binder_end_section(run, op, &binder));
    }
    x->wasted = 0;
    x->is_settled = true;
    return SLUICE_OK;
}

/* Of a target that `is_trail`. */
static sluice_status bind_first_walk(qy_run *run, const qy_op *op, qy_state *s)
{
    selection *x = s->own;
    uint32_t index = x->examined - 1;
    if (op->takes_any_trail) {
        run->frame[op->slot] = node_of(x, index);
        x->is_settled = true;
        return SLUICE_OK;
    }
    RESERVE(&x->stack, (size_t)x->length + op->route.count + 1);
    frame *f = x->stack.items;
    for (*f = (frame){qy_null(), .visit = index}; index != 0; f++) {
        const link *l = &x->links.items[x->visits.items[index].first];
        index = l->parent;
        f[1] = (frame){l->relationship, index, .length = f->length + (l->relationship.kind != QY_NULL)};
    }
    x->stack.count = (size_t)(f + 1 - x->stack.items);
    return bind_trail(run, op, s);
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
    x->is_settled = false;
    x->length = x->visits.items[x->examined - 1].depth;
    return SLUICE_OK;
}

static bool has_quota(const qy_op *op, const qy_state *s)
{
    const selection *x = s->own;
    if (!has_selector(op))
        return x->is_settled;
    return (op->pattern->selector == QY_SHORTEST_PATH ? s->returned : x->groups) == op->pattern->quota;
}

/* Leaves the stack empty if there is none. Sets *found if the next target needs none. */
static sluice_status next_round(qy_run *run, const qy_op *op, qy_state *s, bool *found)
{
    selection *x = s->own;
    const visit first = {.first = NONE, .is_trail = !has_selector(op)};
    if (!x->visits.count)
        PF_TRY(reach(run, op, s, run->frame[op->from], first, (link){.parent = NONE}));
    x->stack.count = x->verified = 0;
    x->groups += s->returned > x->earlier;
    x->length = least_of(x->next_length, horizon(x));
    if (!x->on_target || has_quota(op, s) || !is_allowed(op, x->length)) {
        if (x->on_target && op->into)
            return SLUICE_OK;
        PF_TRY(next_target(run, op, s));
        *found = x->on_target && x->visits.items[x->examined - 1].is_trail && !s->unchecked;
    } else if (op->takes_any_trail) { /* one further round, for all lengths */
        x->length = least_of(op->relationship->most, NONE - 1);
    }
    if (!x->on_target || *found)
        return *found ? bind_first_walk(run, op, s) : SLUICE_OK;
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
    PF_ASSERT(op->pattern->quota > 0 && op->route.count > 0);
    s->unchecked = false;
    s->chosen = op->inner.count && !qy_is_element(run->frame[op->slot], qy_ref_of(start)) ? op->inner.items[0] : NULL;
    if (s->chosen)
        return qy_start_inner(run, op, s, keep);
    pf_arena_reset(&s->kept);
    *(selection *)s->own = (selection){0};
    s->returned = 0;
    PF_TRY(qy_bound_ends(run, op, keep));
    return qy_satisfies(run, s, &op->each_node, start, keep);
}

/* After a step's test has failed with an error, one trail no longer stands for all. */
static bool is_turn_of_listing(const qy_op *op, const qy_state *s)
{
    const selection *x = s->own;
    if (has_selector(op))
        return false;
    const uint64_t searched = (x->links.count + x->recheck_work) / SEARCH_SHARE + x->work;
    return s->unchecked || (op->lists_first && x->listing.work < HEAD_START * qy_listing_nodes(&x->listing) + searched);
}

static sluice_status select_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    selection *x = s->own;
    if (s->chosen)
        return qy_pull(run, s->chosen, found);
    *found = false;
    if (op->takes_any_trail && op->into && s->returned)
        return SLUICE_OK;
    while (!*found) {
        x->was_listed = is_turn_of_listing(op, s);
        if (x->was_listed) {
            PF_TRY(qy_listing_step(run, op, s, &x->listing, &x->bindings, found));
            if (*found || !x->listing.stack.count)
                return SLUICE_OK;
            continue;
        }
        if (!x->stack.count || has_quota(op, s))
            PF_TRY(next_round(run, op, s, found));
        if (s->unchecked && !has_selector(op))
            continue;
        if (*found || !x->stack.count)
            return SLUICE_OK;
        PF_TRY(qy_tick(run, 1 + x->stack.count / 8));
        x->work += 1 + x->stack.count / 8;
        x->wasted += op->takes_any_trail ? x->stack.count / 8 : 0; /* a round for all lengths can stray far */
        const bool verifies = ++x->wasted > x->links.count && x->verified < x->stack.count;
        PF_TRY(verifies ? verify_frame(run, s) : try_link(run, op, s, found));
    }
    return bind_trail(run, op, s);
}

const qy_op_type qy_op_select_paths = {"SelectPaths", .keeps_for = PF_FOR_ALGORITHMS, .row = select_row,
                                       .step = select_step, sizeof(selection)};

/* ---- provisional trails (match_reach.c) ----
 * A trail from the search stands for all trails to its end node, so a conflict calls for another search. One from the listing
 * stands only for itself: either the listing returns all the others too, or the search returns that end node again. */

static sluice_status recheck_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    const selection *x = run->states[op->provisional->id].own;
    qy_op *search = op->inner.items[0];
    bool conflicts = false;
    s->value = run->frame[search->relationship->slot];
    PF_ASSERT(op->provisional->type == &qy_op_select_paths && s->value.kind == QY_LIST);
    for (size_t i = s->value.length; i > 0 && !conflicts; i--)
        conflicts = qy_is_used(run, search, qy_ref_of(s->value.items[i - 1]));
    *keep = !conflicts || !x->was_listed;
    s->next = 0;
    s->chosen = conflicts ? search : NULL;
    qy_rewind(run, s->chosen);
    return qy_tick(run, s->value.length / 8);
}

/* Runs the inner search up to its first trail, and counts its work. That decides whose turn it is, and so the order of
 * the rows. It must not depend on what the run remembers, as the run's steps do. */
static sluice_status search_again(qy_run *run, qy_op *search, selection *x, bool *found)
{
    const qy_state *s = &run->states[search->id];
    if (search->type == &qy_op_reach) {
        const uint64_t earlier = qy_reach_work(s);
        PF_TRY(qy_pull(run, search, found));
        x->recheck_work += 1 + qy_reach_work(s) - earlier;
        return SLUICE_OK;
    }
    PF_ASSERT(search->type == &qy_op_select_paths);
    PF_TRY(qy_pull(run, search, found));
    const selection *inner = s->own;
    x->recheck_work += 1 + inner->links.count + inner->work + inner->listing.work;
    return SLUICE_OK;
}

static sluice_status recheck_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    *found = s->next++ == 0;
    if (*found && s->chosen)
        PF_TRY(search_again(run, s->chosen, run->states[op->provisional->id].own, found));
    if (!*found) /* the inner search may have bound its own trail, but the next row has this one again */
        run->frame[op->provisional->relationship->slot] = s->value;
    return SLUICE_OK;
}

const qy_op_type qy_op_recheck_trail = {"RecheckTrail", .row = recheck_row, .step = recheck_step};
