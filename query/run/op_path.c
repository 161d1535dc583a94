/*
 * Relationship patterns of variable length. A trail is a path that uses no relationship twice.
 *
 * One operator lists trails depth first, also of a group. The other searches breadth first, for shortest paths and wherever one shortest
 * trail to each node is enough. Both test all() and none() at each step. Neither recurses, so a path may be as long as
 * memory allows.
 */
#include "platform/check.h"
#include "query/run/end_distances.h"
#include "query/run/memo.h"
#include "query/run/route.h"
#include "store/format/mix.h"

#define NONE        UINT32_MAX
#define LEAST_SLOTS 64

typedef struct visit {
    uint64_t id;
    uint32_t depth, link; /* its distance from the root, and its first link */
    uint32_t branch;      /* its ancestor at depth 1 */
    uint16_t table;
} visit;

typedef struct parent_link {
    qy_ref relationship;
    uint32_t parent; /* a visit one level nearer to the root */
    uint32_t next;   /* another link of the same visit */
} parent_link;

typedef struct search { /* breadth first, from one root */
    qy_step step;
    PF_ARRAY(visit) visits; /* in order of distance */
    PF_ARRAY(parent_link) links;
    qy_slots slots;    /* a hash table of visits, with linear probing and at most half full */
    uint32_t expanded; /* so many visits */
    uint32_t end;      /* the visit on the current path that is farthest from the root, */
    qy_slots chosen;   /* and the links from there to the root */
} search;

typedef struct path_state {
    qy_values path;     /* node, relationship, node..., from op->from on */
    qy_values bindings; /* what the frame points to */
    search sides[2];    /* from op->from, and from op->slot */
    qy_hops hops;

    /* Breadth first. */
    uint64_t work;  /* the visits and relationships that all of its searches have examined */
    bool all;       /* shortest paths to a node, not just one */
    bool two_sided; /* else the first side searches alone */
    bool met, on_path;
    bool is_recalled;   /* the memo knows that there is a path, so nothing was searched */
    int last;           /* the side that was extended last, */
    uint32_t candidate; /* and its next visit to try as the end or the middle of a path */
    struct {
        bool wanted;
        uint64_t length; /* of the shortest one so far; 0: none */
        uint32_t from, to;
        qy_ref relationship;
    } cycle; /* through the root, which then ends a trail too */

    /* Depth first. */
    qy_hops untried;
    PF_ARRAY(size_t) heights; /* of `untried`, on arrival at each node of the trail */
    uint64_t least, most;     /* lengths to return */
    bool arrived;             /* the last node of the trail is new */
    bool truncated;           /* a greater length may find more */
    size_t failed_length;     /* at which a window of the trail has deferred an error; 0: none has */
    qy_end_distances distances;
} path_state;

#define BYTES(array) ((array).capacity * sizeof *(array).items)

static size_t path_bytes(const void *own)
{
    const path_state *x = own;
    size_t bytes = BYTES(x->path) + BYTES(x->bindings) + BYTES(x->hops) + BYTES(x->untried) + BYTES(x->heights);
    for (const search *side = x->sides; side < x->sides + 2; side++)
        bytes += BYTES(side->visits) + BYTES(side->links) + BYTES(side->slots) + BYTES(side->chosen);
    return bytes;
}

static void path_free(void *own)
{
    path_state *x = own;
    void *arrays[] = {x->path.items, x->bindings.items, x->hops.items, x->untried.items, x->heights.items};
    for (size_t i = 0; i < sizeof arrays / sizeof *arrays; i++)
        free(arrays[i]);
    for (search *side = x->sides; side < x->sides + 2; side++) {
        free(side->visits.items);
        free(side->links.items);
        free(side->slots.items);
        free(side->chosen.items);
    }
}

#define PATH_STATE sizeof(path_state), path_bytes, path_free

/* ---- steps and paths ---- */

static sluice_status extend_path(qy_run *run, path_state *x, qy_ref relationship, qy_ref node)
{
    PF_TRY(PF_ARRAY_PUSH(&x->path, run->cx.err, qy_relationship(relationship)));
    return PF_ARRAY_PUSH(&x->path, run->cx.err, qy_node(node));
}

