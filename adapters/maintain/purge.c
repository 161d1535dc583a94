/*
 * The steps of a purge (purge.h). Each changes no row and is complete by itself, so a kill anywhere needs no recovery.
 *
 *   0          The operation id is looked up. An exact retry only completes what follows the commit of step 5.
 *   1 commit   Rows move out of log records, and dropped types are emptied. This voids any incremental compaction that
 *              was staged before the purge, which could otherwise bring in a fragment with deleted rows after step 2.
 *              Beside another job it commits even without a change: a load with such rows then restarts (load_redo.c).
 *   2 commit   optimize rewrites the fragments that store more than live values, with their runs and adjacency.
 *   3          The commit queue is removed and retired intents are zeroed: they hold requests and hashes of keys.
 *   4          The log continues in a new segment, since gc removes only entire segments.
 *   5 commit   All edits are folded. Until then, a state needs their records and the fragments that they replace.
 *   6          On an object store, summaries are renewed without the keys of replaced fragments.
 *
 * An update that begins after step 1 may borrow from a file that step 2 replaces, and so keep it. Therefore step 5 commits
 * only if the purged tables have no thin fragment, and conflicts with a commit that adds one. Otherwise the purge pauses
 * borrowing (worker/load/borrow_pause.h) and starts another *round* at step 1. An update that is still under way conflicts
 * with step 5 (adapters/common/carry.h). So every later lender is a file of the purged head, or newer.
 *
 * Step 1 cannot see a write that has an older base but has staged nothing yet. Its redo may add a fragment with erased rows,
 * marked as deleted. So unless step 1 has committed, such a fragment also starts another round, in which it always commits.
 *
 * A key directory keeps the keys of deleted nodes, so step 2 also covers the edge tables that refer to a purged type. A load may add
 * a directory meanwhile. Therefore step 5 commits only if each key of those tables' directories is a live node, or was one when the
 * purge began, and conflicts with a commit that adds a coded fragment. Nodes that are deleted during the purge start no round.
 * A load or an optimize that has not committed by then makes its directories again (load_keys.h, maintain_job.c).
 *
 * The adapter of steps 1 and 5 writes no intent: recovery would publish the commit without its folds. Truth table of
 * what recovery finds:
 *
 * | intent | in the branch's history | read set | what is done                              |
 * |--------|-------------------------|----------|-------------------------------------------|
 * | none   | its commit              | -        | nothing: the step is done                 |
 * | none   | not                     | -        | nothing: what was staged is orphaned (gc) |
 */
#include "adapters/maintain/purge.h"
#include "adapters/common/commit.h"
#include "adapters/maintain/erased_keys.h"
#include "adapters/registry.h"
#include "coord/commit/durable.h"
#include "coord/files/lease.h"
#include "coord/pool/job.h"
#include "coord/recovery/recovery.h"
#include "coord/targets/summary.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/bucket/bucket.h"
#include "store/graph/transaction.h"
#include "store/state/thin.h"
#include "worker/load/borrow_pause.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FOLD_TRIES   16u
#define ROUNDS_MAX   8u
#define PAUSE_FACTOR 3                 /* times the duration of the rounds so far */
#define PAUSE_US     INT64_C(60000000) /* in addition */

typedef enum purge_step { MOVE_ROWS, FOLD_ALL, NOTHING } purge_step;

typedef struct purge {
    st_graph *graph;
    const co_maintain_options *options;
    wk_executor executor;
    pf_sha256 digest; /* of the request */
    purge_step step;
    uint64_t incarnation;      /* 0 during step 0 */
    uint64_t boundary;         /* the last generation before the new segment */
    unsigned round;            /* from 0 */
    PF_ARRAY(uint64_t) tables; /* those that it purges, as they were named when it began */
    uint64_t next_unchecked;   /* the first generation that may have added erased rows; 0 if step 1 has committed */
    unsigned final_plans;      /* of step 5 */
    st_reach began_at;         /* the head when it began */
    maintain_key_check keys;
    int64_t began_ns;
    bool refuses_thin; /* during step 5 */
    bool needs_round;  /* a table may have erased values again, so step 5 has not committed */
    bool has_paused;   /* borrowing */
} purge;

/* ---- the commits of steps 1 and 5 ---- */

