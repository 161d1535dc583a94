/*
 * Refuses to delete the source of a merge while the target has undone or reverted its work (undo_job.h).
 *
 * The commits of such a merge still count as merged, so another merge does not bring them. The source is then the only
 * branch that has their changes.
 *
 * An undo names its commit. A plain revert does not record the state that it restored, so any that follows the source's work
 * counts. So does a commit that changed no row, since it may have dropped a property with its values.
 */
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/undo/undo_job.h"

typedef struct undone_search {
    const mrg_job *job;
    const mrg_undoings *undos; /* the target's undos and reverts */
    const mrg_undoing *found;  /* one that may have removed work of the source; or NULL */
} undone_search;

/* Is the commit the source's own, or a merge that has brought some of those? */
static bool has_work_of_source(const mrg_job *job, const st_reach *place, const st_commit *commit)
{
    bool has = place->incarnation == job->source_incarnation;
    for (uint32_t i = 0; i < commit->merged_count; i++)
        has |= commit->merged[i].incarnation == job->source_incarnation;
    return has;
}

/* Stops at a commit with work of the source that one of the undos has undone. */
static sluice_status judge_commit(void *context, const st_reach *place, const st_record *record,
                                  const st_commit *commit, bool *stop, sluice_error *err)
{
    undone_search *search = context;
    (void)record, (void)err;
    if (!has_work_of_source(search->job, place, commit))
        return SLUICE_OK;
    for (size_t i = 0; i < search->undos->count; i++)
        if (pf_id_equal(&search->undos->items[i].undone, &commit->id))
            search->found = &search->undos->items[i];
    *stop = search->found != NULL;
    return SLUICE_OK;
}

/* Is work of the source among the ancestors of a revert? It may be if gc has expired the revert's state. */
static sluice_status may_follow_source(const mrg_job *job, const mrg_undoing *revert, bool *ret_may, sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    st_history history = {0};
    sluice_status status = st_snapshot_open_commit(job->graph, &revert->place, &snapshot, err);
    *ret_may = true;
    if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    if (status == SLUICE_OK)
        status = st_history_of(job->graph, st_snapshot_view(snapshot), &history, err);
    if (status == SLUICE_OK)
        *ret_may = st_history_has(&history, &(st_reach){.incarnation = job->source_incarnation});
    st_history_free(&history);
    st_snapshot_close(snapshot);
    return status;
}

/* Finds the newest plain revert that follows work of the source. One that the source has too makes no difference. */
static sluice_status find_revert(undone_search *search, sluice_error *err)
{
    for (size_t i = 0; i < search->undos->count && !search->found; i++) {
        const mrg_undoing *one = &search->undos->items[i];
        bool follows = false;
        if (pf_id_is_nil(&one->undone) && !st_history_has(&search->job->source_history, &one->place))
            PF_TRY(may_follow_source(search->job, one, &follows, err));
        if (follows)
            search->found = one;
    }
    return SLUICE_OK;
}

/* Names the undo or revert, and the two ways on. */
static sluice_status fail_undone(const mrg_undoing *undo, sluice_error *err)
{
    char id[PF_ID_TEXT];
    pf_id_text(&undo->commit, id);
    pf_fail(err, SLUICE_USAGE, "the source is not deleted, because commit %s %s its work in the target", id,
            pf_id_is_nil(&undo->undone) ? "may have reverted" : "has undone");
    pf_hint(err, "to get back what that commit removed, undo it; to delete the source anyway, merge without "
                 "--delete-source, and then use `branch delete`");
    return SLUICE_USAGE;
}

/* Searches the target's commits after the source's fork. */
static sluice_status check_undos(mrg_job *job, const st_history *target, const st_history *before, sluice_error *err)
{
    mrg_undoings undos = {0};
    undone_search search = {job, &undos, NULL};
    sluice_status status = mrg_list_reversals(job, target, before, &undos, err);
    if (status == SLUICE_OK)
        status = find_revert(&search, err);
    if (status == SLUICE_OK && undos.count > 0 && !search.found)
        status = mrg_visit_commits(job, target, before, judge_commit, &search, &(bool){false}, err);
    if (status == SLUICE_OK && search.found)
        status = fail_undone(search.found, err);
    PF_ARRAY_FREE(&undos);
    return status;
}

sluice_status mrg_check_source_deletion(mrg_job *job, const st_history *target, sluice_error *err)
{
    st_history all = {0}, before = {0};
    st_log *log = NULL;
    st_fork fork = {0};
    sluice_status status;
    const bool was_merged = st_history_has(target, &(st_reach){.incarnation = job->source_incarnation});
    if (!job->options->delete_source || !was_merged)
        return SLUICE_OK;
    PF_TRY(st_graph_log(job->graph, job->source_incarnation, &log, err));
    PF_TRY(st_log_fork(log, &fork, err));
    const st_reach start = {fork.incarnation, fork.generation, 0};
    PF_GOTO(status, done, st_history_of_merged(job->graph, &start, 1, &before, err));
    PF_GOTO(status, done, st_history_of(job->graph, st_snapshot_view(job->write->base), &all, err));
    status = check_undos(job, &all, &before, err);
done:
    st_history_free(&before);
    st_history_free(&all);
    return status;
}
