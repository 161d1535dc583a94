/*
 * Running a plan: the state of a run, and the protocol of operators.
 *
 * Rows are pulled one at a time. A row is the run's frame: an operator writes its own slots and leaves the others.
 * What a slot points to stays valid until the operator that wrote it is pulled again. An operator that needs a value for
 * longer copies it. So memory grows only with what is sorted, grouped or kept for a write.
 * That belongs in a state's `kept`, which spills to temporary files; grow its arrays with PF_ARENA_RESERVE.
 *
 * Every loop calls qy_tick, which enforces the limits on time, steps and memory. Code that has no run reaches it
 * through qy_spend. Between two ticks, no more is done than a few passes over the statement or the memory of one value.
 *
 * The planner may test a pattern's conditions in any order, so one that fails on a value must not end the run while
 * another can still reject the row. Its error is *deferred*: the row passes and carries the condition, which the pattern's
 * last operator evaluates again. So a statement fails only on a complete match that no condition rejects.
 */
#ifndef QUERY_RUN_RUN_H
#define QUERY_RUN_RUN_H

#include "query/graph/graph_memory.h"
#include "query/graph/pitfalls.h"
#include "query/plan/plan.h"

typedef PF_ARRAY(qy_value) qy_values;

/* Of one operator in one run. Arrays keep their memory until the run ends. */
typedef struct qy_state {
    const qy_op_type *type; /* set with `own` */
    uint8_t phase;
    bool flag;
    size_t next, count; /* the operator's position */
    uint64_t returned;  /* rows that passed its filters */
    void *own; /* the state that its type defines: zeroed before its first start, and kept until the run ends */
    struct {
        uint64_t read, returned, repeated;
    } profile; /* over all of its starts */
    uint64_t skip, limit;
    qy_value value;
    pf_arena row;     /* reset for each input row */
    pf_arena kept;    /* reset when the operator starts again */
    pf_arena scratch; /* of its filters */
    qy_values values;
    qy_hops hops;
    qy_set sets[2];
    qy_expr *failed;      /* the condition whose error the current row carries, or NULL */
    bool unchecked;       /* after an error, its rows are yet to be tested against `enforced` and `comparisons` */
    qy_op *chosen;        /* the inner chain that has matched a part of its pattern, or NULL */
    struct qy_memo *memo; /* NULL before its first use (memo.h) */

    /* For op->repeats (seen_rows.h). */
    struct qy_seen_rows *seen; /* NULL before the first test */
    int64_t next_test;         /* the step of the run from which a test is due */
    uint8_t repeat;            /* the qy_repeat of the current input row */
} qy_state;

/* Counts the steps of planning and of printing rows, to which only qy_options.check applies. */
typedef struct qy_pacer {
    const qy_options *options;
    uint64_t steps; /* since the last check */
} qy_pacer;

struct qy_run {
    qy_context cx;
    qy_graph *graph;
    qy_value *frame;
    qy_state *states; /* by operator */
    uint64_t steps, next_check;
    uint64_t *reads;  /* qy_graph_reads; an operator adds the relationships that it lists */
    bool deferring;   /* an error has been deferred */
    bool interrupted; /* by max_steps or by qy_options.check */
    const qy_ast *ast;
    qy_plan *plan;
    qy_options options;
    qy_pacer printing;
    const char *warning;     /* the first of a procedure */
    qy_exprs absent_columns; /* the reads of columns that a file of LOAD CSV has lacked; in `arena` */
    qy_pitfalls pitfalls;
    pf_arena arena;
    pf_ledger *ledger;    /* the graph's */
    pf_peaks *peaks;      /* of PROFILE; else NULL */
    uint64_t array_bytes; /* outside the states' arenas, as the ledger last saw them */
    struct qy_list_index *list_indexes;
    uint64_t scopes;         /* given out for qy_in_list; pipelines can share a list expression */
    const qy_value *lasting; /* the items of a list or map that is part of a parameter, and so needs no copy; or NULL */
    qy_value *row;
    qy_value explanation; /* the lines not yet returned */
    struct qy_ties *ties; /* query/run/ties.h; NULL outside transactions */

    /* Overruns (query/run/overrun.h). */
    qy_statement *statement;
    uint64_t overrun_at;  /* in steps; 0: never */
    bool has_better_plan; /* in its statement, with which it is about to start again */
    bool has_returned, has_started_again;
    PF_ARRAY(const qy_value *) held; /* rows, of which the last may be `row` */
    size_t next_held;
    sluice_status held_status; /* of computing the row after those */
    sluice_error *held_error;  /* may be NULL */
    pf_arena held_arena;
};

/*
 * `start` runs before the first input row, and `row` for each. Without `step`, the row is returned unless `row` clears
 * *keep. With it, `step` is called until it clears *found: after each row that is kept or, if there is a `finish`, only
 * once the input has ended and `finish` has run. cx.arena is the state's `row`. Each function may be NULL.
 */
struct qy_op_type {
    const char *name;
    sluice_status (*start)(qy_run *run, qy_op *op, qy_state *s);
    sluice_status (*row)(qy_run *run, qy_op *op, qy_state *s, bool *keep);
    sluice_status (*finish)(qy_run *run, qy_op *op, qy_state *s);
    sluice_status (*step)(qy_run *run, qy_op *op, qy_state *s, bool *found);
    size_t own_size;
    size_t (*own_bytes)(const void *own); /* that it holds outside the state's arenas */
    void (*own_free)(void *own);          /* frees those */
    pf_consumer keeps_for;                /* the consumer of its state's `kept`; 0: PF_FOR_SORTS */
};

/* ---- run.c ---- */

