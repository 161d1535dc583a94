/*
 * Equal values that may be two increments.
 *
 * If both sides have changed a number to the same value, a merge takes that for one change. That is right if both have
 * assigned it, but it would lose one of two equal increments. So without a rule for the property, it is a conflict if:
 *
 * - a commit that only one side has says that it incremented or derived the property in that type (store/state/assignments.h);
 * - gc has expired what a side's commits said, and none of those that remain may have assigned the stored row's value;
 * - gc has left nothing of some commits on both sides;
 * - each side has taken back a commit that the other has not, since an undo under the rule `sum` subtracts;
 * - or the source has added the rule `sum` for it, which does not apply to its own merge (merge_ruled.c).
 *
 * Other values, such as lists and dates, are a conflict only in the first case, and only while the commit has its mark.
 *
 * An undo asks only the commits after the undone one, so that it can be repeated.
 */
#ifndef ADAPTERS_MERGE_SUMS_MERGE_INCREMENTS_H
#define ADAPTERS_MERGE_SUMS_MERGE_INCREMENTS_H

#include "adapters/merge/base/merge_job.h"

typedef enum mrg_equal_change {
    MRG_STORED_NUMBER,
    MRG_FIRST_NUMBER, /* the base lacks the row */
    MRG_STORED_OTHER  /* a value that is no number, in a row of the base */
} mrg_equal_change;

/* May an equal change of this property be an increment? */
sluice_status mrg_may_be_incremented(mrg_job *job, mrg_table *table, const char *property, mrg_equal_change change,
                                     bool *ret_may, sluice_error *err);

#endif
