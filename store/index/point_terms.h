/*
 * The terms of points in a sorted index (docs/internals/format.md, "Sorted part").
 *
 * A term names the property and the crs, and then gives the point's position on a Z-order curve through a fixed grid over the
 * first two coordinates. Each aligned square of that grid is one range of terms, so a few ranges cover any box.
 */
#ifndef STORE_INDEX_POINT_TERMS_H
#define STORE_INDEX_POINT_TERMS_H

#include "store/index/sorted.h"
#include "store/value/geometry.h"

#define ST_POINT_TERM_BYTES 22u
#define ST_POINT_RANGES_MAX 16u

typedef struct st_point_cover { /* `ranges` point into `terms`, so it must not be copied */
    st_sorted_range ranges[ST_POINT_RANGES_MAX];
    size_t count;
    uint8_t terms[ST_POINT_RANGES_MAX][2][ST_POINT_TERM_BYTES];
} st_point_cover;

void st_point_term(st_datum property, const st_point *point, uint8_t ret_term[ST_POINT_TERM_BYTES]);
/* Finds ranges with the terms of all points in the box, and of some around it. */
void st_point_cover_box(st_datum property, const st_box *box, st_point_cover *ret_cover);

#endif
