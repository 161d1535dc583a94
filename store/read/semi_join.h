/*
 * Joins between tables, in bounded memory: the keys of the build side go into a key set (store/fragment/key_set.h), and
 * the other side probes it in the order of its rows. A few rows are looked up in the other side's runs instead.
 */
#ifndef STORE_READ_SEMI_JOIN_H
#define STORE_READ_SEMI_JOIN_H

#include "store/read/row_cursor.h"

typedef struct st_join_side {
    st_table_reader *reader;
    const st_row_set *rows; /* places; NULL: all */
    st_run_use use;         /* the key of a type without one is its row id */
    uint32_t unique;
} st_join_side;
uint64_t st_join_rows(const st_join_side *side);
/* A walk over the side's values, without callbacks. It refers to `columns`. */
st_hash_walk st_join_walk(const st_join_side *side, st_watch watch, uint32_t columns[ST_RUN_COLUMNS_MAX]);
/* Fills an empty set with the values of `build`, at least those that occur in `probe`. The caller frees it in any case.
 */
sluice_status st_join_build(st_join_side probe, st_join_side build, st_watch watch, st_key_set *keys,
                            sluice_error *err);
/* Calls `each` for the rows of `probe` in order, with the first place of their value in `keys`, or ST_NOWHERE. It may
 * use the reader. Tuples with a null are skipped. */
typedef sluice_status st_pair_fn(void *context, uint64_t probe, uint64_t build, sluice_error *err);
sluice_status st_join_probe(st_join_side probe, st_key_set *keys, st_watch watch, st_pair_fn *each, void *context,
                            sluice_error *err);
/* Adds to `matches` the places of `probe` whose value occurs in `build`. Tuples with a null match nothing. */
sluice_status st_semi_join(st_join_side probe, st_join_side build, st_watch watch, st_row_set *matches,
                           sluice_error *err);

/* ---- one row at a time ---- */

/* Is looking up so many values cheaper than a pass over the side? */
bool st_join_looks_up(uint64_t values, const st_join_side *side);

typedef struct st_join_value { /* must not be copied */
    st_row_key key;            /* an endpoint is split into the members of its node's key */
    uint32_t count;
    uint64_t id;
} st_join_value;
sluice_status st_join_read(const st_join_side *side, uint64_t place, st_join_value *ret_value, sluice_error *err);
/* Calls `each`, in the order of places, for the rows of `build` that have the value of this row of `probe`. */
sluice_status st_join_row(const st_join_side *probe, uint64_t place, const st_join_side *build, st_match_fn *each,
                          void *context, sluice_error *err);
/* The first of them, or ST_NOWHERE. */
sluice_status st_join_first(const st_join_side *probe, uint64_t place, const st_join_side *build, uint64_t *ret_place,
                            sluice_error *err);

#endif
