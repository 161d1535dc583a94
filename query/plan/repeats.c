/* See repeats.h. */
#include "query/plan/repeats.h"
#include "platform/test_switch.h"
#include "query/plan/match.h"

#define MAX_COUNTS 8 /* of one clause, each of which takes a pass over its columns */

/* The operand x of a comparison such as `x > 0` or `1 <= x`, which has the same result for all positive x; or NULL. */
static const qy_expr *tested_for_zero(const qy_expr *e)
{
    for (size_t i = 0; i < 2 && e->kind == QY_X_BINARY && e->variant <= QY_GREATER_EQUAL; i++) {
        const qy_expr *bound = e->args.items[!i];
        const bool splits_below_bound = i == 0 ? e->variant == QY_LESS || e->variant == QY_GREATER_EQUAL
                                               : e->variant == QY_GREATER || e->variant == QY_LESS_EQUAL;
        if (bound->kind == QY_X_LITERAL && bound->value.kind == QY_INTEGER &&
            bound->value.integer == (splits_below_bound ? 1 : 0))
            return e->args.items[i];
    }
    return NULL;
}

/* ---- random values, which make repeated rows differ ---- */

static bool is_random(const qy_expr *e)
{
    return e->flags & QY_HAS_RANDOM;
}

static bool has_random_item(const qy_items *items)
{
    QY_EACH (item, *items)
        if (is_random(item->expr))
            return true;
    return false;
}

/* Apart from its ORDER BY and the list of an UNWIND. */
static bool has_random_value(const qy_clause *clause)
{
    QY_EACH (e, clause->conditions)
        if (is_random(*e))
            return true;
    return (clause->where && is_random(clause->where)) || has_random_item(&clause->keys) ||
           has_random_item(&clause->aggregates);
}

/* ---- clauses ---- */

static bool reads_count(const qy_expr *e, uint32_t slot)
{
    const qy_expr *tested = tested_for_zero(e);
    if (tested && is_variable(tested, slot))
        return false;
    QY_EACH (arg, e->args)
        if (reads_count(*arg, slot))
            return true;
    return is_variable(e, slot);
}

static bool ignores_repeats(const qy_clause *clause, const qy_item *aggregate)
{
    const qy_expr *e = aggregate->expr;
    if (e->variant || qy_expr_calls(e, "min") || qy_expr_calls(e, "max"))
        return true;
    if (!qy_expr_calls(e, "count") || clause->aggregates.count > MAX_COUNTS || pf_test_without("ignored_repeats"))
        return false;
    QY_EACH (item, clause->items)
        if (reads_count(item->expr, aggregate->slot))
            return false;
    QY_EACH (key, clause->order)
        if (reads_count(key->expr, aggregate->slot))
            return false;
    return !clause->where || !reads_count(clause->where, aggregate->slot);
}

/* Does a repeated input row only repeat rows of its output? */
static bool passes_repeats_on(const qy_clause *clause)
{
    if (has_random_value(clause))
        return false;
    if (clause->kind == QY_C_MATCH || qy_match_is_plain_projection(clause))
        return true;
    if (pf_test_without("ignored_repeats"))
        return false;
    if (clause->kind == QY_C_UNWIND)
        return !clause->delimiter && !has_random_item(&clause->items);
    return clause->order.count && !has_random_item(&clause->order) && !clause->distinct && !clause->aggregates.count &&
           !clause->skip && !clause->limit;
}

/* As in `RETURN true LIMIT 1`. With any other column, a different search could return a different first row. */
static bool reports_existence(const qy_clause *clause)
{
    const qy_expr *limit = clause->limit;
    if (clause->kind != QY_C_RETURN || clause->skip || !limit || limit->kind != QY_X_LITERAL ||
        limit->value.kind != QY_INTEGER || limit->value.integer != 1)
        return false;
    QY_EACH (key, clause->keys)
        if (key->expr->kind != QY_X_LITERAL)
            return false;
    return !pf_test_without("ignored_repeats");
}

