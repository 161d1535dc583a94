/*
 * What merge_decide.c needs to merge `_labels` and `_extra` by member.
 */
#ifndef ADAPTERS_MERGE_MERGE_MEMBERS_H
#define ADAPTERS_MERGE_MERGE_MEMBERS_H

#include "adapters/merge/merge_job.h"
#include "store/schema/extra.h"

typedef struct mrg_likeness {
    bool sides;        /* equal each other */
    bool ours, theirs; /* equals the base */
} mrg_likeness;

sluice_status mrg_compare_member(const st_extra extras[CO_SIDES], const char *name, size_t length,
                                 mrg_likeness *ret_same, sluice_error *err);
/* Both write the merged cell to an empty buffer. Labels never conflict. Members that have a column are not counted in
 * *ret_clashes, because they are compared together with it. */
sluice_status mrg_blend_labels(const st_type_def *type, const st_row_cursor *const rows[CO_SIDES], uint32_t column,
                               pf_buffer *merged, sluice_error *err);
sluice_status mrg_blend_extra(const st_type_def *type, const st_extra extras[CO_SIDES], pf_buffer *merged,
                              bool *ret_clashes, sluice_error *err);

#endif
