/*
 * Tests one hash against the filters of many runs (run.h). A key lives in one run at most, so a table with many fragments
 * spends most of a lookup on runs that lack it.
 */
#ifndef STORE_FRAGMENT_RUN_FILTER_H
#define STORE_FRAGMENT_RUN_FILTER_H

#include "store/fragment/run.h"

/* Returns the position of the first run from `first` on that may contain the hash, or `count`. It uses only bytes that are
 * mapped and verified already, so it also stops at a NULL, and wherever st_run_may_contain would have to read. */
uint32_t st_runs_skip_absent(st_run *const *runs, uint32_t first, uint32_t count, uint64_t hash);

#endif
