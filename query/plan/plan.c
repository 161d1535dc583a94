/*
 * Clauses to operators.
 *
 * Each clause must behave as if it ran for all rows before the next one starts. An Eager operator, which reads its whole
 * input first, therefore separates a write from whatever reads or writes the graph before or after it.
 */
#include "query/plan/plan.h"

#include "platform/test_switch.h"
#include "query/graph/graph_statistics.h"
#include "query/plan/plan_memos.h"
#include "query/plan/repeated_rows.h"
#include "query/plan/repeats.h"
#include "query/run/op_algorithm.h"
#include "query/run/procedure_algo.h"

#include <math.h>

#define SUBQUERY_RUNS 100 /* assumed for a subquery in an expression */
#define LIST_ITEMS    10
#define FILE_RECORDS  10000
#define COSTLY        1000 /* steps, beside which a sample is cheap */

static sluice_status plan_query(qy_planner *p, const qy_query *query);

sluice_status qy_plan_tick(qy_planner *p)
{
    if (p->stopped == SLUICE_OK)
        p->stopped = qy_spend(p->graph, 1 + p->ast->length / 4096, p->err);
    return p->stopped;
}

sluice_status qy_add_op(qy_planner *p, const qy_op_type *type)
{
    PF_TRY(qy_plan_tick(p));
    if (p->plan->op_count == QY_MAX_OPERATORS)
        return qy_fail_length(p->err);
    qy_op *op;
    PF_TRY(QY_NEW(p, op));
    *op = (qy_op){.type = type, .input = p->last, .id = p->plan->op_count++, .clause = p->clause, .rows = p->rows};
    p->last = op;
    return SLUICE_OK;
}

sluice_status qy_add_filter(qy_planner *p, qy_expr *condition)
{
    if (!p->last)
        PF_TRY(qy_add_op(p, &qy_op_filter));
    return QY_PUSH(p, &p->last->filters, condition);
}

qy_value qy_plan_constant(const qy_planner *p, const qy_expr *e)
{
    if (e->kind == QY_X_PROPERTY) {
        const qy_value map = qy_plan_constant(p, e->args.items[0]);
        const qy_value *member = map.kind == QY_MAP ? qy_map_find(map, qy_string(e->name.text, e->name.length)) : NULL;
        return member ? *member : qy_null();
    }
    return e->kind == QY_X_LITERAL ? e->value : e->kind == QY_X_PARAMETER && p->frame ? p->frame[e->slot] : qy_null();
}

double qy_estimate_items(qy_planner *p, const qy_expr *list)
{
    const qy_value value = qy_plan_constant(p, list);
    /* The plan may be used again with a longer parameter. */
    const double least = list->kind == QY_X_PARAMETER ? LIST_ITEMS : 1;
    return fmax(value.kind == QY_LIST     ? value.length
                : list->kind == QY_X_LIST ? (double)list->args.count
                                          : LIST_ITEMS,
                least);
}

static double estimate_range(const qy_planner *p, const qy_exprs *args)
{
    double bounds[3] = {0, 0, 1};
    for (size_t i = 0; i < args->count; i++) {
        const qy_value value = qy_plan_constant(p, args->items[i]);
        if (value.kind != QY_INTEGER || (i == 2 && value.integer == 0))
            return LIST_ITEMS;
        bounds[i] = (double)value.integer;
    }
    return fmax((bounds[1] - bounds[0]) / bounds[2] + 1, 1);
}

double qy_estimate_length(qy_planner *p, const qy_expr *list)
{
    qy_expr *const *args = list->args.items;
    if (pf_test_without("list_length"))
        return qy_estimate_items(p, list);
    if (list->kind == QY_X_VARIABLE && p->lengths[list->slot] > 0)
        return p->lengths[list->slot];
    if (list->kind == QY_X_COMPREHENSION)
        return qy_estimate_length(p, args[1]);
    if (list->kind == QY_X_BINARY && list->variant == QY_ADD)
        return fmin(qy_estimate_length(p, args[0]) + qy_estimate_length(p, args[1]), QY_MAX_ESTIMATE);
    return qy_expr_calls(list, "range") ? estimate_range(p, &list->args) : qy_estimate_items(p, list);
}

