/*
 * Inside of the rewriter of mixed columns (mixed.h).
 *
 *   mixed.c             decides whether a query needs its tree, and defines the macros that edits call
 *   mixed_scope.c       resolves names to columns, as DuckDB's binder does
 *   mixed_query.c       queries, and the tables of their FROM clauses
 *   mixed_order.c       ORDER BY
 *   mixed_expression.c  operators and functions
 *
 * Each node is visited once, after its operands. A visit edits the node, and returns what is known of its value.
 * A *container* is a value with a mixed value inside, such as a whole row. A visit passes a mixed value or a container on,
 * or gives its use a meaning, or refuses it. It never drops one silently.
 * A query that DuckDB will refuse is visited like any other, so nothing here may assume that it is valid.
 */
#ifndef OPS_SQL_MIXED_IMPL_H
#define OPS_SQL_MIXED_IMPL_H

#include "ops/sql/mixed.h"
#include "ops/sql/syntax_tree.h"
#include "platform/array.h"

typedef enum mx_kind {
    MX_UNKNOWN, /* it is not mixed, and only DuckDB knows its type */
    MX_NULL,
    MX_NUMBER,
    MX_STRING,
    MX_BOOL,
    MX_JSON, /* ordinary JSON */
    MX_MIXED,
    MX_WIDE, /* mixed, with numbers that a DOUBLE would round */
} mx_kind;

typedef PF_ARRAY(struct mx_column) mx_columns; /* in the tree's arena */

typedef struct mx_value {
    mx_kind kind;
    uint32_t nested_count;    /* of a container: the containers in it, at any depth */
    const char *property;     /* from which a mixed value comes; NULL for any other value */
    const char *contained;    /* of a container: the property of one mixed value in it; NULL for any other value */
    const mx_columns *fields; /* of a container that is known to be a struct */
    const struct mx_value *element; /* of a container that is known to be a list */
} mx_value;

typedef struct mx_column {
    const char *table, *name; /* either may be NULL */
    mx_value value;           /* of a gap: a container of the columns that it may stand for */
    const sql_node *item;     /* of a result: the expression that it selects */
    const char *input;        /* or else, as JSON, a reference to the mixed column that a star selects */
    bool is_gap;              /* it stands for any number of columns, which only DuckDB knows */
    bool is_merged;           /* by USING, so that only its qualified name means it */
    bool is_grouped;          /* GROUP BY names it */
} mx_column;

typedef struct mx_scope {
    const struct mx_scope *outer;
    const char *cte; /* not NULL: the scope only defines this table, with `results` as its columns */
    mx_columns inputs, results;
    bool prefers_results; /* as HAVING does */
    mx_value lambda_item; /* an item of the list to which the current call applies a lambda */
    bool has_star;        /* in the current select item, which may therefore be several columns */
} mx_scope;

typedef struct mx_rewriter {
    sql_session *session;
    const char *text; /* that was parsed */
    const op_value *parameters;
    sql_tree tree;
    sql_mixed *result;
    uint64_t mixed_reads; /* names that were resolved to mixed columns so far */
    bool equates_texts;   /* DuckDB may test mixed values for equality as they are */
} mx_rewriter;

/* ---- mixed.c ---- */

/* The value of a described table's column with this name, if that is mixed. */
mx_value mx_property(const st_source *source, const char *name);
/* A container for a row of any table that the query has opened. */
mx_value mx_any_row(const sql_session *session);
/* Marks the query as refused, for a use that has no meaning. It does nothing unless the value is mixed or a container. */
void mx_refuse(mx_rewriter *r, mx_value value);
/* Only sets the hint, for a use that is right unless it fails. */
void mx_hint(mx_rewriter *r, mx_value value);

/* ---- mixed_scope.c ---- */

void mx_add_column(mx_rewriter *r, mx_columns *columns, mx_column column);
bool mx_same_name(const char *a, const char *b); /* false if either is NULL */
/* The first with this name from index `first` on, or NULL. */
mx_column *mx_find_column(const mx_columns *columns, size_t first, const char *name);
/* The first column is at position 1. NULL if there is none, or if a gap hides it. */
const mx_column *mx_column_at(const mx_columns *columns, uint64_t position);
/* The property of a mixed value or of a container; NULL for any other value. */
const char *mx_origin(mx_value value);
/* It may be within a container or a gap. */
mx_value mx_first_mixed(const mx_columns *columns);
/* These two return an unknown value unless the result is a container. */
mx_value mx_struct_of(mx_rewriter *r, mx_columns fields);
mx_value mx_list_of(mx_rewriter *r, mx_value element);
mx_value mx_field(mx_rewriter *r, mx_value container, const char *name);
mx_value mx_element(mx_value container);
/* Of a value that may be either, as in UNION or CASE. DuckDB converts the other to JSON. */
mx_value mx_either(mx_rewriter *r, mx_value a, mx_value b);
bool mx_is_in_table(const mx_column *column, const char *table);
const char *mx_last_name(mx_rewriter *r, const sql_node *reference);
/* Resolves a dotted name, whose parts are the strings from `first` until `end`, which may be NULL. */
mx_value mx_resolve(mx_rewriter *r, const mx_scope *scope, const sql_node *first, const sql_node *end);

/* ---- mixed_query.c ---- */

/* Returns the columns of its result. */
mx_columns mx_visit_query(mx_rewriter *r, const mx_scope *outer, sql_node *query);
/* For GROUP BY, PARTITION BY and DISTINCT ON. */
void mx_visit_groups(mx_rewriter *r, mx_scope *scope, sql_node *first_key);

/* ---- mixed_order.c ---- */

/* For the ORDER BY of a query whose other parts have been visited. It may replace the query. */
void mx_visit_order(mx_rewriter *r, mx_scope *scope, sql_node *query, sql_node *order);
/* The position in the result that a key of ORDER BY or GROUP BY gives as a number, or 0. */
uint64_t mx_key_position(const sql_node *key);
/* The macro that makes keys by which these two compare exactly. */
const char *mx_key_macro(mx_value a, mx_value b);
/* The JSON of an expression that sorts as the mixed operand should. */
const char *mx_sort_key(mx_rewriter *r, const char *operand, mx_value value);

/* ---- mixed_expression.c; each accepts NULL ---- */

mx_value mx_visit(mx_rewriter *r, mx_scope *scope, sql_node *expression);
/* Visits the node if it is an expression, or else all expressions in it. Their values are left to DuckDB. */
void mx_visit_other(mx_rewriter *r, mx_scope *scope, sql_node *node);

#endif
