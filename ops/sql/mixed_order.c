/*
 * Rewrites ORDER BY, for the rewriter of mixed columns (mixed_impl.h).
 *
 * A key is an expression, or means a column of the result: by its name, by its position, or by ALL. If that column is mixed,
 * the key becomes the sort key of the column's expression. DuckDB allows no such key after a set operation or GROUP BY ALL,
 * and the expression behind a gap is unknown. In those cases, the keys and the limit move to a query around this one.
 */
#include "ops/sql/mixed_impl.h"

#define ALL_COLUMNS "{\"class\":\"STAR\",\"type\":\"STAR\",\"columns\":true}"

typedef struct sort_key {
    sql_node *order;         /* its direction and expression */
    const char *reference;   /* to its columns, in a query around this one; NULL if it is an expression */
    const mx_column *column; /* NULL if it is an expression, or behind a gap */
    size_t position;         /* 0 unless it is given by one, or by ALL */
} sort_key;

typedef PF_ARRAY(sort_key) sort_keys;

uint64_t mx_key_position(const sql_node *key)
{
    const sql_node *literal = sql_member(key, "literal");
    if (sql_member_in(key, "class", "POSITIONAL_REFERENCE"))
        return sql_number(sql_member(key, "index"));
    return sql_member_in(literal, "kind", "INTEGER") ? sql_number(sql_member(literal, "text")) : 0;
}

const char *mx_key_macro(mx_value a, mx_value b)
{
    return a.kind == MX_WIDE || b.kind == MX_WIDE ? "by_kind_and_digits" : "by_kind";
}

const char *mx_sort_key(mx_rewriter *r, const char *operand, mx_value value)
{
    return SQL_CALL(&r->tree, mx_key_macro(value, value), operand);
}

/* ---- reading the keys ---- */

static void add_key(mx_rewriter *r, sort_keys *keys, sort_key key)
{
    if (PF_ARENA_RESERVE(&r->tree.arena, keys, 1, NULL) == SLUICE_OK) /* the arena remembers a failure */
        keys->items[keys->count++] = key;
}

static bool has_gap(const mx_columns *columns)
{
    return !mx_column_at(columns, columns->count);
}

static bool is_all(const sql_node *key)
{
    return sql_member_in(key, "columns", "true") && !sql_member(key, "expr") && !sql_elements(key, "exclude_list") &&
           !sql_elements(key, "replace_list");
}

/* An alias takes precedence over a column that is selected under its own name. */
static const mx_column *find_result(mx_rewriter *r, const mx_columns *results, const char *name)
{
    for (size_t i = results->count; i-- > 0;)
        if (mx_same_name(sql_string(&r->tree, sql_member(results->items[i].item, "alias")), name))
            return &results->items[i];
    return mx_find_column(results, 0, name);
}

/* The position of an edited select item that was written as `text`, in any operand of a set operation; or 0. */
static size_t find_edited_item(mx_rewriter *r, const sql_node *query, const char *text)
{
    size_t position = 0;
    for (const sql_node *each = sql_elements(query, "children"); each && position == 0; each = each->next)
        position = find_edited_item(r, each, text);
    if (position > 0)
        return position;
    for (const sql_node *item = sql_elements(query, "select_list"); item && !sql_member_in(item, "class", "STAR");
         item = item->next) {
        position++;
        if (item->is_edited && mx_same_name(sql_default_name(&r->tree, item), text))
            return position;
    }
    return 0;
}

/* The key of a set operation may repeat a select item. DuckDB cannot match an edited one, so the key becomes its position. */
static uint64_t position_of_key(mx_rewriter *r, const sql_node *query, sql_node *key)
{
    if (!query->is_edited || !sql_member_in(query, "setop_type", "UNION EXCEPT INTERSECT") ||
        sql_member_in(key, "class", "COLUMN_REF CONSTANT POSITIONAL_REFERENCE STAR"))
        return mx_key_position(key);
    const size_t position = find_edited_item(r, query, sql_default_name(&r->tree, key));
    if (position > 0)
        sql_replace(key, sql_position(&r->tree, position));
    return position;
}

static void read_key(mx_rewriter *r, const mx_columns *results, const sql_node *query, sql_node *order, sort_keys *keys)
{
    sql_node *expression = sql_member(order, "expression");
    const sql_node *name = sql_elements(expression, "column_names");
    const bool is_select = sql_member_in(query, "type", "SELECT_NODE");
    const uint64_t position = position_of_key(r, query, expression);
    sort_key key = {.order = order};
    if (is_all(expression) && !has_gap(results)) {
        for (size_t i = 0; i < results->count; i++)
            add_key(r, keys, (sort_key){order, sql_position(&r->tree, i + 1), &results->items[i], i + 1});
        return;
    }
    if (is_all(expression))
        key.reference = ALL_COLUMNS;
    else if (position > 0 && (position <= results->count || has_gap(results)))
        key = (sort_key){order, sql_position(&r->tree, position), mx_column_at(results, position), position};
    else if (name && (!name->next || !is_select) && (key.column = find_result(r, results, mx_last_name(r, expression))))
        key.reference = has_gap(results) ? sql_column(&r->tree, NULL, key.column->name)
                                         : sql_position(&r->tree, (size_t)(key.column - results->items) + 1);
    add_key(r, keys, key);
}

/* ---- sorting around the query ---- */

/* The mixed value by which a key may sort. */
static mx_value value_of(const sort_key *key, const mx_scope *scope)
{
    if (key->column || !key->reference)
        return key->column ? key->column->value : (mx_value){0};
    const mx_value selected = mx_first_mixed(&scope->results);
    return selected.property ? selected : mx_first_mixed(&scope->inputs);
}

