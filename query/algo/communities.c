/*
 * Communities by the Leiden algorithm of Traag, Waltman and van Eck, with a greedy refinement.
 *
 * A *round* improves a partition level by level. It moves nodes between communities, and refines each community into
 * *parts*, which become the nodes of the next level. It ends at the level where no part has two nodes.
 *
 * Invariants:
 *   1. A part only gains nodes, each over a link. So a node of any level stands for a connected set.
 *   2. A round's result is the nodes of its last level. Joining two of one community gains nothing there, so the
 *      modularity never falls.
 *   3. Weights are positive. A loop is part of a degree, and is otherwise ignored.
 */
#include "platform/test_switch.h"
#include "query/algo/kernels_impl.h"

#include <math.h>
#include <string.h>

#define AHEAD      2u            /* nodes */
#define WINDOW     2048u         /* nodes are shuffled within so many, whose links fit the cache */
#define CACHED     (16 * WINDOW) /* up to so many nodes, prefetching only costs time */
#define ROUNDING   1e-9          /* a smaller gain, as a share of the degree, could move a node forever */
#define STABLE     1e-5          /* a round that gains less modularity ends an attempt */
#define EFFORT     (1u << 23)    /* nodes and links, over all rounds: a small graph gets several attempts */
#define ROUNDS_MIN 2u
#define ROUNDS_MAX 64u

typedef struct level {
    uint32_t nodes;
    qy_links links;
    double *degrees;
} level;

typedef struct group { /* a community or a part */
    double degree;
    double linked; /* its weight to the current node; not 0 exactly if it is among `neighbours` */
} group;

typedef struct leiden {
    qy_kernel k;
    level levels[3];       /* the input, and two that alternate */
    double total, penalty; /* the sum of the degrees, and the resolution divided by it */
    group *groups;
    uint32_t *sizes; /* by group */
    uint32_t *neighbours, neighbour_count;
    uint32_t *communities, *parts, *order, *scratch; /* by node of the current level */
    bool *queued;
    uint32_t *members; /* by node of the input: its node at the current level */
} leiden;

static void shuffle(leiden *l, uint32_t nodes)
{
    for (uint32_t v = 0; v < nodes; v++) {
        const uint32_t at = v - qy_kernel_random(&l->k, v % WINDOW + 1);
        l->order[v] = l->order[at];
        l->order[at] = v;
    }
}

/* Adds the links of the node order[at] to the groups in `labels`; with `within`, only those inside its community. */
static inline __attribute__((always_inline)) sluice_status link_groups(leiden *l, const level *g, uint32_t at,
                                                                       const uint32_t *labels, bool within)
{
    const uint32_t *starts = g->links.starts, *far = g->links.far, v = l->order[at];
    const double *weights = g->links.weights;
    if (g->nodes > CACHED && at + 3 * AHEAD < g->nodes) {
        const uint32_t next = l->order[at + AHEAD], later = starts[l->order[at + 2 * AHEAD]];
        __builtin_prefetch(&starts[l->order[at + 3 * AHEAD]]);
        __builtin_prefetch(&far[later]);
        __builtin_prefetch(weights ? &weights[later] : NULL);
        for (uint32_t i = starts[next]; i < starts[next + 1]; i++)
            __builtin_prefetch(&(within ? l->communities : labels)[far[i]]);
    }
    for (uint32_t i = starts[v]; g->nodes > CACHED && !within && i < starts[v + 1]; i++)
        __builtin_prefetch(&l->groups[labels[far[i]]]);
    group *const groups = l->groups;
    const uint32_t *const communities = l->communities, community = communities[v];
    uint32_t *const neighbours = l->neighbours, count = l->neighbour_count;
    for (uint32_t i = starts[v], end = starts[v + 1]; i < end; i++) {
        const uint32_t w = far[i];
        if (w == v || (within && communities[w] != community))
            continue;
        const uint32_t label = neighbours[count] = labels[w];
        count += !(groups[label].linked > 0);
        groups[label].linked += weights ? weights[i] : 1;
    }
    l->neighbour_count = count;
    return qy_kernel_step(&l->k, starts[v + 1] - starts[v]);
}

/* Moves the current node to the best of its own group, an empty one and the neighbours, and returns that group. */
static uint32_t join_best(leiden *l, double degree, uint32_t own, uint32_t empty)
{
    group *groups = l->groups;
    const double cost = degree * l->penalty;
    groups[own].degree = --l->sizes[own] ? groups[own].degree - degree : 0;
    double most = groups[own].linked - cost * groups[own].degree + ROUNDING * degree;
    uint32_t best = most < 0 ? empty : own;
    most = most < 0 ? 0 : most;
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        group *other = &groups[l->neighbours[i]];
        const double gain = other->linked - cost * other->degree;
        best = gain > most ? l->neighbours[i] : best;
        most = gain > most ? gain : most;
        other->linked = 0;
    }
    l->neighbour_count = 0;
    groups[best].degree += degree;
    l->sizes[best]++;
    return best;
}

