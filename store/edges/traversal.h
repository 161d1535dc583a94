/*
 * Breadth-first searches over a snapshot's edges. Results and their order are the same with any index and with none.
 * Memory grows with the nodes reached, up to about 1 GiB for each node type (RESOURCE_LIMIT).
 */
#ifndef STORE_EDGES_TRAVERSAL_H
#define STORE_EDGES_TRAVERSAL_H

#include "store/read/snapshot.h"

typedef struct st_node_key {
    const st_type_def *type;
    const st_column *const *members;
    uint32_t count;
    uint64_t row;
} st_node_key;

typedef struct st_hop { /* valid during the callback */
    st_node_key node, previous;
    const st_type_def *edge; /* NULL, with no `previous`, at the start of a path */
    bool backward;           /* the edge points from `node` to `previous` */
    uint32_t depth;
    uint64_t place; /* of the edge, if its type is shared: fragment << 32 | position */
} st_hop;
typedef sluice_status st_hop_fn(void *context, const st_hop *hop, sluice_error *err);

typedef struct st_traversal {
    const bool *follows; /* per type of the schema; NULL: all edge types */
    st_direction direction;
    uint32_t depth; /* the most edges */
    st_hop_fn *each;
    sluice_status (*poll)(void *context, sluice_error *err); /* between batches, to cancel; may be NULL */
    void *context;
    /* Optional: chooses among the edges of shared types. */
    sluice_status (*accepts)(void *context, const st_type_def *edge, uint64_t place, bool *ret_accepts,
                             sluice_error *err);
    void *accepts_context;
} st_traversal;

/* Reports each node once, at its least depth, and never the start. */
sluice_status st_neighbours(st_snapshot *snapshot, const st_traversal *how, const st_node_key *start,
                            sluice_error *err);
/* Reports the nodes of one shortest path, `start` first; none if there is no path. */
sluice_status st_shortest_path(st_snapshot *snapshot, const st_traversal *how, const st_node_key *start,
                               const st_node_key *goal, sluice_error *err);

#endif
