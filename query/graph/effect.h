/*
 * What a writable graph has to commit: the net effect of its writes, the schema that they need, and every probe of the
 * snapshot that they and the results depend on. An effect owns all its memory, so it outlives the graph.
 */
#ifndef QUERY_GRAPH_EFFECT_H
#define QUERY_GRAPH_EFFECT_H

#include "query/graph/graph.h"
#include "query/graph/increments.h"

typedef enum qy_probe_kind {
    QY_PROBE_TABLE,   /* all rows; no hashes */
    QY_PROBE_ABSENT,  /* keys that were not found */
    QY_PROBE_PRESENT, /* keys that were */
    QY_PROBE_ROW,     /* keys of rows whose values were read */
    QY_PROBE_EDGES,   /* keys of nodes whose edges were listed; each edge is also PRESENT */
    QY_PROBE_UNIQUE,  /* tuples of a unique constraint; a row that has one is also a ROW */
    QY_PROBE_KINDS
} qy_probe_kind;

typedef struct qy_probe {
    qy_probe_kind kind;
    uint64_t table;
    uint32_t unique;
    bool whole;                /* too many to list */
    PF_ARRAY(uint64_t) hashes; /* in any order, with repetitions */
} qy_probe;

typedef struct qy_value_probe { /* the elements with a value of a constraint; each one that was found is also a ROW */
    uint32_t rule;              /* index into the snapshot's rules */
    st_datum value;             /* store/labels/rule_values.h */
} qy_value_probe;
typedef PF_ARRAY(qy_value_probe) qy_value_probes;

typedef enum qy_write_kind { QY_WRITE_DELETE, QY_WRITE_UPDATE, QY_WRITE_INSERT } qy_write_kind;

typedef struct qy_field {
    uint32_t property;
    st_datum value;
} qy_field;

typedef struct qy_write { /* every datum has the type of its column */
    qy_write_kind kind;
    uint32_t type;           /* index into the types of the effect's schema */
    const st_datum *key;     /* the members of the type's own key; without one, the row id, or NULL for any */
    const st_datum *ends[2]; /* of an edge: the members of each endpoint's key */
    const qy_field *fields;  /* the other properties that are written */
    uint32_t field_count;
    uint64_t place; /* of the stored row that is updated or deleted: fragment << 32 | position */
} qy_write;

typedef struct qy_effect {
    st_schema *schema;         /* NULL: the snapshot's */
    PF_ARRAY(qy_write) writes; /* deletions first, and nodes before edges */
    PF_ARRAY(qy_probe) probes;
    qy_value_probes values;
    qy_written_properties written;
    struct qy_usage *usage; /* query/graph/usage.h; NULL if it was not recorded */
    pf_arena arena;
} qy_effect;

/* Afterwards the graph can only be closed. The caller frees the effect, also after a failure. */
sluice_status qy_graph_effect(qy_graph *graph, qy_effect *ret_effect, sluice_error *err);
void qy_effect_free(qy_effect *effect); /* leaves it zeroed */

/* ---- a large effect, whose writes are passed on one at a time ---- */

/* The schema that its writes refer to: the snapshot's, or the grown one. */
const st_schema *qy_graph_schema(const qy_graph *graph);
/* The effect has at most so many writes. */
uint64_t qy_graph_pending_rows(const qy_graph *graph);
/* Are some pending writes in temporary files? Then a list of them would not fit in memory. */
bool qy_graph_has_spilled(const qy_graph *graph);
/* qy_graph_effect, but `writes` stays empty. qy_graph_each_write may still follow. */
sluice_status qy_graph_effect_without_writes(qy_graph *graph, qy_effect *ret_effect, sluice_error *err);
/* The write is valid during the call. Only an insert has `key` and `ends`; `place` identifies any other row. */
typedef sluice_status qy_write_fn(void *context, const qy_write *write, sluice_error *err);
/* Passes the writes in the order of qy_effect.writes. It may be repeated. */
sluice_status qy_graph_each_write(qy_graph *graph, qy_write_fn *each, void *context, sluice_error *err);

#endif
