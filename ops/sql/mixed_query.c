/*
 * Visits queries and the tables of their FROM clauses, for the rewriter of mixed columns (mixed_impl.h). It follows each column
 * through joins, stars, aliases, set operations and common table expressions (CTEs).
 */
#include "ops/sql/mixed_impl.h"
#include "ops/sql/names.h"
#include "ops/sql/parameters.h"

static const char *text_of(mx_rewriter *r, const sql_node *object, const char *member)
{
    return sql_string(&r->tree, sql_member(object, member));
}

/* `row` contains the mixed values that may be in the gap. */
static void add_gap(mx_rewriter *r, mx_columns *columns, mx_value row)
{
    mx_add_column(r, columns, (mx_column){.is_gap = true, .value = row});
}

/* Applies a list of names, as in `t(a, b)`. */
static void rename_columns(mx_rewriter *r, mx_columns *columns, const sql_node *name)
{
    size_t i = 0;
    for (; name && i < columns->count && !columns->items[i].is_gap; name = name->next)
        columns->items[i++].name = sql_string(&r->tree, name);
    if (!name)
        return;
    const mx_value mixed = mx_first_mixed(columns);
    mx_refuse(r, mixed);
    columns->count = i; /* any of the others may have lost its name */
    add_gap(r, columns, (mx_value){.contained = mixed.property});
    for (; name; name = name->next) /* each may be a container */
        mx_add_column(r, columns, (mx_column){.name = sql_string(&r->tree, name), .value.contained = mixed.property});
}

/* ---- tables ---- */

/* Without a place, the name is an identifier. */
static sluice_status open_table(sql_session *session, const char *name, const sql_place *place, sql_table **ret_table,
                                sluice_error *err)
{
    PF_TRY(place ? sql_open_table(session, name, *place, ret_table, err)
                 : sql_find_table(session, name, strlen(name), ret_table, err));
    return *ret_table ? sql_describe_table(session, *ret_table, err) : SLUICE_OK;
}

static mx_columns read_stored_table(mx_rewriter *r, const char *name, const sql_place *place)
{
    mx_columns columns = {0};
    sql_table *table = NULL;
    sluice_error error = {0};
    const sluice_status status = SQL_WITH_CALL(r->session, open_table(r->session, name, place, &table, &error), &error);
    if (status != SLUICE_OK && status != SLUICE_USAGE && r->tree.failure.code == SLUICE_OK)
        r->tree.failure = error;
    if (status != SLUICE_OK || !table) { /* DuckDB reports an unknown name, if the query uses it */
        add_gap(r, &columns, mx_any_row(r->session));
        return columns;
    }
    const st_source *source = table->source;
    if (source->row_ids)
        mx_add_column(r, &columns, (mx_column){.name = "_row_id"});
    for (uint32_t i = 0; i < table->width; i++) {
        mx_column column = {.name = source->specs[i].name};
        if (source->specs[i].type == ST_JSON) {
            char room[SQL_NAME_BYTES];
            column.value = mx_property(source, column.name);
            column.value.kind = column.value.property ? column.value.kind : MX_JSON;
            column.name = sql_format(&r->tree, "%s", sql_column_name(table, i, room));
        }
        mx_add_column(r, &columns, column);
    }
    return columns;
}

static mx_columns read_named_table(mx_rewriter *r, const mx_scope *scope, const char *name)
{
    mx_columns columns = {0};
    while (scope && !mx_same_name(scope->cte, name))
        scope = scope->outer;
    if (!scope)
        return read_stored_table(r, name, NULL);
    for (size_t i = 0; i < scope->results.count; i++)
        mx_add_column(r, &columns, scope->results.items[i]);
    return columns;
}

