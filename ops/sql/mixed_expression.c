/*
 * Rewrites the operators and functions that have a mixed operand, for the rewriter of mixed columns (mixed_impl.h).
 *
 * A comparison converts the mixed operand to the kind of the other. The tree shows the kind of a literal or a parameter. For any
 * other operand, DuckDB chooses the conversion when it binds the macro as_kind_of.
 */
#include "ops/sql/mixed_impl.h"
#include "ops/sql/parameters.h"

#define EQUALITIES "COMPARE_EQUAL COMPARE_NOTEQUAL COMPARE_DISTINCT_FROM COMPARE_NOT_DISTINCT_FROM"
#define ITEM       "mixed_item" /* the column of a subquery, in a query around it */

/* Functions, by what they do with a mixed argument. */
#define OF_NUMBERS                                                                                                     \
    "+ - * / // % ** ^ abs round floor ceil ceiling sign sqrt pow power exp ln log log2 log10 sum avg mean product "   \
    "median quantile_cont stddev stddev_pop stddev_samp variance var_pop var_samp corr covar_pop covar_samp"
#define OF_TEXT                                                                                                        \
    "lower upper length trim ltrim rtrim left right substr substring replace split_part contains starts_with ^@ "      \
    "ends_with regexp_matches regexp_full_match regexp_replace regexp_extract"
#define OF_STRINGS    "~~ !~~ ~~* !~~* like_escape ilike_escape not_like_escape not_ilike_escape" /* LIKE */
#define OF_LIST_ITEMS "list_contains list_has array_contains array_has"
#define OF_JSON                                                                                                        \
    "count typeof ->> json to_json json_type json_extract json_extract_string json_value json_array_length json_keys"
#define SELECTING         "first last any_value arbitrary first_value last_value nth_value lag lead"
#define SELECTING_BY      "min_by max_by arg_min arg_max argmin argmax"
#define SELECTING_BY_TEXT "mode greatest least"
#define MAKING_LISTS      "list array_agg list_value list_pack array_value"
#define KEEPING_ITEMS     "list_filter array_filter filter list_slice list_reverse list_sort list_distinct"
#define EXTRACTING        "struct_extract list_extract list_element array_extract"
#define AGGREGATES                                                                                                     \
    "count min max sum avg mean product median quantile_cont stddev stddev_pop stddev_samp variance var_pop var_samp " \
    "corr covar_pop covar_samp first last any_value arbitrary list array_agg string_agg bool_and bool_or "             \
    "count_if " SELECTING_BY

typedef struct operand {
    sql_node *node;
    mx_value value;
} operand;

typedef PF_ARRAY(operand) operands;

static operand visit_operand(mx_rewriter *r, mx_scope *scope, sql_node *node)
{
    return (operand){node, mx_visit(r, scope, node)};
}

static void add_operand(mx_rewriter *r, operands *all, operand x)
{
    if (PF_ARENA_RESERVE(&r->tree.arena, all, 1, NULL) == SLUICE_OK) /* the arena remembers a failure */
        all->items[all->count++] = x;
}

/* `member`: of each element, if that is not the expression itself. */
static operands visit_operands(mx_rewriter *r, mx_scope *scope, sql_node *first, const char *member)
{
    operands all = {0};
    for (sql_node *each = first; each; each = each->next) {
        const operand visited = visit_operand(r, scope, member ? sql_member(each, member) : each);
        add_operand(r, &all, visited);
        /* The first parameter of a reduction's lambda is its accumulator, which may have any type. */
        if (each == first && !sql_member_in(first->parent->parent, "function_name", "list_reduce array_reduce reduce"))
            scope->lambda_item = mx_element(visited.value);
    }
    scope->lambda_item = (mx_value){0};
    return all;
}

static void refuse_from(mx_rewriter *r, const operands *all, size_t first)
{
    for (size_t i = first; i < all->count; i++)
        mx_refuse(r, all->items[i].value);
}

/* For an operand of a use that has a meaning for mixed values, but none for containers. */
static operand visit_scalar(mx_rewriter *r, mx_scope *scope, sql_node *node)
{
    const operand x = visit_operand(r, scope, node);
    if (x.value.contained)
        mx_refuse(r, x.value);
    return x;
}

/* ---- conversions ---- */

