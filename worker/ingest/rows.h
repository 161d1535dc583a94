/*
 * Converts input records to values in a type's columns, and checks every rule that involves only one record.
 *
 * A record is added completely or not at all. If a value is bad, the record's appended values are removed, and the
 * fault of its lowest column is reported. Too few or too many values are a fault of the entire record.
 */
#ifndef WORKER_INGEST_ROWS_H
#define WORKER_INGEST_ROWS_H

#include "worker/ingest/check.h"
#include "worker/ingest/format.h"

/* `input` and `columns` must outlive it. */
sluice_status wk_rows_make(const wk_input *input, const wk_columns *columns, wk_rows **ret_rows, sluice_error *err);
/* Before the first record: makes the rows fit for another input of the same type, which has names where the first has. */
sluice_status wk_rows_admit(wk_rows *rows, const wk_columns *columns, sluice_error *err);
/* The next records come from this input, which is the first or was admitted. */
void wk_rows_read(wk_rows *rows, const wk_input *input, const wk_columns *columns);
void wk_rows_free(wk_rows *rows); /* NULL allowed */
/* Appends a record, or sets *ret_fault (column, code, text; its place is the caller's). */
sluice_status wk_rows_add(wk_rows *rows, wk_record *record, wk_fault *ret_fault, sluice_error *err);
/* Of partial columns, after wk_rows_add has taken `record`: appends as many of the next records as need no check, at most
 * `most`. It stops once wk_rows_bytes reaches `bytes`. The rows are those that wk_rows_add would make. */
sluice_status wk_rows_add_alike(wk_rows *rows, wk_record *record, uint64_t most, uint64_t bytes, uint64_t *ret_count,
                                sluice_error *err);
uint64_t wk_rows_length(const wk_rows *rows);
/* Bytes of input behind the rows that it holds, and what they take beside: what batches are measured by. So a batch
 * needs no more memory than that, also when short records make wide rows, and does not depend on pieces. */
uint64_t wk_rows_bytes(const wk_rows *rows);
/* The columns, in the type's layout; valid until the next add, reset or free. */
const st_column *wk_rows_columns(wk_rows *rows, uint32_t *ret_count);
const st_column_spec *wk_rows_specs(const wk_rows *rows, uint32_t *ret_count);
/* Load-local names: those of the rows; those of an end, in whose place the ids that they stand for are then put. */
void wk_rows_names(const wk_rows *rows, wk_naming which, st_column *ret_texts);
sluice_status wk_rows_resolve(wk_rows *rows, wk_naming which, const uint64_t *ids, sluice_error *err);
/* Of partial columns: the bits of each row, wk_rows_absent_stride bytes, of the columns that no value came for. */
const uint8_t *wk_rows_absent(const wk_rows *rows);
static inline size_t wk_rows_absent_stride(uint32_t columns)
{
    return (columns + 7) / 8;
}
void wk_rows_reset(wk_rows *rows);

#endif
