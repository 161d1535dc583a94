/* See point.h. */
#include "query/value/point.h"
#include "query/value/convert.h"
#include <stdio.h>
#include <xxhash.h>

sluice_status qy_point_value(qy_context *cx, const char *problem, const st_point *point, qy_value *ret)
{
    if (problem)
        return qy_fail(cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "%s", problem);
    *ret = (qy_value){.kind = QY_POINT, .boxed = pf_arena_copy(cx->arena, point, sizeof *point)};
    return ret->boxed ? SLUICE_OK : pf_fail_memory(cx->err);
}

int qy_point_order(qy_value a, qy_value b)
{
    const st_point *left = qy_point_of(a), *right = qy_point_of(b);
    int order = left->crs->srid - right->crs->srid;
    for (unsigned i = 0; i < left->crs->dimensions && !order; i++)
        order = (left->coordinates[i] > right->coordinates[i]) - (left->coordinates[i] < right->coordinates[i]);
    return order;
}

uint64_t qy_point_hash(qy_value value)
{
    const st_point *point = qy_point_of(value);
    return XXH3_64bits(point->coordinates, sizeof point->coordinates) + point->crs->srid;
}

sluice_status qy_point_component(qy_context *cx, qy_value value, qy_value name, qy_value *ret)
{
    const st_point *point = qy_point_of(value);
    const st_point_field field = st_point_find_field(name.text, name.length);
    const unsigned axis = point->crs->geographic && field >= ST_POINT_LONGITUDE ? field - ST_POINT_LONGITUDE : field;
    if (field == ST_POINT_SRID)
        *ret = qy_integer(point->crs->srid);
    else if (field == ST_POINT_CRS)
        *ret = qy_cstring(point->crs->name);
    else if (axis < point->crs->dimensions)
        *ret = qy_float(point->coordinates[axis]);
    else
        return qy_fail(cx->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "a %s point has no component %.*s",
                       point->crs->name, name.length < 80 ? (int)name.length : 80, name.text);
    return SLUICE_OK;
}

size_t qy_point_format(qy_value value, char *text)
{
    const st_point *point = qy_point_of(value);
    char number[QY_SCALAR_TEXT];
    size_t length = (size_t)snprintf(text, QY_SCALAR_TEXT, "point({");
    for (int i = 0; i < point->crs->dimensions; i++) {
        const size_t digits = qy_format_scalar(qy_float(point->coordinates[i]), number);
        length += (size_t)snprintf(text + length, QY_SCALAR_TEXT - length, "%c: %.*s, ", 'x' + i, (int)digits, number);
    }
    return length + (size_t)snprintf(text + length, QY_SCALAR_TEXT - length, "crs: '%s'})", point->crs->name);
}
