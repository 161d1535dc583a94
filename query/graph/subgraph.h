/*
 * A subgraph: the nodes with one of some labels, and the relationships of some types between them, for algorithms.
 * Filters may narrow both.
 * The invariants of graph.h hold, and no result depends on a cache.
 *
 *   subgraph.c         members and weights
 *   subgraph_arrays.c  all of it, as compressed sparse rows
 *   subgraph_path.c    a cheapest path, which reads only the surroundings of its ends
 */
#ifndef QUERY_GRAPH_SUBGRAPH_H
#define QUERY_GRAPH_SUBGRAPH_H

#include "query/algo/kernels.h"
#include "query/graph/graph.h"

#define QY_WEIGHT_ROWS 256

/* `test` clears passes[i] for each of at most ST_WATCH_ROWS live rows that is no member. It ignores the rows whose flag is
 * clear already. It may read the graph, and so discard a topology. Without `test`, every row passes. */
typedef struct qy_row_filter {
    sluice_status (*test)(void *context, const qy_ref *rows, size_t count, bool *passes, sluice_error *err);
    void *context;
} qy_row_filter;

typedef struct qy_subgraph {
    qy_graph *graph;
    qy_names labels, types; /* none: all */
    qy_row_filter node_filter, relationship_filter;
    st_direction direction;
    qy_name weight; /* without a text, every weight is 1 */
    bool positive;  /* a weight of 0 is invalid too, except on a loop */
    pf_arena *work; /* the caller releases it */
    sluice_error *err;
} qy_subgraph;

/* ---- subgraph.c ---- */

/* For callers outside a statement, which know a type's index in the snapshot's schema and a live row's place. */
sluice_status qy_stored_ref(qy_graph *graph, uint32_t type, uint64_t place, qy_ref *ret_row, sluice_error *err);
/* Which of at most ST_WATCH_ROWS nodes are members? */
sluice_status qy_subgraph_has(const qy_subgraph *sub, const qy_ref *nodes, size_t count, bool *has);
/* Of at most QY_WEIGHT_ROWS relationships. An invalid weight becomes NaN. */
sluice_status qy_subgraph_weights(qy_subgraph *sub, const qy_ref *relationships, size_t count, double *weights);
/* The error for such a weight. */
sluice_status qy_fail_weight(qy_subgraph *sub, qy_ref relationship);

/* ---- subgraph_arrays.c ---- */

typedef struct qy_node_range { /* consecutive ids */
    uint64_t id;
    uint32_t first, count; /* of their numbers */
    uint16_t table;
} qy_node_range;

typedef struct qy_numbering {
    uint32_t count;
    PF_ARRAY(qy_node_range) ranges; /* in the order of the numbers */
    struct qy_numbered_table *tables_;
} qy_numbering;

/* Numbers the nodes in the order of a scan. The ranges are in `arena`, and the rest is working memory. */
sluice_status qy_subgraph_nodes(qy_subgraph *sub, pf_arena *arena, qy_numbering *ret_nodes);
uint32_t qy_node_number(const qy_numbering *nodes, qy_ref node); /* or QY_ABSENT */
/* With the wanted sides. A node's links are in the order of a scan. They are valid until the next read of the graph. */
sluice_status qy_subgraph_network(qy_subgraph *sub, const qy_numbering *nodes, bool out, bool in, qy_network *ret_net);

/* ---- subgraph_path.c ---- */

/* The path is null if there is none. It and the cost up to each of its nodes are in `arena`. */
sluice_status qy_cheapest_path(qy_subgraph *sub, const qy_ref ends[2], pf_arena *arena, qy_value *ret_path,
                               double **ret_costs);

#endif