/* Binds the pattern's list of relationships, and its path if the pattern has no other part. */
static sluice_status bind_path(qy_run *run, const qy_op *op, path_state *x)
{
    const size_t count = x->path.count, length = count / 2, room = length * (op->route.count ? QY_LISTED_PER_HOP : 1);
    PF_ASSERT(count % 2 == 1);
    PF_TRY(qy_tick(run, length / 8));
    PF_TRY(PF_ARRAY_RESERVE(&x->bindings, room + (op->reversed ? count : 1), run->cx.err));
    qy_value *list = x->bindings.items, *path = op->reversed ? list + room : x->path.items;
    for (size_t i = 0; op->reversed && i < count; i++)
        path[i] = x->path.items[count - 1 - i];
    if (op->pattern->symbol && op->pattern->elements.count == 3)
        run->frame[op->pattern->slot] = qy_path(path, count);
    return qy_bind_section(run, op->relationship, path, length, list);
}

/* With a free end, the operator's filters are the conditions on that end. */
static sluice_status refuse_same_ends(qy_run *run, const qy_op *op, qy_state *s)
{
    bool same = false;
    PF_TRY(qy_accept_end(run, op, qy_ref_of(run->frame[op->from]), &same));
    if (same && !op->into)
        PF_TRY(qy_test_pattern(run, op, s, &same));
    if (!same)
        return SLUICE_OK;
    sluice_status status = qy_fail(run->cx.err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                                   "a shortest path cannot start and end at the same node");
    pf_hint(run->cx.err, "add WHERE a <> b, or allow the empty path with *0..");
    return status;
}

/* ---- one breadth-first search ---- */

static qy_ref node_of(const search *side, uint32_t index)
{
    return (qy_ref){side->visits.items[index].id, side->visits.items[index].table};
}

/* The slot with the node's visit, or the one with NONE where that belongs. */
static inline uint32_t *slot_of(const search *side, qy_ref node)
{
    for (size_t at = st_mix(node.id ^ (uint64_t)node.table << 47);; at++) {
        uint32_t *slot = &side->slots.items[at & (side->slots.count - 1)];
        if (*slot == NONE || (side->visits.items[*slot].id == node.id && side->visits.items[*slot].table == node.table))
            return slot;
    }
}

static sluice_status rehash(qy_run *run, search *side, size_t slots)
{
    side->slots.count = 0;
    PF_TRY(PF_ARRAY_RESERVE(&side->slots, slots, run->cx.err));
    side->slots.count = slots;
    memset(side->slots.items, 0xFF, slots * sizeof *side->slots.items);
    for (uint32_t i = 0; i < side->visits.count; i++)
        *slot_of(side, node_of(side, i)) = i;
    return SLUICE_OK;
}

static sluice_status start_search(qy_run *run, const qy_op *op, path_state *x, int which)
{
    search *side = &x->sides[which];
    const qy_value root = run->frame[which ? op->slot : op->from];
    side->step.types = op->step.types;
    side->step.direction = op->step.direction;
    if (which && op->step.direction != ST_BOTH)
        side->step.direction = op->step.direction == ST_OUT ? ST_IN : ST_OUT;
    side->visits.count = side->links.count = side->expanded = 0;
    PF_TRY(PF_ARRAY_PUSH(&side->visits, run->cx.err, (visit){root.id, .link = NONE, .table = root.table}));
    return rehash(run, side, LEAST_SLOTS);
}

/* Each node up to this distance has been visited, by all of its shortest paths. NONE once the search is complete. */
static uint64_t radius(const search *side)
{
    return side->expanded < side->visits.count ? side->visits.items[side->expanded].depth : NONE;
}

