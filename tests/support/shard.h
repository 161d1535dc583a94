/* A long form that tests/long.txt splits gets SLUICE_SHARD=K/N, with K counted from 1, and takes every N-th item. */
#ifndef TESTS_SUPPORT_SHARD_H
#define TESTS_SUPPORT_SHARD_H

#include "tests/support/test.h"
#include <stdlib.h>

static inline bool test_in_shard(size_t item)
{
    char *text = getenv("SLUICE_SHARD");
    if (!text)
        return true;
    size_t shard = strtoul(text, &text, 10);
    size_t shards = *text == '/' ? strtoul(text + 1, NULL, 10) : 0;
    assert_in_range(shard, 1, shards);
    return shards > 0 && item % shards == shard - 1;
}

#endif