static sluice_status has_rows_in_records(co_write *write, const st_table_entry *entry, bool *ret_has, sluice_error *err)
{
    st_table_reader *reader = NULL;
    PF_TRY(st_table_reader_get(write->base, entry->id, &reader, err));
    const st_table_list *list = st_table_reader_list(reader);
    for (uint32_t i = 0; i < list->count; i++)
        *ret_has |= list->fragments[i].fragment.attached;
    return SLUICE_OK;
}

static sluice_status add_fold(co_write *write, uint64_t table, sluice_error *err)
{
    st_delta *delta = &write->delta;
    char stem[AD_STEM];
    PF_TRY(co_write_need_attempt(write, err));
    write->attempt->litter = true; /* another writer's fold may be faster */
    ad_commit_stem(write, stem);
    PF_TRY(PF_RESIZE(delta->folds, (size_t)delta->fold_count + 1, err));
    PF_TRY(st_fold_stage(write->graph, st_snapshot_view(write->base), table, false, stem,
                         &delta->folds[delta->fold_count], err));
    delta->fold_count++;
    return SLUICE_OK;
}

static sluice_status plan_table(const purge *job, co_write *write, const st_table_entry *entry, sluice_error *err)
{
    bool folds = job->step == FOLD_ALL;
    if (!entry->live && entry->bytes > 0) {
        PF_TRY(ad_commit_edit(write, &(st_edit){.table = entry->id, .replace = true}, NULL, err));
        return ad_gate_table(write, entry->id, true, err);
    }
    if (entry->edit_count == 0)
        return SLUICE_OK;
    if (!folds && entry->live)
        PF_TRY(has_rows_in_records(write, entry, &folds, err));
    return folds ? add_fold(write, entry->id, err) : SLUICE_OK;
}

static sluice_status note_lease(void *found, const pf_id *attempt, int64_t taken_us, sluice_error *err)
{
    (void)attempt, (void)taken_us, (void)err;
    *(bool *)found = true;
    return SLUICE_OK;
}

static sluice_status note_directory(void *found, const char *name, pf_kind kind, sluice_error *err)
{
    (void)name, (void)err;
    *(bool *)found |= kind == PF_KIND_FOLDER;
    return SLUICE_OK;
}

/* Has any write staged files? A dead one counts until gc has removed them. */
static sluice_status has_attempts(st_graph *graph, bool *ret_has, sluice_error *err)
{
    *ret_has = false;
    return st_graph_in_bucket(graph) ? co_leases_list(graph, note_lease, ret_has, err)
                                     : pf_list(st_graph_volume(graph), "attempts", note_directory, ret_has, err);
}

static sluice_status seek_thin_fragment(purge *job, st_snapshot *base, sluice_error *err)
{
    for (size_t t = 0; t < job->tables.count && !job->needs_round; t++) {
        const st_type_def *type = st_schema_find_table(st_snapshot_view(base)->schema, job->tables.items[t]);
        st_table_reader *reader = NULL;
        if (!type || type->edge)
            continue;
        PF_TRY(st_table_reader_get(base, type->table, &reader, err));
        const st_table_list *list = st_table_reader_list(reader);
        for (uint32_t i = 0; i < list->count; i++)
            job->needs_round |= list->fragments[i].borrows.count > 0;
    }
    return SLUICE_OK;
}

static bool is_purged_table(const purge *job, uint64_t table)
{
    for (size_t i = 0; i < job->tables.count; i++)
        if (job->tables.items[i] == table)
            return true;
    return false;
}

static sluice_status seek_erased_key(purge *job, st_snapshot *base, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(base)->schema;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        if (!type->edge || job->needs_round)
            continue;
        if (is_purged_table(job, type->table) || is_purged_table(job, schema->types[type->from].table) ||
            is_purged_table(job, schema->types[type->to].table))
            PF_TRY(maintain_table_keeps_erased_key(&job->keys, base, type, &job->needs_round, err));
    }
    return SLUICE_OK;
}

static sluice_status check_commit(purge *job, const st_judged *judged, uint32_t index, sluice_error *err)
{
    const st_commit *commit = &judged->generation->commits[index];
    for (uint32_t i = 0; i < commit->edit_count && !job->needs_round; i++) {
        st_edit edit = {0};
        if (!is_purged_table(job, commit->edits[i].table))
            continue;
        PF_TRY(st_judged_edit(job->graph, judged, index, i, &edit, err));
        job->needs_round = st_edit_adds_dead_rows(&edit);
        st_edit_free(&edit);
    }
    return SLUICE_OK;
}

