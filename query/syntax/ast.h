/*
 * The syntax tree of a statement. The parser builds it and the binder fills in the fields marked "bound". After that it
 * does not change, but for the graph's caches in its names.
 *
 * A symbol is the number of a variable's name; 0 is no name. A slot is an index into the frame, the one array of values
 * that a run has. The parameters have the first slots. Each further slot is assigned by one clause, in ascending order,
 * and an alias shares the slot of its variable.
 */
#ifndef QUERY_SYNTAX_AST_H
#define QUERY_SYNTAX_AST_H

#include "platform/array.h"
#include "query/query.h"
#include "query/value/functions.h"

/* PF_ARRAY_PUSH for an array in an arena. */
#define QY_PUSH(owner, array, ...)                                                                                     \
    ((array)->count == (array)->capacity &&                                                                            \
             !qy_grow((owner)->arena, &(array)->items, &(array)->capacity, PF_ITEM_SIZE((array)->items))               \
         ? (pf_fail_memory((owner)->err), SLUICE_RESOURCE_LIMIT)                                                       \
         : ((array)->items[(array)->count] = (__VA_ARGS__), (array)->count++, SLUICE_OK))
bool qy_grow(pf_arena *arena, void *items, size_t *capacity, size_t size);
#define QY_NEW(owner, pointer) PF_ARENA_NEW((owner)->arena, pointer, 1, (owner)->err)
#define QY_EACH(item, array)                                                                                           \
    for (typeof(*(array).items) *item = (array).items; item && item < (array).items + (array).count; item++)

typedef struct qy_expr qy_expr;
typedef struct qy_query qy_query;
typedef PF_ARRAY(qy_expr *) qy_exprs;
typedef PF_ARRAY(uint32_t) qy_slots;

/* Each kind with its arguments. */
enum {
    QY_X_LITERAL,
    QY_X_PARAMETER,
    QY_X_VARIABLE,
    QY_X_PROPERTY,   /* subject */
    QY_X_HAS_LABELS, /* subject; the variant is 1 if it must be a node */
    QY_X_BINARY,     /* left, right; the variant is a qy_operator */
    QY_X_CHAIN,      /* a < b <= c: operands, with each operator as an integer literal between them */
    QY_X_AND,        /* two or more operands */
    QY_X_OR,
    QY_X_XOR,
    QY_X_NOT,
    QY_X_IS_NULL,       /* the variant is 1 for IS NOT NULL */
    QY_X_NEGATE,        /* the variant is 1 for a plus sign */
    QY_X_SLICE,         /* list, from, to */
    QY_X_LIST,          /* items */
    QY_X_MAP,           /* key, value, key, value... */
    QY_X_PROJECTION,    /* subject, map; the variant is 1 with .* */
    QY_X_CASE,          /* subject if the variant is 1; if 2, also a variable for it; when, then...; else */
    QY_X_FUNCTION,      /* arguments */
    QY_X_AGGREGATE,     /* arguments, none for count(*); the variant is 1 with DISTINCT */
    QY_X_COMPREHENSION, /* variable, list, condition, result */
    QY_X_QUANTIFIER,    /* variable, list, condition */
    QY_X_REDUCE,        /* variable, list, accumulator, initial value, result */
    QY_X_HAS_COMPUTED,  /* subject, labels or types (none for %); the variant is QY_ALL_OF or QY_ANY_OF */
    QY_X_REPETITIONS,   /* a condition that holds in each repetition of a group, the group's relationships */
    QY_X_PATH,          /* node, relationship or list of them, node... */
    QY_X_SUBQUERY       /* bound: the outer variables that it reads */
};
enum { QY_ALL_OF, QY_ANY_OF, QY_NONE_OF, QY_ONE_OF };                     /* variants of a quantifier */
enum { QY_S_EXISTS, QY_S_PATTERN, QY_S_COUNT, QY_S_COLLECT, QY_S_FIRST }; /* variants of a subquery */
enum { QY_HAS_AGGREGATE = 1, QY_HAS_RANDOM = 2, QY_HAS_SUBQUERY = 4 };    /* of an expression or its arguments */

struct qy_expr {
    uint8_t kind, variant, flags;
    bool repeated;    /* the planner's copy of a condition that a later clause tests, and whose errors that reports */
    bool may_hold_id; /* bound: its value may be or contain an exact result of id() */
    uint32_t at, end; /* its text */
    uint32_t symbol;
    uint32_t slot;              /* bound: of a variable or parameter; a subquery's index in the statement */
    qy_kinds kinds, item_kinds; /* bound: the kinds that it may have, and those of its items if it is a list */
    qy_exprs args;
    union {
        qy_value value;
        qy_name name;
        qy_names labels;
        const struct qy_element *group;
        const qy_function *function;
        qy_query *query;
    };
};

#define QY_UNBOUNDED UINT32_MAX

