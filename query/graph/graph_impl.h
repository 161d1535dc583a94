/*
 * The inside of a qy_graph (query/graph/graph.h).
 *
 *   graph.c          labels, scans, statistics
 *   graph_tables.c   tables by type, label and endpoint
 *   graph_rows.c     cells and keys of rows; the record of probes
 *   graph_element.c  properties, labels and ids
 *   graph_find.c     nodes by their properties
 *   graph_select.c   nodes and relationships by a tree of comparisons
 *   graph_intervals.c   those in the order of a property
 *   graph_expand.c   relationships by their nodes
 *   graph_links.c    the stored edges of one table at a node
 *   graph_write.c    pending writes
 *   graph_detach.c   the relationships of many deleted nodes
 *   graph_unique.c   duplicates among pending writes
 *   graph_merge.c    the ids that MERGE gives
 *   graph_schema.c   which type and column a write goes to; schema growth
 *   graph_rules.c    definitions of constraints and indexes
 *   graph_move.c     spilled values that move into their column
 *   effect.c         the net effect, for a commit
 *   usage*.c         the rows and properties that decided it
 *
 * A reference's `table` is an index into the graph's tables, which are the snapshot's types followed by those that
 * writes have added. Its `id` is a stored row's place (fragment << 32 | position), or QY_NEW_ROW and an index into the
 * table's pending rows. A "cell" is the value of one property of the type, hidden ones included.
 */
#ifndef QUERY_GRAPH_GRAPH_IMPL_H
#define QUERY_GRAPH_GRAPH_IMPL_H

#include "query/graph/catalog.h"
#include "query/graph/effect.h"
#include "query/graph/graph_memory.h"
#include "query/graph/graph_rules.h"
#include "query/graph/pending.h"
#include "query/graph/usage.h"
#include "query/run/procedures.h"
#include "query/value/convert.h"
#include "store/edges/links.h"
#include "store/fragment/key.h"
#include "store/labels/rule_values.h"
#include "store/read/memos.h"

#define QY_NO_ROW     UINT64_MAX
#define QY_NAME_FIXED UINT64_MAX /* as the stamp of a name: its meaning is a column, which may be hidden */

/* Reverses the items of an array from index `first` on. */
#define QY_REVERSE(array, first)                                                                                       \
    for (size_t low_ = (first), high_ = (array)->count; low_ + 1 < high_; low_++) {                                    \
        const typeof(*(array)->items) item_ = (array)->items[low_];                                                    \
        (array)->items[low_] = (array)->items[--high_];                                                                \
        (array)->items[high_] = item_;                                                                                 \
    }

typedef struct qy_end { /* of an edge table: 0 is `from`, 1 is `to` */
    struct qy_table *nodes;
    struct qy_table *next;  /* edge table with the same nodes at this end */
    st_row_set *unrecorded; /* nodes whose edges were listed, until the read set is needed */
} qy_end;

typedef struct qy_table {
    const st_type_def *type;   /* in the current schema */
    const st_type_def *stored; /* in the snapshot's; NULL if a write has added it */
    uint64_t id, rows;         /* stored live rows */
    uint64_t stamp;            /* for qy_name; unique in the process, and new whenever the properties change */
    uint16_t index;
    uint32_t ordinal; /* among the node types, or the edge types */
    uint32_t width;   /* properties at that stamp */
    qy_value label;   /* the type's own, if it has exactly one; else null */
    const struct qy_graph *graph;
    int labels_column, extra_column; /* `_labels` or `_label`, and `_extra`; -1: none */
    struct qy_table *edges_[2];      /* of nodes: qy_edges_at, once that end is `linked` */
    bool linked[2];
    qy_end ends[2];
    st_links *links;
    st_table_reader *reader;
    struct qy_fragment **fragments;
    uint32_t first_probe[QY_PROBE_KINDS]; /* its index + 1 */
    qy_lookup places;                     /* by key hash, where that is exact */
    qy_pending_table pending;
    qy_pending_rows stale;
    st_row_set *detached; /* deleted nodes whose relationships are yet to be deleted */
    /* New edges that were checked, by a hash of their endpoints and key. */
    qy_hashed_rows edge_keys;
    struct qy_index *indexes;
    bool scanned;     /* recorded as read entirely */
    uint64_t settled; /* the id of a property whose column is known to have a value */
    bool has_deleted; /* pending rows */
    uint64_t noted;   /* the row that was last recorded as read */
    /* Without a key, a new row's id is `first_id` plus its index in `pending`. If no such id was shown, the commit assigns
     * its own instead, which take less space. */
    uint64_t first_id;
    bool ids_shown;
} qy_table;

