/*
 * The layout of a piece (key_pieces.h), in the byte order of the machine:
 *
 *   wk_piece_head
 *   wk_piece_slot[keys + 1]         the last has only the end of the text
 *   uint32_t[2^bucket_bits + 1]     the first slot of each bucket, and the number of keys
 *   the text of the keys
 *
 * The first bits of a hash choose the piece. The next 32 are its *tag*, and the first bits of the tag choose the bucket. A tag lies
 * next to its offset, so a lookup has three cache misses: the bucket, the slot and the text.
 */
#ifndef WORKER_LOAD_KEY_PIECE_FORMAT_H
#define WORKER_LOAD_KEY_PIECE_FORMAT_H

#include "store/arrow/column.h"

typedef struct wk_piece_head {
    uint32_t keys, bucket_bits;
} wk_piece_head;

typedef struct wk_piece_slot {
    uint32_t tag, offset;
} wk_piece_slot;

static inline uint32_t wk_piece_of(uint64_t hash, uint32_t piece_bits)
{
    return (uint32_t)(hash >> 32 >> (32 - piece_bits));
}

static inline uint32_t wk_piece_tag(uint64_t hash, uint32_t piece_bits)
{
    return (uint32_t)(hash << piece_bits >> 32);
}

static inline uint32_t wk_piece_bucket(uint32_t tag, uint32_t bucket_bits)
{
    return (uint32_t)((uint64_t)tag >> (32 - bucket_bits));
}

/* The order of keys with equal hashes. */
static inline int wk_piece_compare_texts(st_datum a, st_datum b)
{
    const int order = memcmp(a.bytes, b.bytes, a.length < b.length ? a.length : b.length);
    return order != 0 ? order : (a.length > b.length) - (a.length < b.length);
}

#endif