/* Adds the slots in [first, end) that a clause at `time` or later reads. */
static sluice_status keep_live(qy_planner *p, uint32_t first, uint32_t end, uint32_t time)
{
    for (uint32_t slot = first; slot < end; slot++)
        if (p->ast->variables.items[slot].last_read >= time)
            PF_TRY(QY_PUSH(p, &p->last->slots, slot));
    return SLUICE_OK;
}

static sluice_status keep_items(qy_planner *p, const qy_items *items, uint32_t first)
{
    QY_EACH (item, *items)
        if (item->slot >= first)
            PF_TRY(QY_PUSH(p, &p->last->slots, item->slot));
    return SLUICE_OK;
}

/* ---- WITH and RETURN ---- */

static sluice_status project(qy_planner *p, const qy_items *items)
{
    if (!items->count)
        return SLUICE_OK;
    PF_TRY(qy_add_op(p, &qy_op_project));
    p->last->items = *items;
    return SLUICE_OK;
}

static bool sorts_by(const qy_clause *clause, uint32_t slot)
{
    QY_EACH (key, clause->order)
        if (qy_expr_reads(key->expr, slot, slot + 1))
            return true;
    return false;
}

/* For a new Aggregate, Sort or Slice. */
static void serve_ordering(const qy_planner *p)
{
    qy_ordering *ordering = p->ordering;
    if (ordering && ordering->clause == p->last->clause && !ordering->counter)
        ordering->counter = p->last;
    if (ordering && ordering->limited_by == p->last->clause)
        ordering->limiter = p->last;
}

static sluice_status plan_projection(qy_planner *p, const qy_clause *clause, uint32_t base)
{
    if (clause->aggregates.count) {
        QY_EACH (aggregate, clause->aggregates) /* for collect() */
            p->lengths[aggregate->slot] = clause->keys.count ? LIST_ITEMS : fmax(p->rows, LIST_ITEMS);
        p->rows = clause->keys.count ? 1 + p->rows / LIST_ITEMS : 1;
        PF_TRY(qy_add_op(p, &qy_op_aggregate));
        p->last->base = base;
        serve_ordering(p);
    }
    /* A column that is not needed to choose the rows is computed only for those that remain. */
    qy_items early = {0}, late = {0};
    QY_EACH (item, clause->items) {
        PF_TRY(qy_plan_tick(p));
        if (item->expr->kinds & QY_IS(QY_LIST))
            p->lengths[item->slot] = qy_estimate_length(p, item->expr);
        bool deferred =
            clause->limit && !clause->distinct && !clause->aggregates.count && !sorts_by(clause, item->slot);
        if (item->expr->kind != QY_X_VARIABLE)
            PF_TRY(QY_PUSH(p, deferred ? &late : &early, *item));
    }
    PF_TRY(project(p, &early));
    if (clause->distinct) {
        PF_TRY(qy_add_op(p, &qy_op_distinct));
        PF_TRY(keep_items(p, &clause->items, 0));
    }
    if (clause->limit && clause->limit->kind == QY_X_LITERAL && (double)clause->limit->value.integer < p->rows)
        p->rows = (double)clause->limit->value.integer;
    if (clause->order.count) {
        PF_TRY(qy_add_op(p, &qy_op_sort));
        serve_ordering(p);
        PF_TRY(keep_items(p, clause->aggregates.count ? &clause->items : &early, base));
        if (!clause->aggregates.count)
            PF_TRY(keep_live(p, base, clause->first_slot, clause->time));
    } else if (clause->skip || clause->limit) {
        PF_TRY(qy_add_op(p, &qy_op_slice));
        serve_ordering(p);
    }
    PF_TRY(project(p, &late));
    return clause->where ? qy_add_filter(p, clause->where) : SLUICE_OK;
}

/* ---- other clauses ---- */