/* A hop closes a cycle if it returns to the root by another relationship or, without a direction, joins two branches. */
static sluice_status note_cycle(qy_run *run, const qy_op *op, qy_state *s, const qy_hop *hop, uint32_t from,
                                uint32_t to)
{
    path_state *x = s->own;
    const visit *near = &x->sides[0].visits.items[from], *far = &x->sides[0].visits.items[to];
    const uint64_t length = (uint64_t)near->depth + 1 + far->depth;
    bool closes = to ? op->step.direction == ST_BOTH && near->branch != far->branch
                     : !from || !qy_is_element(qy_relationship(hop->relationship),
                                               x->sides[0].links.items[near->link].relationship);
    if (!closes || length > op->relationship->most || (x->cycle.length && length >= x->cycle.length))
        return SLUICE_OK;
    PF_TRY(qy_may_take(run, op, s, hop, &closes));
    if (closes)
        x->cycle = (typeof(x->cycle)){true, length, from, to, hop->relationship};
    return SLUICE_OK;
}

static sluice_status expand_visit(qy_run *run, const qy_op *op, qy_state *s, int which)
{
    path_state *x = s->own;
    search *side = &x->sides[which];
    PF_ASSERT(side->expanded < side->visits.count);
    const uint32_t from = side->expanded++, depth = side->visits.items[from].depth + 1;
    x->hops.count = 0;
    PF_TRY(qy_graph_expand(run->graph, node_of(side, from), &side->step, NULL, &x->hops, run->cx.err));
    if (side->links.count + x->hops.count > INT32_MAX)
        return pf_fail(run->cx.err, SLUICE_RESOURCE_LIMIT, "a search for paths follows more than 2^31 relationships");
    *run->reads += x->hops.count;
    x->work += 1 + x->hops.count;
    QY_EACH (hop, x->hops) {
        uint32_t *slot = slot_of(side, hop->node);
        bool passes = *slot == NONE || (x->all && side->visits.items[*slot].depth == depth);
        PF_TRY(qy_tick(run, 1));
        if (passes)
            PF_TRY(qy_may_take(run, op, s, hop, &passes));
        else if (x->cycle.wanted)
            PF_TRY(note_cycle(run, op, s, hop, from, *slot));
        if (!passes)
            continue;
        if (*slot == NONE) {
            const uint32_t index = (uint32_t)side->visits.count,
                           branch = from ? side->visits.items[from].branch : index;
            PF_TRY(
                PF_ARRAY_PUSH(&side->visits, run->cx.err, (visit){hop->node.id, depth, NONE, branch, hop->node.table}));
            *slot = index;
            x->met |= x->two_sided && *slot_of(&x->sides[!which], hop->node) != NONE;
        }
        visit *to = &side->visits.items[*slot];
        PF_TRY(PF_ARRAY_PUSH(&side->links, run->cx.err, (parent_link){hop->relationship, from, to->link}));
        to->link = (uint32_t)side->links.count - 1;
        if (2 * side->visits.count > side->slots.count)
            PF_TRY(rehash(run, side, 4 * side->slots.count));
    }
    return qy_tick(run, 1);
}

/* Chooses the first link of each visit, from position `at` to the root. */
static void choose_first(search *side, size_t at)
{
    for (uint32_t *chosen = side->chosen.items; at < side->chosen.count; at++)
        chosen[at] = side->visits.items[at ? side->links.items[chosen[at - 1]].parent : side->end].link;
}

static sluice_status choose_end(qy_run *run, search *side, uint32_t end)
{
    side->end = end;
    side->chosen.count = 0;
    PF_TRY(PF_ARRAY_RESERVE(&side->chosen, side->visits.items[end].depth, run->cx.err));
    side->chosen.count = side->visits.items[end].depth;
    choose_first(side, 0);
    return SLUICE_OK;
}

/* Advances like an odometer. After the last choice it returns false and starts again. */
static bool choose_next(search *side)
{
    size_t at = side->chosen.count;
    while (at > 0 && side->links.items[side->chosen.items[at - 1]].next == NONE)
        at--;
    if (at > 0)
        side->chosen.items[at - 1] = side->links.items[side->chosen.items[at - 1]].next;
    choose_first(side, at);
    return at > 0;
}

/* Starts the path with the chosen links of the first side. */
static sluice_status walk_from_root(qy_run *run, path_state *x)
{
    const search *side = &x->sides[0];
    x->path.count = 1;
    for (size_t i = side->chosen.count; i-- > 0;)
        PF_TRY(extend_path(run, x, side->links.items[side->chosen.items[i]].relationship,
                           node_of(side, i ? side->links.items[side->chosen.items[i - 1]].parent : side->end)));
    return SLUICE_OK;
}

