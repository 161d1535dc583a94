/*
 * Aggregates across a hub, as in MATCH (a)-->(hub)<--(b) RETURN a, sum(b.x).
 *
 * The *tail* of an expansion is its stage and the later ones, up to the Aggregate that ends the pipeline. The columns that
 * the tail computes from its start node are *far*, and all others are *near*. If no expression of the tail reads both, each
 * input row at the same node produces the same far values. So a memo (query/run/memo.h) keeps those as a *summary*, and a
 * later row at that hub enters the Aggregate without a listing.
 *
 * An *exclusion* is the one way in which a tail may compare the two sides: a far value must differ from a near one. That is
 * the rule against repeated relationships, or a condition such as `b <> a`. A summary has all rows, and each input row leaves
 * out its own few.
 *
 *   summary_plan.c  which expansions have such a tail
 *   summary.c       making a summary, and adding it to the Aggregate
 *
 * Invariants:
 *   1. The Aggregate ends in the same state as without summaries, bit for bit. So all earlier rows enter it first, and a
 *      total replaces its values only if no order of additions rounds or overflows. Otherwise the values are added in turn.
 *   2. A summary hides no error. If an expression fails, the hub is listed as usual.
 */
#ifndef QUERY_VECTOR_SUMMARY_H
#define QUERY_VECTOR_SUMMARY_H

#include "query/plan/plan_memos.h"
#include "query/vector/pipeline.h"

#define QY_MAX_OPERANDS 32

typedef enum qy_total_kind { QY_NO_TOTAL, QY_COUNTS, QY_SUMS, QY_AVERAGES, QY_LEAST, QY_GREATEST } qy_total_kind;

typedef struct qy_operand {
    qy_expr *expr;
    bool is_far;
    qy_total_kind total; /* of its aggregate */
} qy_operand;

typedef struct qy_summary_plan {
    qy_memo_plan memo;
    const qy_stage *sink;
    qy_columns far;
    qy_exprs tests[QY_MAX_STAGES]; /* by stage: its filters, apart from exclusions */
    qy_items near_items;           /* that the tail projects */
    /* The keys of the Aggregate, the arguments of its aggregates, and then the far and the near side of each exclusion. */
    PF_ARRAY(qy_operand) operands;
    bool has_far_keys; /* so the rows of a summary belong to several groups */
} qy_summary_plan;

typedef enum qy_summary_use {
    QY_MUST_LIST,
    QY_MUST_WAIT, /* offer the row again, once the earlier rows have entered the Aggregate */
    QY_IS_AGGREGATED
} qy_summary_use;

/* Offers an input row of the stage, before its hops are listed. `has_earlier_rows`: the stage's next batch has begun. */
sluice_status qy_offer_to_summary(qy_flow *flow, const qy_stage_state *stage, size_t row, bool has_earlier_rows,
                                  qy_summary_use *ret_use);

#endif
