/*
 * Slices of a scan, for readers that share one table and keep the order of its rows.
 *
 * A slice is a range of places (fragment << 32 | position), and has the batches that begin in it. So slices that follow
 * each other give every row once, wherever they are cut.
 */
#ifndef STORE_READ_SCAN_SLICE_H
#define STORE_READ_SCAN_SLICE_H

#include "store/read/snapshot.h"

typedef struct st_slice {
    uint64_t first, end;
} st_slice;

/* The slice from `first` with about so many rows or plain bytes, whichever is less. It is empty at the end of the list. */
st_slice st_slice_from(const st_table_list *list, uint64_t first, uint64_t rows, uint64_t bytes);
/* Before the first batch of a scan without a filter. */
void st_scan_only_slice(st_scan *scan, st_slice slice);

#endif
