/*
 * Numbers that tests can change (docs/internals/testing.md).
 */
#ifndef PLATFORM_TEST_SWITCH_H
#define PLATFORM_TEST_SWITCH_H

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* The number in an environment variable, in builds with failpoints. */
static inline int64_t pf_test_switch(const char *name, int64_t otherwise)
{
    const char *text = SLUICE_FAILPOINTS ? getenv(name) : NULL;
    return text ? strtoll(text, NULL, 10) : otherwise;
}

/* Does SLUICE_TEST_WITHOUT turn this optimization of reads off? It lists names, of which none contains another, or is "all". */
static inline bool pf_test_without(const char *optimization)
{
    const char *text = SLUICE_FAILPOINTS ? getenv("SLUICE_TEST_WITHOUT") : NULL;
    return text && (strcmp(text, "all") == 0 || strstr(text, optimization));
}

#endif