/* A node or a relationship in a pattern. A *group*, or quantified path pattern, is a relationship of variable length with
 * a body. Its types and direction admit each relationship of the body, and its lengths count relationships. The slots after
 * its own hold one list for each element of the body, whose own slots are local to one repetition. */
typedef struct qy_element {
    uint32_t at, end, symbol;
    qy_names names;      /* labels or types */
    qy_exprs computed;   /* further ones: $(names) */
    qy_expr *properties; /* a map or a parameter; may be NULL */
    qy_expr *condition;  /* an inner WHERE or a label expression; may be NULL */
    st_direction direction;
    bool variable_length;
    uint32_t least, most;
    struct qy_pattern *body; /* of a group, or NULL */
    uint32_t slot;           /* bound */
    bool declares;           /* bound: this is its variable's first appearance */
} qy_element;

enum { QY_EVERY_PATH, QY_SHORTEST_PATH, QY_ALL_SHORTEST_PATHS };

typedef struct qy_pattern {
    PF_ARRAY(qy_element) elements; /* node, relationship, node... */
    uint8_t selector;
    uint64_t quota;       /* of SHORTEST or ANY: paths, or groups of them, for each pair of end nodes; otherwise 0 */
    qy_element *span;     /* with a quota: all between the end nodes, as one relationship of variable length */
    qy_exprs postfilters; /* bound, with a quota: the conjuncts of WHERE that must follow the selection */
    uint32_t at, symbol, alias;
    uint32_t slot; /* bound, with a symbol */
    qy_expr *path; /* bound, with a symbol */
} qy_pattern;

enum {
    QY_U_CREATE,       /* pattern */
    QY_U_SET_PROPERTY, /* target is a property or an index expression; value */
    QY_U_REPLACE,      /* target = value */
    QY_U_EXTEND,       /* target += value */
    QY_U_ADD_LABELS,   /* target, names */
    QY_U_REMOVE_LABELS,
    QY_U_DELETE, /* target */
    QY_U_DETACH_DELETE,
    QY_U_CREATE_RULE, /* rule; value: its options, or NULL */
    QY_U_DROP_RULE
};

typedef struct qy_update {
    uint8_t kind;
    bool continues; /* it and the previous item of its SET assign properties of the same expression */
    /* Bound (bind_increment.c): it adds an amount to the property; it does so if the element is new. */
    bool is_increment, is_first_increment;
    bool follows_addition; /* bound: the statement has +, - or || up to here */
    qy_exprs sources;      /* bound: the reads by which the value may depend on a property that it replaces */
    qy_pattern *pattern;
    qy_expr *target, *value;
    qy_names names;
    qy_exprs computed; /* further names */
    struct qy_rule_command *rule;
} qy_update;
typedef PF_ARRAY(qy_update) qy_updates;
/* Of one of qy_update.sources: false if it names its property, or takes an item of a list. */
bool qy_may_read_any_property(const qy_expr *read);

/* A column of WITH or RETURN, a sort key, or a field of YIELD. */
typedef struct qy_item {
    qy_expr *expr;
    uint32_t at, symbol;
    uint32_t slot; /* bound */
    uint32_t field;
    bool named, descending;
} qy_item;
typedef PF_ARRAY(qy_item) qy_items;

enum { QY_C_MATCH, QY_C_UNWIND, QY_C_WITH, QY_C_RETURN, QY_C_UPDATE, QY_C_MERGE, QY_C_PROCEDURE, QY_C_SUBQUERY };
enum { QY_IMPORT_BY_WITH, QY_IMPORT_LISTED, QY_IMPORT_ALL };
enum { QY_ON_ERROR_FAIL, QY_ON_ERROR_CONTINUE, QY_ON_ERROR_BREAK };

typedef struct qy_dependencies { /* of a part of a statement (bind_dependencies.c) */
    qy_slots slots;              /* of the earlier variables that it reads */
    qy_exprs properties;         /* each once: `x.key` for the nodes and relationships of which it reads only those */
    bool is_volatile, sorts;
} qy_dependencies;

typedef struct qy_clause {
    uint8_t kind, imports;
    bool optional, distinct, star;
    bool writes;
    uint32_t at, end;
    PF_ARRAY(qy_pattern) patterns;
    qy_expr *where, *skip, *limit; /* each may be NULL */
    qy_items items, order;         /* UNWIND has one item */
    qy_updates updates, on_match;  /* the updates of MERGE create its pattern, then apply ON CREATE */
    const qy_procedure *procedure;
    qy_exprs arguments; /* of the procedure; the listed imports of a subquery */
    qy_query *query;
    qy_expr *batch; /* the rows of a batch of IN TRANSACTIONS; an item is for REPORT STATUS */
    uint8_t on_error;
    char delimiter; /* not 0: this UNWIND is LOAD CSV, and its expression names the file */
    char escape;    /* of LOAD CSV; 0: none */
    bool has_header;

    /* Bound. */
    uint32_t time;                 /* clauses are numbered from 1 in the order of the text */
    uint32_t first_slot, end_slot; /* those that it assigns */
    uint32_t pattern_end;          /* its patterns have the slots from first_slot to here */
    bool is_volatile;              /* some part of it is (bind_dependencies.c) */
    qy_dependencies outer;         /* of a subquery or an OPTIONAL MATCH */
    qy_exprs conditions;           /* of MATCH and MERGE: the conjuncts of WHERE, and those that patterns imply */
    qy_items keys, aggregates;     /* of a projection that aggregates or is DISTINCT */
} qy_clause;