struct qy_graph {
    st_snapshot *snapshot;
    const st_schema *schema; /* the snapshot's, or `grown` */
    st_schema *grown;
    PF_ARRAY(qy_table *) tables, added[2]; /* those in use, in any order; new ones of nodes and of edges */
    qy_table **by_index, *room;            /* NULL until it is used; memory for the snapshot's */
    uint32_t stored_count[2], room_used;
    uint64_t stamp; /* for qy_step; unique in the process, and new whenever the schema grows */
    qy_catalog *catalog, grown_catalog;
    bool writable;
    bool run_writes;              /* the outermost statement does */
    bool repeats_commit;          /* as in qy_options, for the current run and those nested in it */
    bool shows_neo4j_ids;         /* id_form.h */
    struct qy_pitfalls *pitfalls; /* of the run that is computing a row; otherwise NULL */
    st_watch watch;
    qy_caller caller;           /* valid while a procedure runs */
    uint32_t supplied_depth;    /* calls of qy_run_supplied in progress */
    uint32_t calling_operators; /* in the plans whose procedures are running */
    uint32_t steps;
    uint64_t reads;   /* qy_graph_reads */
    pf_arena arena;   /* added tables and recorded values */
    pf_arena cache;   /* what only saves time; optional entries ask qy_may_cache */
    pf_arena scratch; /* within one step of a call */
    pf_arena writes;  /* pending rows, and all that grows with them; it spills */
    pf_arena lookups; /* each table's `places` and lists of edges, which the ledger can evict */
    pf_cache evictable;
    bool defers_detach, forces_bulk; /* graph_bulk.h; the second is for tests */
    size_t unpacked, baseline;       /* bytes of decompressed columns; memory that earlier reads have left */
    /* Fragments whose decompressed columns it points into. Other readers of the snapshot must not free those. */
    PF_ARRAY(st_fragment *) held;
    PF_ARRAY(qy_probe) probes;
    qy_value_probes values;
    qy_usage *usage;                   /* NULL: it is not recorded */
    qy_pending_rows unchecked;         /* written by this statement */
    const qy_rule_command *definition; /* valid if this statement has added a constraint */
    uint64_t next_id, statement;
    qy_changes changes;
    qy_written_properties written;
    qy_index_changes index_changes;
    const char *index_warning;      /* of this statement, in `arena`; or NULL */
    struct qy_savepoint *savepoint; /* NULL until the first one (graph_undo.h) */
    qy_pending_rows undetached;     /* nodes that this statement has deleted without their relationships */
    /* Reused from call to call: */
    st_link_array links;
    qy_hops hops;
    pf_buffer text, canonical;
    st_elements elements;
    st_row_places candidates;
    pf_ledger ledger;
};

typedef struct qy_key { /* one row of key columns. Set `count` to 0 to start; do not copy it. */
    uint32_t count;
    const st_column *columns[ST_KEY_LEAVES_MAX];
    st_column members[ST_KEY_LEAVES_MAX];
    union {
        alignas(16) uint8_t fixed[16];
        int32_t offsets[2];
    } cells[ST_KEY_LEAVES_MAX];
} qy_key;

static inline qy_table *qy_table_of(const qy_graph *graph, qy_ref ref)
{
    return graph->by_index[ref.table];
}

static inline qy_ref qy_row(const qy_table *table, uint64_t id)
{
    return (qy_ref){.id = id, .table = table->index};
}