static const char *flag(mx_rewriter *r, bool value)
{
    return sql_literal(&r->tree, "BOOLEAN", value ? "true" : "false");
}

static sql_node *query_of(const sql_node *subquery)
{
    return sql_member(sql_member(subquery, "subquery"), "node");
}

/* A macro repeats its argument, so it goes inside a subquery, which then runs once. `second` may be NULL. */
static const char *call_macro(mx_rewriter *r, const char *macro, const sql_node *node, const char *second)
{
    sql_tree *tree = &r->tree;
    if (!sql_member_in(node, "subquery_type", "SCALAR"))
        return SQL_CALL(tree, macro, sql_json(tree, node), second);
    const char *item = SQL_CALL(tree, macro, sql_column(tree, NULL, ITEM), second);
    return sql_subquery(tree, sql_select_from(tree, item, sql_json(tree, query_of(node)), ITEM, NULL));
}

static const char *conversion_to(mx_kind kind)
{
    return kind == MX_STRING ? "as_string" : kind == MX_BOOL ? "as_bool" : "as_number";
}

/* Converts a mixed value for a comparison with `other`. Only a kind that is unknown needs that expression. */
static const char *convert_json(mx_rewriter *r, const char *mixed, mx_kind kind, const char *other, bool is_equality)
{
    sql_tree *tree = &r->tree;
    if (kind != MX_UNKNOWN)
        return SQL_CALL(tree, conversion_to(kind), mixed, flag(r, is_equality));
    return SQL_CALL(tree, "as_kind_of", mixed, flag(r, is_equality), other, SQL_CALL(tree, "typeof", other));
}

/* Refuses the query, and returns false, if the conversion could round the value's numbers. */
static bool check_conversion(mx_rewriter *r, mx_value value, mx_kind kind)
{
    const bool is_exact = value.kind != MX_WIDE || kind == MX_STRING || kind == MX_BOOL || kind == MX_NULL;
    if (!is_exact)
        mx_refuse(r, value);
    else if (kind == MX_UNKNOWN) /* DuckDB converts it for other types, such as dates */
        mx_hint(r, value);
    return is_exact;
}

static const char *convert(mx_rewriter *r, operand mixed, mx_kind kind, const char *other, bool is_equality)
{
    if (!check_conversion(r, mixed.value, kind))
        return sql_json(&r->tree, mixed.node);
    if (kind != MX_UNKNOWN)
        return call_macro(r, conversion_to(kind), mixed.node, flag(r, is_equality));
    return convert_json(r, sql_json(&r->tree, mixed.node), kind, other, is_equality);
}

static void convert_if_mixed(mx_rewriter *r, operand x, mx_kind kind, bool is_equality)
{
    if (x.value.property && check_conversion(r, x.value, kind))
        sql_replace(x.node, convert(r, x, kind, NULL, is_equality));
}

static bool are_json(mx_value a, mx_value b)
{
    return a.kind >= MX_JSON && b.kind >= MX_JSON;
}

/* Must a mixed value and another be compared by their keys, since no conversion of the first serves? */
static bool needs_keys(mx_value mixed, mx_value other)
{
    return mixed.property && (are_json(mixed, other) || (mixed.kind == MX_WIDE && other.kind == MX_NUMBER));
}

static const char *key_of(mx_rewriter *r, operand x, mx_value other)
{
    const char *macro = mx_key_macro(x.value, other);
    if (x.value.kind >= MX_JSON)
        return call_macro(r, macro, x.node, NULL);
    return SQL_CALL(&r->tree, macro, SQL_CALL(&r->tree, "to_json", sql_json(&r->tree, x.node)));
}

/* ---- comparisons ---- */

static const char *compare(mx_rewriter *r, const char *type, operand a, operand b)
{
    sql_tree *tree = &r->tree;
    const bool is_equality = sql_token_in((sql_token){type, strlen(type)}, EQUALITIES);
    const char *left = sql_json(tree, a.node), *right = sql_json(tree, b.node);
    if (needs_keys(a.value, b.value) || needs_keys(b.value, a.value)) {
        right = key_of(r, b, a.value);
        left = key_of(r, a, b.value);
        left = is_equality ? left : SQL_CALL(tree, "if_same_kind", left, right);
    } else if (a.value.property) {
        left = convert(r, a, b.value.kind, right, is_equality);
    } else if (b.value.property) {
        right = convert(r, b, a.value.kind, left, is_equality);
    }
    return sql_comparison(tree, type, left, right);
}

