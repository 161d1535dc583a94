/*
 * A sweep that is slow under a sanitizer has a sampled form, which takes only some of its steps. scripts/test asks for that
 * form under a sanitizer. CI runs the full form in the ordinary build.
 */
#ifndef TESTS_SUPPORT_SAMPLE_H
#define TESTS_SUPPORT_SAMPLE_H

#include "tests/support/seeds.h"
#include <stdint.h>
#include <stdlib.h>

static inline bool test_is_sampled(void)
{
    return getenv("SLUICE_TEST_SAMPLED") != NULL;
}

/* In a sampled form, true for one of any `stride` consecutive steps, which SLUICE_SEED chooses. SLUICE_LONG takes all. */
static inline bool sanitized_sample_has(uint64_t step, unsigned stride)
{
    return !test_is_sampled() || getenv("SLUICE_LONG") || (step + test_seed()) % stride == 0;
}

#endif
