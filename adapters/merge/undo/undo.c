/*
 * The job of an undo (undo.h): a merge whose sides are given instead of found by ancestry.
 *
 * Invariants:
 *   1. The place is resolved before the write pins its base. So if a concurrent retry has moved the head, the base has that
 *      retry's receipt, and `head` never undoes a second commit.
 *   2. The commit is in the history of each plan's base.
 *
 * Crash rule: that of any merge (adapter.c). The intent names all files that the commit takes from the parent.
 */
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/undo/undo_job.h"
#include "platform/check.h"
#include "platform/reason.h"
#include "store/read/place.h"
#include "store/state/notes.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- the commit ---- */

/* Sets *ret_place if a branch that was merged into the head has the commit. One that gc has removed has none. */
static sluice_status search_merged(st_graph *graph, const st_history *head, const pf_id *commit, st_reach *ret_place,
                                   sluice_error *err)
{
    for (const st_reach *reach = head->items; reach < head->items + head->count; reach++) {
        st_reach place = {.incarnation = reach->incarnation};
        st_log *log = NULL;
        PF_TRY(mrg_open_log_if_kept(graph, reach->incarnation, &log, err));
        const sluice_status status =
            log ? st_commit_find(graph, log, commit, &place.generation, &place.index, err) : SLUICE_NOT_FOUND;
        if (status != SLUICE_NOT_FOUND) {
            *ret_place = place;
            return status;
        }
        pf_error_clear(err);
    }
    return SLUICE_OK;
}

/* Replaces the error that the branch's own lineage lacks the commit, if a merged branch has it. */
static sluice_status open_merged(st_graph *graph, const char *branch, const pf_id *commit, st_snapshot **ret_snapshot,
                                 sluice_error *err)
{
    const sluice_error missing = *err;
    st_snapshot *head = NULL;
    st_history history = {0};
    st_reach place = {0};
    sluice_status status;
    PF_GOTO(status, done, st_snapshot_open(graph, branch, NULL, &head, err));
    PF_GOTO(status, done, st_history_of(graph, st_snapshot_view(head), &history, err));
    PF_GOTO(status, done, search_merged(graph, &history, commit, &place, err));
    if (place.generation == 0) {
        *err = missing;
        status = SLUICE_NOT_FOUND;
    } else {
        pf_error_clear(err);
        status = st_snapshot_open_commit(graph, &place, ret_snapshot, err);
    }
done:
    st_history_free(&history);
    st_snapshot_close(head);
    return status;
}

static sluice_status open_commit(st_graph *graph, const co_merge_options *merge, mrg_undo *undo, sluice_error *err)
{
    pf_id id;
    sluice_error cause = {0};
    sluice_status status = st_snapshot_open(graph, merge->into, merge->source, &undo->commit, &cause);
    if (pf_error_is(&cause, PF_REASON_NO_COMMIT) && undo->options->reads_all && pf_id_parse(merge->source, &id))
        status = open_merged(graph, merge->into, &id, &undo->commit, &cause);
    if (status != SLUICE_OK && err)
        *err = cause;
    return status;
}

/* Could the same text name another commit later? */
static bool may_move(const char *place)
{
    return strcmp(place, "head") == 0 || st_place_is_relative(place, (char[ST_PLACE_BYTES]){0});
}

/* Replaces a commit of maintenance by the newest of its first parents that is none. */
static sluice_status pass_over_maintenance(st_graph *graph, st_snapshot **commit, sluice_error *err)
{
    st_snapshot *earlier = NULL;
    st_log *log = NULL;
    st_reach place;
    st_commit_summary found;
    PF_TRY(st_view_place(graph, st_snapshot_view(*commit), &place, err));
    PF_TRY(st_graph_log(graph, place.incarnation, &log, err));
    PF_TRY(st_place_summarize(graph, log, &place, &found, err));
    if (!found.is_maintenance)
        return SLUICE_OK;
    PF_TRY(st_place_skip_maintenance(graph, log, &place, err));
    PF_TRY(st_snapshot_open_commit(graph, &place, &earlier, err));
    st_snapshot_close(*commit);
    *commit = earlier;
    return SLUICE_OK;
}

/* Refuses a commit that has changed only the storage, since its caller must have meant another. */
static sluice_status fail_only_moved(const char *kind, sluice_error *err)
{
    pf_fail(err, SLUICE_USAGE, "that commit, of the kind %s, changed no rows, so it cannot be undone", kind);
    pf_hint(err, "name the commit that changed them; `sluice log GRAPH` lists the commits");
    return SLUICE_USAGE;
}