/* DuckDB parses `x IS TRUE` as `x::BOOLEAN IS NOT DISTINCT FROM true`, with a constant that is not in the query's text. */
static bool is_truth_test(const sql_node *comparison)
{
    const sql_node *right = sql_member(comparison, "right");
    return sql_member_in(comparison, "type", "COMPARE_DISTINCT_FROM COMPARE_NOT_DISTINCT_FROM") &&
           sql_member_in(sql_member(comparison, "left"), "class", "CAST") &&
           sql_member_in(sql_member(right, "literal"), "kind", "BOOLEAN") &&
           sql_number(sql_member(right, "query_location_length")) == 0;
}

static void visit_comparison(mx_rewriter *r, mx_scope *scope, sql_node *node)
{
    sql_node *left = sql_member(node, "left");
    if (is_truth_test(node)) { /* a value that cannot be cast is neither true nor false */
        if (mx_visit(r, scope, sql_member(left, "child")).property)
            sql_replace(sql_member(left, "try_cast"), "true");
        return;
    }
    const operand a = visit_scalar(r, scope, left);
    const operand b = visit_scalar(r, scope, sql_member(node, "right"));
    if (a.value.property || b.value.property)
        sql_replace(node, compare(r, sql_string(&r->tree, sql_member(node, "type")), a, b));
}

static void visit_between(mx_rewriter *r, mx_scope *scope, sql_node *node)
{
    const operand x = visit_scalar(r, scope, sql_member(node, "input"));
    const operand lower = visit_scalar(r, scope, sql_member(node, "lower"));
    const operand upper = visit_scalar(r, scope, sql_member(node, "upper"));
    if (!x.value.property && !lower.value.property && !upper.value.property)
        return;
    const char *bounds = sql_format(&r->tree, "%s,%s", compare(r, "COMPARE_GREATERTHANOREQUALTO", x, lower),
                                    compare(r, "COMPARE_LESSTHANOREQUALTO", x, upper));
    sql_replace(node, sql_conjunction(&r->tree, "CONJUNCTION_AND", bounds));
}

static bool is_scalar_kind(mx_kind kind)
{
    return kind >= MX_NULL && kind <= MX_BOOL;
}

/* `x IN (...)` becomes one list for each kind of literal, which stays fast if it is long, and an equality for each other item. */
static void rewrite_in(mx_rewriter *r, sql_node *node, const operands *all)
{
    sql_tree *tree = &r->tree;
    const operand x = all->items[0];
    sql_list lists[MX_BOOL + 1] = {0}, tests = {0};
    for (const operand *item = all->items + 1; item < all->items + all->count; item++) {
        if (x.value.property && is_scalar_kind(item->value.kind) && !needs_keys(x.value, item->value))
            sql_list_add(tree, &lists[item->value.kind], sql_json(tree, item->node));
        else
            sql_list_add(tree, &tests, compare(r, "COMPARE_EQUAL", x, *item));
    }
    for (mx_kind kind = MX_NULL; kind <= MX_BOOL; kind++)
        if (lists[kind].count > 0)
            sql_list_add(tree, &tests,
                         sql_format(tree, "{\"class\":\"OPERATOR\",\"type\":\"COMPARE_IN\",\"children\":[%s,%s]}",
                                    convert(r, x, kind, NULL, true), sql_list_text(&lists[kind])));
    sql_replace(node, sql_conjunction(tree, "CONJUNCTION_OR", sql_list_text(&tests)));
}

/* `x IN (query)` and `x > ANY (query)`. DuckDB has already expressed ALL by NOT and ANY. */
static void rewrite_any(mx_rewriter *r, sql_node *node, operand x, mx_value item)
{
    sql_tree *tree = &r->tree;
    sql_node *query = query_of(node);
    const bool is_equality = sql_member_in(node, "comparison_type", EQUALITIES);
    const char *column = sql_column(tree, NULL, ITEM), *converted = NULL;
    if (are_json(x.value, item)) {
        r->equates_texts = true;
        if (!is_equality) {
            mx_refuse(r, x.value.property ? x.value : item);
        } else {
            sql_replace(x.node, key_of(r, x, item));
            converted = SQL_CALL(tree, mx_key_macro(x.value, item), column);
        }
    } else if (x.value.property) {
        sql_replace(x.node, convert(r, x, item.kind, sql_subquery(tree, sql_json(tree, query)), is_equality));
    } else if (check_conversion(r, item, x.value.kind)) {
        converted = convert_json(r, column, x.value.kind, sql_json(tree, x.node), is_equality);
    }
    if (converted)
        sql_replace(query, sql_select_from(tree, converted, sql_json(tree, query), ITEM, NULL));
}

