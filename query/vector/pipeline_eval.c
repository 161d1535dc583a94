/*
 * Expressions on vectors (pipeline.h).
 *
 * Each loop handles the common kinds of values itself, and passes any other to the function that the row interpreter
 * uses. A kind of expression without a loop is evaluated by that interpreter, row by row.
 */
#include "query/vector/pipeline.h"

#include "query/graph/graph_vectors.h"

#define FEW_OPERANDS 5

static sluice_status eval(qy_flow *flow, qy_stage_state *stage, qy_expr *e, qy_rows rows, qy_vector *ret);

static sluice_status apply(qy_run *run, qy_operator op, const qy_value *a, const qy_value *b, qy_value *ret)
{
    PF_TRY(qy_tick(run, (op == QY_INDEX ? 0 : qy_cost(*a)) + qy_cost(*b)));
    return qy_apply(&run->cx, op, *a, *b, ret);
}

/* +, - and * on numbers. False for other values, and on overflow. */
static inline bool calculate(qy_operator op, const qy_value *a, const qy_value *b, qy_value *ret)
{
    if (a->kind == QY_INTEGER && b->kind == QY_INTEGER) {
        *ret = qy_integer(0);
        return !(op == QY_ADD        ? __builtin_add_overflow(a->integer, b->integer, &ret->integer)
                 : op == QY_SUBTRACT ? __builtin_sub_overflow(a->integer, b->integer, &ret->integer)
                                     : __builtin_mul_overflow(a->integer, b->integer, &ret->integer));
    }
    if (!qy_has_kind(*a, QY_NUMBERS) || !qy_has_kind(*b, QY_NUMBERS))
        return false;
    const double x = qy_real(*a), y = qy_real(*b);
    *ret = qy_float(op == QY_ADD ? x + y : op == QY_SUBTRACT ? x - y : x * y);
    return true;
}

static sluice_status eval_binary(qy_flow *flow, const qy_expr *e, qy_vector left, qy_vector right, qy_rows rows,
                                 qy_value *out)
{
    const qy_operator op = e->variant;
    if (op <= QY_GREATER_EQUAL)
        return qy_compare_vectors(&flow->run->cx, op, left, right, rows, out);
    QY_EACH_ROW (row, rows) {
        const qy_value *a = qy_at(left, row), *b = qy_at(right, row);
        if (op == QY_IN)
            PF_TRY(qy_in_list(flow->run, e, right.mask ? 0 : flow->scope, *a, *b, &out[row]));
        else if (op > QY_MULTIPLY || !calculate(op, a, b, &out[row]))
            PF_TRY(apply(flow->run, op, a, b, &out[row]));
    }
    return SLUICE_OK;
}

/* AND, OR and chains of comparisons. Each term is evaluated only for the rows that the earlier ones leave undecided. */
static sluice_status eval_junction(qy_flow *flow, qy_stage_state *stage, const qy_expr *e, qy_rows rows, qy_value *out)
{
    const bool chain = e->kind == QY_X_CHAIN, decisive = e->kind == QY_X_OR;
    qy_vector left = {0}, right;
    qy_value *compared = NULL;
    uint16_t *undecided;
    PF_TRY(QY_NEW_VECTOR(flow, stage, undecided));
    if (chain) {
        PF_TRY(QY_NEW_VECTOR(flow, stage, compared));
        PF_TRY(eval(flow, stage, e->args.items[0], rows, &left));
    }
    QY_EACH_ROW (row, rows)
        out[row] = qy_boolean(!decisive);
    for (size_t i = chain ? 2 : 0; i < e->args.count && rows.count; i += chain ? 2 : 1, left = right) {
        size_t count = 0;
        PF_TRY(eval(flow, stage, e->args.items[i], rows, &right));
        if (chain)
            PF_TRY(qy_compare_vectors(&flow->run->cx, (qy_operator)e->args.items[i - 1]->value.integer, left, right,
                                      rows, compared));
        QY_EACH_ROW (row, rows) {
            const qy_value *truth = chain ? &compared[row] : qy_at(right, row);
            if (truth->kind != QY_BOOLEAN && truth->kind != QY_NULL)
                return qy_fail_kind(flow->run, "a boolean", *truth);
            const bool decides = truth->kind == QY_BOOLEAN && truth->boolean == decisive;
            if (decides || truth->kind == QY_NULL)
                out[row] = *truth;
            undecided[count] = (uint16_t)row;
            count += !decides;
        }
        rows = (qy_rows){undecided, count};
    }
    return SLUICE_OK;
}

