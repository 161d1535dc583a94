/*
 * Reading one row through a table reader. The columns may be sparse (store/fragment/cells.h), so only that row's values
 * may be read. With ST_EVERY_ROW they never are.
 */
#ifndef STORE_READ_CELL_H
#define STORE_READ_CELL_H

#include "store/fragment/cells.h"
#include "store/read/snapshot.h"

typedef struct st_row_at {
    st_fragment *fragment;
    uint32_t batch;
    uint64_t row;       /* in the batch */
    st_cell_room *room; /* as for st_fragment_cell_in; may be NULL */
} st_row_at;

/* As st_table_reader_column. Sets *is_sparse, unless that is NULL, if the column is sparse, and never clears it. */
sluice_status st_reader_cell(st_table_reader *reader, st_row_at at, uint32_t column, st_column *ret_column,
                             bool *is_sparse, sluice_error *err);
/* The same for the columns of a run. `ret_key` gets pointers to them. */
sluice_status st_reader_key_cells(st_table_reader *reader, st_row_at at, const uint32_t *columns, uint32_t count,
                                  st_column *ret_columns, const st_column **ret_key, sluice_error *err);

#endif
