/* See geometry.h. */
#include "store/value/geometry.h"
#include "platform/check.h"
#include <math.h>

#define EARTH_RADIUS 6378140.0
#define DEGREE       0.017453292519943295 /* in radians */
#define MARGIN       1e-6                 /* relative; far above the rounding errors of a distance */

enum { LONGITUDE, LATITUDE, HEIGHT };

static double square(double value)
{
    return value * value;
}

/* By the haversine formula, in radians. */
static double central_angle(const double *a, const double *b)
{
    const double from = a[LATITUDE] * DEGREE, to = b[LATITUDE] * DEGREE;
    const double start = a[LONGITUDE] * DEGREE, end = b[LONGITUDE] * DEGREE;
    const double haversine =
        fmin(square(sin((to - from) / 2)) + cos(from) * cos(to) * square(sin((end - start) / 2)), 1);
    return 2 * atan2(sqrt(haversine), sqrt(1 - haversine));
}

double st_point_distance(const st_point *a, const st_point *b)
{
    const double *from = a->coordinates, *to = b->coordinates;
    PF_ASSERT(a->crs == b->crs);
    if (!a->crs->geographic)
        return sqrt(square(from[0] - to[0]) + square(from[1] - to[1]) + square(from[2] - to[2]));
    const double arc = (EARTH_RADIUS + (from[HEIGHT] + to[HEIGHT]) / 2) * central_angle(from, to);
    return a->crs->dimensions == 2 ? arc : sqrt(square(arc) + square(from[HEIGHT] - to[HEIGHT]));
}

bool st_box_crosses_date_line(const st_box *box)
{
    return box->low.crs->geographic && box->low.coordinates[LONGITUDE] > box->high.coordinates[LONGITUDE];
}

bool st_box_contains(const st_box *box, const st_point *point)
{
    PF_ASSERT(box->low.crs == point->crs && box->high.crs == point->crs);
    for (unsigned i = 0; i < point->crs->dimensions; i++) {
        const bool below = point->coordinates[i] < box->low.coordinates[i];
        const bool above = point->coordinates[i] > box->high.coordinates[i];
        if (i == LONGITUDE && st_box_crosses_date_line(box) ? below && above : below || above)
            return false;
    }
    return true;
}

static double add_margin(double length)
{
    return length * (1 + MARGIN) + square(MARGIN);
}

/* Sets the longitudes and latitudes of the box around a circle whose radius is `angle`, in radians. */
static void bound_circle(const double *centre, double angle, double *low, double *high)
{
    low[LATITUDE] = fmax(centre[LATITUDE] - angle / DEGREE, -90);
    high[LATITUDE] = fmin(centre[LATITUDE] + angle / DEGREE, 90);
    if (low[LATITUDE] == -90 || high[LATITUDE] == 90) { /* it includes a pole */
        low[LONGITUDE] = -180;
        high[LONGITUDE] = 180;
        return;
    }
    const double reach = asin(fmin(sin(angle) / cos(centre[LATITUDE] * DEGREE), 1)) / DEGREE;
    const double west = centre[LONGITUDE] - reach, east = centre[LONGITUDE] + reach;
    low[LONGITUDE] = west <= -180 ? west + 360 : west;
    high[LONGITUDE] = east >= 180 ? east - 360 : east;
}

st_box st_box_around(const st_point *centre, double radius)
{
    st_box box = {*centre, *centre};
    PF_ASSERT(radius >= 0);
    for (unsigned i = 0; i < centre->crs->dimensions; i++) {
        box.low.coordinates[i] -= add_margin(radius);
        box.high.coordinates[i] += add_margin(radius);
    }
    if (!centre->crs->geographic)
        return box;
    /* An arc is measured at the mean height of its ends, so the lowest points reach farthest. */
    const double sphere = EARTH_RADIUS + (centre->coordinates[HEIGHT] + box.low.coordinates[HEIGHT]) / 2;
    bound_circle(centre->coordinates, sphere > 1 && radius < 4 * sphere ? add_margin(radius / sphere) : 180 * DEGREE,
                 box.low.coordinates, box.high.coordinates);
    return box;
}