static mx_value visit_subquery(mx_rewriter *r, mx_scope *scope, sql_node *node)
{
    const operand x = visit_scalar(r, scope, sql_member(node, "child"));
    const mx_columns columns = mx_visit_query(r, scope, query_of(node));
    const mx_value item = columns.count == 1 ? columns.items[0].value : (mx_value){0};
    if (sql_member_in(node, "subquery_type", "EXISTS NOT_EXISTS"))
        return (mx_value){.kind = MX_BOOL};
    if (columns.count != 1 || columns.items[0].is_gap || (x.node && item.contained)) { /* rows may be compared */
        mx_refuse(r, mx_first_mixed(&columns));
        r->equates_texts |= mx_first_mixed(&columns).property != NULL;
    }
    if (!x.node)
        return item;
    if (x.value.property || item.property)
        rewrite_any(r, node, x, item);
    return (mx_value){.kind = MX_BOOL};
}

/* ---- functions ---- */

/* The ORDER BY within an aggregate, or that of a window. */
static void visit_orders(mx_rewriter *r, mx_scope *scope, const sql_node *call, sql_node *first, bool needs_numbers)
{
    /* These return the key itself, or need it among their arguments. */
    const bool is_fixed =
        sql_member_in(call, "distinct", "true") || sql_member_in(call, "function_name", "mode quantile_disc");
    const operands keys = visit_operands(r, scope, first, "expression");
    for (size_t i = 0; i < keys.count; i++) {
        const operand key = keys.items[i];
        if (is_fixed || key.value.contained)
            mx_refuse(r, key.value);
        else if (needs_numbers)
            convert_if_mixed(r, key, MX_NUMBER, false);
        else if (key.value.property)
            sql_replace(key.node, mx_sort_key(r, sql_json(&r->tree, key.node), key.value));
    }
}

static void visit_clauses(mx_rewriter *r, mx_scope *scope, sql_node *call)
{
    static const char *const others[] = {"filter", "filter_expr", "start_expr", "end_expr"};
    static const char ranges[] = "EXPR_PRECEDING_RANGE EXPR_FOLLOWING_RANGE";
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        mx_visit_other(r, scope, sql_member(call, others[i]));
    mx_visit_groups(r, scope, sql_elements(call, "partitions"));
    visit_orders(r, scope, NULL, sql_elements(call, "orders"),
                 sql_member_in(call, "start", ranges) || sql_member_in(call, "end", ranges));
    visit_orders(r, scope, call, sql_elements(call, "arg_orders"), false);
    visit_orders(r, scope, call, sql_elements(sql_member(call, "order_bys"), "orders"),
                 sql_member_in(call, "function_name", "quantile_cont"));
    r->equates_texts |= sql_member_in(call, "distinct", "true");
}

static bool calls(const sql_node *call, const char *functions)
{
    return sql_member_in(call, "function_name", functions);
}

/* min(v) becomes min_by(v, key), which keeps the call's filter and window. */
static void rewrite_extreme(mx_rewriter *r, sql_node *call, operand x)
{
    sql_tree *tree = &r->tree;
    const char *name = calls(call, "min") ? "\"min_by\"" : "\"max_by\"", *value = sql_json(tree, x.node);
    sql_replace(sql_member(call, "function_name"), name);
    sql_replace(sql_member(call, "qualified_name"), sql_format(tree, "{\"path\":[%s]}", name));
    sql_replace(sql_member(call, "arguments"),
                sql_format(tree, "[{\"expression\":%s},{\"expression\":%s}]", value, mx_sort_key(r, value, x.value)));
}

