/*
 * Where repeats do not matter (repeats.h), they are not made. An operator that multiplies rows first tests each input row
 * against those that it has seen (query/run/seen_rows.h).
 *
 * The *key* of a row is the slots that this operator or a later one reads. A row that repeats the key is dropped.
 * Relationships that later hops only have to avoid are no part of the key, but are compared separately.
 *
 * Before an aggregation, an OPTIONAL MATCH or a hop that leads nowhere else may also have a *narrow key*: the slots that
 * determine what its matches add to the aggregates. Once that key has been seen, one row is enough, for the sake of the
 * other aggregates. So independent branches return the sum of their rows, and not the product.
 */
#ifndef QUERY_PLAN_REPEATED_ROWS_H
#define QUERY_PLAN_REPEATED_ROWS_H

#include "query/plan/plan.h"

#define QY_MAX_AVOIDED    4  /* relationships of a row, */
#define QY_MAX_LATER_HOPS 3  /* and hops that must avoid them */
#define QY_MAX_TESTED     20 /* values of a key, and those relationships */

typedef enum qy_repeat { /* what an operator must return for an input row */
                         QY_NEEDS_ALL_ROWS,
                         QY_NEEDS_NO_ROW,
                         QY_NEEDS_NULL_ROW, /* the row that an Optional returns without a match */
                         QY_NEEDS_FIRST_ROW
} qy_repeat;

typedef struct qy_repeat_test {
    qy_slots slots; /* the narrow key, the rest of the key, and the avoided relationships or lists of them */
    size_t narrow_count, key_count;
    uint32_t later_hops;
    bool drops;              /* the key can repeat */
    qy_repeat narrow_repeat; /* for a row that repeats the narrow key; QY_NEEDS_ALL_ROWS if there is none */
    bool filters_matches;    /* its first match is known only after its conditions */
    bool tests_all;          /* tests are not rationed; set only by a test switch */
} qy_repeat_test;

struct matcher;
struct move;
struct slot_set;

/* For the operator of the next move of a pattern, before it is added; `step` is NULL for a choice. Sets NULL if it needs no test. */
sluice_status qy_plan_move_repeats(struct matcher *m, const struct slot_set *bound, const struct move *step,
                                   const qy_repeat_test **ret_test);
/* For p->last, the Optional of this OPTIONAL MATCH. */
sluice_status qy_plan_optional_repeats(qy_planner *p, qy_clause *const *clause, qy_clause *const *end);

static inline bool qy_may_need_first_row(const qy_op *op)
{
    return op->repeats && op->repeats->narrow_repeat == QY_NEEDS_FIRST_ROW;
}

#endif
