/*
 * Resolves the names in a query to columns, for the rewriter of mixed columns (mixed_impl.h).
 *
 * As in DuckDB, a name means a column of the FROM clause, or else a whole row of one of its tables, or else an alias in the
 * select list, or else something in the enclosing query. Further parts of a dotted name are fields. Case does not matter.
 */
#include "ops/sql/mixed_impl.h"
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

const char *mx_origin(mx_value value)
{
    return value.property ? value.property : value.contained;
}

mx_value mx_first_mixed(const mx_columns *columns)
{
    for (size_t i = 0; i < columns->count; i++) {
        const mx_value value = columns->items[i].value;
        if (mx_origin(value))
            return value.property ? value : (mx_value){.kind = MX_MIXED, .property = value.contained};
    }
    return (mx_value){0};
}

/* ---- containers ---- */

/* A container with more containers in it loses its shape. That bounds the depth and the work of mx_either and mx_field,
 * although each alias in a query can double a shape. */
#define MAX_NESTED 128

static mx_value limit_shape(mx_rewriter *r, mx_value container)
{
    if (container.nested_count <= MAX_NESTED)
        return container;
    mx_refuse(r, container);
    return (mx_value){.contained = container.contained};
}

static uint32_t count_containers(mx_value value)
{
    return value.contained ? value.nested_count + 1 : 0;
}

mx_value mx_struct_of(mx_rewriter *r, mx_columns fields)
{
    const char *property = mx_first_mixed(&fields).property;
    mx_columns *kept = property ? pf_arena_alloc(&r->tree.arena, 1, sizeof *kept) : NULL;
    if (kept)
        *kept = fields;
    mx_value value = {.contained = property, .fields = kept};
    for (size_t i = 0; i < fields.count && value.nested_count <= MAX_NESTED; i++)
        value.nested_count += count_containers(fields.items[i].value);
    return limit_shape(r, value);
}

mx_value mx_list_of(mx_rewriter *r, mx_value element)
{
    mx_value *kept = mx_origin(element) ? pf_arena_alloc(&r->tree.arena, 1, sizeof *kept) : NULL;
    if (kept)
        *kept = element;
    return limit_shape(
        r, (mx_value){.nested_count = count_containers(element), .contained = mx_origin(element), .element = kept});
}

/* A container of unknown shape usually keeps the names of properties. The macros fail if that guess is wrong. */
static mx_value guess_by_name(const sql_session *session, const char *name)
{
    mx_value value = {0};
    for (const sql_table *table = session->tables; table; table = table->next)
        for (uint32_t i = 0; i < table->source->count && !value.property; i++)
            if (mx_same_name(table->source->specs[i].name, name))
                value = mx_property(table->source, table->source->specs[i].name);
    return value;
}

mx_value mx_field(mx_rewriter *r, mx_value container, const char *name)
{
    if (!container.contained)
        return (mx_value){0};
    const mx_column *field = container.fields ? mx_find_column(container.fields, 0, name) : NULL;
    if (field)
        return field->value;
    for (size_t i = 0; container.fields && i < container.fields->count; i++) {
        field = &container.fields->items[i];
        if (field->is_gap && field->value.contained)
            return mx_field(r, field->value, name);
    }
    if (container.fields)
        return (mx_value){0};
    return guess_by_name(r->session, name);
}

mx_value mx_element(mx_value container)
{
    return container.element ? *container.element : (mx_value){.contained = container.contained};
}

/* `a` is a container. DuckDB pairs the fields of structs by name. */
static mx_value either_container(mx_rewriter *r, mx_value a, mx_value b)
{
    if (a.element && b.element)
        return mx_list_of(r, mx_either(r, *a.element, *b.element));
    if (!a.fields || !b.fields || a.fields == b.fields) {
        if (b.kind != MX_NULL && !(a.fields && b.fields))
            mx_refuse(r, a);
        return b.property ? b : a;
    }
    mx_columns fields = {0};
    for (size_t i = 0; i < a.fields->count; i++)
        mx_add_column(r, &fields, a.fields->items[i]);
    for (size_t i = 0; i < b.fields->count; i++) {
        mx_column *same = mx_find_column(&fields, 0, b.fields->items[i].name);
        if (same)
            same->value = mx_either(r, same->value, b.fields->items[i].value);
        else
            mx_add_column(r, &fields, b.fields->items[i]);
    }
    return mx_struct_of(r, fields);
}

