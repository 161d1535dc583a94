/*
 * A *directory* is one sorted file of the attempt that merges all runs of one side of a join (side.h).
 *
 * If every task looks up hashes from the whole range, each would have to scan or probe all runs, and the time would
 * grow with the product of both sizes. So the runs are merged once beforehand, and the tasks map the result.
 */
#ifndef WORKER_LOAD_DIRECTORY_H
#define WORKER_LOAD_DIRECTORY_H

#include "worker/load/stream.h"

/* Of the living rows, 16 bytes each; does nothing when it is there. */
sluice_status wk_directory_make(const wk_spool *spool, const char *name, wk_side *side, st_run_use use,
                                sluice_error *err);

typedef struct wk_directory {
    wk_side *side;
    uint32_t fragments; /* of the side */
    pf_map map;
    uint64_t at; /* the entry that the last search has ended at */
} wk_directory;

/* `side`: one like that which it was made of. */
sluice_status wk_directory_open(const wk_spool *spool, const char *name, wk_side *side, wk_directory *ret_directory,
                                sluice_error *err);
void wk_directory_close(wk_directory *directory); /* safe on a zeroed one */
/* Appends every entry with this hash, in the order of a stream. Quickest for hashes that ascend. */
sluice_status wk_directory_find(wk_directory *directory, uint64_t hash, wk_places *places, sluice_error *err);
/* The usual answer for the next of many ascending hashes, from a short walk: the wk_row_code of the only entry with it, or
 * UINT64_MAX for none. False: the hash is far ahead or has several entries, so it needs wk_directory_find. */
static inline bool wk_directory_step(wk_directory *directory, uint64_t hash, uint64_t *ret_row)
{
    enum { STRIDE = 8, WALK = 4 * STRIDE };
    const st_run_entry *entries = (const void *)directory->map.data;
    uint64_t at = directory->at;

    if (at + WALK >= directory->map.length / sizeof *entries || entries[at + WALK].hash <= hash)
        return false;
    while (entries[at + STRIDE].hash < hash)
        at += STRIDE;
    const st_run_entry *stride = entries + at;
    for (unsigned i = 0; i < STRIDE; i++) /* a branch on each entry would be mispredicted */
        at += stride[i].hash < hash;
    directory->at = at;
    *ret_row = entries[at].hash == hash ? entries[at].position : UINT64_MAX;
    return entries[at].hash != hash || (entries[at + 1].hash != hash && *ret_row >> 32 < directory->fragments);
}

#endif