static sluice_status open_parent(st_graph *graph, mrg_undo *undo, sluice_error *err)
{
    st_log *log = NULL;
    st_reach *parent = &undo->parent_place;
    st_commit_summary commit;
    PF_TRY(st_view_place(graph, st_snapshot_view(undo->commit), &undo->place, err));
    if (undo->place.generation == 1 && undo->place.index == 0) {
        pf_fail(err, SLUICE_NOT_FOUND, "the first commit has no earlier state, so it cannot be undone");
        pf_hint(err, "`sluice revert GRAPH --to 1` undoes all commits after it");
        return SLUICE_NOT_FOUND;
    }
    PF_TRY(st_graph_log(graph, undo->place.incarnation, &log, err));
    PF_TRY(st_place_summarize(graph, log, &undo->place, &commit, err));
    if (commit.is_maintenance || strcmp(commit.kind, "purge") == 0)
        return fail_only_moved(commit.kind, err);
    memcpy(undo->kind, commit.kind, sizeof undo->kind);
    undo->has_changed_rows = commit.has_changed_rows;
    *parent = undo->place;
    PF_TRY(st_place_step_back(graph, log, 1, &parent->generation, &parent->index, err));
    const sluice_status status = st_snapshot_open_commit(graph, parent, &undo->parent, err);
    if (status == SLUICE_NOT_FOUND)
        pf_hint(err, "an undo needs the state before the commit; a larger --keep or --older-than of gc retains it");
    return status;
}

static sluice_status pin_commits(st_graph *graph, const co_merge_options *merge, mrg_undo *undo, sluice_error *err)
{
    if (!undo->commit)
        PF_TRY(open_commit(graph, merge, undo, err));
    if (undo->parent)
        return SLUICE_OK;
    if (may_move(merge->source))
        PF_TRY(pass_over_maintenance(graph, &undo->commit, err));
    return open_parent(graph, undo, err);
}

/* ---- a plan ---- */

static sluice_status fail_foreign(sluice_error *err)
{
    pf_fail_for(err, SLUICE_NOT_FOUND, PF_REASON_NO_COMMIT, "that commit is not in the history of this branch");
    pf_hint(err, "name its branch with --branch; `sluice log GRAPH --all` lists the commits that can be undone");
    return SLUICE_NOT_FOUND;
}

/* Any other undo may be repeated, since a value that is already restored does not change. */
static sluice_status would_subtract_again(mrg_job *job, const st_history *target, bool *ret_would, sluice_error *err)
{
    pf_id earlier = {{0}};
    char text[PF_ID_TEXT];
    if (mrg_has_sums(job))
        PF_TRY(mrg_find_earlier_undo(job, target, &earlier, err));
    *ret_would = !pf_id_is_nil(&earlier);
    if (!*ret_would)
        return SLUICE_OK;
    pf_id_text(&earlier, text);
    return ad_warn(&job->result->remaining, AD_WARN_ALREADY_UNDONE, err,
                   "commit %s has already undone it, and a sum is not reduced twice", text);
}

static sluice_status open_sides(mrg_job *job, const st_history *target, sluice_error *err)
{
    const mrg_undo *undo = job->options->undo;
    if (!st_history_has(target, &undo->place))
        return fail_foreign(err);
    job->result->source_head = st_snapshot_view(undo->parent)->head;
    PF_TRY(st_snapshot_open_commit(job->graph, &undo->place, &job->bases[0].snapshot, err));
    job->base_count = job->ancestor_count = 1;
    job->base = 0;
    PF_TRY(mrg_open_undo_source(job, err));
    return mrg_find_rules(job, err);
}

sluice_status mrg_begin_undo(mrg_job *job, bool *ret_merges, sluice_error *err)
{
    mrg_undo *undo = job->options->undo;
    st_history target = {0};
    bool is_repeated = false;
    sluice_status status;
    PF_TRY(pin_commits(job->graph, job->options, undo, err));
    PF_GOTO(status, done, st_history_of(job->graph, st_snapshot_view(job->write->base), &target, err));
    PF_GOTO(status, done, open_sides(job, &target, err));
    status = would_subtract_again(job, &target, &is_repeated, err);
    *ret_merges = !is_repeated;
done:
    st_history_free(&target);
    return status;
}