mx_value mx_either(mx_rewriter *r, mx_value a, mx_value b)
{
    if (a.contained || b.contained)
        return a.contained ? either_container(r, a, b) : either_container(r, b, a);
    if (a.kind < b.kind)
        return mx_either(r, b, a);
    if (!a.property)
        return a.kind == b.kind || b.kind == MX_NULL ? a : (mx_value){0};
    if (b.kind == MX_UNKNOWN || b.kind == MX_STRING) /* a text would be read as JSON */
        mx_refuse(r, a);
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

bool mx_is_in_table(const mx_column *column, const char *table)
{
    static const char unnamed[] = "unnamed_subquery"; /* DuckDB numbers those after the first */
    return column->table ? mx_same_name(column->table, table) : strncasecmp(table, unnamed, strlen(unnamed)) == 0;
}

/* `table` may be NULL. Sets *guess, unless it is set, if a gap may have a mixed column or a container with this name. */
static const mx_column *find_input(mx_rewriter *r, const mx_scope *scope, const char *table, const char *name,
                                   mx_value *guess)
{
    for (size_t i = 0; i < scope->inputs.count; i++) {
        mx_column *column = &scope->inputs.items[i];
        if (!(table ? mx_is_in_table(column, table) : !column->is_merged))
            continue;
        if (mx_same_name(column->name, name))
            return column;
    }
    for (size_t i = 0; i < scope->inputs.count && !mx_origin(*guess); i++) {
        const mx_column *column = &scope->inputs.items[i];
        if (column->is_gap && (!table || mx_is_in_table(column, table)))
            *guess = mx_field(r, column->value, name);
    }
    return NULL;
}

static bool find_row(mx_rewriter *r, const mx_scope *scope, const char *table, mx_value *ret_row)
{
    mx_columns fields = {0};
    for (size_t i = 0; i < scope->inputs.count; i++) {
        mx_column *column = &scope->inputs.items[i];
        if (mx_is_in_table(column, table)) {
            mx_add_column(r, &fields,
                          (mx_column){.name = column->name, .value = column->value, .is_gap = column->is_gap});
        }
    }
    *ret_row = mx_struct_of(r, fields);
    return fields.count > 0;
}

static mx_value follow_fields(mx_rewriter *r, mx_value value, const sql_node *field, const sql_node *end)
{
    for (; field != end; field = field->next)
        value = mx_field(r, value, sql_string(&r->tree, field));
    return value;
}

/* Returns false if the scope is not known to define the name. *ret_value is then a guess from its gaps. */
static bool resolve_in(mx_rewriter *r, const mx_scope *scope, const sql_node *first, const sql_node *end,
                       mx_value *ret_value)
{
    const char *name = sql_string(&r->tree, first);
    mx_value value = {0};
    if (first->next != end) {
        const mx_column *column = find_input(r, scope, name, sql_string(&r->tree, first->next), &value);
        if (!column && !scope->cte && mx_same_name(name, "alias")) /* DuckDB's name for the select list */
            column = mx_find_column(&scope->results, 0, sql_string(&r->tree, first->next));
        *ret_value = follow_fields(r, column ? column->value : value, first->next->next, end);
        if (column || mx_origin(value))
            return true;
    }
    const mx_column *input = find_input(r, scope, NULL, name, &value);
    const mx_column *result = scope->cte ? NULL : mx_find_column(&scope->results, 0, name);
    if (!input && !mx_origin(value) && first->next == end && !(result && scope->prefers_results) &&
        find_row(r, scope, name, ret_value))
        return true;
    if (result && !mx_origin(result->value)) /* a column in a gap would hide the alias */
        mx_refuse(r, value);
    if (input || result)
        value = (result && (!input || (scope->prefers_results && !input->is_grouped)) ? result : input)->value;
    *ret_value = follow_fields(r, value, first->next, end);
    return first->next == end ? input || result : mx_origin(value) != NULL;
}

mx_value mx_resolve(mx_rewriter *r, const mx_scope *scope, const sql_node *first, const sql_node *end)
{
    mx_value guess = {0}, value = {0};
    for (; first != end && !mx_origin(guess); first = first->next) {
        for (const mx_scope *each = scope; each; each = each->outer) {
            if (resolve_in(r, each, first, end, &value)) {
                if (!mx_origin(value))
                    mx_refuse(r, guess);
                return value;
            }
            guess = mx_origin(guess) ? guess : value;
        }
        if (!sql_token_in(sql_first_token(sql_string(&r->tree, first)), "memory temp main"))
            break; /* it is no catalog or schema */
    }
    return guess;
}
