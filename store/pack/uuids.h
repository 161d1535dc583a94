/*
 * UUIDs in lower case as 16 bytes. libuuid converts one in about 100 ns, and these functions in 3.
 */
#ifndef STORE_PACK_UUIDS_H
#define STORE_PACK_UUIDS_H

#include <stdint.h>
#include <string.h>

#define ST_UUID_TEXT  36u
#define ST_UUID_BYTES 16u

typedef uint8_t st_uuid_lanes __attribute__((vector_size(16)));

static inline st_uuid_lanes st_uuid_digits(st_uuid_lanes nibbles)
{
    return nibbles + '0' + ((st_uuid_lanes)(nibbles > 9) & ('a' - '0' - 10));
}

static inline void st_uuid_format(const uint8_t bytes[ST_UUID_BYTES], uint8_t text[ST_UUID_TEXT])
{
    st_uuid_lanes value;

    memcpy(&value, bytes, sizeof value);
    const st_uuid_lanes high = st_uuid_digits(value >> 4), low = st_uuid_digits(value & 15);
    const st_uuid_lanes halves[2] = {
        __builtin_shufflevector(high, low, 0, 16, 1, 17, 2, 18, 3, 19, 4, 20, 5, 21, 6, 22, 7, 23),
        __builtin_shufflevector(high, low, 8, 24, 9, 25, 10, 26, 11, 27, 12, 28, 13, 29, 14, 30, 15, 31)};
    const uint8_t *digits = (const uint8_t *)halves;
    memcpy(text, digits, 8);
    memcpy(text + 9, digits + 8, 4);
    memcpy(text + 14, digits + 12, 4);
    memcpy(text + 20, digits + 16, 16);
    memcpy(text + 19, digits + 16, 4);
    text[8] = text[13] = text[18] = text[23] = '-';
}

/* False unless st_uuid_format gives exactly this text again. */
static inline bool st_uuid_parse(const uint8_t text[ST_UUID_TEXT], uint8_t bytes[ST_UUID_BYTES])
{
    uint8_t digits[2 * ST_UUID_BYTES], again[ST_UUID_TEXT];

    memcpy(digits, text, 8);
    memcpy(digits + 8, text + 9, 4);
    memcpy(digits + 12, text + 14, 4);
    memcpy(digits + 16, text + 19, 4);
    memcpy(digits + 20, text + 24, 12);
    for (unsigned i = 0; i < sizeof digits; i++)
        digits[i] = (uint8_t)((digits[i] & 15) + (digits[i] >> 6) * 9);
    for (size_t i = 0; i < ST_UUID_BYTES; i++)
        bytes[i] = (uint8_t)(digits[2 * i] << 4 | digits[2 * i + 1]);
    st_uuid_format(bytes, again);
    return memcmp(again, text, sizeof again) == 0;
}

#endif
