/*
 * What a run may remember (query/run/memo.h). The plan only says what would be right; the run decides whether it pays.
 */
#ifndef QUERY_PLAN_PLAN_MEMOS_H
#define QUERY_PLAN_PLAN_MEMOS_H

#include "query/plan/plan.h"

#define QY_MAX_MEMO_KEYS 12

typedef uint32_t qy_key_set; /* by the index in qy_memo_plan.keys */

typedef struct qy_hop_test {
    qy_expr *condition;
    qy_key_set reads;
} qy_hop_test;

/* An expansion, and the later ones of its pattern that go on from its far node. A hop is part of a match only if it passes
 * the tests, and each follower has such a hop too. */
typedef struct qy_hop_tree {
    qy_op *op;
    qy_key_set reads; /* as its bound end */
    PF_ARRAY(qy_hop_test) tests;
    PF_ARRAY(struct qy_hop_tree *) followers;
    const struct qy_hop_tree *parent;
} qy_hop_tree;

typedef struct qy_memo_plan {
    uint32_t id;             /* of the state that holds the memo */
    qy_slots keys;           /* the earlier variables on which the work depends, apart from the ends of an expansion */
    qy_exprs properties;     /* of a chain: further keys, `x.key`, for the variables of which it reads nothing else */
    qy_slots outputs;        /* that a kept row holds */
    qy_exprs hashed, probes; /* filters reject a row unless its `hashed` equal the `probes` of the input row */
    qy_hop_tree *hops;       /* of an expansion */
    const qy_op *prefilter;  /* of a subquery, if it `answers` */
    bool sorts;
    bool is_eager; /* a test switch: it remembers work even where that does not pay */
} qy_memo_plan;

/* Is it for a joined CALL that reads no outer variable, and so has a single entry? */
static inline bool qy_is_independent_join(const qy_memo_plan *plan)
{
    return !plan->hops && plan->hashed.count && !plan->keys.count && !plan->properties.count;
}

/* Sets qy_op.memo and qy_plan.subquery_memos in a plan that is otherwise complete. */
sluice_status qy_plan_memos(qy_planner *p);
/* Sets qy_op.summary in a pipeline during which the graph cannot change (query/vector/summary_plan.c). */
sluice_status qy_plan_summaries(qy_planner *p, const struct qy_pipeline *line);

#endif
