/*
 * Copies single staged rows of any chunks into one scratch chunk, with its file of absent values. Completing that chunk
 * (complete.h) costs what its rows cost, and gives one pair of fragments.
 */
#ifndef WORKER_LOAD_GATHER_H
#define WORKER_LOAD_GATHER_H

#include "worker/load/upsert.h"

typedef struct wk_gather {
    wk_upsert layout, chunk; /* the second is open on the chunk of the last row */
    wk_upsert_output out;
    pf_buffer absent;
} wk_gather;

/* Only spool, schema, type and base of `like` count. The scratch file takes one of WK_SINK_NAMES names from `number` on.
 * Call wk_gather_close also if this fails. */
sluice_status wk_gather_open(wk_gather *gather, const wk_match *like, uint64_t number, sluice_error *err);
void wk_gather_close(wk_gather *gather);
/* `absent` is the chunk's file of absent values, or NULL. Rows of one chunk should follow each other. */
sluice_status wk_gather_add(wk_gather *gather, const wk_staged *chunk, const char *absent, uint64_t position,
                            sluice_error *err);
/* Also writes the file `absent`. The caller frees *ret_chunk. */
sluice_status wk_gather_finish(wk_gather *gather, const char *absent, wk_staged *ret_chunk, sluice_error *err);

#endif
