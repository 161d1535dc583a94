/*
 * A Parquet input, decoded by DuckDB and presented as Arrow: its row groups are batches that can only be read whole, so
 * each belongs to the chunk in which it starts, and workers read different groups at once.
 *
 * The file's own schema is read first and corrects DuckDB's (parquet_schema.h). DuckDB truncates INT96 to microseconds,
 * so such columns are read a second time, as nanoseconds; a value that would lose digits is CONSTRAINT_TYPE.
 *
 * The directories named COLUMN=VALUE directly above the file (Hive partitioning) are text columns, unless it has them.
 *
 * All Parquet inputs of a thread share one database, which starts no threads. Content that cannot be read is
 * INPUT_SYNTAX.
 */
#ifndef WORKER_INGEST_PARQUET_H
#define WORKER_INGEST_PARQUET_H

#include "store/arrow/input.h"
#include "worker/ingest/source.h"

typedef struct wk_parquet wk_parquet;
/* *ret_input has only leaves, batches, rows and pandas' metadata, and belongs to *ret_file, which is closed also on failure. */
sluice_status wk_parquet_open(const wk_source *source, wk_parquet **ret_file, st_arrow_input **ret_input,
                              sluice_error *err);
void wk_parquet_close(wk_parquet *file); /* NULL allowed */

typedef struct wk_parquet_rows wk_parquet_rows;
/* The next of the rows [first, end), at least one, with an array for every leaf; `wanted` marks those that are used.
 * *rows is NULL at first. */
sluice_status wk_parquet_read(const wk_parquet *file, const bool *wanted, wk_parquet_rows **rows, uint64_t first,
                              uint64_t end, const st_arrow_array **ret_arrays, uint64_t *ret_count, sluice_error *err);
void wk_parquet_rows_close(wk_parquet_rows *rows); /* NULL allowed */

#endif
