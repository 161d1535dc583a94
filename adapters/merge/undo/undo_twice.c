/*
 * A merge of two branches that have each undone the same commit (undo_job.h).
 *
 * The rule `sum` would add both undos, and so subtract the commit's change twice. That is a conflict if both undos changed a
 * value that this merge sums, or if gc has expired what would show it. Undoing either undo makes the sum right.
 */
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/sums/merge_counters.h"
#include "adapters/merge/undo/undo_job.h"
#include <stdio.h>

static sluice_status check_pair(mrg_job *job, const mrg_undoing *ours, const mrg_undoing *theirs, sluice_error *err)
{
    char id[PF_ID_TEXT], text[160];
    bool counts = false;
    PF_TRY(mrg_may_have_changed_counter(job, &ours->place, &counts, err));
    if (counts)
        PF_TRY(mrg_may_have_changed_counter(job, &theirs->place, &counts, err));
    if (!counts || !mrg_lists_conflicts(job))
        return SLUICE_OK;
    pf_id_text(&ours->undone, id);
    (void)snprintf(text, sizeof text, "both branches have undone %s, which the rule sum would subtract twice", id);
    PF_TRY(mrg_row_conflict(job, SLUICE_MERGE_CONFLICT, "commit", NULL, NULL, &ours->commit, text, err));
    co_conflict *conflict = &job->result->conflicts[job->result->conflict_count - 1];
    conflict->theirs = theirs->commit;
    conflict->remedy = "undo one of the two undos on its branch, with the same rules; then merge again";
    return SLUICE_OK;
}

/* The merge's own histories may omit commits that only the target has (st_histories_for_merge). */
static sluice_status list_target_undos(mrg_job *job, mrg_undoings *ret_undos, sluice_error *err)
{
    st_history target = {0}, source = {0};
    sluice_status status;
    PF_GOTO(status, done, st_history_of(job->graph, st_snapshot_view(job->write->base), &target, err));
    PF_GOTO(status, done, st_history_of(job->graph, st_snapshot_view(job->source.snapshot), &source, err));
    status = mrg_list_undos(job, &target, &source, ret_undos, err);
done:
    st_history_free(&source);
    st_history_free(&target);
    return status;
}

sluice_status mrg_check_double_undos(mrg_job *job, const st_history *target, sluice_error *err)
{
    mrg_undoings ours = {0}, theirs = {0};
    sluice_status status;
    if (job->result->conflicts_found > 0 || job->result->settled == 0 || !mrg_has_sums(job))
        return SLUICE_OK;
    PF_GOTO(status, done, mrg_list_undos(job, &job->source_history, target, &theirs, err));
    if (theirs.count > 0) /* so most merges read only the source's commits */
        PF_GOTO(status, done, list_target_undos(job, &ours, err));
    for (size_t i = 0; i < ours.count; i++)
        for (size_t k = 0; k < theirs.count; k++)
            if (pf_id_equal(&ours.items[i].undone, &theirs.items[k].undone))
                PF_GOTO(status, done, check_pair(job, &ours.items[i], &theirs.items[k], err));
done:
    PF_ARRAY_FREE(&theirs);
    PF_ARRAY_FREE(&ours);
    return status;
}
