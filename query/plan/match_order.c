/*
 * The order in which a pattern is matched (match.h).
 *
 * A key matches one row, so nodes with a known key come first. Each possible next move is then tried, followed always by
 * the move that leaves the fewest rows, and the cheapest sequence wins. With sampled degrees that search is repeated for
 * each move, and tries all orders of the last few expansions. The unit of cost is one row through one operator.
 */
#include "platform/test_switch.h"
#include "query/graph/graph_statistics.h"
#include "query/plan/match.h"

#include <math.h>

#define START_COST    2
#define COLUMN_COST   0.05  /* of testing one value of a column */
#define ENDPOINT_COST 4     /* of finding both nodes of a relationship */
#define HASH_COST     4     /* of entering a row into a hash table */
#define PROBE_COST    0.125 /* of passing over a relationship that leads to another node than the bound one */
#define FILTER_COST   0.3   /* of entering a neighbor into a filter */
#define FEW_EDGES     6     /* of which all orders are compared */
#define RARE_TYPE     16    /* nodes for each relationship */
#define FEW_ROWS      1000  /* for which it pays to compare degrees */

slot_set qy_match_after(const matcher *m, slot_set bound, const move *step)
{
    add_slot(m, &bound, step->to->slot);
    if (step->edge) {
        for (size_t i = 0; step->edge->pattern->quota && i < step->edge->pattern->elements.count; i++)
            add_element(m, &bound, &step->edge->pattern->elements.items[i]);
        add_element(m, &bound, step->edge->syntax);
        add_slot(m, &bound, step->edge->ends[0]->slot);
        add_slot(m, &bound, step->edge->ends[1]->slot);
    }
    return bound;
}

/* `rows`: that the move would return without any condition. */
static move estimate(const matcher *m, const slot_set *bound, move step, double rows)
{
    const condition *joined = step.kind == SEMI_JOIN ? step.to->join.source : NULL; /* needs no test */
    const slot_set after = qy_match_after(m, *bound, &step);
    const element *elements[] = {step.edge ? &step.edge->self : step.to, step.edge ? step.edge->ends[0] : NULL,
                                 step.edge ? step.edge->ends[1] : NULL};
    for (size_t i = 0; i < 3; i++)
        if (elements[i] && !has_slot(m, bound, elements[i]->slot))
            rows *= elements[i]->correlation;
    for (int costly = 0; costly < 2; costly++)
        QY_EACH (c, m->conditions)
            if (!c->planned && costly == !!(c->expr->flags & QY_HAS_SUBQUERY) && includes(&after, &c->needs) &&
                !includes(bound, &c->needs)) {
                if (c != joined)
                    step.work += c->work * fmin(rows, step.found);
                rows *= c->share;
            }
    step.kept = fmin(step.kind == EXPAND ? rows : fmax(rows, 1), step.found);
    return step;
}

/* ---- anchors ---- */

static move scan(const matcher *m, const slot_set *bound, element *x)
{
    qy_predicate all = {.kind = QY_PREDICATE_ALL}, **last = &all.first;
    uint64_t usable = 0;
    double rows = x->count;
    bool measured = true;
    QY_EACH (t, x->terms)
        if (qy_plan_tick(m->p) == SLUICE_OK && includes(bound, &t->needs)) {
            usable |= (uint64_t)1 << (t - x->terms.items);
            rows *= t == x->terms.items || t[-1].source != t->source ? t->source->share : 1;
            measured &= t->source->measured;
            *last = t->predicate;
            last = &t->predicate->next;
        }
    *last = NULL;
    if (!usable || m->p->stopped != SLUICE_OK)
        return (move){SCAN, x, .work = x->count, .found = x->count};
    if (usable != x->priced)
        m->p->stopped = qy_graph_access(m->p->graph, &(qy_selection){x->relationship, &x->names, .predicate = &all},
                                        &x->path, m->err);
    x->priced = usable;
    rows = fmax(fmin(rows * x->correlation, measured ? x->count : x->path.rows), 1);
    /* The number of input rows is a rough guess, so a scan for each of them gets no discount. */
    const double tests = x->path.by != QY_BY_SCAN ? 0 : x->count * (m->p->rows <= 1 ? COLUMN_COST : 1);
    return (move){SCAN, x, .path = x->path, .work = rows + tests, .found = rows};
}

