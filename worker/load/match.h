/*
 * Looks up the keys of a chunk's rows in the base, and reports the location of each stored row (--mode upsert).
 */
#ifndef WORKER_LOAD_MATCH_H
#define WORKER_LOAD_MATCH_H

#include "worker/load/side.h"

#define WK_MATCH_NONE UINT64_MAX /* a row that the base does not have */

typedef struct wk_match {
    const wk_spool *spool;
    uint32_t plan; /* the number of the plan whose base it is */
    const st_schema *schema;
    const st_type_def *type;
    st_snapshot *base;
    const wk_staged *staged; /* of the chunk */
    st_row_set *dead;        /* positions that are passed over; NULL: none */
    uint64_t low, high;      /* the positions that are looked at */
    bool has_few_rows;       /* the job, in all its chunks of the type (WK_PLAIN_FEW_ROWS) */
} wk_match;

/* The chunks of a type are matched `slice` rows at a time. Is merging the keys of the base into a directory first less
 * work than each slice's own search? In these two, only spool, plan, type and base of the request count. */
sluice_status wk_match_wants_directory(const wk_match *request, const wk_catalogue *chunks, uint64_t slice,
                                       bool *ret_wants, sluice_error *err);
sluice_status wk_match_make_directory(const wk_match *request, sluice_error *err);
/* Sets places[position - low] to the wk_row_code of each row that the base has, where all were WK_MATCH_NONE;
 * *ret_count is how many there are. `places` NULL: one is enough to know. */
sluice_status wk_match_rows(const wk_match *request, uint64_t *places, uint64_t *ret_count, sluice_error *err);

#endif
