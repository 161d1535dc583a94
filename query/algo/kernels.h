/*
 * Algorithms over compressed sparse rows. They know nothing of tables or values, and never change their input.
 *
 * A result depends only on the arrays and the options. It goes into the caller's array, which has an item for each node.
 * Groups are numbered from 0 in the order of their first nodes. The caller checks the options.
 */
#ifndef QUERY_ALGO_KERNELS_H
#define QUERY_ALGO_KERNELS_H

#include "platform/arena.h"
#include "store/read/watch.h"

#define QY_CSR_MAX (UINT32_C(1) << 30) /* nodes, and edges */

/* Every edge once, listed at one of its endpoints. */
typedef struct qy_csr {
    const uint32_t *starts; /* by node, and one more: its first link */
    const uint32_t *far;    /* by link * stride: the other endpoint */
    size_t stride;          /* 1, or 2 for the links of a topology */
    const double *weights;  /* by link: finite and not negative. NULL: all are 1 */
} qy_csr;

typedef struct qy_network {
    uint32_t nodes;
    qy_csr out, in;  /* by source and by target; one that the algorithm does not need may be zero */
    bool undirected; /* an edge also leads from its target to its source */
    pf_arena *arena; /* of all working memory, which the caller releases */
    st_watch watch;  /* a step is about 16 nodes or links */
    sluice_error *err;
} qy_network;

typedef struct qy_page_rank_options {
    double damping;         /* at least 0, and less than 1 */
    double tolerance;       /* it ends when an iteration changes the scores by at most this much in total */
    uint64_t iterations;    /* at most */
    const double *restarts; /* by node: shares that are not negative and have a positive sum. NULL: equal ones */
} qy_page_rank_options;

/* Needs `in`, and `out` if undirected. The scores add up to 1. Parallel edges add their weights, a loop counts once, and
 * a walk restarts from a node without outgoing weight. The caller must report it if *ret_converged is false. */
sluice_status qy_page_rank(const qy_network *net, const qy_page_rank_options *options, double *scores,
                           bool *ret_converged);

/* Needs `out`, and `in` if undirected. Weights are lengths, and must be positive except on loops. Lengths that differ
 * only by rounding are equal. A path is a sequence of nodes, so
 * parallel edges count once and loops never. Scores are not normalized, and an undirected pair counts once. With
 * 0 < samples < nodes, only so many random nodes are sources, and the scores are scaled by nodes / samples. */
sluice_status qy_betweenness(const qy_network *net, uint64_t samples, uint64_t seed, double *scores);

/* Needs `out`. Ignores directions and weights. */
sluice_status qy_components(const qy_network *net, uint32_t *groups);
/* Needs `out`. Ignores weights. */
sluice_status qy_strong_components(const qy_network *net, uint32_t *groups);

/* Needs `out` and `in`. Ignores directions. Finds connected groups of high modularity at a resolution that is finite and
 * not negative. Parallel edges add their weights, and a loop adds twice to a degree. It makes at most `rounds` rounds, and
 * fewer on a large graph. */
sluice_status qy_communities(const qy_network *net, double resolution, uint64_t rounds, uint64_t seed,
                             uint32_t *groups);

#endif
