/*
 * An Arrow or Parquet input of a load. Each process opens it once. This file also assigns its rows to chunks.
 *
 * A batch's rows are spread evenly over the chunks that its bytes span: row i of n lies at the fraction i/n of those
 * bytes. But if a compressed batch spans at most two chunks, all its rows lie at its start, since a reader must
 * decompress the rows that it skips. Damage counts as one unreadable record, after the last row before it.
 */
#ifndef WORKER_INGEST_ARROW_INPUT_H
#define WORKER_INGEST_ARROW_INPUT_H

#include "store/arrow/input.h"
#include "worker/ingest/format.h"
#include "worker/ingest/parquet.h"

#define WK_ARROW_RANGE UINT32_MAX

/* The last columns of an annotated input. They keep what Arrow cannot say about rows that were read from another input. */
typedef enum wk_annotation {
    WK_ANNOTATION_LINE,   /* int64: the row's line in that input */
    WK_ANNOTATION_ABSENT, /* bytes: a bit for each other leaf, set if the row lacked it; null: it lacked none */
    WK_ANNOTATIONS
} wk_annotation;

typedef struct wk_arrow_column {
    const char *name;
    const st_arrow_field *field;
    uint32_t leaf; /* or WK_ARROW_RANGE */
} wk_arrow_column;

typedef struct wk_arrow_state { /* of an input */
    wk_source source;
    wk_parquet *parquet;   /* owns `input` if the file is Parquet */
    st_arrow_input *input; /* NULL: it could not be opened, */
    wk_fault fault;        /* and this is why */
    /* The leaves without pandas' unnamed index, then a named index that pandas stored only as a range. */
    wk_arrow_column *columns;
    uint32_t column_count;
    char *range_name;
    int64_t range_start, range_step;
} wk_arrow_state;

/* Opens it when that has not been done. What is wrong with the content is no error. */
sluice_status wk_arrow_state_get(const wk_input *input, wk_arrow_state **ret_state, sluice_error *err);
/* True for what is wrong with the content; `error` then says it as of an input: what is damaged is wrong syntax here,
 * since it is the user's file, and a hint tells what to do. */
bool wk_arrow_is_content(sluice_status status, sluice_error *error);

/* Why no property can hold a column that was listed as WK_UNREADABLE, and the cure. */
void wk_arrow_explain(const wk_input *input, uint32_t column, sluice_error *ret_error);

/* For wk_format_ops. */
void wk_arrow_release(wk_input *input);
void wk_arrow_scan(const wk_input *input, const uint8_t *bytes, size_t length, size_t offset, size_t piece, int next,
                   wk_boundaries *ret_boundaries);
sluice_status wk_arrow_join(const wk_input *input, const wk_boundaries *boundaries, uint32_t count,
                            wk_chunk *ret_chunks, wk_shape *ret_shape, sluice_error *err);

#endif