static sluice_status walk_to_root(qy_run *run, path_state *x, const search *side)
{
    QY_EACH (link, side->chosen)
        PF_TRY(
            extend_path(run, x, side->links.items[*link].relationship, node_of(side, side->links.items[*link].parent)));
    return SLUICE_OK;
}

static sluice_status start_paths(qy_run *run, const qy_op *op, qy_state *s, bool *keep)
{
    path_state *x = s->own;
    PF_ASSERT(op->relationship->variable_length && !(op->into && op->labels.count));
    s->returned = x->path.count = 0;
    s->unchecked = false;
    *keep = op->relationship->least <= op->relationship->most;
    if (*keep)
        PF_TRY(qy_bound_ends(run, op, keep));
    if (*keep && op->pattern->selector != QY_EVERY_PATH && !op->pattern->quota && op->relationship->least > 0)
        PF_TRY(refuse_same_ends(run, op, s));
    PF_TRY(qy_satisfies(run, s, &op->each_node, run->frame[op->from], keep));
    if (*keep && op->into)
        PF_TRY(qy_satisfies(run, s, &op->each_node, run->frame[op->slot], keep));
    return PF_ARRAY_PUSH(&x->path, run->cx.err, run->frame[op->from]);
}

/* ---- shortest trails, breadth first ---- */

/* Each round extends the smaller frontier by one level. The first level that touches the other side holds the middle
 * node of every shortest path. */
static sluice_status meet(qy_run *run, const qy_op *op, qy_state *s)
{
    path_state *x = s->own;
    const search *a = &x->sides[0], *b = &x->sides[1];
    while (!x->met && radius(a) + radius(b) < op->relationship->most) {
        x->last = b->visits.count - b->expanded < a->visits.count - a->expanded;
        x->candidate = (uint32_t)x->sides[x->last].visits.count;
        while (x->sides[x->last].expanded < x->candidate && (x->all || !x->met))
            PF_TRY(expand_visit(run, op, s, x->last));
    }
    return SLUICE_OK;
}

/* As meet, for two different ends, one of which may repeat. A memo knows whether there is a path, but not which. */
static sluice_status recall_or_meet(qy_run *run, const qy_op *op, qy_state *s)
{
    path_state *x = s->own;
    const uint64_t start = run->steps;
    const bool needs_path = op->binds_path || s->unchecked;
    const qy_reach reach = qy_memo_recall_path(run, op);
    x->is_recalled = reach == QY_HAS_PATH && !needs_path;
    x->met = x->is_recalled;
    if (x->is_recalled || reach == QY_HAS_NO_PATH)
        return SLUICE_OK;
    PF_TRY(meet(run, op, s));
    return x->met && needs_path ? SLUICE_OK : qy_memo_note_search(run, op, s, run->steps - start);
}

static sluice_status search_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    path_state *x = s->own;
    PF_ASSERT(op->relationship->least <= 1);
    PF_TRY(start_paths(run, op, s, keep));
    if (!*keep)
        return SLUICE_OK;
    PF_TRY(start_search(run, op, x, 0));
    if (op->into)
        PF_TRY(start_search(run, op, x, 1));
    x->all = op->pattern->selector == QY_ALL_SHORTEST_PATHS;
    x->met = op->into && qy_is_element(run->frame[op->slot], node_of(&x->sides[0], 0));
    x->two_sided = op->into && !(x->met && op->relationship->least > 0);
    x->candidate = x->two_sided ? 0 : op->relationship->least;
    x->cycle.wanted = x->candidate > 0 && (op->pattern->selector == QY_EVERY_PATH || op->pattern->quota);
    x->cycle.length = x->sides[1].chosen.count = 0;
    x->last = 0;
    x->on_path = x->is_recalled = false;
    if (x->two_sided && !x->met && op->memo)
        PF_TRY(recall_or_meet(run, op, s));
    else if (x->two_sided)
        PF_TRY(meet(run, op, s));
    *keep = x->met || !x->two_sided;
    return SLUICE_OK;
}