static void offer_seek(const matcher *m, move step, move *best)
{
    qy_name keys[QY_MAX_KEYS];
    const lookup *last = step.lookups[step.lookup_count - 1];
    step.found = step.to->count;
    for (size_t i = 0; i < step.lookup_count; i++) {
        const lookup *l = step.lookups[i];
        keys[i] = l->subject->name;
        step.found = fmin(step.found, l->rows * (l == last ? 1 : last->values));
        step.path = l->path.by > step.path.by ? l->path : step.path;
    }
    if (step.lookup_count > 1 && !step.to->relationship &&
        qy_graph_is_indexed(m->p->graph, &step.to->names, &(qy_names){keys, step.lookup_count})) {
        step.path = (qy_access_path){.by = QY_BY_KEY};
        step.found = last->values;
    }
    step.work = step.found;
    if (step.path.by == QY_BY_SCAN)
        step.setup = step.to->count * (m->p->rows * last->values <= 1 ? 1 : HASH_COST);
    if (!best->kind || step.work + step.setup < best->work + best->setup)
        *best = step;
}

static bool is_by_id(const lookup *l)
{
    return l->subject->kind == QY_X_FUNCTION && !pf_test_without("edge_seek");
}

/* A seek uses all equalities on properties and at most one list, which comes last; or else one other lookup. */
static move seek(const matcher *m, const slot_set *bound, element *x)
{
    move best = {0}, equalities = {SEEK, .to = x};
    QY_EACH (l, x->lookups) {
        bool usable = l->subject->kind == QY_X_PROPERTY && !l->in_list && includes(bound, &l->needs);
        for (size_t i = 0; i < equalities.lookup_count; i++)
            usable = usable && !qy_name_equal(&equalities.lookups[i]->subject->name, &l->subject->name);
        if (usable && equalities.lookup_count < QY_MAX_KEYS - 1)
            equalities.lookups[equalities.lookup_count++] = l;
    }
    if (equalities.lookup_count)
        offer_seek(m, equalities, &best);
    QY_EACH (l, x->lookups) {
        bool property = l->subject->kind == QY_X_PROPERTY;
        move step = property ? equalities : (move){SEEK, .to = x};
        step.lookups[step.lookup_count++] = l;
        if ((x->relationship ? is_by_id(l) : l->in_list || !property) && includes(bound, &l->needs))
            offer_seek(m, step, &best);
    }
    return best;
}

static move anchor(const matcher *m, const slot_set *bound, element *x)
{
    move sought = seek(m, bound, x);
    if (sought.path.by == QY_BY_KEY && (!x->relationship || is_by_id(sought.lookups[0])))
        return sought;
    const move scanned = scan(m, bound, x);
    bool constant = is_constant(&sought), measured = true;
    for (size_t i = 0; i < sought.lookup_count; i++)
        measured &= sought.lookups[i]->source->measured;
    if (!sought.kind || (x->relationship && (constant || scanned.path.by >= QY_BY_VALUE)))
        return scanned;
    if (m->p->rows > 1 || m->p->clause->kind == QY_C_MERGE || !constant)
        return sought;
    if ((sought.setup > 0 && scanned.path.by != QY_BY_SCAN) || (measured && sought.found > COMMON_SHARE * x->count))
        return scanned;
    sought.setup = fmin(sought.setup, scanned.work);
    return sought;
}

static move join_node(const matcher *m, const slot_set *bound, element *v)
{
    if (!v->join.inner || has_slot(m, bound, v->slot))
        return (move){0};
    const move step = {SEMI_JOIN, v, .work = v->join.cost, .found = v->join.rows};
    const slot_set after = qy_match_after(m, *bound, &step);
    return includes(&after, &v->join.source->needs) ? estimate(m, bound, step, v->count) : (move){0};
}

static move anchor_node(const matcher *m, const slot_set *bound, element *v)
{
    if (has_slot(m, bound, v->slot) || qy_plan_tick(m->p) != SLUICE_OK)
        return (move){0};
    const move best = estimate(m, bound, anchor(m, bound, v), v->count);
    if (!v->join.inner || best.path.by == QY_BY_KEY || (best.kind == SEEK && best.work < v->join.cost))
        return best;
    const move join = join_node(m, bound, v);
    return join.kind && join.work < best.work ? join : best;
}