static bool has_distinct_on(const sql_node *query)
{
    for (const sql_node *modifier = sql_elements(query, "modifiers"); modifier; modifier = modifier->next)
        if (sql_elements(modifier, "distinct_on_targets"))
            return true;
    return false;
}

/* False for an unknown column, and for one without a name that a star selects. */
static bool has_expression(const mx_column *column)
{
    return column && (column->item || column->input);
}

static bool should_sort_around(const mx_scope *scope, const sql_node *query, const sort_keys *keys)
{
    const bool takes_expressions = sql_member_in(query, "aggregate_handling", "STANDARD_HANDLING");
    bool is_needed = false;
    for (const sort_key *key = keys->items; key < keys->items + keys->count; key++) {
        if (!key->reference)
            return false;
        is_needed |= value_of(key, scope).property && (!has_expression(key->column) || !takes_expressions);
    }
    return is_needed && !has_distinct_on(query); /* there, the order also chooses the rows */
}

static void add_order(mx_rewriter *r, sql_list *orders, const sort_key *key, const char *expression)
{
    sql_replace(sql_member(key->order, "expression"), expression);
    sql_list_add(&r->tree, orders, sql_json(&r->tree, key->order));
}

static void sort_around(mx_rewriter *r, const mx_scope *scope, sql_node *query, sql_node *order, const sort_keys *keys)
{
    sql_tree *tree = &r->tree;
    sql_list orders = {0}, inner = {0}, outer = {0};
    for (const sort_key *key = keys->items; key < keys->items + keys->count; key++) {
        const mx_value value = value_of(key, scope);
        add_order(r, &orders, key,
                  !key->column     ? SQL_CALL(tree, "by_kind_if_json", key->reference)
                  : value.property ? mx_sort_key(r, key->reference, value)
                                   : key->reference);
    }
    sql_replace(sql_member(order, "orders"), sql_format(tree, "[%s]", sql_list_text(&orders)));
    for (const sql_node *modifier = sql_elements(query, "modifiers"); modifier; modifier = modifier->next)
        sql_list_add(tree, sql_member_in(modifier, "type", "DISTINCT_MODIFIER") ? &inner : &outer,
                     sql_json(tree, modifier));
    sql_node *ctes = sql_member(query, "cte_map"); /* a limit may use them */
    const char *clauses =
        sql_format(tree, "\"modifiers\":[%s],\"cte_map\":%s", sql_list_text(&outer), sql_json(tree, ctes));
    sql_replace(ctes, "{}");
    sql_replace(sql_member(query, "modifiers"), sql_format(tree, "[%s]", sql_list_text(&inner)));
    sql_replace(query,
                sql_select_from(tree, "{\"class\":\"STAR\",\"type\":\"STAR\"}", sql_json(tree, query), NULL, clauses));
}

/* ---- sorting within the query ---- */

/* The new expression of a key in a SELECT, or NULL if it stays. */
static const char *rewrite_key(mx_rewriter *r, mx_scope *scope, const sql_node *select, const sort_key *key)
{
    const mx_column *column = key->column;
    const sql_node *source = column ? column->item : sql_member(key->order, "expression");
    const mx_value value =
        key->reference ? value_of(key, scope) : mx_visit(r, scope, sql_member(key->order, "expression"));
    if (!value.property || (key->reference && !has_expression(column))) {
        mx_refuse(r, value);
        return NULL;
    }
    const char *input = column ? column->input : NULL;
    const char *operand = input ? input : sql_json(&r->tree, source);
    const char *sorted = mx_sort_key(r, operand, value);
    /* After GROUP BY ALL, DuckDB sorts only by selected items and by aggregates. */
    const bool needs_aggregate = sql_member_in(select, "aggregate_handling", "FORCE_AGGREGATES") &&
                                 (input || sql_member_in(source, "class", "COLUMN_REF"));
    return needs_aggregate ? SQL_CALL(&r->tree, "min", sorted) : sorted;
}

static void sort_within(mx_rewriter *r, mx_scope *scope, const sql_node *select, sql_node *order, const sort_keys *keys)
{
    sql_list orders = {0};
    const char **rewritten = pf_arena_alloc(&r->tree.arena, keys->count, sizeof *rewritten);
    bool has_changed = false;
    for (size_t i = 0; i < keys->count && rewritten; i++)
        has_changed |= (rewritten[i] = rewrite_key(r, scope, select, &keys->items[i])) != NULL;
    if (!has_changed)
        return;
    for (size_t i = 0; i < keys->count; i++) {
        const sort_key *key = &keys->items[i];
        if (rewritten[i] || key->position)
            add_order(r, &orders, key, rewritten[i] ? rewritten[i] : key->reference);
        else
            sql_list_add(&r->tree, &orders, sql_json(&r->tree, key->order));
    }
    sql_replace(sql_member(order, "orders"), sql_format(&r->tree, "[%s]", sql_list_text(&orders)));
}

void mx_visit_order(mx_rewriter *r, mx_scope *scope, sql_node *query, sql_node *order)
{
    sort_keys keys = {0};
    for (sql_node *each = sql_elements(order, "orders"); each; each = each->next)
        read_key(r, &scope->results, query, each, &keys);
    if (keys.count == 0)
        return;
    for (size_t i = 0; i < keys.count; i++)
        if (keys.items[i].column && keys.items[i].column->value.contained)
            mx_refuse(r, keys.items[i].column->value);
    if (should_sort_around(scope, query, &keys)) {
        sort_around(r, scope, query, order, &keys);
    } else if (sql_member_in(query, "type", "SELECT_NODE")) {
        sort_within(r, scope, query, order, &keys);
    } else {
        for (size_t i = 0; i < keys.count; i++)
            if (!keys.items[i].reference)
                mx_refuse(r, mx_first_mixed(&scope->results));
    }
}
