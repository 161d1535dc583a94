/*
 * DuckDB's syntax tree of a query, which can be edited and printed as SQL again.
 *
 * DuckDB exchanges the tree as JSON (json_serialize_sql and json_deserialize_sql). A node is a slice of that text, so all that
 * is not edited returns to DuckDB byte for byte. Our other readers of JSON would round its numbers or refuse its depth.
 *
 * An edit replaces a node by JSON text. Edit a node after its descendants, since their later edits do not show.
 * Readers accept NULL for a missing node, and see the tree as it was parsed.
 *
 * Failures are sticky: a function that fails records that in the tree and returns a harmless value, and
 * sql_tree_print reports it. Everything lives as long as the tree, which belongs to one thread.
 */
#ifndef OPS_SQL_SYNTAX_TREE_H
#define OPS_SQL_SYNTAX_TREE_H

#include "ops/sql/sql_text.h"
#include "platform/arena.h"
#include "platform/buffer.h"

typedef struct sql_node {
    sql_token name; /* of a member, without its quotes */
    sql_token json;
    struct sql_node *parent, *first, *next;
    const char *replacement;
    bool is_edited; /* it or a descendant has a replacement */
} sql_node;

typedef struct sql_tree {
    void *connection;
    sql_node *query; /* NULL unless the text is one valid SELECT */
    pf_arena arena;
    pf_buffer scratch;
    sluice_error failure; /* the first */
} sql_tree;

/* No statement may be running on the connection while the tree is in use. Free the tree also after a failure. */
sluice_status sql_tree_parse(void *connection, const char *text, sql_tree *ret_tree, sluice_error *err);
/* Appends the edited query as SQL, without a terminator, or nothing if there is no edit. */
sluice_status sql_tree_print(sql_tree *tree, pf_buffer *sql, sluice_error *err);
void sql_tree_free(sql_tree *tree);

/* ---- reading ---- */

/* NULL if the member is absent or null. */
sql_node *sql_member(const sql_node *object, const char *name);
/* The first element of a member that is an array, or NULL. */
sql_node *sql_elements(const sql_node *object, const char *name);
/* Is the member a string or bool among `words`, as for sql_token_in? */
bool sql_member_in(const sql_node *object, const char *name, const char *words);
/* A string's value; empty for any other node. */
const char *sql_string(sql_tree *tree, const sql_node *node);
/* A number's value, also within a string; 0 for any other node. */
uint64_t sql_number(const sql_node *node);
/* The name that DuckDB gives to a select item without an alias. It ignores edits. */
const char *sql_default_name(sql_tree *tree, const sql_node *expression);

/* ---- editing; these take and return JSON ---- */

/* An expression keeps its alias, so `json` must have none. */
void sql_replace(sql_node *node, const char *json);
/* With its edits, but without its alias, so that it can be an operand. */
const char *sql_json(sql_tree *tree, const sql_node *node);
const char *sql_format(sql_tree *tree, const char *format, ...) PF_PRINTF(2, 3);
const char *sql_quote(sql_tree *tree, const char *text);

/* Expressions. A list of operands is their texts with commas between. */
const char *sql_call_with(sql_tree *tree, const char *function, const char *const *operands); /* until a NULL */
#define SQL_CALL(tree, function, ...) sql_call_with(tree, function, (const char *const[]){__VA_ARGS__, NULL})
const char *sql_literal(sql_tree *tree, const char *kind, const char *text);
const char *sql_column(sql_tree *tree, const char *table, const char *name); /* `table` may be NULL */
const char *sql_position(sql_tree *tree, size_t position);                   /* #1 is the first column */
const char *sql_comparison(sql_tree *tree, const char *type, const char *left, const char *right);
const char *sql_conjunction(sql_tree *tree, const char *type, const char *operands);
const char *sql_subquery(sql_tree *tree, const char *query);
/* The query SELECT item FROM (query) AS subquery(column). `column` may be NULL, and so may `clauses`, which are the
 * members cte_map and modifiers. */
const char *sql_select_from(sql_tree *tree, const char *item, const char *query, const char *column,
                            const char *clauses);

/* Collects texts with commas between. Zero it first. */
typedef struct sql_list {
    char *items;
    size_t count, capacity;
} sql_list;
void sql_list_add(sql_tree *tree, sql_list *list, const char *json);
static inline const char *sql_list_text(const sql_list *list)
{
    return list->items ? list->items : "";
}

#endif
