/*
 * The mark of an undo (undo_marks.h): the text "undo COMMIT". It is the commit's message or, if the user gave another, its
 * trailer (store/state/trailer.h). A plain revert's trailer names the commit that it has restored.
 *
 * Marks keep a sum from being reduced twice, and a source from being deleted. An undo that has lost its trailer to gc, or to
 * recovery by a release up to 0.4.0, counts as a plain revert.
 */
#include "adapters/merge/base/undo_marks.h"
#include "adapters/common/revert_mark.h"
#include "store/log/horizon.h"
#include "store/state/assignments.h"
#include "store/state/trailer.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MARK       ST_UNDO_MARK
#define MARK_BYTES (sizeof MARK - 1 + PF_ID_TEXT - 1)

sluice_status mrg_mark_undo(co_write *write, const pf_id *undone, sluice_error *err)
{
    char id[PF_ID_TEXT], mark[MARK_BYTES + sizeof "\n"];
    char **message = &write->delta.commit.message;
    pf_id_text(undone, id);
    (void)snprintf(mark, sizeof mark, MARK "%s%s", id, *message ? "\n" : "");
    if (*message)
        return st_trailer_put(&write->delta, mark, err);
    return (*message = strdup(mark)) ? SLUICE_OK : pf_fail_memory(err);
}

/* ---- reading ---- */

static sluice_status parse_mark(const st_record *record, const st_attachments *attachments, const st_commit *commit,
                                pf_id *ret_undone, sluice_error *err)
{
    char id[PF_ID_TEXT] = "";
    const void *mark = NULL;
    size_t length = 0;
    PF_TRY(st_trailer_find(record, attachments, commit, MARK, &mark, &length, err));
    if (length == 0 && commit->message) {
        mark = commit->message;
        length = strlen(commit->message);
    }
    if (length >= MARK_BYTES && memcmp(mark, MARK, strlen(MARK)) == 0)
        memcpy(id, (const char *)mark + strlen(MARK), sizeof id - 1);
    if (!pf_id_parse(id, ret_undone))
        *ret_undone = (pf_id){{0}};
    return SLUICE_OK;
}

/* Leaves *restored as it is if the revert has no mark. */
static sluice_status parse_restored(const st_record *record, const st_attachments *attachments, const st_commit *commit,
                                    pf_id *restored, sluice_error *err)
{
    char id[PF_ID_TEXT] = "";
    const void *mark = NULL;
    size_t length = 0;
    pf_id parsed;
    PF_TRY(st_trailer_find(record, attachments, commit, AD_REVERT_MARK, &mark, &length, err));
    if (length >= strlen(AD_REVERT_MARK) + sizeof id - 1)
        memcpy(id, (const char *)mark + strlen(AD_REVERT_MARK), sizeof id - 1);
    if (pf_id_parse(id, &parsed))
        *restored = parsed;
    return SLUICE_OK;
}

