/*
 * What earlier commits have done to the *counters* of a merge or an undo: the properties with the rule `sum`.
 *
 * That rule adds changes, which is right only if each is an increment. A statement or a mutation is taken for one, since no
 * commit records how a value was computed. Every other write states its values: a load, a sync, a revert and an undo.
 * So once a value was summed, the commits that the sides do not share are searched, and the merge warns unless none of
 * those writes has changed a counter. If gc has expired what would show that, it warns too.
 *
 * The search reads the metadata of each such commit, and compares the rows of the writes that state values.
 */
#ifndef ADAPTERS_MERGE_MERGE_COUNTERS_H
#define ADAPTERS_MERGE_MERGE_COUNTERS_H

#include "adapters/merge/merge_job.h"

/* Has the commit updated a counter, or has gc expired what would show it? */
sluice_status mrg_may_have_changed_counter(mrg_job *job, const st_reach *commit, bool *ret_may, sluice_error *err);
/* After the rows are merged: adds at most one warning. */
sluice_status mrg_warn_of_sums(mrg_job *job, sluice_error *err);

#endif
