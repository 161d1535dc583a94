/*
 * Scattered keys: temporary files that hold the keys of many rows, grouped by hash.
 *
 * A probe covers a range of hashes, whose rows lie in every batch. If it must compare their keys, each range would read
 * all batches. So a large load first copies the endpoints and the nodes' keys, in one pass, to files in which each range is
 * contiguous. A range then joins them in pieces that fit the processor's cache.
 *
 * A *bucket* holds the hashes with equal leading bits. A file is a sequence of segments. Each has the offsets of its
 * buckets' ends (u32, from the end of these offsets), and then the buckets. A bucket has records in any order: the hash
 * (u64), the key's length (u16), and the key, which is a single string as it is, or else its canonical bytes.
 * The file ends with its own size (u64), since a truncated one would hide endpoints from the check.
 *
 * The files only save work. If one is missing or malformed, the join decides nothing, and the probe reads the fragments.
 *
 * Crash rule: a file is complete or absent, is never synced, and is removed with the attempt at the latest.
 */
#ifndef WORKER_LOAD_SCATTER_H
#define WORKER_LOAD_SCATTER_H

#include "platform/array.h"
#include "worker/load/stream.h"

#define WK_BUCKET_BITS 10u

typedef struct wk_scatter_files { /* consecutive numbers; none if `count` is 0 */
    uint32_t first, count;
} wk_scatter_files;

typedef struct wk_scatter {
    const wk_spool *spool;
    uint32_t plan; /* files of different plans differ */
} wk_scatter;

/* Writes file `number`, which is one of `files`: its share of the live rows of the sides. The second side may be NULL. */
sluice_status wk_scatter_write(wk_scatter scatter, wk_scatter_files files, uint32_t number, wk_side *const sides[2],
                               const wk_run_plan *plan, sluice_error *err);
/* Removes the files of all plans. Several processes may do so at once, and then share the work. */
sluice_status wk_scatter_remove(const wk_spool *spool, sluice_error *err);

typedef struct wk_missing {
    bool is_known;             /* else `hashes` mean nothing */
    PF_ARRAY(uint64_t) hashes; /* ascending, perhaps repeated; the caller frees them */
} wk_missing;
/* Finds the hashes of the endpoints in a range of whole buckets that equal no node's key. They stay unknown if a file is
 * absent or malformed, or if they or the nodes of one bucket do not fit into memory. */
sluice_status wk_scatter_join(wk_scatter scatter, wk_scatter_files ends, wk_scatter_files nodes, wk_range range,
                              wk_missing *missing, sluice_error *err);

#endif
