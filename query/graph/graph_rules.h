/*
 * CREATE, DROP and SHOW of constraints and indexes. They change and read the schema's rules (store/schema/rules.h). The
 * commit checks the rows against a new constraint, and index files are built after it.
 */
#ifndef QUERY_GRAPH_GRAPH_RULES_H
#define QUERY_GRAPH_GRAPH_RULES_H

#include "query/graph/graph.h"
#include "store/schema/rules.h"

typedef struct qy_rule_command {
    qy_name name;      /* text NULL: made of the label and the properties */
    bool lenient;      /* IF NOT EXISTS, IF EXISTS */
    st_rule_kind kind; /* for DROP, only whether it is a constraint */
    bool edges;
    qy_names labels, properties; /* none for a LOOKUP index */
} qy_rule_command;

/* `name` is the value of the parameter that names the rule, or NULL. `options` is a map or null. */
sluice_status qy_graph_create_rule(qy_graph *graph, const qy_rule_command *command, const qy_value *name,
                                   qy_value options, sluice_error *err);
sluice_status qy_graph_drop_rule(qy_graph *graph, const qy_rule_command *command, const qy_value *name,
                                 sluice_error *err);
/* A list of rows, each a list of name, type, entityType, labelsOrTypes, properties and, for an index, options. */
sluice_status qy_graph_rules(qy_graph *graph, bool constraints, pf_arena *arena, qy_value *ret_rows, sluice_error *err);

/* Apart from qy_changes, as "index_changes" is apart from "changes" in the summary of a statement. */
typedef struct qy_index_changes {
    uint32_t added, removed;
} qy_index_changes;
qy_index_changes qy_graph_index_changes(const qy_graph *graph); /* of the running statement */

#endif
