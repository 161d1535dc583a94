/*
 * An external sort of rows, by key columns and then by row id. Keys order as st_value_compare has it.
 *
 * It takes a part of the process's memory bound (platform/process/memory.h) and spills the rest to an unnamed temporary file.
 * One thread at a time. After an error it can only be closed.
 */
#ifndef STORE_READ_ROW_SORT_H
#define STORE_READ_ROW_SORT_H

#include "platform/files/user_file.h"
#include "store/arrow/column.h"

typedef struct st_row_sort st_row_sort;

/* Only the first `limit` rows are kept. NULL: out of memory. */
st_row_sort *st_row_sort_new(uint64_t limit);
void st_row_sort_close(st_row_sort *sort); /* NULL allowed */
/* Copies one row. Both lists end with NULL, and have the same types in every call. Keys are never null. */
sluice_status st_row_sort_add(st_row_sort *sort, const st_column *const *key, const st_column *const *values,
                              uint64_t row, uint64_t row_id, sluice_error *err);
/* Several processes can share a sort. Each spills to an empty `file`, which stays its caller's, from before its first
 * row, and ends with st_row_sort_flush. One of them then adopts the `bytes` of every file, and reads the result. */
void st_row_sort_spill_to(st_row_sort *sort, pf_scratch *file);
sluice_status st_row_sort_flush(st_row_sort *sort, sluice_error *err);
sluice_status st_row_sort_adopt(st_row_sort *sort, pf_scratch *file, uint64_t bytes, sluice_error *err);
/* Appends the values of the next row to `builders`, which end with NULL. No row can be added after the first call. */
sluice_status st_row_sort_next(st_row_sort *sort, st_column_builder *const *builders, uint64_t *ret_row_id,
                               bool *ret_found, sluice_error *err);

#endif