/* An expired generation may have added erased rows too. */
static sluice_status seek_dead_rows(purge *job, uint64_t last, sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(st_graph_log(job->graph, job->incarnation, &log, err));
    for (; job->next_unchecked > 0 && job->next_unchecked <= last && !job->needs_round; job->next_unchecked++) {
        st_judged judged = {0};
        sluice_status status = st_judged_open(job->graph, log, job->next_unchecked, &judged, err);
        for (uint32_t i = 0; status == SLUICE_OK && !judged.collected && i < judged.generation->commit_count; i++)
            status = check_commit(job, &judged, i, err);
        job->needs_round |= judged.collected || status == SLUICE_NOT_FOUND;
        st_judged_close(&judged);
        if (status != SLUICE_OK && status != SLUICE_NOT_FOUND)
            return status;
        pf_error_clear(err);
    }
    return SLUICE_OK;
}

static sluice_status pause_borrowing(purge *job, sluice_error *err)
{
    const int64_t spent_us = (pf_monotonic_ns() - job->began_ns) / 1000;
    job->has_paused = true;
    return wk_borrowing_pause(job->graph, job->incarnation, PAUSE_FACTOR * spent_us + PAUSE_US, err);
}

static sluice_status plan(void *context, co_write *write, sluice_error *err)
{
    purge *job = context;
    const st_view *view = st_snapshot_view(write->base);
    if (job->incarnation && view->incarnation != job->incarnation)
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "the branch was deleted and recreated");
    if (job->refuses_thin) {
        PF_TRY(seek_thin_fragment(job, write->base, err));
        PF_TRY(seek_dead_rows(job, view->generation, err));
        PF_TRY(seek_erased_key(job, write->base, err));
        if (job->needs_round)
            return SLUICE_OK;
        if (job->final_plans++ > 0) /* thin fragments of other tables conflict too, and must not use up its retries */
            PF_TRY(pause_borrowing(job, err));
        write->reads.opposes_borrowing = true;
    }
    for (uint32_t i = 0; job->step != NOTHING && i < view->table_count; i++)
        PF_TRY(plan_table(job, write, &view->tables[i], err));
    write->lineage = job->step == FOLD_ALL || write->delta.fold_count > 0 || (job->step == MOVE_ROWS && job->round > 0);
    if (job->step == MOVE_ROWS && !write->lineage)
        PF_TRY(has_attempts(write->graph, &write->lineage, err));
    return ad_gate_branch(write, err);
}

const co_adapter ad_purge = {.kind = AD_PURGE_KIND, .version = 1, .replays = true, .retry_budget = 16, .plan = plan};

/* The driver of a cluster builds no shards. A worker renews the summaries after step 2, and in step 6. */
static bool postpone_summaries(void *context, uint64_t incarnation)
{
    (void)context, (void)incarnation;
    return true;
}

static sluice_status commit(purge *job, purge_step step, const pf_id *operation, const pf_id *if_head,
                            co_receipt *ret_receipt, sluice_error *err)
{
    co_request request = co_job_request(job->options->branch, operation);
    request.request = job->digest;
    request.message = job->options->message;
    request.if_head = *if_head;
    job->step = step;
    return co_write_run(job->graph, &request, NULL, &job->executor, &ad_purge, job, ret_receipt, err);
}

/* ---- step 0 ---- */

/* By an empty write, which first recovers a dead writer that has the id. */
static sluice_status look_up(purge *job, co_receipt *ret_receipt, sluice_error *err)
{
    const pf_id *operation = &job->options->operation;
    if (pf_id_is_nil(operation))
        return SLUICE_OK;
    return commit(job, NOTHING, operation, &(pf_id){0}, ret_receipt, err);
}

/* ---- steps 1 and 2 ---- */

/* Unknown types are refused before the first commit. */
static sluice_status find_tables(purge *job, sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    const st_type_def *type = NULL;
    sluice_status status = SLUICE_OK;
    PF_TRY(st_snapshot_open(job->graph, job->options->branch ? job->options->branch : ST_MAIN_BRANCH, NULL, &snapshot,
                            err));
    job->incarnation = st_snapshot_view(snapshot)->incarnation;
    job->next_unchecked = st_snapshot_view(snapshot)->generation + 1;
    job->began_at = (st_reach){
        .incarnation = job->incarnation, .generation = st_snapshot_view(snapshot)->generation, .index = ST_INDEX_LAST};
    job->keys = (maintain_key_check){.graph = job->graph, .earlier = &job->began_at};
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    for (uint32_t i = 0; i < job->options->type_count; i++) {
        PF_GOTO(status, done, st_snapshot_type(snapshot, job->options->types[i], &type, err));
        PF_GOTO(status, done, PF_ARRAY_PUSH(&job->tables, err, type->table));
    }
    for (uint32_t i = 0; job->options->type_count == 0 && i < schema->type_count; i++)
        PF_GOTO(status, done, PF_ARRAY_PUSH(&job->tables, err, schema->types[i].table));
done:
    st_snapshot_close(snapshot);
    return status;
}

