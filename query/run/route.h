/*
 * A *route* is what an operator follows for a group (ast.h) or a path selector, in its order of travel. It has a *section*
 * for each relationship pattern or group. One repetition of a section has a *leg* for each relationship.
 *
 * The conditions of legs and sections are among the operator's `enforced` ones, so after an error a step just passes.
 */
#ifndef QUERY_RUN_ROUTE_H
#define QUERY_RUN_ROUTE_H

#include "query/run/run.h"

#define QY_LISTED_PER_HOP 4 /* the most values that the lists of a section take for each relationship */

typedef struct qy_leg {
    qy_step step;
    qy_exprs each[3]; /* all() and none() that its near node, its relationship and its far node must satisfy */
    qy_exprs tests;   /* they read no slot of a later leg; under a selector, none of an earlier one either */
} qy_leg;

typedef struct qy_section {
    const qy_element *syntax;
    qy_leg *legs;
    uint32_t leg_count;
    qy_slots slots;     /* of one repetition: node, relationship, node... */
    uint32_t end;       /* the slot of the node that follows it, */
    qy_exprs end_tests; /* and the conditions on that node */
    bool counted;       /* its greatest length does not follow from that of the route */
} qy_section;

/* A condition on consecutive nodes and relationships of a trail (query/plan/match_windows.c). Each step tests one window. */
typedef struct qy_window {
    qy_expr *test; /* it reads them from a list in `slot`, in the order of travel */
    uint32_t slot;
    bool wanted;          /* the value that the test must have */
    uint32_t least;       /* length of a trail that has a window */
    uint32_t back, width; /* the window starts so many values before the last node, and has so many */
} qy_window;

typedef struct qy_binder { /* binds the variables of a route to a trail, which it is given in the order of travel */
    qy_value *path;        /* in the order of the pattern */
    size_t length;
    size_t section, start,
        at; /* the current one, and the numbers of its first node and of the current node in `path` */
} qy_binder;

/* op_select.c. Its inner chain, if any, finds the same paths faster between two different bound nodes. */
extern const qy_op_type qy_op_select_paths;
/* Keeps a row if its provisional trail, or else one that the inner chain finds, shares no relationship with the rest of the match. */
extern const qy_op_type qy_op_recheck_trail;

/* ---- route.c; a test can only clear *passes ---- */

/* Does the item satisfy each all() or none() in the list? */
sluice_status qy_satisfies(qy_run *run, qy_state *s, const qy_exprs *quantifiers, qy_value item, bool *passes);
/* Tests the conditions with these values in these slots. */
sluice_status qy_test_with(qy_run *run, const qy_op *op, qy_state *s, const qy_exprs *tests, const uint32_t *slots,
                           const qy_value *values, size_t count, bool *passes);
/* `path` holds the legs from `first` to `last` of one repetition. Tests the last. */
sluice_status qy_test_leg(qy_run *run, const qy_op *op, qy_state *s, const qy_section *section, size_t first,
                          size_t last, const qy_value *path, bool *passes);
/* Tests the windows that the last step of the path has completed. Sets *failed if one has deferred an error. */
sluice_status qy_test_windows(qy_run *run, const qy_op *op, qy_state *s, const qy_values *path, bool *failed,
                              bool *passes);
/* Binds a relationship pattern or a group to a path in the order of the pattern. Its lists are built in `room`. */
sluice_status qy_bind_section(qy_run *run, const qy_element *syntax, const qy_value *path, size_t length,
                              qy_value *room);
sluice_status qy_eval_repetitions(qy_run *run, const qy_expr *e, qy_value *ret);
/* Can a path end at the node? Binds it if the end is free. */
sluice_status qy_accept_end(qy_run *run, const qy_op *op, qy_ref node, bool *found);
/* Can the section with this number end at the node, after so many relationships? Sets *ret_passes. */
sluice_status qy_may_leave(qy_run *run, const qy_op *op, qy_state *s, uint32_t number, uint32_t hops, qy_value node,
                           bool *ret_passes);
/* The values are built in `room`, which grows in the state's `kept`. */
sluice_status qy_binder_begin(qy_run *run, const qy_op *op, qy_state *s, qy_values *room, size_t length, qy_value start,
                              qy_binder *ret_binder);
sluice_status qy_binder_end_section(qy_run *run, const qy_op *op, qy_binder *binder);

static inline void qy_binder_add_hop(const qy_op *op, qy_binder *binder, qy_value relationship, qy_value node)
{
    binder->path[2 * (op->reversed ? --binder->at : binder->at++) + 1] = relationship;
    binder->path[2 * binder->at] = node;
}

/* After so many relationships of the section. Most sections have one leg, and need no division. */
static inline uint32_t qy_next_leg(const qy_section *section, uint32_t hops)
{
    return section->leg_count > 1 ? hops % section->leg_count : 0;
}

static inline bool qy_leg_has_tests(const qy_leg *leg)
{
    return leg->tests.count || leg->each[0].count || leg->each[1].count || leg->each[2].count;
}

/* Either may be null. */
static inline bool qy_is_same_relationship(qy_value a, qy_value b)
{
    return a.kind != QY_NULL && b.kind != QY_NULL && qy_is_element(a, qy_ref_of(b));
}

static inline sluice_status qy_may_take(qy_run *run, const qy_op *op, qy_state *s, const qy_hop *hop, bool *passes)
{
    *passes = !op->used.count || !qy_is_used(run, op, hop->relationship);
    if (op->each_relationship.count)
        PF_TRY(qy_satisfies(run, s, &op->each_relationship, qy_relationship(hop->relationship), passes));
    return op->each_node.count ? qy_satisfies(run, s, &op->each_node, qy_node(hop->node), passes) : SLUICE_OK;
}

/* Of an ExpandReachable, over all of its starts (op_path.c). Unlike the run's steps, it depends on no cache. */
uint64_t qy_reach_work(const qy_state *s);

#endif
