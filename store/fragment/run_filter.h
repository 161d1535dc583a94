/*
 * Tests hashes against the filters of runs (run.h), many at a time. A key lives in one run at most, so a table with many
 * fragments spends most of a lookup on runs that lack it.
 */
#ifndef STORE_FRAGMENT_RUN_FILTER_H
#define STORE_FRAGMENT_RUN_FILTER_H

#include "store/fragment/run.h"

/* Returns the position of the first run from `first` on that may contain the hash, or `count`. It uses only bytes that are
 * mapped and verified already, so it also stops at a NULL, and wherever st_run_may_contain would have to read. */
uint32_t st_runs_skip_absent(st_run *const *runs, uint32_t first, uint32_t count, uint64_t hash);

typedef struct st_sought_hash {
    uint64_t bits[4]; /* that it has in every filter */
    uint64_t hash;
} st_sought_hash;
st_sought_hash st_sought_hash_of(uint64_t hash);

/* Lists the positions in `sought` for which st_run_may_contain may be true, in ascending order. `ret_selected` has room for
 * `count`. Their entries are prefetched, so seek them next. */
sluice_status st_run_select(st_run *run, const st_sought_hash *sought, uint32_t count, uint32_t *ret_selected,
                            uint32_t *ret_count, sluice_error *err);

#endif
