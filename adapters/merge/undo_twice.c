/*
 * A merge of two branches that have each undone the same commit (undo_job.h).
 *
 * The rule `sum` would add both undos, and so subtract the commit's change twice. That is a conflict if both undos changed a
 * value that this merge sums, or if gc has expired what would show it. Undoing either undo makes the sum right.
 */
#include "adapters/merge/merge_ruled.h"
#include "adapters/merge/undo_job.h"
#include "store/read/place.h"
#include <stdio.h>

/* ---- has an undo changed a counter? ---- */

typedef struct counter_search {
    const mrg_job *job;
    st_snapshot *before, *after;
    const st_type_def *type; /* of the merged schema */
    mrg_room room;
    bool found;
} counter_search;

/* Compares the counters that `side` has with the other side's. */
static sluice_status compare_counters(counter_search *search, const mrg_element sides[CO_SIDES], co_merge_side side,
                                      const st_table_reader *reader, sluice_error *err)
{
    const mrg_element *other = &sides[side == CO_SIDE_OURS ? CO_SIDE_THEIRS : CO_SIDE_OURS];
    for (size_t i = 0; i < sides[side].count && !search->found; i++) {
        const mrg_item *item = &sides[side].items[i];
        bool same = true;
        if (item->kind != MRG_PROPERTY)
            continue;
        const char *name = mrg_name_in(reader->schema, reader->type, item->name.bytes, mrg_schema(search->job));
        if (mrg_rules_of(search->job, search->type, sides, name) & MRG_SETTLEMENT(ST_SETTLE_SUM))
            PF_TRY(mrg_item_same(&search->room, item, mrg_element_find(other, MRG_PROPERTY, item->name.bytes), &same,
                                 err));
        search->found = !same;
    }
    return SLUICE_OK;
}

/* A row that both sides have deleted or restored is not summed. */
static sluice_status compare_row(void *context, const st_row_change *change, sluice_error *err)
{
    counter_search *search = context;
    mrg_element sides[CO_SIDES] = {0};
    st_table_reader *before = NULL, *after = NULL;
    if (search->found || change->kind != ST_UPDATED)
        return SLUICE_OK;
    pf_arena_reset(&search->room.arena);
    PF_TRY(st_table_reader_get(search->before, search->type->table, &before, err));
    PF_TRY(st_table_reader_get(search->after, search->type->table, &after, err));
    PF_TRY(mrg_element_read(&search->room, before, NULL, ST_PLACE(change->from.fragment, change->from.position),
                            &sides[CO_SIDE_OURS], err));
    PF_TRY(mrg_element_read(&search->room, after, NULL, ST_PLACE(change->to.fragment, change->to.position),
                            &sides[CO_SIDE_THEIRS], err));
    PF_TRY(compare_counters(search, sides, CO_SIDE_OURS, before, err));
    return compare_counters(search, sides, CO_SIDE_THEIRS, after, err);
}

static sluice_status search_commit(counter_search *search, const st_reach *commit, sluice_error *err)
{
    const mrg_job *job = search->job;
    const st_schema *schema = mrg_schema(job);
    const st_diff_options options = {.watch = job->options->watch};
    st_reach parent = *commit;
    st_log *log = NULL;
    PF_TRY(st_graph_log(job->graph, commit->incarnation, &log, err));
    PF_TRY(st_place_step_back(job->graph, log, 1, &parent.generation, &parent.index, err));
    PF_TRY(st_snapshot_open_commit(job->graph, &parent, &search->before, err));
    PF_TRY(st_snapshot_open_commit(job->graph, commit, &search->after, err));
    for (uint32_t i = 0; i < schema->type_count && !search->found; i++) {
        search->type = &schema->types[i];
        if (mrg_has_rule(job, search->type, ST_SETTLE_SUM))
            PF_TRY(st_diff_table_with(search->before, search->after, search->type->table, &options, compare_row, search,
                                      err));
    }
    return SLUICE_OK;
}

static sluice_status may_have_changed_counter(const mrg_job *job, const mrg_undoing *undo, bool *ret_may,
                                              sluice_error *err)
{
    counter_search search = {.job = job};
    const sluice_status status = search_commit(&search, &undo->place, err);
    mrg_room_free(&search.room);
    st_snapshot_close(search.after);
    st_snapshot_close(search.before);
    *ret_may = search.found || status == SLUICE_NOT_FOUND;
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* ---- the conflict ---- */

static sluice_status check_pair(mrg_job *job, const mrg_undoing *ours, const mrg_undoing *theirs, sluice_error *err)
{
    char id[PF_ID_TEXT], text[160];
    bool counts = false;
    PF_TRY(may_have_changed_counter(job, ours, &counts, err));
    if (counts)
        PF_TRY(may_have_changed_counter(job, theirs, &counts, err));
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
