/*
 * Upsert row completion: a staged row takes its key, and every value that its record omits, from the stored row.
 *
 * A record whose `_extra` is marked as absent may have members nevertheless: each replaces the stored value of its name, and a
 * null removes it. In an upsert, an `_extra` that is given replaces the stored cell. A sync always goes by names (keep.h).
 *
 * Its consumers must agree on the result: complete.c and overlay.c make the rows that are committed, and whole.c the rows
 * that constraints are checked against when bad rows are skipped.
 */
#ifndef WORKER_LOAD_UPSERT_H
#define WORKER_LOAD_UPSERT_H

#include "worker/load/absent.h"
#include "worker/load/emptied.h"
#include "worker/load/keep.h"
#include "worker/load/match.h"
#include "worker/sink/sink.h"

#define WK_UPSERT_NONE UINT32_MAX /* no property; no unique tuple */

typedef struct wk_upsert {
    wk_match slice;        /* the staged chunk, the base, and the positions in memory */
    st_column_spec *specs; /* the type's columns, then _row_id and _commit */
    uint32_t count;        /* of the type's columns */
    uint32_t endpoints;    /* columns before the first property */
    pf_buffer absent;      /* per row of the slice, a bit for each column that its record omits */
    size_t stride;
    const wk_keep *keep; /* set by a sync; NULL: every omitted value is kept */
    const bool *only;    /* per column: is it read and completed? The others become null. NULL: all are */
    bool *required;      /* per property: a new row must give a value */
    /* From wk_upsert_open_rows on: */
    st_table_reader *reader;
    st_fragment *fragment;
    st_column *batch; /* the staged positions [batch_low, batch_high) */
    uint64_t batch_low, batch_high;
    bool *in_key;
    st_column_builder **stored_builders;
    st_column *stored;                    /* the stored row that was read last */
    st_properties staged_row, stored_row; /* that were read last */
    uint64_t *changed;                    /* a bit for each column that any completed row has changed */
    wk_emptied emptied;
    pf_buffer scratch;
} wk_upsert;

typedef struct wk_upsert_output { /* a fragment being written */
    wk_sink *sink;
    st_column_builder **builders;
    st_column *views;
    uint32_t count;
    uint64_t rows, bytes; /* in the builders, without the current row */
    uint64_t row_bytes;
} wk_upsert_output;

typedef struct wk_upsert_change { /* how a completed row differs from the stored one */
    bool any;
    uint64_t tuples; /* a bit for each unique tuple that changes */
} wk_upsert_change;

/* Both structs must be closed even if opening fails; closing a zeroed one is safe. */
sluice_status wk_upsert_open(wk_upsert *upsert, const wk_match *chunk, sluice_error *err);
/* Opens the staged fragment and the base table, which only copying and completing need. Without a staged chunk,
 * the caller sets `batch` and `absent`. */
sluice_status wk_upsert_open_rows(wk_upsert *upsert, sluice_error *err);
void wk_upsert_close(wk_upsert *upsert);
/* Selects the positions [low, high). `absent` names the chunk's spool file of omitted columns, or is NULL. */
sluice_status wk_upsert_select(wk_upsert *upsert, const char *absent, uint64_t low, uint64_t high, sluice_error *err);

/* The first property that a new row requires and its record omits, or WK_UPSERT_NONE. */
uint32_t wk_upsert_missing(const wk_upsert *upsert, uint64_t position);
void wk_upsert_fault_missing(const st_type_def *type, uint32_t property, wk_fault *ret_fault);

/* Names the staged row that is completed next, so that a sync knows which input clears its values. */
static inline void wk_upsert_set_record(wk_upsert *upsert, const wk_staged *chunk, uint64_t position)
{
    if (upsert->keep)
        wk_emptied_set_input(&upsert->emptied, upsert->keep->find_input(upsert->keep->load, chunk, position));
}

/* Each begins a row of `out`: the staged row unchanged, as a new row, or completed from the stored row at `place`. */
sluice_status wk_upsert_copy(wk_upsert *upsert, uint64_t position, wk_upsert_output *out, sluice_error *err);
sluice_status wk_upsert_insert(wk_upsert *upsert, uint64_t position, wk_upsert_output *out, sluice_error *err);
sluice_status wk_upsert_complete(wk_upsert *upsert, uint64_t position, uint64_t place, wk_upsert_output *out,
                                 wk_upsert_change *ret_change, sluice_error *err);
/* The same for a stored row that the caller has put into `stored`, and a staged one with these absent values (NULL: none). */
sluice_status wk_upsert_merge(wk_upsert *upsert, const st_column *staged, uint64_t row, const uint8_t *absent,
                              wk_upsert_output *out, bool *ret_changed, sluice_error *err);
/* A unique tuple of the row just completed: before (row 0 of ret_old) and after (row out->rows of ret_new). */
void wk_upsert_tuple(const wk_upsert *upsert, wk_upsert_output *out, const st_unique *unique, const st_column **ret_old,
                     const st_column **ret_new);

/* The caller sets count, number, compression and expected in `setup`; the rest is filled in. NULL: no row is kept. */
sluice_status wk_upsert_output_open(wk_upsert_output *out, const wk_upsert *upsert, const char *prefix,
                                    wk_sink_setup *setup, sluice_error *err);
/* Each gives the current row one cell. An empty text is null. */
sluice_status wk_upsert_append(wk_upsert_output *out, uint32_t column, const st_column *from, uint64_t row,
                               sluice_error *err);
sluice_status wk_upsert_append_text(wk_upsert_output *out, uint32_t column, const pf_buffer *text, sluice_error *err);
sluice_status wk_upsert_keep_row(wk_upsert_output *out, sluice_error *err);
void wk_upsert_drop_row(wk_upsert_output *out);
sluice_status wk_upsert_flush(wk_upsert_output *out, sluice_error *err);
void wk_upsert_output_close(wk_upsert_output *out);

#endif
