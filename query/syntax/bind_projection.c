/*
 * WITH and RETURN.
 *
 * The columns without an aggregate are the keys. ORDER BY, WHERE and the columns with an aggregate are bound in the
 * scope before the clause, then rewritten: a part that equals a key or an aggregate reads its slot instead. After
 * grouping or DISTINCT, no other earlier variable may remain.
 */
#include "query/syntax/binder.h"
#include <math.h>

#define MAX_COLUMNS     2000 /* rewriting takes time in proportion to them */
#define WATCHED_COLUMNS 64

typedef struct rewriter {
    qy_binder *b;
    qy_clause *clause;
    bool in_column;  /* and not in ORDER BY or WHERE */
    bool aggregates; /* the whole expression has an aggregate */
} rewriter;

/* [1] is equivalent to [1.0], but not the same. */
static bool same_literal(qy_value x, qy_value y)
{
    if (x.kind != y.kind)
        return false;
    if (!qy_has_kind(x, QY_CONTAINERS))
        return qy_order(x, y) == 0 && (x.kind != QY_FLOAT || !signbit(x.real) == !signbit(y.real));
    bool same = x.length == y.length;
    for (size_t i = 0; same && i < qy_part_count(x); i++)
        same = same_literal(x.items[i], y.items[i]);
    return same;
}

static bool same_names(const qy_names *x, const qy_names *y)
{
    bool same = x->count == y->count;
    for (size_t i = 0; same && i < x->count; i++)
        same = qy_name_equal(&x->items[i], &y->items[i]);
    return same;
}

static bool same_expression(const qy_binder *b, const qy_expr *x, const qy_expr *y)
{
    if (x->kind != y->kind || x->variant != y->variant || x->args.count != y->args.count)
        return false;
    for (size_t i = 0; i < x->args.count; i++)
        if (!same_expression(b, x->args.items[i], y->args.items[i]))
            return false;
    const qy_variable *variables = b->ast->variables.items;
    switch (x->kind) {
    case QY_X_VARIABLE:
        return x->slot == y->slot || (variables[x->slot].local && variables[y->slot].local && x->symbol == y->symbol);
    case QY_X_PARAMETER:
        return x->slot == y->slot;
    case QY_X_PROPERTY:
        return qy_name_equal(&x->name, &y->name);
    case QY_X_FUNCTION:
    case QY_X_AGGREGATE:
        return x->function == y->function && !(x->function->flags & QY_RANDOM);
    case QY_X_LITERAL:
        return same_literal(x->value, y->value);
    case QY_X_HAS_LABELS:
        return same_names(&x->labels, &y->labels);
    case QY_X_SUBQUERY:
        return x->end > x->at && x->end - x->at == y->end - y->at &&
               memcmp(b->ast->text + x->at, b->ast->text + y->at, x->end - x->at) == 0;
    default:
        return true;
    }
}

static const qy_item *find_item(const qy_binder *b, const qy_items *items, const qy_expr *e)
{
    QY_EACH (item, *items)
        if (same_expression(b, item->expr, e))
            return item;
    return NULL;
}

static sluice_status fail_ambiguous(qy_binder *b, const qy_expr *e)
{
    return QY_HINT(
        b, QY_INVALID(b, e->at, "AmbiguousAggregationExpression", "this is neither a grouping key nor aggregated"),
        "make it a column of a WITH, and combine it with the aggregate afterwards");
}

static sluice_status fail_columns(qy_binder *b)
{
    return pf_fail(b->err, SLUICE_RESOURCE_LIMIT, "a clause has more than %d columns or aggregates", MAX_COLUMNS);
}

