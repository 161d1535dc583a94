/*
 * A plan is a chain of operators, each of which reads the rows of its input. Some run an inner chain for each row.
 *
 * The graph's statistics choose among plans, but every plan gives the right rows on every graph.
 */
#ifndef QUERY_PLAN_PLAN_H
#define QUERY_PLAN_PLAN_H

#include "query/graph/graph_select.h"
#include "query/syntax/ast.h"

#define QY_MAX_ESTIMATE 1e30
#define QY_MAX_KEYS     8 /* of one seek */

typedef struct qy_op_type qy_op_type;
typedef struct qy_op qy_op;

/* op_anchor.c */
extern const qy_op_type qy_op_scan, qy_op_index_scan, qy_op_scan_relationships, qy_op_index_expand, qy_op_seek,
    qy_op_hash_join, qy_op_seek_element, qy_op_seek_value;
/* op_match.c */
extern const qy_op_type qy_op_expand, qy_op_expand_into, qy_op_choose, qy_op_choose_start, qy_op_semi_join;
/* memo_starts.c */
extern const qy_op_type qy_op_prefilter;
/* op_path.c */
extern const qy_op_type qy_op_trails, qy_op_reach, qy_op_shortest, qy_op_shortest_trails;
/* op_rows.c */
extern const qy_op_type qy_op_filter, qy_op_project, qy_op_unwind, qy_op_distinct, qy_op_slice, qy_op_procedure,
    qy_op_apply, qy_op_optional, qy_op_for_each, qy_op_union;
/* op_gather.c */
extern const qy_op_type qy_op_eager, qy_op_sort, qy_op_aggregate, qy_op_batches;
/* op_csv.c */
extern const qy_op_type qy_op_load_csv;
/* op_write.c */
extern const qy_op_type qy_op_update, qy_op_merge;

/* Only the first rows in the order of an element's property matter. So the scan for that element reads intervals
 * (query/graph/graph_intervals.h), and ends once they have given enough rows. The later operators work as without it. */
typedef struct qy_ordering {
    qy_name *property;
    const char *index;           /* NULL: it relies on the bounds of batches */
    bool ascends, descends;      /* both for min() beside max(), which ignore repeated rows */
    bool skips_nulls;            /* elements without the property have no effect */
    const qy_clause *clause;     /* that sorts or aggregates */
    const qy_clause *limited_by; /* NULL: one row is enough */
    const qy_op *counter; /* the Aggregate or Sort of `clause`, whose state's `count` grows with its rows or groups */
    const qy_op *limiter; /* the Sort or Slice of `limited_by` */
} qy_ordering;

struct qy_op {
    const qy_op_type *type;
    qy_op *input;            /* NULL: one row */
    PF_ARRAY(qy_op *) inner; /* one chain, or the branches of a union */
    uint32_t id;
    const qy_clause *clause;
    double rows;      /* an estimate */
    qy_exprs filters; /* each row that it returns satisfies all of them */

    const struct qy_repeat_test *repeats; /* of its input rows, or NULL (repeated_rows.h) */

    uint32_t slot;   /* of the node or value that it finds */
    qy_exprs values; /* to seek or unwind */
    qy_items items;  /* to project */
    qy_slots slots;  /* to keep or compare */
    uint32_t base;   /* the slots below it belong to an enclosing query */
    qy_names labels, keys;
    bool unwinds_range; /* its value is a call of range() */
    bool only_deletes;  /* nothing reads the graph between its first row and its last */

    struct qy_memo_plan *memo;             /* what it may remember (plan_memos.h), or NULL */
    const struct qy_summary_plan *summary; /* likewise, of its rows for an Aggregate (query/vector/summary.h) */

    /* Pipelines (query/vector/pipeline.h). */
    const struct qy_pipeline *pipeline; /* if it is one */
    qy_op *covered;                     /* then the last of the operators whose work it does */
    const char *method;                 /* for EXPLAIN: how a pipeline does this operator's work; NULL if none does */
    bool counts;                        /* that pipeline only counts what it finds */

