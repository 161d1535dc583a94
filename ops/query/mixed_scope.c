/*
 * Resolves the names in a query to columns, for the rewriter of mixed columns (mixed_impl.h).
 *
 * As in DuckDB, a name means a column of the FROM clause, or else an alias in the select list, or else something in the
 * enclosing query. Case does not matter.
 */
#include "ops/query/mixed_impl.h"
#include <strings.h>

void mx_add_column(mx_rewriter *r, mx_columns *columns, mx_column column)
{
    if (PF_ARENA_RESERVE(&r->tree.arena, columns, 1, NULL) == SLUICE_OK) /* the arena remembers a failure */
        columns->items[columns->count++] = column;
}

bool mx_same_name(const char *a, const char *b)
{
    return a && b && strcasecmp(a, b) == 0;
}

mx_column *mx_find_column(const mx_columns *columns, size_t first, const char *name)
{
    for (size_t i = first; i < columns->count; i++)
        if (!columns->items[i].is_merged && mx_same_name(columns->items[i].name, name))
            return &columns->items[i];
    return NULL;
}

const mx_column *mx_column_at(const mx_columns *columns, uint64_t position)
{
    for (size_t i = 0; i < columns->count && !columns->items[i].is_gap; i++)
        if (i + 1 == position)
            return &columns->items[i];
    return NULL;
}

mx_value mx_first_mixed(const mx_columns *columns)
{
    for (size_t i = 0; i < columns->count; i++)
        if (columns->items[i].value.property)
            return columns->items[i].value;
    return (mx_value){0};
}

mx_value mx_either(mx_rewriter *r, mx_value a, mx_value b)
{
    if (a.kind < b.kind)
        return mx_either(r, b, a);
    if (!a.property)
        return a.kind == b.kind || b.kind == MX_NULL ? a : (mx_value){0};
    if (b.kind == MX_UNKNOWN || b.kind == MX_STRING) /* a text would be read as JSON */
        mx_warn(r, a);
    return a;
}

/* ---- references ---- */

const char *mx_last_name(mx_rewriter *r, const sql_node *reference)
{
    const sql_node *name = sql_elements(reference, "column_names");
    while (name && name->next)
        name = name->next;
    return sql_string(&r->tree, name);
}

/* NULL if the reference is not qualified. */
static const char *table_name(mx_rewriter *r, const sql_node *reference)
{
    const sql_node *name = sql_elements(reference, "column_names");
    if (!name || !name->next)
        return NULL;
    while (name->next->next)
        name = name->next;
    return sql_string(&r->tree, name);
}

/* Sets *passed_gap if a gap may have the column. */
static const mx_column *find_input(const mx_scope *scope, const char *table, const char *name, bool *passed_gap)
{
    for (size_t i = 0; i < scope->inputs.count; i++) {
        const mx_column *column = &scope->inputs.items[i];
        if (table ? !mx_same_name(column->table, table) : column->is_merged)
            continue;
        if (mx_same_name(column->name, name))
            return column;
        *passed_gap |= column->is_gap;
    }
    return NULL;
}

/* A gap passes columns on under their names, as COLUMNS() and query_table() do. The macros fail if that guess is wrong. */
static mx_value guess_by_name(const sql_session *session, const char *name)
{
    mx_value value = {0};
    for (const sql_table *table = session->tables; table; table = table->next)
        for (uint32_t i = 0; i < table->source->count && !value.property; i++)
            if (mx_same_name(table->source->specs[i].name, name))
                value = mx_property(table->source, table->source->specs[i].name);
    return value;
}

mx_value mx_resolve(mx_rewriter *r, const mx_scope *scope, const sql_node *reference)
{
    const char *table = table_name(r, reference), *name = mx_last_name(r, reference);
    bool passed_gap = false;
    for (; scope; scope = scope->outer) {
        const mx_column *input = find_input(scope, table, name, &passed_gap);
        const mx_column *result = table || scope->cte ? NULL : mx_find_column(&scope->results, 0, name);
        if (input || result)
            return (result && (!input || (scope->prefers_results && !input->is_grouped)) ? result : input)->value;
    }
    return passed_gap ? guess_by_name(r->session, name) : (mx_value){0};
}
