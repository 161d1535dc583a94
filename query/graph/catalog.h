/*
 * A catalog: a cache of searches in a schema, so that a statement costs no time for the types and rules that it does not use.
 *
 * It never changes an answer. Without a catalog or without memory, and in a small schema, the search is repeated.
 */
#ifndef QUERY_GRAPH_CATALOG_H
#define QUERY_GRAPH_CATALOG_H

#include "platform/array.h"
#include "query/graph/graph.h"

#define QY_SMALL_SCHEMA 8u /* types or rules */
#define QY_ANY_TYPE     UINT16_MAX

typedef enum qy_topic {                    /* the subject, and the types or rules that are sought */
                        QY_NODES_WITH,     /* a label: the node types that may have it */
                        QY_EDGES_WITH,     /* a relationship type: its edge types, and all shared ones */
                        QY_TYPES_WITH,     /* a property: the types that have its column or may spill */
                        QY_EDGES_BETWEEN,  /* qy_type_pair: the edge types with these endpoints */
                        QY_HOME_OF,        /* a list of labels: st_node_type_for */
                        QY_CONSTRAINTS_OF, /* a name: the constraints of that type, and those whose first label it is */
} qy_topic;

typedef struct qy_question {
    qy_topic topic;
    qy_value subject;
    const char *const *labels; /* for QY_HOME_OF: the subject as terminated texts */
} qy_question;

typedef struct qy_catalog { /* zero it to start; do not move it */
    pf_sha256 schema;       /* for its user, who clears it when the schema changes */
    pf_arena arena;
    qy_set questions;
    PF_ARRAY(struct qy_answer) answers;
} qy_catalog;

static inline qy_value qy_type_pair(uint32_t from, uint32_t to) /* indexes of node types, or QY_ANY_TYPE */
{
    return qy_integer(from << 16 | to);
}

/* The first index into the schema's types or rules, from `first` on, that answers the question; or QY_ABSENT. */
uint32_t qy_catalog_next(qy_catalog *catalog, const st_schema *schema, const qy_question *question, uint32_t first);
void qy_catalog_clear(qy_catalog *catalog); /* frees its memory */

bool qy_type_has_label(const st_type_def *type, qy_value label);
bool qy_labels_have(const st_labels *labels, qy_value label);

/* Lends the graph a catalog that outlives it. Not for a recast snapshot, whose schema has no identity of its own. */
void qy_graph_use_catalog(qy_graph *graph, qy_catalog *catalog);

#endif
