/*
 * The inside of a spool (mutate_spool.h).
 *
 * Its file is a sequence of *pieces*. A piece holds either inserts into one type, or updates of one stored fragment. Sealing
 * sorts the list of pieces by type and fragment, so the records of a task are a range of that list. Deletions are only sets of places.
 */
#ifndef ADAPTERS_MUTATE_MUTATE_PIECES_H
#define ADAPTERS_MUTATE_MUTATE_PIECES_H

#include "adapters/mutate/mutate_spool.h"
#include "platform/array.h"
#include "platform/number_map.h"

#define MUT_INSERTS UINT32_MAX /* instead of a fragment */

typedef struct mut_piece {
    uint32_t type, fragment;
    uint32_t rows;
    uint64_t offset, length;
} mut_piece;

typedef struct mut_spooled_type {
    st_row_set *updated, *deleted; /* places; NULL: none */
} mut_spooled_type;

typedef struct mut_open_piece {
    mut_piece piece;
    pf_buffer bytes;
} mut_open_piece;

struct mut_spool {
    st_schema *schema;
    mut_spooled_type *types;
    PF_ARRAY(mut_piece) pieces;
    uint32_t records, piece_rows; /* in all; the most in a piece */
    wk_spool folder;
    char name[WK_SPOOL_NAME];
    bool is_sealed;
    st_row_set *const *carriable; /* by mut_spool_limit_carrying; NULL: all rows */
    /* Until it is sealed: */
    wk_spool_file file;
    PF_ARRAY(mut_open_piece) open;
    pf_number_map open_by_fragment;
    st_row_set *window_set; /* gets the latest places together, which is faster */
    uint64_t window[ST_ROW_WINDOW];
    uint32_t window_count;
    uint64_t open_rows, open_bytes;
};

typedef struct mut_spooled { /* a record that is read back; valid during one call */
    mut_typed typed;
    uint32_t number; /* from 1, in the order in which the records were given */
    uint64_t place;  /* of an update */
} mut_spooled;
typedef sluice_status mut_spooled_fn(void *context, const mut_spooled *record, sluice_error *err);
/* About what a model needs for a new row, besides its values. */
static inline uint64_t mut_insert_bytes(const st_type_def *type)
{
    return 160 + 24 * (uint64_t)type->property_count;
}

/* Calls `each` for the records of a piece. `folder` is the attempt's, on the calling process's volume. */
sluice_status mut_piece_read(const mut_spool *spool, const wk_spool *folder, const mut_piece *piece,
                             mut_spooled_fn *each, void *context, sluice_error *err);
/* Removes the file. Afterwards the spool can only be closed. */
sluice_status mut_spool_discard(mut_spool *spool, sluice_error *err);

#endif