/* The next row of a chain. It changes cx.arena. */
sluice_status qy_pull(qy_run *run, qy_op *op, bool *found);
/* For a caller that drives the operator itself: what qy_pull does before its first input row, and to each of its rows. */
sluice_status qy_start_op(qy_run *run, qy_op *op);
sluice_status qy_apply_filters(qy_run *run, const qy_op *op, qy_state *s, bool *passes);
/* Makes the chain start again. */
void qy_rewind(qy_run *run, const qy_op *op);
/* The operator returns no rows after the current one. */
void qy_stop(qy_state *s);
/* Has the operator started, and does it wait for an input row? */
bool qy_is_reading(const qy_state *s);
sluice_status qy_check_limits(qy_run *run);
sluice_status qy_pace(void *pacer, uint64_t steps, sluice_error *err);   /* the step of a st_watch */
sluice_status qy_watch_run(void *run, uint64_t rows, sluice_error *err); /* likewise, for qy_tick */
/* Tests the operator's part of its pattern's conditions on the current row. */
sluice_status qy_test_pattern(qy_run *run, const qy_op *op, qy_state *s, bool *passes);
/* Gives a failed allocation the message of the memory limit, if that caused it. False if no arena has failed. */
bool qy_explain_memory(qy_run *run);
void qy_state_free(qy_state *s);

static inline sluice_status qy_tick(qy_run *run, uint64_t steps)
{
    return (run->steps += steps) < run->next_check ? SLUICE_OK : qy_check_limits(run);
}

/* Applies qy_options.memory_bytes to the arenas of a new run. */
void qy_limit_memory(qy_run *run);

/* A TypeError, ArgumentError, ArithmeticError or EntityNotFound. */
static inline bool qy_is_value_error(sluice_status status)
{
    return status == SLUICE_CONSTRAINT_TYPE || status == SLUICE_NOT_FOUND;
}

/* Clears such an error and sets *failed; the caller must see to it that the condition is tested later. */
static inline sluice_status qy_defer(qy_run *run, sluice_status status, bool *failed)
{
    if (!qy_is_value_error(status))
        return status;
    pf_error_clear(run->cx.err);
    run->deferring = *failed = true;
    return SLUICE_OK;
}

/* ---- in_list.c ---- */

/* The result of `e`, which is `value IN list`. Calls with the same `scope`, unless it is 0, promise the same list. */
sluice_status qy_in_list(qy_run *run, const qy_expr *e, uint64_t scope, qy_value value, qy_value list, qy_value *ret);
void qy_list_indexes_free(qy_run *run);

/* ---- eval.c ---- */

sluice_status qy_evaluate(qy_run *run, qy_expr *e, qy_value *ret);

/* The result is in cx.arena, or shares memory with the frame, the plan or the graph. */
static inline sluice_status qy_eval(qy_run *run, qy_expr *e, qy_value *ret)
{
    if (e->kind > QY_X_VARIABLE)
        return qy_evaluate(run, e, ret);
    *ret = e->kind == QY_X_LITERAL ? e->value : run->frame[e->slot];
    return SLUICE_OK;
}

/* A value of these kinds, or null. Anything else is a TypeError, which says what was `expected`. */
sluice_status qy_eval_as(qy_run *run, qy_expr *e, qy_kinds kinds, const char *expected, qy_value *ret);
sluice_status qy_eval_condition(qy_run *run, qy_expr *e, qy_value *ret);
/* Into a new array in cx.arena. */
sluice_status qy_eval_all(qy_run *run, const qy_exprs *exprs, qy_value **ret);
/* Runs the chain of a subquery, without its memo. */
sluice_status qy_run_subquery(qy_run *run, const qy_expr *e, qy_value *ret);
sluice_status qy_fail_kind(qy_run *run, const char *expected, qy_value found);

/* ---- op_rows.c ---- */

/* The clause's SKIP and LIMIT select the rows from s->skip up to s->limit. */
sluice_status qy_start_slice(qy_run *run, qy_op *op, qy_state *s);
/* Rewinds the inner chains, and zeroes s->next and s->count. */
sluice_status qy_start_inner(qy_run *run, qy_op *op, qy_state *s, bool *keep);

/* ---- csv_absent.c ---- */

/* `read` is one of the arguments of LOAD CSV. */
qy_value qy_csv_column(const qy_expr *read);
sluice_status qy_note_absent_column(qy_run *run, qy_expr *read);
/* Before the null that `source` has given is assigned to a property. */
sluice_status qy_check_removal(qy_run *run, qy_ref element, qy_name *property, const qy_expr *source);
/* Likewise for the nulls in a map of properties. */
sluice_status qy_check_removals(qy_run *run, qy_ref element, qy_value map, const qy_expr *source);

/* ---- op_anchor.c ---- */

/* After a step that has found a node: takes at most `limit` further ones that are at hand, and returns their number. */
size_t qy_take_nodes(qy_state *s, size_t limit, const qy_ref **ret_nodes);
/* After a step that has found nothing. In a pipeline, a scan with an ordering pauses after each interval, so that its rows
 * can pass the later stages; the next step goes on. */
bool qy_anchor_has_paused(const qy_state *s);

/* ---- op_match.c ---- */

/* Sets *is_node unless the slot is null. Any other value is a TypeError. */
sluice_status qy_bound_node(qy_run *run, uint32_t slot, bool *is_node);
/* The same for the bound ends of an expansion. */
sluice_status qy_bound_ends(qy_run *run, const qy_op *op, bool *are_nodes);
/* Has an earlier part of the pattern used the relationship? Its steps count at the next tick. */
bool qy_is_used(qy_run *run, const qy_op *op, qy_ref relationship);

static inline bool qy_is_element(qy_value value, qy_ref ref)
{
    return value.id == ref.id && value.table == ref.table;
}

#endif
