/*
 * Queries, and the clauses without a file of their own.
 */
#include "query/syntax/binder.h"

#include "query/run/procedures.h"

static sluice_status declare_item(qy_binder *b, qy_item *item, qy_kinds kinds)
{
    if (qy_lookup(b, item->symbol) != QY_ABSENT)
        return qy_fail_declared(b, item->at, item->symbol);
    return qy_declare(b, item->symbol, kinds, QY_ANY, &item->slot);
}

static sluice_status bind_update(qy_binder *b, qy_update *update)
{
    qy_expr *target = update->target;
    switch (update->kind) {
    case QY_U_CREATE:
        return qy_bind_create(b, update->pattern);
    case QY_U_SET_PROPERTY:
        PF_TRY(qy_bind_typed(b, target->args.items[0], QY_ENTITIES, "SET or REMOVE"));
        if (target->kind == QY_X_BINARY)
            PF_TRY(qy_bind_typed(b, target->args.items[1], QY_IS(QY_STRING), "the name of a property"));
        PF_TRY(qy_bind_expression(b, update->value));
        PF_TRY(qy_find_increment(b, update));
        return qy_find_sources(b, update);
    case QY_U_REPLACE:
    case QY_U_EXTEND:
        PF_TRY(qy_bind_typed(b, target, QY_ENTITIES, "SET"));
        PF_TRY(qy_bind_typed(b, update->value, QY_ENTITIES | QY_IS(QY_MAP), "SET of all properties"));
        return qy_find_sources(b, update);
    case QY_U_ADD_LABELS:
    case QY_U_REMOVE_LABELS:
        PF_TRY(qy_bind_names(b, &update->computed));
        return qy_bind_typed(b, target, QY_IS(QY_NODE), "a change of labels");
    case QY_U_DELETE:
    case QY_U_DETACH_DELETE:
        if (target->kind == QY_X_HAS_LABELS)
            return QY_INVALID(b, target->at, "InvalidDelete", "DELETE cannot remove a label; use REMOVE");
        return qy_bind_typed(b, target, QY_ENTITIES | QY_IS(QY_PATH) | QY_IS(QY_LIST), "DELETE");
    case QY_U_CREATE_RULE:
        return update->value ? qy_bind_typed(b, update->value, QY_IS(QY_MAP), "OPTIONS") : SLUICE_OK;
    case QY_U_DROP_RULE: /* the name may be one that an older release was given and did not keep */
        return qy_mention_names(b, QY_NAME_CONSTRAINT, update->names.items, update->names.count);
    default:
        return SLUICE_OK;
    }
}

static sluice_status bind_updates(qy_binder *b, const qy_updates *updates, size_t first)
{
    for (size_t i = first; i < updates->count; i++)
        PF_TRY(bind_update(b, &updates->items[i]));
    return SLUICE_OK;
}

/* Programs often pass APOC id(n) or [id(n)] for n, and finding an element by its id takes a scan. */
static void pass_elements(qy_expr **argument)
{
    qy_expr *e = *argument;
    if ((qy_expr_calls(e, "id") || qy_expr_calls(e, "elementId")) &&
        !(e->args.items[0]->kinds & ~(QY_ENTITIES | QY_IS(QY_NULL))))
        *argument = e->args.items[0];
    else if (e->kind == QY_X_LIST)
        QY_EACH (item, e->args)
            pass_elements(item);
}

static sluice_status bind_procedure(qy_binder *b, qy_clause *clause)
{
    const qy_procedure *procedure = clause->procedure;
    const qy_branch *top = b->ast->query->branches.items;
    if (procedure->access == QY_DEFINES && (b->ast->query->branches.count > 1 || clause != top->clauses.items[0] ||
                                            top->clauses.count != 2 || !qy_branch_return(top)))
        return QY_INVALID(b, clause->at, "InvalidClauseComposition",
                          "%s must start a statement, and only RETURN can follow", procedure->name);
    for (size_t i = 0; i < clause->arguments.count; i++)
        PF_TRY(qy_bind_typed(b, clause->arguments.items[i], qy_field_kinds(&procedure->inputs[i]), procedure->name));
    if (strncmp(procedure->name, "apoc.", 5) == 0 && procedure->input_count &&
        qy_field_kinds(procedure->inputs) == QY_ANY)
        pass_elements(clause->arguments.items);
    QY_EACH (argument, clause->arguments)
        b->ast->tests_ids |= (*argument)->may_hold_id;
    QY_EACH (item, clause->items)
        PF_TRY(declare_item(b, item, QY_ANY));
    clause->pattern_end = qy_slot_count(b);
    return clause->where ? qy_bind_condition(b, clause->where) : SLUICE_OK;
}

