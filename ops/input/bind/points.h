/*
 * Points in the inputs of a load: columns with neo4j-admin's heading NAME:point, and tagged values.
 *
 * No column holds a point, so each is read as tagged JSON that must spill (store/schema/points.h).
 */
#ifndef OPS_INPUT_BIND_POINTS_H
#define OPS_INPUT_BIND_POINTS_H

#include "ops/input/bind/binder.h"

static inline bool bind_has_point_heading(const bind_field *field)
{
    return field->parts.typed && imp_has_word(&field->parts, "point");
}

/* Does that heading mean points in the current input? If not, an import keeps the text of the column. */
bool bind_takes_points(const bind_state *binder, const bind_field *field);
/* Is $point a tag in the current input? */
bool bind_reads_point_tags(const bind_state *binder);
/* Is the tag of a point an ordinary map in this field? A type's json column must load what its scan has written. */
bool bind_keeps_point_maps(const bind_state *binder, const bind_input *input, const bind_field *field);
/* Has the survey seen such a map? */
bool bind_has_point_maps(const bind_state *binder, const bind_input *input, const bind_field *field);
/* Checks the heading, and that its property can hold points. */
sluice_status bind_open_points(const bind_state *binder, bind_field *field, sluice_error *err);
/* Sets the value of such a field from its cell, or refuses the row. */
sluice_status bind_read_points(bind_state *binder, uint32_t column, sluice_error *err);
/* Sets *found if the field's value, which is tagged JSON, is a point or a list with one. */
sluice_status bind_detect_point(const bind_state *binder, const bind_field *field, bool *found, sluice_error *err);
/* Warns if the current value, which is a string or JSON, was probably meant as a point but is none. */
sluice_status bind_check_near_point(bind_state *binder, uint32_t column, sluice_error *err);
void bind_warn_of_point_text(bind_state *binder, bind_field *field);

#endif
