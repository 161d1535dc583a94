/*
 * The parts of the parser: recursive descent, with precedence climbing for operators.
 *
 * It never backtracks. Where the grammar is ambiguous it looks ahead, skipping brackets in one step, so its time is
 * linear in the text. Each cycle of calls passes through qy_descend, which bounds the stack.
 */
#ifndef QUERY_SYNTAX_PARSER_H
#define QUERY_SYNTAX_PARSER_H

#include "query/syntax/ast.h"
#include "query/syntax/lexer.h"

typedef struct qy_parser {
    qy_ast *ast;
    pf_arena *arena;
    sluice_error *err;
    const qy_token *tokens, *token; /* all of them, and the next one */
    const qy_token *first;          /* of the first clause */
    uint32_t depth, subquery_count;
    const qy_token *bar; /* the | that ends the current part of a comprehension, and so is no label operator */
    qy_set symbols, parameters;
    const qy_procedure *procedures;
    size_t procedure_count;
} qy_parser;

/* ---- tokens (parse_token.c) ---- */

static inline bool qy_is_name(const qy_token *token)
{
    return token->kind == QY_T_NAME || token->kind == QY_T_QUOTED_NAME;
}

static inline bool qy_accept(qy_parser *p, uint32_t kind)
{
    bool found = p->token->kind == kind;
    p->token += found;
    return found;
}

/* `words` are keywords in upper case, separated by spaces. Returns the number of their tokens, or 0. */
size_t qy_is_words(const qy_parser *p, const qy_token *token, const char *words);
/* The same for words that could also start an expression: false if a variable so far has the name of the first. */
bool qy_is_keyword(const qy_parser *p, const qy_token *token, const char *words);
bool qy_accept_words(qy_parser *p, const char *words);
sluice_status qy_expect(qy_parser *p, char kind);
sluice_status qy_expect_words(qy_parser *p, const char *words);
/* Fails at the next token. */
sluice_status qy_unexpected(qy_parser *p, const char *expected);
#ifdef __clang_analyzer__
#define qy_unexpected(p, expected) ((void)(qy_unexpected)(p, expected), SLUICE_INPUT_SYNTAX)
#endif
/* The caller decrements p->depth when it has succeeded. */
sluice_status qy_descend(qy_parser *p);

/* The text of a name ends with a zero byte. `what` describes it for an error. */
sluice_status qy_parse_name(qy_parser *p, const char *what, qy_name *ret);
sluice_status qy_parse_dotted_name(qy_parser *p, const char *what, qy_name *ret);
sluice_status qy_parse_symbol(qy_parser *p, uint32_t *ret);
sluice_status qy_intern(qy_parser *p, const char *text, size_t length, uint32_t *ret_symbol);
sluice_status qy_parameter(qy_parser *p, uint32_t at, const char *name, qy_expr **ret);
sluice_status qy_parse_number(qy_parser *p, bool negative, qy_value *ret);
sluice_status qy_parse_string(qy_parser *p, qy_value *ret);

/* ---- expressions (parse_expression.c) ---- */

/* An expression at the next token. */
sluice_status qy_begin_expr(qy_parser *p, uint8_t kind, qy_expr **ret);
sluice_status qy_literal(qy_parser *p, qy_value value, qy_expr **ret);
sluice_status qy_variable_expr(qy_parser *p, uint32_t symbol, qy_expr **ret);
sluice_status qy_parse_expression(qy_parser *p, qy_expr **ret);
/* An atom with its properties and subscripts, without labels. */
sluice_status qy_parse_postfix(qy_parser *p, qy_expr **ret);
sluice_status qy_parse_atom(qy_parser *p, qy_expr **ret);

/* ---- label expressions (parse_label.c) ---- */

/* From the colon on. A plain conjunction of labels gives one QY_X_HAS_LABELS. */
sluice_status qy_parse_labels(qy_parser *p, qy_expr *subject, qy_expr **ret);
/* The labels or types of an element, if a colon or IS follows. */
sluice_status qy_parse_element_labels(qy_parser *p, bool types, qy_element *element);
sluice_status qy_parse_changed_labels(qy_parser *p, qy_update *update); /* of SET or REMOVE */

/* ---- patterns and clauses (parse_pattern.c, parse_clause.c) ---- */

/* Does a pattern with a relationship start here, and not an expression in parentheses? */
bool qy_starts_pattern(const qy_parser *p, const qy_token *token);
sluice_status qy_parse_pattern(qy_parser *p, qy_pattern *ret);
/* One or more patterns, and an optional WHERE. */
sluice_status qy_parse_match(qy_parser *p, qy_clause *clause);
sluice_status qy_parse_projection(qy_parser *p, qy_clause *clause); /* after WITH or RETURN */
sluice_status qy_parse_query(qy_parser *p, qy_query **ret);
/* Appends a clause to the last branch. If *query is NULL, it is made first. */
sluice_status qy_add_clause(qy_parser *p, qy_query **query, uint8_t kind, qy_clause **ret);

/* ---- parse_option.c, parse_type.c ---- */

void qy_parse_prefix(qy_parser *p); /* up to p->first */
sluice_status qy_parse_hinted_match(qy_parser *p, qy_clause *clause);
sluice_status qy_parse_alias(qy_parser *p, qy_clause *clause, qy_expr *value); /* AS name, as an item */
sluice_status qy_parse_batches(qy_parser *p, qy_clause *clause);               /* an optional IN TRANSACTIONS */
sluice_status qy_parse_load_csv(qy_parser *p, qy_clause *clause);
sluice_status qy_parse_type(qy_parser *p, qy_value *ret);

/* ---- parse_rule.c: after the word INDEX ---- */

sluice_status qy_parse_create_index(qy_parser *p, qy_clause *clause);
sluice_status qy_parse_create_constraint(qy_parser *p, qy_clause *clause);
sluice_status qy_parse_drop_rule(qy_parser *p, qy_clause *clause);

/* ---- parse_show.c ---- */

/* After SHOW. `last` is the statement's only clause so far, and others are inserted before it. */
sluice_status qy_parse_show(qy_parser *p, qy_clause *last);
/* The statement's query, or a command for users, roles or databases. */
sluice_status qy_parse_command(qy_parser *p);
sluice_status qy_yield_all(qy_parser *p, qy_clause *call); /* each output of its procedure, by its own name */

/* ---- parse_database.c ---- */

/* After CREATE DATABASE or DROP DATABASE. `condition` is IF NOT EXISTS or IF EXISTS. */
sluice_status qy_parse_database_command(qy_parser *p, const qy_procedure *procedure, const char *condition);

#endif
