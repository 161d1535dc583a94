/* See syntax_tree.h. The shapes of nodes are DuckDB's; check them when its version changes. */
#include "ops/sql/syntax_tree.h"
#include "ops/sql/vectors.h"
#include "platform/check.h"
#include "store/format/json.h"
#include "store/format/tokens.h"
#include <stdlib.h>
#include <string.h>

#define TREE_BYTES_MAX ((size_t)1 << 30) /* edits copy their operands, so nested ones can multiply */

static bool has_failed(const sql_tree *tree)
{
    return tree->failure.code != SLUICE_OK || tree->arena.failed;
}

static sluice_status check_tree(const sql_tree *tree, sluice_error *err)
{
    if (tree->failure.code == SLUICE_OK)
        return tree->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
    if (err)
        *err = tree->failure;
    return tree->failure.code;
}

/* Copies the scratch buffer, which was filled with this status. */
static const char *keep_scratch(sql_tree *tree, sluice_status status)
{
    const size_t length = status == SLUICE_OK ? tree->scratch.length : 0;
    const char *text = length > 0 ? pf_arena_copy(&tree->arena, tree->scratch.data, length) : NULL;
    tree->scratch.length = 0;
    return text ? text : "";
}

/* ---- calling DuckDB ---- */

static sluice_status read_text(duck_result *result, pf_buffer *text, sluice_error *err)
{
    void *chunk = duck.fetch_chunk(*result);
    if (!chunk)
        return pf_duck_fail(duck.result_error(result), SLUICE_USAGE, err);
    const sql_layout layout = sql_layout_of(duck.column_logical_type(result, 0));
    st_column_builder *builder = NULL;
    st_column column;
    sluice_status status;
    PF_GOTO(status, done, st_column_builder_new(&(st_column_spec){.type = ST_STRING}, &builder, err));
    PF_GOTO(status, done, sql_read(duck.data_chunk_get_vector(chunk, 0), &layout, 1, builder, err));
    st_builder_view(builder, &column);
    const st_datum value = st_column_datum(&column, 0);
    status = pf_buffer_append(text, value.bytes, value.length, err);
done:
    st_column_builder_free(builder);
    duck.destroy_data_chunk(&chunk);
    return status;
}

/* The one text that a query returns for its parameter. */
static const char *convert(sql_tree *tree, const char *query, const char *argument)
{
    if (has_failed(tree))
        return "";
    void *statement = NULL, *value = duck.create_varchar_length(argument, strlen(argument));
    duck_result result = {0};
    sluice_status status;
    if (duck.prepare(tree->connection, query, &statement) || duck.bind_value(statement, 1, value))
        status = pf_duck_fail(duck.prepare_error(statement), SLUICE_USAGE, &tree->failure);
    else if (duck.execute_prepared_streaming(statement, &result))
        status = pf_duck_fail(duck.result_error(&result), SLUICE_USAGE, &tree->failure);
    else
        status = read_text(&result, &tree->scratch, &tree->failure);
    duck.destroy_result(&result);
    duck.destroy_prepare(&statement);
    duck.destroy_value(&value);
    return keep_scratch(tree, status);
}

static const char *print_query(sql_tree *tree, const char *query)
{
    return convert(tree, "SELECT json_deserialize_sql($1::VARCHAR)",
                   sql_format(tree, "{\"error\":false,\"statements\":[{\"node\":%s}]}", query));
}

/* ---- parsing: DuckDB writes valid JSON without blanks, and limits the depth of a query ---- */

static const char *skip_string(const char *at)
{
    for (at++; *at != '"'; at += *at == '\\' ? 2 : 1)
        PF_ALWAYS(*at);
    return at + 1;
}

/* NULL without memory. */
static sql_node *parse_node(sql_tree *tree, const char *start, sql_node *parent)
{
    sql_node *node = pf_arena_alloc(&tree->arena, 1, sizeof *node);
    const char *at = start;
    if (!node)
        return NULL;
    if (*start == '{' || *start == '[') {
        at++;
        for (sql_node **link = &node->first; *at != '}' && *at != ']'; link = &(*link)->next) {
            const char *value = *start == '{' ? skip_string(at) + 1 : at;
            if (!(*link = parse_node(tree, value, node)))
                return NULL;
            if (*start == '{')
                (*link)->name = (sql_token){at + 1, (size_t)(value - at) - strlen("\"\":")};
            at = value + (*link)->json.length;
            at += *at == ',';
        }
        at++;
    } else {
        at = *start == '"' ? skip_string(start) : start + strcspn(start, ",]}");
    }
    PF_ALWAYS(at > start);
    node->json = (sql_token){start, (size_t)(at - start)};
    node->parent = parent;
    return node;
}

