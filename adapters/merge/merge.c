/*
 * The job of a merge (adapters/merge/merge.h): one plan at a time.
 *
 * Where the histories met (store/state/ancestry.h) tells what it is: the source's head is in the target's history, then
 * there is nothing to do; the target's head is in the source's, a fast-forward; else both went on. The last two publish
 * one commit with two parents, also when no row changes: so that the next merge begins there. Contents decide nothing
 * of this.
 */
#include "adapters/merge/base/merge_convert.h"
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/exchange.h"
#include "adapters/merge/merge_pairs.h"
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/schema/merge_schema.h"
#include "adapters/merge/sums/merge_audit.h"
#include "adapters/merge/sums/merge_counters.h"
#include "adapters/merge/undo/undo_job.h"
#include "adapters/registry.h"
#include "coord/branch/branch_impl.h"
#include "coord/recovery/recovery.h"
#include "platform/check.h"
#include "platform/test_switch.h"
#include "store/bucket/heartbeat.h"
#include "store/graph/remote.h"
#include "store/log/horizon.h"
#include "store/schema/large.h"
#include "store/state/notes.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *co_merge_outcome_name(co_merge_outcome outcome)
{
    switch (outcome) {
    case CO_MERGE_UP_TO_DATE:
        return "up-to-date";
    case CO_MERGE_FAST_FORWARD:
        return "fast-forward";
    case CO_MERGE_MERGED:
        return "merged";
    }
    return "unknown";
}

void co_merge_result_free(co_merge_result *result)
{
    mrg_conflicts_drop(result);
    ad_warnings_free(&result->remaining);
    ad_warnings_free(&result->similar);
}

/* ---- the source ---- */

static void close_side(mrg_side *side)
{
    st_snapshot_close(side->cast);
    st_snapshot_close(side->snapshot);
    *side = (mrg_side){0};
}

/* The incarnation behind the source's name. A load that was to make the branch may have died before its name stood. */
static sluice_status find_source(mrg_job *job, uint64_t *ret_incarnation, sluice_error *err)
{
    sluice_error missing = {0};
    sluice_status status = st_ref_read(job->graph, job->options->source, ret_incarnation, &missing);
    if (status == SLUICE_NOT_FOUND) {
        PF_TRY(co_branch_settle(job->graph, 0, pf_deadline_in_ms(CO_WAIT_MS), err));
        return st_ref_read(job->graph, job->options->source, ret_incarnation, err);
    }
    if (status != SLUICE_OK && err)
        *err = missing;
    return status;
}

/* Captured once: an advancing source is harmless, and one that is made again is another branch. What a dead writer of
 * it had confirmed is part of it, so it is settled first. */
static sluice_status capture_source(mrg_job *job, sluice_error *err)
{
    st_graph *graph = job->graph;
    uint64_t now = 0;
    PF_TRY(find_source(job, &now, err));
    if (job->source.snapshot)
        return now == job->source_incarnation
                   ? SLUICE_OK
                   : pf_fail(err, SLUICE_READ_SET_CHANGED, "the branch to merge was deleted and recreated");
    job->source_incarnation = now;
    const co_overlap source = {.incarnation = now};
    PF_TRY(co_recover_until(graph, CO_RECOVER_AUTOMATIC, &source, NULL, NULL, pf_deadline_in_ms(CO_WAIT_MS), err));
    PF_TRY(st_snapshot_open(graph, job->options->source, NULL, &job->source.snapshot, err));
    const st_view *view = st_snapshot_view(job->source.snapshot);
    PF_TRY(co_view_acknowledge(graph, view, pf_deadline_in_ms(CO_WAIT_MS), err));
    job->result->source_head = view->head;
    if (!pf_id_is_nil(&job->options->pushed) && !pf_id_equal(&job->options->pushed, &view->head))
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "another write has changed the branch of the push");
    return SLUICE_OK;
}

/* ---- a plan ---- */

