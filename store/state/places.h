/*
 * Lists of edit places (st_edit_place), in which one place may stand for a range of row records. A list only grows at
 * its end, by another place or by extending its last range, until a fold drops a prefix.
 */
#ifndef STORE_STATE_PLACES_H
#define STORE_STATE_PLACES_H

#include "store/state/commit_edit.h"

#define ST_RANGE_GAP 8u    /* generations without an edit of the table that a range may cross */
#define ST_RANGE_MAX 4096u /* generations in a range */

bool st_edit_places_equal(const st_edit_place *a, const st_edit_place *b, uint32_t count);
/* Extends `last` by `next` if both are ranges and close enough. */
bool st_place_extend(st_edit_place *last, const st_edit_place *next);
/* Are the edits of `prefix` the first ones of `places`? */
bool st_places_start_with(const st_edit_place *places, uint32_t count, const st_edit_place *prefix,
                          uint32_t prefix_count);
/* Removes such a prefix in place. Returns the new count. */
uint32_t st_places_drop(st_edit_place *places, uint32_t count, const st_edit_place *prefix, uint32_t prefix_count);
uint64_t st_places_edits(const st_edit_place *places, uint32_t count);

/* Calls `each` with the place of every single edit of the table, in order, after reading the records of ranges.
 * `each` may use the reader. */
typedef sluice_status st_edit_place_fn(void *context, const st_edit_place *place, sluice_error *err);
sluice_status st_places_each(st_edit_reader *reader, uint64_t table, const st_edit_place *places, uint32_t count,
                             st_edit_place_fn *each, void *context, sluice_error *err);
/* The same with each edit, which is borrowed and may be changed. `number` counts them from 0. */
typedef sluice_status st_bound_edit_fn(void *context, st_bound_edit *bound, uint32_t number, sluice_error *err);
sluice_status st_edits_each(st_edit_reader *reader, uint64_t table, const st_edit_place *places, uint32_t count,
                            st_bound_edit_fn *each, void *context, sluice_error *err);

#endif