/* DuckDB parses `x IN list` as contains(list, x), but that function also takes strings. */
static bool tests_list(const sql_node *call, const operands *all)
{
    if (all->count != 2 || all->items[0].value.kind != MX_UNKNOWN || !all->items[1].value.property)
        return false;
    const sql_node *list = all->items[0].node;
    return calls(call, OF_LIST_ITEMS) ||
           (calls(call, "contains") && (sql_member_in(list, "class", "PARAMETER") || calls(list, "list_value")));
}

static void rewrite_list_test(mx_rewriter *r, operand list, operand x)
{
    sql_tree *tree = &r->tree;
    const char *item = SQL_CALL(tree, "list_extract", sql_json(tree, list.node), sql_literal(tree, "INTEGER", "1"));
    sql_replace(x.node, convert(r, x, MX_UNKNOWN, item, true));
}

static mx_value either_of(mx_rewriter *r, const operands *all)
{
    mx_value value = {.kind = MX_NULL};
    for (size_t i = 0; i < all->count; i++)
        value = mx_either(r, value, all->items[i].value);
    return mx_origin(value) ? value : (mx_value){0};
}

/* The value of an expression that returns one of these operands. If one is mixed, DuckDB parses a string among the
 * others as JSON. Queries rely on that, so only a literal or parameter that is not valid JSON becomes a string. */
static mx_value unite_branches(mx_rewriter *r, operand *branches, size_t count)
{
    bool is_mixed = false;
    mx_value value = {.kind = MX_NULL};
    for (size_t i = 0; i < count; i++)
        is_mixed |= branches[i].value.property != NULL;
    for (size_t i = 0; i < count; i++) {
        operand *x = &branches[i];
        if (is_mixed && x->value.kind == MX_STRING && sql_member_in(x->node, "class", "CONSTANT PARAMETER")) {
            if (sql_member_in(x->node, "class", "CONSTANT")) /* a parameter is refused */
                x->value.kind = MX_JSON;
            sql_replace(x->node, SQL_CALL(&r->tree, "as_json_or_string", sql_json(&r->tree, x->node)));
        }
        value = mx_either(r, value, x->value);
    }
    return value;
}

/* The call has a mixed argument. */
static mx_value rewrite_call(mx_rewriter *r, sql_node *call, const operands *all)
{
    sql_tree *tree = &r->tree;
    const operand x = all->items[0];
    if (calls(call, OF_NUMBERS " " OF_STRINGS)) {
        for (size_t i = 0; i < all->count; i++)
            convert_if_mixed(r, all->items[i], calls(call, OF_NUMBERS) ? MX_NUMBER : MX_STRING, false);
    } else if (tests_list(call, all)) {
        rewrite_list_test(r, x, all->items[1]);
    } else if (calls(call, OF_TEXT) && x.value.property) {
        sql_replace(x.node, call_macro(r, "as_text", x.node, NULL));
        refuse_from(r, all, 1);
    } else if (calls(call, "count") && sql_member_in(call, "distinct", "true") && x.value.property) {
        sql_replace(x.node, key_of(r, x, x.value));
    } else if (calls(call, "min max") && all->count == 1) {
        rewrite_extreme(r, call, x);
        return x.value;
    } else if (calls(call, SELECTING_BY) && all->count == 2) {
        const operand key = all->items[1];
        if (key.value.property)
            sql_replace(key.node, mx_sort_key(r, sql_json(tree, key.node), key.value));
        return x.value;
    } else if (calls(call, "nullif") && all->count == 2) {
        const char *test = compare(r, "COMPARE_EQUAL", x, all->items[1]);
        sql_replace(call, SQL_CALL(tree, "if", test, sql_literal(tree, "NULL_LITERAL", ""), sql_json(tree, x.node)));
        return x.value;
    } else if (calls(call, "if")) {
        mx_refuse(r, x.value);
        return unite_branches(r, all->items + 1, all->count - 1);
    } else if (calls(call, "lag lead") && all->count == 3 && x.value.property) {
        mx_refuse(r, all->items[1].value);
        return unite_branches(r, (operand[]){x, all->items[2]}, 2);
    } else if (calls(call, SELECTING)) {
        refuse_from(r, all, 1);
        return x.value;
    } else if (!calls(call, OF_JSON)) {
        refuse_from(r, all, 0);
        if (calls(call, "map row json_object json_group_object union_value"))
            return mx_any_row(r->session);
    }
    return (mx_value){0};
}