static void drop_rows(mrg_job *job)
{
    mrg_drop_tables(job);
    mrg_drop_rules(job);
    mrg_drop_schema(job);
    for (uint32_t i = 0; i < job->ancestor_count; i++)
        close_side(&job->bases[i]);
    job->base_count = job->ancestor_count = 0;
    pf_number_map_free(&job->dropped);
    pf_buffer_free(&job->replaced[MRG_TARGET]);
    pf_buffer_free(&job->replaced[MRG_SOURCE]);
    job->takes_schema = job->retyped = job->aligned = job->revives = false;
}

static void drop_plan(mrg_job *job)
{
    mrg_keep_lost(job);
    drop_rows(job);
    mrg_conflicts_drop(job->result);
    job->result->inserted = job->result->updated = job->result->deleted = job->result->settled = 0;
    job->result->warning[0] = '\0';
    ad_warnings_free(&job->result->remaining);
    ad_warnings_free(&job->result->similar);
    job->large = job->stages = job->is_reusable = false;
    job->fragments = job->attached_bytes = job->rewrite_count = 0;
}

/* The source's state is the result, and its rules held there: nothing is judged again. */
static sluice_status take_all(mrg_job *job, sluice_error *err)
{
    if (job->takes_schema)
        return mrg_adopt_all(job, err);
    for (mrg_table *table = job->tables; table < job->tables + job->table_count; table++) {
        PF_TRY(mrg_is_adopted(job, table->type, &table->whole, err));
        PF_TRY(table->whole ? mrg_adopt_table(job, table->type->table, err) : mrg_merge_table(job, table, err));
    }
    return SLUICE_OK;
}

static sluice_status compare_all(mrg_job *job, sluice_error *err)
{
    if (job->result->outcome == CO_MERGE_FAST_FORWARD)
        return take_all(job, err);
    PF_TRY(job->options->undo ? mrg_find_kept(job, err) : SLUICE_OK);
    PF_TRY(mrg_merge_tables(job, err));
    if (job->result->conflicts_found > 0) /* the rules are judged on a result, and there is none */
        return SLUICE_OK;
    PF_TRY(mrg_adopt_rewritten(job, err));
    PF_TRY(mrg_check_rows(job, err));
    PF_TRY(mrg_check_schema(job, err));
    return job->result->conflicts_found > 0 ? SLUICE_OK : mrg_check_remaining(job, err);
}

static sluice_status add_lineage(mrg_job *job, co_write *write, const st_history *target, sluice_error *err)
{
    st_commit *commit = &write->delta.commit;
    write->lineage = true;
    commit->parents[1] = st_snapshot_view(job->source.snapshot)->head;
    return st_history_reduce(job->graph, &job->source_history, target, &commit->merged, &commit->merged_count, err);
}

/* The source goes after the commit: the intent says which one, so that recovery completes it. */
static sluice_status declare_follow_up(mrg_job *job, co_write *write, sluice_error *err)
{
    if (!job->options->delete_source)
        return SLUICE_OK;
    write->effects = calloc(1, sizeof *write->effects);
    if (!write->effects)
        return pf_fail_memory(err);
    write->effect_count = 1;
    write->effects[0] = (ad_effect){.kind = AD_EFFECT_FOLLOW, .incarnation = job->source_incarnation};
    (void)snprintf(write->effects[0].branch, sizeof write->effects[0].branch, "%s", job->options->source);
    pf_id_text(&job->result->source_head, write->effects[0].from);
    return mrg_begin_staging(job, err);
}

/* Of several merge bases, any serves: a note that it lacks or has otherwise stays as the target has it. */
static sluice_status merge_notes(mrg_job *job, co_write *write, bool is_undo, sluice_error *err)
{
    const st_view *source = st_snapshot_view(job->source.snapshot);
    PF_ALWAYS(job->base_count > 0);
    const st_schema *schema = job->takes_schema ? source->schema : mrg_schema(job);
    PF_TRY(st_notes_merge(st_snapshot_view(job->bases[0].snapshot), st_snapshot_view(write->base), source, schema,
                          &write->delta, err));
    if (is_undo) /* what a later import has decided stays */
        return SLUICE_OK;
    return mrg_merge_readings(job, schema, err);
}