static void sum_groups(leiden *l, const level *g, const uint32_t *labels)
{
    memset(l->groups, 0, g->nodes * sizeof *l->groups);
    memset(l->sizes, 0, g->nodes * sizeof *l->sizes);
    for (uint32_t v = 0; v < g->nodes; v++) {
        l->groups[labels[v]].degree += g->degrees[v];
        l->sizes[labels[v]]++;
    }
}

/* Visits each node, and again after a neighbour has moved to another community than the node's. */
static sluice_status move_nodes(leiden *l, const level *g)
{
    uint32_t *unused = l->scratch, unused_count = 0;
    sum_groups(l, g, l->communities);
    shuffle(l, g->nodes);
    for (uint32_t v = 0; v < g->nodes; v++) {
        l->queued[v] = true;
        if (!l->sizes[v])
            unused[unused_count++] = v;
    }
    for (uint32_t at = 0, waiting = g->nodes; waiting; waiting--, at = at + 1 < g->nodes ? at + 1 : 0) {
        const uint32_t v = l->order[at], own = l->communities[v], empty = unused_count ? unused[unused_count - 1] : own;
        PF_TRY(link_groups(l, g, at, l->communities, false));
        const uint32_t best = l->communities[v] = join_best(l, g->degrees[v], own, empty);
        l->queued[v] = false;
        if (best == own)
            continue;
        unused_count -= best == empty;
        if (!l->sizes[own])
            unused[unused_count++] = own;
        for (uint32_t i = g->links.starts[v]; i < g->links.starts[v + 1]; i++) {
            const uint32_t w = g->links.far[i];
            if (l->queued[w] || l->communities[w] == best)
                continue;
            const uint32_t tail = at + waiting++;
            l->order[tail < g->nodes ? tail : tail - g->nodes] = w;
            l->queued[w] = true;
        }
    }
    return SLUICE_OK;
}

static sluice_status refine(leiden *l, const level *g)
{
    for (uint32_t v = 0; v < g->nodes; v++)
        l->parts[v] = v;
    sum_groups(l, g, l->parts);
    shuffle(l, g->nodes);
    for (uint32_t at = 0; at < g->nodes; at++) {
        const uint32_t v = l->order[at];
        PF_ASSERT(l->parts[v] == v);
        if (l->sizes[v] > 1)
            continue;
        PF_TRY(link_groups(l, g, at, l->parts, true));
        l->parts[v] = join_best(l, g->degrees[v], v, v);
    }
    return SLUICE_OK;
}

/* Makes each part a node of the next level, in the same community. */
static sluice_status aggregate(leiden *l, const level *g, level *next)
{
    uint32_t *ends = l->scratch;
    qy_number_groups(l->communities, g->nodes, l->scratch);
    sum_groups(l, g, l->parts);
    for (uint32_t part = 0, at = 0; part < next->nodes; at += l->sizes[part++])
        ends[part] = at;
    for (uint32_t v = 0; v < g->nodes; v++)
        l->order[ends[l->parts[v]]++] = v;
    for (uint32_t part = 0, at = 0, count = 0; part < next->nodes; next->links.starts[++part] = count) {
        PF_ASSERT(l->order[at] >= part); /* so its community has not been overwritten */
        l->communities[part] = l->communities[l->order[at]];
        next->degrees[part] = l->groups[part].degree;
        for (; at < ends[part]; at++)
            PF_TRY(link_groups(l, g, at, l->parts, false));
        for (uint32_t i = 0; i < l->neighbour_count; i++) {
            const uint32_t other = l->neighbours[i];
            if (other != part) {
                next->links.far[count] = other;
                next->links.weights[count++] = l->groups[other].linked;
            }
            l->groups[other].linked = 0;
        }
        l->neighbour_count = 0;
    }
    for (uint32_t v = 0; v < l->levels->nodes; v++)
        l->members[v] = l->parts[l->members[v]];
    return qy_kernel_step(&l->k, l->levels->nodes);
}

