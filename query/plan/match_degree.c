/*
 * The degrees that the rows of a pattern meet (match.h).
 *
 * Rows do not arrive at the average node. Those that follow a relationship reach a hub as often as it has relationships
 * of that type. So the *met degree* is an average over the nodes at one end of sampled relationships.
 *
 * A sample costs more than a short statement, so most plans use plain averages (query/run/overrun.h). Like the samples of
 * conditions, it is read through a second graph and depends only on the snapshot.
 */
#include "query/graph/graph_statistics.h"
#include "query/plan/match.h"

#include <math.h>

#define MAX_DEGREES 1024   /* of one plan; its further patterns use averages, which bounds the time of planning */
#define HUB_DEGREE  100000 /* no list is counted further */

typedef struct end_nodes { /* at one end of the sampled relationships, with repeats, sorted */
    qy_ref items[2 * QY_SAMPLE_ROWS];
    size_t count;
} end_nodes;

static bool is_single_hop(const edge *e)
{
    return !e->syntax->variable_length && !is_shortest(e);
}

/* Has an earlier clause bound the node, or does a lookup find only few? Then it is not a random node, and may be a hub. */
static bool is_singled_out(const matcher *m, const element *v)
{
    QY_EACH (l, v->lookups)
        if (l->rows <= sqrt(v->count))
            return true;
    return !bit_of(m, v->slot);
}

double qy_match_degree(const matcher *m, const slot_set *bound, const edge *e, int side)
{
    if (!e->met[side])
        return e->degree[side];
    double degree = 0;
    if (is_singled_out(m, e->ends[side]))
        degree = e->met[side][e - m->edges.items];
    QY_EACH (arrival, m->edges)
        if (has_slot(m, bound, arrival->self.slot))
            degree = fmax(degree, e->met[side][arrival - m->edges.items]);
    return degree > 0 ? degree : e->degree[side];
}

/* ---- sampling ---- */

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

/* Sets *ret_degree to 0 if there are no nodes. */
static sluice_status average_degree(qy_graph *graph, const end_nodes *nodes, const edge *e, int side,
                                    double *ret_degree, sluice_error *err)
{
    const qy_step step = {e->self.names, e->ends[!side]->names, .direction = direction_from(e->syntax, side)};
    uint64_t degree = 0, total = 0;
    for (size_t i = 0; i < nodes->count; i++) {
        if (i == 0 || compare_nodes(&nodes->items[i - 1], &nodes->items[i]) != 0) {
            degree = 0;
            PF_TRY(qy_graph_add_degree(graph, nodes->items[i], &step, HUB_DEGREE, &degree, err));
        }
        total += degree;
    }
    *ret_degree = nodes->count ? fmax((double)total, 0.5) / (double)nodes->count : 0;
    return qy_spend(graph, nodes->count, err);
}

typedef struct sampler {
    matcher *m;
    qy_graph *graph;     /* NULL until a degree is missing from the plan */
    const edge *sampled; /* whose nodes are in `ends` */
    end_nodes *ends;
} sampler;

/* Of the edge at this side, for the rows that `arrival` leads there. */
static sluice_status find_degree(sampler *s, const edge *arrival, const edge *e, int side, double *ret_degree)
{
    matcher *m = s->m;
    qy_met_degree met = {arrival->self.slot, e->self.slot, .side = side};
    QY_EACH (known, m->p->plan->degrees)
        if (known->arrival == met.arrival && known->relationship == met.relationship && known->side == side) {
            *ret_degree = known->degree;
            return SLUICE_OK;
        }
    if (!s->graph) {
        PF_TRY(PF_NEW(s->ends, 2, m->err));
        PF_TRY(qy_graph_open_stored(m->p->graph, &s->graph, m->err));
    }
    if (s->sampled != arrival)
        PF_TRY(sample_ends(s->graph, arrival, s->ends, m->err));
    s->sampled = arrival;
    const int end = arrival == e ? side : arrival->ends[1] == e->ends[side];
    PF_TRY(average_degree(s->graph, &s->ends[end], e, side, &met.degree, m->err));
    *ret_degree = met.degree;
    return PF_ARRAY_PUSH(&m->p->plan->degrees, m->err, met);
}

static bool has_end(const edge *e, const element *v)
{
    return e->ends[0] == v || e->ends[1] == v;
}

static sluice_status find_degrees(sampler *s)
{
    matcher *m = s->m;
    QY_EACH (e, m->edges)
        for (int side = 0; side < 2 && is_single_hop(e); side++)
            PF_TRY(PF_ARENA_NEW(m->arena, e->met[side], m->edges.count, m->err));
    QY_EACH (arrival, m->edges)
        QY_EACH (e, m->edges)
            for (int side = 0; side < 2 && is_single_hop(arrival) && is_single_hop(e); side++) {
                if (!has_end(arrival, e->ends[side]) || (arrival == e && !is_singled_out(m, e->ends[side])))
                    continue;
                m->p->plan->degrees_used++;
                PF_TRY(find_degree(s, arrival, e, side, &e->met[side][arrival - m->edges.items]));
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

sluice_status qy_match_study_degrees(matcher *m)
{
    qy_plan *plan = m->p->plan;
    if (!m->edges.count || !qy_match_is_searchable(m))
        return SLUICE_OK;
    const size_t starts = count_starts(m);
    const bool is_closed = m->edges.count > 1 && (starts > 1 || m->edges.count >= m->vertices.count);
    plan->has_closed_pattern |= is_closed;
    plan->depends_on_degrees |= is_closed || (starts > 0 && starts + m->edges.count > 2);
    m->has_met_degrees = plan->samples_degrees && plan->degrees_used < MAX_DEGREES;
    if (!m->has_met_degrees)
        return SLUICE_OK;
    sampler s = {.m = m};
    const sluice_status status = find_degrees(&s);
    qy_graph_close(s.graph);
    free(s.ends);
    return status;
}
