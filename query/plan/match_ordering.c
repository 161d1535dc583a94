/*
 * Patterns of which only the first rows in the order of a property matter (qy_ordering).
 *
 * That is so before ORDER BY with LIMIT, and before min() and max(). The clauses in between must treat each row by itself,
 * so that the rows which follow from one element reach the Sort or the Aggregate before those of the next.
 */
#include "platform/test_switch.h"
#include "query/graph/graph_intervals.h"
#include "query/plan/match.h"

#include <math.h>

#define LOOKAHEAD     16  /* clauses */
#define UNKNOWN_LIMIT 50  /* assumed for one that is computed */
#define CAUTION       4   /* the matches may be rarer among the first elements than among all */
#define INTERVAL_COST 200 /* of finding an interval */
#define FEW_INTERVALS 3   /* if each may cost a search of another index, or a pass over a column */

static bool keeps_rows_apart(const qy_clause *clause)
{
    if (clause->kind == QY_C_UNWIND)
        return !clause->delimiter && !(clause->items.items[0].expr->flags & QY_HAS_RANDOM);
    return clause->kind == QY_C_MATCH ? !qy_match_is_random(clause) : qy_match_is_plain_projection(clause);
}

/* The expression, of that clause, as a property of one of the pattern's variables; or NULL. */
static qy_expr *as_property(const matcher *m, qy_clause *const *clause, qy_expr *e)
{
    e = qy_match_early_operand(m, clause, e);
    return e && e->kind == QY_X_PROPERTY && e->args.items[0]->kind == QY_X_VARIABLE ? e : NULL;
}

static qy_expr *study_extremes(const matcher *m, qy_clause *const *clause, qy_ordering *ordering)
{
    qy_expr *key = NULL;
    QY_EACH (aggregate, (*clause)->aggregates) {
        const qy_expr *e = aggregate->expr;
        const bool is_max = qy_expr_calls(e, "max");
        qy_expr *own = is_max || qy_expr_calls(e, "min") ? as_property(m, clause, e->args.items[0]) : NULL;
        if (!own || (key && (!is_variable(own->args.items[0], key->args.items[0]->slot) ||
                             !qy_name_equal(&own->name, &key->name))))
            return NULL;
        key = own;
        *(is_max ? &ordering->descends : &ordering->ascends) = true;
    }
    ordering->skips_nulls = true;
    return key;
}

/* The LIMIT may be that of the next clause, if this one and that one drop no other rows. */
static qy_expr *study_sort(const matcher *m, qy_clause *const *each, qy_ordering *ordering)
{
    const qy_clause *clause = *each, *next = each + 1 < m->end ? each[1] : NULL;
    if (clause->limit)
        ordering->limited_by = clause;
    else if (next && next->limit && !clause->skip && !clause->where && !next->order.count && !next->distinct &&
             !next->aggregates.count)
        ordering->limited_by = next;
    QY_EACH (key, clause->order)
        if (key->expr->flags & QY_HAS_RANDOM)
            return NULL;
    if (!ordering->limited_by || !clause->order.count)
        return NULL;
    *(clause->order.items[0].descending ? &ordering->descends : &ordering->ascends) = true;
    return as_property(m, each, clause->order.items[0].expr);
}

static bool requires_value(const matcher *m, const qy_expr *key)
{
    QY_EACH (c, m->conditions) {
        const qy_expr *e = c->expr;
        const bool rejects_null =
            e->kind == QY_X_IS_NULL ? e->variant : e->kind == QY_X_BINARY && qy_narrows(e->variant);
        const qy_expr *tested = rejects_null ? e->args.items[0] : NULL;
        if (tested && tested->kind == QY_X_PROPERTY && is_variable(tested->args.items[0], key->args.items[0]->slot) &&
            qy_name_equal(&tested->name, &key->name))
            return true;
    }
    return false;
}

sluice_status qy_match_find_ordering(matcher *m)
{
    qy_clause *const *each = m->clauses;
    if ((*each)->kind != QY_C_MATCH || (*each)->optional || m->joined || pf_test_without("index_order"))
        return SLUICE_OK;
    while (each < m->end && each - m->rest < LOOKAHEAD && keeps_rows_apart(*each))
        each++;
    if (each == m->end || ((*each)->kind != QY_C_WITH && (*each)->kind != QY_C_RETURN) || qy_match_is_random(*each))
        return SLUICE_OK;
    QY_EACH (aggregate, (*each)->aggregates)
        if (aggregate->expr->flags & QY_HAS_RANDOM)
            return SLUICE_OK;
    qy_ordering ordering = {.clause = *each};
    const bool is_total = (*each)->aggregates.count && !(*each)->keys.count;
    qy_expr *key = is_total ? study_extremes(m, each, &ordering) : study_sort(m, each, &ordering);
    const element *x = key ? qy_match_subject(m, key) : NULL;
    const char *index = NULL;
    if (!x ||
        !qy_graph_has_order(m->p->graph, &(qy_selection){x->relationship, .names = &x->names}, &key->name, &index))
        return SLUICE_OK;
    ordering.property = &key->name;
    ordering.skips_nulls |= requires_value(m, key);
    if (index && !(ordering.index = pf_arena_format(m->arena, "%s", index))) /* the plan outlives the schema */
        return pf_fail_memory(m->err);
    PF_TRY(QY_NEW(m, m->ordering));
    *m->ordering = ordering;
    m->ordered = x;
    return SLUICE_OK;
}

static double estimate_count(const qy_planner *p, const qy_expr *e)
{
    const qy_value value = !e ? qy_integer(0) : qy_plan_constant(p, e);
    return value.kind == QY_INTEGER ? (double)value.integer : UNKNOWN_LIMIT;
}

double qy_match_ordered_cost(const matcher *m, const move *first, double cost, double rows)
{
    if (first->kind != SCAN || first->to != m->ordered)
        return cost;
    const qy_clause *limited = m->ordering->limited_by;
    const double wanted = limited ? estimate_count(m->p, limited->skip) + estimate_count(m->p, limited->limit) : 1;
    const double starts = fmax(m->p->rows, 1);
    return fmin(cost, starts * INTERVAL_COST + cost * CAUTION * wanted * starts / fmax(rows, 1));
}

void qy_match_order_scan(matcher *m, const move *step, qy_op *op)
{
    if (step->kind != SCAN || step->to != m->ordered || op->hashed)
        return;
    const char *index = m->ordering->index;
    const bool is_only_index =
        index && (step->path.by == QY_BY_SCAN || (step->path.by == QY_BY_RANGE && strcmp(op->index, index) == 0));
    op->ordering = m->p->ordering = m->ordering;
    op->most_intervals = is_only_index ? UINT32_MAX : FEW_INTERVALS;
}