/* Appends the reverts and undos of a generation, unless gc has dropped it. */
static sluice_status read_generation(st_log *log, uint64_t number, mrg_undoings *found, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    st_attachments attachments = {0};
    sluice_status status = st_log_read_lineage(log, number, &record, err);
    if (status == SLUICE_NOT_FOUND && st_log_known_until(log, number) != number) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    if (status == SLUICE_OK)
        status = st_manifest_decode(&record, &generation, &attachments, err);
    for (uint32_t i = 0; i < generation.commit_count && status == SLUICE_OK; i++) {
        const st_commit *commit = &generation.commits[i];
        mrg_undoing one = {commit->time_us, {st_log_incarnation(log), number, i}, .commit = commit->id};
        if (strcmp(commit->kind, MRG_UNDO_KIND) != 0)
            continue;
        one.is_empty = commit->inserted + commit->updated + commit->deleted == 0;
        PF_GOTO(status, done, parse_mark(&record, &attachments, commit, &one.undone, err));
        PF_GOTO(status, done, parse_restored(&record, &attachments, commit, &one.restored, err));
        status = PF_ARRAY_PUSH(found, err, one);
    }
done:
    st_attachments_free(&attachments);
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

sluice_status mrg_open_log_if_kept(st_graph *graph, uint64_t incarnation, st_log **ret_log, sluice_error *err)
{
    bool exists = false;
    *ret_log = NULL;
    PF_TRY(mrg_log_exists(graph, incarnation, &exists, err));
    if (!exists)
        return SLUICE_OK;
    PF_TRY(st_graph_log(graph, incarnation, ret_log, err));
    return st_log_refresh(*ret_log, err);
}

sluice_status mrg_read_undo_mark(st_graph *graph, const st_reach *commit, pf_id *ret_undone, sluice_error *err)
{
    st_log *log = NULL;
    mrg_undoings found = {0};
    *ret_undone = (pf_id){{0}};
    PF_TRY(st_graph_log(graph, commit->incarnation, &log, err));
    const sluice_status status = read_generation(log, commit->generation, &found, err);
    for (size_t i = 0; i < found.count; i++)
        if (found.items[i].place.index == commit->index)
            *ret_undone = found.items[i].undone;
    PF_ARRAY_FREE(&found);
    return status;
}

/* ---- is the commit undone? ---- */

/* Reads each generation of the target that the earlier history lacks in whole or in part. */
static sluice_status read_later(mrg_job *job, const st_history *target, const st_history *earlier, mrg_undoings *found,
                                sluice_error *err)
{
    uint64_t steps = 0;
    for (const st_reach *reach = target->items; reach < target->items + target->count; reach++) {
        st_log *log = NULL;
        if (!st_history_has(earlier, reach))
            PF_TRY(mrg_open_log_if_kept(job->graph, reach->incarnation, &log, err));
        for (uint64_t number = reach->generation; log && number >= st_log_first(log);
             number = st_log_known_until(log, number - 1)) {
            PF_TRY(read_generation(log, number, found, err));
            PF_TRY(mrg_step(job, steps++, err));
            if (st_history_has(earlier, &(st_reach){reach->incarnation, number, 0}))
                break;
        }
    }
    return SLUICE_OK;
}

static int newest_first(const void *a, const void *b)
{
    const mrg_undoing *one = a, *two = b;
    if (one->time_us != two->time_us)
        return one->time_us > two->time_us ? -1 : 1;
    return pf_compare_u64(&two->place.generation, &one->place.generation);
}

/* An undo that changed no row, as when it was made only for its receipt, cannot have cancelled a commit that did. */
static bool cancels(const mrg_undoing *newer, const mrg_undoing *older)
{
    return pf_id_equal(&newer->undone, &older->commit) && (!newer->is_empty || older->is_empty);
}

sluice_status mrg_list_reversals(mrg_job *job, const st_history *history, const st_history *earlier,
                                 mrg_undoings *ret_reversals, sluice_error *err)
{
    size_t kept = 0;
    PF_TRY(read_later(job, history, earlier, ret_reversals, err));
    PF_ARRAY_SORT(ret_reversals, newest_first);
    for (size_t i = 0; i < ret_reversals->count; i++) {
        const mrg_undoing one = ret_reversals->items[i];
        bool holds = st_history_has(history, &one.place) && !st_history_has(earlier, &one.place);
        for (size_t k = 0; k < kept && holds; k++)
            holds = !cancels(&ret_reversals->items[k], &one);
        if (holds)
            ret_reversals->items[kept++] = one;
    }
    ret_reversals->count = kept;
    return SLUICE_OK;
}

/* A plain revert may have cancelled any undo before it. Neither has an effect here if it changed no row. */
sluice_status mrg_list_undos(mrg_job *job, const st_history *history, const st_history *earlier,
                             mrg_undoings *ret_undos, sluice_error *err)
{
    size_t effective = 0;
    PF_TRY(mrg_list_reversals(job, history, earlier, ret_undos, err));
    for (size_t i = 0; i < ret_undos->count; i++) {
        const mrg_undoing one = ret_undos->items[i];
        if (one.is_empty)
            continue;
        if (pf_id_is_nil(&one.undone))
            break;
        ret_undos->items[effective++] = one;
    }
    ret_undos->count = effective;
    return SLUICE_OK;
}

sluice_status mrg_find_earlier_undo(mrg_job *job, const st_history *target, pf_id *ret_commit, sluice_error *err)
{
    const st_view *commit = st_snapshot_view(job->options->undo->commit);
    st_history earlier = {0};
    mrg_undoings undos = {0};
    sluice_status status = st_history_of(job->graph, commit, &earlier, err);
    if (status == SLUICE_OK)
        status = mrg_list_undos(job, target, &earlier, &undos, err);
    *ret_commit = (pf_id){{0}};
    for (size_t i = 0; i < undos.count; i++)
        if (pf_id_equal(&undos.items[i].undone, &commit->head))
            *ret_commit = undos.items[i].commit;
    PF_ARRAY_FREE(&undos);
    st_history_free(&earlier);
    return status;
}