/* Without such a reason, expansions find relationships faster. */
static bool may_anchor(const matcher *m, const edge *e)
{
    QY_EACH (l, e->self.lookups)
        if (is_by_id(l))
            return true;
    bool is_rare = m->p->rows <= 1 && !e->syntax->variable_length && !pf_test_without("label_choice");
    for (int side = 0; side < 2; side++)
        is_rare = is_rare && !e->ends[side]->lookups.count && e->self.count * RARE_TYPE < e->ends[side]->count;
    return is_rare || e->self.terms.count || m->ordered == &e->self;
}

static move anchor_edge(const matcher *m, const slot_set *bound, edge *e)
{
    if (!may_anchor(m, e) || has_slot(m, bound, e->ends[0]->slot) || has_slot(m, bound, e->ends[1]->slot) ||
        e->ends[0] == e->ends[1])
        return (move){0};
    move step = anchor(m, bound, &e->self);
    step.edge = e;
    step.found *= e->syntax->direction == ST_BOTH ? 2 : 1;
    step.work += step.path.by == QY_BY_SCAN ? ENDPOINT_COST * step.found : 0;
    return estimate(m, bound, step, e->ends[0]->count * e->degree[0]);
}

/* ---- expansions ---- */

/* Of finding the relationships between two nodes, from the one that has fewer. */
static double price_probe(double degree, double far_degree)
{
    return 1 + PROBE_COST * fmin(degree, far_degree);
}

static move expansion(const matcher *m, const slot_set *bound, edge *e, int side)
{
    if (has_slot(m, bound, e->self.slot) || !has_slot(m, bound, e->ends[side]->slot) || is_shortest(e))
        return (move){0};
    const double degree = qy_match_degree(m, bound, e, side);
    move step = {EXPAND, e->ends[!side], e, side, .work = degree, .found = degree};
    const double far_degree = qy_match_degree(m, bound, e, !side);
    const double rows = degree * (far_degree / e->degree[!side]); /* a far node gets its share by its own degree */
    if (!has_slot(m, bound, step.to->slot))
        return qy_match_discount_hubs(m, bound, estimate(m, bound, step, rows));
    step.found = fmin(rows / step.to->count, 0.9);
    if (e->met[side]) { /* hubs may have many relationships between them */
        step.found = fmin(rows / step.to->count, fmin(degree, far_degree));
        step.work = price_probe(degree, far_degree) + step.found;
    }
    return estimate(m, bound, step, step.found);
}

static double search_work(const edge *e, int side)
{
    return e->syntax->most > e->syntax->least + PRICED_HOPS ? e->self.count : fmin(e->degree[side], e->self.count);
}

/* A search from both ends visits about the square root of what one from a single end does. A route is followed from one. */
static move shortest_between(edge *e)
{
    const double work = needs_route(e) ? search_work(e, 0) / 2 : 4 * sqrt(fmin(e->degree[0], e->self.count));
    return (move){EXPAND, e->ends[1], e, .work = work, .found = 1, .kept = 1};
}

/* One search for all ends, if it completes the pattern and costs less than a search for each node that `far` finds. */
static move shortest_to_all(const matcher *m, const slot_set *bound, edge *e, const move *far)
{
    const int side = far->to == e->ends[0];
    bool possible =
        far->to == e->ends[!side] && e->ends[0] != e->ends[1] && (e->syntax->least <= 1 || e->pattern->quota);
    const slot_set ends = qy_match_after(m, *bound, far);
    QY_EACH (v, m->vertices)
        possible = possible && (v == far->to || has_slot(m, bound, v->slot));
    QY_EACH (other, m->edges)
        possible = possible && (other == e || has_slot(m, bound, other->self.slot));
    QY_EACH (c, m->conditions)
        possible = possible && (e->pattern->quota ? !has_slot(m, &c->needs, far->to->slot) || includes(&ends, &c->needs)
                                                  : qy_match_path_test(m, bound, e, c) != ON_WHOLE_PATH);
    const double work = search_work(e, side);
    if (!possible || work > far->work + far->kept * (START_COST + shortest_between(e).work) ||
        pf_test_without("breadth_first"))
        return *far;
    const double found = fmin(work, far->to->count);
    return estimate(m, bound, (move){EXPAND, far->to, e, side, .work = work, .found = found}, found);
}