typedef struct qy_branch {
    PF_ARRAY(qy_clause *) clauses;
} qy_branch;

struct qy_query {
    PF_ARRAY(qy_branch) branches; /* joined by UNION */
    bool distinct, writes;
    bool copies;           /* its columns need slots of their own, as those of a UNION do */
    qy_dependencies outer; /* bound, in an expression */
    qy_items columns;      /* bound: symbols and slots; none without RETURN */
};

typedef struct qy_variable {
    uint32_t symbol;
    uint32_t last_read;       /* the time of the last clause that reads it; 0: none does */
    uint32_t last_whole_read; /* likewise, apart from reads of one property of a node or relationship */
    qy_kinds kinds, item_kinds;
    const qy_names *labels; /* of the pattern that declared it, for estimates; may be NULL */
    bool local;             /* to an expression */
    bool is_input;          /* it is computed only from literals, parameters and LOAD CSV */
} qy_variable;

typedef struct qy_mention {
    qy_name_kind kind;
    qy_name *name;
} qy_mention;

typedef struct qy_ast {
    const char *text;
    size_t length;
    qy_query *query;
    st_watch watch; /* only while it is compiled */
    qy_access access;
    bool explain, profile; /* the result is the plan; it runs and counts. ANALYZE sets only the second. */
    uint32_t mode_at;      /* of that keyword */
    bool loads;            /* it has LOAD CSV */
    uint32_t load_at;      /* of the last one */
    bool sorts;            /* some clause has ORDER BY */
    bool tests_ids;        /* bound: it may compare an exact result of id() with another value */
    bool describes_client; /* it calls a procedure that reads QY_CLIENT_PARAMETER */
    PF_ARRAY(const char *) symbols, parameters;
    qy_slots parameter_places;       /* where the text first uses each */
    PF_ARRAY(qy_variable) variables; /* bound: by slot */
    qy_exprs subqueries;             /* bound */
    PF_ARRAY(qy_mention) mentions;   /* bound: the names that it looks for in the graph */
} qy_ast;

/* Both allocate only in `arena`. `ast` starts with its text, which must be valid UTF-8. */
sluice_status qy_parse(qy_ast *ast, const qy_procedure *procedures, size_t count, pf_arena *arena, sluice_error *err);
sluice_status qy_bind(qy_ast *ast, pf_arena *arena, sluice_error *err);

/* Fail with a caret at byte `at`. `owner` has the fields `ast` and `err`. */
#define QY_FAIL_AT(owner, at, ...)                                                                                     \
    ((void)qy_fail((owner)->err, __VA_ARGS__), qy_locate((owner)->err, (owner)->ast->text, (owner)->ast->length, at),  \
     SLUICE_INPUT_SYNTAX)
#define QY_INVALID(owner, at, ...) QY_FAIL_AT(owner, at, QY_SYNTAX_ERROR, __VA_ARGS__)
#define QY_REFUSE(owner, at, what) QY_FAIL_AT(owner, at, QY_UNSUPPORTED, "NotImplemented", "%s is not supported", what)
/* Adds a hint to a failure. */
#define QY_HINT(owner, failure, ...) ((void)(failure), pf_hint((owner)->err, __VA_ARGS__), SLUICE_INPUT_SYNTAX)

/* A new expression with up to two arguments; `a` and `b` may be NULL. It covers their text. */
sluice_status qy_expr_new(pf_arena *arena, uint8_t kind, qy_expr *a, qy_expr *b, qy_expr **ret, sluice_error *err);
/* Does the bound expression read a slot in [first, end)? */
bool qy_expr_reads(const qy_expr *e, uint32_t first, uint32_t end);
bool qy_expr_calls(const qy_expr *e, const char *function);
bool qy_name_equal(const qy_name *a, const qy_name *b);
/* Appends to a list of names in the arena. */
sluice_status qy_names_add(pf_arena *arena, qy_names *names, qy_name name, sluice_error *err);
/* The RETURN clause of the branch, or NULL. */
qy_clause *qy_branch_return(const qy_branch *branch);
sluice_status qy_fail_length(sluice_error *err);
sluice_status qy_fail_nesting(sluice_error *err);

#endif
