/*
 * A pipeline runs consecutive operators of a plan on vectors of up to 1,024 rows. To the row interpreter it is one
 * operator, which runs once for each of its input rows; what that row binds is constant meanwhile.
 *
 *   pipeline_plan.c    which operators form one, and which of them only count
 *   pipeline_run.c     the loop over stages, and the handover to rows
 *   pipeline_expand.c  expansions, and their counts
 *   pipeline_eval.c    expressions
 *   summary.h          aggregates across a hub
 *
 * A *stage* does the work of one operator. A *column* holds a slot that a stage binds. A *batch* is the columns and the
 * numbers of the rows that remain in them. A row's *weight* is the number of matches that it stands for.
 *
 * Invariants:
 *   1. Rows and errors are those of the row interpreter, in its order; only a scan of relationships has another order.
 *      If a stage's expressions fail on a batch, or need much memory, the row interpreter repeats them row by row, and each
 *      row passes all later stages before the next. So a pipeline has no expression with an effect, such as rand().
 *      A row that carries a deferred error (run.h) is also alone in its batch.
 *   2. A batch is valid until its stage is pulled again, so a stage never combines rows of two input batches.
 *   3. No pipeline precedes a LIMIT that can stop it: reading ahead would cost time and widen the read set.
 *   4. The graph changes only between two starts of a pipeline.
 *   5. Vectors and caches count in the ledger. The width follows only the limit, never what other consumers hold.
 */
#ifndef QUERY_VECTOR_PIPELINE_H
#define QUERY_VECTOR_PIPELINE_H

#include "platform/check.h"
#include "query/run/gather.h"

#define QY_MAX_COLUMNS 32
#define QY_MAX_STAGES  24

typedef uint32_t qy_columns; /* a set of them */
#define QY_EACH_COLUMN(column, set)                                                                                    \
    for (qy_columns rest_ = (set), column; rest_ && (column = (qy_columns)__builtin_ctz(rest_), true);                 \
         rest_ &= rest_ - 1)

typedef enum qy_stage_kind {
    QY_STAGE_SOURCE,     /* collects the rows of a scan or a seek */
    QY_STAGE_NODE_COUNT, /* a scan whose nodes nothing reads: one row, with their number as its weight */
    QY_STAGE_EXPAND,
    QY_STAGE_COUNT,  /* an expansion of which nothing is read: multiplies the weights */
    QY_STAGE_BRANCH, /* the same from the far node of such an expansion, which does its work */
    QY_STAGE_PROJECT,
    QY_STAGE_SINK /* computes the operands of the Aggregate or Sort that follows the pipeline */
} qy_stage_kind;

typedef struct qy_stage {
    qy_stage_kind kind;
    qy_op *op;
    qy_op *expand; /* `op`, or the one inner operator of an Optional; NULL if it is no expansion */
    qy_exprs values, filters;
    qy_columns binds, live;  /* live: its expressions or later operators read them */
    qy_columns tested;       /* its conditions read them */
    uint8_t branch, sibling; /* the numbers of its first branch, and of its parent's next one; 0: none */
    bool revisits;           /* it may start at a node more than once */
    /* Of an Optional whose expansion has the filters. A row of nulls, the *placeholder*, follows the rows for each input
     * row. It skips the filters, and remains only if none of those rows does. */
    bool has_placeholders;
} qy_stage;

typedef struct qy_pipeline {
    qy_stage stages[QY_MAX_STAGES];
    uint32_t slots[QY_MAX_COLUMNS];
    size_t stage_count, column_count;
    size_t vector_count, width; /* at most so many vectors, of so many rows */
    bool scans_relationships;   /* instead of its first two stages, while the schema allows that */
    bool starts_small; /* its consumer may stop after a few rows, so the batches of its expansions grow from a few */
} qy_pipeline;

typedef struct qy_batch {
    qy_rows rows;            /* none: the stage has ended */
    const uint64_t *weights; /* NULL: all are 1; UINT64_MAX: at least that */
    qy_vector columns[QY_MAX_COLUMNS];
} qy_batch;

typedef struct qy_stage_state {
    const qy_stage *plan;
    qy_batch batch;
    qy_rows waiting; /* produced, but not yet through its expressions */
    bool ended;
    PF_ARRAY(void *) vectors;
    size_t vectors_used, vectors_produced;
    qy_vector *values;
    qy_hops hops;
    struct { /* of an expansion */
        const qy_batch *input;
        size_t row, hop; /* indexes into its rows, and into `hops` */
        size_t tested;   /* so many of those rows have had their test for repeats */
        size_t offered;  /* and so many have been offered to a summary */
        size_t batches;  /* since the start of the pipeline */
        qy_expansion cursor;
        enum { QY_LISTS_FIRST, QY_LISTS_ON, QY_LISTS_HUB } listing; /* of that row's hops */
        bool matched;                                               /* that row has had a match */
        bool has_passed; /* a row has passed the filters since the last placeholder */
    } at;
    struct qy_weight_cache {
        struct qy_cached_weight *entries;
        size_t size, evictions;
        unsigned shift;   /* 64 - log2(size) */
        pf_extent extent; /* owns the entries */
    } cache;
    struct qy_neighbors *neighbors;
} qy_stage_state;

