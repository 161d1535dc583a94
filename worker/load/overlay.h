/*
 * The values of a stored fragment of nodes, with those of staged rows laid over them. It reads one batch at a time, and only
 * the columns that some record may change.
 *
 * A given value replaces the stored one, and an absent one leaves it. A row with members of `_extra`, or with a value that a sync
 * might empty, needs more rules than that, and gets them from upsert.h.
 */
#ifndef WORKER_LOAD_OVERLAY_H
#define WORKER_LOAD_OVERLAY_H

#include "worker/load/changed_cells.h"
#include "worker/load/staged_rows.h"
#include "worker/load/upsert.h"

typedef struct wk_overlay_column {
    st_column stored;           /* of the batch, in the property's type */
    st_column_builder *builder; /* holds it, if the fragment has another type or lacks the column */
    st_datum value;             /* of the row that was updated last */
    bool changed;               /* in any row so far */
    st_column updated;          /* by wk_overlay_update_batch */
    pf_buffer buffer;           /* its values, then its validity */
} wk_overlay_column;

typedef struct wk_overlay {
    const wk_staged_rows *staged;
    st_fragment *fragment;
    uint32_t batch;
    uint64_t rows;              /* of the batch */
    wk_overlay_column *columns; /* per property */
    bool *is_given;             /* likewise */
    PF_ARRAY(uint32_t) given;
    int holder;      /* st_properties_holder */
    bool is_numeric; /* all given columns have a fixed width, and no row needs more rules */
    wk_upsert upsert;
    wk_upsert_output completed;
    /* The caller may set these before it updates a batch: */
    wk_changed_cells *cells;
    uint64_t first_place;
} wk_overlay;

/* `updates` is as in wk_borrow. Only spool, schema, type and base of `like` count. Call wk_overlay_close also on failure. */
sluice_status wk_overlay_open(wk_overlay *overlay, const wk_match *like, const wk_keep *keep,
                              const st_fragment_info *source, wk_staged_rows *staged, const uint64_t *updates,
                              sluice_error *err);
void wk_overlay_close(wk_overlay *overlay); /* safe on a zeroed one */
/* Reads the given columns of a batch. No earlier column or value stays valid. */
sluice_status wk_overlay_read_batch(wk_overlay *overlay, uint32_t batch, sluice_error *err);
/* Reads one more column of that batch. */
sluice_status wk_overlay_read_column(wk_overlay *overlay, uint32_t column, sluice_error *err);
/* Sets `value` of each given column, for a row of the batch and the staged row with this wk_row_code. */
sluice_status wk_overlay_update(wk_overlay *overlay, uint64_t row, uint64_t code, bool *ret_changed, sluice_error *err);
/* If it is numeric: the same for all rows, column by column. It sets `updated`, and the flag of each row that changes. */
sluice_status wk_overlay_update_batch(wk_overlay *overlay, const uint64_t *codes, bool *changes, sluice_error *err);
/* An input in random order would miss the processor's caches in each row, so callers announce the next rows' codes. */
#define WK_OVERLAY_AHEAD 64u
void wk_overlay_prefetch(const wk_overlay *overlay, const uint64_t *codes, uint64_t count);

static inline st_datum wk_overlay_cell(const st_column *column, uint64_t row)
{
    if (st_column_is_null(column, row))
        return (st_datum){0};
    return st_column_datum(column, row);
}

#endif
