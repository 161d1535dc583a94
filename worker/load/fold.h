/*
 * Folds the rows of an upsert that have one key into the last of them, so that they apply in order, property by property.
 *
 * The last row takes each property that it does not give (given.h) from the latest earlier row that does. A chunk in which any row
 * gains a property is written again, with the same rows at the same positions. So all later steps need only the last row.
 */
#ifndef WORKER_LOAD_FOLD_H
#define WORKER_LOAD_FOLD_H

#include "worker/load/match.h"
#include "worker/load/staged_rows.h"

#define WK_FOLD_NO_ROW UINT64_MAX

typedef struct wk_fold {
    wk_match chunk;       /* only spool, schema, type and staged count */
    uint32_t item;        /* of the chunk, in `rows` and in the list */
    wk_staged_rows *rows; /* all chunks, with `reads_all` */
    const char *list;     /* of events (events.h): each names a last row, and an earlier one as `other` */
    const char *absent;   /* the file that gets the absent values of the new chunk */
    const char *prefix;   /* of the names of its fragment and runs, */
    uint64_t number;      /* which have WK_SINK_NAMES numbers from this one */
    st_compression compression;
    uint64_t slice; /* positions whose events are in memory at a time */
} wk_fold;

/* *ret_add has no rows if the chunk stays as it is. *ret_conflict is the first position whose key has two different values of one
 * property, or WK_FOLD_NO_ROW. */
sluice_status wk_fold_chunk(const wk_fold *request, st_edit_add *ret_add, uint64_t *ret_conflict, sluice_error *err);

#endif