static inline qy_value qy_name_text(const qy_name *name)
{
    return qy_string(name->text, name->length);
}

static inline bool qy_name_is(const qy_name *name, qy_value text)
{
    return name->length == text.length && memcmp(name->text, text.text, text.length) == 0;
}

static inline bool qy_same_names(const qy_names *a, const qy_names *b)
{
    for (size_t i = 0; i < a->count && a->count == b->count; i++)
        if (!qy_name_is(&a->items[i], qy_name_text(&b->items[i])) ||
            (a->items[i].stamp_ == QY_NAME_FIXED) != (b->items[i].stamp_ == QY_NAME_FIXED))
            return false;
    return a->count == b->count;
}

static inline uint32_t qy_first_property(const qy_table *table) /* in the layout */
{
    return table->type->edge ? 2 : 0;
}

static inline bool qy_is_keyless(const st_type_def *type)
{
    return type->edge ? type->identity == ST_EDGE_PARALLEL : type->key_count == 0;
}

/* Does a step in this direction start at this end of an edge? */
static inline bool qy_follows(st_direction direction, uint32_t end)
{
    return direction != (end == 0 ? ST_IN : ST_OUT);
}

/* ---- graph_tables.c ---- */

sluice_status qy_tables_reserve(qy_graph *graph, sluice_error *err);
/* After a change of the schema: the first if it may have gained one type; the second otherwise, or if that fails. */
sluice_status qy_table_add(qy_graph *graph, bool edge, sluice_error *err);
void qy_tables_rebind(qy_graph *graph);
/* By the index of its type in the current schema, and in the snapshot's. */
qy_table *qy_table_at(qy_graph *graph, uint32_t type);
qy_table *qy_stored_table(qy_graph *graph, uint32_t index);
/* qy_catalog_next, in either of those schemas. */
uint32_t qy_ask(qy_graph *graph, const st_schema *schema, qy_question question, uint32_t first);
#define QY_EACH_CONSTRAINT(index, graph, schema, name)                                                                 \
    for (uint32_t index = 0;                                                                                           \
         (index = qy_ask(graph, schema, (qy_question){QY_CONSTRAINTS_OF, .subject = (name)}, index)) != QY_ABSENT;     \
         index++)
/* The first table from this ordinal on that may match, or NULL. */
qy_table *qy_next_table(qy_graph *graph, bool edges, const qy_names *labels, uint32_t ordinal);
#define QY_EACH_TABLE(table, graph, edges, labels)                                                                     \
    for (qy_table *table = qy_next_table(graph, edges, labels, 0); table;                                              \
         table = qy_next_table(graph, edges, labels, table->ordinal + 1))
/* The edge table after `previous` (NULL: the first) that has `near` at this end and `far` at the other. */
qy_table *qy_edges_between(qy_graph *graph, qy_table *near, uint32_t end, const qy_table *far,
                           const qy_table *previous);
qy_table *qy_link_edges(qy_graph *graph, qy_table *nodes, uint32_t end);

/* The first edge table with these nodes at this end. The others follow by `next`. */
static inline qy_table *qy_edges_at(qy_graph *graph, qy_table *nodes, uint32_t end)
{
    return nodes->linked[end] ? nodes->edges_[end] : qy_link_edges(graph, nodes, end);
}

/* qy_edges_between, or with any nodes at the other end if `far` is NULL. */
static inline qy_table *qy_next_edges(qy_graph *graph, qy_table *near, uint32_t end, const qy_table *far,
                                      const qy_table *previous)
{
    return far        ? qy_edges_between(graph, near, end, far, previous)
           : previous ? previous->ends[end].next
                      : qy_edges_at(graph, near, end);
}

/* ---- graph.c ---- */

