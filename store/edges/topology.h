/*
 * The topology of an edge table: the edges at each node, by row number, so that following one needs no key lookup.
 *
 * A handle keeps one for each table, and all its snapshots share it. It is made once lookups by key have cost as much, and
 * then follows the commits at the cost of their rows. It may be absent at any time; the edge cursor (links.h) then looks up by key.
 *
 * A *place* is a row's position in a snapshot: fragment << 32 | position. End 0 is `from`, and end 1 is `to`.
 * Everything here belongs to the thread that uses the handle.
 */
#ifndef STORE_EDGES_TOPOLOGY_H
#define STORE_EDGES_TOPOLOGY_H

#include "platform/array.h"
#include "store/read/snapshot.h"
#include "store/read/watch.h"

#define ST_NO_PLACE UINT64_MAX

typedef struct st_link { /* places */
    uint64_t edge, far;
} st_link;
typedef PF_ARRAY(st_link) st_link_array;

typedef struct
    st_topology { /* as one snapshot sees it. It owns nothing, and is valid as long as the snapshot's readers */
    struct tp_kept *kept;
    st_snapshot *snapshot;
    st_table_reader *edges, *nodes[2]; /* the latter once they are needed */
    const uint64_t *user;              /* equals `serial` while the kept topology shows this snapshot */
    uint64_t serial, live_edges;
    uint64_t edge_rows, node_rows; /* dead ones too */
} st_topology;

sluice_status st_topology_open(st_snapshot *snapshot, const st_type_def *edge, st_topology *ret_topology,
                               sluice_error *err);

/* Of the handle's next statements; 0: none. Without a tight one, a read may wait for a longer build. */
void st_topology_note_timeout(st_graph *graph, int64_t timeout_ms);
/* Counts lookups by key that it would have saved. */
void st_topology_charge(const st_topology *topology, uint64_t lookups);

typedef struct st_topology_demand {
    uint64_t statement_lookups; /* of the running statement: a short one does not wait for a long build */
    st_watch watch;
    bool read_only; /* so no writer waits for the statement */
} st_topology_demand;
/* Makes it ready if it exists or is worth making. A lack of room is no error. */
sluice_status st_topology_prepare(st_topology *topology, const st_topology_demand *demand, sluice_error *err);

/* True until another snapshot prepares it, or the ledger evicts it.
 * The functions below require that, and places of live rows. */
static inline bool st_topology_is_ready(const st_topology *topology)
{
    return topology->user && *topology->user == topology->serial;
}

typedef struct st_link_range {
    uint32_t end;
    uint64_t node;
    uint64_t far;   /* only the edges to this node; ST_NO_PLACE: all */
    uint64_t first; /* the least place of an edge */
    uint64_t limit; /* may be exceeded by edges that are newer than the topology */
} st_link_range;
/* Appends live edges in the order of their places. More can follow only if there are exactly `limit`. */
sluice_status st_topology_list(const st_topology *topology, const st_link_range *range, st_link_array *links,
                               sluice_error *err);
/* Appends all edges of a node, but their `far` means nothing. */
sluice_status st_topology_list_edges(const st_topology *topology, uint32_t end, uint64_t node, st_link_array *links,
                                     sluice_error *err);
/* Likewise for the hash of a key, with the hashes of the far nodes' keys instead of their places. */
sluice_status st_topology_list_hashes(const st_topology *topology, uint32_t end, uint64_t hash, uint64_t limit,
                                      st_link_array *links, sluice_error *err);
/* For nodes that are about to be listed, each of which would wait for four cache misses in turn. It overwrites `nodes`. */
void st_topology_prefetch(const st_topology *topology, uint32_t end, uint64_t *nodes, size_t count);
/* The number of live edges, or any number above `limit` if there are more. */
uint64_t st_topology_degree(const st_topology *topology, uint32_t end, uint64_t node, uint64_t limit);
/* The node for the hash of a live edge's endpoint. ST_NO_PLACE if the table is damaged. */
uint64_t st_topology_endpoint(const st_topology *topology, uint32_t end, uint64_t hash);

/* For passes over all edges: the arrays of the *base*, which has the edges of the first fragments. The later ones are in the
 * *overlay*. A *row number* counts through a table's fragments. Node numbers depend on the topology's history. */
typedef struct st_base_link {
    uint32_t far, edge; /* a node number and a row number */
} st_base_link;
typedef struct st_base_arrays { /* pairs are by end */
    uint32_t nodes[2], edges;
    uint32_t rows;                  /* the edges from this row number on are another snapshot's */
    const uint32_t *starts[2];      /* by node number below `nodes`, and one more: its first link */
    const st_base_link *links[2];   /* by node, then by edge */
    const uint64_t *dead;           /* a bit for each edge; NULL: none is set */
    const uint32_t *dead_counts[2]; /* of those, by node number */
    const uint32_t *numbers[2];     /* of nodes, by row number */
    uint32_t number_count[2];
} st_base_arrays;
st_base_arrays st_topology_base_of(const st_topology *topology);
/* The two node numbers of the edge at this place. */
const uint32_t *st_topology_overlay_ends(const st_topology *topology, uint64_t edge);

#endif
