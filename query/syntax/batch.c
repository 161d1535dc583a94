/* See batch.h. */
#include "query/syntax/batch.h"

#include "query/syntax/ast.h"
#include "store/format/utf8.h"

typedef struct action {
    uint32_t row;           /* the slot of UNWIND */
    uint32_t first_created; /* the slots from here on hold new elements; 0 before the first update */
    bool has_matched;
} action;

/* True for NULL. A function without arguments, such as datetime(), may read the clock. */
static bool depends_only_on_row(const action *a, const qy_expr *e)
{
    if (!e)
        return true;
    if (e->flags != 0 || e->kind == QY_X_PARAMETER || e->kind == QY_X_SUBQUERY)
        return false;
    if (e->kind == QY_X_FUNCTION && e->args.count == 0)
        return false;
    QY_EACH (argument, e->args)
        if (!depends_only_on_row(a, *argument))
            return false;
    return e->kind != QY_X_VARIABLE || e->slot == a->row;
}

static bool is_simple_element(const action *a, const qy_element *element)
{
    return element->computed.count == 0 && !element->condition && depends_only_on_row(a, element->properties);
}

static bool matches_single_nodes(const action *a, const qy_clause *match)
{
    QY_EACH (pattern, match->patterns)
        if (pattern->elements.count != 1 || !is_simple_element(a, &pattern->elements.items[0]))
            return false;
    return !match->where;
}

static bool creates_nothing_matchable(const action *a, const qy_pattern *pattern)
{
    for (size_t i = 0; i < pattern->elements.count; i++) {
        const qy_element *element = &pattern->elements.items[i];
        const bool is_new_node = i % 2 == 0 && element->slot >= a->first_created;
        if (!is_simple_element(a, element) || (is_new_node && a->has_matched))
            return false;
    }
    return true;
}

static bool writes_only_new_elements(const action *a, const qy_update *update)
{
    const qy_expr *target = update->target;
    if (update->kind == QY_U_CREATE)
        return creates_nothing_matchable(a, update->pattern);
    if (update->kind == QY_U_SET_PROPERTY && target->kind == QY_X_PROPERTY)
        target = target->args.items[0];
    else if (update->kind != QY_U_REPLACE && update->kind != QY_U_EXTEND && update->kind != QY_U_ADD_LABELS)
        return false;
    const bool is_new = target->kind == QY_X_VARIABLE && target->slot >= a->first_created;
    return is_new && update->computed.count == 0 && depends_only_on_row(a, update->value);
}

static bool accept_clause(action *a, const qy_clause *clause)
{
    if (clause->kind == QY_C_MATCH) {
        a->has_matched = true;
        return a->first_created == 0 && matches_single_nodes(a, clause);
    }
    if (clause->kind != QY_C_UPDATE)
        return false;
    if (a->first_created == 0)
        a->first_created = clause->first_slot;
    QY_EACH (update, clause->updates)
        if (!writes_only_new_elements(a, update))
            return false;
    return true;
}

static bool has_form_of_batch(const qy_query *query)
{
    const qy_branch *branch = &query->branches.items[0];
    const qy_clause *unwind = branch->clauses.items[0];
    if (query->branches.count != 1 || unwind->kind != QY_C_UNWIND || unwind->delimiter)
        return false;
    action a = {.row = unwind->items.items[0].slot};
    for (size_t i = 1; i < branch->clauses.count; i++)
        if (!accept_clause(&a, branch->clauses.items[i]))
            return false;
    return true;
}

bool qy_is_batch(const char *text)
{
    qy_ast ast = {.text = text, .length = strlen(text)};
    pf_arena arena = {0};
    PF_ERROR(cause);
    const bool is_valid = ast.length <= QY_MAX_TEXT_BYTES && st_utf8_is_valid(text, ast.length) &&
                          qy_parse(&ast, NULL, 0, &arena, &cause) == SLUICE_OK &&
                          qy_bind(&ast, &arena, &cause) == SLUICE_OK;
    const bool is_batch = is_valid && !ast.explain && !ast.profile && has_form_of_batch(ast.query);
    pf_arena_free(&arena);
    return is_batch;
}