pf_compare_fn qy_compare_values;
/* The index of a visible property; -1 if the type has none of that name. */
int qy_table_column(const qy_table *table, qy_name *name);
/* st_type_spills and st_type_stores_labels, without their search. */
static inline bool qy_table_spills(const qy_table *table)
{
    return table->extra_column >= 0;
}
static inline bool qy_table_stores_labels(const qy_table *table)
{
    return table->labels_column >= 0;
}
/* False if no row of the table can have all the labels, or one of a choice or of the relationship types. */
bool qy_table_may_match(const qy_table *table, const qy_names *labels);
static inline bool qy_tests_rows(const qy_table *table, const qy_names *labels) /* or do all of them match then? */
{
    return qy_table_stores_labels(table) && labels && labels->count > 0;
}
/* For a row of a table that may match. */
sluice_status qy_row_matches(qy_graph *graph, qy_ref row, const qy_names *labels, bool *ret_matches, sluice_error *err);
/* Appends the live ones of the table's next `limit` rows. The pending rows count as one more fragment. */
sluice_status qy_table_next_rows(qy_graph *graph, qy_table *table, qy_scan *scan, size_t limit, qy_refs *rows,
                                 bool *ret_done, sluice_error *err);
/* Live rows, stored ones first, until `each` sets *stop. */
typedef sluice_status qy_row_fn(qy_graph *graph, qy_ref row, void *context, bool *stop, sluice_error *err);
sluice_status qy_table_each(qy_graph *graph, qy_table *table, qy_row_fn *each, void *context, sluice_error *err);

static inline sluice_status qy_graph_step(qy_graph *graph, sluice_error *err)
{
    return ++graph->steps % ST_WATCH_ROWS == 0 ? st_watch_step(graph->watch, ST_WATCH_ROWS, err) : SLUICE_OK;
}

/* It ignores the other consumers, because it also decides whether a statement or its commit checks a new constraint. */
static inline bool qy_may_cache(const qy_graph *graph, uint64_t bytes)
{
    return graph->cache.bytes + bytes <= pf_budget_ceiling(graph->cache.budget);
}

/* NULL for a stored row that no write has touched. */
static inline qy_pending *qy_pending_of(const qy_table *table, uint64_t id)
{
    if (table->pending.count == 0)
        return NULL;
    return id & QY_NEW_ROW ? qy_pending_at(&table->pending, id & ~QY_NEW_ROW)
                           : qy_pending_follow(&table->pending, qy_row_map_get(&table->pending.by_place, id));
}

/* Of a new relationship. */
static inline qy_ref qy_new_endpoint(const qy_table *edges, uint64_t id, uint32_t end)
{
    return qy_row(edges->ends[end].nodes, qy_new_ends(qy_pending_at(&edges->pending, id & ~QY_NEW_ROW))[end].node);
}

static inline bool qy_row_is_deleted(const qy_table *table, uint64_t id)
{
    const qy_pending *pending = table->has_deleted ? qy_pending_of(table, id) : NULL;
    return pending && pending->deleted;
}

/* ---- graph_rows.c ---- */

/* Adds the rows whose recording was deferred to graph->probes. */
sluice_status qy_record_read_rows(qy_graph *graph, sluice_error *err);
#define QY_NOTED_MAX 256u
/* As qy_note_row for each of at most QY_NOTED_MAX stored rows of an open table, but much faster. For the commit. */
sluice_status qy_note_rows(qy_graph *graph, qy_table *table, qy_probe_kind kind, const uint64_t *places, size_t count,
                           sluice_error *err);
/* Only for a table with stored rows. */
sluice_status qy_table_open(qy_graph *graph, qy_table *table, sluice_error *err);
/* `column` may be -1, whose cells are null. `_extra` reads as a map. `shown`: by qy_show_datum. */
sluice_status qy_read_cell(qy_graph *graph, qy_ref row, int column, bool shown, pf_arena *arena, qy_value *ret_value,
                           sluice_error *err);

static inline sluice_status qy_cell(qy_graph *graph, qy_ref row, int column, pf_arena *arena, qy_value *ret_value,
                                    sluice_error *err)
{
    return qy_read_cell(graph, row, column, false, arena, ret_value, err);
}

