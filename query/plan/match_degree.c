/*
 * The degrees that the rows of a pattern meet (match.h).
 *
 * Rows do not arrive at the average node. The *met degree* is an average over the nodes that they are likely to reach:
 *
 *   - Rows that follow a relationship reach a hub as often as it has relationships of that type. So their nodes are those
 *     at one end of sampled relationships.
 *   - The nodes of a selective lookup by a constant are looked up.
 *   - Of other nodes nothing is known. A statement about few of them often concerns hubs, whereas many are average.
 *
 * A node of an earlier clause is judged by its *origin*, the pattern that has bound it.
 *
 * A sample costs more than a short statement, so most plans use plain averages (query/run/overrun.h). Like the samples of
 * conditions, it is read through a second graph, and depends only on the snapshot and the parameters.
 */
#include "query/graph/graph_statistics.h"
#include "query/plan/match.h"

#include <math.h>

#define MAX_DEGREES  1024   /* of one plan; its further patterns use averages, which bounds the time of planning */
#define HUB_DEGREE   100000 /* no list is counted further */
#define MOST_SCANNED 500000 /* nodes, for a lookup without an index */

typedef struct qy_origin {
    const element *node; /* NULL: no pattern has bound it */
    struct {
        const edge *items;
        size_t count;
    } edges;         /* of that pattern */
    bool is_sought;  /* by a selective lookup */
    qy_refs found;   /* by that lookup, if it is constant; at most QY_SAMPLE_ROWS */
    double distinct; /* a guess at the number of such nodes in a run */
} origin;

typedef struct end_nodes { /* at one end of the sampled relationships, with repeats, sorted */
    qy_ref items[2 * QY_SAMPLE_ROWS];
    size_t count;
} end_nodes;

typedef struct sampler {
    matcher *m;
    qy_graph *graph;
    const edge *sampled; /* whose nodes are in `ends`; may be NULL */
    end_nodes ends[2];
} sampler;

/* Under its own index, an edge has the degree that applies however the node was reached. */
double qy_match_degree(const matcher *m, const slot_set *bound, const edge *e, int side)
{
    if (!e->met[side])
        return e->degree[side];
    double degree = e->met[side][e - m->edges.items];
    QY_EACH (arrival, m->edges)
        if (has_slot(m, bound, arrival->self.slot))
            degree = fmax(degree, e->met[side][arrival - m->edges.items]);
    return degree > 0 ? degree : e->degree[side];
}

static bool is_single_hop(const edge *e)
{
    return !e->syntax->variable_length && !is_shortest(e);
}

static bool leads_to(const edge *e, uint32_t slot)
{
    return is_single_hop(e) && (e->ends[0]->slot == slot || e->ends[1]->slot == slot);
}

/* ---- samples ---- */

static int compare_nodes(const void *left, const void *right)
{
    const qy_ref *a = left, *b = right;
    if (a->table != b->table)
        return a->table - b->table;
    return (a->id > b->id) - (a->id < b->id);
}

static sluice_status sample_ends(qy_graph *graph, const edge *e, end_nodes ret_ends[2], sluice_error *err)
{
    qy_ref rows[QY_SAMPLE_ROWS];
    size_t count = 0;
    ret_ends[0].count = ret_ends[1].count = 0;
    PF_TRY(qy_graph_sample(graph, true, &e->self.names, rows, &count, err));
    for (size_t i = 0; i < count; i++) {
        qy_ref nodes[2];
        PF_TRY(qy_graph_endpoints(graph, rows[i], &nodes[0], &nodes[1], err));
        for (int left = 0; left < 2; left++) {
            bool matches = e->syntax->direction != (left == 0 ? ST_IN : ST_OUT);
            for (int side = 0; side < 2 && matches; side++)
                if (e->ends[side]->likely)
                    PF_TRY(qy_graph_has_labels(graph, nodes[left ^ side], e->ends[side]->likely, &matches, err));
            for (int side = 0; side < 2 && matches; side++)
                ret_ends[side].items[ret_ends[side].count++] = nodes[left ^ side];
        }
    }
    for (int side = 0; side < 2; side++)
        qsort(ret_ends[side].items, ret_ends[side].count, sizeof(qy_ref), compare_nodes);
    return SLUICE_OK;
}

/* Of the edge at this side. Sets *ret_degree to 0 if there are no nodes. */
static sluice_status average_degree(sampler *s, const qy_ref *nodes, size_t count, const edge *e, int side,
                                    double *ret_degree)
{
    const qy_step step = {e->self.names, e->ends[!side]->names, .direction = direction_from(e->syntax, side)};
    uint64_t degree = 0, total = 0;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || compare_nodes(&nodes[i - 1], &nodes[i]) != 0) {
            degree = 0;
            PF_TRY(qy_graph_add_degree(s->graph, nodes[i], &step, HUB_DEGREE, &degree, s->m->err));
        }
        total += degree;
    }
    *ret_degree = count ? fmax((double)total, 0.5) / (double)count : 0;
    return qy_spend(s->graph, count, s->m->err);
}