/* Adds an operator whose inner chain is the one that `inner` has built. */
static sluice_status add_outer(qy_planner *p, const qy_op_type *type, qy_planner *inner)
{
    if (!inner->last)
        PF_TRY(qy_add_op(inner, &qy_op_filter));
    if (inner->rows > p->rows && type != &qy_op_for_each)
        p->rows = inner->rows;
    PF_TRY(qy_add_op(p, type));
    return QY_PUSH(p, &p->last->inner, inner->last);
}

typedef struct join { /* an equality between a call's outputs and earlier values */
    qy_expr *output, *earlier;
    const qy_expr *equality;
    int rank; /* a higher one is likely to leave fewer rows */
} join;

static void find_join(const qy_clause *call, const qy_expr *e, join *best)
{
    for (size_t i = 0; e->kind == QY_X_AND && i < e->args.count; i++)
        find_join(call, e->args.items[i], best);
    for (size_t i = 0; e->kind == QY_X_BINARY && e->variant == QY_EQUAL && !e->flags && i < 2; i++) {
        qy_expr *output = e->args.items[i], *earlier = e->args.items[!i];
        const int rank = !qy_expr_reads(earlier, 0, call->first_slot)                      ? 1
                         : output->kind == QY_X_VARIABLE && output->kinds & QY_IS(QY_NODE) ? 3
                                                                                           : 2;
        if (rank > best->rank && qy_expr_reads(output, call->first_slot, call->end_slot) &&
            !qy_expr_reads(output, 0, call->first_slot) && !qy_expr_reads(output, call->end_slot, UINT32_MAX) &&
            !qy_expr_reads(earlier, call->first_slot, UINT32_MAX))
            *best = (join){output, earlier, e, rank};
    }
}

static bool only_passes_variables(const qy_clause *clause)
{
    QY_EACH (key, clause->keys)
        if (key->expr->kind != QY_X_VARIABLE)
            return false;
    return clause->kind == QY_C_WITH && !clause->order.count;
}

/* The equality may be in a later clause, if the rows that it rejects have no effect until then. A subquery that reads outer
 * variables is joined only if no earlier clause may raise an error for those rows either. */
static join choose_join(const qy_planner *p, qy_clause *const *each, qy_clause *const *end)
{
    const qy_clause *call = *each;
    const bool is_correlated = call->outer.slots.count > 0;
    join best = {.rank = p->rows <= 1}; /* for one row, a pipeline tests a constant faster */
    for (end = call->optional ? each + 1 : end; each < end && !p->writing; each++) {
        const qy_clause *clause = *each;
        if (clause->writes || clause->skip || clause->limit || clause->distinct || clause->aggregates.count ||
            clause->on_error != QY_ON_ERROR_FAIL || clause->is_volatile)
            break;
        const bool only_filters = (clause->kind == QY_C_MATCH && !clause->optional) || only_passes_variables(clause);
        if (is_correlated && clause != call && !only_filters)
            break;
        if (clause->optional && clause != call)
            continue;
        if (clause->where && clause->kind != QY_C_MATCH)
            find_join(call, clause->where, &best);
        QY_EACH (condition, clause->conditions)
            find_join(call, *condition, &best);
        if (is_correlated && (clause->where || clause->kind == QY_C_MATCH))
            break;
    }
    return best;
}

static sluice_status plan_algorithm(qy_planner *p, qy_clause *const *each, qy_clause *const *end)
{
    const join best = choose_join(p, each, end);
    if (!best.output)
        p->rows = fmin(p->rows * fmax(qy_graph_estimate_nodes(p->graph, NULL), LIST_ITEMS), QY_MAX_ESTIMATE);
    PF_TRY(qy_add_op(p, &qy_op_algorithm));
    p->last->may_hash = !p->writing && !pf_test_without("hash_join");
    p->last->hashed = best.output;
    return best.output ? QY_PUSH(p, &p->last->values, best.earlier) : SLUICE_OK;
}

static sluice_status plan_procedure(qy_planner *p, qy_clause *const *each, qy_clause *const *end)
{
    const qy_clause *clause = *each;
    if (qy_yields_each_node(clause->procedure)) {
        PF_TRY(plan_algorithm(p, each, end));
    } else {
        p->rows = fmin(p->rows * LIST_ITEMS, QY_MAX_ESTIMATE);
        PF_TRY(qy_add_op(p, &qy_op_procedure));
    }
    return clause->where ? qy_add_filter(p, clause->where) : SLUICE_OK;
}