static sluice_status bind_cycle(qy_run *run, const qy_op *op, path_state *x)
{
    search *side = &x->sides[0];
    PF_TRY(choose_end(run, side, x->cycle.from));
    PF_TRY(walk_from_root(run, x));
    PF_TRY(extend_path(run, x, x->cycle.relationship, node_of(side, x->cycle.to)));
    PF_TRY(choose_end(run, side, x->cycle.to));
    PF_TRY(walk_to_root(run, x, side));
    return bind_path(run, op, x);
}

static sluice_status try_candidate(qy_run *run, const qy_op *op, qy_state *s, bool *found)
{
    path_state *x = s->own;
    const uint32_t index = x->candidate++;
    const qy_ref node = node_of(&x->sides[x->last], index);
    const uint32_t other = x->two_sided ? *slot_of(&x->sides[!x->last], node) : NONE;
    *found = other != NONE;
    if (*found)
        PF_TRY(choose_end(run, &x->sides[!x->last], other));
    if (!x->two_sided)
        PF_TRY(qy_accept_end(run, op, node, found));
    return *found && (op->binds_path || s->unchecked) ? choose_end(run, &x->sides[x->last], index) : SLUICE_OK;
}

static sluice_status search_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    path_state *x = s->own;
    const search *side = &x->sides[x->last];
    PF_ASSERT(op->binds_path || !x->all);
    if (x->is_recalled) {
        *found = !x->on_path;
        x->on_path = true;
        return SLUICE_OK;
    }
    *found = x->on_path && x->all && (choose_next(&x->sides[0]) || choose_next(&x->sides[1]));
    while (!*found && !(op->into && x->on_path && !x->all)) {
        PF_TRY(qy_tick(run, 1));
        if (x->cycle.wanted && x->cycle.length && x->cycle.length <= 2 * radius(side) + 1) { /* none can be shorter */
            x->cycle.wanted = false;
            PF_TRY(qy_accept_end(run, op, node_of(side, 0), found));
            if ((x->on_path = *found))
                return bind_cycle(run, op, x);
        } else if (x->candidate < side->visits.count &&
                   (!x->all || side->visits.items[x->candidate].depth <= radius(side))) {
            PF_TRY(try_candidate(run, op, s, found));
        } else if (!x->two_sided && radius(side) < op->relationship->most) {
            PF_TRY(expand_visit(run, op, s, 0));
        } else {
            break;
        }
    }
    x->on_path = *found;
    if (!*found || (!op->binds_path && !s->unchecked))
        return SLUICE_OK;
    PF_TRY(walk_from_root(run, x));
    PF_TRY(walk_to_root(run, x, &x->sides[1]));
    return bind_path(run, op, x);
}

uint64_t qy_reach_work(const qy_state *s)
{
    const path_state *x = s->own;
    return x ? x->work : 0;
}

const qy_op_type qy_op_reach = {"ExpandReachable", .keeps_for = PF_FOR_ALGORITHMS, .row = search_row,
                                .step = search_step, PATH_STATE};
const qy_op_type qy_op_shortest = {"ShortestPaths", .keeps_for = PF_FOR_ALGORITHMS, .row = search_row,
                                   .step = search_step, PATH_STATE};

/* ---- all trails, depth first ---- */

static void restart_trails(path_state *x)
{
    x->untried.count = x->heights.count = 0;
    x->path.count = 1;
    x->arrived = true;
    x->truncated = false;
}

static sluice_status trails_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    path_state *x = s->own;
    PF_TRY(start_paths(run, op, s, keep));
    x->least = op->relationship->least;
    x->most = op->type == &qy_op_trails ? op->relationship->most : x->least;
    if (op->prunes) {
        pf_arena_reset(&s->kept);
        x->distances = (qy_end_distances){0};
    }
    restart_trails(x);
    return SLUICE_OK;
}