/* The steps move the head, so the retry of a conditional purge must recognize their commits. Any other purge repeats
 * them under new ids (nil), and so also covers what was deleted since its first attempt. */
static pf_id step_id(const purge *job, uint8_t step)
{
    const struct {
        pf_id operation, if_head;
        pf_sha256 request;
        uint8_t step;
    } name = {job->options->operation, job->options->if_head, job->digest, step};
    pf_id id = {0};
    static_assert(sizeof name == 2 * sizeof(pf_id) + sizeof(pf_sha256) + 1, "no padding is hashed");
    if (job->round > 0 || pf_id_is_nil(&name.operation) || pf_id_is_nil(&name.if_head))
        return id;
    memcpy(id.bytes, pf_sha256_of(&name, sizeof name).bytes, sizeof id.bytes);
    id.bytes[6] = id.bytes[8] = 0x80; /* a UUID of version 8, which has no time */
    return id;
}

static sluice_status rewrite(purge *job, bool pooled, co_maintain_result *ret_result, sluice_error *err)
{
    co_maintain_options options = *job->options;
    if (job->round > 0) /* the first one has met the condition */
        options.if_head = (pf_id){0};
    const bool conditional = !pf_id_is_nil(&options.if_head);
    const pf_id first = step_id(job, 1);
    co_receipt moved = {0};
    sluice_status status = commit(job, MOVE_ROWS, &first, &options.if_head, &moved, err);
    if (status == SLUICE_READ_SET_CHANGED && conditional)
        pf_error_clear(err); /* step 2 fails likewise, unless it was its own commit that moved the head */
    else
        PF_TRY(status);
    if (moved.committed && conditional)
        options.if_head = moved.commit;
    options.operation = step_id(job, 2);
    PF_TRY(pooled ? co_maintain(&options, ret_result, err) : co_maintain_inline(job->graph, &options, ret_result, err));
    if (moved.committed)
        job->next_unchecked = 0;
    else if (ret_result->receipt.repeated)
        job->next_unchecked = ret_result->receipt.generation + 1;
    PF_TRY(st_bucket_refresh(st_graph_volume(job->graph), err));
    return PF_FAILPOINT(PURGE_AFTER_REWRITE, err);
}

/* ---- step 3 ---- */

static sluice_status scrub_slot(st_graph *graph, uint32_t number, pf_deadline deadline, sluice_error *err)
{
    for (unsigned tries = 0;; tries++) {
        bool done = false;
        PF_TRY(co_slot_scrub(st_graph_volume(graph), number, &done, err));
        if (done)
            return SLUICE_OK;
        if (pf_deadline_passed(deadline)) {
            pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "another write keeps its intent, so it cannot be cleared");
            pf_hint(err, "`sluice status GRAPH` shows that write; run the purge again when it has finished");
            return SLUICE_LIVE_WRITER_CONTENTION;
        }
        PF_TRY(co_recover_until(graph, CO_RECOVER_AUTOMATIC, &(co_overlap){0}, NULL, NULL, deadline, err));
        pf_backoff(tries, deadline);
    }
}

/* Writers notice that their queue is gone, and create another. */
static sluice_status scrub(const purge *job, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(job->graph);
    const pf_deadline deadline = pf_deadline_in_ms(CO_WAIT_MS);
    char directory[64], queue[96];
    if (st_is_bucket(volume))
        return SLUICE_OK;
    st_branch_folder(job->incarnation, directory);
    (void)snprintf(queue, sizeof queue, "%s/queue", directory);
    PF_TRY(pf_remove_if_there(volume, queue, err));
    PF_TRY(pf_sync_dir(volume, directory, err));
    for (uint32_t slot = 0; slot < CO_SLOTS; slot++)
        PF_TRY(scrub_slot(job->graph, slot, deadline, err));
    return SLUICE_OK;
}

/* ---- steps 4 and 5 ---- */

