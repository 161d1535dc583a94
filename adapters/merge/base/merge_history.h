/*
 * What the commits of one side since the merge base show about a table (merge_replaced.c).
 */
#ifndef ADAPTERS_MERGE_BASE_MERGE_HISTORY_H
#define ADAPTERS_MERGE_BASE_MERGE_HISTORY_H

#include "adapters/merge/base/merge_job.h"
#include "store/state/replacements.h"

/* Has the source, or else the target, replaced the table? After gc, that may be uncertain. A sync keeps the
 * generated keys of nodes, so it does not count for those. */
sluice_status mrg_find_replacement(mrg_job *job, bool source, const st_type_def *type, st_replacement *ret_how,
                                   sluice_error *err);
static inline bool mrg_is_certain(st_replacement how)
{
    return how == ST_SYNCED || how == ST_OVERWRITTEN;
}
/* Have both sides replaced it? False for a type with a key. */
sluice_status mrg_both_replaced(mrg_job *job, const st_type_def *type, bool *ret_both, sluice_error *err);
/* Fills an empty buffer with the list of what the source's commits have replaced (store/state/replacements.h). */
sluice_status mrg_list_replaced(mrg_job *job, const st_history *target, pf_buffer *text, sluice_error *err);
/* Puts that list into the trailer. It must be called before mrg_mark_increments. */
sluice_status mrg_mark_replaced(mrg_job *job, const st_history *target, sluice_error *err);
/* Was the last replacement of the table a sync, on both sides? */
sluice_status mrg_both_synced(mrg_job *job, uint64_t table, bool *ret_both, sluice_error *err);
/* Has the source, or else the target, a revert after which no `schema apply` can have retyped the table? */
sluice_status mrg_was_reverted(mrg_job *job, bool source, uint64_t table, bool *ret_was, sluice_error *err);
/* May reverts have dropped what a side lacks? Not if the sides certainly have none, but have a `schema apply`. */
sluice_status mrg_drops_by_revert(mrg_job *job, bool *ret_may, sluice_error *err);
/* May the source, or else the target, have a `schema apply`? The source of an undo may. */
sluice_status mrg_may_have_applied(mrg_job *job, bool source, bool *ret_may, sluice_error *err);

/* Calls `each` for the commits that `own` has and `other` lacks, until it sets *stop. Sets *has_gaps if gc has dropped
 * the records of some. It skips the branches that gc has removed, which the merges that brought them still name. */
typedef sluice_status mrg_commit_fn(void *context, const st_reach *place, const st_record *record,
                                    const st_commit *commit, bool *stop, sluice_error *err);
sluice_status mrg_visit_commits(mrg_job *job, const st_history *own, const st_history *other, mrg_commit_fn *each,
                                void *context, bool *has_gaps, sluice_error *err);

/* Sets *has_removed if the merge has brought commits that `other` lacks, from a branch that gc has removed. */
sluice_status mrg_seek_removed_branch(st_graph *graph, const st_commit *merge, const st_history *other,
                                      bool *has_removed, sluice_error *err);

typedef PF_ARRAY(st_reach) mrg_commits;
/* Appends the parent of each revert of the source, or else the target. */
sluice_status mrg_find_reverted(mrg_job *job, bool source, mrg_commits *parents, sluice_error *err);

#endif
