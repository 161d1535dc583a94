/*
 * The tail of a table: its recently inserted rows, as one growing fragment.
 *
 * Each small commit adds a row block to the table's list, and thousands may follow each other before they are compacted. A scan
 * would pay for a fragment with every row. So a reader joins a row block to the one before it, and the result takes the place of
 * both in its list. That has explicit ids and commits, like the fragment that compaction makes. The stored list does not change.
 *
 * A tail ends at ST_TAIL_BYTES, at a block with other columns, and at an updated row, since ids must ascend in a fragment.
 *
 * Invariants:
 *   1. Only the last fragment of a list grows, and only between two snapshots. Its rows keep their positions.
 *   2. The result depends on the stored list alone, and not on the steps in which it was joined. So all readers of a
 *      snapshot number their fragments alike, in any process and under any schema.
 *   3. Fragments of one name have the same rows, so a tail gets a new name when it grows. Whoever compares two lists by
 *      name finds its earlier version with st_tail_origin.
 */
#ifndef STORE_STATE_TAIL_H
#define STORE_STATE_TAIL_H

#include "store/state/state.h"

/* Whatever is derived from a whole fragment, such as a text index, is made again when the tail grows. This bounds that work. */
#define ST_TAIL_BYTES 16384u

typedef struct st_tail st_tail;

/* Joins the fragments from `first` on to their predecessors, where that is possible. *tail starts as NULL, and belongs to this
 * list. After a failure, the list can only be freed, and its last fragments have no name or more rows than before. */
sluice_status st_tail_grow(st_tail **tail, st_table_list *list, uint32_t first, sluice_error *err);
void st_tail_free(st_tail *tail); /* NULL allowed */
/* st_table_materialise with tails, for a list that will not be extended. */
sluice_status st_table_list_with_tails(st_graph *graph, const st_view *view, uint64_t table, st_table_list *ret_list,
                                       sluice_error *err);
/* A number that an attached fragment keeps while it grows. It is 0 for a file. */
uint64_t st_tail_origin(const st_fragment_info *fragment);
/* The number of leading rows that two attached fragments have in common, with their ids, commits and values. It is 0 unless both
 * are intact row blocks with the same columns. */
sluice_status st_tail_shared_rows(const st_edit_add *a, const st_edit_add *b, uint64_t *ret_rows, sluice_error *err);

typedef struct st_list_cursor { /* the first row of a growing list that an index lacks; it starts zeroed */
    uint32_t fragment;
    uint64_t position;
} st_list_cursor;

/* Moves on to a fragment that has such rows. False if there are none. The caller then moves `position` past them. */
static inline bool st_list_cursor_seek(st_list_cursor *at, const st_table_list *list)
{
    while (at->fragment + 1 < list->count && at->position == list->fragments[at->fragment].fragment.rows)
        *at = (st_list_cursor){at->fragment + 1, 0};
    return at->fragment < list->count && at->position < list->fragments[at->fragment].fragment.rows;
}

#endif
