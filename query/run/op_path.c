/*
 * Relationship patterns of variable length. A trail is a path that uses no relationship twice.
 * Neither search recurses, so a path may be as long as memory allows.
 */
#include "query/run/run.h"

/* Does the item satisfy each all() or none() in the list? */
static sluice_status satisfies(qy_run *run, const qy_exprs *quantifiers, qy_value item, bool *passes)
{
    for (size_t i = 0; *passes && i < quantifiers->count; i++) {
        const qy_expr *e = quantifiers->items[i];
        qy_value truth;
        run->frame[e->args.items[0]->slot] = item;
        PF_TRY(qy_eval_condition(run, e->args.items[2], &truth));
        *passes = truth.kind == QY_BOOLEAN && truth.boolean == (e->variant == QY_ALL_OF);
    }
    return SLUICE_OK;
}

static sluice_status may_take(qy_run *run, const qy_op *op, qy_state *s, qy_hop hop, bool *passes)
{
    ++*run->reads;
    *passes = !qy_is_used(run, op, hop.relationship);
    if (!op->each_relationship.count && !op->each_node.count)
        return SLUICE_OK;
    pf_arena_reset(&s->scratch);
    run->cx.arena = &s->scratch;
    PF_TRY(satisfies(run, &op->each_relationship, qy_relationship(hop.relationship), passes));
    return satisfies(run, &op->each_node, qy_node(hop.node), passes);
}

/* Binds the pattern's list to the relationships in s->values, and the variable of a shortest path. */
static sluice_status return_path(qy_run *run, const qy_op *op, qy_state *s)
{
    qy_value *items = s->values.items;
    size_t length = s->values.count;
    bool named = op->pattern->symbol && op->pattern->selector != QY_EVERY_PATH;
    if (op->reversed || named)
        pf_arena_reset(&s->kept);
    run->cx.arena = &s->kept;
    if (op->reversed) {
        PF_TRY(PF_ARENA_NEW(&s->kept, items, length, run->cx.err));
        for (size_t i = 0; i < length; i++)
            items[i] = s->values.items[length - 1 - i];
    }
    PF_TRY(qy_list(&run->cx, items, length, &run->frame[op->relationship->slot]));
    return named ? qy_eval(run, op->pattern->path, &run->frame[op->pattern->slot]) : SLUICE_OK;
}

static sluice_status check_ends(qy_run *run, const qy_op *op, bool *keep)
{
    PF_TRY(qy_bound_node(run, op->from, keep));
    if (*keep && op->into)
        PF_TRY(qy_bound_node(run, op->slot, keep));
    if (!*keep || op->pattern->selector == QY_EVERY_PATH || op->relationship->least == 0 ||
        !qy_is_element(run->frame[op->from], qy_ref_of(run->frame[op->slot])))
        return SLUICE_OK;
    sluice_status status = qy_fail(run->cx.err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                                   "a shortest path cannot start and end at the same node");
    pf_hint(run->cx.err, "add WHERE a <> b, or allow the empty path with *0..");
    return status;
}

static sluice_status accept_end(qy_run *run, qy_op *op, qy_ref node, bool *found)
{
    if (!op->into)
        run->frame[op->slot] = qy_node(node);
    *found = qy_is_element(run->frame[op->slot], node);
    return op->labels.count ? qy_graph_has_labels(run->graph, node, &op->labels, found, run->cx.err) : SLUICE_OK;
}

/* ---- all trails, depth first ----
 * s->values is the trail. s->hops is a stack of the hops not yet tried, and s->numbers has its height on arrival at
 * each node of the trail. s->value is the node just reached, or null. Lengths from s->skip to s->limit are returned. */

static void restart_trails(qy_run *run, const qy_op *op, qy_state *s)
{
    s->values.count = s->hops.count = s->numbers.count = 0;
    s->value = run->frame[op->from];
    s->flag = false; /* a trail has reached s->limit */
}

static sluice_status trails_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    s->skip = op->relationship->least;
    s->limit = op->type == &qy_op_trails ? op->relationship->most : s->skip;
    s->returned = 0;
    restart_trails(run, op, s);
    *keep = s->skip <= op->relationship->most;
    return *keep ? check_ends(run, op, keep) : SLUICE_OK;
}

