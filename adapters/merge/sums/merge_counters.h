/*
 * What earlier commits have done to the *counters* of a merge or an undo: the properties with the rule `sum`.
 *
 * That rule adds changes, which is right only if each is an increment. A change counts as one only if its commit says so
 * (store/state/assignments.h). Every other write states its values.
 * So before a counter is summed, the commits that the sides do not share are searched. It is a conflict if one of them has
 * stated another value for that counter in any row of the type, or if gc has expired what would show that.
 * One reset shows only in the row: it was deleted and created again.
 *
 * An undo or a revert states no value: it *takes back* changes, and the sum is that of the remaining ones. That fails only
 * if both sides do so, since they may take back the same change. The source of an undo is such a side.
 *
 * `--on-conflict` never picks a side here, since that would discard the increments of rows that no commit has set. If one
 * side has only increments, it accepts the sum, which is the other side's value plus those. Otherwise the conflict stays.
 *
 * The search reads the metadata of each such commit, and compares the rows of those that may have stated a counter.
 *
 * Any gc removes a branch that was merged and deleted. So a merge under this rule whose new commits state no counter gets a
 * *mark* in its trailer (store/state/trailer.h), and later searches need none of those commits. If they state other values,
 * the mark holds only for the same rules.
 */
#ifndef ADAPTERS_MERGE_SUMS_MERGE_COUNTERS_H
#define ADAPTERS_MERGE_SUMS_MERGE_COUNTERS_H

#include "adapters/merge/base/merge_element.h"

/* Has the commit written values of its own? A merge has not, since its commits are judged themselves. */
bool mrg_writes_values(const st_commit *commit);
/* Has the commit updated a counter, or has gc expired what would show it? */
sluice_status mrg_may_have_changed_counter(mrg_job *job, const st_reach *commit, bool *ret_may, sluice_error *err);
/* Gives the planned merge its mark, if it qualifies. `target` is from st_histories_for_merge. */
sluice_status mrg_mark_increments(mrg_job *job, const st_history *target, sluice_error *err);
/* Sets the reason why the changes of this counter of a row must not be added, or NULL. It lasts until the next call. */
sluice_status mrg_check_sum(mrg_job *job, mrg_table *table, const char *property, const mrg_element sides[CO_SIDES],
                            const char **ret_obstacle, sluice_error *err);

#endif
