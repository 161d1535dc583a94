/*
 * The job of a revert (adapters/revert/revert.h): one process, one plan at a time.
 *
 * The plan goes through the tables of both schemas. Where base and target list the same rows nothing is done; else the
 * table's list is replaced by the target's. Since all tables are brought to one state that stood as a whole, no rule
 * can break: ends, unique values and counts held there. That is so only if nothing else moves, so the head is read.
 * The exception is a target from before the graph had points: its maps may become points, so its unique values are checked.
 */
#include "adapters/revert/revert.h"
#include "adapters/common/commit.h"
#include "adapters/common/revert_mark.h"
#include "adapters/common/schema_check.h"
#include "adapters/common/unique_ids.h"
#include "adapters/registry.h"
#include "coord/stages/validate.h"
#include "platform/check.h"
#include "platform/digest_texts.h"
#include "store/diff/diff.h"
#include "store/graph/transaction.h"
#include "store/labels/extra_scan.h"
#include "store/read/place.h"
#include "store/rules/rule_check.h"
#include "store/schema/grow.h"
#include "store/schema/points.h"
#include "store/state/notes.h"
#include "store/state/trailer.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct revert_job {
    const co_revert_request *request;
    st_snapshot *target; /* pinned once: what is reverted to never changes */
    bool is_relative;    /* the place is, so a retry might find another commit */
} revert_job;

/* Values that come back with their property are part of the schema change, and count as no update. */
static sluice_status count_change(void *context, const st_row_change *change, sluice_error *err)
{
    st_commit *commit = context;
    bool updated = false;
    (void)err;
    for (uint32_t i = 0; i < change->property_count; i++)
        updated |= st_type_find_property_id(change->older, st_changed_property(change, i)->id) >= 0;
    commit->inserted += change->kind == ST_INSERTED;
    commit->updated += updated;
    commit->deleted += change->kind == ST_DELETED;
    return SLUICE_OK;
}

/* The list of a table, empty where the schema there does not have it. */
static sluice_status get_list(st_snapshot *snapshot, uint64_t table, const st_table_list **ret_list, sluice_error *err)
{
    static const st_table_list nothing;
    st_table_reader *reader = NULL;
    *ret_list = &nothing;
    if (!st_schema_find_table(st_snapshot_view(snapshot)->schema, table))
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(snapshot, table, &reader, err));
    *ret_list = st_table_reader_list(reader);
    return SLUICE_OK;
}

/* Does the revert bring back a type or a property? Dropping it left its data in the base's list, which a diff does not
 * read. */
static bool restores(const st_view *base, const st_type_def *after)
{
    const st_type_def *before = st_schema_find_table(base->schema, after->table);
    for (uint32_t i = 0; before && i < after->property_count; i++)
        if (st_type_find_property_id(before, after->properties[i].id) < 0)
            return true;
    return !before;
}

/* A table that the target's schema lacks goes with the schema. */
static sluice_status revert_table(revert_job *job, co_write *write, uint64_t table, sluice_error *err)
{
    const st_table_list *before = NULL, *after = NULL;
    const st_schema *schema = st_snapshot_view(job->target)->schema;
    st_commit *commit = &write->delta.commit;
    uint64_t counted = commit->inserted + commit->updated + commit->deleted;
    PF_TRY(get_list(write->base, table, &before, err));
    PF_TRY(get_list(job->target, table, &after, err));
    const st_view *base = st_snapshot_view(write->base);
    const st_type_def *type = st_schema_find_table(schema, table);
    const st_type_def *current = st_schema_find_table(base->schema, table);
    bool hides_rows = !current && st_view_table(base, table);
    bool stale = type && (!ad_runs_stay_valid(before, current, type) || co_schema_outdates(base, schema, type));
    if (!hides_rows && !stale && st_table_list_same(before, after))
        return SLUICE_OK;
    PF_TRY(st_diff_table_with(write->base, job->target, table, &(st_diff_options){.removals = true}, count_change,
                              commit, err));
    if (commit->inserted + commit->updated + commit->deleted == counted && !stale && !(type && restores(base, type)))
        return SLUICE_OK; /* the same rows, written again since */
    return type ? ad_commit_replace(write, table, after, err) : ad_commit_change_table(write, table, err);
}

/* Two maps that were different under a unique rule may be one point under the `restored` schema. */
static sluice_status check_restored_points(st_snapshot *target, st_schema *restored, sluice_error *err)
{
    st_snapshot *after = NULL;
    if (!st_schema_has_points(restored) || st_schema_has_points(st_snapshot_view(target)->schema))
        return SLUICE_OK;
    PF_TRY(st_snapshot_recast(target, restored, &after, err));
    const sluice_status status = st_validate(&(st_validation){.before = target, .after = after}, err);
    st_snapshot_close(after);
    if (status == SLUICE_CONSTRAINT_UNIQUE)
        pf_hint(
            err,
            "the graph now has points, so two restored maps would be the same point; revert to a state without both");
    return status;
}

