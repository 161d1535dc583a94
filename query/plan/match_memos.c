/*
 * The price of an expansion whose hubs a run will remember (query/run/memo_hops.c).
 *
 * Each hub is listed a few times. After that, a row costs a lookup and the hops that its entry has kept. Without this
 * discount, a pattern would avoid a hub even by a scan for each row.
 *
 * Before an aggregation, a row may cost only the lookup, if the rest of the pattern has a summary (query/vector/summary.h).
 * That favors the order which binds the grouping keys first. Another order would round a sum of floats differently, so a
 * statement that may have one gets no such discount.
 */
#include "platform/test_switch.h"
#include "query/plan/match.h"
#include "query/plan/stored_kinds.h"

#include <math.h>

#define HUB_DEGREE  64
#define LOOKUP_COST 8
#define ENTRY_COST  16 /* for each relationship of a hub, with the listings before it has an entry */

static bool reads_only_hop(const qy_expr *e, const edge *hop)
{
    QY_EACH (arg, e->args)
        if (!reads_only_hop(*arg, hop))
            return false;
    return e->kind != QY_X_VARIABLE || e->slot == hop->self.slot || e->slot == hop->ends[0]->slot ||
           e->slot == hop->ends[1]->slot;
}

/* Is it a condition on the hop alone, or an equality between the hop and an earlier value? */
static bool narrows_entry(const matcher *m, const slot_set *bound, const edge *hop, const qy_expr *e)
{
    for (size_t side = 0; side < 2 && e->kind == QY_X_BINARY && e->variant == QY_EQUAL; side++) {
        slot_set needs = {0};
        qy_match_needs(m, &needs, e->args.items[!side]);
        if (includes(bound, &needs) && reads_only_hop(e->args.items[side], hop))
            return true;
    }
    return reads_only_hop(e, hop);
}

/* ---- summaries ---- */

static qy_kinds find_kinds(const matcher *m, const qy_expr *e)
{
    const element *x = e->kind == QY_X_PROPERTY ? qy_match_subject(m, e) : NULL;
    const qy_kinds kinds = x ? qy_find_stored_kinds(m->p->graph, x->relationship, &e->name) : e->kinds;
    return kinds & ~QY_IS(QY_NULL);
}

/* Is its result the same for any order of the rows? An average adds floats, and 1 ties with 1.0. */
static bool ignores_order(const matcher *m, const qy_expr *aggregate)
{
    if (qy_expr_calls(aggregate, "count"))
        return true;
    if (qy_expr_calls(aggregate, "sum"))
        return !(find_kinds(m, aggregate->args.items[0]) & ~QY_IS(QY_INTEGER));
    const bool is_extreme = qy_expr_calls(aggregate, "min") || qy_expr_calls(aggregate, "max");
    return is_extreme && __builtin_popcountll(find_kinds(m, aggregate->args.items[0])) <= 1;
}

static unsigned count_read_elements(const matcher *m, const qy_expr *e)
{
    slot_set needs = {0};
    unsigned count = 0;
    qy_match_needs(m, &needs, e);
    for (size_t i = 0; i < QY_MAX_PATTERN / 64; i++)
        count += (unsigned)__builtin_popcountll(needs.words[i]);
    return count;
}

void qy_match_find_aggregation(matcher *m)
{
    if (m->edges.count < 2 || m->rest == m->end || m->p->writing || pf_test_without("keys_first"))
        return;
    const qy_clause *clause = *m->rest;
    bool only_counts = true; /* which weights do in any order */
    QY_EACH (c, m->conditions)
        only_counts &= c->planned;
    QY_EACH (aggregate, clause->aggregates) {
        const qy_expr *e = aggregate->expr;
        const bool counts = qy_expr_calls(e, "count");
        /* One that reads several elements is likely to lie on both sides of the hub, where no summary helps. */
        if (e->variant || !ignores_order(m, e) || count_read_elements(m, e) > 1)
            return;
        only_counts &= counts && (!e->args.count || e->args.items[0]->kind == QY_X_VARIABLE);
    }
    if (clause->aggregates.count && !only_counts)
        m->aggregation = clause;
}

static bool reads_only(const matcher *m, const slot_set *set, const qy_expr *e)
{
    slot_set needs = {0};
    qy_match_needs(m, &needs, e);
    return includes(set, &needs);
}

/* Does the rest of the pattern depend only on the node at which the step starts, apart from exclusions? */
static bool has_summary(const matcher *m, const slot_set *bound, const move *step)
{
    slot_set far;
    for (size_t i = 0; i < QY_MAX_PATTERN / 64; i++)
        far.words[i] = ~bound->words[i];
    add_slot(m, &far, step->edge->ends[step->side]->slot);
    QY_EACH (key, m->aggregation->keys)
        if (!reads_only(m, bound, key->expr))
            return false;
    QY_EACH (aggregate, m->aggregation->aggregates)
        if (!reads_only(m, bound, aggregate->expr) && !reads_only(m, &far, aggregate->expr))
            return false;
    QY_EACH (e, m->edges) {
        const bool is_far = has_slot(m, &far, e->ends[0]->slot) && has_slot(m, &far, e->ends[1]->slot);
        if (!has_slot(m, bound, e->self.slot) && (!is_far || e->syntax->variable_length || is_shortest(e)))
            return false;
    }
    QY_EACH (c, m->conditions) {
        const bool may_exclude = c->expr->kind == QY_X_BINARY && c->expr->variant == QY_NOT_EQUAL;
        if (!includes(bound, &c->needs) && !includes(&far, &c->needs) && !may_exclude)
            return false;
    }
    return true;
}

/* ---- the discount ---- */

move qy_match_discount_hubs(const matcher *m, const slot_set *bound, move step)
{
    const double entry_work = LOOKUP_COST + ENTRY_COST * step.edge->self.count / fmax(m->p->rows, 1);
    if (!step.edge->met[step.side] || step.found < HUB_DEGREE || entry_work > step.work || m->p->writing)
        return step;
    if (m->aggregation && has_summary(m, bound, &step)) {
        step.summarized = 1 - entry_work / step.work;
        step.work = entry_work;
        return step;
    }
    const slot_set after = qy_match_after(m, *bound, &step);
    double share = 1;
    QY_EACH (c, m->conditions)
        if (!c->planned && includes(&after, &c->needs) && !includes(bound, &c->needs) &&
            !(c->expr->flags & (QY_HAS_RANDOM | QY_HAS_SUBQUERY)) && narrows_entry(m, bound, step.edge, c->expr))
            share *= c->share;
    step.work = fmin(step.work, entry_work + step.work * share);
    return step;
}
