/*
 * The parts that the algorithms of kernels.h share.
 *
 * Each loop over links calls qy_kernel_step for each node. Between two steps lie at most a few passes over the nodes.
 */
#ifndef QUERY_ALGO_KERNELS_IMPL_H
#define QUERY_ALGO_KERNELS_IMPL_H

#include "platform/check.h"
#include "query/algo/kernels.h"
#include "store/format/mix.h"

typedef struct qy_kernel {
    const qy_network *net;
    uint64_t work; /* nodes and links not yet reported to the watch */
    uint64_t random;
} qy_kernel;

typedef struct qy_links { /* a qy_csr that an algorithm owns */
    uint32_t *starts, *far;
    double *weights;
} qy_links;

static inline sluice_status qy_kernel_step(qy_kernel *k, uint64_t links)
{
    if ((k->work += 1 + links) < 4096)
        return SLUICE_OK;
    const uint64_t steps = k->work / 16;
    k->work = 0;
    return st_watch_step(k->net->watch, steps, k->net->err);
}

/* Sets `pointer` to `count` zeroed items. */
#define QY_KERNEL_NEW(k, pointer, count)                                                                               \
    (((pointer) = qy_kernel_alloc((k), (count), sizeof *(pointer))) ? qy_kernel_step((k), (count))                     \
                                                                    : pf_fail_memory((k)->net->err))
void *qy_kernel_alloc(const qy_kernel *k, size_t count, size_t size);

static inline uint32_t qy_kernel_random(qy_kernel *k, uint32_t bound)
{
    return (uint32_t)((st_mix(k->random += UINT64_C(0x9E3779B97F4A7C15)) >> 32) * bound >> 32); /* splitmix64 */
}

/* Copies `out`, and with `both` also `in`, except for links of weight 0. So that sums stay finite, the weights are
 * multiplied by the power of two that gives the largest one this binary exponent. They remain positive. */
sluice_status qy_kernel_links(qy_kernel *k, bool both, int exponent, qy_links *ret);
/* Renumbers groups, which are less than `nodes`, in the order of their first nodes. Returns their count. */
uint32_t qy_number_groups(uint32_t *groups, uint32_t nodes, uint32_t *scratch);

#endif