/* `target` is NULL for an undo. */
static sluice_status plan_rows(mrg_job *job, co_write *write, const st_history *target, sluice_error *err)
{
    st_commit *commit = &write->delta.commit;
    job->stages = job->options->delete_source && !st_schema_is_large(mrg_schema(job));
    if (job->result->conflicts_found == 0)
        PF_TRY(compare_all(job, err));
    PF_TRY(target ? mrg_check_double_undos(job, target, err) : SLUICE_OK);
    if (job->result->conflicts_found > 0)
        return mrg_fail_by_conflicts(job->result, err);
    commit->inserted = job->result->inserted;
    commit->updated = job->result->updated;
    commit->deleted = job->result->deleted;
    PF_TRY(mrg_warn_of_rules(job, err));
    PF_TRY(mrg_put_schema(job, err));
    PF_TRY(mrg_warn_of_names(job, err));
    if (target)
        PF_TRY(mrg_warn_of_decimals(job, err));
    PF_TRY(merge_notes(job, write, !target, err));
    PF_TRY(declare_follow_up(job, write, err));
    PF_TRY(mrg_put_rows(job, err));
    return mrg_put_reads(job, err);
}

static sluice_status align_sides(mrg_job *job, sluice_error *err)
{
    PF_TRY(mrg_merge_schema(job, err));
    PF_TRY(mrg_revive(job, err));
    PF_TRY(mrg_find_rules(job, err));
    return mrg_align(job, err);
}

#define WIDE_TABLES 16u

/* Has the source another large schema, and few new rows in each of many tables? Adopting those would make files for each,
 * while a three-way merge keeps their rows in its record. */
static bool is_wide(const mrg_job *job)
{
    const st_view *source = st_snapshot_view(job->source.snapshot);
    uint32_t count = 0;
    for (uint32_t i = 0; i < source->table_count; i++) {
        const st_table_entry *theirs = &source->tables[i],
                             *ours = st_view_table(st_snapshot_view(job->write->base), theirs->id);
        const uint64_t before = ours ? ours->rows : 0;
        if (theirs->rows > before + MRG_MANY_ROWS)
            return false;
        count += theirs->rows > before;
    }
    return count >= pf_test_switch("SLUICE_TEST_WIDE_TABLES", WIDE_TABLES) && st_schema_is_large(source->schema) &&
           !pf_sha256_equal(&source->schema_identity, &job->target_schema);
}

/* Taking the source's state would give the target's twins the source's keys. So if there are any, and they can be aligned,
 * the plan stays that of a three-way merge. */
static sluice_status prepare_fast_forward(mrg_job *job, sluice_error *err)
{
    st_diff_pairs twins = {0};
    const sluice_status status =
        co_pair_twins(job->write->base, job->source.snapshot, job->options->watch, &twins, err);
    free(twins.items);
    PF_TRY(status);
    const bool wide = twins.count == 0 && is_wide(job);
    if (twins.count > 0 || wide)
        PF_TRY(align_sides(job, err));
    /* The source is cast unless the merged schema is its own. */
    if ((wide ? !job->source.cast && !job->retyped && !job->revives : job->aligned) &&
        job->result->conflicts_found == 0)
        return SLUICE_OK;
    if (job->rewrite_count > 0)
        PF_TRY(co_write_begin_plan_again(job->write, err));
    job->rewrite_count = 0;
    mrg_drop_schema(job);
    mrg_conflicts_drop(job->result);
    job->retyped = job->aligned = job->revives = false;
    job->result->warning[0] = '\0';
    job->result->outcome = CO_MERGE_FAST_FORWARD;
    job->takes_schema = !pf_sha256_equal(&st_snapshot_view(job->source.snapshot)->schema_identity, &job->target_schema);
    return SLUICE_OK;
}

