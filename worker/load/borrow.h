/*
 * Updating many rows of one stored fragment, the *source*, by column. The result is a thin fragment: it has the source's
 * positions, stores the columns in which some row changes, and borrows the others (docs/internals/format.md).
 *
 * A first pass compares the given values with the stored ones, and so finds the rows and columns that change. If a thin
 * fragment is smaller than copies of those rows, a second pass writes it. Neither reads a column that no record gives,
 * except `_extra`, unless a unique tuple or the limit on a row's size needs it.
 *
 * Invariants:
 *   1. A changed row has the values that complete.h would give it.
 *   2. Every other position has the source's values and commit, so the commit can carry it over (adapters/common/carry.h).
 *
 * Large batches of values spill, and so do the arrays with an item for each row of the source (row_array.h).
 * Crash rule: the files are synced, but not their directories. They are orphaned unless a commit names them.
 */
#ifndef WORKER_LOAD_BORROW_H
#define WORKER_LOAD_BORROW_H

#include "worker/load/changed_cells.h"
#include "worker/load/gone.h"
#include "worker/load/keep.h"
#include "worker/load/match.h"
#include "worker/load/staged_rows.h"

/* Could a write that updates at most so many rows of the type borrow from any of its fragments? */
sluice_status wk_may_borrow(st_snapshot *base, const st_type_def *type, uint64_t rows, bool *ret_may,
                            sluice_error *err);
/* The same for one fragment of such a type. */
bool wk_may_borrow_from(const st_edit_add *source, uint64_t rows);

typedef struct wk_borrow {
    const st_schema *schema;
    st_snapshot *base;
    uint32_t source; /* in the base's list */
    wk_staged_rows *staged;
    const uint64_t *updates; /* per position of the source: the wk_row_code of its staged row, or WK_MATCH_NONE */
    const wk_keep *keep;     /* see wk_upsert */
    const char *prefix;      /* of the names of its files, which take one of WK_SINK_NAMES numbers from `number` on */
    uint64_t number;
    st_compression compression; /* that the user asks for; ST_COMPRESSION_UNSET: the table's */
    wk_changed_cells *cells;    /* gets those that the thin fragment changes; may be NULL */
} wk_borrow;

/* Adds the positions of the rows that change to the empty set `changed`. If *ret_thin has no rows, the caller must copy those.
 * Otherwise they are also added to `gone`. The caller frees *ret_thin, also on failure. */
sluice_status wk_borrow_update(const wk_borrow *request, st_row_set *changed, wk_gone *gone, wk_staged *ret_thin,
                               sluice_error *err);
/* Gives that thin fragment a file of order, for a catalogue whose `chunks` are the request's (side.h). */
sluice_status wk_borrow_put_order(const wk_borrow *request, const char *name, wk_staged *thin, sluice_error *err);

#endif