static sluice_status eval_function(qy_run *run, const qy_expr *e, const qy_vector *operands, qy_rows rows,
                                   qy_value *out)
{
    qy_value arguments[FEW_OPERANDS] = {0};
    QY_EACH_ROW (row, rows) {
        for (size_t i = 0; i < e->args.count; i++)
            arguments[i] = *qy_at(operands[i], row);
        PF_TRY(qy_function_call(&run->cx, e->function, arguments, e->args.count, &out[row]));
        PF_TRY(qy_tick(run, qy_cost(out[row]) + qy_cost(arguments[0]) / 16));
    }
    return SLUICE_OK;
}

/* As eval, where it only matters which values are null. That spares the conversion of each item of a stored vector. */
static sluice_status eval_presence(qy_flow *flow, qy_stage_state *stage, qy_expr *e, qy_rows rows, qy_vector *ret)
{
    qy_vector subjects;
    qy_value *out;
    if (e->kind != QY_X_PROPERTY || !qy_columns_read(flow->plan, e))
        return eval(flow, stage, e, rows, ret);
    PF_TRY(QY_NEW_VECTOR(flow, stage, out));
    *ret = (qy_vector){out, SIZE_MAX};
    PF_TRY(eval(flow, stage, e->args.items[0], rows, &subjects));
    return qy_graph_gather_presence(&flow->run->cx, subjects, rows, &e->name, out);
}

/* The kinds of expression that always evaluate all of their operands. */
static sluice_status eval_strict(qy_flow *flow, qy_stage_state *stage, qy_expr *e, qy_rows rows, qy_value *out)
{
    qy_vector operands[FEW_OPERANDS] = {0};
    PF_ALWAYS(e->args.count >= (e->kind == QY_X_BINARY ? 2u : 1u) && e->args.count <= FEW_OPERANDS);
    for (size_t i = 0; i < e->args.count; i++)
        PF_TRY((e->kind == QY_X_IS_NULL ? eval_presence : eval)(flow, stage, e->args.items[i], rows, &operands[i]));
    if (e->kind == QY_X_PROPERTY)
        return qy_graph_gather(&flow->run->cx, operands[0], rows, &e->name, out);
    if (e->kind == QY_X_BINARY)
        return eval_binary(flow, e, operands[0], operands[1], rows, out);
    if (e->kind == QY_X_FUNCTION)
        return eval_function(flow->run, e, operands, rows, out);
    QY_EACH_ROW (row, rows) {
        const qy_value *value = qy_at(operands[0], row);
        if (e->kind == QY_X_IS_NULL)
            out[row] = qy_boolean((value->kind == QY_NULL) != e->variant);
        else if (value->kind == QY_BOOLEAN || value->kind == QY_NULL)
            out[row] = value->kind == QY_NULL ? qy_null() : qy_boolean(!value->boolean);
        else
            return qy_fail_kind(flow->run, "a boolean", *value);
    }
    return SLUICE_OK;
}

static sluice_status eval_rows(qy_flow *flow, qy_stage_state *stage, qy_expr *e, qy_rows rows, qy_vector *ret)
{
    const qy_columns read = qy_columns_read(flow->plan, e);
    qy_value *out;
    PF_TRY(QY_NEW_VECTOR(flow, stage, out));
    *ret = (qy_vector){out, read ? SIZE_MAX : 0};
    if (!read)
        return qy_eval(flow->run, e, out);
    QY_EACH_ROW (row, rows) {
        qy_load_row(flow, &stage->batch, read, row);
        PF_TRY(qy_eval(flow->run, e, &out[row]));
    }
    return SLUICE_OK;
}

static sluice_status eval(qy_flow *flow, qy_stage_state *stage, qy_expr *e, qy_rows rows, qy_vector *ret)
{
    PF_ASSERT(rows.count > 0 && !(e->flags & QY_HAS_RANDOM));
    if (e->kind <= QY_X_VARIABLE) {
        *ret = e->kind == QY_X_LITERAL ? (qy_vector){&e->value, 0} : qy_slot_vector(flow, &stage->batch, e->slot);
        return SLUICE_OK;
    }
    const bool strict = e->kind == QY_X_PROPERTY || e->kind == QY_X_BINARY || e->kind == QY_X_NOT ||
                        e->kind == QY_X_IS_NULL || (e->kind == QY_X_FUNCTION && e->args.count <= FEW_OPERANDS);
    const bool junction = e->kind == QY_X_AND || e->kind == QY_X_OR || e->kind == QY_X_CHAIN;
    const bool probe = e->kind == QY_X_SUBQUERY && e->variant <= QY_S_COUNT &&
                       qy_is_single_expansion(flow->run->plan->subqueries[e->slot]);
    qy_value *out;
    if (!(strict || junction || probe) || !qy_columns_read(flow->plan, e))
        return eval_rows(flow, stage, e, rows, ret);
    PF_TRY(QY_NEW_VECTOR(flow, stage, out));
    *ret = (qy_vector){out, SIZE_MAX};
    return strict     ? eval_strict(flow, stage, e, rows, out)
           : junction ? eval_junction(flow, stage, e, rows, out)
                      : qy_stage_probe(flow, stage, e, rows, out);
}

