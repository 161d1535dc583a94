/*
 * The spatial functions. point.distance and point.withinBBox never fail: unless all their arguments are points with one crs,
 * they return null. A point index relies on that when it skips rows.
 */
#include "query/graph/graph.h"
#include "query/value/function_impl.h"
#include "query/value/point.h"
#include "store/value/geometry.h"

/* Other keys are ignored, so that any node with coordinates can be the argument. */
static const char *read_fields(qy_value map, st_point *ret_point)
{
    st_point_fields fields = {0};
    const char *problem = NULL;
    for (size_t i = 0; i < map.length && !problem; i++) {
        const qy_value key = map.entries[i].key, value = map.entries[i].value;
        const st_point_field field = st_point_find_field(key.text, key.length);
        if (field == ST_POINT_FIELDS)
            continue;
        if (fields.given[field])
            return "a component of a point is given twice";
        fields.given[field] = true;
        if (value.kind == QY_STRING)
            problem = st_point_set_field(&fields, field, value.text, value.length);
        else if (field != ST_POINT_CRS && qy_has_kind(value, QY_NUMBERS))
            fields.numbers[field] = qy_real(value);
        else
            problem = "the coordinates and the srid of a point must be numbers, and its crs a string";
    }
    return problem ? problem : st_point_from_fields(&fields, ret_point);
}

static sluice_status make_point(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    qy_value source = call->arguments[0];
    st_point point = {0};
    PF_TRY(qy_visit(cx->graph, source, cx->err));
    if (source.kind == QY_POINT) {
        *ret = source;
        return SLUICE_OK;
    }
    if (source.kind == QY_STRING)
        return qy_point_value(cx, st_point_parse_any(source.text, source.length, (st_point_fields){0}, &point), &point,
                              ret);
    if (source.kind != QY_MAP)
        PF_TRY(qy_graph_properties(cx->graph, qy_ref_of(source), QY_READ_VALUES, cx->arena, &source, cx->err));
    *ret = qy_null();
    for (size_t i = 0; i < source.length; i++)
        if (source.entries[i].value.kind == QY_NULL)
            return SLUICE_OK;
    return qy_point_value(cx, read_fields(source, &point), &point, ret);
}

static bool has_points_of_one_crs(const qy_call *call)
{
    for (size_t i = 0; i < call->count; i++)
        if (call->arguments[i].kind != QY_POINT ||
            qy_point_of(call->arguments[i])->crs != qy_point_of(call->arguments[0])->crs)
            return false;
    return true;
}

static sluice_status measure_distance(const qy_call *call, qy_value *ret)
{
    const qy_value *points = call->arguments;
    *ret = qy_null();
    if (has_points_of_one_crs(call))
        *ret = qy_float(st_point_distance(qy_point_of(points[0]), qy_point_of(points[1])));
    return SLUICE_OK;
}

static sluice_status is_within_box(const qy_call *call, qy_value *ret)
{
    const qy_value *points = call->arguments;
    *ret = qy_null();
    if (has_points_of_one_crs(call))
        *ret = qy_boolean(
            st_box_contains(&(st_box){*qy_point_of(points[1]), *qy_point_of(points[2])}, qy_point_of(points[0])));
    return SLUICE_OK;
}

/* clang-format off */
const qy_function qy_point_functions[] = {
    {"point", 1, 1, {T(MAP) | QY_ENTITIES | T(STRING) | T(POINT)}, T(POINT), make_point, 0, 0, {"input"},
     "Makes a point from `x`, `y` and `z`, from `longitude`, `latitude` and `height`, or from its text.",
     "point({longitude: 12.5, latitude: 55.7})"},
    {"point.distance", 2, 2, {QY_ANY, QY_ANY}, T(FLOAT), measure_distance, 0, 0, {"from", "to"},
     "Returns the distance between two points with the same crs, in metres if they are geographic.",
     "point.distance(point({x: 0, y: 0}), point({x: 3, y: 4}))"},
    {"point.withinBBox", 3, 3, {QY_ANY, QY_ANY, QY_ANY}, T(BOOLEAN), is_within_box, 0, 0,
     {"point", "lowerLeft", "upperRight"}, "Tests whether a point is in a box, or on its border.",
     "point.withinBBox(point({x: 1, y: 1}), point({x: 0, y: 0}), point({x: 2, y: 2}))"},
    {0},
};
/* clang-format on */
