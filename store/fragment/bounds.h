/*
 * Bounds: the least and the greatest value of a column in one batch, by which filters skip batches.
 *
 * A value's "rank" is the first 16 bytes of its term (sorted_term.h), padded with zeros, as a big-endian number. So a < b
 * implies rank(a) <= rank(b), and the rank of each value that is neither null nor NaN lies within its batch's bounds.
 *
 * Bounds are derived from the rows and optional: without them a batch is read. They are in the fragment's footer, so they
 * cost no file, sync or request, the footer's digest covers them, and they are erased with their rows.
 */
#ifndef STORE_FRAGMENT_BOUNDS_H
#define STORE_FRAGMENT_BOUNDS_H

#include "store/fragment/fragment.h"

#define ST_BOUNDS_KEY  "sluice.bounds/1"
#define ST_BOUNDS_ROWS 1024u /* a smaller fragment has none */
#define ST_RANK_MAX    (~(st_rank)0)

typedef unsigned __int128 st_rank;
typedef struct st_bounds { /* 0 and ST_RANK_MAX: unknown. least > greatest: there is no value */
    st_rank least, greatest;
} st_bounds;

/* Of a value that is not null, of a type that is not nested; 0 for NaN. */
st_rank st_rank_of(st_type type, st_datum value);
/* Appends the text of the bounds of a column's first rows. `column` NULL: unknown ones. */
sluice_status st_bounds_append(const st_column *column, uint64_t rows, pf_buffer *text, sluice_error *err);
sluice_status st_bounds_format(st_bounds bounds, pf_buffer *text, sluice_error *err); /* appends given ones */
/* False unless the text has exactly `count` of them. */
bool st_bounds_parse(const char *text, size_t length, st_bounds *ret_bounds, size_t count);
/* Are all values of the column within them? */
bool st_bounds_hold(st_bounds bounds, const st_column *column);

/* ---- fragment_read.c ---- */

st_bounds st_fragment_bounds(const st_fragment *fragment, uint32_t batch, uint32_t column);

#endif