static bool has_mixed(const operands *all)
{
    for (size_t i = 0; i < all->count; i++)
        if (mx_origin(all->items[i].value))
            return true;
    return false;
}

/* ---- containers ---- */

/* The result of a function that is left to DuckDB may contain whatever its arguments contain. */
static mx_value any_container(const operands *all)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].value.contained)
            return (mx_value){.contained = all->items[i].value.contained};
    return (mx_value){0};
}

/* `fields` already has an entry for each of the first arguments. */
static mx_value pack_struct(mx_rewriter *r, mx_columns fields, const operands *all)
{
    for (size_t i = fields.count; i < all->count; i++) {
        const operand x = all->items[i];
        const char *name = sql_string(&r->tree, sql_member(x.node->parent, "name"));
        mx_add_column(r, &fields,
                      (mx_column){.name = name[0] ? name : mx_last_name(r, x.node),
                                  .value = x.value,
                                  .is_gap = sql_member_in(x.node, "type", "OPERATOR_UNPACK")});
    }
    return mx_struct_of(r, fields);
}

/* struct_insert and struct_update. The first argument's fields are a gap, which the named arguments hide. */
static mx_value extend_struct(mx_rewriter *r, const operands *all)
{
    mx_columns fields = {0};
    mx_add_column(r, &fields, (mx_column){.is_gap = true, .value = all->items[0].value});
    refuse_from(r, all, 0);
    return pack_struct(r, fields, all);
}

/* container[key]. It does not guess a field by its name, since a wrong guess fails the query. */
static mx_value extract(mx_rewriter *r, mx_value container, operand key)
{
    const sql_node *literal = sql_member(key.node, "literal");
    if (container.kind == MX_JSON)
        return (mx_value){0};
    if (container.fields && sql_member_in(literal, "kind", "STRING"))
        return mx_field(r, container, sql_string(&r->tree, sql_member(literal, "text")));
    mx_refuse(r, container);
    mx_refuse(r, key.value);
    return mx_element(container);
}

/* The call has an argument that is mixed or a container. */
static mx_value follow_call(mx_rewriter *r, sql_node *call, const operands *all)
{
    const mx_value first = all->items[0].value, container = any_container(all);
    if (calls(call, "struct_pack"))
        return pack_struct(r, (mx_columns){0}, all);
    if (calls(call, "struct_insert struct_update"))
        return extend_struct(r, all);
    if (calls(call, EXTRACTING) && first.contained && all->count == 2)
        return extract(r, first, all->items[1]);
    if (calls(call, "unnest unlist") && first.contained && all->count == 1)
        return first.fields ? first : mx_element(first);
    if (calls(call, "json to_json") && first.contained)
        return first;
    if (calls(call, "json_extract") && first.contained)
        return container;
    if (calls(call, SELECTING_BY) && all->count == 2 && all->items[1].value.contained)
        mx_refuse(r, container);
    if (container.contained ? calls(call, "if " SELECTING " " OF_JSON) || (calls(call, SELECTING_BY) && all->count == 2)
                            : !calls(call, MAKING_LISTS " " SELECTING_BY_TEXT))
        return rewrite_call(r, call, all);
    refuse_from(r, all, 0);
    if (calls(call, MAKING_LISTS))
        return mx_list_of(r, either_of(r, all));
    if (calls(call, SELECTING_BY_TEXT))
        return either_of(r, all);
    return calls(call, "min max " KEEPING_ITEMS) ? first : container;
}

/* In `v.abs()`, the first argument is parsed as the function's schema. */
static mx_value visit_receiver(mx_rewriter *r, const mx_scope *scope, const sql_node *call)
{
    const sql_node *first = sql_elements(sql_member(call, "qualified_name"), "path"), *last = first;
    while (last && last->next)
        last = last->next;
    const mx_value receiver = mx_resolve(r, scope, first, last);
    if (!calls(call, OF_JSON))
        mx_refuse(r, receiver);
    return (mx_value){.contained = receiver.contained};
}

