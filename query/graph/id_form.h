/*
 * The two forms in which a statement shows the ids of nodes and relationships. Neither is stored.
 *
 *            elementId()                           id()
 *   native   TYPE:KEY                              63 bits of the hash of TYPE:KEY
 *   Neo4j's  4:TYPE:KEY:ID, or 5:... for an edge   53 bits of it, so that a JavaScript number holds it
 */
#ifndef QUERY_GRAPH_ID_FORM_H
#define QUERY_GRAPH_ID_FORM_H

#include "platform/buffer.h"
#include "query/graph/graph.h"

/* If this parameter is true, the statement uses Neo4j's form. Being a parameter, it is the same in every replay. */
#define QY_NEO4J_IDS_PARAMETER "sluice.neo4jIds"

/* Chooses the form for a statement, and for those that it runs, from its parameters (a map or null). */
void qy_choose_id_form(qy_graph *graph, qy_value parameters);
/* Converts the native element id in `text` to the statement's form. */
sluice_status qy_convert_id(const qy_graph *graph, bool is_edge, pf_buffer *text, sluice_error *err);
/* The reverse: returns a part of the string `id`, which is empty if `id` does not have the statement's form. */
qy_value qy_native_id(const qy_graph *graph, bool is_edge, qy_value id);
/* The value of id() for an element id of the given form. */
int64_t qy_integer_id(qy_value element_id, bool has_neo4j_form);

#endif