sluice_status mrg_finish_undo(mrg_job *job, sluice_error *err)
{
    const mrg_undo *undo = job->options->undo;
    co_write *write = job->write;
    st_commit *commit = &write->delta.commit;
    PF_ASSERT(pf_id_is_nil(&commit->parents[1]) && commit->merged_count == 0);
    if (job->tables)
        PF_TRY(mrg_warn_of_kept_schema(job, err));
    if (commit->inserted + commit->updated + commit->deleted == 0 && !st_delta_changes_schema(&write->delta) &&
        !st_delta_changes_notes(&write->delta)) {
        PF_TRY(co_write_begin_plan_again(write, err)); /* a fast-forward may have taken other files for the same rows */
        write->lineage = undo->options->may_be_retried && may_move(job->options->source); /* for its receipt */
        if (!undo->has_changed_rows && undo->changes.count == 0)
            PF_TRY(ad_warn(&job->result->remaining, AD_WARN_NOTHING_UNDONE, err,
                           "nothing is undone, because that commit, of the kind %s, changed no rows", undo->kind));
    }
    memcpy(commit->kind, MRG_UNDO_KIND, sizeof MRG_UNDO_KIND);
    return mrg_mark_undo(write, &st_snapshot_view(undo->commit)->head, err);
}

/* ---- conflicts ---- */

/* A merge describes two branches. NULL keeps its text. */
static const struct {
    const char *text, *remedy;
} wordings[] = {
    [CO_CONFLICT_INSERT] = {"the commit deleted it, and a later one added it again with other values", NULL},
    [CO_CONFLICT_UPDATE] = {"a later commit has changed it again", NULL},
    [CO_CONFLICT_DELETE] = {"a later commit has changed a row that the commit added, or deleted one that it changed",
                            NULL},
    [CO_CONFLICT_REPLACED] = {"the commit and a later one have both changed these rows without a key", NULL},
    [CO_CONFLICT_ALIKE] = {NULL, MRG_ALIKE_REMEDY},
    [CO_CONFLICT_EDGE] = {NULL, "an edge would lack an endpoint: if a later commit added the edge, first delete it; if "
                                "a later commit deleted the node, first add it again; or first undo that commit"},
    [CO_CONFLICT_SCHEMA] = {NULL, "later commits depend on the commit's change of the schema: undo those first, or "
                                  "change the schema with `schema apply`"},
    [CO_CONFLICT_UNIQUE] = {NULL, "a later row has that value: change it, or first undo the commit that wrote it"},
    [CO_CONFLICT_CARDINALITY] = {NULL, "later edges have used up the limit: delete one, or first undo their commit"},
    [CO_CONFLICT_VALUE] = {NULL, "the rows would violate a constraint: change them, or first undo the later commits"},
};

static sluice_status reword_conflicts(co_merge_result *result, sluice_error *err)
{
    for (co_conflict *conflict = result->conflicts; conflict < result->conflicts + result->conflict_count; conflict++) {
        if (!wordings[conflict->kind].text ||
            (result->has_rules && conflict->property)) /* it may say why a rule fails */
            continue;
        const char *caption = strstr(conflict->text, " (the "); /* of a row whose key says little */
        pf_buffer text = {0};
        PF_TRY(pf_buffer_append_format(&text, err, "%s%s%c", wordings[conflict->kind].text, caption ? caption : "", 0));
        free(conflict->text);
        conflict->text = (char *)text.data;
    }
    PF_ASSERT(result->conflict_count > 0);
    const co_conflict *first = &result->conflicts[0];
    const char *remedy = first->undo_remedy ? first->undo_remedy : wordings[first->kind].remedy;
    pf_hint(err, "%s",
            remedy
                ? remedy
                : "--on-conflict ours-value keeps what later commits wrote, and theirs-value restores the old values");
    return SLUICE_MERGE_CONFLICT;
}

/* ---- the job ---- */

sluice_status co_undo(st_graph *graph, const co_merge_options *merge, const co_undo_options *options,
                      wk_executor *executor, co_merge_result *ret_result, pf_id *ret_undone, sluice_error *err)
{
    mrg_undo undo = {.options = options};
    co_merge_options own = *merge;
    const co_receipt *receipt = &ret_result->receipt;
    PF_ASSERT(!merge->delete_source);
    own.undo = &undo;
    /* After a failure the plan tries again and reports it, unless the operation already has a receipt. */
    (void)pin_commits(graph, merge, &undo, NULL);
    sluice_status status = co_merge(graph, &own, executor, ret_result, err);
    *ret_undone = undo.commit ? st_snapshot_view(undo.commit)->head : (pf_id){{0}};
    if (status == SLUICE_MERGE_CONFLICT)
        status = reword_conflicts(ret_result, err);
    if (status == SLUICE_OK && receipt->repeated) {
        status = mrg_read_undo_mark(graph, &(st_reach){receipt->incarnation, receipt->generation, receipt->index},
                                    ret_undone, err);
        if (status != SLUICE_OK)
            co_write_stands(receipt, err);
    }
    st_evolution_free(&undo.changes);
    st_schema_free(undo.restored);
    st_schema_free(undo.grown);
    st_snapshot_close(undo.parent);
    st_snapshot_close(undo.commit);
    return status;
}