static mx_value visit_call(mx_rewriter *r, mx_scope *scope, sql_node *call)
{
    const bool prefers_results = scope->prefers_results;
    scope->prefers_results &= !calls(call, AGGREGATES); /* whose arguments are inputs also in HAVING */
    const operands all = visit_operands(r, scope, sql_elements(call, "arguments"), "expression");
    visit_clauses(r, scope, call);
    scope->prefers_results = prefers_results;
    const mx_value from_receiver = visit_receiver(r, scope, call);
    mx_value value = has_mixed(&all) ? follow_call(r, call, &all) : from_receiver;
    if (calls(call, "json to_json json_extract"))
        value.kind = MX_JSON;
    return value;
}

/* ---- other expressions ---- */

static mx_value visit_operator(mx_rewriter *r, mx_scope *scope, sql_node *node)
{
    const operands all = visit_operands(r, scope, sql_elements(node, "children"), NULL);
    if (!has_mixed(&all))
        return (mx_value){0};
    if (sql_member_in(node, "type", "OPERATOR_COALESCE OPERATOR_TRY"))
        return unite_branches(r, all.items, all.count);
    const mx_value container = any_container(&all);
    if (container.contained && all.count == 2 && sql_member_in(node, "type", "ARRAY_EXTRACT STRUCT_EXTRACT"))
        return extract(r, all.items[0].value, all.items[1]);
    if (sql_member_in(node, "type", "COMPARE_IN") && !container.contained)
        rewrite_in(r, node, &all);
    else if (!sql_member_in(node, "type",
                            "OPERATOR_IS_NULL OPERATOR_IS_NOT_NULL ARRAY_EXTRACT STRUCT_EXTRACT GROUPING_FUNCTION"))
        refuse_from(r, &all, 0);
    if (sql_member_in(node, "type", "ARRAY_CONSTRUCTOR"))
        return mx_list_of(r, either_of(r, &all));
    return sql_member_in(node, "type", "ARRAY_SLICE OPERATOR_UNPACK") ? container : (mx_value){0};
}

/* DuckDB has already expressed `CASE x WHEN y` by comparisons. */
static mx_value visit_case(mx_rewriter *r, mx_scope *scope, sql_node *node)
{
    operands branches = {0};
    add_operand(r, &branches, visit_operand(r, scope, sql_member(node, "else_expr")));
    for (sql_node *check = sql_elements(node, "case_checks"); check; check = check->next) {
        mx_visit_other(r, scope, sql_member(check, "when_expr"));
        add_operand(r, &branches, visit_operand(r, scope, sql_member(check, "then_expr")));
    }
    return unite_branches(r, branches.items, branches.count);
}

/* `v -> 'name'` is parsed as a lambda too. */
static mx_value visit_lambda(mx_rewriter *r, mx_scope *outer, sql_node *node)
{
    mx_scope scope = {.outer = outer};
    sql_node *left = sql_member(node, "lhs");
    const bool may_extract = sql_member_in(node, "syntax_type", "SINGLE_ARROW");
    const mx_value item = outer->lambda_item;
    if (may_extract)
        (void)mx_visit(r, outer, left);
    mx_add_column(r, &scope.inputs, (mx_column){.name = mx_last_name(r, left), .value = item});
    for (const sql_node *each = sql_elements(left, "arguments"); each; each = each->next)
        mx_add_column(r, &scope.inputs,
                      (mx_column){.name = mx_last_name(r, sql_member(each, "expression")),
                                  .value = each == each->parent->first ? item : (mx_value){0}});
    const mx_value body = mx_visit(r, &scope, sql_member(node, "expr"));
    mx_refuse(r, body);
    return (mx_value){.kind = may_extract ? MX_JSON : MX_UNKNOWN, .contained = body.contained};
}

static mx_kind kind_of_literal(const sql_node *literal)
{
    return sql_member_in(literal, "kind", "INTEGER NUMERIC") ? MX_NUMBER
           : sql_member_in(literal, "kind", "STRING")        ? MX_STRING
           : sql_member_in(literal, "kind", "BOOLEAN")       ? MX_BOOL
           : sql_member_in(literal, "kind", "NULL_LITERAL")  ? MX_NULL
                                                             : MX_UNKNOWN;
}