/* The schema of the target. What statements have added since then stays hidden in the base's files, so its ids are
 * retired: a statement that adds the same names again must not find that data (store/schema/grow.h). */
static sluice_status restore_schema(co_write *write, st_snapshot *target_rows, pf_sha256 *ret_identity,
                                    sluice_error *err)
{
    const st_view *base = st_snapshot_view(write->base), *target = st_snapshot_view(target_rows);
    st_schema *schema = NULL;
    *ret_identity = target->schema_identity;
    if (pf_sha256_equal(&base->schema_identity, ret_identity))
        return SLUICE_OK;
    PF_TRY(st_schema_copy(target->schema, &schema, err));
    sluice_status status = st_schema_inherit_retired(schema, base->schema, err);
    if (status == SLUICE_OK)
        status = st_schema_mark_undone(schema, target->schema, target->schema, err);
    if (status == SLUICE_OK)
        status = check_restored_points(target_rows, schema, err);
    if (status == SLUICE_OK && schema->retired_count > target->schema->retired_count)
        status = st_graph_store_schema(write->graph, schema, ret_identity, err);
    st_schema_free(schema);
    return status;
}

static sluice_status list_warnings(const revert_job *job, const st_schema *current, sluice_error *err)
{
    ad_warnings *warnings = job->request->warnings;
    bool has_point_maps = false;
    if (!warnings)
        return SLUICE_OK;
    ad_warnings_free(warnings);
    PF_TRY(st_find_point_maps(job->target, current, &has_point_maps, err));
    if (!has_point_maps)
        return SLUICE_OK;
    return ad_warn(warnings, AD_WARN_MAP_AS_POINT, err, "that commit " ST_RESTORED_MAP_WARNING);
}

/* Finds the commit from which a relative place counts, and the log of its lineage. */
static sluice_status find_origin_commit(const revert_job *job, st_graph *graph, const st_origin *origin,
                                        st_log **ret_log, st_reach *ret_place, sluice_error *err)
{
    const bool is_branch = origin->kind == ST_ORIGIN_BRANCH;
    PF_TRY(st_graph_log(graph, is_branch ? origin->commit.incarnation : st_snapshot_branch(job->target), ret_log, err));
    return st_place_find(graph, ret_log, is_branch ? "head" : origin->text, &ret_place->generation, &ret_place->index,
                         err);
}

/* Finds the commit that lies `steps` before a place if commits of maintenance are not counted. */
static sluice_status find_meant_commit(st_graph *graph, st_log *log, st_reach place, uint64_t steps,
                                       st_commit_summary *ret_commit, sluice_error *err)
{
    for (uint64_t i = 0; i < steps; i++) {
        PF_TRY(st_place_skip_maintenance(graph, log, &place, err));
        PF_TRY(st_place_step_back(graph, log, 1, &place.generation, &place.index, err));
    }
    return st_place_summarize(graph, log, &place, ret_commit, err);
}

static sluice_status fail_only_maintenance(st_graph *graph, st_log *log, st_reach target, uint64_t steps,
                                           sluice_error *err)
{
    st_commit_summary meant;
    char id[PF_ID_TEXT];
    pf_fail(err, SLUICE_USAGE, "that place goes back only over commits of optimize or index, which changed no rows");
    if (find_meant_commit(graph, log, target, steps, &meant, NULL) != SLUICE_OK) {
        pf_hint(err, "name the commit to restore by its id; `sluice log GRAPH` lists the commits");
        return SLUICE_USAGE;
    }
    pf_id_text(&meant.id, id);
    pf_hint(err, "to count without such commits, revert to %s; `sluice log GRAPH` lists the commits", id);
    return SLUICE_USAGE;
}

/* Refuses a relative place whose steps are all commits of maintenance, since its caller must have meant an earlier one.
 * The origin may have advanced since the target was pinned, so the steps are the commits that follow the target. */
static sluice_status check_steps(const revert_job *job, st_graph *graph, sluice_error *err)
{
    st_origin origin;
    st_log *log = NULL;
    st_reach place = {0};
    st_commit_summary commit;
    uint64_t maintenance = 0; /* consecutive such commits after `place` */
    PF_TRY(st_place_find_origin(graph, job->request->to, &origin, err));
    if (origin.steps == 0)
        return SLUICE_OK;
    PF_TRY(find_origin_commit(job, graph, &origin, &log, &place, err));
    PF_TRY(st_place_summarize(graph, log, &place, &commit, err));
    while (!pf_id_equal(&commit.id, &st_snapshot_view(job->target)->head)) {
        maintenance = commit.is_maintenance ? maintenance + 1 : 0;
        PF_TRY(st_place_step_back(graph, log, 1, &place.generation, &place.index, err));
        PF_TRY(st_place_summarize(graph, log, &place, &commit, err));
    }
    return maintenance < origin.steps ? SLUICE_OK : fail_only_maintenance(graph, log, place, origin.steps, err);
}