/* ---- sequences of moves ---- */

static void prefer(move *best, move other)
{
    if (other.kind && (!best->kind || other.kept < best->kept || (other.kept == best->kept && other.work < best->work)))
        *best = other;
}

static move key_seek(const matcher *m, const slot_set *bound)
{
    QY_EACH (v, m->vertices) {
        if (!v->lookups.count || has_slot(m, bound, v->slot))
            continue;
        const move step = seek(m, bound, v);
        if (step.path.by == QY_BY_KEY && step.found <= 1)
            return estimate(m, bound, step, v->count);
    }
    return (move){0};
}

static move anchor_or_search(const matcher *m, const slot_set *bound, element *v)
{
    const move step = anchor_node(m, bound, v);
    QY_EACH (e, m->edges)
        if (step.kind && is_shortest(e))
            return shortest_to_all(m, bound, e, &step);
    return step;
}

/* Shortest paths come last, when all that their conditions read is bound. */
static move greedy_move(const matcher *m, const slot_set *bound)
{
    move best = {0};
    QY_EACH (e, m->edges)
        for (int side = 0; side < 2; side++)
            prefer(&best, expansion(m, bound, e, side));
    if (best.kind)
        return best;
    QY_EACH (v, m->vertices)
        prefer(&best, anchor_or_search(m, bound, v));
    QY_EACH (e, m->edges)
        prefer(&best, anchor_edge(m, bound, e));
    QY_EACH (e, m->edges)
        if (!best.kind && !has_slot(m, bound, e->self.slot))
            best = shortest_between(e);
    return best;
}

/* `runs`: the rows that are not dropped as repeats. */
static double price_move(const move *step, double rows, double runs)
{
    return step->setup + runs * (START_COST + step->work) + (rows - runs) * START_COST;
}

double qy_match_cost(const matcher *m, slot_set bound, move first, bool searched, double *ret_rows)
{
    const double input = m->p->rows;
    double cost = 0;
    m->p->rows = fmax(input, 1);
    for (move step = first; step.kind; step = qy_match_next(m, &bound, &searched)) {
        const double runs = qy_match_unrepeated_rows(m, &bound, &step, m->p->rows);
        cost += price_move(&step, m->p->rows, runs);
        m->p->rows = fmin(runs * step.kept * (1 - step.summarized), QY_MAX_ESTIMATE);
        bound = qy_match_after(m, bound, &step);
    }
    if (ret_rows)
        *ret_rows = m->p->rows;
    m->p->rows = input;
    return cost;
}

/* Of an expansion between bound nodes that follows `step`. The end that was bound earlier stays the same for all rows of the
 * step, or of all steps since its own, so a pipeline can list its relationships once for all of them. */
static void share_probes(const matcher *m, const slot_set *bound, const move *step, move *next)
{
    const edge *e = next->edge;
    const int steady = e->ends[0] == step->to;
    if (!e->met[steady] || e->ends[!steady] != step->to || !has_slot(m, bound, e->ends[steady]->slot))
        return;
    const double degree = qy_match_degree(m, bound, e, steady);
    const double alone = price_probe(degree, qy_match_degree(m, bound, e, !steady));
    double probes = fmax(step->kept, 1); /* for each listing */
    if (e->ends[steady]->bound_rows > 0)
        probes = fmax(probes, m->p->rows / e->ends[steady]->bound_rows);
    next->work -= fmax(alone - FILTER_COST * degree / probes, 0);
}