/* A memo skips only some of the rows that the equality rejects. So the Apply tests a copy of it before any other condition,
 * whose errors would otherwise depend on what is remembered. */
static sluice_status join_call(qy_planner *p, const join *best)
{
    qy_expr *copy = pf_arena_copy(p->arena, best->equality, sizeof *copy);
    if (!copy)
        return pf_fail_memory(p->err);
    copy->repeated = true;
    p->last->hashed = best->output;
    p->last->pattern_filters = 1;
    PF_TRY(qy_add_filter(p, copy));
    return QY_PUSH(p, &p->last->values, best->earlier);
}

static sluice_status plan_call(qy_planner *p, qy_planner *inner, qy_clause *const *each, qy_clause *const *end,
                               uint32_t base)
{
    const qy_clause *clause = *each;
    const qy_items *columns = &clause->query->columns;
    if (!clause->writes && qy_find_consumer(each + 1, end, p->use))
        inner->use = QY_USES_DISTINCT_ROWS;
    PF_TRY(plan_query(inner, clause->query));
    const join best = choose_join(p, each, end);
    if (best.output && !pf_test_without("hash_join")) {
        if (!clause->outer.slots.count)
            inner->rows /= fmax(p->rows, 1);
        PF_TRY(add_outer(p, &qy_op_apply, inner));
        return join_call(p, &best);
    }
    if (clause->on_error == QY_ON_ERROR_FAIL)
        return add_outer(p,
                         !columns->count    ? &qy_op_for_each
                         : clause->optional ? &qy_op_optional
                                            : &qy_op_apply,
                         inner);
    PF_TRY(add_outer(p, &qy_op_batches, inner));
    PF_TRY(keep_live(p, base, clause->first_slot, clause->time));
    PF_TRY(keep_items(p, columns, 0));
    return keep_items(p, &clause->items, 0);
}

/* Moves *each to the last clause that it has planned. */
static sluice_status plan_clause(qy_planner *p, qy_clause *const **each, qy_clause *const *end, uint32_t base)
{
    const qy_clause *clause = **each;
    qy_planner inner = *p;
    inner.last = NULL;
    inner.use = clause->kind == QY_C_MATCH ? p->use : QY_USES_EACH_ROW;
    inner.writing |= clause->writes;
    switch (clause->kind) {
    case QY_C_MATCH:
        if (!clause->optional)
            return qy_plan_match(p, each, end);
        PF_TRY(qy_plan_match(&inner, each, end));
        PF_TRY(add_outer(p, &qy_op_optional, &inner));
        return qy_plan_optional_repeats(p, *each, end);
    case QY_C_MERGE:
        PF_TRY(qy_plan_match(&inner, each, end));
        if (clause->on_match.count && !(inner.last->keys.count && inner.last->strict)) { /* a seek finds all at once */
            PF_TRY(qy_add_op(&inner, &qy_op_eager));
            PF_TRY(keep_live(&inner, clause->first_slot, clause->pattern_end, clause->time));
        }
        return add_outer(p, &qy_op_merge, &inner);
    case QY_C_SUBQUERY:
        return plan_call(p, &inner, *each, end, base);
    case QY_C_UNWIND:
        if (clause->delimiter) {
            p->rows = fmin(p->rows * FILE_RECORDS, QY_MAX_ESTIMATE);
            return qy_add_op(p, &qy_op_load_csv);
        }
        p->rows = fmin(p->rows * qy_estimate_items(p, clause->items.items[0].expr), QY_MAX_ESTIMATE);
        PF_TRY(qy_add_op(p, &qy_op_unwind));
        p->last->slot = clause->items.items[0].slot;
        p->last->unwinds_range = qy_expr_calls(clause->items.items[0].expr, "range");
        return QY_PUSH(p, &p->last->values, clause->items.items[0].expr);
    case QY_C_UPDATE:
        return qy_add_op(p, &qy_op_update);
    case QY_C_PROCEDURE:
        PF_TRY(plan_procedure(clause->optional ? &inner : p, *each, end));
        return clause->optional ? add_outer(p, &qy_op_optional, &inner) : SLUICE_OK;
    default:
        return plan_projection(p, clause, base);
    }
}

