/*
 * Packed integers: each is stored as its distance from a line, in as many bits as the largest distance needs. Any one can be read
 * alone. The line is level, unless the integers ascend, as row ids and the offsets of texts do.
 *
 *   value i = (base + (i * slope >> 16) + distance i) * scale, modulo 2^64
 */
#ifndef STORE_PACK_INTEGERS_H
#define STORE_PACK_INTEGERS_H

#include "platform/buffer.h"
#include "store/arrow/column.h"
#include "store/pack/packed.h"

/* Decoders may read so many bytes past their input, and write so many past their output. Those bytes never affect a result. */
#define ST_PACK_SLACK 32u

#define ST_SLOPE_BITS 16u /* of its fraction */

typedef struct st_integers {
    const uint8_t *distances;
    uint64_t base, slope, scale;
    unsigned width; /* at most ST_SHORT_BITS, or 64 */
} st_integers;

/* Appends a multiple of 8 bytes. Overwrites `values`, of which there is at least one. */
sluice_status st_integers_pack(int64_t *values, uint64_t count, pf_buffer *out, sluice_error *err);
/* Takes `count` integers from the start of *input, which they then borrow. False if they are malformed. */
bool st_integers_take(st_datum *input, uint64_t count, st_integers *ret_integers);
void st_integers_read(const st_integers *integers, uint64_t first, uint64_t count, uint64_t *restrict ret_values);

static inline uint64_t st_integers_at(const st_integers *integers, uint64_t i)
{
    const uint64_t distance = st_bits_at(integers->distances, i * integers->width, integers->width);
    return (integers->base + (i * integers->slope >> ST_SLOPE_BITS) + distance) * integers->scale;
}

/* Takes `length` bytes from the start of *input, and their padding to a multiple of 8. NULL if it is too short. */
static inline const uint8_t *st_pack_take(st_datum *input, uint64_t length)
{
    const uint8_t *bytes = input->bytes;

    if (length > input->length || (length + 7) / 8 * 8 > input->length)
        return NULL;
    length = (length + 7) / 8 * 8;
    *input = (st_datum){bytes + length, input->length - length};
    return bytes;
}

#endif