static sluice_status plan_merge(mrg_job *job, co_write *write, const st_history *target, sluice_error *err)
{
    PF_TRY(mrg_find_rules(job, err)); /* a wrong rule fails even if this merge does not need it */
    PF_TRY(mrg_check_source_deletion(job, target, err));
    if (st_history_has(target, &job->source_history.head)) {
        job->result->outcome = CO_MERGE_UP_TO_DATE;
        return SLUICE_OK;
    }
    const bool ahead = st_history_has(&job->source_history, &target->head);
    job->result->outcome = CO_MERGE_MERGED;
    PF_TRY(mrg_open_base(job, target, err));
    if (!ahead)
        PF_TRY(mrg_check_exchange(job, target, err));
    PF_TRY(ahead ? prepare_fast_forward(job, err) : align_sides(job, err));
    PF_TRY(ahead ? SLUICE_OK : mrg_audit_merges(job, target, err));
    PF_TRY(mrg_open_tables(job, err));
    PF_TRY(plan_rows(job, write, target, err));
    PF_TRY(add_lineage(job, write, target, err));
    PF_TRY(mrg_mark_replaced(job, target, err));
    PF_TRY(mrg_mark_increments(job, target, err));
    job->result->outcome = ahead ? CO_MERGE_FAST_FORWARD : CO_MERGE_MERGED; /* by ancestry, as for a retry */
    return SLUICE_OK;
}

static sluice_status plan_undo(mrg_job *job, co_write *write, sluice_error *err)
{
    bool merges = false;
    PF_TRY(mrg_begin_undo(job, &merges, err));
    if (merges) {
        PF_TRY(job->result->outcome == CO_MERGE_FAST_FORWARD ? SLUICE_OK : align_sides(job, err));
        PF_TRY(mrg_check_undo_privilege(job, err));
        PF_TRY(mrg_open_tables(job, err));
        PF_TRY(plan_rows(job, write, NULL, err));
    }
    return mrg_finish_undo(job, err);
}

/* A drop removes deleted branches from every history at once. If a plan compared a history from before it with one from
 * after it, such a branch would seem to be a merge base, or to belong to one side only. */
static sluice_status plan_on_one_horizon(mrg_job *job, co_write *write, bool *ret_stale, sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(st_graph_log(job->graph, ST_MAIN_INCARNATION, &log, err));
    if (job->target.incarnation != ST_MAIN_INCARNATION && job->source_incarnation != ST_MAIN_INCARNATION)
        PF_TRY(st_log_refresh(log, err));
    const uint64_t dropped = st_log_dropped_count(log) + st_forgotten_count(job->graph);
    st_history target = {0};
    st_history_free(&job->source_history);
    sluice_status status = st_histories_for_merge(job->graph, st_snapshot_view(job->source.snapshot),
                                                  st_snapshot_view(write->base), &job->source_history, &target, err);
    job->target_history = &target;
    if (status == SLUICE_OK)
        status = plan_merge(job, write, &target, err);
    job->target_history = NULL;
    st_history_free(&target);
    PF_TRY(st_graph_log(job->graph, ST_MAIN_INCARNATION, &log, err));
    *ret_stale = status != SLUICE_CANCELLED && st_log_dropped_count(log) + st_forgotten_count(job->graph) != dropped;
    return status;
}

static sluice_status plan_until_current(mrg_job *job, co_write *write, sluice_error *err)
{
    for (;;) {
        bool is_stale = false;
        const sluice_status status = plan_on_one_horizon(job, write, &is_stale, err);
        if (!is_stale)
            return status;
        pf_error_clear(err);
        drop_plan(job);
        free(write->effects);
        write->effects = NULL;
        write->effect_count = 0;
        PF_TRY(co_write_begin_plan_again(write, err));
    }
}

