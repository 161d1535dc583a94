/*
 * An array with an item for each row of a stored fragment. The writer of that fragment may have had far more memory than
 * this process, so a large array is a mapped temporary file, where one can be made.
 */
#ifndef WORKER_LOAD_ROW_ARRAY_H
#define WORKER_LOAD_ROW_ARRAY_H

#include "platform/fail.h"
#include "platform/ledger.h"

/* The items are zeroed. */
sluice_status wk_row_array_new(uint64_t rows, size_t item_bytes, pf_extent *ret_array, sluice_error *err);
void wk_row_array_free(pf_extent *array); /* safe on a zeroed one */

#endif
