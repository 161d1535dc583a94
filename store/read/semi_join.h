/*
 * Hash semi-joins between tables, in bounded memory: the keys of the build side are held one hash range at a time, and
 * the other side is read once per range.
 */
#ifndef STORE_READ_SEMI_JOIN_H
#define STORE_READ_SEMI_JOIN_H

#include "store/read/key_pass.h"

/* Calls `each` with the keys of `build` (whose parts and callbacks are ignored), for each range in turn. */
typedef sluice_status st_key_range_fn(void *context, st_key_set *keys, uint32_t part, uint32_t parts,
                                      sluice_error *err);
sluice_status st_key_ranges(st_hash_walk build, st_key_range_fn *each, void *context, sluice_error *err);

typedef struct st_join_side {
    st_table_reader *reader;
    const st_row_set *rows; /* places; NULL: none */
    st_run_use use;         /* the key of a type without one is its row id */
    uint32_t unique;
} st_join_side;
/* Adds to `matches` the places of `probe` whose value occurs in `build`. Tuples with a null match nothing. */
sluice_status st_semi_join(st_join_side probe, st_join_side build, st_watch watch, st_row_set *matches,
                           sluice_error *err);

#endif
