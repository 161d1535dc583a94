/*
 * Points in a schema. A point has no column: it is always a member of `_extra` (extra.h), with the tag $point.
 *
 * Releases up to 0.4.0 stored maps with that tag. So it is a point only under a schema that *has points*.
 * A schema gets points with the first point or point index that is written. It
 * records that among its retired ids, which every later schema inherits, also through a merge, a revert or an undo.
 *
 * In an input, the tag is a point if the graph is open, and the write is refused beside stored maps. The rows of a type's own scan or
 * export keep their maps instead, unless the load has --points. In a closed graph, a parameter must be named NAME:point.
 */
#ifndef STORE_SCHEMA_POINTS_H
#define STORE_SCHEMA_POINTS_H

#include "store/schema/indexes.h"
#include "store/schema/open_hint.h"
#include "store/value/point.h"
#include "store/value/value.h"

#define ST_POINTS_FLAG    " --points"
#define ST_POINTS_COMMAND ST_OPEN_COMMAND ST_POINTS_FLAG "`"
/* These complete warnings, after the name of what holds the map. */
#define ST_POINT_MAP_WARNING                                                                                           \
    "has a " ST_POINT_TAG " that is a map, because the graph has no points; to make it a point, "                      \
    "run " ST_POINTS_COMMAND
#define ST_RESTORED_MAP_WARNING                                                                                        \
    "has maps with the key " ST_POINT_TAG "; those that are restored become points, because the graph now has points"

bool st_schema_has_points(const st_schema *schema);
sluice_status st_schema_allow_points(st_schema *schema, sluice_error *err); /* a private one; may change nothing */

/* All point rules that reach a type share one derived index: a sorted one on `_extra` (store/index/point_terms.h). */
bool st_index_is_of_points(const st_type_def *type, st_index_kind kind, uint32_t property);
const st_index_def *st_type_point_index(const st_type_def *type); /* NULL when absent */

/* ---- extra.c ---- */

/* The index of the property that holds the type's points, or -1. */
int st_points_property(const st_type_def *type);
typedef sluice_status st_point_fn(void *context, st_datum name, const st_point *point, sluice_error *err);
/* Calls `each` for the members of one of its cells that are points. */
sluice_status st_each_point(st_datum cell, st_point_fn *each, void *context, sluice_error *err);

#endif
