/*
 * Lower bounds on the distance from a node to the bound end of a pattern, by which an operator prunes its trails.
 *
 * They come from a breadth-first search that starts at that end. It follows about one relationship for each bound that is
 * requested, so it at most doubles the operator's work, and the bounds rise as that work goes on.
 */
#ifndef QUERY_RUN_END_DISTANCES_H
#define QUERY_RUN_END_DISTANCES_H

#include "query/run/node_numbers.h"
#include "query/run/run.h"

#define QY_UNREACHABLE ((uint64_t)QY_UNBOUNDED + 1) /* greater than any length */

typedef struct qy_end_distances { /* zero it for each input row */
    pf_arena *arena;              /* of its arrays */
    qy_node_numbers nodes;
    qy_slots distances; /* by the number of a node */
    uint32_t expanded;  /* so many nodes */
    qy_step step;
    int64_t credit;  /* requests, less the relationships followed */
    bool tests_ties; /* it tests the conditions on each shortest path to a node, not only on the first */
} qy_end_distances;

/* For a caller that drives the search itself. It starts at op->slot if `is_far`, else at op->from. */
sluice_status qy_start_distances(qy_run *run, const qy_op *op, bool is_far, pf_arena *arena, qy_end_distances *search);
/* Follows the relationships of one more node, which must exist. */
sluice_status qy_extend_distances(qy_run *run, const qy_op *op, qy_state *s, qy_end_distances *search);
/* Of each node that the search has not reached. */
uint64_t qy_least_unknown_distance(const qy_end_distances *search);

/* The search is in the state's `kept`, and goes no further than is useful for trails of `most` relationships. It appends to
 * s->hops and removes those again, so their address may change. */
sluice_status qy_bound_distance(qy_run *run, const qy_op *op, qy_state *s, qy_end_distances *search, uint64_t most,
                                qy_ref node, uint64_t *ret_distance);

#endif
