/* See digest_avx2.h. CMakeLists.txt sets the instruction set of this file. */
#include "platform/digest_avx2.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

uint64_t pf_xxh64_avx2(const void *bytes, size_t length)
{
    return XXH3_64bits(bytes, length);
}

pf_xxh128 pf_xxh128_avx2(const void *bytes, size_t length)
{
    const XXH128_hash_t hash = XXH3_128bits(bytes, length);
    return (pf_xxh128){.low = hash.low64, .high = hash.high64};
}
