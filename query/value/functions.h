/*
 * The table of functions and aggregates. The parser handles those with a syntax of their own: count(*), exists, all,
 * any, none, single, reduce, shortestPath and allShortestPaths.
 */
#ifndef QUERY_VALUE_FUNCTIONS_H
#define QUERY_VALUE_FUNCTIONS_H

#include "query/value/value.h"

#define QY_ARGUMENTS_MAX 255

enum {
    QY_TAKES_NULL = 1,  /* without it, a null argument makes the result null */
    QY_RANDOM = 2,      /* differs between calls: refused in an aggregate */
    QY_READS_GRAPH = 4, /* beyond its arguments and their endpoints: the parser makes it a subquery */
};

typedef struct qy_call qy_call;
typedef struct qy_accumulator qy_accumulator;

typedef struct qy_function {
    const char *name;
    uint8_t least, most;   /* number of arguments */
    qy_kinds arguments[3]; /* null is always accepted and is not included; later arguments are like the third */
    qy_kinds result;       /* null is always possible and is not included */
    sluice_status (*call)(const qy_call *call, qy_value *ret); /* NULL for an aggregate */
    uint8_t flags;
    uint8_t variant; /* distinguishes the functions that share an implementation */
    /* For dbms.functions(), from which scripts/reference writes the manual: */
    const char *argument_names[4];
    const char *description; /* one sentence */
    const char *example;     /* an expression that always has the same value, over that script's variables */
} qy_function;

/* By name in any case, with its namespace ("date.truncate"). NULL if there is none. */
const qy_function *qy_function_find(const char *name, size_t length);
/* Every function in turn, for suggestions and completion; NULL after the last. */
const qy_function *qy_function_at(size_t index);
/* The static name of the function's table, such as "String". */
const char *qy_function_category(const qy_function *function);

static inline bool qy_is_aggregate(const qy_function *function)
{
    return !function->call;
}

static inline qy_kinds qy_argument_kinds(const qy_function *function, size_t index)
{
    return function->arguments[index < 2 ? index : 2];
}

/* Checks the kinds of the arguments. The caller has checked their number. */
sluice_status qy_function_call(qy_context *cx, const qy_function *function, const qy_value *arguments, size_t count,
                               qy_value *ret);

#define QY_COUNT_VARIANT 0 /* of count(), whose caller may add to the accumulator's count itself */

/* The state of one aggregate in one group. A zeroed one is empty. It needs no freeing, and may be moved. */
struct qy_accumulator {
    int64_t count;
    qy_value value;
    union {
        double squares;
        qy_value *items;
    };
};

/* Adds one row and skips null. What is kept is copied into `arena`. The caller applies DISTINCT first (qy_set). */
sluice_status qy_aggregate_add(qy_context *cx, pf_arena *arena, const qy_function *function, qy_accumulator *state,
                               const qy_value *arguments);
/* The result may point into that arena. */
sluice_status qy_aggregate_result(qy_context *cx, const qy_function *function, qy_accumulator *state, qy_value *ret);

#endif