static sluice_status mark_restored(st_delta *delta, const pf_id *restored, sluice_error *err)
{
    char id[PF_ID_TEXT], line[sizeof AD_REVERT_MARK + PF_ID_TEXT];
    pf_id_text(restored, id);
    (void)snprintf(line, sizeof line, AD_REVERT_MARK "%s\n", id);
    return st_trailer_put(delta, line, err);
}

static sluice_status plan_restoring(revert_job *job, co_write *write, sluice_error *err)
{
    if (!job->target)
        PF_TRY(st_snapshot_open(write->graph, job->request->branch, job->request->to, &job->target, err));
    if (job->is_relative)
        PF_TRY(check_steps(job, write->graph, err));
    const st_view *base = st_snapshot_view(write->base), *target = st_snapshot_view(job->target);
    pf_sha256 schema;
    PF_TRY(restore_schema(write, job->target, &schema, err));
    PF_TRY(list_warnings(job, base->schema, err));
    bool schema_moves = !pf_sha256_equal(&base->schema_identity, &schema);
    for (uint32_t i = 0; i < target->schema->type_count; i++)
        PF_TRY(revert_table(job, write, target->schema->types[i].table, err));
    for (uint32_t i = 0; i < base->schema->type_count; i++)
        if (!st_schema_find_table(target->schema, base->schema->types[i].table))
            PF_TRY(revert_table(job, write, base->schema->types[i].table, err));
    PF_TRY(st_notes_merge(base, base, target, target->schema, &write->delta, err));
    write->lineage = job->is_relative && job->request->may_be_retried; /* even an empty commit has a receipt */
    if (write->delta.edit_count == 0 && !schema_moves && !write->lineage && !st_delta_changes_notes(&write->delta))
        return SLUICE_OK;
    if (schema_moves)
        write->delta.new_schema = schema;
    PF_TRY(mark_restored(&write->delta, &target->head, err));
    co_write_restores(write);
    write->reads.reads_head = true;
    write->reads.head = base->head;
    PF_TRY(ad_gate_schema(write, err));
    for (uint32_t i = 0; i < write->delta.edit_count; i++)
        PF_TRY(ad_gate_table(write, write->delta.edits[i].edit.table, true, err));
    return SLUICE_OK;
}

sluice_status revert_plan(void *context, co_write *write, sluice_error *err)
{
    revert_job *job = context;
    PF_TRY(plan_restoring(job, write, err));
    return ad_review_plan(&job->request->review, err);
}

static sluice_status digest_request(const co_revert_request *request, pf_sha256 *ret_digest, sluice_error *err)
{
    const char *const parts[] = {"revert", request->to};
    return pf_sha256_of_texts(parts, sizeof parts / sizeof *parts, ret_digest, err);
}

sluice_status co_revert(st_graph *graph, const co_revert_request *request, co_receipt *ret_receipt, sluice_error *err)
{
    revert_job job = {.request = request};
    wk_executor executor = request->executor ? *request->executor : (wk_executor){.workers = 1, .epoch = pf_id_new()};
    co_request write = {.branch = request->branch,
                        .operation = request->operation,
                        .operation_given = request->operation_given,
                        .message = request->message,
                        .if_head = request->if_head,
                        .dry_run = request->dry_run};
    co_attempt attempt = {0};
    PF_TRY(digest_request(request, &write.request, err));
    sluice_error error = {0};
    sluice_status status = co_attempt_make(graph, &attempt, &error);
    if (status != SLUICE_OK) {
        co_write_not_begun(graph, &write, &error);
        if (err)
            *err = error;
        return status;
    }
    /* Resolved after the base, head~1 could count from the commit of a concurrent retry, whose receipt the base lacks.
     * After a failure the plan tries again and reports it, unless the operation already has a receipt. */
    job.is_relative = st_place_is_relative(request->to, (char[ST_PLACE_BYTES]){0});
    if (job.is_relative)
        (void)st_snapshot_open(graph, request->branch, request->to, &job.target, NULL);
    status = co_write_run(graph, &write, &attempt, &executor, &ad_revert, &job, ret_receipt, err);
    st_snapshot_close(job.target);
    (void)co_attempt_finish(graph, &attempt, NULL); /* what it cannot remove is gc's */
    return status;
}
