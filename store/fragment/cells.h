/*
 * Reading a few rows of a fragment. This fetches, or reads from the disk, and verifies only the blocks that hold them.
 *
 * The result is a column of the whole batch, so rows keep their numbers. But it may be **sparse**: its validity is
 * complete, and of its values and offsets only those of the given rows may be read. SLUICE_TEST_SPARSE checks callers for
 * that (fragment_masks.c). The rows of a packed column are decoded into memory that counts as unpacked (fragment_packed.c).
 */
#ifndef STORE_FRAGMENT_CELLS_H
#define STORE_FRAGMENT_CELLS_H

#include "store/fragment/fragment.h"

#define ST_EVERY_ROW UINT64_MAX
#define ST_FEW_ROWS  32u /* more rows of one batch are read as a column */

/* `rows` are rows of the batch; NULL: all. The column is valid as long as that of st_fragment_column. */
sluice_status st_fragment_cells(st_fragment *fragment, uint32_t batch, uint32_t column, const uint32_t *rows,
                                uint64_t count, st_column *ret_column, sluice_error *err);
/* The same for one row, or for ST_EVERY_ROW. */
static inline sluice_status st_fragment_cell(st_fragment *fragment, uint32_t batch, uint32_t column, uint64_t row,
                                             st_column *ret_column, sluice_error *err)
{
    const uint32_t only = (uint32_t)row;
    return st_fragment_cells(fragment, batch, column, row == ST_EVERY_ROW ? NULL : &only, 1, ret_column, err);
}
/* Memory for the values of one row that a caller needs only briefly, such as a key. Only `used` must be set, to 0. */
typedef struct st_cell_room {
    size_t used;
    alignas(16) uint8_t bytes[1280];
} st_cell_room;
/* st_fragment_cell, except that a packed value goes into `room` if it fits, and is then valid only as long as that. So any number
 * of such reads leave nothing in memory. `room` may be NULL. */
sluice_status st_fragment_cell_in(st_fragment *fragment, uint32_t batch, uint32_t column, uint64_t row,
                                  st_cell_room *room, st_column *ret_column, sluice_error *err);
/* Decodes the rows [first, end) of a packed column into `room`. *ret_done is false, and nothing is read, if they do not fit or the column
 * is not packed. */
sluice_status st_fragment_decode_in(st_fragment *fragment, uint32_t batch, uint32_t column, uint32_t first,
                                    uint32_t end, st_cell_room *room, st_column *ret_column, bool *ret_done,
                                    sluice_error *err);
/* Announces that all columns of a row will be read, so that they share requests. */
sluice_status st_fragment_expect_row(st_fragment *fragment, uint32_t batch, uint64_t row, sluice_error *err);
/* Reads no buffer if the batch has no null in this column. */
sluice_status st_fragment_is_null(st_fragment *fragment, uint64_t position, uint32_t column, bool *ret_is_null,
                                  sluice_error *err);
/* Was the last result for this column sparse? */
bool st_fragment_is_sparse(const st_fragment *fragment, uint32_t batch, uint32_t column);

#endif