/* Improves the partition in `members`, or with `afresh` that into single nodes. */
static sluice_status run_round(leiden *l, bool afresh, double *ret_modularity)
{
    const level *g = l->levels;
    for (uint32_t v = 0; v < g->nodes; v++) {
        l->communities[v] = afresh ? v : l->members[v];
        l->members[v] = v;
    }
    for (;;) {
        level *next = &l->levels[g == &l->levels[1] ? 2 : 1];
        PF_TRY(move_nodes(l, g));
        PF_TRY(refine(l, g));
        next->nodes = qy_number_groups(l->parts, g->nodes, l->scratch);
        if (next->nodes == g->nodes)
            break;
        PF_TRY(aggregate(l, g, next));
        g = next;
    }
    double loss = 0;
    for (uint32_t v = 0; v < g->nodes; v++) {
        PF_TRY(qy_kernel_step(&l->k, g->links.starts[v + 1] - g->links.starts[v]));
        loss += l->penalty * g->degrees[v] * g->degrees[v];
        for (uint32_t i = g->links.starts[v]; i < g->links.starts[v + 1]; i++)
            if (g->links.far[i] != v)
                loss += g->links.weights ? g->links.weights[i] : 1;
    }
    *ret_modularity = 1 - loss / l->total;
    return SLUICE_OK;
}

/* With room for the input. */
static sluice_status allocate_level(leiden *l, level *g)
{
    const uint32_t nodes = l->levels->nodes, links = l->levels->links.starts[nodes];
    PF_TRY(QY_KERNEL_NEW(&l->k, g->degrees, nodes));
    PF_TRY(QY_KERNEL_NEW(&l->k, g->links.starts, nodes + 1));
    PF_TRY(QY_KERNEL_NEW(&l->k, g->links.far, links));
    return QY_KERNEL_NEW(&l->k, g->links.weights, links);
}

/* Of an input without weights. Many graphs have each relationship in both directions, so this halves their links. No
 * result changes, because sums of integers are exact and a node's neighbours keep their order. */
static sluice_status merge_parallel_links(leiden *l)
{
    level *input = l->levels, *merged = input + 1;
    const uint32_t nodes = merged->nodes = input->nodes;
    for (uint32_t v = 0; v < nodes; v++)
        l->parts[v] = v;
    PF_TRY(aggregate(l, input, merged));
    if (merged->links.starts[nodes] > input->links.starts[nodes] / 4 * 3)
        return SLUICE_OK;
    *input = *merged;
    return allocate_level(l, merged);
}

static sluice_status prepare(leiden *l)
{
    level *input = l->levels;
    const uint32_t nodes = input->nodes = l->k.net->nodes;
    uint32_t **arrays[] = {&l->sizes, &l->neighbours, &l->communities, &l->parts, &l->order, &l->scratch, &l->members};
    for (size_t i = 0; i < sizeof arrays / sizeof *arrays; i++)
        PF_TRY(QY_KERNEL_NEW(&l->k, *arrays[i], nodes + 1));
    PF_TRY(QY_KERNEL_NEW(&l->k, l->groups, nodes));
    PF_TRY(QY_KERNEL_NEW(&l->k, l->queued, nodes));
    PF_TRY(QY_KERNEL_NEW(&l->k, input->degrees, nodes));
    PF_TRY(qy_kernel_links(&l->k, true, 0, &input->links));
    const uint32_t *starts = input->links.starts;
    PF_TRY(allocate_level(l, input + 1));
    PF_TRY(allocate_level(l, input + 2));
    for (uint32_t v = 0; v < nodes; v++) {
        PF_TRY(qy_kernel_step(&l->k, starts[v + 1] - starts[v]));
        for (uint32_t i = starts[v]; i < starts[v + 1]; i++)
            input->degrees[v] += input->links.weights ? input->links.weights[i] : 1;
        l->total += input->degrees[v];
    }
    return SLUICE_OK;
}

sluice_status qy_communities(const qy_network *net, double resolution, uint64_t rounds, uint64_t seed, uint32_t *groups)
{
    leiden l = {.k = {.net = net, .random = seed}};
    PF_TRY(prepare(&l));
    for (uint32_t v = 0; v < net->nodes; v++)
        groups[v] = v;
    if (l.total == 0)
        return SLUICE_OK;
    l.penalty = resolution / l.total;
    const uint32_t affordable = EFFORT / (net->nodes + l.levels->links.starts[net->nodes]);
    if (affordable >= ROUNDS_MAX / 8 && rounds > ROUNDS_MIN && !l.levels->links.weights &&
        !pf_test_without("merged_links"))
        PF_TRY(merge_parallel_links(&l));
    double best = -INFINITY, previous = -INFINITY;
    for (uint32_t round = 0; round < ROUNDS_MIN + affordable && round < ROUNDS_MAX && round < rounds; round++) {
        double modularity;
        PF_TRY(run_round(&l, previous == -INFINITY, &modularity));
        previous = modularity > previous + STABLE ? modularity : -INFINITY;
        if (modularity > best) {
            best = modularity;
            memcpy(groups, l.members, net->nodes * sizeof *groups);
        }
    }
    return SLUICE_OK;
}
