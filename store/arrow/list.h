/*
 * Lists and vectors, packed: each value is one byte string, so the engine copies, sizes and compares it like bytes.
 *
 *   list     per item, its length + 1 as LEB128 (0 for null), then its bytes as a column holds them
 *   vector   the items' bytes alone
 *
 * Equal items give equal bytes. This is a stored format. Arrow's nested layouts exist only in input and output.
 */
#ifndef STORE_ARROW_LIST_H
#define STORE_ARROW_LIST_H

#include "store/arrow/column.h"

#define ST_LIST_ITEMS_MAX 1000000u

/* CONSTRAINT_TYPE unless a value of the type may have so many items. */
sluice_status st_items_check_count(st_type type, uint64_t count, sluice_error *err);
/* Appends an item to a packed value. CONSTRAINT_TYPE for a null in a vector. */
sluice_status st_items_put(st_type type, st_datum item, pf_buffer *packed, sluice_error *err);
/* Takes the first item off *rest. False at the end, and at malformed bytes, which st_items_end reports as CORRUPT. */
bool st_items_next(st_type type, st_datum *rest, st_datum *ret_item);
sluice_status st_items_end(st_datum rest, sluice_error *err);

/* The child field of a list or vector in Arrow; nothing in it is to be freed. */
st_column_spec st_items_spec(st_type type);
/* A column in Arrow's layout: length + 1 int32 offsets, and all items (zeros for a null vector). The caller frees both
 * builders, also after a failure. */
sluice_status st_items_unpack(const st_column *column, st_column_builder **ret_offsets, st_column_builder **ret_items,
                              sluice_error *err);
/* How many rows of these columns to unpack at a time, a multiple of 8: even a null vector takes its full size. */
uint64_t st_items_batch_rows(const st_column_spec *specs, uint32_t count);

#endif
