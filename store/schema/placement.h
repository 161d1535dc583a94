/*
 * Which type holds a new node or relationship. The choice affects only speed, so two branches may choose differently.
 *
 * Each set of labels, and each relationship type between two node types, gets a type of its own while the schema has few.
 * Later ones go to shared types: one for nodes, and one for each pair of node types. A schema is *crowded* if it has
 * thousands of types, and more pairs of node types than ST_SCHEMA_TYPES_MAX. Then new nodes of known labels go to the shared
 * type too, so only relationships between older nodes can reach that limit. Doing so sooner gains no speed, and would hide nodes
 * from readers that name a type.
 *
 * A schema that declares a shared type has it used from the start, which is what the option "shared_types" of a new graph
 * does. That cannot be the default. A type's name keeps a row whose labels change, and schemas and exports list the type.
 * An alias (store/labels/source.h) follows the labels, and is not listed.
 */
#ifndef STORE_SCHEMA_PLACEMENT_H
#define STORE_SCHEMA_PLACEMENT_H

#include "store/schema/scope.h"

/* Labels are in strcmp order, each once. Both return NULL if an open schema must grow first, or a closed one has no place.
 * A row stores its labels (st_label_column) if its type has other labels than these, or if its edge type is shared. */
const st_type_def *st_node_type_for(const st_schema *schema, const char *const *labels, uint32_t count);
const st_type_def *st_edge_type_for(const st_schema *schema, const char *label, uint64_t from, uint64_t to);
/* The same for a private schema, which grows as grow.h describes. */
sluice_status st_schema_place_node(st_schema *schema, const char *const *labels, uint32_t count, uint64_t *ret_table,
                                   sluice_error *err);
sluice_status st_schema_place_edge(st_schema *schema, const char *label, uint64_t from, uint64_t to,
                                   uint64_t *ret_table, sluice_error *err);

/* The edge types of one schema by their endpoints. It starts zeroed. The schema may gain edge types, but no node types. */
typedef struct st_pair_index {
    uint16_t *first, *next; /* positions: per hash of a pair, and per type; 0 ends a chain */
    uint32_t count;         /* of the types seen */
} st_pair_index;
/* st_edge_type_for, without a pass over all types. */
sluice_status st_pair_index_find(st_pair_index *index, const st_schema *schema, const char *label, uint64_t from,
                                 uint64_t to, const st_type_def **ret_type, sluice_error *err);
void st_pair_index_free(st_pair_index *index);

/* Are these labels exactly the type's, so that a row need not store them? */
bool st_type_is_exactly(const st_type_def *type, const st_scope *set);
/* Would a new set of labels go to the shared type? */
bool st_schema_shares_nodes(const st_schema *schema);
/* Opens a schema that has no ids yet, and adds a shared node type unless it has one. Pointers to its types become invalid,
 * and the caller settles its rules. */
sluice_status st_schema_declare_shared(st_schema *schema, sluice_error *err);
bool st_schema_has_shared_nodes(const st_schema *schema);
/* Do relationships have so many types of their own that "shared_types" would be much faster? A write reports
 * ST_MULTIPLIED_WARNING if this becomes true through it. */
bool st_schema_is_multiplied(const st_schema *schema);
#define ST_MULTIPLIED_WARNING                                                                                          \
    "the graph has hundreds of tables, one for each relationship type between two sets of labels, which slows loads "  \
    "and "                                                                                                             \
    "traversals; create such a graph with --shared-types, or with the schema {\"shared_types\": true}"
/* May the type get a column for this property? Otherwise its values spill (extra.h). */
bool st_type_takes_column(const st_schema *schema, const st_type_def *type, const char *name);

#endif
