/*
 * Sweeps that are slow under AddressSanitizer take a sample there, which SLUICE_SEED moves. Other builds, and
 * SLUICE_LONG, take every step. CI repeats a test that uses this in the ordinary build.
 */
#ifndef TESTS_SUPPORT_SAMPLE_H
#define TESTS_SUPPORT_SAMPLE_H

#include "tests/support/seeds.h"
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>

/* True for one of any `stride` consecutive steps. */
static inline bool sanitized_sample_has(uint64_t step, unsigned stride)
{
#ifdef __SANITIZE_ADDRESS__
    return getenv("SLUICE_LONG") || (step + test_seed()) % stride == 0;
#else
    (void)step, (void)stride;
    return true;
#endif
}

#endif