/* Adds the aliases in the text of query() that would otherwise be taken for mixed properties of `row`. */
static void add_aliases(mx_rewriter *r, mx_columns *columns, mx_value row, const char *text)
{
    const char *previous = NULL;
    bool follows_as = false;
    for (sql_token at = sql_first_token(text); at.length > 0; at = sql_next_token(at)) {
        const int quote = at.length > 2 && *at.text == '"';
        const char *name = sql_format(&r->tree, "%.*s", (int)at.length - (2 * quote), at.text + quote);
        if (follows_as && !mx_same_name(previous, name) && mx_field(r, row, name).property)
            mx_add_column(r, columns, (mx_column){.name = name});
        follows_as = sql_token_in(at, "AS");
        previous = follows_as ? previous : name;
    }
}

/* The text of an argument that is a literal or a parameter with a string; otherwise NULL. */
static const char *read_argument(mx_rewriter *r, const sql_node *argument)
{
    const sql_node *expression = sql_member(argument, "expression"), *literal = sql_member(expression, "literal");
    const char *text = NULL;
    sql_value value = {0};
    if (sql_member_in(literal, "kind", "STRING INTEGER"))
        return text_of(r, literal, "text");
    if (sql_member_in(expression, "class", "PARAMETER") &&
        sql_compared_value(r->parameters, text_of(r, expression, "identifier"), &value) && value.type == ST_STRING &&
        value.datum.bytes)
        text = sql_format(&r->tree, "%.*s", (int)value.datum.length, (const char *)value.datum.bytes);
    sql_value_free(&value);
    return text;
}

/* Reads the place of a call of scan. False if only DuckDB can, because an argument is computed. */
static bool read_place(mx_rewriter *r, const sql_node *call, sql_place *ret_place)
{
    *ret_place = (sql_place){0};
    for (const sql_node *each = sql_elements(call, "arguments")->next; each; each = each->next) {
        const char *text = read_argument(r, each);
        if (text && sql_member_in(each, "name", "at"))
            ret_place->at = text;
        else if (text && sql_member_in(each, "name", "branch"))
            ret_place->branch = text;
        else if (!sql_member_in(each, "name", "where params"))
            return false;
    }
    return true;
}

static mx_columns visit_table_function(mx_rewriter *r, mx_scope *scope, sql_node *call)
{
    mx_columns columns = {0};
    const sql_node *name = sql_member(sql_member(sql_elements(call, "arguments"), "expression"), "literal");
    if (sql_member_in(call, "function_name", "unnest")) {
        const mx_value item = mx_visit(r, scope, call);
        const sql_node *list = sql_elements(call, "arguments");
        if (mx_origin(item) && list && !list->next)
            mx_add_column(r, &columns, (mx_column){.name = "unnest", .value = item});
        add_gap(r, &columns, (mx_value){.contained = item.contained});
        return columns;
    }
    mx_visit_other(r, scope, sql_member(call, "arguments"));
    sql_place place;
    if (name && sql_member_in(call, "function_name", "scan") && read_place(r, call, &place))
        return read_stored_table(r, text_of(r, name, "text"), &place);
    if (name && sql_member_in(call, "function_name", "query_table"))
        return read_named_table(r, scope, text_of(r, name, "text"));
    mx_value row = {0};
    if (!sql_member_in(call, "function_name", "range generate_series repeat json_each json_tree commits diff changes"))
        row = mx_any_row(r->session);
    add_gap(r, &columns, row);
    if (sql_member_in(call, "function_name", "query")) { /* its text is not rewritten */
        mx_refuse(r, row);
        add_aliases(r, &columns, row, text_of(r, name, "text"));
    }
    return columns;
}

static mx_columns visit_values(mx_rewriter *r, mx_scope *scope, const sql_node *table)
{
    mx_columns columns = {0};
    for (const sql_node *row = sql_elements(table, "values"); row; row = row->next) {
        size_t i = 0;
        for (sql_node *item = row->first; item; item = item->next, i++) {
            const mx_value value = mx_visit(r, scope, item);
            if (i < columns.count)
                columns.items[i].value = mx_either(r, columns.items[i].value, value);
            else
                mx_add_column(r, &columns, (mx_column){.name = sql_format(&r->tree, "col%zu", i), .value = value});
        }
    }
    return columns;
}