static sluice_status rewrite(const rewriter *r, qy_expr **place)
{
    qy_binder *b = r->b;
    qy_clause *clause = r->clause;
    qy_expr *e = *place;
    if (e->kind == QY_X_LITERAL || e->kind == QY_X_PARAMETER)
        return SLUICE_OK;
    if (clause->keys.count + clause->aggregates.count > WATCHED_COLUMNS)
        PF_TRY(st_watch_step(b->ast->watch, 0, b->err));
    const qy_item *found = find_item(b, e->kind == QY_X_AGGREGATE ? &clause->aggregates : &clause->keys, e);
    if (found && r->aggregates && e->kind != QY_X_AGGREGATE && e->kind != QY_X_VARIABLE && e->kind != QY_X_PROPERTY &&
        !r->in_column && qy_expr_reads(e, b->scope.base, clause->first_slot))
        return fail_ambiguous(b, e);
    if (found && (!r->in_column || e->kind == QY_X_AGGREGATE || e->kind == QY_X_VARIABLE || e->kind == QY_X_PROPERTY))
        return qy_read_slot(b, found->slot, e->at, e->end, place);
    if (e->kind == QY_X_AGGREGATE && r->in_column) {
        qy_item aggregate = {.expr = e, .at = e->at};
        if (clause->aggregates.count == MAX_COLUMNS)
            return fail_columns(b);
        PF_TRY(qy_add_slot(b, 0, e->kinds, QY_ANY, &aggregate.slot));
        qy_note_source(b, aggregate.slot, e);
        PF_TRY(QY_PUSH(b, &clause->aggregates, aggregate));
        return qy_read_slot(b, aggregate.slot, e->at, e->end, place);
    }
    bool grouped = clause->distinct || clause->aggregates.count || r->in_column;
    if (e->kind == QY_X_VARIABLE && grouped && e->slot >= b->scope.base && e->slot < clause->first_slot)
        return r->in_column ? fail_ambiguous(b, e)
                            : QY_HINT(b,
                                      QY_INVALID(b, e->at, "UndefinedVariable",
                                                 "variable `%s` is not defined after DISTINCT or an aggregate",
                                                 qy_symbol_name(b, e->symbol)),
                                      "make this expression a column, and use its alias");
    QY_EACH (arg, e->args)
        PF_TRY(rewrite(r, arg));
    if (e->kind == QY_X_AGGREGATE)
        return QY_INVALID(b, e->at, "InvalidAggregation", "an aggregate in ORDER BY must also be a column");
    return SLUICE_OK;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Puts the variables in scope, sorted by name, before the listed columns. RETURN leaves out the imported ones. */
static sluice_status expand_star(qy_binder *b, qy_clause *clause)
{
    typedef struct named {
        const char *name;
        uint32_t symbol;
    } named;
    PF_ARRAY(named) names = {0};
    for (size_t i = b->scope.floor; i < b->bindings.count; i++) {
        const qy_binding *binding = &b->bindings.items[i];
        if (b->newest[binding->symbol] == i + 1 && (binding->level == b->scope.level || clause->kind == QY_C_WITH))
            PF_TRY(QY_PUSH(b, &names, (named){qy_symbol_name(b, binding->symbol), binding->symbol}));
    }
    if (!names.count && clause->kind == QY_C_RETURN && b->scope.floor == b->bindings.count)
        return QY_INVALID(b, clause->at, "NoVariablesInScope", "RETURN * needs a variable in scope");
    PF_ARRAY_SORT(&names, compare_names);
    qy_items listed = clause->items;
    if (listed.count > MAX_COLUMNS || names.count > MAX_COLUMNS)
        return fail_columns(b);
    clause->items = (qy_items){0};
    QY_EACH (name, names) {
        qy_item item = {.at = clause->at, .symbol = name->symbol, .named = true};
        bool replaced = false;
        QY_EACH (other, listed)
            replaced = replaced || other->symbol == name->symbol;
        if (replaced)
            continue;
        PF_TRY(qy_read_slot(b, qy_lookup(b, name->symbol), clause->at, clause->at, &item.expr));
        item.expr->symbol = name->symbol;
        PF_TRY(QY_PUSH(b, &clause->items, item));
    }
    QY_EACH (item, listed)
        PF_TRY(QY_PUSH(b, &clause->items, *item));
    return SLUICE_OK;
}

static sluice_status assign_slot(qy_binder *b, qy_item *item)
{
    const qy_expr *e = item->expr;
    item->slot = e->slot;
    if (e->kind == QY_X_VARIABLE)
        return SLUICE_OK;
    PF_TRY(qy_add_slot(b, item->symbol, e->kinds, e->item_kinds, &item->slot));
    qy_note_source(b, item->slot, e);
    return SLUICE_OK;
}

static sluice_status bind_columns(qy_binder *b, qy_clause *clause)
{
    if (clause->items.count > MAX_COLUMNS)
        return fail_columns(b);
    b->scope.may_aggregate = true;
    QY_EACH (item, clause->items) {
        PF_TRY(qy_bind_expression(b, item->expr));
        if (item->expr->flags & QY_HAS_AGGREGATE)
            continue;
        PF_TRY(assign_slot(b, item));
        PF_TRY(QY_PUSH(b, &clause->keys, *item));
    }
    b->scope.may_aggregate = false;
    if (clause->keys.count == clause->items.count)
        return SLUICE_OK;
    QY_EACH (item, clause->items) {
        if (item->expr->flags & QY_HAS_AGGREGATE) {
            PF_TRY(rewrite(&(rewriter){b, clause, true, true}, &item->expr));
            PF_TRY(assign_slot(b, item));
        } else {
            PF_TRY(qy_read_slot(b, item->slot, item->at, item->expr->end, &item->expr));
        }
    }
    return SLUICE_OK;
}

sluice_status qy_bind_count(qy_binder *b, qy_expr *e, const char *keyword)
{
    uint32_t earlier = qy_slot_count(b);
    if (!e)
        return SLUICE_OK;
    PF_TRY(qy_bind_expression(b, e));
    if (qy_expr_reads(e, 0, earlier))
        return QY_INVALID(b, e->at, "NonConstantExpression", "%s cannot depend on a variable; use a parameter",
                          keyword);
    if (!(e->kinds & QY_IS(QY_INTEGER)))
        return QY_INVALID(b, e->at, "InvalidArgumentType", "%s needs an integer", keyword);
    if (e->kind == QY_X_LITERAL && e->value.integer < 0)
        return QY_INVALID(b, e->at, "NegativeIntegerArgument", "%s cannot be negative", keyword);
    return SLUICE_OK;
}

static sluice_status push_columns(qy_binder *b, const qy_clause *clause)
{
    for (uint32_t i = b->scope.imports; i < b->scope.imports_end; i++) {
        qy_binding import = b->bindings.items[i];
        PF_TRY(qy_push_binding(b, import.symbol, import.slot, import.level));
    }
    size_t first = b->bindings.count;
    QY_EACH (item, clause->items) {
        if (b->newest[item->symbol] > first)
            return QY_HINT(b,
                           QY_INVALID(b, item->at, "ColumnNameConflict", "two columns are named `%s`",
                                      qy_symbol_name(b, item->symbol)),
                           "rename one with AS");
        PF_TRY(qy_push_binding(b, item->symbol, item->slot, b->scope.level));
    }
    return SLUICE_OK;
}

sluice_status qy_bind_projection(qy_binder *b, qy_clause *clause)
{
    if (clause->star)
        PF_TRY(expand_star(b, clause));
    PF_TRY(bind_columns(b, clause));
    uint32_t floor = (uint32_t)b->bindings.count;
    PF_TRY(push_columns(b, clause));
    b->scope.may_aggregate = clause->aggregates.count > 0;
    const size_t reads = b->reads.count;
    QY_EACH (key, clause->order) {
        PF_TRY(qy_bind_expression(b, key->expr));
        PF_TRY(rewrite(&(rewriter){b, clause, false, key->expr->flags & QY_HAS_AGGREGATE}, &key->expr));
    }
    b->reads.count = reads; /* the order only selects rows */
    b->scope.may_aggregate = false;
    PF_TRY(qy_bind_count(b, clause->skip, "SKIP"));
    PF_TRY(qy_bind_count(b, clause->limit, "LIMIT"));
    if (clause->where) {
        PF_TRY(qy_bind_condition(b, clause->where));
        PF_TRY(rewrite(&(rewriter){b, clause, false, false}, &clause->where));
    }
    b->scope.floor = floor;
    if (clause->distinct || clause->aggregates.count)
        b->scope.load = NULL;
    QY_EACH (item, clause->items)
        if (clause->kind == QY_C_WITH && !item->named)
            return QY_INVALID(b, item->at, "NoExpressionAlias", "an expression in WITH needs a name; add AS name");
    return SLUICE_OK;
}
