/*
 * Little-endian integers at any alignment, as every stored format has them. The caller checks the bounds.
 */
#ifndef PLATFORM_BYTES_H
#define PLATFORM_BYTES_H

#include <stdint.h>

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "stored integers are copied without swapping bytes");

static inline uint16_t pf_get_u16(const uint8_t *bytes)
{
    uint16_t value;
    __builtin_memcpy(&value, bytes, sizeof value);
    return value;
}

static inline void pf_put_u16(uint8_t *bytes, uint16_t value)
{
    __builtin_memcpy(bytes, &value, sizeof value);
}

static inline uint32_t pf_get_u32(const uint8_t *bytes)
{
    uint32_t value;
    __builtin_memcpy(&value, bytes, sizeof value);
    return value;
}

static inline void pf_put_u32(uint8_t *bytes, uint32_t value)
{
    __builtin_memcpy(bytes, &value, sizeof value);
}

static inline uint64_t pf_get_u64(const uint8_t *bytes)
{
    uint64_t value;
    __builtin_memcpy(&value, bytes, sizeof value);
    return value;
}

static inline void pf_put_u64(uint8_t *bytes, uint64_t value)
{
    __builtin_memcpy(bytes, &value, sizeof value);
}

#endif
