/*
 * Points as values. A value of the kind QY_POINT refers to an st_point (store/value/point.h) that it does not own.
 */
#ifndef QUERY_VALUE_POINT_H
#define QUERY_VALUE_POINT_H

#include "query/value/value.h"
#include "store/value/point.h"

static inline const st_point *qy_point_of(qy_value value)
{
    return value.boxed;
}

/* Copies the point into cx->arena. If `problem` is not NULL, fails with that as an ArgumentError instead. */
sluice_status qy_point_value(qy_context *cx, const char *problem, const st_point *point, qy_value *ret);
int qy_point_order(qy_value a, qy_value b); /* by SRID, and then by each coordinate */
uint64_t qy_point_hash(qy_value value);
/* point.name; ArgumentError if this point has no such component. */
sluice_status qy_point_component(qy_context *cx, qy_value value, qy_value name, qy_value *ret);
/* Writes point({x: 1.0, y: 2.0, crs: 'cartesian'}) into QY_SCALAR_TEXT bytes, and returns the length. */
size_t qy_point_format(qy_value value, char *text);

#endif
