/*
 * Distances between points (point.h), and boxes around them. The earth is a sphere with Neo4j's radius, so that distances
 * agree with that database's. The points of one call have the same crs.
 */
#ifndef STORE_VALUE_GEOMETRY_H
#define STORE_VALUE_GEOMETRY_H

#include "store/value/point.h"

/* It includes its borders, which may be infinite. A geographic box whose low longitude exceeds its high one crosses the
 * date line. Any other box with a low coordinate above the high one is empty. */
typedef struct st_box {
    st_point low, high;
} st_box;

double st_point_distance(const st_point *a, const st_point *b); /* in metres, if they are geographic */
bool st_box_crosses_date_line(const st_box *box);
bool st_box_contains(const st_box *box, const st_point *point);
/* A box with every point whose computed distance from the centre is at most `radius`, which is 0 or more. */
st_box st_box_around(const st_point *centre, double radius);

#endif