/* Of the edge at this side, for the rows that `arrival` leads there. That may be the edge itself. */
static sluice_status degree_after(sampler *s, const edge *arrival, const edge *e, int side, double *ret_degree)
{
    qy_plan *plan = s->m->p->plan;
    qy_met_degree met = {arrival->self.slot, e->self.slot, .side = side};
    plan->degrees_used++;
    QY_EACH (known, plan->degrees)
        if (known->arrival == met.arrival && known->relationship == met.relationship && known->side == side) {
            *ret_degree = known->degree;
            return SLUICE_OK;
        }
    if (s->sampled != arrival)
        PF_TRY(sample_ends(s->graph, arrival, s->ends, s->m->err));
    s->sampled = arrival;
    const end_nodes *nodes = &s->ends[arrival == e ? side : arrival->ends[1]->slot == e->ends[side]->slot];
    PF_TRY(average_degree(s, nodes->items, nodes->count, e, side, &met.degree));
    *ret_degree = met.degree;
    return PF_ARRAY_PUSH(&plan->degrees, s->m->err, met);
}

/* ---- origins ---- */

/* Looks its nodes up if that is cheap, and corrects the estimate of their number. */
static sluice_status try_lookup(sampler *s, const element *v, lookup *l, origin *o)
{
    matcher *m = s->m;
    const qy_value value = qy_plan_constant(m->p, l->value);
    qy_refs found = {0};
    if (l->subject->kind != QY_X_PROPERTY || l->in_list || !qy_has_kind(value, QY_IS(QY_STRING) | QY_IS(QY_INTEGER)) ||
        (l->path.by == QY_BY_SCAN && v->count > MOST_SCANNED))
        return SLUICE_OK;
    m->p->plan->has_guesses = true; /* another parameter may find other degrees */
    sluice_status status =
        qy_graph_find(s->graph, &v->names, &(qy_names){&l->subject->name, 1}, &value, &found, m->err);
    for (size_t i = 0; status == SLUICE_OK && i < found.count && i < QY_SAMPLE_ROWS; i++)
        status = QY_PUSH(m, &o->found, found.items[i]);
    if (found.count > 0) {
        l->rows = (double)found.count;
        l->source->share = l->rows / v->count;
    }
    PF_ARRAY_FREE(&found);
    return status;
}

static sluice_status record_origin(sampler *s, const element *v)
{
    const matcher *m = s->m;
    origin *o = &m->p->plan->origins[v->slot];
    *o = (origin){v, {m->edges.items, m->edges.count}, .distinct = v->terms.count ? sqrt(v->count) : v->count};
    QY_EACH (l, v->lookups) {
        if (l->rows > l->values * sqrt(v->count) || o->found.count > 0)
            continue;
        o->is_sought = true;
        o->distinct = l->values * (qy_expr_reads(l->value, 0, UINT32_MAX) ? m->p->rows : 1);
        PF_TRY(try_lookup(s, v, l, o));
    }
    return SLUICE_OK;
}

/* The degree that applies however this pattern reaches the node. It stays 0 if that is the average. */
static sluice_status degree_by_origin(sampler *s, const edge *e, int side, double *ret_degree)
{
    const uint32_t slot = e->ends[side]->slot;
    const origin *o = &s->m->p->plan->origins[slot];
    double degree = 0;
    if (o->found.count > 0)
        return average_degree(s, o->found.items, o->found.count, e, side, ret_degree);
    if (!o->is_sought && bit_of(s->m, slot))
        return SLUICE_OK;
    QY_EACH (arrival, o->edges)
        if (!o->is_sought && leads_to(arrival, slot)) {
            PF_TRY(degree_after(s, arrival, e, side, &degree));
            *ret_degree = fmax(*ret_degree, degree);
        }
    if (*ret_degree > 0)
        return SLUICE_OK;
    PF_TRY(degree_after(s, e, e, side, &degree));
    const double distinct = fmax(o->node ? o->distinct : s->m->p->rows, 1);
    *ret_degree = e->degree[side] + fmax(degree - e->degree[side], 0) / sqrt(distinct);
    return SLUICE_OK;
}

/* ---- repeated rows ---- */

