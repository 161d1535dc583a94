/*
 * The warnings of a plan, and the hook by which a caller refuses the plan because of them.
 *
 * A plan lists its warnings where its caller can read them, and then calls ad_review_plan as its last step. The caller reports
 * that same list after the commit, so a reviewed plan has no warning that the review did not see.
 */
#ifndef ADAPTERS_COMMON_WARNINGS_H
#define ADAPTERS_COMMON_WARNINGS_H

#include "platform/buffer.h"

/* ops/write/review.c gives each its public code. */
typedef enum ad_warning_kind {
    AD_WARN_ROWS_SIMILAR,
    AD_WARN_LINK_MIXED,
    AD_WARN_TERMS_UNITED,
    AD_WARN_SPELLING_LOST,
    AD_WARN_VECTORS_UNINDEXED,
    AD_WARN_MAP_AS_POINT,
    AD_WARN_RULES_CHANGED,
    AD_WARN_RULE_UNUSED,
    AD_WARN_ALREADY_UNDONE,
    AD_WARN_SCHEMA_KEPT,
    AD_WARN_RULE_DROPPED,
    AD_WARN_NOTHING_UNDONE,
    AD_WARN_ROWS_KEPT,
    AD_WARN_READING_CHANGED,
    AD_WARNING_KINDS
} ad_warning_kind;

typedef struct ad_warnings { /* a zeroed one is empty */
    pf_buffer items;         /* for each a byte with its kind, and its zero-terminated text */
} ad_warnings;

typedef struct ad_warning {
    ad_warning_kind kind;
    const char *text; /* borrowed from the list */
} ad_warning;

sluice_status ad_warn(ad_warnings *list, ad_warning_kind kind, sluice_error *err, const char *fmt, ...) PF_PRINTF(4, 5);
/* Advances a zeroed *each to the first warning, and any other to the next. False after the last. */
bool ad_warnings_next(const ad_warnings *list, ad_warning *each);
void ad_warnings_free(ad_warnings *list); /* leaves it empty */

typedef struct ad_review {
    /* Runs for each plan, also of a dry run, but not for a retry that finds its receipt. An error ends the write without a
     * commit. NULL: every plan may commit. */
    sluice_status (*approve)(void *context, sluice_error *err);
    void *context;
} ad_review;

static inline sluice_status ad_review_plan(const ad_review *review, sluice_error *err)
{
    return review->approve ? review->approve(review->context, err) : SLUICE_OK;
}

#endif
