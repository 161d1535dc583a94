/*
 * Selections: the live rows of one fragment that pass a filter.
 *
 * Runs (keys, unique tuples, endpoints) and sorted indexes only name candidates, which the filter then checks. They are
 * derived data: without a usable one, the filter checks every row of the batches that it cannot skip (skipping.h).
 */
#ifndef STORE_READ_SELECTION_H
#define STORE_READ_SELECTION_H

#include "store/index/index.h"
#include "store/read/filter.h"
#include "store/read/watch.h"

typedef struct st_access {                                       /* how the rows of a filter are found at best */
    enum { ST_BY_SCAN, ST_BY_RANGE, ST_BY_VALUE, ST_BY_RUN } by; /* a range and a value are in a sorted index */
    st_run_use use;                                              /* ST_BY_RUN: one of the runs */
    uint32_t unique;
    const st_index_def *index; /* ST_BY_RANGE, ST_BY_VALUE: one of the indexes */
} st_access;
st_access st_filter_access(const st_filter *filter, const st_type_def *type);
/* The run to probe if `is_fixed` tells which columns of the layout have given values; ST_BY_SCAN if there is none. */
typedef bool st_fixed_fn(const void *context, uint32_t column);
st_access st_choose_run(const st_type_def *type, st_fixed_fn *is_fixed, const void *context);

st_index st_reader_index(const st_table_reader *reader, const st_index_def *def); /* one of its type */

/* Sets bit (position % 64) of bits[position / 64] for each live row of fragment i of the reader's list that passes the
 * filter (NULL: each live row), and clears all others. `bits` has (rows + 63) / 64 words. *ret_count: the bits set. */
sluice_status st_select_bitmap(st_table_reader *reader, const st_filter *filter, uint32_t i, uint64_t *bits,
                               uint64_t *ret_count, sluice_error *err);

/* A narrowed scan may read for long between two batches. It reports the rows that it skips to `watch`. */
void st_scan_watch(st_scan *scan, st_watch watch);
/* Before the first batch: its batches have no row ids, which saves a column of compacted fragments. */
void st_scan_skip_row_ids(st_scan *scan);

/* ---- batch by batch ---- */

typedef struct st_selector st_selector;
typedef struct st_picks { /* rows of a batch, ascending */
    const uint32_t *rows;
    uint64_t count;
} st_picks;

/* The reader and the filter must outlive it. */
sluice_status st_selector_open(st_table_reader *reader, const st_filter *filter, st_selector **ret_selector,
                               sluice_error *err);
void st_selector_close(st_selector *selector); /* NULL allowed */
/* Turns to fragment i of the reader's list. *ret_any false: none of its rows passes. */
sluice_status st_selector_seek(st_selector *selector, uint32_t i, bool *ret_any, sluice_error *err);
/* After a seek: the positions of all rows that may pass, ascending. NULL unless they are known and at most ST_FEW_ROWS. */
const uint64_t *st_selector_few_rows(const st_selector *selector, size_t *ret_count);
/* The rows that pass in the batch of that fragment that starts at position `first`; valid until the next call. It changes
 * nothing in the reader, so it may run on another thread. */
sluice_status st_selector_pick(st_selector *selector, st_fragment *fragment, uint32_t batch, uint64_t first,
                               st_picks *ret_picks, sluice_error *err);

typedef struct st_effort {
    st_watch watch;
    uint64_t examined; /* rows */
    size_t *unpacked;  /* gets the bytes that the reader has decompressed, before each step of the watch; may be NULL */
} st_effort;
/* The same two in the reader's own fragments. The second gives the next batch in which rows pass, and its first position;
 * no rows at the end of the fragment, or before one is entered. */
sluice_status st_selector_enter(st_selector *selector, uint32_t i, sluice_error *err);
sluice_status st_selector_next(st_selector *selector, st_effort *effort, uint64_t *ret_first, st_picks *ret_picks,
                               sluice_error *err);

/* Appends those rows of a column whose type is the builder's, or widens to it. */
sluice_status st_append_picks(st_column_builder *builder, const st_column *from, st_picks picks, sluice_error *err);

#endif
