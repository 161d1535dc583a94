/*
 * Numbers of 0 to 64 bits that follow each other without gaps, the lowest bits first: of columns, runs and adjacency.
 */
#ifndef STORE_PACK_PACKED_H
#define STORE_PACK_PACKED_H

#include "platform/bytes.h"

#define ST_SHORT_BITS 57u /* a number of so many lies in eight bytes, wherever it begins */

static inline unsigned st_width_of(uint64_t value)
{
    return value ? 64u - (unsigned)__builtin_clzll(value) : 0;
}

typedef struct st_bit_writer {
    uint8_t *at;
    uint64_t word;
    unsigned used; /* bits of `word`, below 64 */
} st_bit_writer;

static inline void st_put_bits(st_bit_writer *w, uint64_t value, unsigned bits)
{
    w->word |= value << w->used;
    if (w->used + bits < 64) {
        w->used += bits;
        return;
    }
    pf_put_u64(w->at, w->word);
    w->at += 8;
    w->word = w->used ? value >> (64 - w->used) : 0; /* the rest of the value */
    w->used = w->used + bits - 64;
}

/* Up to the next whole byte. */
static inline void st_end_bits(st_bit_writer *w)
{
    for (unsigned done = 0; done < w->used; done += 8)
        *w->at++ = (uint8_t)(w->word >> done);
    w->word = w->used = 0;
}

/* The number that begins at this bit. Reads up to 16 bytes from its first byte on. */
static inline uint64_t st_bits_at(const uint8_t *bytes, uint64_t bit, unsigned bits)
{
    if (bits == 0)
        return 0;
    const uint8_t *at = bytes + bit / 8;
    unsigned skipped = (unsigned)(bit % 8);
    uint64_t value = pf_get_u64(at) >> skipped;
    if (skipped + bits > 64)
        value |= pf_get_u64(at + 8) << (64 - skipped);
    return value & UINT64_MAX >> (64 - bits);
}

/* Number `i` of those of `bits` bits. */
static inline uint64_t st_get_bits(const uint8_t *bytes, unsigned i, unsigned bits)
{
    return st_bits_at(bytes, (uint64_t)i * bits, bits);
}

#endif
