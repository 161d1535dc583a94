/*
 * Rows that an operator keeps in order to read them again in the same order. They are packed, because a statement that
 * writes keeps all its rows between any two clauses: a node takes about 6 bytes, and a record of LOAD CSV little more
 * than its text.
 *
 * All memory is the given arena's, and so spills with it. Both structs are plain values: restoring an earlier copy of the
 * rows drops those that were added since, and a copy of a cursor reads the same rows again.
 */
#ifndef QUERY_RUN_PACKED_ROWS_H
#define QUERY_RUN_PACKED_ROWS_H

#include "query/run/run.h"

#define QY_RECENT_SHAPES 4

typedef struct qy_packed_rows { /* empty when zeroed */
    size_t count;
    uint8_t *first, *tail;
    size_t room, chunk_bytes;                 /* after `tail`; of the last chunk */
    const qy_value *shapes[QY_RECENT_SHAPES]; /* maps whose keys later ones can share */
    size_t shape_count;
} qy_packed_rows;

typedef struct qy_packed_cursor { /* at the first row when zeroed */
    size_t row;
    const uint8_t *at;
} qy_packed_cursor;

/* Appends a copy of these slots of the frame. */
sluice_status qy_pack_row(qy_run *run, const qy_slots *slots, pf_arena *arena, qy_packed_rows *rows);
/* Puts the cursor's row, which must exist, into the frame. Its values point into `arena` and into the rows. */
sluice_status qy_unpack_row(qy_run *run, const qy_slots *slots, const qy_packed_rows *rows, qy_packed_cursor *cursor,
                            pf_arena *arena);

#endif
