/*
 * A Parquet input, decoded by DuckDB and presented as Arrow. Its row groups are batches that belong whole to the chunk in
 * which they start; a group of more than two chunks is several batches, as far as its pages allow.
 *
 * The file's own schema is read first and corrects DuckDB's (parquet_schema.h). DuckDB truncates INT96 to microseconds,
 * so such columns are read a second time, as nanoseconds; a value that would lose digits is CONSTRAINT_TYPE.
 *
 * The directories named COLUMN=VALUE directly above the file (Hive partitioning) are text columns, unless it has them.
 *
 * The checksums of a row group's pages are verified by the reader that gets its first row.
 *
 * All Parquet inputs of a thread share one database, which starts no threads. Content that cannot be read is
 * INPUT_SYNTAX.
 */
#ifndef WORKER_INGEST_PARQUET_H
#define WORKER_INGEST_PARQUET_H

#include "store/arrow/input.h"
#include "worker/ingest/source.h"

#define WK_PARQUET_FILES 128u /* that one query reads, at most */

typedef struct wk_parquet wk_parquet;
/* *ret_input has only leaves, batches, rows and pandas' metadata, and belongs to *ret_file, which is closed also on failure.
 * The source must outlive the file. */
sluice_status wk_parquet_open(const wk_source *source, wk_parquet **ret_file, st_arrow_input **ret_input,
                              sluice_error *err);
void wk_parquet_close(wk_parquet *file); /* NULL allowed */

typedef struct wk_parquet_reader {
    wk_parquet *files[WK_PARQUET_FILES]; /* the one to read, then those that will probably be read next */
    uint32_t file_count;
    const bool *wanted;           /* per leaf: it is used */
    uint64_t first, end;          /* the rows to read */
    struct wk_parquet_scan *scan; /* NULL at first */
    uint64_t verified;            /* 0 at first; the row groups that begin before this row need no check */
} wk_parquet_reader;

/* An array for every leaf, with *ret_count rows, among them `row`, which only ascends. *ret_first is the number of their
 * first row, modulo 2^64, since they may start in an earlier file. On failure it is the first row that cannot be read,
 * which may be below `row`. */
sluice_status wk_parquet_read(wk_parquet_reader *reader, uint64_t row, const st_arrow_array **ret_arrays,
                              uint64_t *ret_first, uint64_t *ret_count, sluice_error *err);
/* If its query has more rows, the thread keeps that for the next reader, until wk_parquet_drop_scan or wk_parquet_close. */
void wk_parquet_reader_close(wk_parquet_reader *reader);
void wk_parquet_drop_scan(void);

#endif