static sluice_status arrive(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    qy_ref node = qy_ref_of(s->value);
    s->value = qy_null();
    PF_TRY(PF_ARRAY_PUSH(&s->numbers, run->cx.err, s->hops.count));
    if (s->values.count < s->limit)
        PF_TRY(qy_graph_expand(run->graph, node, &op->step, NULL, &s->hops, run->cx.err));
    else
        s->flag = true;
    if (s->values.count >= s->skip)
        PF_TRY(accept_end(run, op, node, found));
    return *found ? return_path(run, op, s) : SLUICE_OK;
}

static sluice_status trails_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    for (*found = false; !*found && (s->value.kind == QY_NODE || s->numbers.count);) {
        PF_TRY(qy_tick(run, 1 + s->values.count / 8));
        if (s->value.kind == QY_NODE) {
            PF_TRY(arrive(run, op, s, found));
        } else if (s->hops.count == s->numbers.items[s->numbers.count - 1]) {
            s->numbers.count--;
        } else {
            qy_hop hop = s->hops.items[--s->hops.count];
            bool passes;
            s->values.count = s->numbers.count - 1;
            PF_TRY(may_take(run, op, s, hop, &passes));
            for (size_t i = 0; passes && i < s->values.count; i++)
                passes = !qy_is_element(s->values.items[i], hop.relationship);
            if (passes) {
                PF_TRY(PF_ARRAY_PUSH(&s->values, run->cx.err, qy_relationship(hop.relationship)));
                s->value = qy_node(hop.node);
            }
        }
    }
    return SLUICE_OK;
}

const qy_op_type qy_op_trails = {"ExpandTrails", .row = trails_row, .step = trails_step};

/* The shortest trails that pass the operator's filters, by iterative deepening. */
static sluice_status shortest_trails_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    *found = false;
    if (s->returned && op->pattern->selector == QY_SHORTEST_PATH)
        return SLUICE_OK;
    for (;;) {
        PF_TRY(trails_step(run, op, s, found));
        if (*found || s->returned || !s->flag || s->limit == op->relationship->most)
            return SLUICE_OK;
        s->skip = ++s->limit;
        restart_trails(run, op, s);
    }
}

const qy_op_type qy_op_shortest_trails = {"ShortestTrails", .row = trails_row, .step = shortest_trails_step};

/* ---- the ends of trails, each once, breadth first ----
 * s->sets[0] has the nodes in order of distance, s->numbers their distances, and s->nodes the first relationship on the
 * way to each. s->next is the next to return and s->count the next to expand. The start ends a trail if the length may
 * be 0, or if it lies on a cycle; s->flag says that this is not known yet, s->value that it is still to be returned. */

static sluice_status reach_node(qy_run *run, qy_state *s, qy_ref node, size_t distance, qy_ref first, uint32_t *index)
{
    PF_TRY(qy_set_add(&s->sets[0], (qy_value[]){qy_node(node)}, index, run->cx.err));
    if (*index < s->numbers.count)
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_PUSH(&s->numbers, run->cx.err, distance));
    return PF_ARRAY_PUSH(&s->nodes, run->cx.err, first);
}

static sluice_status reach_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    uint32_t index;
    PF_TRY(check_ends(run, op, keep));
    s->sets[0] = (qy_set){.arena = &s->row, .width = 1};
    s->numbers.count = s->nodes.count = s->count = s->returned = 0;
    s->next = 1;
    s->flag = op->relationship->least > 0;
    s->value = s->flag ? qy_null() : run->frame[op->from];
    return *keep ? reach_node(run, s, qy_ref_of(run->frame[op->from]), 0, (qy_ref){0}, &index) : SLUICE_OK;
}

