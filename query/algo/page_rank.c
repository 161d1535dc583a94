/*
 * PageRank by power iteration. Each node offers its score to its outgoing links, and collects from its incoming ones.
 * The rest of the total of 1 restarts. The first scores are the restart shares, so an unreachable node has exactly 0.
 */
#include "query/algo/kernels_impl.h"

#include "platform/wide_float.h"
#include <math.h>

#define AHEAD 32 /* links */

typedef struct ranking {
    qy_kernel k;
    qy_csr links;      /* incoming; the weights of each source add up to 1 */
    uint32_t *degrees; /* outgoing links */
} ranking;

/* Lists the links that a walk can take. The sums are wide, so that no finite weights overflow. */
static sluice_status list_links(ranking *r)
{
    PF_USE_WIDE_FLOATS;
    const qy_network *net = r->k.net;
    const qy_csr sides[] = {net->in, net->out};
    const uint32_t capacity = net->in.starts[net->nodes] << net->undirected;
    qy_links own = {0};
    long double *sums = NULL;
    uint32_t count = 0;
    PF_TRY(QY_KERNEL_NEW(&r->k, own.starts, net->nodes + 1));
    PF_TRY(QY_KERNEL_NEW(&r->k, own.far, capacity + AHEAD));
    PF_TRY(QY_KERNEL_NEW(&r->k, r->degrees, net->nodes));
    if (net->in.weights) {
        PF_TRY(QY_KERNEL_NEW(&r->k, own.weights, capacity));
        PF_TRY(QY_KERNEL_NEW(&r->k, sums, net->nodes));
    }
    for (uint32_t v = 0; v < net->nodes; own.starts[++v] = count)
        for (const qy_csr *side = sides; side <= sides + net->undirected; side++) {
            PF_TRY(qy_kernel_step(&r->k, side->starts[v + 1] - side->starts[v]));
            for (uint32_t i = side->starts[v], end = side->starts[v + 1]; i < end; i++) {
                const uint32_t source = side->far[i * side->stride];
                if ((source == v && side != sides) || (sums && side->weights[i] == 0))
                    continue;
                if (sums)
                    sums[source] += own.weights[count] = side->weights[i];
                own.far[count++] = source;
                r->degrees[source]++;
            }
        }
    for (uint32_t i = 0; sums && i < count; i++) {
        PF_TRY(qy_kernel_step(&r->k, 0));
        own.weights[i] = (double)(own.weights[i] / sums[own.far[i]]);
    }
    r->links = (qy_csr){own.starts, own.far, 1, own.weights};
    return SLUICE_OK;
}

sluice_status qy_page_rank(const qy_network *net, const qy_page_rank_options *options, double *scores,
                           bool *ret_converged)
{
    PF_USE_WIDE_FLOATS;
    ranking r = {.k.net = net};
    double *offers, *restarts;
    PF_ASSERT(options->damping >= 0 && options->damping < 1);
    PF_TRY(list_links(&r));
    PF_TRY(QY_KERNEL_NEW(&r.k, offers, net->nodes));
    PF_TRY(QY_KERNEL_NEW(&r.k, restarts, net->nodes));
    long double shares = 0;
    for (uint32_t v = 0; v < net->nodes; v++)
        shares += restarts[v] = options->restarts ? options->restarts[v] : 1;
    for (uint32_t v = 0; v < net->nodes; v++)
        scores[v] = restarts[v] = (double)(restarts[v] / shares);

    const qy_csr in = r.links;
    *ret_converged = false;
    for (uint64_t iteration = 0; iteration < options->iterations && !*ret_converged; iteration++) {
        double dangling = 0, change = 0;
        for (uint32_t v = 0; v < net->nodes; v++)
            if (r.degrees[v])
                offers[v] = options->damping * scores[v] / (in.weights ? 1 : r.degrees[v]);
            else
                dangling += scores[v];
        const double restarting = 1 - options->damping + options->damping * dangling;
        for (uint32_t v = 0; v < net->nodes; v++) {
            PF_TRY(qy_kernel_step(&r.k, in.starts[v + 1] - in.starts[v]));
            double score = restarting * restarts[v];
            for (size_t i = in.starts[v]; i < in.starts[v + 1]; i++) {
                __builtin_prefetch(&offers[in.far[i + AHEAD]]);
                score += offers[in.far[i]] * (in.weights ? in.weights[i] : 1);
            }
            change += fabs(score - scores[v]);
            scores[v] = score;
        }
        *ret_converged = change <= options->tolerance;
    }
    return SLUICE_OK;
}