static void visit_table(mx_rewriter *r, mx_scope *scope, sql_node *table);

/* PIVOT, UNPIVOT, DESCRIBE and the like, whose columns are followed only by name. */
static mx_columns visit_other_table(mx_rewriter *r, const mx_scope *outer, sql_node *table)
{
    mx_scope scope = {.outer = outer};
    mx_columns columns = {0};
    sql_node *source = sql_member(table, "source"), *query = sql_member(table, "query");
    if (source)
        visit_table(r, &scope, source);
    if (query)
        scope.inputs = mx_visit_query(r, outer, query);
    if (sql_elements(table, "unpivot_names") || sql_member_in(table, "show_type", "SUMMARY"))
        mx_refuse(r, mx_first_mixed(&scope.inputs));
    for (sql_node *member = table->first; member; member = member->next)
        if (member != source && member != query)
            mx_visit_other(r, &scope, member);
    r->equates_texts |= sql_elements(table, "aggregates") != NULL; /* PIVOT groups by its other columns */
    add_gap(r, &columns, source ? mx_struct_of(r, scope.inputs) : (mx_value){0});
    for (size_t i = 0; i < scope.inputs.count; i++) {
        const mx_column *input = &scope.inputs.items[i];
        const sql_node *name = input->value.contained && !input->is_gap ? sql_elements(table, "unpivot_names") : NULL;
        for (; name; name = name->next) /* UNPIVOT may move the container there */
            mx_add_column(r, &columns,
                          (mx_column){.name = sql_string(&r->tree, name), .value.contained = input->value.contained});
    }
    return columns;
}

/* A column of USING or of a natural join. It has no expression to edit, and converting a plain column in its table would
 * change that column's type in the result. */
static void merge_columns(mx_rewriter *r, const sql_node *join, const mx_column *left, mx_column *right)
{
    const mx_value mixed = mx_origin(left->value) ? left->value : right->value;
    right->is_merged = true;
    r->equates_texts |= mx_origin(mixed) != NULL;
    if (sql_member_in(join, "ref_type", "ASOF") || !mx_origin(left->value) || !mx_origin(right->value))
        mx_refuse(r, mixed);
}

/* The inputs from index `left` on are those of the join's left side, and from `right` on those of its right side. */
static void merge_by_name(mx_rewriter *r, const sql_node *join, const mx_columns *inputs, size_t left, size_t right,
                          const char *name)
{
    mx_column *a = mx_find_column(inputs, left, name), *b = mx_find_column(inputs, right, name);
    if (a && b && a != b) {
        merge_columns(r, join, a, b);
        return;
    }
    for (size_t i = left; i < inputs->count; i++) {
        const mx_column *gap = &inputs->items[i];
        if (!gap->is_gap)
            continue;
        const mx_value value = a && mx_origin(a->value) ? a->value
                               : name                   ? mx_field(r, gap->value, name)
                                                        : mx_first_mixed(inputs);
        r->equates_texts |= mx_origin(value) != NULL;
        mx_refuse(r, value);
    }
}

static void visit_join(mx_rewriter *r, mx_scope *scope, sql_node *join)
{
    mx_columns *inputs = &scope->inputs;
    const size_t left = inputs->count;
    visit_table(r, scope, sql_member(join, "left"));
    const size_t right = inputs->count;
    visit_table(r, scope, sql_member(join, "right"));
    mx_visit_other(r, scope, sql_member(join, "condition"));
    for (const sql_node *each = sql_elements(join, "using_columns"); each; each = each->next)
        merge_by_name(r, join, inputs, left, right, sql_string(&r->tree, each));
    for (size_t i = right; i < inputs->count && sql_member_in(join, "ref_type", "NATURAL"); i++)
        merge_by_name(r, join, inputs, left, right, inputs->items[i].name);
    if (sql_member_in(join, "join_type", "SEMI ANTI"))
        inputs->count = right;
}

