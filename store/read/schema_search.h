/*
 * Searches among a schema's types or rules, whose results the process remembers. So a small write takes no time for the
 * types and rules that do not concern it. A recast snapshot's schema has no identity, and is searched each time.
 */
#ifndef STORE_READ_SCHEMA_SEARCH_H
#define STORE_READ_SCHEMA_SEARCH_H

#include "store/read/snapshot.h"

/* The result depends on the arguments alone. */
typedef bool st_schema_test(const st_schema *schema, uint32_t subject, uint32_t index);

/* The lowest index in [first, end) that passes the test, or else `end`. */
uint32_t st_schema_search(const st_snapshot *snapshot, st_schema_test *test, uint32_t subject, uint32_t first,
                          uint32_t end);

static inline bool st_schema_passes(const st_snapshot *snapshot, st_schema_test *test, uint32_t index)
{
    return st_schema_search(snapshot, test, 0, index, index + 1) == index;
}

#endif