static mx_kind kind_of_parameter(mx_rewriter *r, const sql_node *parameter)
{
    sql_value value = {0};
    const char *name = sql_string(&r->tree, sql_member(parameter, "identifier"));
    const mx_kind kind = !sql_compared_value(r->parameters, name, &value) ? MX_UNKNOWN
                         : !value.datum.bytes                             ? MX_NULL
                         : st_type_is_number(value.type)                  ? MX_NUMBER
                         : value.type == ST_STRING                        ? MX_STRING
                         : value.type == ST_BOOL                          ? MX_BOOL
                                                                          : MX_UNKNOWN;
    sql_value_free(&value);
    return kind;
}

static mx_value visit_column(mx_rewriter *r, const mx_scope *scope, const sql_node *node)
{
    mx_value value = {0};
    if (sql_member_in(node, "class", "COLUMN_REF")) {
        value = mx_resolve(r, scope, sql_elements(node, "column_names"), NULL);
    } else {
        const mx_column *column = mx_column_at(&scope->inputs, mx_key_position(node));
        if (column)
            value = column->value;
        else
            mx_refuse(r, mx_first_mixed(&scope->inputs));
    }
    r->mixed_reads += mx_origin(value) != NULL;
    return value;
}

static bool has_json_part(const sql_node *type)
{
    for (const sql_node *part = sql_elements(type, "children"); part; part = part->next)
        if (has_json_part(part))
            return true;
    return sql_member_in(type, "type_name", "JSON");
}

static mx_value visit_cast(mx_rewriter *r, mx_scope *scope, const sql_node *cast)
{
    const sql_node *type = sql_member(cast, "type_expr");
    const mx_value value = mx_visit(r, scope, sql_member(cast, "child"));
    if (sql_member_in(type, "type_name", "JSON"))
        return (mx_value){
            .kind = MX_JSON, .nested_count = value.nested_count, .contained = value.contained, .fields = value.fields};
    if (value.contained && has_json_part(type)) {
        mx_refuse(r, value);
        return (mx_value){.contained = value.contained};
    }
    return (mx_value){0};
}

static void visit_members(mx_rewriter *r, mx_scope *scope, const sql_node *node)
{
    for (sql_node *member = node->first; member; member = member->next)
        mx_visit_other(r, scope, member);
}

mx_value mx_visit(mx_rewriter *r, mx_scope *scope, sql_node *expression)
{
    if (!expression || r->session->stopped) /* the caller reports a stop */
        return (mx_value){0};
    if (sql_member_in(expression, "class", "COLUMN_REF POSITIONAL_REFERENCE"))
        return visit_column(r, scope, expression);
    if (sql_member_in(expression, "class", "CONSTANT"))
        return (mx_value){.kind = kind_of_literal(sql_member(expression, "literal"))};
    if (sql_member_in(expression, "class", "PARAMETER"))
        return (mx_value){.kind = kind_of_parameter(r, expression)};
    if (sql_member_in(expression, "class", "FUNCTION WINDOW"))
        return visit_call(r, scope, expression);
    if (sql_member_in(expression, "class", "OPERATOR"))
        return visit_operator(r, scope, expression);
    if (sql_member_in(expression, "class", "SUBQUERY"))
        return visit_subquery(r, scope, expression);
    if (sql_member_in(expression, "class", "CASE"))
        return visit_case(r, scope, expression);
    if (sql_member_in(expression, "class", "LAMBDA"))
        return visit_lambda(r, scope, expression);
    if (sql_member_in(expression, "class", "CAST"))
        return visit_cast(r, scope, expression);
    if (sql_member_in(expression, "class", "COMPARISON")) {
        visit_comparison(r, scope, expression);
    } else if (sql_member_in(expression, "class", "BETWEEN")) {
        visit_between(r, scope, expression);
    } else if (sql_member_in(expression, "class", "STAR")) {
        scope->has_star = true;
        if (sql_member_in(expression, "columns", "true")) /* else it only selects, as in `* LIKE 'a%'` */
            mx_refuse(r, mx_first_mixed(&scope->inputs));
        visit_members(r, scope, expression);
        if (sql_member_in(expression->parent->parent, "type", "OPERATOR_UNPACK"))
            return mx_struct_of(r, scope->inputs);
    } else {
        visit_members(r, scope, expression);
    }
    return (mx_value){0};
}

void mx_visit_other(mx_rewriter *r, mx_scope *scope, sql_node *node)
{
    if (sql_member(node, "class"))
        mx_refuse(r, mx_visit(r, scope, node));
    else if (node)
        visit_members(r, scope, node);
}
