/*
 * The edge cursor: the live edges of one table at given nodes, for statements, traversals and the library.
 *
 * It alone chooses the access path: the table's topology (topology.h) if that is ready, else adjacency (nearby.h) for the
 * fragments that it covers and endpoint runs for the others. No answer depends on the choice. Places and ends are as
 * in topology.h. A cursor lives at most as long as its snapshot.
 */
#ifndef STORE_EDGES_LINKS_H
#define STORE_EDGES_LINKS_H

#include "platform/arena.h"
#include "store/edges/node_set.h"
#include "store/edges/topology.h"
#include "store/read/endpoint_key.h"
#include "store/read/nearby.h"

typedef struct st_links_owner { /* the state of the running statement; all of it outlives the cursor */
    const uint64_t *statement;  /* its number */
    const st_watch *watch;
    pf_arena *cache;  /* with a budget */
    size_t *unpacked; /* counts decompressed bytes */
    bool writes;
} st_links_owner;

typedef struct st_links { /* callers may read these members */
    st_topology topology;
    st_table_reader *edges;
    const st_type_def *ends[2];
    bool exact[2]; /* by end: equal hashes prove equal keys */

    /* Private: */
    st_links_owner owner;
    uint64_t statement, statement_lookups, complete_lookups;
    struct cached_list *cached;
    struct sole_node *soles; /* NULL, or recent far nodes that their hashes identify */
    st_nearby_edges found, in_run;
    st_nearby_words words;
    st_link_array listed;
    enum { ST_BY_RUNS, ST_BY_ADJACENCY, ST_BY_TOPOLOGY } gathered;
    size_t next; /* of `found` */
} st_links;

/* Without an owner, only this call may build the topology, if the lookups of earlier cursors have paid for it. */
sluice_status st_links_open(st_snapshot *snapshot, const st_type_def *edge, const st_links_owner *owner,
                            st_links **ret_links, sluice_error *err);
void st_links_close(st_links *links);  /* NULL allowed */
void st_links_forget(st_links *links); /* before its owner empties the cache */
/* Counts lookups that are about to be made. With an owner, the topology may be ready afterwards. */
sluice_status st_links_charge(st_links *links, uint64_t lookups, sluice_error *err);

/* ---- by place; these need an owner ---- */

/* As st_topology_list, except that any number of edges may exceed the limit. */
sluice_status st_links_list(st_links *links, const st_link_range *range, st_link_array *listed, sluice_error *err);
/* Appends all edges of a node. That is faster, since their `far` may mean nothing. */
sluice_status st_links_list_edges(st_links *links, uint32_t end, uint64_t node, st_link_array *listed,
                                  sluice_error *err);
/* As st_topology_degree. */
sluice_status st_links_degree(st_links *links, uint32_t end, uint64_t node, uint64_t limit, uint64_t *ret_count,
                              sluice_error *err);
sluice_status st_links_endpoint(st_links *links, uint64_t edge, uint32_t end, uint64_t *ret_node, sluice_error *err);

static inline void st_links_prefetch(const st_links *links, uint32_t end, uint64_t *nodes, size_t count)
{
    if (st_topology_is_ready(&links->topology))
        st_topology_prefetch(&links->topology, end, nodes, count);
}

/* For a pass over all edges. If this is false, st_links_endpoint serves for each of them. */
static inline bool st_links_base(const st_links *links, st_base_arrays *ret_base)
{
    if (st_topology_is_ready(&links->topology))
        *ret_base = st_topology_base_of(&links->topology);
    return st_topology_is_ready(&links->topology);
}

/* The node numbers of an edge that follows those of that base. */
static inline const uint32_t *st_links_later_ends(const st_links *links, uint64_t edge)
{
    return st_topology_overlay_ends(&links->topology, edge);
}

/* ---- by key: row 0 of `near`, which is a struct if it has several members. The order is unspecified. ---- */

/* The far keys, widened to 64 bits; valid until the next call. Both ends must be exact. */
sluice_status st_links_words(st_links *links, uint32_t end, const st_column *near, const uint64_t **ret_words,
                             uint64_t *ret_count, sluice_error *err);
typedef sluice_status st_link_fn(void *context, const st_column *members, uint32_t count, uint64_t row,
                                 sluice_error *err);
sluice_status st_links_each(st_links *links, uint32_t end, const st_column *near, st_link_fn *each, void *context,
                            sluice_error *err);

/* ---- for many nodes, by their hashes ---- */

typedef struct st_frontier { /* by end */
    const st_reached *nodes[2];
    uint64_t counts[2];
} st_frontier;

sluice_status st_links_seek(st_links *links, const st_frontier *frontier, sluice_error *err);
/* After a seek, for ascending fragments: their edges at the same frontier, by position and end. They are valid until the
 * next call. *ret_scans: the caller scans the fragment instead, because that is faster or its run is missing or damaged. */
sluice_status st_links_next(st_links *links, const st_frontier *frontier, uint32_t fragment,
                            const st_nearby_edge **ret_edges, size_t *ret_count, bool *ret_scans, sluice_error *err);
/* The key at one end of such an edge, from its hash if possible. `fragment` NULL: the reader opens it. */
sluice_status st_links_key(st_links *links, st_fragment *fragment, const st_nearby_edge *edge, uint32_t end,
                           st_endpoint_key *ret_key, sluice_error *err);

#endif