typedef struct qy_flow { /* a pipeline in one run */
    qy_run *run;
    const qy_pipeline *plan;
    qy_stage_state *stages;
    size_t width;
    uint64_t scope;   /* of its input row, for qy_in_list */
    uint64_t weight;  /* of the one row of a counted scan */
    bool first_taken; /* the first stage has begun on the input row */
    bool scans_relationships;
    qy_scan scan;
    qy_refs relationships;
    qy_hops hops;                      /* within one step */
    qy_rows leaving;                   /* of the last stage, not yet returned */
    qy_vector results[QY_MAX_COLUMNS]; /* of those rows, if they are the statement's and need no further work */
    size_t result_count;
    pf_budget *budget;
    size_t vector_bytes; /* the most for its vectors, and again for the values that they point to */
    pf_cache evictable;  /* the weights of its stages */
} qy_flow;

extern const qy_op_type qy_op_pipeline;

/* ---- pipeline_plan.c ---- */

/* The set of the slot's column; empty if it has none. */
qy_columns qy_column_of(const qy_pipeline *plan, uint32_t slot);
qy_columns qy_columns_read(const qy_pipeline *plan, const qy_expr *e);
/* Is the chain one expansion without conditions? */
bool qy_is_single_expansion(const qy_op *chain);

/* ---- pipeline_run.c ---- */

/* The next batch of the stage before this one. */
sluice_status qy_stage_input(qy_flow *flow, qy_stage_state *stage, const qy_batch **ret_batch);
/* Room for a value, or anything smaller, in each row, until the stage's next batch. NULL without memory. */
void *qy_stage_vector(const qy_flow *flow, qy_stage_state *stage);
#define QY_NEW_VECTOR(flow, stage, pointer)                                                                            \
    (((pointer) = qy_stage_vector(flow, stage)) ? SLUICE_OK : pf_fail_memory((flow)->run->cx.err))
/* A new column of the stage's batch for the slot; NULL unless the stage binds it and it is live. */
sluice_status qy_stage_column(qy_flow *flow, qy_stage_state *stage, uint32_t slot, qy_value **ret_values);
/* The stage's batch has the rows from 0 to `count`. */
sluice_status qy_stage_fill(qy_flow *flow, qy_stage_state *stage, size_t count);

static inline qy_vector qy_slot_vector(const qy_flow *flow, const qy_batch *batch, uint32_t slot)
{
    const qy_columns column = qy_column_of(flow->plan, slot);
    return column ? batch->columns[__builtin_ctz(column)] : (qy_vector){&flow->run->frame[slot], 0};
}

static inline void qy_load_row(const qy_flow *flow, const qy_batch *batch, qy_columns columns, size_t row)
{
    QY_EACH_COLUMN (column, columns)
        flow->run->frame[flow->plan->slots[column]] = *qy_at(batch->columns[column], row);
}

/* Sets run->row without qy_pull, if the plan ends in a pipeline that has the row ready. */
static inline bool qy_take_result(qy_run *run)
{
    qy_state *s = &run->states[run->plan->root->id];
    qy_flow *flow = s->own;
    if (s->type != &qy_op_pipeline || !flow->leaving.count || !flow->result_count || ++run->steps >= run->next_check)
        return false;
    const size_t row = *flow->leaving.at++, count = flow->result_count;
    qy_value *values = run->row;
    for (size_t i = 0; i < count; i++)
        values[i] = *qy_at(flow->results[i], row);
    flow->leaving.count--;
    s->returned++;
    return true;
}

/* ---- pipeline_expand.c ---- */

/* Sets the stage's batch, which may be empty before its end. */
sluice_status qy_stage_expand(qy_flow *flow, qy_stage_state *stage);
/* Multiplies the weights of the stage's batch, and drops the rows without a match. */
sluice_status qy_stage_count(qy_flow *flow, qy_stage_state *stage);
/* The values of an EXISTS or COUNT subquery whose chain is a single expansion. */
sluice_status qy_stage_probe(qy_flow *flow, qy_stage_state *stage, const qy_expr *e, qy_rows rows, qy_value *out);
/* Frees what it has cached about the graph. */
void qy_stage_forget(const qy_flow *flow, qy_stage_state *stage);

/* ---- pipeline_eval.c ---- */

/* Computes the stage's values for the rows of its batch, then keeps the rows that pass its filters. Unless `by_rows`, an
 * error may be one that the row interpreter would not raise. */
sluice_status qy_stage_compute(qy_flow *flow, qy_stage_state *stage, bool by_rows);

#endif
