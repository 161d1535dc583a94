/* Reviewing and reporting the warnings of a plan (review.h). */
#include "ops/write/review.h"
#include <assert.h>

static const struct {
    op_warning code;
    const char *prefix;
} kinds[] = {
    [AD_WARN_ROWS_SIMILAR] = {OP_WARN_ROWS_SIMILAR, "warning: "},
    [AD_WARN_LINK_MIXED] = {OP_WARN_LINK_MIXED, "warning: "},
    [AD_WARN_TERMS_UNITED] = {OP_WARN_TERMS_UNITED, "warning: "},
    [AD_WARN_SPELLING_LOST] = {OP_WARN_SPELLING_LOST, "warning: "},
    [AD_WARN_VECTORS_UNINDEXED] = {OP_WARN_VECTORS_UNINDEXED, "warning: "},
    [AD_WARN_MAP_AS_POINT] = {OP_WARN_MAP_AS_POINT, "warning: "},
    [AD_WARN_RULES_CHANGED] = {OP_WARN_RULES_CHANGED, "warning: "},
    [AD_WARN_RULE_UNUSED] = {OP_WARN_RULE_UNUSED, ""},
    [AD_WARN_ALREADY_UNDONE] = {OP_WARN_ALREADY_UNDONE, "warning: "},
    [AD_WARN_SCHEMA_KEPT] = {OP_WARN_SCHEMA_KEPT, "warning: "},
    [AD_WARN_RULE_DROPPED] = {OP_WARN_RULE_DROPPED, "warning: "},
    [AD_WARN_NOTHING_UNDONE] = {OP_WARN_NOTHING_UNDONE, "warning: "},
    [AD_WARN_ROWS_KEPT] = {OP_WARN_ROWS_KEPT, "warning: "},
    [AD_WARN_READING_CHANGED] = {OP_WARN_READING_CHANGED, "warning: "},
};
static_assert(sizeof kinds / sizeof *kinds == AD_WARNING_KINDS, "each kind has a code");

sluice_status op_raise_listed(op_call *call, const void *list, sluice_error *err)
{
    (void)err;
    for (ad_warning each = {0}; ad_warnings_next(list, &each);)
        op_warn(call, kinds[each.kind].code, "%s%s", kinds[each.kind].prefix, each.text);
    return SLUICE_OK;
}

static sluice_status approve_plan(void *context, sluice_error *err)
{
    op_review *review = context;
    const sluice_status status = op_warnings_try(review->call, review->warn, review->context, err);

    review->has_refused = status != SLUICE_OK;
    return status;
}

ad_review op_review_hook(op_review *review)
{
    return (ad_review){op_is_strict(review->call) ? approve_plan : NULL, review};
}

sluice_status op_review_end(const op_review *review, sluice_status status, sluice_error *err)
{
    if (status == SLUICE_OK)
        return review->warn(review->call, review->context, err);
    if (review->has_refused)
        (void)review->warn(review->call, review->context, NULL); /* the refusal is the error */
    return status;
}