/* The cost of the step and the best order of the further expansions and correlated joins, or `limit` if that is less. */
static double least_cost(const matcher *m, const slot_set *bound, const move *step, double limit)
{
    const double input = m->p->rows, runs = qy_match_unrepeated_rows(m, bound, step, fmax(input, 1));
    const double cost = price_move(step, fmax(input, 1), runs);
    if (cost >= limit)
        return limit;
    const slot_set after = qy_match_after(m, *bound, step);
    double rest = limit - cost;
    bool expands = false;
    m->p->rows = fmin(runs * step->kept * (1 - step->summarized), QY_MAX_ESTIMATE);
    QY_EACH (e, m->edges)
        for (int side = 0; side < 2; side++) {
            move next = expansion(m, &after, e, side);
            expands |= next.kind != NO_MOVE;
            const bool is_between = next.kind && has_slot(m, &after, next.to->slot);
            if (!next.kind || (is_between && side == 1)) /* that is the same move as from the other side */
                continue;
            if (is_between)
                share_probes(m, &after, step, &next);
            rest = least_cost(m, &after, &next, rest);
        }
    QY_EACH (v, m->vertices) {
        const move next = expands && v->join.is_correlated ? join_node(m, &after, v) : (move){0};
        if (next.kind)
            rest = least_cost(m, &after, &next, rest);
    }
    if (!expands)
        rest = fmin(rest, qy_match_cost(m, after, greedy_move(m, &after), true, NULL));
    m->p->rows = input;
    return cost + rest;
}

static size_t count_unbound_edges(const matcher *m, const slot_set *bound)
{
    size_t count = 0;
    QY_EACH (e, m->edges)
        count += !has_slot(m, bound, e->self.slot);
    size_t joined = 0; /* a join counts as an edge between two of these */
    QY_EACH (v, m->vertices)
        joined += v->join.is_correlated && !has_slot(m, bound, v->slot);
    count += joined / 2;
    return count;
}

static void try_first(const matcher *m, const slot_set *bound, move first, move *best, double *least)
{
    if (!first.kind)
        return;
    double rows = 0, cost = qy_match_cost(m, *bound, first, true, &rows);
    if (m->has_met_degrees && count_unbound_edges(m, bound) <= FEW_EDGES)
        cost = least_cost(m, bound, &first, cost);
    cost = qy_match_ordered_cost(m, &first, cost, rows);
    if (!best->kind || cost < *least) {
        *best = first;
        *least = cost;
    }
}

bool qy_match_is_searchable(const matcher *m)
{
    return m->vertices.count > 1 && m->vertices.count + m->edges.count + m->conditions.count / 8 <= MAX_SEARCHED;
}

move qy_match_next(const matcher *m, const slot_set *bound, bool *searched)
{
    move best = key_seek(m, bound);
    double least = 0;
    if (!best.kind && !*searched && qy_match_is_searchable(m)) {
        *searched = true;
        QY_EACH (e, m->edges)
            for (int side = 0; side < 2; side++)
                try_first(m, bound, expansion(m, bound, e, side), &best, &least);
        QY_EACH (v, m->vertices)
            try_first(m, bound, anchor_or_search(m, bound, v), &best, &least);
        QY_EACH (e, m->edges)
            try_first(m, bound, anchor_edge(m, bound, e), &best, &least);
    }
    return best.kind ? best : greedy_move(m, bound);
}

static bool leaves_anchor(const matcher *m, const slot_set *bound, const move *step)
{
    return step->kind == EXPAND && !step->edge->syntax->variable_length && !step->edge->ends[step->side]->expanded &&
           !has_slot(m, bound, step->to->slot);
}

static bool can_plan_twice(const matcher *m)
{
    return m->p->plan->op_count <= QY_MAX_OPERATORS / 8 && qy_match_is_searchable(m);
}

/* Can the rest of the pattern be planned twice, and is a choice cheap beside its rows? */
static bool may_choose(const matcher *m, const slot_set *bound)
{
    if (m->p->rows > FEW_ROWS || !can_plan_twice(m))
        return false;
    QY_EACH (v, m->vertices)
        if (v->join.inner && !v->join.is_correlated && !has_slot(m, bound, v->slot)) /* see add_choice */
            return false;
    return true;
}

/* The nodes that this one leads to, through unbound ones. */
static slot_set reach_from(const matcher *m, const slot_set *bound, const element *v)
{
    slot_set reached = {0};
    add_slot(m, &reached, v->slot);
    for (size_t round = 0; round < m->edges.count; round++)
        QY_EACH (e, m->edges)
            for (int side = 0; side < 2; side++)
                if (!has_slot(m, bound, e->ends[side]->slot) && has_slot(m, &reached, e->ends[side]->slot))
                    add_slot(m, &reached, e->ends[!side]->slot);
    return reached;
}