/* DuckDB gives a repeated name in a subquery the suffix _1, _2 and so on. Only those of mixed columns matter here. */
static const char *unique_name(mx_rewriter *r, const mx_columns *columns, size_t index)
{
    const mx_column *column = &columns->items[index];
    size_t repeats = 0;
    for (size_t i = 0; i < index && mx_origin(column->value); i++)
        repeats += mx_same_name(columns->items[i].name, column->name);
    return repeats ? sql_format(&r->tree, "%s_%zu", column->name, repeats) : column->name;
}

/* Adds its columns to the scope's inputs. It sees those that are there, as in a lateral join. */
static void visit_table(mx_rewriter *r, mx_scope *scope, sql_node *table)
{
    const char *name = NULL, *alias = text_of(r, table, "alias");
    mx_columns columns;
    if (!table || sql_member_in(table, "type", "EMPTY"))
        return;
    if (sql_member_in(table, "type", "JOIN")) {
        visit_join(r, scope, table);
        return;
    }
    if (sql_member_in(table, "type", "BASE_TABLE")) {
        name = text_of(r, table, "table_name");
        columns = read_named_table(r, text_of(r, table, "schema_name")[0] ? NULL : scope, name);
    } else if (sql_member_in(table, "type", "EXPRESSION_LIST")) {
        columns = visit_values(r, scope, table);
    } else if (sql_member_in(table, "type", "TABLE_FUNCTION")) {
        name = text_of(r, sql_member(table, "function"), "function_name");
        columns = visit_table_function(r, scope, sql_member(table, "function"));
    } else if (sql_member_in(table, "type", "SUBQUERY")) {
        columns = mx_visit_query(r, scope, sql_member(sql_member(table, "subquery"), "node"));
    } else {
        columns = visit_other_table(r, scope, table);
    }
    rename_columns(r, &columns, sql_elements(table, "column_name_alias"));
    for (size_t i = 0; i < columns.count; i++)
        mx_add_column(r, &scope->inputs,
                      (mx_column){.table = alias[0] ? alias : name,
                                  .name = unique_name(r, &columns, i),
                                  .value = columns.items[i].value,
                                  .is_gap = columns.items[i].is_gap});
}

/* ---- select lists ---- */

/* `entry` is a name, or an object with a table and a column. */
static bool names_column(mx_rewriter *r, const sql_node *entry, const mx_column *column)
{
    const char *table = text_of(r, entry, "table");
    const sql_node *name = sql_member(entry, "column");
    return mx_same_name(sql_string(&r->tree, name ? name : entry), column->name) &&
           (!table[0] || mx_same_name(table, column->table));
}

static bool is_excluded(mx_rewriter *r, const sql_node *star, const mx_column *column)
{
    static const char *const lists[] = {"exclude_list", "qualified_exclude_list"};
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        for (const sql_node *entry = sql_elements(star, lists[i]); entry; entry = entry->next)
            if (names_column(r, entry, column))
                return true;
    return false;
}

/* The value of the struct that `name.*` expands; unknown if the name is a table's. */
static mx_value struct_of_star(mx_rewriter *r, const mx_scope *scope, const sql_node *star)
{
    const sql_node *name = sql_member(star, "relation_name");
    const char *text = sql_string(&r->tree, name);
    for (size_t i = 0; i < scope->inputs.count; i++)
        if (mx_is_in_table(&scope->inputs.items[i], text))
            return (mx_value){0};
    return text[0] ? mx_resolve(r, scope, name, name->next) : (mx_value){0};
}

/* Adds the names that a star's RENAME gives to columns of a gap, so that they are not taken for properties. */
static void add_renamed(mx_rewriter *r, mx_columns *results, size_t first, const sql_node *star)
{
    for (const sql_node *entry = sql_elements(star, "rename_list"); entry; entry = entry->next)
        if (!mx_find_column(results, first, text_of(r, entry, "value")))
            mx_add_column(r, results, (mx_column){.name = text_of(r, entry, "value")});
}