/* The oldest generation whose record a state needs. */
static uint64_t oldest_needed(const st_view *view)
{
    uint64_t oldest = view->generation;
    for (const st_table_entry *entry = view->tables; entry < view->tables + view->table_count; entry++)
        for (uint32_t i = 0; i < entry->edit_count; i++) /* a pack can be newer than the edits after it */
            oldest = entry->edits[i].generation < oldest ? entry->edits[i].generation : oldest;
    return oldest;
}

static sluice_status read_head(const purge *job, uint64_t *ret_head, uint64_t *ret_oldest, sluice_error *err)
{
    st_log *log = NULL;
    st_view *view = NULL;
    PF_TRY(st_graph_log(job->graph, job->incarnation, &log, err));
    PF_TRY(st_view_load(job->graph, log, true, &view, err));
    *ret_head = view->generation;
    *ret_oldest = oldest_needed(view);
    st_view_free(view);
    return SLUICE_OK;
}

/* Is the head a commit of step 5 that needs no other record, and the first of its segment? Sets job->boundary if so. */
static sluice_status is_purged(purge *job, bool *ret_purged, sluice_error *err)
{
    st_log *log = NULL;
    st_record record = {0}, opening = {0};
    st_generation generation = {0};
    uint64_t head = 0, oldest = 0;
    sluice_status status;
    *ret_purged = false;
    PF_TRY(read_head(job, &head, &oldest, err));
    PF_TRY(st_graph_log(job->graph, job->incarnation, &log, err));
    PF_GOTO(status, done, st_log_read_opening_manifest(log, &opening, err));
    if (oldest != head || opening.number + 1 != head)
        goto done;
    PF_GOTO(status, done, st_generation_read(log, head, &record, &generation, err));
    *ret_purged = generation.commit_count == 1 && strcmp(generation.commits[0].kind, ad_purge.kind) == 0;
    job->boundary = opening.number;
done:
    st_generation_free(&generation);
    st_record_free(&record);
    st_record_free(&opening);
    return status;
}

static sluice_status rotate(void *context, sluice_error *err)
{
    purge *job = context;
    return co_start_segment(job->graph, job->incarnation, &job->boundary, err);
}

/* A fold is dropped if another writer's lands first, and that one may leave some of the old edits. */
static sluice_status fold_rest(purge *job, st_reach *ret_clean, sluice_error *err)
{
    static const pf_id none;
    for (unsigned tries = 0; tries < FOLD_TRIES; tries++) {
        co_receipt receipt;
        uint64_t oldest = 0;
        PF_TRY(read_head(job, &ret_clean->generation, &oldest, err));
        if (oldest > job->boundary)
            return SLUICE_OK;
        PF_TRY(commit(job, FOLD_ALL, &none, &none, &receipt, err));
    }
    pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "other writers kept compacting first, so the purge is incomplete");
    pf_hint(err, "run it again");
    return SLUICE_LIVE_WRITER_CONTENTION;
}

/* Steps 1 to 4. */
static sluice_status prepare(purge *job, bool pooled, co_maintain_result *ret_result, bool *ret_purged,
                             sluice_error *err)
{
    PF_TRY(rewrite(job, pooled, ret_result, err));
    PF_TRY(scrub(job, err));
    PF_TRY(is_purged(job, ret_purged, err));
    if (!*ret_purged)
        PF_TRY(st_graph_transact(job->graph, rotate, job, pf_deadline_in_ms(CO_WAIT_MS), err));
    return PF_FAILPOINT(PURGE_AFTER_SEGMENT, err);
}

/* Steps 1 to 4 once more. The result keeps the sizes from before the first round. */
static sluice_status prepare_again(purge *job, bool pooled, co_maintain_result *result, bool *ret_purged,
                                   sluice_error *err)
{
    if (job->round == ROUNDS_MAX) {
        pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION,
                "other commits kept borrowing columns from old files, so the purge is incomplete");
        pf_hint(err, "run it again while no merge, revert or bulk update changes the branch");
        return SLUICE_LIVE_WRITER_CONTENTION;
    }
    PF_TRY(pause_borrowing(job, err));
    co_maintain_result earlier = *result;
    *result = (co_maintain_result){0};
    const sluice_status status = prepare(job, pooled, result, ret_purged, err);
    for (uint32_t i = 0; i < result->table_count && i < earlier.table_count; i++)
        if (result->tables[i].table == earlier.tables[i].table)
            result->tables[i].before = earlier.tables[i].before;
    result->seconds += earlier.seconds;
    co_maintain_result_free(&earlier);
    return status;
}

