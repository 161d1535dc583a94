/*
 * The inside of a topology (topology.h).
 *
 *   topology.c         when it is made; reading it
 *   topology_build.c   making the base, and following another snapshot
 *
 * A *row number* counts through a table's fragment list. A *node number* stands for the hash of a key, so it survives
 * updates and compaction. The *base* has the edges of the first fragments as compressed sparse rows, and never changes. The
 * *overlay* has those of the later ones as linked lists.
 *
 * Invariants:
 *   1. All of it covers dead rows too, so it depends only on the fragment lists. To show another snapshot, older or newer or
 *      of another branch, it drops the rows after the lists' common prefix and adds the new ones.
 *   2. Rows with the same node number have equal keys. Each endpoint of a live edge is a live node, so its hash
 *      identifies that node. If two keys share a hash, there is no topology.
 *   3. The edges of the base that are dead in the shown snapshot, and no others, are *marked* and counted at their nodes.
 *   4. Its arrays have a fixed size. A topology that outgrows one is discarded.
 */
#ifndef STORE_EDGES_TOPOLOGY_IMPL_H
#define STORE_EDGES_TOPOLOGY_IMPL_H

#include "store/edges/topology.h"
#include "store/graph/caches.h"
#include "store/read/reader.h"

#define TP_ROWS_MAX    (UINT32_C(1) << 30) /* of each table */
#define TP_HAS_EARLIER (UINT64_C(1) << 63)
#define TP_PAGE_ROWS   256u
#define TP_CHAINS      509u
#define TP_BLOCKS_MAX  24u

typedef struct tp_fragment {
    pf_xxh128 digest; /* of it and all before it */
    uint32_t first;   /* row number */
    uint32_t marked;  /* how many dead rows it had in this reader when they were last marked */
} tp_fragment;

typedef struct tp_list { /* the fragment list that is shown */
    PF_ARRAY(tp_fragment) fragments;
    uint32_t rows;
    uint64_t reader; /* its serial number; a reader's list changes only at its end */
    uint32_t *pages; /* by row number / TP_PAGE_ROWS (of edges: below the cut): the fragment of its first row */
} tp_list;

typedef struct tp_nodes {
    tp_list list;
    uint32_t count, capacity, row_capacity;
    uint64_t *hashes; /* by node number */
    uint32_t *slots;  /* node number + 1, by hash: linear probing, at most half full */
    uint64_t multiplier;
    unsigned shift;
    uint32_t *numbers; /* by row number */
    /* The versions of a node, last first. Each is its place + 1, with TP_HAS_EARLIER if another follows; 0: none. */
    uint64_t *last;    /* by node number */
    uint64_t *earlier; /* by row number */
    /* If bit i is set, row i is the only version of node i. That holds for most, and saves a cache miss at each end. */
    uint64_t *plain;
} tp_nodes;

typedef st_base_link tp_link;

typedef struct tp_base { /* its arrays are one block */
    uint32_t fragments;  /* 0: there is no topology */
    uint32_t edges, nodes[2];
    pf_xxh128 *digests;  /* by fragment */
    tp_link *links[2];   /* by node, then by edge */
    uint32_t *starts[2]; /* by node number, and one more: its first link */
} tp_base;

typedef struct tp_added { /* an edge of the overlay */
    uint64_t place;
    uint32_t nodes[2], previous[2]; /* by end; the index + 1 of the node's previous edge */
} tp_added;

typedef struct tp_block {
    pf_extent extent;
    bool excess; /* on the heap, beyond the ceiling */
} tp_block;

typedef struct tp_kept {
    struct tp_kept *next;
    struct tp_handle *handle;
    uint64_t table;
    uint64_t user, live_edges; /* of the shown snapshot */
    uint64_t lookups;          /* by key, since it was last shown or discarded */
    int64_t used_ns;
    tp_base base;
    tp_nodes sides[2], *nodes[2]; /* ends of the same type share the first side */
    tp_list edges;
    uint32_t cut;    /* the base's edges from this row number on are not in the list */
    tp_added *added; /* by row number - cut */
    uint32_t added_count, added_capacity;
    uint32_t *heads[2];       /* by node number: the index + 1 of its last added edge */
    uint64_t *marked;         /* a bit for each edge of the base */
    uint32_t *marks[2];       /* by node number: its marked edges */
    uint32_t *fragment_marks; /* likewise by fragment */
    uint32_t mark_count;
    tp_block blocks[TP_BLOCKS_MAX];
    uint32_t block_count;
    pf_cache evictable; /* registered while it has blocks */
} tp_kept;

typedef struct tp_handle {
    tp_kept *chains[TP_CHAINS]; /* by table */
    int64_t swept_ns;
    uint64_t serial, excess_bytes;
    pf_budget *budget;
    bool patient;
} tp_handle;

/* The slot of a hash, or the free one where it belongs. */
static inline uint32_t *tp_slot(const tp_nodes *nodes, uint64_t hash)
{
    uint64_t at = hash * nodes->multiplier >> nodes->shift;
    while (nodes->slots[at] && nodes->hashes[nodes->slots[at] - 1] != hash)
        at = (at + 1) & UINT64_MAX >> nodes->shift;
    return &nodes->slots[at];
}

static inline uint32_t tp_row_number(const tp_list *list, uint64_t place)
{
    return list->fragments.items[place >> 32].first + (uint32_t)place;
}

static inline bool tp_is_marked(const tp_kept *kept, uint32_t edge)
{
    return kept->marked[edge / 64] >> edge % 64 & 1;
}

/* ---- topology_build.c ---- */

/* Makes the topology show the snapshot, and builds its base if it has none. If it cannot, or fails, it is discarded. */
sluice_status tp_show(const st_topology *view, const st_topology_demand *demand, sluice_error *err);
void tp_discard(tp_kept *kept);

#endif
