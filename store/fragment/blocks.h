/*
 * Checksums of mapped files by blocks of 64 KiB: XXH3-128 (low, high: 16 bytes) of each, what runs and adjacency have
 * in their footers.
 */
#ifndef STORE_FRAGMENT_BLOCKS_H
#define STORE_FRAGMENT_BLOCKS_H

#include "platform/bytes.h"
#include "platform/digest.h"
#include "store/fragment/sealed.h"

#define ST_BLOCK        65536u
#define ST_BLOCK_DIGEST 16u

/* Digests of the blocks in `bytes`, which begin a block, into `digests`; returns how many. */
static inline uint64_t st_blocks_digest(const uint8_t *bytes, size_t length, uint8_t *digests)
{
    uint64_t blocks = 0;
    for (size_t at = 0; at < length; at += ST_BLOCK, blocks++) {
        pf_xxh128 digest = pf_xxh128_of(bytes + at, length - at < ST_BLOCK ? length - at : ST_BLOCK);
        pf_put_u64(digests + ST_BLOCK_DIGEST * blocks, digest.low);
        pf_put_u64(digests + ST_BLOCK_DIGEST * blocks + 8, digest.high);
    }
    return blocks;
}

#endif