/* Steps 1 to 5. An error reports the outcome of the caller's operation, not that of an earlier step. */
static sluice_status run_steps(purge *job, bool pooled, co_maintain_result *ret_result, sluice_error *err)
{
    const pf_id *operation = &job->options->operation;
    job->began_ns = pf_monotonic_ns();
    bool purged = false;
    sluice_status status = find_tables(job, err);
    if (status == SLUICE_OK)
        status = prepare(job, pooled, ret_result, &purged, err);
    while (status == SLUICE_OK) {
        job->refuses_thin = true;
        job->needs_round = false;
        maintain_key_check_free(&job->keys); /* a key of an earlier round may be live again */
        status = commit(job, purged ? NOTHING : FOLD_ALL, operation, &(pf_id){0}, &ret_result->receipt, err);
        job->refuses_thin = false;
        if (status != SLUICE_OK || ret_result->receipt.committed || !job->needs_round)
            return status;
        job->round++;
        status = prepare_again(job, pooled, ret_result, &purged, err);
    }
    if (err && !pf_id_is_nil(operation)) {
        const co_request request = co_job_request(job->options->branch, operation);
        err->operation_id[0] = err->commit_id[0] = '\0';
        err->committed = err->acknowledged = SLUICE_FALSE;
        co_write_not_begun(job->graph, &request, err);
    }
    return status;
}

/* Sets job->boundary to that of the attempt that has committed. *ret_folded: its commit is known to have folded all. */
static sluice_status resume(purge *job, const co_receipt *receipt, bool *ret_folded, sluice_error *err)
{
    st_log *log = NULL;
    st_view *view = NULL;
    st_record opening = {0};
    sluice_status status;
    job->incarnation = receipt->incarnation;
    job->boundary = receipt->generation - 1; /* if gc has removed its segment */
    PF_TRY(st_graph_log(job->graph, job->incarnation, &log, err));
    PF_GOTO(status, done, st_log_read_opening_of(log, receipt->generation, false, &opening, err));
    job->boundary = opening.number;
    PF_GOTO(status, done, st_view_load_at(job->graph, log, receipt->generation, ST_INDEX_LAST, &view, err));
    *ret_folded = oldest_needed(view) > job->boundary;
done:
    st_view_free(view);
    st_record_free(&opening);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status finish(purge *job, co_maintain_result *result, st_reach *ret_clean, sluice_error *err)
{
    bool folded = false;
    PF_TRY(PF_FAILPOINT(PURGE_AFTER_COMMIT, err));
    if (result->receipt.repeated)
        PF_TRY(resume(job, &result->receipt, &folded, err));
    *ret_clean = (st_reach){.incarnation = job->incarnation, .generation = result->receipt.generation};
    if (!folded)
        PF_TRY(fold_rest(job, ret_clean, err));
    if (!result->tables)
        PF_TRY(co_maintain_measure(job->graph, job->options, result, err));
    if (!st_graph_in_bucket(job->graph))
        return SLUICE_OK;
    if (job->options->scheduler)
        co_cluster_purge_summaries(job->options->scheduler, job->graph, job->incarnation);
    return co_summaries_purge(job->graph, job->incarnation, err);
}

sluice_status co_purge(st_graph *graph, const co_maintain_options *options, bool pooled, const wk_executor *executor,
                       co_maintain_result *ret_result, st_reach *ret_clean, sluice_error *err)
{
    purge job = {.graph = graph, .options = options, .executor = *executor};
    sluice_status status;
    PF_ASSERT(options->purge && options->kind == CO_OPTIMIZE);
    *ret_result = (co_maintain_result){0};
    if (options->scheduler)
        job.executor.summarize = postpone_summaries;
    PF_TRY(co_maintain_digest(options, &job.digest, err));
    PF_TRY(look_up(&job, &ret_result->receipt, err));
    status = ret_result->receipt.repeated ? SLUICE_OK : run_steps(&job, pooled, ret_result, err);
    PF_ARRAY_FREE(&job.tables);
    maintain_key_check_free(&job.keys);
    if (job.has_paused) /* if this fails, the pause expires, and the purge's outcome is the same */
        (void)wk_borrowing_pause(graph, job.incarnation, 0, &(sluice_error){0});
    if (status != SLUICE_OK)
        goto failed;
    status = finish(&job, ret_result, ret_clean, err);
    if (status == SLUICE_OK)
        return SLUICE_OK;
    co_write_stands(&ret_result->receipt, err);
failed:
    co_maintain_result_free(ret_result);
    return status;
}
