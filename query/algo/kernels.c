/* Working memory and copies of links for the algorithms (kernels_impl.h). */
#include "query/algo/kernels_impl.h"

#include "platform/process/memory.h"
#include <float.h>
#include <math.h>
#include <string.h>

/* Large pages matter, because the arrays are read in random order. They must be requested before the first write. */
void *qy_kernel_alloc(const qy_kernel *k, size_t count, size_t size)
{
    void *items = NULL;
    size_t capacity = 0;
    if (!pf_arena_grow(k->net->arena, &items, &capacity, 0, count, size))
        return NULL;
    pf_memory_to_fill(items, count * size);
    return memset(items, 0, count * size);
}

sluice_status qy_kernel_links(qy_kernel *k, bool both, int exponent, qy_links *ret)
{
    const qy_csr sides[] = {k->net->out, k->net->in};
    const uint32_t nodes = k->net->nodes, edges = sides[0].starts[nodes];
    PF_ASSERT(edges <= QY_CSR_MAX && (!both || sides[1].starts[nodes] == edges));
    *ret = (qy_links){0};
    PF_TRY(QY_KERNEL_NEW(k, ret->starts, nodes + 1));
    PF_TRY(QY_KERNEL_NEW(k, ret->far, edges << both));
    if (sides[0].weights) {
        PF_TRY(QY_KERNEL_NEW(k, ret->weights, edges << both));
        double largest = DBL_TRUE_MIN;
        for (uint32_t i = 0; i < edges; i++) {
            PF_TRY(qy_kernel_step(k, 0));
            largest = sides[0].weights[i] > largest ? sides[0].weights[i] : largest;
        }
        exponent -= ilogb(largest);
    }
    for (uint32_t v = 0, count = 0; v < nodes; ret->starts[++v] = count)
        for (const qy_csr *side = sides; side <= sides + both; side++) {
            PF_TRY(qy_kernel_step(k, side->starts[v + 1] - side->starts[v]));
            for (uint32_t i = side->starts[v], end = side->starts[v + 1]; i < end; i++) {
                if (side->weights && side->weights[i] == 0)
                    continue;
                if (side->weights && ret->weights)
                    ret->weights[count] = fmax(ldexp(side->weights[i], exponent), DBL_MIN);
                ret->far[count++] = side->far[i * side->stride];
            }
        }
    return SLUICE_OK;
}

uint32_t qy_number_groups(uint32_t *groups, uint32_t nodes, uint32_t *scratch)
{
    uint32_t count = 0;
    memset(scratch, 0, nodes * sizeof *scratch);
    for (uint32_t v = 0; v < nodes; v++) {
        PF_ASSERT(groups[v] < nodes);
        if (!scratch[groups[v]])
            scratch[groups[v]] = ++count;
        groups[v] = scratch[groups[v]] - 1;
    }
    return count;
}
