/*
 * The adapter of received commits: it publishes a commit of the origin under the same id, kind, actor, message and time.
 *
 * The origin has checked the rows, so no constraint is checked again. The write is conditional on the head for which the commit
 * was sent, and its change set names no keys, since nothing else writes its branch.
 *
 * It writes no intent: the origin can send the commit again, and an intent's slot would keep what a purge has to erase.
 * Truth table of what recovery finds:
 *
 * | intent | in the branch's history | head | what is done                                                             |
 * |--------|-------------------------|------|--------------------------------------------------------------------------|
 * | none   | its commit              | -    | nothing: the next pull continues after it                                |
 * | none   | not                     | -    | nothing: the next pull verifies and uses its files, or gc removes them   |
 */
#include "adapters/common/commit.h"
#include "adapters/merge/exchange.h"
#include "adapters/receive/receive_job.h"
#include "adapters/registry.h"
#include "coord/commit/durable.h"
#include "coord/stages/validate.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/graph/transaction.h"
#include "store/schema/grow.h"
#include "store/state/change.h"
#include "store/state/notes.h"
#include "store/state/replacements.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

sluice_status receive_plan_unseen(const received_commit *received, co_write *write, sluice_error *err)
{
    const st_view *base = st_snapshot_view(write->base);
    st_commit *commit = &write->delta.commit;
    PF_ASSERT(received->merged_incarnation > 0 && commit->merged_count == 0);
    PF_TRY(PF_NEW(commit->merged, 2, err));
    commit->merged[0] = (st_reach){received->merged_incarnation, base->generation + 1, 0};
    commit->merged_count = 2;
    return st_view_place(write->graph, base, &commit->merged[1], err);
}

/* Invariant 6. The place of the second parent comes first. */
static sluice_status add_pushed_history(const receive_job *job, st_commit *commit, sluice_error *err)
{
    st_reach *reaches = NULL;
    uint32_t count = 0;
    PF_TRY(st_history_reduce(job->graph, &job->pushed, NULL, &reaches, &count, err));
    const sluice_status status =
        commit->merged_count > 0 ? PF_APPEND(reaches, count, err, commit->merged[0]) : SLUICE_OK;
    free(commit->merged);
    commit->merged = reaches;
    commit->merged_count = count;
    return status;
}

static sluice_status copy_metadata(const received_commit *received, co_write *write, sluice_error *err)
{
    const st_commit *sent = &received->sent.commit;
    st_commit *commit = &write->delta.commit;
    commit->id = sent->id;
    memcpy(commit->kind, sent->kind, sizeof commit->kind);
    commit->minted_us = sent->time_us;
    commit->inserted = sent->inserted;
    commit->updated = sent->updated;
    commit->deleted = sent->deleted;
    commit->rejected = sent->rejected;
    if (received->sent.has_push)
        commit->parents[1] = received->job->report->pending_push;
    else
        commit->parents[1] = sent->parents[1];
    if (received->merged_incarnation)
        PF_TRY(receive_plan_unseen(received, write, err)); /* invariant 4 */
    return received->sent.has_push ? add_pushed_history(received->job, commit, err) : SLUICE_OK;
}

static sluice_status plan_schema(co_write *write, const st_schema *schema, sluice_error *err)
{
    const st_view *base = st_snapshot_view(write->base);
    pf_sha256 identity;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (type->table < ST_DERIVED_ID_FIRST && !st_view_table(base, type->table)) /* others get theirs on demand */
            PF_TRY(st_table_make_folders(st_graph_volume(write->graph), type->table, err));
    PF_TRY(st_graph_store_schema(write->graph, schema, &identity, err));
    if (!pf_sha256_equal(&identity, &base->schema_identity))
        write->delta.new_schema = identity;
    return SLUICE_OK;
}

/* Empties the tables that a whole commit does not list, also those of dropped types. */
static sluice_status empty_other_tables(co_write *write, sluice_error *err)
{
    const st_view *base = st_snapshot_view(write->base);
    for (const st_table_entry *entry = base->tables; entry < base->tables + base->table_count; entry++) {
        if (entry->bytes == 0 && entry->page_count == 0 && entry->edit_count == 0)
            continue;
        if (ad_changes_have_table(&write->delta.changes, entry->id))
            continue;
        PF_TRY(ad_commit_edit(write, &(st_edit){.table = entry->id, .replace = true}, NULL, err));
        PF_TRY(ad_commit_change_table(write, entry->id, err));
    }
    return SLUICE_OK;
}

static sluice_status plan_mark(const st_frame *mark, co_write *write, sluice_error *err)
{
    const size_t size = (size_t)mark->size;
    if (size == 0 || memchr(mark->bytes, '\n', size) != mark->bytes + size - 1 || memchr(mark->bytes, 0, size))
        return receive_fail_order(err);
    return pf_buffer_append(&write->delta.trailer, mark->bytes, size, err);
}

static sluice_status plan_replaced(const st_frame *text, co_write *write, sluice_error *err)
{
    const st_replacements list = {(const char *)text->bytes, (size_t)text->size, .is_unseen = true};
    if (!st_replacements_are_valid(list))
        return receive_fail_order(err);
    return st_replacements_format(list, &write->delta.trailer, err);
}

