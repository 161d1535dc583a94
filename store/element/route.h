/*
 * Routing an element: the table that stores it, and the growth of an open schema that has none.
 *
 * A writer first asks the schema, which changes nothing: st_node_type_for, st_edge_type_for or st_pair_index_find
 * (store/schema/placement.h) for a new element, and st_type_takes_labels for a node that changes its labels. If the answer is
 * no, a closed schema refuses the element. An open one grows by the functions here, in a private copy that the commit publishes.
 * Any process that has the grown schema then gets a yes.
 *
 * Growth follows store/schema/grow.h: types may move, and after a failure the schema can only be freed. Labels are in
 * strcmp order, each once. An invalid one is INVALID_NAME.
 */
#ifndef STORE_ELEMENT_ROUTE_H
#define STORE_ELEMENT_ROUTE_H

#include "store/element/policy.h"
#include "store/schema/placement.h"

/* The table for a new node with exactly these labels. Its row stores them, unless st_type_is_exactly. */
sluice_status st_route_node(const st_policy *policy, st_schema *schema, const st_scope *labels, uint64_t *ret_table,
                            sluice_error *err);
/* The table for a new relationship between nodes of two tables. Its row stores the label if that type is shared. */
sluice_status st_route_edge(const st_policy *policy, st_schema *schema, const char *label, uint64_t from, uint64_t to,
                            uint64_t *ret_table, sluice_error *err);

/* Can a row of this node type store these labels as all that it has? A node keeps its table when its labels change. */
bool st_type_takes_labels(const st_schema *schema, const st_type_def *type, const st_scope *labels);
/* Grows the table's type until it can. */
sluice_status st_route_labels(const st_policy *policy, st_schema *schema, uint64_t table, const st_scope *labels,
                              sluice_error *err);

#endif
