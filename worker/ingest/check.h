/*
 * Checks single values against the schema: minimum, maximum, enumeration, length and pattern. Also checks that no key
 * is NaN or infinite.
 */
#ifndef WORKER_INGEST_CHECK_H
#define WORKER_INGEST_CHECK_H

#include "store/schema/checker.h"
#include "worker/ingest/fault.h"

typedef struct wk_check {
    const st_property *property; /* NULL: only the rule for keys */
    bool is_key;                 /* a member of a node's key, of an end or of an edge's key */
    bool any;                    /* false: nothing to check */
    st_checker checker;
    st_match_watch *watch;    /* of the pattern; NULL unless the caller sets it */
    const st_type_def *owner; /* of the hidden property _labels or _extra; else NULL */
} wk_check;

/* `property` NULL for an end of an edge; `type` is the column's. */
sluice_status wk_check_make(const st_property *property, st_type type, bool is_key, wk_check *ret_check,
                            sluice_error *err);
/* Adds the rules of _labels and _extra (store/schema/labels.h), if the check is of one of these. */
void wk_check_hidden(wk_check *check, const st_type_def *owner);
void wk_check_free(wk_check *check); /* safe on a zeroed one */
/* Checks row `row` (not null) of a column; false: *fault has code and text, named after `name`. */
bool wk_check_value(const wk_check *check, const char *name, const st_column *column, uint64_t row, wk_fault *fault);

#endif
