/*
 * Memos: indexes in memory that a table reader makes for the lookups that it gets, whether or not an index is declared.
 *
 * A memo describes one fragment, with its deleted rows, so it stays valid while the handle keeps that fragment's reader
 * (kept_readers.c). One more covers all rows in the log, and follows the reader's list. So a commit costs only its own
 * rows, and a lookup one probe for each fragment that is a file.
 *
 * The memos of fragments count in the handle's ledger. Between two searches, it may move them to temporary files or free them.
 */
#ifndef STORE_READ_MEMOS_H
#define STORE_READ_MEMOS_H

#include "platform/array.h"
#include "store/read/selection.h"

typedef struct st_equality {
    const uint32_t *columns;        /* of the layout; at most ST_RUN_COLUMNS_MAX, and none is nested or an endpoint */
    const st_column *const *values; /* one row for each, of its type and not null */
    uint32_t count;
} st_equality;

typedef PF_ARRAY(uint64_t) st_row_places; /* fragment << 32 | position */

/* Appends the live rows that have the values, and rarely others, in any order. A fragment is searched by a selector until
 * that has cost as much as reading it, and then gets a hash table of about 5 bytes a row. */
sluice_status st_select_equal(st_table_reader *reader, const st_equality *equality, st_effort *effort,
                              st_row_places *places, sluice_error *err);
/* Appends the live rows that have a spilled value of this name, and rarely others, in order. */
sluice_status st_select_extra(st_table_reader *reader, const char *name, size_t length, st_effort *effort,
                              st_row_places *places, sluice_error *err);
/* The same for a member with this value, as canonical bytes (store/schema/equality.h), by hash and in any order. */
sluice_status st_select_extra_equal(st_table_reader *reader, const char *name, size_t length, st_datum value,
                                    st_effort *effort, st_row_places *places, sluice_error *err);
/* The same for the value of a nested column of the layout. */
sluice_status st_select_nested_equal(st_table_reader *reader, uint32_t column, st_datum value, st_effort *effort,
                                     st_row_places *places, sluice_error *err);

/* Mixes what a caller needs to know of each cell into the row's shape. It must depend on nothing but the type and the cells. */
typedef sluice_status st_shape_fn(const st_type_def *type, uint32_t column, const st_column *cells, uint64_t *shapes,
                                  sluice_error *err);
/* Appends the first live row of each shape that these columns of the layout give, in any order. */
sluice_status st_select_shapes(st_table_reader *reader, const uint32_t *columns, uint32_t count, st_shape_fn *shape,
                               st_row_places *places, sluice_error *err);

/* ---- for the reader ---- */

void st_memos_free(st_table_reader *reader);
void st_memos_free_of(st_table_reader *reader, uint32_t fragment); /* for a tail that has grown */
/* For a reader that becomes idle: frees them if those of all the process's readers take too much. */
void st_memos_trim(st_table_reader *reader);

#endif
