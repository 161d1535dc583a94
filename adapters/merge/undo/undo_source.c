/*
 * Refuses to delete the source of a merge while the target has undone or reverted its work (undo_job.h).
 *
 * The commits of such a merge still count as merged, so another merge does not bring them. The source is then the only
 * branch that has their changes.
 *
 * An undo names its commit, and a plain revert the one that it has restored. A revert that lacks this mark counts if it follows
 * the source's work. A commit that changed no row counts too, since it may have dropped a property with its values.
 */
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/undo/undo_job.h"

typedef struct undone_search {
    mrg_job *job;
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

/* Takes the status of opening a snapshot, and closes that. The history stays empty if gc has expired the state. */
static sluice_status take_history(const mrg_job *job, sluice_status opened, st_snapshot *snapshot, st_history *history,
                                  sluice_error *err)
{
    if (opened == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(opened);
    const sluice_status status = st_history_of(job->graph, st_snapshot_view(snapshot), history, err);
    st_snapshot_close(snapshot);
    return status;
}

/* Is `earlier` a part of `later` that has all of its work of the source? */
static bool has_same_work(const mrg_job *job, const st_history *earlier, const st_history *later)
{
    for (size_t i = 0; i < earlier->count; i++)
        if (!st_history_has(later, &earlier->items[i]))
            return false;
    for (size_t i = 0; i < later->count; i++)
        if (later->items[i].incarnation == job->source_incarnation)
            return st_history_has(earlier, &later->items[i]);
    return false;
}

/* Did a revert with the history `own` go back over neither the source's work nor an undo? The undo may have brought that work
 * back, and then hides the commit that had removed it. */
static sluice_status spares_source(mrg_job *job, const mrg_undoing *revert, const st_history *own, bool *ret_spares,
                                   sluice_error *err)
{
    char id[PF_ID_TEXT];
    st_snapshot *snapshot = NULL;
    st_history restored = {0};
    mrg_undoings passed = {0};
    pf_id_text(&revert->restored, id);
    sluice_status status = st_snapshot_open(job->graph, job->write->request->branch, id, &snapshot, err);
    status = take_history(job, status, snapshot, &restored, err);
    *ret_spares = status == SLUICE_OK && has_same_work(job, &restored, own);
    if (*ret_spares)
        status = mrg_list_reversals(job, own, &restored, &passed, err);
    for (size_t i = 0; i < passed.count; i++)
        *ret_spares &= pf_id_is_nil(&passed.items[i].undone);
    PF_ARRAY_FREE(&passed);
    st_history_free(&restored);
    return status;
}

/* May a revert have removed work of the source? It may if gc has expired its state. */
static sluice_status may_remove_work(mrg_job *job, const mrg_undoing *revert, bool *ret_may, sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    st_history own = {0};
    bool spares = false;
    sluice_status status = st_snapshot_open_commit(job->graph, &revert->place, &snapshot, err);
    status = take_history(job, status, snapshot, &own, err);
    const bool follows_work = st_history_has(&own, &(st_reach){.incarnation = job->source_incarnation});
    if (status == SLUICE_OK && follows_work && !pf_id_is_nil(&revert->restored))
        status = spares_source(job, revert, &own, &spares, err);
    *ret_may = own.count == 0 || (follows_work && !spares);
    st_history_free(&own);
    return status;
}

/* Finds the newest plain revert that may have removed work of the source. One that the source has too makes no difference. */
static sluice_status find_revert(undone_search *search, sluice_error *err)
{
    for (size_t i = 0; i < search->undos->count && !search->found; i++) {
        const mrg_undoing *one = &search->undos->items[i];
        bool may_remove = false;
        if (pf_id_is_nil(&one->undone) && !st_history_has(&search->job->source_history, &one->place))
            PF_TRY(may_remove_work(search->job, one, &may_remove, err));
        if (may_remove)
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
