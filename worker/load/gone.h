/*
 * Records what an upsert's updates (worker/load/complete.h) remove from the base: the replaced rows, their locations,
 * and the unique tuples that they release and acquire. Each slice writes this to a file of the attempt, and the files
 * of a type are then combined. Rows are kept as sets, so combining needs no work for each row.
 */
#ifndef WORKER_LOAD_GONE_H
#define WORKER_LOAD_GONE_H

#include "store/state/state.h"
#include "worker/load/emptied.h"
#include "worker/sink/spool.h"

typedef struct wk_hashes {
    uint64_t *items; /* all of them, unless there are more than ST_LISTED_HASHES_MAX */
    size_t count, capacity;
    uint64_t total;
} wk_hashes;
sluice_status wk_hashes_add(wk_hashes *hashes, uint64_t hash, sluice_error *err);

typedef struct wk_gone {
    const st_type_def *type;
    st_row_set *ids;
    st_row_set *places;     /* wk_row_code in the base; only of a type with unique tuples */
    uint64_t *changed;      /* as wk_upsert.changed: a bit for each column */
    wk_emptied emptied;     /* by a sync */
    wk_hashes *freed, *set; /* per unique tuple: those that these rows no longer have, and have newly */
} wk_gone;
/* Words of `changed`. */
static inline uint64_t wk_gone_column_words(const st_type_def *type)
{
    return (type->property_count + (type->edge ? 2u : 0u) + 63u) / 64u;
}

/* An empty one. Call wk_gone_free also if this fails; it is safe on a zeroed one. */
sluice_status wk_gone_new(const st_type_def *type, wk_gone *ret_gone, sluice_error *err);
void wk_gone_free(wk_gone *gone);
/* Writes the file "<stem>-gone". */
sluice_status wk_gone_put(const wk_spool *spool, const char *stem, const wk_gone *gone, sluice_error *err);
/* Adds that file, if it exists. */
sluice_status wk_gone_add(const wk_spool *spool, const char *stem, wk_gone *sum, sluice_error *err);

#endif