static bool may_read_graph(const qy_clause *clause)
{
    const qy_expr *list = clause->kind == QY_C_UNWIND ? clause->items.items[0].expr : NULL;
    return !list || (list->flags & QY_HAS_SUBQUERY) || qy_expr_reads(list, 0, clause->first_slot);
}

/* Does the clause do no more than pass on, unwind or delete the values of variables? */
static bool only_deletes(const qy_clause *clause)
{
    if (clause->where || clause->skip || clause->limit || clause->order.count || clause->keys.count ||
        clause->aggregates.count || clause->on_error != QY_ON_ERROR_FAIL)
        return false;
    if (clause->kind == QY_C_SUBQUERY) {
        QY_EACH (branch, clause->query->branches)
            QY_EACH (inner, branch->clauses)
                if (!only_deletes(*inner))
                    return false;
        return true;
    }
    if (clause->kind != QY_C_UPDATE && clause->kind != QY_C_WITH && clause->kind != QY_C_UNWIND)
        return false;
    QY_EACH (item, clause->items)
        if (!item->expr || item->expr->kind != QY_X_VARIABLE)
            return false;
    QY_EACH (update, clause->updates)
        if ((update->kind != QY_U_DELETE && update->kind != QY_U_DETACH_DELETE) ||
            update->target->kind != QY_X_VARIABLE)
            return false;
    return true;
}

static sluice_status plan_branch(qy_planner *p, const qy_branch *branch)
{
    uint32_t base = branch->clauses.items[0]->first_slot;
    bool reads = false, writes = false; /* since the last Eager */
    qy_clause *const *end = branch->clauses.items + branch->clauses.count;
    for (qy_clause *const *each = branch->clauses.items; each < end; each++) {
        const qy_clause *clause = p->clause = *each;
        if (p->last && (writes || (reads && clause->writes))) {
            PF_TRY(qy_add_op(p, &qy_op_eager));
            PF_TRY(keep_live(p, base, clause->first_slot, clause->time));
            reads = false;
        }
        PF_TRY(plan_clause(p, &each, end, base));
        if (clause->writes && !p->writing)
            p->last->only_deletes = only_deletes(clause);
        reads = reads || may_read_graph(clause);
        writes = clause->writes;
    }
    return p->last ? SLUICE_OK : qy_add_op(p, &qy_op_filter);
}

static sluice_status plan_query(qy_planner *p, const qy_query *query)
{
    if (query->branches.count == 1 && !query->copies)
        return plan_branch(p, query->branches.items);
    p->clause = query->branches.items[0].clauses.items[0];
    PF_TRY(qy_add_op(p, &qy_op_union));
    QY_EACH (branch, query->branches) {
        qy_planner inner = *p;
        qy_items copies = {0};
        inner.last = NULL;
        if (query->distinct && p->use == QY_USES_EACH_ROW)
            inner.use = QY_USES_DISTINCT_ROWS;
        PF_TRY(plan_branch(&inner, branch));
        for (size_t i = 0; i < query->columns.count; i++) {
            qy_item copy = query->columns.items[i];
            PF_TRY(qy_expr_new(p->arena, QY_X_VARIABLE, NULL, NULL, &copy.expr, p->err));
            copy.expr->slot = qy_branch_return(branch)->items.items[i].slot;
            PF_TRY(QY_PUSH(p, &copies, copy));
        }
        PF_TRY(project(&inner, &copies));
        PF_TRY(QY_PUSH(p, &p->last->inner, inner.last));
    }
    if (query->distinct) {
        PF_TRY(qy_add_op(p, &qy_op_distinct));
        PF_TRY(keep_items(p, &query->columns, 0));
    }
    if (!query->writes)
        return SLUICE_OK;
    PF_TRY(qy_add_op(p, &qy_op_eager));
    return keep_items(p, &query->columns, 0);
}

