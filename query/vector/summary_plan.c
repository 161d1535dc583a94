/*
 * Finds the expansions of a pipeline whose tail a run may summarize (summary.h).
 */
#include "query/vector/summary.h"

#include "platform/test_switch.h"
#include "query/plan/match.h"

typedef struct study {
    qy_planner *p;
    const qy_pipeline *line;
    const qy_stage *first;
    qy_summary_plan plan;
    qy_exprs exclusions; /* the far and the near side of each */
    bool is_possible;
} study;

static bool reads_far(const study *x, const qy_expr *e)
{
    return qy_columns_read(x->line, e) & x->plan.far;
}

/* For a slot on which the far values depend. One from before the pipeline joins the key of the memo. */
static sluice_status depend_on_slot(study *x, uint32_t slot)
{
    qy_slots *keys = &x->plan.memo.keys;
    const qy_columns column = qy_column_of(x->line, slot);
    const bool is_own_local = x->p->ast->variables.items[slot].local && slot >= x->first->op->clause->first_slot;
    if (slot == x->first->expand->from || (column & x->plan.far) || is_own_local)
        return SLUICE_OK;
    QY_EACH (key, *keys)
        if (*key == slot)
            return SLUICE_OK;
    x->is_possible &= !column;
    return QY_PUSH(x->p, keys, slot);
}

static sluice_status depend_on(study *x, const qy_expr *e)
{
    x->is_possible &= e->kind != QY_X_REPETITIONS;
    if (e->kind == QY_X_VARIABLE)
        return depend_on_slot(x, e->slot);
    if (e->kind == QY_X_SUBQUERY)
        QY_EACH (slot, e->query->outer.slots)
            PF_TRY(depend_on_slot(x, *slot));
    QY_EACH (arg, e->args)
        PF_TRY(depend_on(x, *arg));
    return SLUICE_OK;
}

static sluice_status add_exclusion(study *x, const qy_stage *stage, qy_expr *far, qy_expr *near)
{
    x->is_possible &= stage == x->first || !stage->has_placeholders; /* an Optional could lose its last match */
    PF_TRY(QY_PUSH(x->p, &x->exclusions, far));
    return QY_PUSH(x->p, &x->exclusions, near);
}

static sluice_status study_expansion(study *x, const qy_stage *stage)
{
    const qy_op *op = stage->expand;
    x->plan.far |= stage->binds;
    PF_TRY(depend_on_slot(x, op->from));
    PF_TRY(depend_on_slot(x, op->slot));
    QY_EACH (used, op->used) {
        qy_expr *far, *near;
        if (qy_column_of(x->line, (*used)->slot) & x->plan.far)
            continue;
        PF_TRY(qy_expr_new(x->p->arena, QY_X_VARIABLE, NULL, NULL, &far, x->p->err));
        PF_TRY(qy_expr_new(x->p->arena, QY_X_VARIABLE, NULL, NULL, &near, x->p->err));
        far->slot = op->relationship->slot;
        near->slot = (*used)->slot;
        PF_TRY(add_exclusion(x, stage, far, near));
    }
    return SLUICE_OK;
}

static sluice_status study_item(study *x, const qy_item *item)
{
    if (!reads_far(x, item->expr))
        return QY_PUSH(x->p, &x->plan.near_items, *item);
    x->plan.far |= qy_column_of(x->line, item->slot);
    return depend_on(x, item->expr);
}

/* The far side of an exclusion is computed only for the rows that pass the entire tail, so it must not be able to fail. */
static bool is_plain_read(const qy_expr *e)
{
    if (e->kind != QY_X_PROPERTY)
        return e->kind == QY_X_VARIABLE;
    const qy_expr *subject = e->args.items[0];
    return subject->kind == QY_X_VARIABLE && !(subject->kinds & ~(QY_ENTITIES | QY_IS(QY_NULL)));
}

static sluice_status study_filter(study *x, const qy_stage *stage, qy_expr *e)
{
    for (size_t side = 0; side < 2 && e->kind == QY_X_BINARY && e->variant == QY_NOT_EQUAL; side++) {
        qy_expr *far = e->args.items[side], *near = e->args.items[!side];
        if (is_plain_read(far) && reads_far(x, far) && !reads_far(x, near) && qy_expr_reads(near, 0, UINT32_MAX))
            return add_exclusion(x, stage, far, near);
    }
    PF_TRY(depend_on(x, e));
    return QY_PUSH(x->p, &x->plan.tests[stage - x->line->stages], e);
}

