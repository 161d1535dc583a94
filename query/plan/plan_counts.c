/*
 * A COUNT subquery need not list each of its rows.
 *
 * If its number is only compared with an integer, it stops once it has enough rows. Otherwise it may end in an Aggregate, so
 * that a pipeline can use weights and summaries (query/vector/pipeline.h).
 */
#include "platform/test_switch.h"
#include "query/plan/plan.h"

#define MANY_ROWS 16 /* for each start, beside which that of an Aggregate is cheap */
#define STOP_GAIN 4  /* a chain with so many times enough rows is likely to stop early */

static bool is_test(const qy_expr *e)
{
    return !(e->kinds & ~(QY_IS(QY_BOOLEAN) | QY_IS(QY_NULL)));
}

/* In a statement that deletes nothing. */
static bool cannot_fail(const qy_expr *e)
{
    const bool is_logic = e->kind == QY_X_AND || e->kind == QY_X_OR || e->kind == QY_X_NOT;
    QY_EACH (arg, e->args)
        if (!cannot_fail(*arg) || (is_logic && !is_test(*arg)))
            return false;
    if (e->kind == QY_X_PROPERTY || e->kind == QY_X_HAS_LABELS)
        return !(e->args.items[0]->kinds & ~(QY_ENTITIES | QY_IS(QY_NULL)));
    if (e->kind == QY_X_BINARY)
        return e->variant <= QY_GREATER_EQUAL;
    return is_logic || e->kind <= QY_X_VARIABLE || e->kind == QY_X_CHAIN || e->kind == QY_X_IS_NULL;
}

/* Can the rest of its rows be left out, without hiding an error? */
static bool may_stop(const qy_ast *ast, const qy_query *query)
{
    const qy_branch *branch = query->branches.items;
    const qy_clause *match = branch->clauses.items[0];
    if (ast->query->writes || query->branches.count > 1 || branch->clauses.count > 1 || match->kind != QY_C_MATCH)
        return false;
    QY_EACH (e, match->conditions)
        if (!is_test(*e) || !cannot_fail(*e))
            return false;
    QY_EACH (pattern, match->patterns) {
        if (pattern->selector != QY_EVERY_PATH)
            return false;
        QY_EACH (x, pattern->elements)
            if (x->body)
                return false;
    }
    return true;
}

static sluice_status add_aggregate(qy_planner *p, const qy_expr *subquery, uint32_t slot)
{
    qy_clause *clause;
    qy_expr *count;
    PF_TRY(QY_NEW(p, clause));
    PF_TRY(qy_expr_new(p->arena, QY_X_AGGREGATE, NULL, NULL, &count, p->err));
    count->function = qy_function_find("count", strlen("count"));
    count->at = subquery->at;
    count->end = subquery->at + (uint32_t)strlen("COUNT");
    *clause = (qy_clause){.kind = QY_C_RETURN, .at = subquery->at, .end = subquery->end, .time = p->clause->time};
    PF_TRY(QY_PUSH(p, &clause->aggregates, (qy_item){.expr = count, .slot = slot}));
    p->clause = clause;
    p->rows = 1;
    return qy_add_op(p, &qy_op_aggregate);
}

sluice_status qy_plan_count(qy_planner *p, const qy_expr *subquery, double runs)
{
    qy_count_plan *count = &p->plan->counts[subquery->slot];
    if (count->enough && (!may_stop(p->ast, subquery->query) || pf_test_without("enough_rows")))
        count->enough = 0;
    p->may_stop = count->enough && p->rows >= STOP_GAIN * (double)count->enough * runs;
    /* Only a long run gains, and only if its chain has several hops and many rows. */
    const qy_op *last = p->last;
    const bool has_hops = last->type == &qy_op_expand && last->input && last->input->type == &qy_op_expand;
    const bool gains = has_hops && p->plan->samples_degrees && p->rows >= MANY_ROWS * runs;
    if (p->may_stop || !gains || pf_test_without("counted_subqueries"))
        return SLUICE_OK;
    count->slot = p->plan->slot_count++;
    return add_aggregate(p, subquery, count->slot);
}
