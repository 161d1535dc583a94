/*
 * The kinds of values that a schema allows in a property, as a statement reads them.
 */
#ifndef QUERY_PLAN_STORED_KINDS_H
#define QUERY_PLAN_STORED_KINDS_H

#include "query/syntax/ast.h"

#define QY_NOT_NULL (QY_ANY & ~QY_IS(QY_NULL))

/* Adds the kinds that the property may have in this type, and those of its items if it may be a list. It adds none if the
 * type cannot have the property, and QY_NOT_NULL if the schema does not bound its values. */
void qy_add_stored_kinds(const st_schema *schema, const st_type_def *type, const qy_name *name, qy_kinds *kinds,
                         qy_kinds *item_kinds);
/* The kinds that the property may have in any type of nodes, or of relationships. */
qy_kinds qy_find_stored_kinds(const qy_graph *graph, bool relationships, const qy_name *name);

#endif