sluice_status mrg_plan(void *context, co_write *write, sluice_error *err)
{
    mrg_job *job = context;
    const st_view *view = st_snapshot_view(write->base);
    drop_plan(job);
    job->write = write;
    job->graph = write->graph;
    job->target = (st_reach){view->incarnation, view->generation, view->index};
    job->target_schema = view->schema_identity;
    PF_TRY(job->options->undo ? SLUICE_OK : capture_source(job, err));
    sluice_status status = (job->options->undo ? plan_undo : plan_until_current)(job, write, err);
    job->is_reusable = status == SLUICE_OK && job->large && job->base_count == 1 && !job->retyped && !job->aligned;
    return status == SLUICE_OK ? ad_review_plan(&job->options->review, err) : status;
}

/* ---- the job ---- */

static sluice_status digest_request(const co_merge_options *options, pf_sha256 *ret_digest, sluice_error *err)
{
    const char *into = options->into ? options->into : ST_MAIN_BRANCH;
    const char *format = options->undo ? "sluice-undo-request/1" : "sluice-merge-request/1";
    const uint8_t flags[] = {(uint8_t)(options->rule + (options->by_property ? CO_MERGE_THEIRS : 0)),
                             options->delete_source};
    pf_sha256_stream *stream = NULL;
    PF_TRY(pf_sha256_begin(&stream, err));
    pf_sha256_add(stream, format, strlen(format) + 1);
    pf_sha256_add(stream, options->source, strlen(options->source) + 1);
    pf_sha256_add(stream, into, strlen(into) + 1);
    pf_sha256_add(stream, flags, sizeof flags);
    pf_sha256_add(stream, options->if_head.bytes, sizeof options->if_head.bytes);
    for (size_t i = 0; i < options->pair_count; i++)
        pf_sha256_add(stream, options->pairs[i], strlen(options->pairs[i]) + 1);
    for (size_t i = 0; i < options->property_rule_count; i++) {
        pf_sha256_add(stream, "", 1); /* no pair is empty */
        pf_sha256_add(stream, options->property_rules[i], strlen(options->property_rules[i]) + 1);
    }
    if (options->keeps_apart) /* no rule is empty either */
        pf_sha256_add(stream, "\0\0apart", sizeof "\0\0apart");
    *ret_digest = pf_sha256_end(stream);
    return SLUICE_OK;
}

