/* Connected components by union-find, and strong ones by Tarjan's search, without recursion. */
#include "query/algo/kernels_impl.h"

#define AHEAD 16 /* links */

static uint32_t find_root(uint32_t *parents, uint32_t v)
{
    uint32_t parent = parents[v];
    while (parents[parent] != parent) {
        parents[v] = parents[parent];
        v = parent;
        parent = parents[v];
    }
    return parent;
}

/* Until the last pass, `groups` has each node's parent, which never follows the node. */
sluice_status qy_components(const qy_network *net, uint32_t *groups)
{
    qy_kernel k = {.net = net};
    const qy_csr out = net->out;
    const uint32_t nodes = net->nodes, edges = out.starts[nodes];
    for (uint32_t v = 0; v < nodes; v++)
        groups[v] = v;
    for (uint32_t v = 0; v < nodes; v++) {
        PF_TRY(qy_kernel_step(&k, out.starts[v + 1] - out.starts[v]));
        uint32_t root = find_root(groups, v);
        for (uint32_t i = out.starts[v], end = out.starts[v + 1]; i < end; i++) {
            if (i + AHEAD < edges)
                __builtin_prefetch(&groups[out.far[(i + AHEAD) * out.stride]]);
            const uint32_t other = find_root(groups, out.far[i * out.stride]);
            if (other < root)
                root = groups[root] = other;
            else if (other > root)
                groups[other] = root;
        }
    }
    for (uint32_t v = 0, count = 0; v < nodes; v++)
        groups[v] = groups[v] == v ? count++ : groups[groups[v]];
    return SLUICE_OK;
}

#define ASSIGNED (UINT32_C(1) << 31)

typedef struct frame {
    uint32_t link, end; /* the links that remain */
    uint32_t position;  /* of its node among the open ones, from 1 */
    uint32_t low;       /* the least position that it reaches */
} frame;

/* Follows the frame's links up to a new node. */
static inline bool find_new(qy_csr out, const uint32_t *groups, frame *top, uint32_t *ret_node)
{
    uint32_t low = top->low, link = top->link;
    for (uint32_t seen; link < top->end && (seen = groups[out.far[link * out.stride]]); link++)
        low = seen < low ? seen : low;
    top->low = low;
    top->link = link + 1;
    if (link < top->end)
        *ret_node = out.far[link * out.stride];
    return link < top->end;
}

/* During the search, `groups` has 0 for a new node, the position of an open one, or ASSIGNED with its root. */
sluice_status qy_strong_components(const qy_network *net, uint32_t *groups)
{
    PF_ASSERT(!net->undirected);
    qy_kernel k = {.net = net};
    const qy_csr out = net->out;
    frame *frames; /* the first is a sentinel */
    uint32_t *open, opened = 0;
    PF_TRY(QY_KERNEL_NEW(&k, frames, net->nodes + 1));
    PF_TRY(QY_KERNEL_NEW(&k, open, net->nodes));
    for (uint32_t v = 0; v < net->nodes; v++)
        groups[v] = out.starts[v] == out.starts[v + 1] ? ASSIGNED | v : 0;
    for (uint32_t first = 0; first < net->nodes; first++) {
        frame *top = frames;
        for (uint32_t v = first; !groups[v];) {
            PF_TRY(qy_kernel_step(&k, out.starts[v + 1] - out.starts[v]));
            open[opened++] = v;
            groups[v] = opened;
            *++top = (frame){out.starts[v], out.starts[v + 1], opened, opened};
            for (; top > frames && !find_new(out, groups, top, &v); top--) {
                PF_TRY(qy_kernel_step(&k, 0));
                if (top - frames > AHEAD && top[-AHEAD].link < top[-AHEAD].end)
                    __builtin_prefetch(&out.far[top[-AHEAD].link * out.stride]);
                top[-1].low = top->low < top[-1].low ? top->low : top[-1].low;
                while (top->low == top->position && opened >= top->position)
                    groups[open[--opened]] = ASSIGNED | open[top->position - 1];
            }
        }
        PF_ASSERT(opened == 0);
    }
    for (uint32_t v = 0; v < net->nodes; v++)
        groups[v] &= ~ASSIGNED;
    qy_number_groups(groups, net->nodes, open);
    return SLUICE_OK;
}
