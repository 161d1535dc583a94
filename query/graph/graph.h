/*
 * The graph as statements see it: one snapshot, overlaid with the pending writes of a statement or a transaction.
 *
 * Invariants:
 *   1. Nothing else in this layer touches the snapshot, so a writable graph has recorded all that a result depends on.
 *   2. A read sees every earlier write through this graph. Results are copied into the caller's arrays, which later
 *      writes do not change.
 *   3. References, and values that are returned, are valid until qy_graph_close, except for those that are built in
 *      the arena that the call names. Values that are passed in are copied.
 *
 * After a write has failed, the graph is good only for closing. One thread uses a graph at a time.
 */
#ifndef QUERY_GRAPH_GRAPH_H
#define QUERY_GRAPH_GRAPH_H

#include "platform/arena.h"
#include "platform/array.h"
#include "query/value/value.h"
#include "store/read/snapshot.h"
#include "store/read/watch.h"

typedef struct qy_graph qy_graph;

/* A label, relationship type or property name. Calls cache its meaning in it, so keep it in the plan and pass the same
 * one again; any graph may be used with it. Initialize as {text, length}. The text need not end with a zero byte. */
typedef struct qy_name {
    const char *text;
    uint32_t length;
    int32_t meaning_;
    uint64_t stamp_;
    bool is_alternative; /* see qy_names */
} qy_name;

/* Labels that a node must all have, or types of which a relationship must have one. Empty or NULL: any.
 * Labels that are all marked as alternatives are a *choice*, of which a node must have one. */
typedef struct qy_names {
    qy_name *items;
    size_t count;
} qy_names;

static inline bool qy_is_choice(const qy_names *labels)
{
    return labels && labels->count > 0 && labels->items[0].is_alternative;
}

typedef PF_ARRAY(qy_ref) qy_refs;

typedef struct qy_hop {
    qy_ref relationship, node; /* the node at its far end */
} qy_hop;
typedef PF_ARRAY(qy_hop) qy_hops;

typedef struct qy_changes { /* counted as they are made, so a creation and a deletion do not cancel */
    uint64_t nodes_created, nodes_deleted, relationships_created, relationships_deleted;
    uint64_t properties_set, labels_added, labels_removed, constraints_added, constraints_removed;
} qy_changes;

/* ---- life cycle ---- */

/* The snapshot must outlive the graph. With `seed`, from which hidden keys are derived, it is writable and records
 * its probes. With NULL it is read-only, and worth keeping for further statements: what it has opened stays open. */
sluice_status qy_graph_open(st_snapshot *snapshot, const pf_id *seed, qy_graph **ret_graph, sluice_error *err);
void qy_graph_close(qy_graph *graph);                /* NULL allowed */
const st_view *qy_graph_view(const qy_graph *graph); /* empty if the snapshot is NULL (query/inspect.h) */

/* Starts a statement. Loops inside the graph report to `watch`, whose failure ends them. */
void qy_graph_begin(qy_graph *graph, st_watch watch);
/* Replaces the watch alone. */
void qy_graph_watch(qy_graph *graph, st_watch watch);
/* Ends a statement that succeeded, and gives its changes. Fails if a deleted node still has relationships. */
sluice_status qy_graph_end(qy_graph *graph, qy_changes *ret_changes, sluice_error *err);
/* Bytes of pending writes, to count towards the statement's memory limit. Decompressed columns have their own budget. */
size_t qy_graph_memory(const qy_graph *graph);
size_t qy_graph_footprint(const qy_graph *graph); /* all that it holds, with its caches */
/* A counter for PROFILE, to which scans and searches add each row that they examine. */
uint64_t *qy_graph_reads(qy_graph *graph);
/* False once its decompressed columns take more memory than an idle handle should hold. */
bool qy_graph_is_worth_keeping(const qy_graph *graph);

/* ---- statistics: estimates, which record nothing ---- */

typedef enum qy_name_kind { QY_NAME_LABEL, QY_NAME_TYPE, QY_NAME_PROPERTY, QY_NAME_CONSTRAINT } qy_name_kind;
/* A static warning about the types that this graph's writes have added, or NULL. */
const char *qy_growth_warning(qy_graph *graph);
/* Does the schema know the name? Always true for a property where rows may hold undeclared ones. For warnings. */
bool qy_graph_knows(qy_graph *graph, qy_name_kind kind, qy_name *name);
double qy_graph_estimate_nodes(qy_graph *graph, const qy_names *labels);
/* Relationships per node with `labels`, that lead to nodes with `far_labels`. */
double qy_graph_estimate_degree(qy_graph *graph, const qy_names *labels, const qy_names *types, st_direction direction,
                                const qy_names *far_labels);
/* Do these properties include a key or a unique tuple of each type with the labels, so that qy_graph_find scans nothing? */
bool qy_graph_is_indexed(qy_graph *graph, const qy_names *labels, const qy_names *properties);

/* ---- finding nodes and relationships; each function appends to its array ---- */

typedef struct qy_scan { /* zero it to start; it owns nothing */
    uint32_t table_, fragment_;
    uint64_t position_;
    bool done;
} qy_scan;
/* Exactly the nodes with the labels whose properties equal the values, by the language's `=`. It uses a key or a unique
 * tuple where it can. Otherwise it uses a sorted index or scans, until such calls have cost as much as a scan, and
 * then a hash index that it builds. So it also serves for joins and for MERGE. properties->count > 0. */
sluice_status qy_graph_find(qy_graph *graph, const qy_names *labels, const qy_names *properties, const qy_value *values,
                            qy_refs *nodes, sluice_error *err);