static sluice_status reach_further(qy_run *run, qy_op *op, qy_state *s)
{
    size_t from = s->count++, distance = s->numbers.items[from] + 1;
    s->hops.count = 0;
    PF_TRY(qy_graph_expand(run->graph, qy_ref_of(s->sets[0].tuples[from]), &op->step, NULL, &s->hops, run->cx.err));
    QY_EACH (hop, s->hops) {
        qy_ref first = from ? s->nodes.items[from] : hop->relationship;
        uint32_t to;
        PF_TRY(reach_node(run, s, hop->node, distance, first, &to));
        if (!s->flag || (to && op->step.direction != ST_BOTH))
            continue;
        /* Two ways that leave the start by different relationships and meet form a cycle. */
        bool differ = !qy_is_element(qy_relationship(first), to ? s->nodes.items[to] : hop->relationship);
        if ((differ || (!from && !to)) && distance + s->numbers.items[to] <= op->relationship->most) {
            s->flag = false;
            s->value = s->sets[0].tuples[0];
        }
    }
    *run->reads += s->hops.count;
    return qy_tick(run, 1 + s->hops.count);
}

static sluice_status reach_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    for (*found = false; !*found && !(op->into && s->returned);) {
        qy_value node = s->value;
        s->value = qy_null();
        if (node.kind == QY_NULL && s->next < s->numbers.count)
            node = s->sets[0].tuples[s->next++];
        if (node.kind == QY_NODE)
            PF_TRY(accept_end(run, op, qy_ref_of(node), found));
        else if (s->count < s->numbers.count && s->numbers.items[s->count] < op->relationship->most)
            PF_TRY(reach_further(run, op, s));
        else
            break;
    }
    return SLUICE_OK;
}

const qy_op_type qy_op_reach = {"ExpandReachable", .row = reach_row, .step = reach_step};

/* ---- shortest paths, breadth first from both ends ----
 * Each round extends the smaller frontier by one level. The first level that touches the other side holds the middle
 * node of every shortest path. */

#define NO_LINK UINT32_MAX

typedef struct parent_link {
    qy_ref relationship;
    uint32_t parent; /* a node one level nearer to this side's end */
    uint32_t next;   /* another link of the same node */
} parent_link;

typedef struct side {
    qy_step step;
    qy_set nodes;         /* in order of distance */
    qy_slots first_links; /* by node */
    PF_ARRAY(parent_link) links;
    uint32_t frontier, depth; /* the first node of the last level, and its distance */
    uint32_t *chosen;         /* the links of the current path, from the middle node outwards */
} side;

typedef struct search {
    pf_arena *arena;
    sluice_error *err;
    side sides[2];
    int last;         /* the side that was extended last */
    uint32_t middle;  /* in that side's frontier: the next node to try */
    uint32_t ends[2]; /* the current middle node, as each side numbers it */
    bool on_path;
} search;

static sluice_status visit(search *x, side *own, qy_hop hop, uint32_t parent, uint32_t level, bool all)
{
    qy_value node = qy_node(hop.node);
    uint32_t index;
    PF_TRY(qy_set_add(&own->nodes, &node, &index, x->err));
    if (index == own->first_links.count)
        PF_TRY(QY_PUSH(x, &own->first_links, NO_LINK));
    else if (!all || index < level)
        return SLUICE_OK;
    PF_TRY(QY_PUSH(x, &own->links, (parent_link){hop.relationship, parent, own->first_links.items[index]}));
    own->first_links.items[index] = (uint32_t)own->links.count - 1;
    return SLUICE_OK;
}

static sluice_status extend(qy_run *run, const qy_op *op, qy_state *s, bool *met)
{
    search *x = s->search;
    side *own = &x->sides[x->last], *other = &x->sides[!x->last];
    bool all = op->pattern->selector == QY_ALL_SHORTEST_PATHS;
    uint32_t level = own->nodes.count;
    for (uint32_t parent = own->frontier; parent < level && (all || !*met); parent++) {
        s->hops.count = 0;
        PF_TRY(qy_graph_expand(run->graph, qy_ref_of(own->nodes.tuples[parent]), &own->step, NULL, &s->hops, x->err));
        QY_EACH (hop, s->hops) {
            qy_value node = qy_node(hop->node);
            bool passes;
            PF_TRY(qy_tick(run, 1));
            PF_TRY(may_take(run, op, s, *hop, &passes));
            if (passes)
                PF_TRY(visit(x, own, *hop, parent, level, all));
            *met = *met || (passes && qy_set_find(&other->nodes, &node) != QY_ABSENT);
        }
    }
    x->middle = own->frontier = level;
    own->depth++;
    return SLUICE_OK;
}