    /* Parts of a pattern; run.h describes deferred errors. */
    size_t pattern_filters; /* so many of the first filters are its conditions */
    qy_exprs enforced;      /* further conditions, which a seek or the steps of a path satisfy */
    bool completes;         /* it is the last operator of the pattern */
    double bias;            /* of a choice: relationships of the second chain that cost as much as one of the first */
    qy_op *first_hops[2];   /* of a choice of the start: the first expansion of each chain, */
    qy_op *list_seek;       /* and the seek that precedes the second */
    double inner_cost;      /* of a Prefilter: an estimate, in steps */
    bool answers;           /* of a Prefilter: its chain has the matches of an entire EXISTS or COUNT */

    /* Anchors. */
    qy_expr *narrowing;          /* AND and OR over `x.key op value`, which the conditions imply; may be NULL */
    qy_exprs comparisons;        /* conditions of that form, tested for many elements at once */
    qy_exprs computed;           /* further labels, which a filter tests too */
    qy_exprs choice;             /* of labels or types, if it has no others; a filter tests that too */
    qy_expr *hashed;             /* of a join without keys: what its value must equal; a filter tests that too */
    const char *index;           /* the name of a sorted index that it uses, or NULL */
    const qy_ordering *ordering; /* of a scan, or NULL */
    uint32_t most_intervals;     /* before it reads the rest at once */
    bool in_list;                /* the last of its values is a list of values to seek */
    bool strict;                 /* nothing can guard its values, so their errors are not deferred */
    bool may_hash;               /* the graph does not change between its first row and its last */
    bool skips_endpoints;        /* nothing reads those of its relationships */

    /* Expansions. */
    const qy_pattern *pattern;
    const qy_element *relationship;
    PF_ARRAY(const qy_element *) used; /* earlier parts of the pattern, whose relationships it must not repeat */
    uint32_t from;
    qy_names from_labels; /* if it binds `from` too */
    qy_step step;
    bool reversed;                         /* it goes from right to left in the pattern */
    bool into;                             /* `slot` is bound already */
    qy_exprs each_relationship, each_node; /* quantifiers whose conditions prune a path */
    PF_ARRAY(struct qy_window) windows;    /* conditions on neighboring parts, which prune a listing of trails */
    bool binds_path;                       /* something reads the path or its relationships */
    PF_ARRAY(struct qy_section) route;     /* of a group or a path selector (query/run/route.h) */
    bool takes_any_trail;                  /* to each end node along its route, not only a shortest one */
    bool lists_first;         /* trails along that route, before it searches; cleared only by a test switch */
    bool prunes;              /* trails, by their distance from the bound end */
    const qy_op *provisional; /* of a RecheckTrail: the operator whose trail it checks */
};

typedef struct qy_met_degree {      /* query/plan/match_degree.c */
    uint32_t arrival, relationship; /* their slots */
    int side;
    double degree;
} qy_met_degree;

typedef struct qy_count_plan { /* query/plan/plan_counts.c; each may be 0 */
    int64_t enough;            /* rows, beyond which the number makes no difference */
    uint32_t slot;             /* into which an Aggregate counts them instead */
} qy_count_plan;

typedef struct qy_plan {
    pf_arena arena;
    qy_op *root;
    qy_op **subqueries;                   /* by their index */
    bool *joined;                         /* by the same index: a semi-join replaces it */
    struct qy_memo_plan **subquery_memos; /* likewise; each may be NULL */
    qy_count_plan *counts;                /* likewise, for those that are a COUNT */
    uint32_t op_count, slot_count;
    uint32_t owners;
    pf_sha256 schema;                /* it was made for this schema, */
    double nodes;                    /* and about so many nodes */
    uint64_t epoch;                  /* qy_options.plan_epoch */
    double cost;                     /* an estimate, in steps */
    bool has_guesses;                /* a sample or the parameters can improve its estimates */
    bool sampled;                    /* they did */
    bool stale;                      /* a run has taken so long that the next one samples again */
    bool depends_on_degrees;         /* hubs could make another order of a pattern much better */
    bool has_closed_pattern;         /* a cycle, or one with several starts: it may reject nearly all that it lists */
    bool has_overrun;                /* so the next plan samples those */
    bool samples_degrees;            /* instead of using averages */
    PF_ARRAY(qy_met_degree) degrees; /* not in the arena, since a plan for the same graph inherits them */
    size_t degrees_used;
    struct qy_origin *origins; /* by slot, with sampled degrees (query/plan/match_degree.c) */
    bool has_run;
    struct qy_mismatches *mismatches; /* from its first warnings on */
} qy_plan;

