/*
 * Numbers that tests can change (docs/internals/testing.md).
 */
#ifndef PLATFORM_TEST_SWITCH_H
#define PLATFORM_TEST_SWITCH_H

#include <stdint.h>
#include <stdlib.h>

/* The number in an environment variable, in builds with failpoints. */
static inline int64_t pf_test_switch(const char *name, int64_t otherwise)
{
    const char *text = SLUICE_FAILPOINTS ? getenv(name) : NULL;
    return text ? strtoll(text, NULL, 10) : otherwise;
}

#endif
