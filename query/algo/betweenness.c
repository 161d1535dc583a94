/*
 * Betweenness by Brandes's algorithm: a search from each source counts the shortest paths to each node, and a pass in
 * the opposite order adds up the dependencies.
 *
 * Invariants:
 *   1. A link increases the distance, even if its weight is lost in rounding. So shortest paths form no cycle.
 *   2. A count of paths has an exponent of its own, and cannot overflow. A double does on a grid of 520 by 520 nodes.
 *   3. The count of a node is the sum over the links that is_shortest accepts, which the backward pass follows too. The search
 *      itself counts only exact ties. If it has met lengths that differ by rounding, as 0.1 + 0.2 and 0.3 do, it counts again.
 */
#include "query/algo/kernels_impl.h"

#include <math.h>

#define AHEAD    4     /* nodes */
#define ROUNDING 1e-12 /* lengths that differ by this share are equal; it covers the error of 9,000 additions */

typedef struct visit {
    double paths; /* times 2^exponent. After the backward pass has left the node: (1 + its dependency) / paths */
    int32_t exponent;
    uint32_t position; /* 0: not reached. Without weights: the distance + 1. With weights: its index in the heap */
} visit;

typedef struct search {
    qy_kernel k;
    qy_links links;
    visit *visits;
    uint32_t *order, reached; /* by distance */
    double *distances;        /* only with weights, like the heap */
    uint32_t *heap, waiting;  /* from index 1 */
    double slack;             /* 1 + the share by which equal lengths may differ */
} search;

/* Keeps the lightest of parallel links. */
static sluice_status merge_links(search *s)
{
    const qy_links g = s->links;
    uint32_t *last = s->order; /* by node: the index + 1 of the last kept link to it */
    for (uint32_t v = 0, i = 0, count = 0; v < s->k.net->nodes; g.starts[++v] = count) {
        PF_TRY(qy_kernel_step(&s->k, g.starts[v + 1] - i));
        for (; i < g.starts[v + 1]; i++) {
            const uint32_t w = g.far[i];
            const bool is_new = last[w] <= g.starts[v];
            if (is_new) {
                g.far[count++] = w;
                last[w] = count;
            }
            if (g.weights && (is_new || g.weights[i] < g.weights[last[w] - 1]))
                g.weights[last[w] - 1] = g.weights[i];
        }
    }
    return SLUICE_OK;
}

static inline double scaled(double value, int32_t exponent)
{
    return exponent ? ldexp(value, exponent) : value;
}

static inline void add_paths(visit *to, visit from)
{
    const int32_t exponent = to->exponent > from.exponent ? to->exponent : from.exponent;
    to->paths = scaled(to->paths, to->exponent - exponent) + scaled(from.paths, from.exponent - exponent);
    to->exponent = exponent;
    if (to->paths > 0x1p512) {
        to->paths *= 0x1p-512;
        to->exponent += 512;
    }
}

static double distance_over(const search *s, uint32_t v, uint32_t link)
{
    const double sum = s->distances[v] + s->links.weights[link];
    return sum > s->distances[v] ? sum : nextafter(sum, INFINITY);
}

/* Is the link from a reached node the last of a shortest path? */
static inline bool is_shortest(const search *s, uint32_t v, uint32_t link)
{
    const double least = s->distances[s->links.far[link]];
    return least > s->distances[v] && distance_over(s, v, link) <= least * s->slack;
}

/* Sums of integers are exact up to 2^53, so every difference between them is real. */
static sluice_status choose_slack(search *s)
{
    const qy_csr *links = &s->k.net->out;
    double total = 0;
    bool are_integers = true;
    for (uint32_t i = 0; are_integers && i < links->starts[s->k.net->nodes]; i++) {
        PF_TRY(qy_kernel_step(&s->k, 0));
        are_integers = links->weights[i] == floor(links->weights[i]);
        total += links->weights[i];
    }
    s->slack = are_integers && total <= 0x1p53 ? 1 : 1 + ROUNDING;
    return SLUICE_OK;
}

static void put(search *s, uint32_t at, uint32_t v)
{
    s->heap[at] = v;
    s->visits[v].position = at;
}

static void sift_up(search *s, uint32_t at, uint32_t v)
{
    for (; at > 1 && s->distances[s->heap[at / 2]] > s->distances[v]; at /= 2)
        put(s, at, s->heap[at / 2]);
    put(s, at, v);
}

static uint32_t take_nearest(search *s)
{
    const uint32_t nearest = s->heap[1], last = s->heap[s->waiting--];
    uint32_t at = 1;
    for (uint32_t child; (child = 2 * at) <= s->waiting; at = child) {
        child += child < s->waiting && s->distances[s->heap[child + 1]] < s->distances[s->heap[child]];
        put(s, at, s->heap[child]);
    }
    sift_up(s, at, last);
    return nearest;
}

static sluice_status count_paths_again(search *s)
{
    const qy_links g = s->links;
    for (uint32_t at = 1; at < s->reached; at++) {
        s->visits[s->order[at]].paths = 0;
        s->visits[s->order[at]].exponent = 0;
    }
    for (uint32_t at = 0; at < s->reached; at++) {
        const uint32_t v = s->order[at];
        PF_ASSERT(s->visits[v].paths > 0);
        PF_TRY(qy_kernel_step(&s->k, g.starts[v + 1] - g.starts[v]));
        for (uint32_t i = g.starts[v]; i < g.starts[v + 1]; i++)
            if (is_shortest(s, v, i))
                add_paths(&s->visits[g.far[i]], s->visits[v]);
    }
    return SLUICE_OK;
}