/* With sampled degrees, the rows of its clause. They decide whether hash tables and memos pay. */
static double estimate_runs(const qy_plan *plan, const qy_query *subquery)
{
    const uint32_t time = subquery->branches.items[0].clauses.items[0]->time;
    const qy_op *op = plan->samples_degrees ? plan->root : NULL;
    while (op && (op->covered || op->clause->time >= time))
        op = op->covered ? op->covered : op->input;
    if (!op)
        return SUBQUERY_RUNS;
    return fmax(fmax(op->rows, op->input ? op->input->rows : 0), SUBQUERY_RUNS);
}

static sluice_status plan_statement(qy_planner start)
{
    const qy_ast *ast = start.ast;
    qy_plan *plan = start.plan;
    sluice_error *err = start.err;
    PF_TRY(PF_ARENA_NEW(start.arena, start.lengths, ast->variables.count, err));
    qy_planner p = start;
    plan->slot_count = (uint32_t)ast->variables.count;
    PF_TRY(PF_ARENA_NEW(p.arena, plan->joined, ast->subqueries.count, err));
    PF_TRY(plan_query(&p, ast->query));
    PF_TRY(qy_vectorize(&p, &p.last, true, 1));
    plan->root = p.last;
    PF_TRY(PF_ARENA_NEW(p.arena, plan->subqueries, ast->subqueries.count, err));
    PF_TRY(PF_ARENA_NEW(p.arena, plan->counts, ast->subqueries.count, err));
    qy_row_use *uses;
    PF_TRY(qy_find_subquery_uses(&p, &uses));
    for (size_t i = 0; i < ast->subqueries.count; i++) {
        const uint8_t variant = ast->subqueries.items[i]->variant;
        const double runs = estimate_runs(plan, ast->subqueries.items[i]->query);
        p = start;
        p.rows = runs;
        p.writing = ast->query->writes;
        p.use = uses[i];
        PF_TRY(plan_query(&p, ast->subqueries.items[i]->query));
        if (variant == QY_S_COUNT)
            PF_TRY(qy_plan_count(&p, ast->subqueries.items[i], runs));
        PF_TRY(qy_vectorize(&p, &p.last, variant == QY_S_COUNT || variant == QY_S_COLLECT, runs));
        plan->subqueries[i] = p.last;
    }
    return qy_plan_memos(&p);
}

/* Leaves p->frame NULL if a parameter is missing, as EXPLAIN allows. */
static sluice_status prepare_samples(qy_planner *p)
{
    const qy_value given = p->options->parameters;
    PF_TRY(PF_ARENA_NEW(p->arena, p->frame, p->ast->variables.count, p->err));
    for (size_t i = 0; p->frame && i < p->ast->parameters.count; i++) {
        const qy_value *value =
            given.kind == QY_MAP ? qy_map_find(given, qy_cstring(p->ast->parameters.items[i])) : NULL;
        if (value)
            p->frame[i] = *value;
        else
            p->frame = NULL;
    }
    p->plan->sampled = p->frame != NULL;
    return SLUICE_OK;
}

sluice_status qy_make_plan(const qy_ast *ast, qy_graph *graph, const qy_options *options, qy_plan *plan,
                           sluice_error *err)
{
    qy_planner p = {ast, plan, graph, options, .arena = &plan->arena, .err = err, .rows = 1};
    const qy_plan empty = *plan;
    if (pf_test_without("samples"))
        return plan_statement(p);
    if (!plan->sampled && !plan->samples_degrees) {
        PF_TRY(plan_statement(p));
        if (!plan->has_guesses || plan->cost < COSTLY)
            return SLUICE_OK;
        pf_arena_free(&plan->arena);
        *plan = empty;
    }
    PF_TRY(prepare_samples(&p));
    if (plan->samples_degrees)
        PF_TRY(qy_graph_open_stored(graph, &p.stored, err));
    const sluice_status status = plan_statement(p);
    qy_graph_close(p.stored);
    return status;
}
