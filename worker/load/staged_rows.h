/*
 * Reading the staged rows of one type in any order, each with the bits of the values that its record lacks (absent.h).
 *
 * A chunk is mapped when its first row is read, and stays so, because its checksums are verified once for each opening.
 * A compressed chunk is read from a plain copy (plain.h). The heap holds no values.
 */
#ifndef WORKER_LOAD_STAGED_ROWS_H
#define WORKER_LOAD_STAGED_ROWS_H

#include "platform/array.h"
#include "worker/load/side.h"

typedef struct wk_staged_batch {
    uint64_t first, end; /* positions */
    st_column *columns;  /* in the type's layout */
} wk_staged_batch;

typedef struct wk_staged_chunk {
    const wk_staged *staged;
    char absent_name[WK_SPOOL_NAME];
    /* Once it is open: */
    st_fragment *fragment;
    pf_map absent;
    size_t stride; /* in it; 0 if all records lack the same values */
    wk_staged_batch *batches;
    uint32_t *batch_at; /* per WK_STAGED_STEP positions: the batch of the first */
    bool *gives;        /* per column: some record may change it */
} wk_staged_chunk;
#define WK_STAGED_STEP 256u

typedef struct wk_staged_rows { /* zeroed, except for the first four */
    const wk_spool *spool;
    const st_type_def *type;
    bool clears_absent; /* as in a sync, a value that a record lacks may change the stored one */
    bool reads_all;     /* columns, also the key and those that no record gives */
    PF_ARRAY(wk_staged_chunk) chunks;
} wk_staged_rows;

typedef struct wk_staged_row {
    const st_column *columns; /* in the layout; one that the record lacks may be missing, except `_extra` */
    const uint8_t *absent;    /* NULL: it has all values */
    uint64_t row;
} wk_staged_row;

/* Appends a chunk, which is borrowed. `absent` names its file of absent values, or is NULL. */
sluice_status wk_staged_rows_add(wk_staged_rows *rows, const wk_staged *chunk, const char *absent, sluice_error *err);
/* Does nothing if that chunk is open. */
sluice_status wk_staged_rows_open(wk_staged_rows *rows, uint32_t chunk, sluice_error *err);
void wk_staged_rows_release(wk_staged_rows *rows); /* closes all chunks */
void wk_staged_rows_free(wk_staged_rows *rows);    /* safe on a zeroed one */

/* `code` is the wk_row_code of a row in an open chunk. */
static inline wk_staged_row wk_staged_rows_get(const wk_staged_rows *rows, uint64_t code)
{
    const wk_staged_chunk *chunk = &rows->chunks.items[code >> 32];
    const uint64_t position = (uint32_t)code;
    const wk_staged_batch *batch = &chunk->batches[chunk->batch_at[position / WK_STAGED_STEP]];

    while (position >= batch->end)
        batch++;
    return (wk_staged_row){batch->columns, chunk->absent.data ? chunk->absent.data + position * chunk->stride : NULL,
                           position - batch->first};
}

#endif
