/*
 * The binder gives each variable its slot, infers kinds, and reports the errors that need no graph.
 *
 * The scope is a stack of bindings. Those below `floor` are hidden: WITH raises it. A subquery's imports stay visible
 * in all of its clauses, so each WITH pushes them again.
 */
#ifndef QUERY_SYNTAX_BINDER_H
#define QUERY_SYNTAX_BINDER_H

#include "query/syntax/ast.h"

typedef struct qy_binding {
    uint32_t symbol, slot;
    uint32_t level;    /* of the query that declared it */
    uint32_t shadowed; /* the previous `newest` of its symbol */
} qy_binding;

typedef struct qy_scope {
    uint32_t floor;
    uint32_t imports, imports_end; /* a range of bindings */
    uint32_t level;                /* of nested queries */
    uint32_t base;                 /* the slots below it are constant while this query runs */
    uint32_t self;                 /* the slot of the node whose label expression is being bound */
    qy_clause *load;               /* the LOAD CSV whose records the rows still are, or NULL */
    bool may_aggregate, in_aggregate;
} qy_scope;

typedef struct qy_property_read { /* `x.key`, where x is a node or relationship */
    qy_expr *expr;
    uint32_t time;
} qy_property_read;

typedef struct qy_binder {
    qy_ast *ast;
    pf_arena *arena;
    sluice_error *err;
    PF_ARRAY(qy_binding) bindings;
    uint32_t *newest; /* by symbol: 1 + the index of its last binding, or 0 */
    qy_scope scope;
    uint32_t time, depth;
    uint32_t last_volatile, last_sort;         /* the times of the last such clauses (bind_dependencies.c) */
    uint32_t volatile_calls;                   /* so far */
    qy_exprs reads;                            /* of properties, so far, that may affect an amount (bind_increment.c) */
    PF_ARRAY(qy_property_read) property_reads; /* so far */
    bool has_id;                               /* an expression so far may have passed on a result of id() */
    bool has_addition;                         /* +, - or ||, so far */
} qy_binder;

/* ---- scopes and expressions (bind_expression.c) ---- */

static inline uint32_t qy_slot_count(const qy_binder *b)
{
    return (uint32_t)b->ast->variables.count;
}

static inline const char *qy_symbol_name(const qy_binder *b, uint32_t symbol)
{
    return b->ast->symbols.items[symbol];
}

/* The slot of a visible variable, or QY_ABSENT. */
uint32_t qy_lookup(const qy_binder *b, uint32_t symbol);
sluice_status qy_push_binding(qy_binder *b, uint32_t symbol, uint32_t slot, uint32_t level);
void qy_pop_bindings(qy_binder *b, size_t remaining);
/* A new slot. qy_declare also makes it visible, unless the symbol is 0. */
sluice_status qy_add_slot(qy_binder *b, uint32_t symbol, qy_kinds kinds, qy_kinds item_kinds, uint32_t *ret_slot);
sluice_status qy_declare(qy_binder *b, uint32_t symbol, qy_kinds kinds, qy_kinds item_kinds, uint32_t *ret_slot);
sluice_status qy_fail_declared(qy_binder *b, uint32_t at, uint32_t symbol);
/* A bound expression that reads the slot. */
sluice_status qy_read_slot(qy_binder *b, uint32_t slot, uint32_t at, uint32_t end, qy_expr **ret);
sluice_status qy_mention_names(qy_binder *b, qy_name_kind kind, qy_name *names, size_t count);

sluice_status qy_bind_expression(qy_binder *b, qy_expr *e);
sluice_status qy_bind_condition(qy_binder *b, qy_expr *e);
/* Binds it, and fails if it can only be of other kinds. `user` names what needs the value. */
sluice_status qy_bind_typed(qy_binder *b, qy_expr *e, qy_kinds wanted, const char *user);

/* ---- clauses (bind_clause.c, bind_pattern.c, bind_projection.c) ---- */

/* `must_conclude`: it has to end with RETURN or a write. */
sluice_status qy_bind_query(qy_binder *b, qy_query *query, uint8_t imports, const qy_exprs *listed, bool must_conclude);
/* The patterns and WHERE of MATCH or MERGE. */
sluice_status qy_bind_match(qy_binder *b, qy_clause *clause);
sluice_status qy_bind_names(qy_binder *b, const qy_exprs *computed);
sluice_status qy_bind_create(qy_binder *b, qy_pattern *pattern);
/* The number after LIMIT and the like; `e` may be NULL. */
sluice_status qy_bind_count(qy_binder *b, qy_expr *e, const char *keyword);
sluice_status qy_bind_projection(qy_binder *b, qy_clause *clause);

/* ---- dependencies (bind_dependencies.c) ---- */

/* For each expression and clause, while it is bound. */
void qy_note_expression(qy_binder *b, const qy_expr *e);
/* Binds the subject of `subject.key`, and notes if that is all that it reads of a node or relationship. */
sluice_status qy_bind_subject(qy_binder *b, qy_expr *property);
void qy_note_clause(qy_binder *b, const qy_clause *clause);
/* Of what has just been bound: the clauses from `time` on, whose own slots begin at `first_slot`. */
sluice_status qy_find_dependencies(qy_binder *b, uint32_t first_slot, uint32_t time, qy_dependencies *ret);

/* ---- increments (bind_increment.c); all arguments are bound ---- */

/* For a property or an index expression. */
sluice_status qy_note_read(qy_binder *b, qy_expr *read);
sluice_status qy_note_call(qy_binder *b, qy_expr *call); /* a function that may read any property of an argument */
/* For a new variable whose value, or whose list of values, is `source`. */
void qy_note_source(qy_binder *b, uint32_t slot, const qy_expr *source);
sluice_status qy_find_increment(qy_binder *b, qy_update *update);
/* For a SET of one property or of a map, after qy_find_increment. */
sluice_status qy_find_sources(qy_binder *b, qy_update *update);
sluice_status qy_find_first_increments(qy_binder *b, const qy_clause *merge);

#endif