/* The row's spilled properties (store/schema/extra.h), as a map that may be empty. */
sluice_status qy_row_spilled(qy_graph *graph, qy_ref row, pf_arena *arena, qy_value *ret_map, sluice_error *err);
/* The row's `_labels` or `_label` if it is pending; otherwise *ret_pending is NULL, and this gives the stored bytes. */
sluice_status qy_label_cell(qy_graph *graph, qy_ref row, const qy_value **ret_pending, st_datum *ret_stored,
                            sluice_error *err);

/* Appends a member, which is not null. A string stays borrowed. */
void qy_key_add(qy_key *key, st_type type, st_datum datum);
/* Appends a value as a member; false, and nothing, unless the type holds an equal one. */
sluice_status qy_key_add_value(qy_graph *graph, qy_key *key, st_type type, qy_value value, bool *ret_fits,
                               sluice_error *err);
/* Appends the members of an endpoint of a relationship. */
sluice_status qy_key_add_end(qy_graph *graph, qy_key *key, qy_ref edge, uint32_t end, sluice_error *err);
/* Appends what identifies a row: an edge's endpoints and then its key; without a key, the row id. Of a new row without
 * a key, nothing unless the table's ids were shown. */
sluice_status qy_key_add_row(qy_graph *graph, qy_key *key, qy_ref row, sluice_error *err);
static inline uint64_t qy_key_hash(const qy_key *key)
{
    return st_key_hash_row(key->columns, key->count, 0);
}
/* The place of the stored node with this key, or QY_NO_ROW. */
sluice_status qy_locate_key(qy_graph *graph, qy_table *table, const qy_key *key, uint64_t *ret_place,
                            sluice_error *err);
/* The place of the stored row with the key of this new one, or QY_NO_ROW; always that for an edge of a new node. */
sluice_status qy_locate_same_key(qy_graph *graph, qy_ref row, uint64_t *ret_place, sluice_error *err);
/* Appends a value as `_extra` holds it under the current schema. */
sluice_status qy_write_spilled(const qy_graph *graph, qy_context *cx, qy_value value, pf_buffer *json);
/* Appends a property's value to graph->canonical (store/schema/equality.h). */
sluice_status qy_add_canonical(qy_graph *graph, qy_value value, sluice_error *err);

/* False once the probe covers all rows. */
bool qy_probe_needs_keys(const qy_graph *graph, const qy_table *table, qy_probe_kind kind);
/* These record a probe of the snapshot, if the graph is writable. */
sluice_status qy_note(qy_graph *graph, const qy_table *table, qy_probe_kind kind, uint32_t unique, const uint64_t *hash,
                      sluice_error *err);
sluice_status qy_note_row(qy_graph *graph, qy_ref row, qy_probe_kind kind, sluice_error *err);
sluice_status qy_note_scan(qy_graph *graph, qy_table *table, sluice_error *err);
/* Of graph->canonical, as a value of the snapshot's rule with this index. */
sluice_status qy_note_value(qy_graph *graph, qy_table *table, uint32_t rule, sluice_error *err);

/* ---- graph_find.c ---- */

/* qy_graph_find in one table that may match, also of edges. No value is null. */
sluice_status qy_table_find(qy_graph *graph, qy_table *table, const qy_names *labels, const qy_names *properties,
                            const qy_value *values, qy_refs *rows, sluice_error *err);

/* ---- graph_select.c ---- */

/* Like qy_table_column, in the snapshot's type. */
int qy_stored_column(const qy_table *table, qy_name *name);
/* Does the column compare with the values as the language does? A large decimal reads as a float that differs from it. */
bool qy_compares_alike(st_type type, const qy_value *values, size_t count);
/* Appends the stored rows of an open table that may have the property in `_extra`. */
sluice_status qy_table_extra_rows(qy_graph *graph, qy_table *table, qy_name *name, st_row_places *rows,
                                  sluice_error *err);
/* Of the rows from index `first` on, which are the table's. */
sluice_status qy_keep_matching(qy_graph *graph, const qy_table *table, const qy_names *labels, qy_refs *rows,
                               size_t first, sluice_error *err);