typedef enum qy_row_use { QY_USES_EACH_ROW, QY_USES_DISTINCT_ROWS, QY_USES_EXISTENCE } qy_row_use;

typedef struct qy_planner {
    const qy_ast *ast;
    qy_plan *plan;
    qy_graph *graph;
    const qy_options *options;
    qy_value *frame;  /* with the parameters, for samples; NULL unless plan->sampled */
    qy_graph *stored; /* read-only, for samples of degrees; NULL unless plan->samples_degrees */
    double *lengths;  /* by slot: an estimate for a list that a projection has made, or 0 */
    pf_arena *arena;
    sluice_error *err;
    const qy_clause *clause;
    qy_op *last;           /* of the chain being built */
    double rows;           /* that it is estimated to return */
    qy_ordering *ordering; /* the last one that a scan of the chain has */
    qy_row_use use;        /* of the query's rows, by its reader */
    bool writing;          /* writes may happen between the rows of the clause */
    sluice_status stopped; /* the first failure of qy_plan_tick */
    bool may_stop;         /* the chain is that of a COUNT which is likely to need few of its rows */
} qy_planner;

/* Fills a zeroed plan, from samples if it is costly or if plan->sampled or plan->samples_degrees is set. After an error too,
 * the caller frees its arena and its degrees. */
sluice_status qy_make_plan(const qy_ast *ast, qy_graph *graph, const qy_options *options, qy_plan *plan,
                           sluice_error *err);
/* One line of text for each operator, as a list that lives as long as the run (explain.c). */
sluice_status qy_explain(qy_run *run, qy_value *ret_lines);

/* Counts one pass over the statement. A failure repeats, so an estimate can just return early. */
sluice_status qy_plan_tick(qy_planner *p);
/* Appends an operator to the chain; it becomes p->last. */
sluice_status qy_add_op(qy_planner *p, const qy_op_type *type);
sluice_status qy_add_filter(qy_planner *p, qy_expr *condition);
/* Puts pipelines into a finished chain that starts about `runs` times. `drained`: its rows may be read ahead (query/vector). */
sluice_status qy_vectorize(qy_planner *p, qy_op **chain, bool drained, double runs);
/* The value of a literal, or of a parameter or its member if the planner has it. Otherwise null. */
qy_value qy_plan_constant(const qy_planner *p, const qy_expr *e);
/* The likely length of a list; at least 1. */
double qy_estimate_items(qy_planner *p, const qy_expr *list);
/* The same from the way in which the list is computed, for a list of values to seek. */
double qy_estimate_length(qy_planner *p, const qy_expr *list);
/* The patterns and conditions of a clause, and of those that merge with it. Moves *clause to the last (plan_match.c). */
sluice_status qy_plan_match(qy_planner *p, qy_clause *const **clause, qy_clause *const *end);
/* Completes the chain of a COUNT subquery that starts about `runs` times, and its qy_count_plan (plan_counts.c). */
sluice_status qy_plan_count(qy_planner *p, const qy_expr *subquery, double runs);
/* Converts a qy_op.narrowing, or a part of one. Without a run, the values are unset (op_anchor.c). */
sluice_status qy_make_predicate(qy_run *run, qy_expr *e, pf_arena *arena, qy_predicate **ret, sluice_error *err);

static inline bool qy_narrows(qy_operator op)
{
    return op <= QY_GREATER_EQUAL || op == QY_IN || op == QY_STARTS_WITH;
}

#endif