sluice_status receive_plan_state(const received_commit *received, co_write *write, const st_schema *schema,
                                 sluice_error *err)
{
    if (received->mark.bytes) /* it precedes the patch of notes */
        PF_TRY(plan_mark(&received->mark, write, err));
    if (received->replaced.bytes && received->merged_incarnation) /* a clone has the commits of its own push */
        PF_TRY(plan_replaced(&received->replaced, write, err));
    if (received->schema.bytes)
        PF_TRY(plan_schema(write, schema, err));
    if (received->notes.bytes)
        PF_TRY(st_notes_replace(st_snapshot_view(write->base), schema, (const char *)received->notes.bytes,
                                (size_t)received->notes.size, &write->delta, err));
    PF_TRY(receive_plan_tables(received, write, schema, err));
    if (received->sent.is_whole)
        return empty_other_tables(write, err);
    if (!received->changes.bytes)
        return SLUICE_OK;
    st_changes_free(&write->delta.changes);
    return st_changes_decode(received->changes.bytes, (size_t)received->changes.size, &(st_edit_source){0},
                             &write->delta.changes, err);
}

static sluice_status plan(void *context, co_write *write, sluice_error *err)
{
    const received_commit *received = context;
    const st_view *base = st_snapshot_view(write->base);
    st_schema *sent_schema = NULL;
    PF_ASSERT(pf_id_equal(&base->head, &received->job->report->head)); /* invariant 1 */
    PF_TRY(copy_metadata(received, write, err));
    if (received->schema.bytes)
        PF_TRY(st_schema_decode(received->schema.bytes, (size_t)received->schema.size, &sent_schema, err));
    const sluice_status status = receive_plan_state(received, write, sent_schema ? sent_schema : base->schema, err);
    st_schema_free(sent_schema);
    PF_TRY(status);
    co_write_restores(write);
    write->lineage = true;
    return ad_gate_branch(write, err);
}

const co_adapter ad_receive = {.kind = "receive", .version = 1, .receives = true, .plan = plan};

static sluice_status take_incarnation(void *context, st_control *control, sluice_error *err)
{
    (void)err;
    ((received_commit *)context)->merged_incarnation = control->next_incarnation++;
    return SLUICE_OK;
}

sluice_status receive_take_incarnation(st_graph *graph, received_commit *received, sluice_error *err)
{
    return st_control_update(graph, take_incarnation, received, pf_deadline_in_ms(CO_WAIT_MS), err);
}

/* Decides which commits the received one stands for. In a writable clone, one that follows expired commits becomes a merge of
 * those: under its own kind and counts, a later merge would judge all their changes by it. */
static sluice_status choose_ancestry(received_commit *received, bool continues, sluice_error *err)
{
    receive_job *job = received->job;
    st_commit *sent = &received->sent.commit;
    const bool is_purge = continues && strcmp(sent->kind, AD_PURGE_KIND) == 0;
    const bool skips = st_is_tracking_branch(job->graph, job->branch) && received->sent.is_whole && !is_purge;
    if (received->sent.has_other_push || (received->sent.has_push && job->pushed.count == 0))
        return co_fail_copied_clone(err);
    if (skips) {
        (void)snprintf(sent->kind, sizeof sent->kind, "%s", ad_merge.kind);
        sent->parents[1] = pf_id_is_nil(&sent->parents[0]) ? sent->id : sent->parents[0];
    }
    if (skips || (!pf_id_is_nil(&sent->parents[1]) && !received->sent.has_push))
        return receive_take_incarnation(job->graph, received, err);
    return SLUICE_OK;
}

sluice_status receive_publish(received_commit *received, sluice_error *err)
{
    receive_job *job = received->job;
    const st_commit *sent = &received->sent.commit;
    const bool continues = pf_id_equal(&sent->parents[0], &job->report->head);
    /* The commit keeps its time. An id with a later one would be lasting (store/state/receipt_window.h). */
    const co_request request = {.branch = job->branch,
                                .operation = pf_id_new_operation_at(sent->time_us),
                                .request = continues ? st_received_request(received->sent.is_whole) : st_gap_request(),
                                .actor = sent->actor,
                                .message = sent->message,
                                .if_head = job->report->head};
    co_receipt receipt;
    uint64_t incarnation = 0;
    if (!continues && !received->sent.is_whole)
        return pf_fail(err, SLUICE_CORRUPT, "the origin has sent a commit that does not follow the replica's head");
    PF_TRY(choose_ancestry(received, continues, err));
    if (received->sent.is_whole) { /* it may be a purge, or follow one, and gc removes only entire segments */
        PF_TRY(st_ref_read(job->graph, job->branch, &incarnation, err));
        PF_TRY(co_start_segment(job->graph, incarnation, &(uint64_t){0}, err));
        PF_TRY(PF_FAILPOINT(RECEIVE_AFTER_SEGMENT, err));
    }
    PF_TRY(co_write_run(job->graph, &request, NULL, &job->executor, &ad_receive, received, &receipt, err));
    job->report->head = sent->id;
    job->report->head_us = sent->time_us;
    job->report->commits++;
    job->report->has_jumped |= !continues;
    return PF_FAILPOINT(RECEIVE_AFTER_COMMIT, err);
}