static sluice_status arrive(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    path_state *x = s->own;
    const qy_ref node = qy_ref_of(x->path.items[x->path.count - 1]);
    const size_t length = x->path.count / 2;
    const qy_section *group = op->route.items;
    const size_t leg = group ? length % group->leg_count : 0;
    x->arrived = false;
    if (group && length) {
        const size_t last = (length - 1) % group->leg_count;
        bool passes = true;
        PF_TRY(qy_test_leg(run, op, s, group, 0, last, &x->path.items[2 * (length - 1 - last)], &passes));
        if (!passes)
            return SLUICE_OK;
    }
    x->truncated |= length == x->most;
    if (length < x->most) {
        PF_TRY(PF_ARRAY_PUSH(&x->heights, run->cx.err, x->untried.count));
        PF_TRY(qy_graph_expand(run->graph, node, group ? &group->legs[leg].step : &op->step, NULL, &x->untried,
                               run->cx.err));
        *run->reads += x->untried.count - x->heights.items[length];
    }
    if (length >= x->least && leg == 0)
        PF_TRY(qy_accept_end(run, op, node, found));
    return *found && (op->binds_path || s->unchecked) ? bind_path(run, op, x) : SLUICE_OK;
}

/* Can a trail through this node still reach the bound end? */
static sluice_status is_near_end(qy_run *run, const qy_op *op, qy_state *s, qy_ref node, bool *passes)
{
    path_state *x = s->own;
    uint64_t distance = 0;
    PF_TRY(qy_bound_distance(run, op, s, &x->distances, x->most, node, &distance));
    *passes = x->heights.count + distance <= x->most;
    x->truncated |= !*passes && distance != QY_UNREACHABLE;
    return SLUICE_OK;
}

/* After an error no window prunes, since all() and none() would end with that error. */
static sluice_status test_windows(qy_run *run, const qy_op *op, qy_state *s, bool *passes)
{
    path_state *x = s->own;
    const size_t length = x->path.count / 2;
    bool failed = false;
    if (x->failed_length && x->failed_length < length)
        return SLUICE_OK;
    PF_TRY(qy_test_windows(run, op, s, &x->path, &failed, passes));
    x->failed_length = failed ? length : 0;
    return SLUICE_OK;
}

static sluice_status trails_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    path_state *x = s->own;
    for (*found = false; !*found && (x->arrived || x->heights.count);) {
        PF_TRY(qy_tick(run, 1 + x->heights.count / 8));
        if (x->arrived) {
            PF_TRY(arrive(run, op, s, found));
        } else if (x->untried.count == x->heights.items[x->heights.count - 1]) {
            x->heights.count--;
        } else {
            const qy_hop hop = x->untried.items[--x->untried.count];
            x->path.count = 2 * x->heights.count - 1;
            PF_TRY(qy_may_take(run, op, s, &hop, &x->arrived));
            for (size_t i = 1; x->arrived && i < x->path.count; i += 2)
                x->arrived = !qy_is_element(x->path.items[i], hop.relationship);
            if (x->arrived && op->prunes)
                PF_TRY(is_near_end(run, op, s, hop.node, &x->arrived));
            if (x->arrived)
                PF_TRY(extend_path(run, x, hop.relationship, hop.node));
            if (x->arrived && op->windows.count)
                PF_TRY(test_windows(run, op, s, &x->arrived));
        }
    }
    return SLUICE_OK;
}

const qy_op_type qy_op_trails = {"ExpandTrails", .keeps_for = PF_FOR_ALGORITHMS, .row = trails_row, .step = trails_step,
                                 PATH_STATE};

/* The shortest trails that pass the operator's filters, by iterative deepening. */
static sluice_status shortest_trails_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    path_state *x = s->own;
    PF_ASSERT(op->into);
    *found = false;
    if (s->returned && op->pattern->selector == QY_SHORTEST_PATH)
        return SLUICE_OK;
    for (;;) {
        PF_TRY(trails_step(run, op, s, found));
        if (*found || s->returned || !x->truncated || x->most == op->relationship->most)
            return SLUICE_OK;
        x->least = ++x->most;
        restart_trails(x);
    }
}

const qy_op_type qy_op_shortest_trails = {"ShortestTrails", .keeps_for = PF_FOR_ALGORITHMS, .row = trails_row,
                                          .step = shortest_trails_step, PATH_STATE};
