/*
 * Sorted indexes: the rows of a fragment that may have a value in given ranges. Of a list, each item counts as a value.
 */
#ifndef STORE_INDEX_SORTED_H
#define STORE_INDEX_SORTED_H

#include "store/index/index.h"

/* Bounds have the property's type, or that of its items, and are ordered as by st_datum_compare. Nulls and NaN are in no
 * range. `=` and `contains` are a range with equal bounds, and `in` is several. */
typedef struct st_sorted_range {
    st_datum low, high;       /* bytes NULL: no bound */
    bool low_open, high_open; /* the bound itself is excluded */
    bool prefix;              /* instead: the strings or bytes that start with `low` */
} st_sorted_range;

typedef struct st_candidates { /* a zeroed one is empty; it may be reused, and its owner frees `items` */
    uint64_t *items;           /* positions, ascending and distinct */
    size_t count, capacity;
    bool narrowed; /* false: every row is a candidate, and `items` is empty */
} st_candidates;

/* Finds a superset of the rows with a value in any of the ranges: the caller skips deleted rows and checks the others.
 * The result is not narrowed if the file is missing or damaged, or if over an eighth of the rows match. Fails only
 * without memory or if the volume does. */
sluice_status st_sorted_candidates(const st_index *index, const st_fragment_info *fragment,
                                   const st_sorted_range *ranges, size_t count, st_candidates *candidates,
                                   sluice_error *err);

#endif