/* The best expansion from an anchor, other than `excluded`, into the part of the pattern that has this unbound node. */
static move expansion_towards(const matcher *m, const slot_set *bound, const element *v, const element *excluded)
{
    const slot_set reached = reach_from(m, bound, v);
    move best = {0};
    QY_EACH (e, m->edges)
        for (int side = 0; side < 2; side++) {
            const move other = expansion(m, bound, e, side);
            if (leaves_anchor(m, bound, &other) && has_slot(m, &reached, other.to->slot) && e->ends[side] != excluded)
                prefer(&best, other);
        }
    return best;
}

move qy_match_alternative(const matcher *m, const slot_set *bound, const move *step)
{
    if (!leaves_anchor(m, bound, step) || !may_choose(m, bound) || pf_test_without("actual_degrees"))
        return (move){0};
    return expansion_towards(m, bound, step->to, step->edge->ends[step->side]);
}

static bool seeks_list(const move *step)
{
    return step->kind == SEEK && !step->edge && step->lookups[step->lookup_count - 1]->in_list &&
           step->path.by >= QY_BY_VALUE && step->found > 1;
}

/* The seek for a list of keys in the part of the pattern that the expansion enters. */
static move list_ahead(const matcher *m, const slot_set *bound, const move *forward)
{
    const slot_set reached = reach_from(m, bound, forward->to);
    move best = {0};
    QY_EACH (v, m->vertices) {
        const move step =
            has_slot(m, bound, v->slot) || !has_slot(m, &reached, v->slot) ? ((move){0}) : seek(m, bound, v);
        if (seeks_list(&step) && step.path.by == QY_BY_KEY)
            prefer(&best, estimate(m, bound, step, v->count));
    }
    return best;
}

/* A MERGE may add a node with the sought value for each of its rows, which no estimate includes. Without nodes, any
 * property passes for a key. */
static bool may_outgrow_estimate(const matcher *m, const move *step)
{
    if (m->p->clause->kind != QY_C_MERGE || m->p->rows <= 1 || step->kind != SEEK || step->edge || !m->edges.count)
        return false;
    return step->path.by != QY_BY_KEY || !qy_graph_most_elements(m->p->graph, false, &step->to->names);
}

bool qy_match_start_choice(const matcher *m, const slot_set *bound, const move *step, start_choice *ret_choice)
{
    if (may_outgrow_estimate(m, step) && can_plan_twice(m) && !pf_test_without("growing_seeks")) {
        *ret_choice = (start_choice){expansion_towards(m, bound, step->to, NULL), {*step}, .bias = 1};
        return ret_choice->forward.kind != NO_MOVE;
    }
    const bool is_forward = leaves_anchor(m, bound, step);
    if ((!is_forward && !seeks_list(step)) || !may_choose(m, bound) || pf_test_without("list_length"))
        return false;
    const move forward = is_forward ? *step : expansion_towards(m, bound, step->to, NULL);
    const move sought = is_forward ? list_ahead(m, bound, step) : *step;
    if (!forward.kind || !sought.kind)
        return false;
    const slot_set after = qy_match_after(m, *bound, &sought);
    const double input = m->p->rows, runs = fmax(input, 1);
    move back = {0};
    QY_EACH (e, m->edges)
        for (int side = 0; side < 2; side++)
            if (e->ends[side] == sought.to)
                prefer(&back, expansion(m, &after, e, side));
    if (!back.kind || back.edge->syntax->variable_length)
        return false;
    const double forward_cost = qy_match_cost(m, *bound, forward, true, NULL) / fmax(forward.found, 1);
    m->p->rows = runs * sought.kept;
    const double backward_cost = (runs * START_COST * sought.work + qy_match_cost(m, after, back, true, NULL)) /
                                 (sought.found * (has_slot(m, &after, back.to->slot) ? 1 : 1 + back.found));
    m->p->rows = input;
    *ret_choice = (start_choice){forward, {sought, back}, forward_cost / backward_cost};
    return true;
}
