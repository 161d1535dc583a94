/*
 * A plan is a chain of operators, each of which reads the rows of its input. Some run an inner chain for each row.
 *
 * The graph's statistics choose among plans, but every plan gives the right rows on every graph.
 */
#ifndef QUERY_PLAN_PLAN_H
#define QUERY_PLAN_PLAN_H

#include "query/syntax/ast.h"

typedef struct qy_op_type qy_op_type;
typedef struct qy_op qy_op;

/* op_match.c */
extern const qy_op_type qy_op_scan, qy_op_seek, qy_op_seek_element, qy_op_seek_value, qy_op_expand, qy_op_expand_into,
    qy_op_index_scan, qy_op_index_expand;
/* op_path.c */
extern const qy_op_type qy_op_trails, qy_op_reach, qy_op_shortest, qy_op_shortest_trails;
/* op_rows.c */
extern const qy_op_type qy_op_filter, qy_op_project, qy_op_unwind, qy_op_unwind_distinct, qy_op_distinct, qy_op_slice,
    qy_op_procedure, qy_op_apply, qy_op_optional, qy_op_for_each, qy_op_union;
/* op_gather.c */
extern const qy_op_type qy_op_eager, qy_op_sort, qy_op_aggregate;
/* op_write.c */
extern const qy_op_type qy_op_update, qy_op_merge;

typedef struct qy_limit { /* `key op value` */
    qy_operator op;
    qy_expr *value;
} qy_limit;

typedef struct qy_range { /* what a sorted index is searched for; the conditions are tested all the same */
    const char *index;    /* its name; NULL: there is none */
    qy_name key;
    qy_limit limits[2]; /* as in qy_seek */
    size_t count;
} qy_range;

struct qy_op {
    const qy_op_type *type;
    qy_op *input;            /* NULL: one row */
    PF_ARRAY(qy_op *) inner; /* one chain, or the branches of a union */
    uint32_t id;
    const qy_clause *clause;
    double rows;      /* an estimate */
    qy_exprs filters; /* each row that it returns satisfies all of them */

    uint32_t slot;   /* of the node or value that it finds */
    qy_exprs values; /* to seek or unwind */
    qy_items items;  /* to project */
    qy_slots slots;  /* to keep or compare */
    uint32_t base;   /* the slots below it belong to an enclosing query */
    qy_names labels, keys;
    qy_exprs comparisons; /* of a scan: `node.key op value`, tested for many nodes at once */
    qy_range range;
    bool unwinds_range; /* its value is a call of range() */
    bool counts;        /* nothing reads what it finds, so a row stands for run->weight of them */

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
};

typedef struct qy_plan {
    pf_arena arena;
    qy_op *root;
    qy_op **subqueries; /* by their index */
    uint32_t op_count, slot_count;
    uint32_t owners;
    pf_sha256 schema; /* it was made for this schema, */
    double nodes;     /* and about so many nodes */
    uint64_t epoch;   /* qy_options.plan_epoch */
} qy_plan;

typedef struct qy_planner {
    const qy_ast *ast;
    qy_plan *plan;
    qy_graph *graph;
    pf_arena *arena;
    sluice_error *err;
    const qy_clause *clause;
    qy_op *last;           /* of the chain being built */
    double rows;           /* that it is estimated to return */
    bool existence;        /* only whether the query has a row matters */
    bool distinct;         /* repeats of the clause's rows change no result */
    sluice_status stopped; /* the first failure of qy_plan_tick */
} qy_planner;

/* Fills a zeroed plan. After an error too, the caller frees its arena. */
sluice_status qy_make_plan(const qy_ast *ast, qy_graph *graph, qy_plan *plan, sluice_error *err);
/* One line of text for each operator, as a list that lives as long as the run (explain.c). */
sluice_status qy_explain(qy_run *run, qy_value *ret_lines);

/* Counts one pass over the statement. A failure repeats, so an estimate can just return early. */
sluice_status qy_plan_tick(qy_planner *p);
/* Appends an operator to the chain; it becomes p->last. */
sluice_status qy_add_op(qy_planner *p, const qy_op_type *type);
sluice_status qy_add_filter(qy_planner *p, qy_expr *condition);
/* The patterns and conditions of p->clause (plan_match.c). */
sluice_status qy_plan_match(qy_planner *p);

#endif