sluice_status sql_tree_parse(void *connection, const char *text, sql_tree *ret_tree, sluice_error *err)
{
    *ret_tree = (sql_tree){.connection = connection, .arena.limit = TREE_BYTES_MAX};
    const char *json = convert(ret_tree, "SELECT json_serialize_sql($1::VARCHAR)::VARCHAR", text);
    PF_TRY(check_tree(ret_tree, err));
    const sql_node *statement = sql_elements(parse_node(ret_tree, json, NULL), "statements");
    ret_tree->query = statement && !statement->next ? sql_member(statement, "node") : NULL;
    return check_tree(ret_tree, err);
}

void sql_tree_free(sql_tree *tree)
{
    pf_arena_free(&tree->arena);
    pf_buffer_free(&tree->scratch);
}

/* ---- reading ---- */

sql_node *sql_member(const sql_node *object, const char *name)
{
    const size_t length = strlen(name);
    for (sql_node *member = object ? object->first : NULL; member; member = member->next)
        if (member->name.length == length && memcmp(member->name.text, name, length) == 0)
            return *member->json.text == 'n' ? NULL : member;
    return NULL;
}

sql_node *sql_elements(const sql_node *object, const char *name)
{
    const sql_node *array = sql_member(object, name);
    return array ? array->first : NULL;
}

static sql_token unquote(const sql_node *node)
{
    return *node->json.text == '"' ? (sql_token){node->json.text + 1, node->json.length - 2} : node->json;
}

bool sql_member_in(const sql_node *object, const char *name, const char *words)
{
    const sql_node *member = sql_member(object, name);
    return member && sql_token_in(unquote(member), words);
}

const char *sql_string(sql_tree *tree, const sql_node *node)
{
    if (!node || *node->json.text != '"' || has_failed(tree))
        return "";
    const sql_token text = unquote(node);
    const st_token token = {.kind = ST_TOKEN_STRING, .text = text.text, .length = text.length, .escaped = true};
    return keep_scratch(tree, st_token_decode(&token, &tree->scratch, &tree->failure));
}

uint64_t sql_number(const sql_node *node)
{
    return node ? strtoull(unquote(node).text, NULL, 10) : 0;
}

const char *sql_default_name(sql_tree *tree, const sql_node *expression)
{
    const char *query = print_query(
        tree, sql_format(tree,
                         "{\"type\":\"SELECT_NODE\",\"cte_map\":{},\"select_list\":[%.*s],\"from_table\":{\"type\":"
                         "\"EMPTY\"},\"aggregate_handling\":\"STANDARD_HANDLING\"}",
                         (int)expression->json.length, expression->json.text));
    return query + strnlen(query, strlen("SELECT "));
}

/* ---- editing ---- */

void sql_replace(sql_node *node, const char *json)
{
    node->replacement = json;
    for (; node && !node->is_edited; node = node->parent)
        node->is_edited = true;
}

static sluice_status write_node(const sql_node *node, bool with_alias, pf_buffer *out, sluice_error *err)
{
    const sql_node *alias = sql_member(node, "alias");
    const char *at = node->json.text;
    if (node->replacement && alias && with_alias) {
        PF_ASSERT(node->replacement[0] == '{');
        PF_TRY(pf_buffer_append_text(out, "{\"alias\":", err));
        PF_TRY(write_node(alias, false, out, err));
        return pf_buffer_append_format(out, err, ",%s", node->replacement + 1);
    }
    if (node->replacement)
        return pf_buffer_append_text(out, node->replacement, err);
    for (const sql_node *child = node->first; child; child = child->next) {
        const bool is_dropped = child == alias && !with_alias;
        if (!child->is_edited && !is_dropped)
            continue;
        PF_TRY(pf_buffer_append(out, at, (size_t)(child->json.text - at), err));
        PF_TRY(is_dropped ? pf_buffer_append_text(out, "\"\"", err) : write_node(child, true, out, err));
        at = child->json.text + child->json.length;
    }
    return pf_buffer_append(out, at, (size_t)(node->json.text + node->json.length - at), err);
}