/* Is this value the argument of a count() without DISTINCT? An aggregation's values are its keys, and then all arguments. */
static bool is_only_counted(const qy_stage *plan, size_t value)
{
    if (plan->op->type != &qy_op_aggregate)
        return false;
    size_t first = plan->op->clause->keys.count;
    QY_EACH (aggregate, plan->op->clause->aggregates) {
        const qy_expr *e = aggregate->expr;
        if (first == value && e->args.count > 0)
            return qy_expr_calls(e, "count") && !e->variant;
        first += e->args.count;
    }
    return false;
}

static sluice_status compute_and_filter(qy_flow *flow, qy_stage_state *stage, bool by_rows)
{
    const qy_stage *plan = stage->plan;
    qy_run *run = flow->run;
    uint16_t *kept = NULL;
    for (size_t i = 0; i < plan->values.count; i++) {
        qy_expr *e = plan->values.items[i];
        if (!by_rows && is_only_counted(plan, i))
            PF_TRY(eval_presence(flow, stage, e, stage->batch.rows, &stage->values[i]));
        else
            PF_TRY((by_rows ? eval_rows : eval)(flow, stage, e, stage->batch.rows, &stage->values[i]));
        if (plan->kind == QY_STAGE_PROJECT)
            stage->batch.columns[__builtin_ctz(qy_column_of(flow->plan, plan->op->items.items[i].slot))] =
                stage->values[i];
    }
    if (by_rows && plan->kind != QY_STAGE_SINK) {
        bool passes = true;
        PF_ASSERT(stage->batch.rows.count == 1);
        qy_load_row(flow, &stage->batch, plan->tested, stage->batch.rows.at[0]);
        const qy_op *op = plan->has_placeholders ? plan->expand : plan->op;
        PF_TRY(qy_apply_filters(run, op, &run->states[op->id], &passes));
        stage->batch.rows.count = passes;
        return SLUICE_OK;
    }
    for (size_t i = 0; i < plan->filters.count && stage->batch.rows.count; i++) {
        const qy_rows rows = stage->batch.rows;
        qy_vector truths;
        size_t count = 0;
        PF_TRY(kept ? SLUICE_OK : QY_NEW_VECTOR(flow, stage, kept));
        PF_TRY(eval(flow, stage, plan->filters.items[i], rows, &truths));
        QY_EACH_ROW (row, rows) {
            const qy_value *truth = qy_at(truths, row);
            kept[count] = (uint16_t)row;
            if (truth->kind == QY_BOOLEAN)
                count += truth->boolean;
            else if (truth->kind != QY_NULL)
                return qy_fail_kind(run, "a boolean", *truth);
        }
        stage->batch.rows = (qy_rows){kept, count};
    }
    return SLUICE_OK;
}

/* It changes `has_passed` only after all that can fail, since a batch that fails is repeated. */
static sluice_status filter_optional(qy_flow *flow, qy_stage_state *stage, bool by_rows)
{
    const qy_op *expand = stage->plan->expand;
    const qy_vector relationships = qy_slot_vector(flow, &stage->batch, expand->relationship->slot);
    const qy_rows all = stage->batch.rows;
    uint16_t *matches, *kept;
    size_t match_count = 0, kept_count = 0, next = 0;
    PF_TRY(QY_NEW_VECTOR(flow, stage, matches));
    PF_TRY(QY_NEW_VECTOR(flow, stage, kept));
    QY_EACH_ROW (row, all) {
        matches[match_count] = (uint16_t)row;
        match_count += qy_at(relationships, row)->kind != QY_NULL;
    }
    stage->batch.rows = (qy_rows){matches, match_count};
    if (match_count > 0)
        PF_TRY(compute_and_filter(flow, stage, by_rows));
    const qy_rows passed = stage->batch.rows;
    QY_EACH_ROW (row, all) {
        const bool is_placeholder = qy_at(relationships, row)->kind == QY_NULL;
        const bool passes = next < passed.count && passed.at[next] == row;
        kept[kept_count] = (uint16_t)row;
        kept_count += is_placeholder ? !stage->at.has_passed : passes;
        stage->at.has_passed = !is_placeholder && (stage->at.has_passed || passes);
        next += passes;
    }
    stage->batch.rows = (qy_rows){kept, kept_count};
    flow->run->states[expand->id].profile.returned += passed.count;
    return SLUICE_OK;
}

sluice_status qy_stage_compute(qy_flow *flow, qy_stage_state *stage, bool by_rows)
{
    return (stage->plan->has_placeholders ? filter_optional : compute_and_filter)(flow, stage, by_rows);
}
