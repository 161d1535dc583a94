/*
 * Passes over the keys of a table: its live rows with the hash of some columns, the set of their values, and the groups
 * of rows with equal values. Each reads the table once, in bounded memory (store/fragment/sorter.h).
 */
#ifndef STORE_READ_KEY_PASS_H
#define STORE_READ_KEY_PASS_H

#include "store/fragment/key_set.h"
#include "store/read/reader.h"
#include "store/read/watch.h"

/* A row's place in a table reader as one number, for row sets. */
#define ST_PLACE(fragment, position) ((uint64_t)(fragment) << 32 | (position))

/* Calls `row` for each living row of a table with its hash over these columns, if it falls into the part. */
typedef sluice_status st_hashed_row_fn(void *context, uint32_t fragment, uint64_t position, uint64_t hash,
                                       sluice_error *err);
/* The same for a batch that begins at position `first`. It may narrow the selection, and may read no other row. */
typedef sluice_status st_hashed_batch_fn(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch,
                                         sluice_error *err);
typedef struct st_hash_walk {
    st_table_reader *reader;
    const st_row_set *only;  /* places; NULL: all rows */
    const uint32_t *columns; /* of the type's layout; none: the row id */
    uint32_t column_count;
    uint32_t part, parts;   /* one of so many equal shares of the hashes, for a worker; both 0: all */
    uint32_t slice, slices; /* one of so many runs of consecutive batches, of about equal rows; both 0: all */
    bool skips_nulls;       /* unique tuples: one with a null never collides */
    st_hashed_row_fn *row;
    /* Instead of `row`. Decompressed columns may be freed after each call: hold none of this reader's. */
    st_hashed_batch_fn *batch;
    void *context;
    st_watch watch;
} st_hash_walk;
sluice_status st_hash_rows(const st_hash_walk *walk, sluice_error *err);
/* How many rows it meets at most; of a part, about. */
uint64_t st_hash_walk_rows(const st_hash_walk *walk);
/* Fills and seals an empty set with the keys of a walk, whose callbacks are ignored. The caller frees it in any case. */
sluice_status st_key_set_of(st_hash_walk walk, st_key_set *set, sluice_error *err);
/* Adds, for each selected row, values[row]; or first + row if `values` is NULL. */
sluice_status st_row_set_add_selected(st_row_set *set, const uint64_t *values, uint64_t first,
                                      const st_key_batch *batch, sluice_error *err);

typedef struct st_row_key { /* the key of one row; valid as its fragment is (st_table_reader_fragment) */
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *columns[ST_RUN_COLUMNS_MAX];
    uint64_t row;
} st_row_key;
sluice_status st_row_key_read(st_table_reader *reader, const uint32_t *columns, uint32_t count, uint32_t fragment,
                              uint64_t position, st_row_key *ret_key, sluice_error *err);

/* Calls `group` with the places, ascending, of all rows of each value that more than `most` rows have. The walk's
 * callbacks are ignored. A group is held in memory. */
typedef sluice_status st_key_group_fn(void *context, const uint64_t *places, uint64_t count, sluice_error *err);
sluice_status st_key_groups(st_hash_walk walk, uint64_t most, st_key_group_fn *group, void *context, sluice_error *err);

#endif