static sluice_status bind_call(qy_binder *b, qy_clause *clause)
{
    QY_EACH (import, clause->arguments) {
        PF_TRY(qy_bind_expression(b, *import));
        if ((*import)->kind != QY_X_VARIABLE || !(*import)->symbol)
            return QY_INVALID(b, (*import)->at, "UnexpectedSyntax", "a subquery can only import variables");
    }
    PF_TRY(qy_bind_query(b, clause->query, clause->imports, &clause->arguments, true));
    PF_TRY(qy_find_dependencies(b, clause->first_slot, clause->time + 1, &clause->outer));
    QY_EACH (column, clause->query->columns) {
        if (!column->named)
            return QY_INVALID(b, column->at, "NoExpressionAlias", "a column of a subquery needs a name; add AS name");
        if (qy_lookup(b, column->symbol) != QY_ABSENT)
            return qy_fail_declared(b, column->at, column->symbol);
        PF_TRY(qy_push_binding(b, column->symbol, column->slot, b->scope.level));
    }
    clause->pattern_end = qy_slot_count(b);
    QY_EACH (status, clause->items)
        PF_TRY(declare_item(b, status, QY_IS(QY_MAP)));
    return clause->on_error == QY_ON_ERROR_FAIL ? SLUICE_OK : qy_bind_count(b, clause->batch, "OF");
}

static sluice_status bind_load_csv(qy_binder *b, qy_clause *clause)
{
    PF_TRY(qy_bind_typed(b, clause->items.items->expr, QY_IS(QY_STRING), "LOAD CSV"));
    b->scope.load = clause;
    PF_TRY(declare_item(b, clause->items.items, QY_IS(clause->has_header ? QY_MAP : QY_LIST)));
    qy_note_source(b, clause->items.items->slot, clause->items.items->expr);
    PF_TRY(qy_add_slot(b, 0, QY_IS(QY_INTEGER), QY_ANY, &(uint32_t){0}));
    return qy_add_slot(b, 0, QY_IS(QY_STRING), QY_ANY, &(uint32_t){0});
}

static sluice_status bind_clause(qy_binder *b, qy_clause *clause)
{
    switch (clause->kind) {
    case QY_C_MATCH:
        PF_TRY(qy_bind_match(b, clause));
        return clause->optional ? qy_find_dependencies(b, clause->first_slot, clause->time, &clause->outer) : SLUICE_OK;
    case QY_C_UNWIND: {
        qy_item *item = clause->items.items;
        if (clause->delimiter)
            return bind_load_csv(b, clause);
        PF_TRY(qy_bind_expression(b, item->expr));
        qy_kinds kinds = item->expr->kinds == QY_IS(QY_LIST) ? item->expr->item_kinds : QY_ANY;
        PF_TRY(declare_item(b, item, kinds));
        qy_note_source(b, item->slot, item->expr);
        return SLUICE_OK;
    }
    case QY_C_UPDATE:
        return bind_updates(b, &clause->updates, 0);
    case QY_C_MERGE:
        PF_TRY(qy_bind_match(b, clause));
        PF_TRY(bind_updates(b, &clause->updates, 1));
        PF_TRY(bind_updates(b, &clause->on_match, 0));
        return qy_find_first_increments(b, clause);
    case QY_C_PROCEDURE:
        return bind_procedure(b, clause);
    case QY_C_SUBQUERY:
        return bind_call(b, clause);
    default:
        return qy_bind_projection(b, clause);
    }
}

