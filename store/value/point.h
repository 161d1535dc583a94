/*
 * Points in a plane, in space or on the earth, and their text.
 *
 * Invariant: a point is normal. Its coordinates are finite and never -0, a longitude is in [-180, 180], a latitude is in
 * [-90, 90], and the third coordinate of a point in two dimensions is 0. So equal points have equal text.
 *
 * That text is extended well-known text (EWKT): SRID=4326;POINT(12.5 55.7), or SRID=9157;POINT Z (1 2 3).
 * Functions that return a `const char *` return NULL, or a static sentence that says what is wrong.
 */
#ifndef STORE_VALUE_POINT_H
#define STORE_VALUE_POINT_H

#include "store/format/tree.h"

#define ST_POINT_TAG      "$point"
#define ST_POINT_PREFIX   "SRID="
#define ST_POINT_TEXT_MAX 128

typedef struct st_crs { /* a coordinate reference system; all are static */
    const char *name;
    uint16_t srid;
    uint8_t dimensions;
    bool geographic; /* the coordinates are longitude and latitude in degrees, and height in metres */
} st_crs;

typedef struct st_point {
    const st_crs *crs;
    double coordinates[3];
} st_point;

/* A longitude wraps around. */
const char *st_point_make(int64_t srid, const double *coordinates, size_t count, st_point *ret_point);

size_t st_point_format(const st_point *point, char text[ST_POINT_TEXT_MAX]); /* unterminated; returns the length */
const char *st_point_parse(const char *text, size_t length, st_point *ret_point);
/* Appends {"$point":"..."}. */
sluice_status st_point_write_tagged(const st_point *point, pf_buffer *json, sluice_error *err);
/* False unless the node is that tag with a valid point. Any other object is a map. */
bool st_point_from_node(const st_node *node, st_point *ret_point);
bool st_node_holds_point(const st_node *node); /* is it a point, or a list with one? */

/* ---- points from named fields, as in point({latitude: 55.7, longitude: 12.5}) ---- */

typedef enum st_point_field {
    ST_POINT_X,
    ST_POINT_Y,
    ST_POINT_Z,
    ST_POINT_LONGITUDE,
    ST_POINT_LATITUDE,
    ST_POINT_HEIGHT,
    ST_POINT_SRID,
    ST_POINT_CRS,
    ST_POINT_FIELDS
} st_point_field;

typedef struct st_point_fields { /* zeroed: none is given */
    bool given[ST_POINT_FIELDS];
    double numbers[ST_POINT_FIELDS]; /* for the crs, its SRID */
} st_point_fields;

st_point_field st_point_find_field(const char *name, size_t length); /* in any case; ST_POINT_FIELDS if unknown */
/* Sets a field from the text of a number, or the crs from its name. */
const char *st_point_set_field(st_point_fields *fields, st_point_field field, const char *text, size_t length);
/* Sets the fields of a text such as x: 1, y: 2, crs: 'cartesian'. */
const char *st_point_parse_fields(const char *text, size_t length, st_point_fields *fields);
const char *st_point_from_fields(const st_point_fields *fields, st_point *ret_point);
/* Reads EWKT, {fields} or point({fields}). The last two add their fields to `defaults`. */
const char *st_point_parse_any(const char *text, size_t length, st_point_fields defaults, st_point *ret_point);

#endif
