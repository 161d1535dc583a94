/*
 * The matches of one slice of a chunk (match.h), grouped by stored fragment, as a file of the attempt. A task that updates a
 * fragment reads its group from the files of all slices, so the input may have any order.
 *
 * The file has the start of each group and the end of the last, then the groups. One more group follows those of the fragments,
 * and lists the new rows. Skipped rows are in no group.
 */
#ifndef WORKER_LOAD_MATCHES_H
#define WORKER_LOAD_MATCHES_H

#include "worker/sink/spool.h"

typedef struct wk_matched {
    uint32_t staged, stored; /* positions in the chunk, and in the group's fragment */
} wk_matched;

typedef struct wk_matches {
    const wk_spool *spool;
    char name[WK_SPOOL_NAME];
    uint32_t fragments; /* of the base; also the number of the group of new rows */
    pf_map map;         /* once a group was read; the owner unmaps it */
} wk_matches;

/* `places` is as in wk_complete, for the positions [low, high). Adds the size of each group to `sizes`. */
sluice_status wk_matches_write(const wk_matches *file, const uint64_t *places, uint64_t low, uint64_t high,
                               uint32_t *sizes, sluice_error *err);
sluice_status wk_matches_read(wk_matches *file, uint32_t group, const wk_matched **ret_rows, uint32_t *ret_count,
                              sluice_error *err);

#endif