static void visit_star(mx_rewriter *r, mx_scope *scope, sql_node *star)
{
    const char *table = text_of(r, star, "relation_name");
    mx_columns replaced = {0};
    const size_t first = scope->results.count;
    for (sql_node *entry = sql_elements(star, "replace_list"); entry; entry = entry->next) {
        sql_node *item = sql_member(entry, "value");
        mx_add_column(r, &replaced,
                      (mx_column){.name = text_of(r, entry, "key"), .value = mx_visit(r, scope, item), .item = item});
    }
    const mx_value expanded = struct_of_star(r, scope, star);
    const mx_columns *inputs = expanded.fields ? expanded.fields : &scope->inputs;
    for (size_t i = 0; i < inputs->count; i++) {
        const mx_column *input = &inputs->items[i];
        const bool is_selected = expanded.fields || (table[0] ? mx_is_in_table(input, table) : !input->is_merged);
        if (!is_selected || is_excluded(r, star, input))
            continue;
        const mx_column *replacement = mx_find_column(&replaced, 0, input->name);
        mx_column column = replacement ? *replacement : *input;
        column.is_merged = false;
        for (const sql_node *entry = sql_elements(star, "rename_list"); entry; entry = entry->next)
            if (names_column(r, sql_member(entry, "key"), input))
                column.name = text_of(r, entry, "value");
        if (input->is_gap) { /* its columns cannot be renamed or replaced here */
            mx_refuse(r, mx_first_mixed(&replaced));
            if (sql_elements(star, "rename_list"))
                mx_refuse(r, input->value);
        }
        if (!replacement && column.value.property && input->name)
            column.input = sql_column(&r->tree, expanded.fields ? table : input->table, input->name);
        mx_add_column(r, &scope->results, column);
    }
    if (scope->results.count == first) { /* the fields of another struct */
        mx_refuse(r, mx_first_mixed(&replaced));
        add_gap(r, &scope->results, expanded);
    }
    if (mx_column_at(&scope->results, scope->results.count)) /* there is no gap */
        return;
    add_renamed(r, &scope->results, first, star);
    for (size_t i = 0; i < replaced.count; i++)
        if (!mx_find_column(&scope->results, first, replaced.items[i].name)) /* it hides a column of a gap */
            mx_add_column(r, &scope->results, replaced.items[i]);
}

/* The name of an edited item must not show the macros. A call on a column alone keeps the column's spelling. */
static const char *name_edited_item(mx_rewriter *r, const sql_node *item)
{
    const sql_node *argument = sql_elements(item, "arguments"), *column = sql_member(argument, "expression");
    const uint64_t start = sql_number(sql_member(column, "query_location"));
    const uint64_t length = sql_number(sql_member(column, "query_location_length"));
    const bool is_plain_call = sql_member_in(item, "class", "FUNCTION") && !sql_member(item, "filter") &&
                               !sql_member_in(item, "is_operator", "true") &&
                               !sql_member_in(item, "distinct", "true") &&
                               !sql_elements(sql_member(item, "order_bys"), "orders");
    if (!is_plain_call || !sql_member_in(column, "class", "COLUMN_REF") || argument->next || start >= strlen(r->text))
        return sql_default_name(&r->tree, item);
    return sql_format(&r->tree, "%s(%.*s)", text_of(r, item, "function_name"), (int)length, r->text + start);
}

/* May an item that applies to COLUMNS() return their values unchanged? */
static bool may_pass_columns_on(const sql_node *item)
{
    return sql_member_in(item, "type", "STAR CASE_EXPR OPERATOR_COALESCE OPERATOR_TRY OPERATOR_UNPACK") ||
           sql_member_in(sql_member(item, "type_expr"), "type_name", "JSON") ||
           (sql_member_in(item, "class", "FUNCTION WINDOW") &&
            !sql_member_in(item, "function_name",
                           "count approx_count_distinct sum avg round length typeof json_type + - * / ->>"));
}

