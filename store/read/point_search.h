/*
 * Finding the rows of a table that may have a point in a box, by its point index (store/schema/points.h).
 */
#ifndef STORE_READ_POINT_SEARCH_H
#define STORE_READ_POINT_SEARCH_H

#include "store/read/memos.h"
#include "store/value/geometry.h"

/* Appends, in order, a superset of the live rows whose property is a point in the box. The type has a point index. A fragment
 * that its index does not narrow (store/index/sorted.h) gives all its rows. */
sluice_status st_select_points(st_table_reader *reader, st_datum property, const st_box *box, st_effort *effort,
                               st_row_places *places, sluice_error *err);

#endif