qy_clause *const *qy_find_consumer(qy_clause *const *first, qy_clause *const *end, qy_row_use use)
{
    qy_clause *const *each = first;
    while (each < end && passes_repeats_on(*each))
        each++;
    if (each == end && use == QY_USES_DISTINCT_ROWS)
        return end[-1]->kind == QY_C_RETURN && !pf_test_without("ignored_repeats") ? end - 1 : NULL;
    if (each == end)
        return use == QY_USES_EXISTENCE ? end : NULL;
    QY_EACH (aggregate, (*each)->aggregates)
        if (!ignores_repeats(*each, aggregate))
            return NULL;
    const bool merges_rows = (*each)->distinct || (*each)->aggregates.count || reports_existence(*each);
    return merges_rows && !has_random_value(*each) ? each : NULL;
}

/* ---- subqueries in expressions ---- */

static bool is_subquery(const qy_expr *e, uint8_t variant)
{
    return e && e->kind == QY_X_SUBQUERY && e->variant == variant;
}

/* The list of which the expression only asks whether it has some item, or NULL. */
static const qy_expr *tested_for_item(const qy_expr *e)
{
    const qy_expr *count = tested_for_zero(e);
    if (count && qy_expr_calls(count, "size"))
        return count->args.items[0];
    if (qy_expr_calls(e, "isEmpty"))
        return e->args.items[0];
    const bool searches = e->kind == QY_X_QUANTIFIER ? e->variant != QY_ONE_OF && !is_random(e)
                                                     : e->kind == QY_X_BINARY && e->variant == QY_IN;
    return searches ? e->args.items[1] : NULL;
}

/* For a comparison of a COUNT with an integer, whose result is the same for all greater counts. */
static void find_enough_rows(const qy_expr *e, qy_count_plan *counts)
{
    for (size_t i = 0; i < 2 && e->kind == QY_X_BINARY && e->variant <= QY_GREATER_EQUAL; i++) {
        const qy_expr *count = e->args.items[i], *bound = e->args.items[!i];
        if (is_subquery(count, QY_S_COUNT) && bound->kind == QY_X_LITERAL && bound->value.kind == QY_INTEGER &&
            bound->value.integer >= 0 && bound->value.integer < INT64_MAX)
            counts[count->slot].enough = bound->value.integer + 1;
    }
}

static void study_expression(const qy_expr *e, qy_row_use *uses, qy_count_plan *counts)
{
    if (!e || !(e->flags & QY_HAS_SUBQUERY))
        return;
    find_enough_rows(e, counts);
    const qy_expr *count = tested_for_zero(e), *list = tested_for_item(e);
    if (is_subquery(count, QY_S_COUNT))
        uses[count->slot] = QY_USES_EXISTENCE;
    if (is_subquery(list, QY_S_COLLECT))
        uses[list->slot] = QY_USES_DISTINCT_ROWS;
    QY_EACH (arg, e->args)
        study_expression(*arg, uses, counts);
}

/* It reads WHERE as it was written, since the conditions that are derived from it may share their operands. */
static void study_query(const qy_query *query, qy_row_use *uses, qy_count_plan *counts)
{
    QY_EACH (branch, query->branches)
        QY_EACH (each, branch->clauses) {
            const qy_clause *clause = *each;
            study_expression(clause->where, uses, counts);
            QY_EACH (key, clause->keys)
                study_expression(key->expr, uses, counts);
            if (clause->kind == QY_C_SUBQUERY)
                study_query(clause->query, uses, counts);
        }
}

sluice_status qy_find_subquery_uses(qy_planner *p, qy_row_use **ret_uses)
{
    const bool studies = p->ast->subqueries.count > 0 && !pf_test_without("ignored_repeats");
    PF_TRY(PF_ARENA_NEW(p->arena, *ret_uses, p->ast->subqueries.count, p->err));
    if (studies)
        study_query(p->ast->query, *ret_uses, p->plan->counts);
    QY_EACH (e, p->ast->subqueries) {
        if ((*e)->variant <= QY_S_PATTERN)
            (*ret_uses)[(*e)->slot] = QY_USES_EXISTENCE;
        if (studies)
            study_query((*e)->query, *ret_uses, p->plan->counts);
    }
    return SLUICE_OK;
}
