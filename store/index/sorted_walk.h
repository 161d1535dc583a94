/*
 * Walking the sorted indexes of several fragments in step, to find the value that lies a number of rows ahead.
 *
 * The walk samples each part at a fixed stride, and keeps the first samples of all parts. So its cost does not depend on
 * the distance. The result is an estimate: it counts deleted rows, ignores fragments without a usable file, and may be the
 * start of a long string.
 */
#ifndef STORE_INDEX_SORTED_WALK_H
#define STORE_INDEX_SORTED_WALK_H

#include "store/fragment/bounds.h"
#include "store/fragment/sorted_term.h"
#include "store/index/index.h"

#define ST_WALK_SAMPLES 16u

typedef struct st_walk_sample {
    size_t length;
    uint8_t term[ST_TERM_MAX];
} st_walk_sample;

typedef struct st_sorted_walk { /* it owns nothing */
    st_type type;
    bool descending, has_start;
    uint32_t wanted, count; /* samples */
    uint64_t stride;        /* rows */
    st_walk_sample start, samples[ST_WALK_SAMPLES];
    uint8_t order[ST_WALK_SAMPLES]; /* indexes of the samples, the earliest first */
} st_sorted_walk;

static inline bool st_is_countable(st_type type)
{
    return type == ST_INT32 || type == ST_INT64 || type == ST_UINT64 || type == ST_DATE || type == ST_TIMESTAMP;
}

/* `type` is not nested. The walk starts behind the value `after`, or at the first value if its bytes are NULL. rows > 0. */
void st_walk_begin(st_sorted_walk *walk, st_type type, bool descending, st_datum after, uint64_t rows);
/* Fails only without memory or if the volume does. */
sluice_status st_walk_fragment(st_sorted_walk *walk, const st_index *index, const st_fragment_info *fragment,
                               sluice_error *err);
/* Without an index: takes the values of a batch to be spread evenly between its bounds. Only for a countable type. */
void st_walk_batch(st_sorted_walk *walk, st_bounds bounds, uint64_t rows);
/* The value, in `room` or in the walk. Its bytes are NULL if fewer rows are left. */
st_datum st_walk_end(const st_sorted_walk *walk, uint8_t room[16]);

/* The rows of a fragment whose value, which is not a list, is neither null nor NaN. It is 0 without a usable file. */
sluice_status st_sorted_rows(const st_index *index, const st_fragment_info *fragment, uint64_t *ret_rows,
                             sluice_error *err);

#endif