static void visit_item(mx_rewriter *r, mx_scope *scope, sql_node *item)
{
    if (sql_member_in(item, "class", "STAR") && !sql_member_in(item, "columns", "true")) {
        visit_star(r, scope, item);
        return;
    }
    sql_node *alias = sql_member(item, "alias");
    scope->has_star = false;
    mx_column column = {.name = sql_string(&r->tree, alias), .value = mx_visit(r, scope, item), .item = item};
    column.is_gap = scope->has_star || sql_member_in(item, "function_name", "unnest unlist");
    if (scope->has_star && may_pass_columns_on(item))
        column.value = mx_struct_of(r, scope->inputs);
    else if (column.value.property) /* an item of a list is one column */
        column.is_gap = false;
    if (!column.name[0] && item->is_edited && alias && !scope->has_star) {
        column.name = name_edited_item(r, item);
        sql_replace(alias, sql_quote(&r->tree, column.name));
    } else if (!column.name[0] && sql_member_in(item, "class", "COLUMN_REF")) {
        column.name = mx_last_name(r, item);
    } else if (!column.name[0] && sql_member_in(item, "class", "POSITIONAL_REFERENCE")) {
        const mx_column *input = mx_column_at(&scope->inputs, mx_key_position(item));
        column.name = input ? input->name : NULL;
    } else if (!column.name[0]) {
        column.name = mx_origin(column.value) && !column.is_gap ? sql_default_name(&r->tree, item) : NULL;
    }
    mx_add_column(r, &scope->results, column);
}

/* ---- queries ---- */

void mx_visit_groups(mx_rewriter *r, mx_scope *scope, sql_node *first_key)
{
    for (sql_node *key = first_key; key; key = key->next) {
        const uint64_t reads = r->mixed_reads;
        (void)mx_visit(r, scope, key);
        r->equates_texts |= r->mixed_reads > reads || mx_key_position(key) > 0;
    }
}

static void visit_select(mx_rewriter *r, mx_scope *scope, sql_node *select)
{
    visit_table(r, scope, sql_member(select, "from_table"));
    for (sql_node *item = sql_elements(select, "select_list"); item; item = item->next)
        visit_item(r, scope, item);
    mx_visit_other(r, scope, sql_member(select, "where_clause"));
    mx_visit_groups(r, scope, sql_elements(select, "group_expressions"));
    r->equates_texts |= sql_member_in(select, "aggregate_handling", "FORCE_AGGREGATES"); /* GROUP BY ALL */
    mx_visit_other(r, scope, sql_member(select, "qualify"));
    for (const sql_node *key = sql_elements(select, "group_expressions"); key; key = key->next) {
        mx_column *input = mx_find_column(&scope->inputs, 0, mx_last_name(r, key));
        if (input)
            input->is_grouped = true;
    }
    scope->prefers_results = true;
    mx_visit_other(r, scope, sql_member(select, "having"));
    scope->prefers_results = false;
}

/* Adds an operand of a set operation to the columns of the earlier ones. */
static void unite_columns(mx_rewriter *r, mx_columns *all, const mx_columns *operand, bool by_name)
{
    for (size_t i = 0; i < operand->count; i++) {
        const mx_column *column = &operand->items[i];
        const mx_column *same = by_name ? mx_find_column(all, 0, column->name) : mx_column_at(all, i + 1);
        if (same && !column->is_gap) {
            all->items[same - all->items].value = mx_either(r, same->value, column->value);
        } else if (by_name) {
            if (column->is_gap || !mx_column_at(all, all->count)) { /* a gap may have the same name */
                mx_refuse(r, column->value);
                mx_refuse(r, mx_first_mixed(all));
            }
            mx_add_column(r, all, *column);
        } else { /* the other columns cannot be paired */
            mx_refuse(r, mx_first_mixed(all));
            mx_refuse(r, mx_first_mixed(operand));
            const mx_value row = mx_struct_of(r, *operand);
            for (; i < all->count; i++) { /* so their names are the best guess */
                mx_column *each = &all->items[i];
                each->value = mx_either(r, each->value, each->is_gap ? row : mx_field(r, row, each->name));
            }
            return;
        }
    }
}

