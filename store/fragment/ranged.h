/*
 * Ranged files: the mapping of an immutable file, whose bytes may still be on an object store. Fragments, runs, adjacency
 * and index files are all read through it. In a directory it is a plain mapping.
 *
 * A reader uses only bytes that have passed st_ranged_check, or a footer that it has authenticated itself. So it cannot
 * take a hole for data. When ranges no longer pay, cannot be had or fail a check, the file moves from its partial copy
 * (store/bucket/partial.h) to a complete one, and `data` changes. Two invariants make that safe:
 *
 *   1. The partial copy stays mapped until the file is closed, so pointers to checked bytes stay valid.
 *   2. What was checked in the partial copy is compared with the complete one, so it need not be checked again.
 *
 * A pointer must therefore be computed from `data` after the check of its bytes, never before.
 */
#ifndef STORE_FRAGMENT_RANGED_H
#define STORE_FRAGMENT_RANGED_H

#include "platform/digest.h"
#include "store/bucket/partial.h"
#include "store/fragment/sealed.h"

typedef struct st_byte_range {
    uint64_t offset, length;
} st_byte_range;

typedef struct st_ranged {
    const uint8_t *data;
    uint64_t length;
    pf_volume *volume; /* NULL: nothing can be fetched or repaired, and missing bytes are CORRUPT */
    const char *path;  /* borrowed */
    bool is_partial;   /* `data` shows `partial` */
    st_partial *partial;
    pf_buffer checked; /* st_byte_range, while it is partial */
    pf_map whole;
} st_ranged;

/* Opens a sealed file of exactly `bytes` bytes. Its last `tail` bytes are fetched, or expected. The caller closes it, also on
 * failure. */
sluice_status st_ranged_open(pf_volume *volume, const char *path, uint64_t bytes, st_fetch mode, uint64_t tail,
                             st_ranged *ret_file, sluice_error *err);
/* Takes over a partial copy. The result has no volume. */
st_ranged st_ranged_adopt(st_partial *partial, const char *path, uint64_t bytes);
void st_ranged_close(st_ranged *file); /* on any thread; safe on a zeroed one */

bool st_ranged_has(const st_ranged *file, st_byte_range range);
/* Adds a range to the next fetch, so that several share one round of requests. */
void st_ranged_want(st_ranged *file, st_byte_range range);
/* Announces a read of a complete copy. If the range is not cached, the disk then reads it alone, where a page fault would
 * read hundreds of KiB around it. A pass over the file is faster without this. */
void st_ranged_expect(const st_ranged *file, st_byte_range range);
/* Makes a range present, but does not verify it. */
sluice_status st_ranged_fetch(st_ranged *file, st_byte_range range, sluice_error *err);

typedef struct st_checksum {
    pf_xxh128 digest;
    bool is_short; /* `digest.low` is an XXH3-64 */
} st_checksum;
/* Fetches and verifies a range, and replaces a damaged copy. *ret_intact is false if the stored file is damaged. */
sluice_status st_ranged_check(st_ranged *file, st_byte_range range, st_checksum expected, bool *ret_intact,
                              sluice_error *err);

typedef struct st_blocks { /* a part of a file with a checksum for each block (blocks.h) */
    st_byte_range range;
    const uint8_t *digests;
    uint8_t *checked; /* for each block */
} st_blocks;
/* The blocks that hold a range of that part, as a range of the file. */
st_byte_range st_blocks_around(st_byte_range part, st_byte_range within);
/* Checks those that are not checked yet, after one fetch. CORRUPT if one is damaged. */
sluice_status st_ranged_check_blocks(st_ranged *file, const st_blocks *blocks, st_byte_range within, sluice_error *err);

#endif
