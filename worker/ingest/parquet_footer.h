/*
 * The footer of a Parquet file, as far as a load needs it to plan: row groups, key-value metadata, and the bytes of the
 * schema. It is read here because asking DuckDB takes longer than loading a small file. Nothing in it is trusted.
 */
#ifndef WORKER_INGEST_PARQUET_FOOTER_H
#define WORKER_INGEST_PARQUET_FOOTER_H

#include "platform/array.h"
#include "worker/ingest/source.h"

typedef struct wk_parquet_text {
    const uint8_t *bytes;
    size_t length;
} wk_parquet_text;

typedef struct wk_parquet_pair {
    wk_parquet_text key, value;
} wk_parquet_pair;

typedef struct wk_parquet_chunk { /* the pages of one column in one row group */
    int64_t offset, bytes;
} wk_parquet_chunk;

typedef struct wk_parquet_group {
    int64_t rows;
    size_t first_chunk, end_chunk;
    int64_t column_bytes,
        first_page; /* of its largest column: the stored size, and the offset of the first data page */
} wk_parquet_group;

typedef struct wk_parquet_footer {
    uint8_t *bytes;         /* owns all texts */
    wk_parquet_text schema; /* encoded; equal bytes mean equal columns */
    int64_t rows;           /* as stated for the whole file; -1: not stated */
    PF_ARRAY(wk_parquet_pair) pairs;
    PF_ARRAY(wk_parquet_group) groups;
    PF_ARRAY(wk_parquet_chunk) chunks; /* of all groups */
} wk_parquet_footer;

/* INPUT_SYNTAX if it is malformed. Free the footer also on failure. */
sluice_status wk_parquet_footer_read(const wk_source *source, wk_parquet_footer *ret_footer, sluice_error *err);
void wk_parquet_footer_free(wk_parquet_footer *footer);
/* Estimates from the first one how many pages the group's largest column has; 1 if its header is malformed. */
sluice_status wk_parquet_count_pages(const wk_source *source, const wk_parquet_group *group, uint64_t *ret_pages,
                                     sluice_error *err);
/* Verifies the checksums of a row group's pages, which DuckDB ignores: INPUT_SYNTAX if one differs. A writer gives them to all pages
 * or to none, so it stops at the first without one. A malformed header of a page is left to DuckDB. */
sluice_status wk_parquet_verify_pages(const wk_source *source, const wk_parquet_chunk *chunks, size_t count,
                                      sluice_error *err);

#endif
