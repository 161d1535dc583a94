/*
 * CREATE INDEX, DROP INDEX and SHOW INDEXES. They change and read the definitions in the schema
 * (store/schema/indexes.h); the files are built after the commit.
 *
 * A definition belongs to a type, and a label may have several types. So CREATE INDEX gives each of those that exist a
 * definition, all with one name, and DROP INDEX removes them together. A type that gains the label later gets one too,
 * if its columns allow; searches do not depend on that.
 */
#ifndef QUERY_GRAPH_GRAPH_INDEX_H
#define QUERY_GRAPH_GRAPH_INDEX_H

#include "query/graph/graph.h"
#include "store/schema/indexes.h"

typedef struct qy_index_command {
    qy_name name; /* text NULL: made of the label and the properties */
    bool lenient; /* IF NOT EXISTS, IF EXISTS */
    st_index_kind kind;
    bool edges;
    qy_names labels, properties;
} qy_index_command;

/* `options` is a map or null. */
sluice_status qy_graph_create_index(qy_graph *graph, qy_index_command *command, qy_value options, sluice_error *err);
sluice_status qy_graph_drop_index(qy_graph *graph, const qy_index_command *command, sluice_error *err);
/* A list of rows, each a list of name, type, entityType, labelsOrTypes, properties and options. */
sluice_status qy_graph_indexes(qy_graph *graph, pf_arena *arena, qy_value *ret_rows, sluice_error *err);

/* Apart from qy_changes, whose layout the commit queue shares with other releases. */
typedef struct qy_index_changes {
    uint32_t added, removed;
} qy_index_changes;
qy_index_changes qy_graph_index_changes(const qy_graph *graph); /* of the running statement */

#endif
