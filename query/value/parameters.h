/*
 * The parameters of a statement, from and to one object of tagged JSON (convert.h).
 *
 * Whether $point is a tag there depends on the graph (store/schema/points.h), except in a member NAME:point. If such a member
 * holds a point at any depth and there is no member NAME, it gives the parameter NAME.
 */
#ifndef QUERY_VALUE_PARAMETERS_H
#define QUERY_VALUE_PARAMETERS_H

#include "query/value/value.h"

#define QY_POINT_SUFFIX ":point"

typedef struct qy_parameters {
    qy_value with_points, without_points; /* for a schema that has points, and for any other */
    qy_value ambiguous;                   /* the name of a parameter in which they differ, or null */
} qy_parameters;

/* The values are in cx->arena. They are maps only if the text is an object. */
sluice_status qy_read_parameters(qy_context *cx, const char *text, size_t length, qy_parameters *ret);
/* Appends JSON that gives these parameters in any graph. */
sluice_status qy_write_parameters(qy_context *cx, qy_value parameters, pf_buffer *json);
/* Is the text tagged JSON with a point at any depth? Fails only at a resource limit. */
sluice_status qy_json_contains_point(const char *text, bool *ret_found, sluice_error *err);

#endif
