/*
 * Equal values that may be two increments.
 *
 * If both sides have changed a number to the same value, a merge takes that for one change. That is right if both have
 * assigned it, but it would lose one of two equal increments. So without a rule for the property, it is a conflict if:
 *
 * - a commit that only one side has says that it incremented or derived the property in that type (store/state/assignments.h);
 * - gc has expired what a side's commits said, and none of those that remain may have assigned the stored row's value;
 * - or the source has added the rule `sum` for it, which does not apply to its own merge (merge_ruled.c).
 *
 * An undo asks only the commits after the undone one, so that it can be repeated.
 */
#ifndef ADAPTERS_MERGE_SUMS_MERGE_INCREMENTS_H
#define ADAPTERS_MERGE_SUMS_MERGE_INCREMENTS_H

#include "adapters/merge/base/merge_job.h"

/* May an equal change of this property be an increment? `is_new`: the base lacks the row. */
sluice_status mrg_may_be_incremented(mrg_job *job, mrg_table *table, const char *property, bool is_new, bool *ret_may,
                                     sluice_error *err);

#endif
