/*
 * What earlier commits have done to the *counters* of a merge or an undo: the properties with the rule `sum`.
 *
 * That rule adds changes, which is right only if each is an increment. A change counts as one only if its commit says so
 * (store/state/assignments.h). Every other write states its values.
 * So once a value was summed, the commits that the sides do not share are searched, and the merge warns if one of them has
 * stated another value for a counter. If gc has expired what would show that, it warns too.
 * A counter that takes the source's value counts as summed too, if the target has rewritten its row since the base.
 * Two resets show only in the rows: one that was deleted and created again, and a negative sum of values that are not negative.
 *
 * The search reads the metadata of each such commit, and compares the rows of those that may have stated a counter.
 *
 * Any gc removes a branch that was merged and deleted. So a merge under this rule whose new commits state no counter gets a
 * *mark* in its trailer (store/state/trailer.h), and later searches need none of those commits. If they state other values,
 * the mark holds only for the same rules.
 */
#ifndef ADAPTERS_MERGE_MERGE_COUNTERS_H
#define ADAPTERS_MERGE_MERGE_COUNTERS_H

#include "adapters/merge/merge_job.h"

/* Has the commit updated a counter, or has gc expired what would show it? */
sluice_status mrg_may_have_changed_counter(mrg_job *job, const st_reach *commit, bool *ret_may, sluice_error *err);
/* Gives the planned merge its mark, if it qualifies. `target` is from st_histories_for_merge. */
sluice_status mrg_mark_increments(mrg_job *job, const st_history *target, sluice_error *err);
/* After the rows are merged: adds at most one warning. `target` is as above, or NULL for an undo. */
sluice_status mrg_warn_of_sums(mrg_job *job, const st_history *target, sluice_error *err);

#endif
