/*
 * Reading rows by place (key_pass.h) without copying them.
 */
#ifndef STORE_READ_ROW_CURSOR_H
#define STORE_READ_ROW_CURSOR_H

#include "store/read/key_pass.h"

typedef struct st_row_iterator { /* zeroed, except for `set`, which must not change */
    const st_row_set *set;
    uint64_t window[ST_ROW_WINDOW], next;
    uint32_t at, count;
} st_row_iterator;

/* In ascending order; false at the end. */
static inline bool st_row_next(st_row_iterator *rows, uint64_t *ret_row)
{
    if (rows->at == rows->count) {
        rows->at = 0;
        rows->count = st_row_set_read(rows->set, rows->next, rows->window, ST_ROW_WINDOW);
        if (rows->count == 0)
            return false;
        rows->next = rows->window[rows->count - 1] + 1;
    }
    *ret_row = rows->window[rows->at++];
    return true;
}

/* The columns of the batch that holds a row. They stay valid as their fragment does (st_table_reader_fragment). */
typedef struct st_row_cursor { /* zeroed, except for `reader` */
    st_table_reader *reader;
    st_column *columns;  /* in the type's layout */
    uint64_t row;        /* in them; no other may be read (cell.h) */
    uint64_t first, end; /* the places of the batch; `end` is 0 if a column is sparse */
} st_row_cursor;

sluice_status st_row_cursor_load(st_row_cursor *cursor, uint64_t place, sluice_error *err);
/* Keeps the columns if the row is in the same batch, so the reader must not have been used otherwise in between. */
static inline sluice_status st_row_cursor_move(st_row_cursor *cursor, uint64_t place, sluice_error *err)
{
    if (place < cursor->first || place >= cursor->end)
        return st_row_cursor_load(cursor, place, err);
    cursor->row = place - cursor->first;
    return SLUICE_OK;
}
/* May call st_reader_drop_unpacked. Safe on a zeroed one. */
void st_row_cursor_close(st_row_cursor *cursor);

/* Evicts the decompressed columns of all fragments (st_fragment_evict_unpacked). No column that was read stays valid. */
void st_reader_drop_unpacked(st_table_reader *reader);
/* The same once they exceed an eighth of the process's share, on top of what a single row needs. Call it after reading
 * a row of this fragment; *row_bytes is 0 at first. */
void st_reader_limit_unpacked(st_table_reader *reader, uint32_t fragment, uint64_t *row_bytes);
static inline sluice_status st_place_row_id(st_table_reader *reader, uint64_t place, uint64_t *ret_id,
                                            sluice_error *err)
{
    return st_reader_row_id(reader, (uint32_t)(place >> 32), (uint32_t)place, ret_id, err);
}

#endif
