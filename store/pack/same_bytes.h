/*
 * Comparing keys that were prefetched. memcmp reads whole vectors, and so waits for cache lines beyond a short key.
 */
#ifndef STORE_PACK_SAME_BYTES_H
#define STORE_PACK_SAME_BYTES_H

#include "platform/bytes.h"
#include <string.h>

static inline bool st_same_bytes(const uint8_t *a, const uint8_t *b, size_t length)
{
    if (length > 32)
        return memcmp(a, b, length) == 0;
    if (length < 4)
        return length == 0 || (a[0] == b[0] && a[length / 2] == b[length / 2] && a[length - 1] == b[length - 1]);
    uint32_t differ = (pf_get_u32(a) ^ pf_get_u32(b)) | (pf_get_u32(a + length - 4) ^ pf_get_u32(b + length - 4));
    for (size_t at = 4; at + 4 < length; at += 4)
        differ |= pf_get_u32(a + at) ^ pf_get_u32(b + at);
    return differ == 0;
}

#endif