/* What the first answer of an exact retry was: a fast-forward had its first parent in the history of the second. */
static sluice_status tell_repeated(st_graph *graph, co_merge_result *result, sluice_error *err)
{
    const co_receipt *receipt = &result->receipt;
    st_log *log = NULL;
    st_record record = {0};
    st_generation generation = {0};
    st_history merged = {0};
    st_reach parent;
    sluice_status status;
    PF_TRY(st_graph_log(graph, receipt->incarnation, &log, err));
    PF_GOTO(status, done, st_log_read_lineage(log, receipt->generation, &record, err));
    PF_GOTO(status, done, st_generation_decode(&record, &generation, err));
    if (receipt->index >= generation.commit_count || generation.commits[receipt->index].merged_count == 0) {
        status = pf_fail(err, SLUICE_CORRUPT, "a receipt of a merge names another commit");
        goto done;
    }
    const st_commit *commit = &generation.commits[receipt->index];
    result->source_head = commit->parents[1];
    result->has_rules = false; /* the commit does not record what they settled */
    PF_GOTO(status, done, st_commit_place(graph, log, receipt->generation - 1, &parent, err));
    PF_GOTO(status, done, st_history_of_merged(graph, commit->merged, commit->merged_count, &merged, err));
    result->outcome = st_history_has(&merged, &parent) ? CO_MERGE_FAST_FORWARD : CO_MERGE_MERGED;
done:
    st_history_free(&merged);
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

static sluice_status look_for_source(st_graph *graph, const co_merge_options *options)
{
    uint64_t incarnation;
    return st_ref_read(graph, options->source, &incarnation, NULL);
}

/* `why`: NULL when it is done. */
static void tell_deleted(st_graph *graph, const co_merge_options *options, co_merge_result *result, const char *why)
{
    result->branch_deleted = !why;
    if (why)
        (void)snprintf(result->not_deleted, sizeof result->not_deleted, "%s: %.200s",
                       look_for_source(graph, options) == SLUICE_OK ? "it still exists"
                                                                    : "it could reappear after a power loss",
                       why);
}

/* What became of the source that was to be deleted. One that is merged already has no commit to follow. */
static void end_source(st_graph *graph, const co_merge_options *options, co_merge_result *result)
{
    sluice_error cause = {0};
    co_branch_receipt receipt;
    if (!options->delete_source)
        return;
    if (result->receipt.repeated) {
        tell_deleted(graph, options, result,
                     look_for_source(graph, options) == SLUICE_NOT_FOUND ? NULL : "the merge was already committed");
    } else if (result->receipt.committed) {
        tell_deleted(graph, options, result, result->receipt.followed ? NULL : result->receipt.not_followed);
    } else {
        const co_branch_request request = {
            .name = options->source, .if_head = result->source_head, .operation = pf_id_new()};
        bool deleted = co_branch_delete(graph, &request, &receipt, &cause) == SLUICE_OK;
        tell_deleted(graph, options, result, deleted ? NULL : cause.message);
    }
}

static sluice_status check_options(const co_merge_options *options, sluice_error *err)
{
    if (options->delete_source && strcmp(options->source, ST_MAIN_BRANCH) == 0)
        return pf_fail(err, SLUICE_USAGE, "the branch main cannot be deleted");
    if (options->delete_source && options->into && strcmp(options->source, options->into) == 0)
        return pf_fail(err, SLUICE_USAGE, "cannot delete a branch that is merged into itself");
    return SLUICE_OK;
}

typedef struct observers {
    pf_volume *volume;
    st_watch caller;
} observers;

static sluice_status report_step(void *context, uint64_t rows, sluice_error *err)
{
    const observers *to = context;
    st_bucket_heartbeat(to->volume); /* keeps a reservation alive */
    return st_watch_step(to->caller, rows, err);
}

sluice_status co_merge(st_graph *graph, const co_merge_options *options, wk_executor *executor,
                       co_merge_result *ret_result, sluice_error *err)
{
    co_merge_options watched = *options;
    watched.watch = (st_watch){report_step, &(observers){st_graph_volume(graph), options->watch}};
    mrg_job job = {.options = &watched, .result = ret_result, .graph = graph};
    co_request request = {.branch = options->into,
                          .operation = options->operation,
                          .operation_given = !pf_id_is_nil(&options->operation),
                          .message = options->message,
                          .if_head = options->if_head,
                          .dry_run = options->dry_run};
    sluice_status status;
    *ret_result = (co_merge_result){0};
    if (!request.operation_given)
        request.operation = pf_id_new_operation();
    PF_TRY(check_options(options, err));
    if (options->delete_source && st_is_tracking_branch(graph, options->source))
        PF_TRY(st_clone_refuse_write(graph, options->source, err));
    PF_TRY(digest_request(options, &request.request, err));
    status = co_write_run(graph, &request, NULL, executor, &ad_merge, &job, &ret_result->receipt, err);
    if (status == SLUICE_OK && (ret_result->receipt.committed || options->dry_run)) {
        mrg_conflicts_drop(ret_result);
        ret_result->inserted = ret_result->receipt.inserted;
        ret_result->updated = ret_result->receipt.updated;
        ret_result->deleted = ret_result->receipt.deleted;
        if (ret_result->receipt.repeated && !options->undo)
            status = tell_repeated(graph, ret_result, err);
        else if (ret_result->receipt.generation > job.target.generation + 1) /* the target has moved on meanwhile */
            ret_result->outcome = CO_MERGE_MERGED;
        if (status != SLUICE_OK)
            co_write_stands(&ret_result->receipt, err);
    }
    if (status == SLUICE_OK && !options->dry_run)
        end_source(graph, options, ret_result);
    drop_rows(&job); /* the conflicts are the answer */
    mrg_forget_lost(&job);
    mrg_forget_rewrite(&job);
    close_side(&job.source);
    st_history_free(&job.source_history);
    return status;
}