static sluice_status search_by_weight(search *s, uint32_t source)
{
    const qy_links g = s->links;
    bool has_near_tie = false;
    s->distances[source] = 0;
    put(s, ++s->waiting, source);
    while (s->waiting) {
        const uint32_t v = s->order[s->reached++] = take_nearest(s);
        PF_TRY(qy_kernel_step(&s->k, g.starts[v + 1] - g.starts[v]));
        for (uint32_t i = g.starts[v]; i < g.starts[v + 1]; i++) {
            const uint32_t w = g.far[i], at = s->visits[w].position;
            const double distance = distance_over(s, v, i);
            has_near_tie |= at && distance != s->distances[w] && distance <= s->distances[w] * s->slack &&
                            s->distances[w] <= distance * s->slack;
            if (!at || distance < s->distances[w]) {
                s->distances[w] = distance;
                s->visits[w] = s->visits[v];
                sift_up(s, at ? at : ++s->waiting, w);
            } else if (distance == s->distances[w]) {
                add_paths(&s->visits[w], s->visits[v]);
            }
        }
    }
    return has_near_tie ? count_paths_again(s) : SLUICE_OK;
}

/* Returns a node of the order, and prefetches for those that follow it at multiples of `ahead`. */
static inline uint32_t node_at(const search *s, uint32_t at, int ahead)
{
    const uint32_t *order = s->order + at, *starts = s->links.starts;
    if (at + 3 * ahead < s->reached) {
        __builtin_prefetch(&starts[order[3 * (ptrdiff_t)ahead]]);
        __builtin_prefetch(&s->links.far[starts[order[2 * (ptrdiff_t)ahead]]]);
        __builtin_prefetch(&s->visits[order[ahead]]);
        for (uint32_t i = starts[order[ahead]]; i < starts[order[ahead] + 1]; i++)
            __builtin_prefetch(&s->visits[s->links.far[i]]);
    }
    return *order;
}

static sluice_status search_by_hops(search *s, uint32_t source)
{
    const qy_links g = s->links;
    s->order[s->reached++] = source;
    for (uint32_t at = 0; at < s->reached; at++) {
        const uint32_t v = node_at(s, at, AHEAD);
        visit next = s->visits[v];
        next.position++;
        PF_TRY(qy_kernel_step(&s->k, g.starts[v + 1] - g.starts[v]));
        for (uint32_t i = g.starts[v], end = g.starts[v + 1]; i < end; i++) {
            visit *far = &s->visits[g.far[i]];
            if (!far->position) {
                *far = next;
                s->order[s->reached++] = g.far[i];
            } else if (far->position == next.position) {
                add_paths(far, next);
            }
        }
    }
    return SLUICE_OK;
}

static sluice_status add_dependencies(search *s, double factor, double *scores)
{
    const qy_links g = s->links;
    for (uint32_t at = s->reached - 1; at > 0; at--) {
        const uint32_t v = node_at(s, at, -AHEAD);
        visit *own = &s->visits[v];
        PF_TRY(qy_kernel_step(&s->k, g.starts[v + 1] - g.starts[v]));
        double sum = 0;
        for (uint32_t i = g.starts[v]; i < g.starts[v + 1]; i++) {
            const visit *far = &s->visits[g.far[i]];
            if (g.weights ? is_shortest(s, v, i) : far->position > own->position)
                sum += scaled(far->paths, own->exponent - far->exponent);
        }
        scores[v] += factor * own->paths * sum;
        own->paths = 1 / own->paths + sum;
    }
    while (s->reached)
        s->visits[s->order[--s->reached]].position = 0;
    return SLUICE_OK;
}

sluice_status qy_betweenness(const qy_network *net, uint64_t samples, uint64_t seed, double *scores)
{
    search s = {.k = {.net = net, .random = seed}};
    const uint32_t nodes = net->nodes, sources = samples && samples < nodes ? (uint32_t)samples : nodes;
    PF_TRY(qy_kernel_links(&s.k, net->undirected, 990, &s.links)); /* QY_CSR_MAX weights have a finite sum */
    PF_TRY(QY_KERNEL_NEW(&s.k, s.visits, nodes));
    PF_TRY(QY_KERNEL_NEW(&s.k, s.order, nodes));
    PF_TRY(QY_KERNEL_NEW(&s.k, s.distances, s.links.weights ? nodes : 0));
    PF_TRY(QY_KERNEL_NEW(&s.k, s.heap, s.links.weights ? nodes + 1 : 0));
    PF_TRY(merge_links(&s));
    if (s.links.weights)
        PF_TRY(choose_slack(&s));
    for (uint32_t v = 0; v < nodes; v++)
        scores[v] = 0;
    for (uint32_t v = 0, wanted = sources; wanted; v++) {
        if (qy_kernel_random(&s.k, nodes - v) >= wanted)
            continue;
        wanted--;
        s.visits[v] = (visit){.paths = 1, .position = 1};
        PF_TRY(s.links.weights ? search_by_weight(&s, v) : search_by_hops(&s, v));
        PF_TRY(add_dependencies(&s, (net->undirected ? 0.5 : 1) * nodes / sources, scores));
    }
    return SLUICE_OK;
}
