/*
 * Listing all trails along a route (route.h), depth first and one step at a time.
 *
 * It costs least where few trails lead to each node, as in a tree. So it also estimates the number of nodes that it has
 * reached, from which op_select.c decides when a search is worth starting.
 */
#ifndef QUERY_RUN_ROUTE_LISTING_H
#define QUERY_RUN_ROUTE_LISTING_H

#include "query/run/end_distances.h"
#include "query/run/route.h"

#define QY_LISTING_SAMPLE 8 /* it remembers one node in so many */

typedef struct qy_listing {               /* zero it to start; its arrays are in the state's `kept` */
    PF_ARRAY(struct listing_frame) stack; /* empty again once all trails have been listed */
    qy_hops untried;
    qy_node_numbers sample;
    qy_end_distances distances;
    uint64_t work;
} qy_listing;

/* Sets *found if the step has reached an end node, which it binds. It binds the trail too, unless any will do. */
sluice_status qy_listing_step(qy_run *run, const qy_op *op, qy_state *s, qy_listing *listing, qy_values *bindings,
                              bool *found);

/* Clears *passes if the bound end is too far from a node that a trail reaches with this length. It may move s->hops. */
sluice_status qy_test_distance(qy_run *run, const qy_op *op, qy_state *s, qy_listing *listing, qy_ref node,
                               uint64_t length, bool *passes);

/* An estimate, which is never 0. */
static inline uint64_t qy_listing_nodes(const qy_listing *listing)
{
    return QY_LISTING_SAMPLE * ((uint64_t)listing->sample.keys.count + 1);
}

#endif