static sluice_status add_operand(study *x, qy_expr *e, qy_total_kind total)
{
    const qy_operand operand = {e, reads_far(x, e), total};
    if (operand.is_far)
        PF_TRY(depend_on(x, e));
    return QY_PUSH(x->p, &x->plan.operands, operand);
}

static qy_total_kind find_total_kind(const qy_expr *aggregate)
{
    static const char *const names[] = {
        [QY_COUNTS] = "count", [QY_SUMS] = "sum", [QY_AVERAGES] = "avg", [QY_LEAST] = "min", [QY_GREATEST] = "max"};
    for (qy_total_kind kind = QY_COUNTS; kind <= QY_GREATEST && !aggregate->variant; kind++)
        if (qy_expr_calls(aggregate, names[kind]))
            return kind;
    return QY_NO_TOTAL;
}

static sluice_status study_operands(study *x)
{
    const qy_clause *clause = x->plan.sink->op->clause;
    qy_expr *const *value = x->plan.sink->values.items;
    for (size_t i = 0; i < clause->keys.count; i++) {
        x->plan.has_far_keys |= reads_far(x, *value);
        PF_TRY(add_operand(x, *value++, QY_NO_TOTAL));
    }
    QY_EACH (aggregate, clause->aggregates) {
        /* Where such an aggregate takes most of the time, a summary would only cost memory. */
        x->is_possible &= !aggregate->expr->variant || (!x->plan.has_far_keys && !reads_far(x, *value));
        for (size_t i = 0; i < aggregate->expr->args.count; i++)
            PF_TRY(add_operand(x, *value++, find_total_kind(aggregate->expr)));
    }
    QY_EACH (side, x->exclusions)
        PF_TRY(add_operand(x, *side, QY_NO_TOTAL));
    x->is_possible &= x->plan.operands.count <= QY_MAX_OPERANDS && clause->aggregates.count <= QY_MAX_OPERANDS &&
                      x->plan.memo.keys.count + clause->keys.count <= QY_MAX_MEMO_KEYS;
    return SLUICE_OK;
}

/* A summary evaluates them without the conditions that may guard them. */
static bool has_unbounded(const qy_ast *ast, const qy_exprs *exprs)
{
    QY_EACH (e, *exprs)
        if (qy_match_is_unbounded(ast, *e))
            return true;
    return false;
}

static sluice_status plan_summary(qy_planner *p, const qy_pipeline *line, const qy_stage *first)
{
    const qy_stage *sink = &line->stages[line->stage_count - 1];
    study x = {p, line, first, .plan.sink = sink, .is_possible = !has_unbounded(p->ast, &sink->values)};
    for (const qy_stage *stage = first; stage < sink && x.is_possible; stage++) {
        x.is_possible = !has_unbounded(p->ast, &stage->values) && !has_unbounded(p->ast, &stage->filters);
        if (stage->expand)
            PF_TRY(study_expansion(&x, stage));
        QY_EACH (item, stage->op->items)
            PF_TRY(study_item(&x, item));
        QY_EACH (filter, stage->filters)
            PF_TRY(study_filter(&x, stage, *filter));
    }
    if (x.is_possible)
        PF_TRY(study_operands(&x));
    if (!x.is_possible)
        return SLUICE_OK;
    x.plan.memo.id = p->plan->op_count++;
    x.plan.memo.is_eager = pf_test_switch("SLUICE_TEST_EAGER_MEMOS", 0);
    first->op->summary = pf_arena_copy(p->arena, &x.plan, sizeof x.plan);
    return first->op->summary ? SLUICE_OK : pf_fail_memory(p->err);
}

sluice_status qy_plan_summaries(qy_planner *p, const qy_pipeline *line)
{
    const qy_stage *sink = &line->stages[line->stage_count - 1];
    if (sink->op->type != &qy_op_aggregate || pf_test_without("summaries"))
        return SLUICE_OK;
    /* The rows of the stages after a count have weights, which a summary does not apply. */
    for (const qy_stage *stage = line->stages; stage < sink; stage++) {
        if (stage->kind == QY_STAGE_COUNT || stage->kind == QY_STAGE_NODE_COUNT)
            break;
        if (stage->kind == QY_STAGE_EXPAND && stage->revisits && !stage->expand->into)
            PF_TRY(plan_summary(p, line, stage));
    }
    return SLUICE_OK;
}