const char *sql_json(sql_tree *tree, const sql_node *node)
{
    return has_failed(tree) ? "" : keep_scratch(tree, write_node(node, false, &tree->scratch, &tree->failure));
}

sluice_status sql_tree_print(sql_tree *tree, pf_buffer *sql, sluice_error *err)
{
    const char *text = tree->query && tree->query->is_edited ? print_query(tree, sql_json(tree, tree->query)) : "";
    PF_TRY(check_tree(tree, err));
    return pf_buffer_append_text(sql, text, err);
}

const char *sql_format(sql_tree *tree, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    const char *text = has_failed(tree) ? NULL : pf_arena_vformat(&tree->arena, format, args);
    va_end(args);
    return text ? text : "";
}

const char *sql_quote(sql_tree *tree, const char *text)
{
    st_json json;
    if (has_failed(tree))
        return "";
    st_json_begin(&json, &tree->scratch);
    st_json_text(&json, text);
    return keep_scratch(tree, st_json_end(&json, false, &tree->failure));
}

void sql_list_add(sql_tree *tree, sql_list *list, const char *json)
{
    const size_t length = strlen(json);
    if (PF_ARENA_RESERVE(&tree->arena, list, length + 2, NULL) != SLUICE_OK)
        return; /* the arena remembers it */
    if (list->count > 0)
        list->items[list->count++] = ',';
    memcpy(list->items + list->count, json, length + 1);
    list->count += length;
}

/* ---- new nodes ---- */

const char *sql_call_with(sql_tree *tree, const char *function, const char *const *operands)
{
    sql_list arguments = {0};
    for (size_t i = 0; operands[i]; i++)
        sql_list_add(tree, &arguments, sql_format(tree, "{\"expression\":%s}", operands[i]));
    return sql_format(tree,
                      "{\"class\":\"FUNCTION\",\"type\":\"FUNCTION\",\"function_name\":\"%s\",\"order_bys\":{\"type\":"
                      "\"ORDER_MODIFIER\"},\"arguments\":[%s],\"qualified_name\":{\"path\":[\"%s\"]}}",
                      function, sql_list_text(&arguments), function);
}

const char *sql_literal(sql_tree *tree, const char *kind, const char *text)
{
    return sql_format(
        tree, "{\"class\":\"CONSTANT\",\"type\":\"VALUE_CONSTANT\",\"literal\":{\"kind\":\"%s\",\"text\":\"%s\"}}",
        kind, text);
}

const char *sql_column(sql_tree *tree, const char *table, const char *name)
{
    return sql_format(tree, "{\"class\":\"COLUMN_REF\",\"type\":\"COLUMN_REF\",\"column_names\":[%s%s%s]}",
                      table ? sql_quote(tree, table) : "", table ? "," : "", sql_quote(tree, name));
}

const char *sql_position(sql_tree *tree, size_t position)
{
    return sql_format(tree, "{\"class\":\"POSITIONAL_REFERENCE\",\"type\":\"POSITIONAL_REFERENCE\",\"index\":%zu}",
                      position);
}

const char *sql_comparison(sql_tree *tree, const char *type, const char *left, const char *right)
{
    return sql_format(tree, "{\"class\":\"COMPARISON\",\"type\":\"%s\",\"left\":%s,\"right\":%s}", type, left, right);
}

const char *sql_conjunction(sql_tree *tree, const char *type, const char *operands)
{
    return sql_format(tree, "{\"class\":\"CONJUNCTION\",\"type\":\"%s\",\"children\":[%s]}", type, operands);
}

const char *sql_subquery(sql_tree *tree, const char *query)
{
    return sql_format(tree,
                      "{\"class\":\"SUBQUERY\",\"type\":\"SUBQUERY\",\"subquery_type\":\"SCALAR\",\"subquery\":{"
                      "\"node\":%s},\"comparison_type\":\"INVALID\"}",
                      query);
}

const char *sql_select_from(sql_tree *tree, const char *item, const char *query, const char *column,
                            const char *clauses)
{
    return sql_format(tree,
                      "{\"type\":\"SELECT_NODE\",%s,\"select_list\":[%s],\"from_table\":{\"type\":\"SUBQUERY\","
                      "\"subquery\":{\"node\":%s},\"column_name_alias\":[%s],\"alias\":\"subquery\"},"
                      "\"aggregate_handling\":\"STANDARD_HANDLING\"}",
                      clauses ? clauses : "\"cte_map\":{}", item, query, column ? sql_quote(tree, column) : "");
}