static sluice_status enter_branch(qy_binder *b, const qy_branch *branch, uint8_t imports, const qy_exprs *listed)
{
    uint32_t top = (uint32_t)b->bindings.count;
    qy_scope inner = {.floor = top, .imports = top, .level = b->scope.level + 1, .base = qy_slot_count(b)};
    if (imports == QY_IMPORT_ALL)
        inner.floor = inner.imports = b->scope.floor;
    else if (imports == QY_IMPORT_BY_WITH && branch->clauses.items[0]->kind == QY_C_WITH)
        inner.floor = b->scope.floor;
    else if (imports == QY_IMPORT_LISTED)
        QY_EACH (import, *listed)
            PF_TRY(qy_push_binding(b, (*import)->symbol, (*import)->slot, b->scope.level));
    inner.imports_end = (uint32_t)b->bindings.count;
    b->scope = inner;
    return SLUICE_OK;
}

static sluice_status bind_branch(qy_binder *b, const qy_branch *branch, bool must_conclude)
{
    QY_EACH (each, branch->clauses) {
        qy_clause *clause = *each;
        if (b->time == QY_MAX_OPERATORS)
            return qy_fail_length(b->err);
        clause->time = ++b->time;
        clause->first_slot = qy_slot_count(b);
        qy_note_clause(b, clause);
        PF_TRY(bind_clause(b, clause));
        clause->end_slot = qy_slot_count(b);
        clause->is_volatile = b->last_volatile >= clause->time;
    }
    const qy_clause *last = branch->clauses.items[branch->clauses.count - 1];
    bool returns_nothing = last->kind == QY_C_PROCEDURE  ? !last->procedure->output_count
                           : last->kind == QY_C_SUBQUERY ? !last->query->columns.count && !last->items.count
                                                         : last->writes;
    if (must_conclude && last->kind != QY_C_RETURN && !returns_nothing)
        return QY_HINT(b,
                       QY_INVALID(b, last->end, "InvalidClauseComposition", "a query must end with RETURN or a write"),
                       "add RETURN and the values that you want");
    return SLUICE_OK;
}

/* The branches of a UNION name the same columns, in any order. Each gets the order of the first. */
static sluice_status align_columns(qy_binder *b, const qy_query *query, const qy_branch *branch)
{
    qy_clause *result = qy_branch_return(branch);
    bool same = query->columns.count == (result ? result->items.count : 0);
    for (size_t i = 0; same && i < query->columns.count; i++) {
        qy_item *items = result->items.items, displaced = items[i];
        size_t j = i;
        while (j < result->items.count && items[j].symbol != query->columns.items[i].symbol)
            j++;
        same = j < result->items.count;
        if (same) {
            items[i] = items[j];
            items[j] = displaced;
        }
    }
    if (same)
        return SLUICE_OK;
    return QY_HINT(b,
                   QY_INVALID(b, (result ? result : branch->clauses.items[0])->at, "DifferentColumnsInUnion",
                              "the parts of a UNION must return the same columns"),
                   "give them the same names with AS");
}

sluice_status qy_bind_query(qy_binder *b, qy_query *query, uint8_t imports, const qy_exprs *listed, bool must_conclude)
{
    const qy_scope outer = b->scope;
    size_t bindings = b->bindings.count;
    QY_EACH (branch, query->branches) {
        PF_TRY(enter_branch(b, branch, imports, listed));
        b->scope.load = must_conclude ? outer.load : NULL; /* an expression captures only variables */
        PF_TRY(bind_branch(b, branch, must_conclude));
        qy_pop_bindings(b, bindings);
        b->scope = outer;
    }
    const qy_clause *result = qy_branch_return(query->branches.items);
    for (size_t i = 0; result && i < result->items.count; i++) {
        qy_item column = result->items.items[i];
        if (query->branches.count > 1 || query->copies)
            PF_TRY(qy_add_slot(b, column.symbol, QY_ANY, QY_ANY, &column.slot));
        PF_TRY(QY_PUSH(b, &query->columns, column));
    }
    QY_EACH (branch, query->branches)
        PF_TRY(align_columns(b, query, branch));
    return SLUICE_OK;
}

sluice_status qy_bind(qy_ast *ast, pf_arena *arena, sluice_error *err)
{
    qy_binder b = {.ast = ast, .arena = arena, .err = err};
    PF_TRY(PF_ARENA_NEW(arena, b.newest, ast->symbols.count, err));
    for (uint32_t slot = 0; qy_slot_count(&b) < ast->parameters.count;)
        PF_TRY(qy_add_slot(&b, 0, QY_ANY, QY_ANY, &slot));
    return qy_bind_query(&b, ast->query, QY_IMPORT_ALL, NULL, true);
}