static uint32_t frontier_size(const side *own)
{
    return own->nodes.count - own->frontier;
}

static sluice_status shortest_row(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    PF_TRY(check_ends(run, op, keep));
    if (!*keep || !(*keep = op->relationship->least <= op->relationship->most))
        return SLUICE_OK;
    search *x;
    PF_TRY(QY_NEW(&run->cx, x));
    *x = (search){.arena = &s->row, .err = run->cx.err};
    s->search = x;
    s->returned = 0;
    for (int i = 0; i < 2; i++) {
        side *own = &x->sides[i];
        *own = (side){.step = op->step, .nodes = {.arena = x->arena, .width = 1}};
        PF_TRY(visit(x, own, (qy_hop){.node = qy_ref_of(run->frame[i ? op->slot : op->from])}, 0, 0, false));
    }
    side *a = &x->sides[0], *b = &x->sides[1];
    if (op->step.direction != ST_BOTH)
        b->step.direction = op->step.direction == ST_OUT ? ST_IN : ST_OUT;
    *keep = qy_set_find(&a->nodes, b->nodes.tuples) != QY_ABSENT;
    while (!*keep && frontier_size(a) && frontier_size(b) && a->depth + b->depth < op->relationship->most) {
        x->last = frontier_size(b) < frontier_size(a);
        PF_TRY(extend(run, op, s, keep));
    }
    PF_TRY(PF_ARENA_NEW(x->arena, a->chosen, a->depth, x->err));
    return PF_ARENA_NEW(x->arena, b->chosen, b->depth, x->err);
}

/* Chooses the first link of each node, from position `at` outwards. */
static void choose_first(side *own, uint32_t middle, uint32_t at)
{
    for (; at < own->depth; at++)
        own->chosen[at] = own->first_links.items[at ? own->links.items[own->chosen[at - 1]].parent : middle];
}

/* Advances like an odometer. After the last choice it returns false and starts again. */
static bool choose_next(side *own, uint32_t middle)
{
    uint32_t at = own->depth;
    while (at > 0 && own->links.items[own->chosen[at - 1]].next == NO_LINK)
        at--;
    if (at > 0)
        own->chosen[at - 1] = own->links.items[own->chosen[at - 1]].next;
    choose_first(own, middle, at);
    return at > 0;
}

static sluice_status shortest_step(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    search *x = s->search;
    side *a = &x->sides[0], *b = &x->sides[1];
    const qy_set *last = &x->sides[x->last].nodes;
    *found = !x->on_path || op->pattern->selector == QY_ALL_SHORTEST_PATHS;
    if (!*found)
        return SLUICE_OK;
    x->on_path = x->on_path && (choose_next(a, x->ends[0]) || choose_next(b, x->ends[1]));
    while (!x->on_path && x->middle < last->count) {
        x->ends[x->last] = x->middle;
        x->ends[!x->last] = qy_set_find(&x->sides[!x->last].nodes, &last->tuples[x->middle++]);
        x->on_path = x->ends[!x->last] != QY_ABSENT;
        for (int i = 0; x->on_path && i < 2; i++)
            choose_first(&x->sides[i], x->ends[i], 0);
    }
    *found = x->on_path;
    s->values.count = 0;
    for (uint32_t i = 0; *found && i < a->depth + b->depth; i++) {
        const parent_link *l =
            i < a->depth ? &a->links.items[a->chosen[a->depth - 1 - i]] : &b->links.items[b->chosen[i - a->depth]];
        PF_TRY(PF_ARRAY_PUSH(&s->values, run->cx.err, qy_relationship(l->relationship)));
    }
    PF_TRY(qy_tick(run, s->values.count / 8));
    return *found ? return_path(run, op, s) : SLUICE_OK;
}

const qy_op_type qy_op_shortest = {"ShortestPaths", .row = shortest_row, .step = shortest_step};
