/*
 * Traversals by name, for the operations neighbors and path and for the library: the nodes and edges that names stand for
 * (store/labels/source.h), and the names of what is reached.
 */
#ifndef OPS_READ_WALK_H
#define OPS_READ_WALK_H

#include "platform/array.h"
#include "store/edges/traversal.h"
#include "store/labels/source.h"
#include "store/read/key_text.h"

typedef struct op_walk_end {
    st_source *source;
    const char *name; /* a key or a unique value */
    st_key_values values;
    st_node_key key;
    bool found; /* else only key.type is set, to one of the source's types */
} op_walk_end;

typedef struct op_walk { /* zeroed, except for the first two */
    st_snapshot *snapshot;
    const char *weight; /* the property whose sum a path minimizes; NULL: the number of edges */
    double cost;        /* that sum, up to the hop that is being reported */
    op_walk_end start, goal;
    PF_ARRAY(st_source *) edges; /* none: all */
    bool *follows, *whole;       /* by type: some of its edges; all of them */
    char name[ST_ALIAS_BYTES];
} op_walk;

/* Sets one of the walk's ends. A missing node is reported by op_walk_run. `json`: the name is JSON, not text. */
sluice_status op_walk_find(op_walk *walk, op_walk_end *end, const char *type, const char *name, bool json,
                           sluice_error *err);
/* The neighbors of the start, or with a goal a path, over the named edges (none: all). NOT_FOUND: no such node. */
sluice_status op_walk_run(op_walk *walk, const char *const *edges, size_t edge_count, st_traversal how,
                          sluice_error *err);
void op_walk_free(op_walk *walk);

sluice_status op_walk_locate(op_walk *walk, const st_node_key *node, uint64_t *ret_place, sluice_error *err);
/* Replaces `text` by the node's pattern, such as (:Person {name: "Ada"}). */
sluice_status op_walk_caption(op_walk *walk, const st_node_key *node, pf_buffer *scratch, pf_buffer *text,
                              sluice_error *err);
/* The name of the type or, if that is shared, the row's alias; valid until the next call. Without an edge it is NULL. */
sluice_status op_walk_node_type(op_walk *walk, const st_node_key *node, const char **ret_name, sluice_error *err);
sluice_status op_walk_edge_type(op_walk *walk, const st_hop *hop, const char **ret_name, sluice_error *err);

#endif
