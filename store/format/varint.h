/*
 * Varints (unsigned LEB128): seven bits in each byte, the lowest first. The high bit is set in every byte but the last.
 *
 * Writers produce the shortest form, and readers also accept padded ones. All is inline, since loads call it for each value.
 */
#ifndef STORE_FORMAT_VARINT_H
#define STORE_FORMAT_VARINT_H

#include "platform/buffer.h"

#define ST_VARINT_BYTES   10u /* the most that 64 bits need */
#define ST_VARINT32_BYTES 5u

/* Returns the end of the varint. */
static inline uint8_t *st_varint_put(uint8_t *to, uint64_t number)
{
    for (; number >= 0x80; number >>= 7)
        *to++ = (uint8_t)(number | 0x80);
    *to++ = (uint8_t)number;
    return to;
}

/* The caller has reserved the room. */
static inline void st_varint_append(pf_buffer *buffer, uint64_t number)
{
    const uint8_t *end = st_varint_put(buffer->data + buffer->length, number);
    buffer->length = (size_t)(end - buffer->data);
}

/* Reads a varint and advances *at. False if it is truncated, or longer than `most_bytes`, which is at most
 * ST_VARINT_BYTES. Bits beyond the 64th are dropped. */
static inline bool st_varint_get(const uint8_t **at, const uint8_t *end, unsigned most_bytes, uint64_t *ret_number)
{
    uint64_t number = 0;
    for (unsigned shift = 0; *at < end && shift < 7 * most_bytes; shift += 7) {
        const uint8_t byte = *(*at)++;
        number |= (uint64_t)(byte & 0x7F) << shift;
        if (byte < 0x80) {
            *ret_number = number;
            return true;
        }
    }
    return false;
}

/* Likewise, with at most ST_VARINT32_BYTES. Bits beyond the 32nd are dropped. */
static inline bool st_varint_get32(const uint8_t **at, const uint8_t *end, uint32_t *ret_number)
{
    uint64_t number = 0;
    if (!st_varint_get(at, end, ST_VARINT32_BYTES, &number))
        return false;
    *ret_number = (uint32_t)number;
    return true;
}

/* Reads a varint without any check, so it is only for bytes that the same operation has written. */
static inline uint64_t st_varint_take(const uint8_t **at)
{
    uint64_t number = *(*at)++;
    if (number < 0x80)
        return number;
    number &= 0x7F;
    for (unsigned shift = 7;; shift += 7) {
        const uint8_t byte = *(*at)++;
        number |= (uint64_t)(byte & 0x7F) << shift;
        if (byte < 0x80)
            return number;
    }
}

/* Maps 0, -1, 1, -2, ... in two's complement to 0, 1, 2, 3, ..., so that small negative numbers have short varints. */
static inline uint64_t st_zigzag_encode(uint64_t number)
{
    return number << 1 ^ (0 - (number >> 63));
}

static inline uint64_t st_zigzag_decode(uint64_t code)
{
    return code >> 1 ^ (0 - (code & 1));
}

#endif