/* Puts the ids of rows into the order of a scan, each once. */
void qy_order_rows(st_row_places *rows);

/* ---- graph_links.c ---- */

/* These are for a table with stored rows, and ignore pending writes. */

/* Sets graph->links as st_links_list would, and records that the node's edges were read. */
sluice_status qy_links_list(qy_graph *graph, qy_table *edges, const st_link_range *range, sluice_error *err);
/* As st_links_degree. Only a count within the limit is recorded as read. */
sluice_status qy_links_count(qy_graph *graph, qy_table *edges, uint32_t end, uint64_t node, uint64_t limit,
                             uint64_t *ret_count, sluice_error *err);
sluice_status qy_links_endpoint(qy_graph *graph, qy_ref edge, uint32_t end, uint64_t *ret_place, sluice_error *err);
/* Opens edges->links, with a topology if so many lookups pay for one. */
sluice_status qy_links_expect(qy_graph *graph, qy_table *edges, uint64_t lookups, sluice_error *err);
/* Completes graph->probes. */
sluice_status qy_links_record(qy_graph *graph, sluice_error *err);

/* ---- graph_element.c ---- */

/* Like qy_graph_property and qy_graph_labels, also for a deleted row. */
sluice_status qy_row_property(qy_graph *graph, qy_ref row, qy_name *name, pf_arena *arena, qy_value *ret_value,
                              sluice_error *err);
sluice_status qy_row_labels(qy_graph *graph, qy_ref row, pf_arena *arena, qy_value *ret_list, sluice_error *err);
sluice_status qy_own_labels(const qy_table *table, pf_arena *arena, qy_value *ret_list,
                            sluice_error *err); /* the type's */
sluice_status qy_check_not_deleted(qy_graph *graph, qy_ref row, sluice_error *err);

/* ---- graph_schema.c; each adds to an open schema what is missing, and fails for a closed one ---- */

sluice_status qy_table_for(qy_graph *graph, uint64_t id, qy_table **ret_table,
                           sluice_error *err); /* of a type that exists */
sluice_status qy_node_table(qy_graph *graph, qy_value labels, qy_table **ret_table, sluice_error *err);
sluice_status qy_edge_table(qy_graph *graph, qy_table *from, const qy_name *label, qy_table *to, qy_table **ret_table,
                            sluice_error *err);
/* Prepares the table for a row whose `_labels` are these. */
sluice_status qy_allow_labels(qy_graph *graph, qy_table *table, qy_value labels, sluice_error *err);
/* The column for a value that is not null: the property's own, or `_extra`. *value becomes what will be read back. */
sluice_status qy_place_value(qy_graph *graph, qy_ref row, qy_name *name, qy_value *value, int *ret_column,
                             sluice_error *err);
/* Gives the property a column of this type, unless it has one or the type takes none. */
sluice_status qy_want_column(qy_graph *graph, qy_table *table, qy_name *name, st_type type, sluice_error *err);
/* Gives an inferred column another type if it has no value, and neither a check nor a rollback needs its type. */
sluice_status qy_retype_if_empty(qy_graph *graph, qy_table *table, int column, st_type type, sluice_error *err);
/* Around any change of graph->grown, the schema that the commit publishes. The second returns `status`. */
sluice_status qy_schema_begin(qy_graph *graph, sluice_error *err);
sluice_status qy_schema_end(qy_graph *graph, sluice_status status);
/* st_rules_relax, if that changes anything. */
sluice_status qy_relax_rules(qy_graph *graph, qy_table *table, int column, sluice_error *err);

/* ---- graph_rules.c ---- */

/* Is there a constraint of this name, or has the running statement dropped it? */
bool qy_knows_constraint(const qy_graph *graph, const qy_name *name);

/* ---- graph_write.c ---- */

sluice_status qy_put_cell(qy_graph *graph, qy_ref ref, int column, qy_value value, sluice_error *err);
sluice_status qy_check_writable(const qy_graph *graph, sluice_error *err);
sluice_status qy_fail_null(const st_type_def *type, uint32_t column, sluice_error *err);

#endif