/* The node or the relationship with this elementId, if any. */
sluice_status qy_graph_find_element(qy_graph *graph, const char *id, size_t length, qy_refs *nodes, sluice_error *err);
sluice_status qy_graph_find_relationship(qy_graph *graph, qy_value id, qy_refs *relationships, sluice_error *err);

/* One relationship pattern, seen from its bound node. As in a name, calls cache its meaning in it. */
typedef struct qy_step {
    qy_names types, far_labels;
    st_direction direction; /* with ST_BOTH a loop is returned once */
    uint64_t stamp_, known_[2], matches_[2];
} qy_step;
/* The relationships of `node` that match the step. `far`, if not NULL, is the only node that they may lead to; the
 * graph then picks the side to probe. */
sluice_status qy_graph_expand(qy_graph *graph, qy_ref node, qy_step *step, const qy_ref *far, qy_hops *hops,
                              sluice_error *err);
typedef struct qy_expansion { /* zero it to start; it owns nothing */
    struct qy_table *edges_;
    uint64_t next_;
    uint32_t end_;
    bool done;
} qy_expansion;
/* The same in parts of about `limit`, possibly empty. Call again until cursor->done. */
sluice_status qy_graph_expand_next(qy_graph *graph, qy_ref node, qy_step *step, qy_expansion *cursor, size_t limit,
                                   qy_hops *hops, sluice_error *err);

/* Keeps the elements for which `element.name op constant` is true. `op` is one of the six comparisons. */
sluice_status qy_graph_filter(qy_graph *graph, qy_name *name, qy_operator op, qy_value constant, qy_refs *elements,
                              sluice_error *err);

/* Exact counts, mostly without reading rows. */
sluice_status qy_graph_degree(qy_graph *graph, qy_ref node, qy_step *step, uint64_t *ret_count, sluice_error *err);
sluice_status qy_graph_count_nodes(qy_graph *graph, const qy_names *labels, uint64_t *ret_count, sluice_error *err);

/* ---- reading one element. Properties and labels of a deleted one are an EntityNotFound error. ---- */

/* Null if the node or relationship has no such property. */
sluice_status qy_graph_property(qy_graph *graph, qy_ref element, qy_name *name, pf_arena *arena, qy_value *ret_value,
                                sluice_error *err);
typedef enum qy_reading {
    QY_READ_VALUES, /* for computing: a stored number that no value holds is an error */
    QY_READ_SHOWN,  /* for output: such a number is the string of its digits */
    QY_READ_STRINGS /* only strings; columns of other types are not read */
} qy_reading;
/* A map of those that are not null. */
sluice_status qy_graph_properties(qy_graph *graph, qy_ref element, qy_reading reading, pf_arena *arena,
                                  qy_value *ret_map, sluice_error *err);
/* A list of strings. */
sluice_status qy_graph_labels(qy_graph *graph, qy_ref node, pf_arena *arena, qy_value *ret_list, sluice_error *err);
sluice_status qy_graph_has_labels(qy_graph *graph, qy_ref node, const qy_names *labels, bool *ret_has,
                                  sluice_error *err);
/* A string. Also of a deleted relationship. */
sluice_status qy_graph_type(qy_graph *graph, qy_ref relationship, qy_value *ret_type, sluice_error *err);
sluice_status qy_graph_endpoints(qy_graph *graph, qy_ref relationship, qy_ref *ret_from, qy_ref *ret_to,
                                 sluice_error *err);
bool qy_graph_is_deleted(qy_graph *graph, qy_ref element);
/* elementId(): a string of the type and the key, which is the same in every snapshot. */
sluice_status qy_graph_element_id(qy_graph *graph, qy_ref element, pf_arena *arena, qy_value *ret_id,
                                  sluice_error *err);
/* id(): 63 bits of a hash of that string. */
sluice_status qy_graph_id(qy_graph *graph, qy_ref element, int64_t *ret_id, sluice_error *err);

/* The sorted list of the labels or relationship types that are in use, or of the schema's property names. */
sluice_status qy_graph_names(qy_graph *graph, qy_name_kind kind, pf_arena *arena, qy_value *ret_list,
                             sluice_error *err);

/* ---- writing; refused unless the graph is writable ---- */

/* The labels by which the dumps of APOC and Memgraph find their nodes, and which they remove at the end. */
#define QY_APOC_LABEL     "UNIQUE IMPORT LABEL"
#define QY_MEMGRAPH_LABEL "__mg_vertex__"
bool qy_is_dump_label(const qy_name *label);

/* A new element has the defaults of its type; give it its properties with qy_graph_set. A node keeps its type for good, so
 * `lasting` may give the labels that it will have in the end, which then choose the type; otherwise it is NULL. */
sluice_status qy_graph_create_node(qy_graph *graph, const qy_names *labels, const qy_names *lasting, qy_ref *ret_node,
                                   sluice_error *err);
sluice_status qy_graph_create_relationship(qy_graph *graph, qy_ref from, qy_name *type, qy_ref to,
                                           qy_ref *ret_relationship, sluice_error *err);
/* Null removes the property. A value that no property can hold is an InvalidPropertyType error. */
sluice_status qy_graph_set(qy_graph *graph, qy_ref element, qy_name *name, qy_value value, sluice_error *err);
/* `SET n += map`; with `replace`, `SET n = map`. */
sluice_status qy_graph_set_all(qy_graph *graph, qy_ref element, qy_value map, bool replace, sluice_error *err);
/* Adds the label, or removes it. */
sluice_status qy_graph_set_label(qy_graph *graph, qy_ref node, qy_name *label, bool present, sluice_error *err);
/* Deleting twice does nothing. `detach`: a node's relationships too. */
sluice_status qy_graph_delete(qy_graph *graph, qy_ref element, bool detach, sluice_error *err);

#endif