/* Does a later move, condition or clause read this bound slot? */
static bool is_still_read(const matcher *m, const slot_set *bound, uint32_t slot)
{
    QY_EACH (e, m->edges)
        if (!has_slot(m, bound, e->self.slot) && leads_to(e, slot))
            return true;
    QY_EACH (c, m->conditions)
        if (has_slot(m, &c->needs, slot) && !includes(bound, &c->needs))
            return true;
    if (m->joined && m->joined->slot == slot)
        return true;
    return m->rest < m->end && m->p->ast->variables.items[slot].last_read >= (*m->rest)->time;
}

/* Rows that meet in hubs repeat each other. At most one remains for each combination of the nodes that are still read. */
double qy_match_unrepeated_rows(const matcher *m, const slot_set *bound, const move *step, double rows)
{
    if (!m->has_met_degrees || !m->consumer || step->kind != EXPAND)
        return rows;
    QY_EACH (pattern, m->patterns)
        if ((*pattern)->symbol)
            return rows;
    double combinations = m->input_rows;
    QY_EACH (e, m->edges) {
        const bool is_bound = has_slot(m, bound, e->self.slot);
        if (!is_single_hop(e) || (is_bound && is_still_read(m, bound, e->self.slot)))
            return rows;
        QY_EACH (later, m->edges)
            if (is_bound && !has_slot(m, bound, later->self.slot) && must_differ(later, e))
                combinations *= 2; /* a second row remains for the relationship that the first must avoid */
    }
    QY_EACH (v, m->vertices)
        if (bit_of(m, v->slot) && has_slot(m, bound, v->slot) && is_still_read(m, bound, v->slot)) {
            const size_t found = m->p->plan->origins[v->slot].found.count;
            combinations *= found > 0 && found < QY_SAMPLE_ROWS ? (double)found : v->count;
        }
    return fmin(rows, fmax(combinations, 1));
}

/* ---- a pattern ---- */

static sluice_status find_degrees(sampler *s)
{
    matcher *m = s->m;
    qy_plan *plan = m->p->plan;
    if (!plan->origins)
        PF_TRY(PF_ARENA_NEW(m->arena, plan->origins, m->p->ast->variables.count, m->err));
    QY_EACH (v, m->vertices)
        if (bit_of(m, v->slot) && !(m->prefilters && v->slot == m->joined->slot))
            PF_TRY(record_origin(s, v));
    QY_EACH (e, m->edges)
        for (int side = 0; side < 2 && is_single_hop(e); side++) {
            PF_TRY(PF_ARENA_NEW(m->arena, e->met[side], m->edges.count, m->err));
            PF_TRY(degree_by_origin(s, e, side, &e->met[side][e - m->edges.items]));
        }
    QY_EACH (arrival, m->edges)
        QY_EACH (e, m->edges)
            for (int side = 0; side < 2 && e != arrival && is_single_hop(e); side++) {
                const uint32_t slot = e->ends[side]->slot;
                if (leads_to(arrival, slot) && !plan->origins[slot].found.count)
                    PF_TRY(degree_after(s, arrival, e, side, &e->met[side][arrival - m->edges.items]));
            }
    return SLUICE_OK;
}

/* The places at which a match could start with few rows. */
static size_t count_starts(const matcher *m)
{
    size_t count = 0;
    QY_EACH (v, m->vertices)
        count += !bit_of(m, v->slot) || v->lookups.count || v->terms.count || v->join.inner;
    QY_EACH (e, m->edges)
        count += e->self.terms.count > 0;
    return count + (m->joined != NULL);
}

static void note_dependence(const matcher *m)
{
    qy_plan *plan = m->p->plan;
    const size_t starts = count_starts(m);
    const bool is_closed = m->edges.count > 1 && (starts > 1 || m->edges.count >= m->vertices.count);
    plan->has_closed_pattern |= is_closed;
    plan->depends_on_degrees |= is_closed || m->aggregation || (starts > 0 && starts + m->edges.count > 2);
}

sluice_status qy_match_study_degrees(matcher *m)
{
    qy_plan *plan = m->p->plan;
    const bool has_orders = m->edges.count > 0 && qy_match_is_searchable(m);
    if (has_orders) {
        qy_match_find_aggregation(m);
        note_dependence(m);
    }
    /* A lone node can be the origin for a later pattern. */
    if (!m->p->stored || plan->degrees_used >= MAX_DEGREES || (!has_orders && m->vertices.count > 1) ||
        m->edges.count > MAX_SEARCHED)
        return SLUICE_OK;
    m->has_met_degrees = true;
    m->input_rows = fmax(m->p->rows, 1);
    plan->degrees_used += m->vertices.count;
    sampler *s;
    PF_TRY(PF_NEW(s, 1, m->err));
    s->m = m;
    s->graph = m->p->stored;
    const sluice_status status = find_degrees(s);
    free(s);
    return status;
}
