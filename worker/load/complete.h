/*
 * Completes the rows of one chunk from the base, under one plan (--mode upsert). It works on one slice of rows at a
 * time, so that a chunk of many short records needs no more memory.
 *
 * A row with a new key is added as it was staged. A row whose key exists takes the key's stored value, and every value
 * that its record omits, from the base. It is then added again under its row id, unless it is unchanged. A row is
 * skipped if a later one has the same key.
 *
 * If all rows are new, the chunk's staged fragment is used unchanged. Otherwise the added and updated rows are written
 * to new fragments, the updated ones in order of row id.
 */
#ifndef WORKER_LOAD_COMPLETE_H
#define WORKER_LOAD_COMPLETE_H

#include "worker/load/absent.h"
#include "worker/load/changed_cells.h"
#include "worker/load/gone.h"
#include "worker/load/keep.h"
#include "worker/load/match.h"
#include "worker/sink/sink.h"

#define WK_COMPLETE_PASSED (UINT64_MAX - 2) /* instead of a place: the row is passed over */

typedef struct wk_complete {
    const wk_spool *spool;
    const st_schema *schema;
    const st_type_def *type;
    st_snapshot *base;
    uint32_t plan;           /* whose base it is */
    const wk_staged *staged; /* of this chunk */
    st_row_set *dead;        /* positions of the chunk that are passed over; NULL: none */
    const char *absent;      /* the file of what its records did not give; NULL: they are complete */
    const wk_keep *keep;     /* see wk_upsert */
    bool is_gathered;        /* the chunk has records of any inputs */
    uint64_t *places;        /* per row of the slice, as wk_complete_match sets them; may be changed. NULL if all_new */
    const char *stem;        /* of the names of the files that it leaves in the attempt's folder */
    const char *prefix;      /* of the names of fragments and runs; the first 2 * WK_SINK_NAMES numbers from `number` */
    uint64_t number;
    uint64_t low, high; /* the positions of the slice */
    bool has_few_rows;  /* see wk_match */
    bool all_new; /* the base has no key of the chunk (wk_complete_any_known); nothing is dead; the slice is the whole
                     of it */
    st_compression compression; /* ST_COMPRESSION_UNSET: the table's */
    const char *const *if_same; /* properties (condition.h) */
    uint32_t if_same_count;
    wk_changed_cells *cells; /* gets those that change; may be NULL */
} wk_complete;

typedef struct wk_completed {
    wk_staged added,
        updated; /* without rows: nothing; a fault in `added`: the least of a row that cannot be completed */
} wk_completed;

void wk_completed_free(wk_completed *completed); /* its insides; safe on a zeroed one */
#define WK_COMPLETE_SLICE (UINT64_C(1) << 18)    /* rows */
/* Does the base have any key of the chunk? */
sluice_status wk_complete_any_known(const wk_complete *request, bool *ret_known, sluice_error *err);
/* Sets the request's places by looking up the keys. Dead rows are passed over. */
sluice_status wk_complete_match(const wk_complete *request, sluice_error *err);
sluice_status wk_complete_slice(const wk_complete *request, wk_completed *ret_completed, sluice_error *err);

#endif
