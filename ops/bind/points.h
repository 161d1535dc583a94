/*
 * Points in the inputs of a load: columns with neo4j-admin's heading NAME:point, and tagged values.
 *
 * No column holds a point, so each is read as tagged JSON that must spill (store/schema/points.h).
 */
#ifndef OPS_BIND_POINTS_H
#define OPS_BIND_POINTS_H

#include "ops/bind/binder.h"

static inline bool bind_has_point_heading(const bind_field *field)
{
    return field->parts.typed && imp_has_word(&field->parts, "point");
}

/* Does that heading mean points in the current input? Under a type's name, an import keeps the text of such a column. */
bool bind_takes_points(const bind_state *binder);
/* Checks the heading, and that its property can hold points. */
sluice_status bind_open_points(const bind_state *binder, bind_field *field, sluice_error *err);
/* Sets the value of such a field from its cell, or refuses the row. */
sluice_status bind_read_points(bind_state *binder, uint32_t column, sluice_error *err);
/* Sets *found if the value, which is tagged JSON, is a point or a list with one. */
sluice_status bind_detect_point(const bind_value *value, bool *found, sluice_error *err);

#endif