static void visit_set_operation(mx_rewriter *r, mx_scope *scope, sql_node *query)
{
    const sql_node *first = sql_elements(query, "children");
    for (sql_node *operand = sql_elements(query, "children"); operand; operand = operand->next) {
        const mx_columns columns = mx_visit_query(r, scope->outer, operand);
        if (operand == first)
            scope->results = columns;
        else
            unite_columns(r, &scope->results, &columns, sql_member_in(query, "setop_type", "UNION_BY_NAME"));
    }
    r->equates_texts |=
        !sql_member_in(query, "setop_all", "true") || !sql_member_in(query, "setop_type", "UNION UNION_BY_NAME");
}

/* Its columns have the types of its first operand. */
static void visit_recursion(mx_rewriter *r, mx_scope *scope, sql_node *query)
{
    mx_scope self = {.outer = scope->outer, .cte = text_of(r, query, "cte_name")};
    self.results = mx_visit_query(r, scope->outer, sql_member(query, "left"));
    rename_columns(r, &self.results, sql_elements(query, "aliases"));
    const mx_columns step = mx_visit_query(r, &self, sql_member(query, "right"));
    for (size_t i = 0; i < step.count; i++) {
        const mx_column *start = mx_column_at(&self.results, i + 1);
        if (!start || !mx_origin(start->value))
            mx_refuse(r, step.items[i].value);
    }
    r->equates_texts |= !sql_member_in(query, "union_all", "true");
    scope->results = self.results;
}

/* Returns the scope in which all the query's CTEs are defined. */
static const mx_scope *visit_ctes(mx_rewriter *r, const mx_scope *outer, const sql_node *query)
{
    for (sql_node *entry = sql_elements(sql_member(query, "cte_map"), "map"); entry; entry = entry->next) {
        const sql_node *cte = sql_member(entry, "value");
        mx_scope *scope = pf_arena_alloc(&r->tree.arena, 1, sizeof *scope);
        if (!scope)
            break; /* the arena remembers it */
        *scope = (mx_scope){.outer = outer, .cte = text_of(r, entry, "key")};
        scope->results = mx_visit_query(r, outer, sql_member(cte, "query_node"));
        rename_columns(r, &scope->results, sql_elements(cte, "aliases"));
        outer = scope;
    }
    return outer;
}

mx_columns mx_visit_query(mx_rewriter *r, const mx_scope *outer, sql_node *query)
{
    mx_scope scope = {.outer = visit_ctes(r, outer, query)};
    sql_node *order = NULL;
    if (sql_member_in(query, "type", "SELECT_NODE"))
        visit_select(r, &scope, query);
    else if (sql_member_in(query, "type", "SET_OPERATION_NODE"))
        visit_set_operation(r, &scope, query);
    else if (sql_member_in(query, "type", "RECURSIVE_CTE_NODE"))
        visit_recursion(r, &scope, query);
    else
        add_gap(r, &scope.results, mx_any_row(r->session));
    for (sql_node *modifier = sql_elements(query, "modifiers"); modifier; modifier = modifier->next) {
        if (sql_member_in(modifier, "type", "ORDER_MODIFIER")) {
            order = modifier;
        } else if (sql_member_in(modifier, "type", "DISTINCT_MODIFIER")) {
            mx_visit_groups(r, &scope, sql_elements(modifier, "distinct_on_targets"));
            r->equates_texts = true;
        } else {
            mx_visit_other(r, &scope, modifier);
        }
    }
    if (order)
        mx_visit_order(r, &scope, query, order);
    return scope.results;
}
