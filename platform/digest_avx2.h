/*
 * For digest.c: XXH3 compiled for AVX2, which is over twice as fast on long inputs as the system's library. The results are
 * the same. On x86-64, call these only if the processor has AVX2.
 */
#ifndef PLATFORM_DIGEST_AVX2_H
#define PLATFORM_DIGEST_AVX2_H

#include "platform/digest.h"

uint64_t pf_xxh64_avx2(const void *bytes, size_t length);
pf_xxh128 pf_xxh128_avx2(const void *bytes, size_t length);

#endif
