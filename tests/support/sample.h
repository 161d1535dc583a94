/*
 * A sweep that is slow under a sanitizer has a sampled form, which takes only some of its steps. tests/plan.txt chooses
 * the form under ASan, and CI also runs the full form of every test.
 */
#ifndef TESTS_SUPPORT_SAMPLE_H
#define TESTS_SUPPORT_SAMPLE_H

#include "tests/support/seeds.h"
#include <stdbool.h>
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
