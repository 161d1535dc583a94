/* See crc32c.h. */
#include "platform/crc32c.h"
#include "platform/bytes.h"
#include "platform/check.h"

#ifdef __x86_64__
#include <nmmintrin.h>

bool pf_crc32c_is_available(void)
{
    return __builtin_cpu_supports("sse4.2");
}

__attribute__((target("sse4.2"))) uint32_t pf_crc32c(uint32_t crc, const uint8_t *bytes, size_t length)
{
    uint64_t state = ~crc;
    size_t at = 0;

    for (; length - at >= sizeof state; at += sizeof state)
        state = _mm_crc32_u64(state, pf_get_u64(bytes + at));
    for (; at < length; at++)
        state = _mm_crc32_u8((uint32_t)state, bytes[at]);
    return ~(uint32_t)state;
}
#else
bool pf_crc32c_is_available(void)
{
    return false;
}

uint32_t pf_crc32c(uint32_t crc, const uint8_t *bytes, size_t length)
{
    (void)bytes, (void)length;
    PF_ALWAYS(pf_crc32c_is_available());
    return crc;
}
#endif
