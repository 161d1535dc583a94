/*
 * What a mutation or merge may put into its log record. Beyond it, all of its edits are staged and the write arms.
 */
#ifndef ADAPTERS_COMMON_RECORD_LIMITS_H
#define ADAPTERS_COMMON_RECORD_LIMITS_H

#include "store/schema/large.h"
#include "store/state/state.h"
#include <stdlib.h>
#include <string.h>

#define AD_LISTED_MAX 65536u /* hashes of a read or change set; more count as the entire table */

/* Of one edit, before its size is tried. SLUICE_NO_ATTACH=1 in builds with failpoints: everything is staged. */
static inline bool ad_may_attach(uint64_t added_rows, uint64_t deleted_rows)
{
#if SLUICE_FAILPOINTS
    const char *off = getenv("SLUICE_NO_ATTACH");
    if (off && strcmp(off, "1") == 0)
        return false;
#endif
    return added_rows <= 2048 && deleted_rows <= ST_LISTED_ROWS_MAX;
}

/* What attached rows add to `all` below. Files would cost each small table of a large schema more than its rows. */
static inline uint64_t ad_record_cost(const st_schema *schema, uint64_t bytes)
{
    return bytes <= ST_ATTACHED_EDIT_MAX / 4 && st_schema_is_large(schema) ? bytes / 64 : bytes;
}

/* By the bytes of attached rows: of one edit, which needs as many for itself, and of all edits. */
static inline bool ad_fits_record(uint64_t own, uint64_t all)
{
    return own <= ST_ATTACHED_EDIT_MAX / 2 && all <= UINT64_C(4) * ST_ATTACHED_EDIT_MAX;
}

#endif
