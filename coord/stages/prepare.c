/*
 * Stage B: pins the base, searches for the operation before anything is staged, and runs the adapter's steps. It holds no
 * gate and publishes nothing. The payload step runs once for each schema, the plan step in every pass.
 */
#include "coord/base/events.h"
#include "coord/commit/plan.h"
#include "coord/files/lease.h"
#include "coord/stages/attach.h"
#include "coord/stages/encoded_plan.h"
#include "coord/stages/outcome.h"
#include "coord/stages/preserve.h"
#include "coord/stages/protect.h"
#include "coord/stages/run.h"
#include "coord/stages/speculate.h"
#include "coord/stages/validate.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/join.h"
#include "platform/number_map.h"
#include "platform/sabotage.h"
#include "store/state/notes.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The first base of the job, also of leaders before this one: nothing that the job staged is named at or before it.
 * It is kept in the attempt's folder, unsynced: a power loss ends the job with everybody in it. */
static sluice_status find_first_base(co_run *run, uint64_t base, sluice_error *err)
{
    pf_file *file = NULL;
    PF_ERROR(create_error);
    char path[80], text[32];
    size_t got = 0;
    run->first_base = base;
    run->first_known = true;
    if (!run->write.attempt) /* nothing staged, one process: no predecessor */
        return SLUICE_OK;
    int length = snprintf(text, sizeof text, "%llu\n", (unsigned long long)base);
    (void)snprintf(path, sizeof path, "%s/since", run->write.attempt->folder);
    sluice_status status = pf_create(run->volume, path, &file, &create_error);
    if (status == SLUICE_OK) {
        status = pf_write(file, 0, text, (size_t)length, err);
    } else if (status == SLUICE_ALREADY_EXISTS) {
        co_run_note_litter(run); /* of the predecessor */
        PF_TRY(pf_open(run->volume, path, PF_READ, &file, err));
        status = pf_read(file, 0, text, sizeof text - 1, &got, err);
        text[got] = '\0';
        run->first_known = got > 1 && text[got - 1] == '\n'; /* else its writer died inside */
        run->first_base = run->first_known ? strtoull(text, NULL, 10) : 0;
    } else if (err) {
        *err = create_error;
    }
    (void)pf_close(file, NULL);
    return status;
}

/* gc may expire the base before the lease is in place. The lease then keeps the head, so a second pin is safe. */
static sluice_status lease_base(co_run *run, sluice_error *err)
{
    bool expired = false;
    PF_TRY(run->target.lease(run, err));
    PF_TRY(co_pins_expired(run->write.graph, run->lock_count, &expired, err));
    if (!expired)
        return SLUICE_OK;
    st_snapshot_close(run->write.base);
    run->write.base = NULL;
    return run->target.pin(run, err);
}

static sluice_status pin(co_run *run, sluice_error *err)
{
    co_attempt *attempt = run->write.attempt;
    PF_ASSERT(run->recovered); /* invariant 6 */
    co_speculation_begin(run);
    if (run->is_cleared && !run->speculative) {
        run->restart = CO_RESTART_FREE;
        return SLUICE_OK;
    }
    if (!run->speculative)
        PF_TRY(run->target.pin(run, err));
    if (run->pinned)
        return SLUICE_OK;
    if (attempt && run->target.lease)
        PF_TRY(lease_base(run, err));
    const st_view *view = st_snapshot_view(run->write.base);
    PF_TRY(find_first_base(run, view->generation, err));
    run->pinned = true;
    if (!attempt)
        return SLUICE_OK;
    attempt->incarnation = view->incarnation;
    attempt->since = run->first_base;
    return SLUICE_OK;
}

static sluice_status run_payload(co_run *run, sluice_error *err)
{
    const st_view *view = st_snapshot_view(run->write.base);
    bool can_search = !run->request.operation_given || co_run_request_known(run);
    if (run->looked_up ? run->claim.seen < view->generation : can_search)
        PF_TRY(run->target.look_up(run, err));
    PF_TRY(co_run_check_head(run, err));
    if (run->done || (run->has_payload && pf_sha256_equal(&run->payload_schema, &view->schema_identity)))
        return SLUICE_OK;
    PF_TRY(co_run_check(run, err));
    if (run->adapter->payload) {
        const int64_t began_ns = pf_monotonic_ns();
        PF_TRY(run->adapter->payload(run->context, &run->write, err));
        run->reservation.payload_ns = pf_monotonic_ns() - began_ns;
    }
    run->has_payload = true;
    run->payload_schema = view->schema_identity;
    if (run->looked_up)
        return SLUICE_OK;
    PF_TRY(st_log_refresh(run->log, err));
    PF_TRY(run->target.look_up(run, err));
    return co_run_check_head(run, err);
}

/* A change that would have ended the write may have come after the last plan was judged and before this pin. */
static sluice_status judge_left(co_run *run, sluice_error *err)
{
    co_finding finding;
    co_found found;
    co_claim claim = {.graph = run->write.graph,
                      .log = run->log,
                      .reads = &run->left,
                      .any_schema = true, /* the next plan is made for the new one */
                      .verdict = run->left_from,
                      .seen = run->left_from};
    if (run->left.count == 0)
        return SLUICE_OK;
    PF_TRY(st_log_refresh(run->log, err));
    PF_TRY(co_arbitrate(&claim, 0, &finding, &found, err));
    if (co_run_starts_over(run, &found)) {
        run->found = found;
        co_read_set_free(&run->left);
        return SLUICE_OK;
    }
    if (finding == CO_MET) {
        co_event_conflict(run->write.graph, &run->request, co_read_kind_name(found.kind));
        return co_fail_terminal(&found, err);
    }
    if (finding != CO_HOLDS)
        return pf_fail(err, SLUICE_WRITE_CONFLICT, "gc has expired commits that this write must be checked against");
    co_read_set_free(&run->left);
    return SLUICE_OK;
}

/* The parts of the plan that are the machine's: identities, times, what every read set holds. */
static sluice_status start_plan(co_run *run, sluice_error *err)
{
    const st_view *view = st_snapshot_view(run->write.base);
    st_commit *commit = &run->write.delta.commit;
    const char *actor = run->request.actor ? run->request.actor : "cli";
    commit->id = st_graph_new_id(run->write.graph);
    commit->operation = run->request.operation;
    commit->request = run->request.request;
    commit->minted_us = pf_wall_us();
    commit->epoch = run->write.executor->epoch;
    (void)PF_JOIN(commit->kind, sizeof commit->kind, run->adapter->kind);
    (void)PF_JOIN(commit->actor, sizeof commit->actor, actor);
    if (run->request.message && !(commit->message = strdup(run->request.message)))
        return pf_fail_memory(err);
    run->write.arms = run->adapter->arms;
    run->write.lineage = false;
    run->write.delta.schema_identity = view->schema_identity;
    run->write.reads.incarnation = view->incarnation;
    run->write.reads.schema_identity = view->schema_identity;
    run->write.reads.reads_head = !pf_id_is_nil(&run->request.if_head);
    run->write.reads.head = run->request.if_head;
    run->write.plan_number++;
    return SLUICE_OK;
}

sluice_status co_write_begin_plan_again(co_write *write, sluice_error *err)
{
    PF_ASSERT(write->effect_count == 0);
    st_delta_free(&write->delta);
    co_read_set_free(&write->reads);
    write->reads = (co_read_set){0};
    write->gate_count = 0;
    write->row_records = ((co_run *)write)->is_validated = false;
    return start_plan((co_run *)write, err);
}

static sluice_status run_plan(co_run *run, sluice_error *err)
{
    run->reservation.plan_began_ns = pf_monotonic_ns();
    PF_TRY(co_run_check(run, err));
    PF_TRY(start_plan(run, err));
    run->write.row_records = run->adapter->plan_text && !run->write.arms;
    sluice_status status = co_write_validate(&run->write, run->adapter->plan(run->context, &run->write, err), err);
    if (status == SLUICE_NOT_FOUND && run->found.presumed && co_read_kind_ends(run->found.kind) &&
        !run->adapter->reruns) {
        pf_error_clear(err);
        return co_fail_terminal(&run->found, err); /* the conflict was real */
    }
    if (status == SLUICE_KEY_CONFLICT)
        co_outcome_hint_at_twin(run, err);
    PF_TRY(status);
    PF_TRY(PF_FAILPOINT(PREPARE_AFTER_PLAN, err));
    return co_run_check(run, err);
}

/* An empty plan or a dry run: no commit. The answer relies on the base, and a conditional write on its being the head. */
static sluice_status nothing_to_do(co_run *run, sluice_error *err)
{
    co_run_resign(run);
    if (!pf_id_is_nil(&run->request.if_head)) {
        st_view *head = NULL;
        PF_TRY(co_log_settle(run->write.graph, run->log, run->locks, co_run_deadline(run), err));
        PF_TRY(st_view_load(run->write.graph, run->log, false, &head, err));
        bool moved = !pf_id_equal(&head->head, &run->request.if_head);
        st_view_free(head);
        if (moved)
            return co_fail_other_head(err);
    }
    if (!PF_SABOTAGE(base_believed))
        PF_TRY(co_run_rely_on_log(run, err));
    run->receipt = (co_receipt){.operation = run->request.operation,
                                .incarnation = run->incarnation,
                                .acknowledged = true,
                                .restarts = run->restarts};
    if (run->request.dry_run) {
        run->receipt.inserted = run->write.delta.commit.inserted;
        run->receipt.updated = run->write.delta.commit.updated;
        run->receipt.deleted = run->write.delta.commit.deleted;
    }
    run->done = true;
    co_run_note_litter(run);
    return SLUICE_OK;
}

/* SLUICE_CHECK_READS=1 in builds with failpoints: what a validator read of the base stands in the read set, or this is
 * a bug of its adapter (OW-024). */
static void assert_reads_said(const co_run *run)
{
#if SLUICE_FAILPOINTS
    const char *text = getenv("SLUICE_CHECK_READS");
    uint64_t table = 0;
    st_run_use use = ST_RUN_KEY;
    if (text && strcmp(text, "1") == 0)
        PF_ALWAYS(!co_read_set_misses_probe(&run->write.reads, run->write.base, &table, &use));
#else
    (void)run;
#endif
}

sluice_status co_stage_prepare(co_run *run, sluice_error *err)
{
    const co_write *write = &run->write;
    PF_ASSERT(!write->base && !run->gates);
    PF_ASSERT(!write->attempt || write->attempt->lock); /* invariant 4 */
    PF_TRY(co_run_check_limits(run, err));
    PF_TRY(pin(run, err));
    if (run->restart)
        return SLUICE_OK;
    PF_TRY(PF_FAILPOINT(PREPARE_AFTER_PIN, err));
    PF_TRY(run_payload(run, err));
    if (run->done)
        return SLUICE_OK;
    PF_TRY(judge_left(run, err));
    PF_TRY(run_plan(run, err));
    bool changes = write->delta.edit_count || write->lineage || st_delta_changes_schema(&write->delta) ||
                   st_delta_changes_notes(&write->delta);
    if (run->speculative && (!changes || write->arms || write->effect_count > 0) &&
        !PF_SABOTAGE(speculation_believed)) {
        run->restart = CO_RESTART_FREE;
        return SLUICE_OK;
    }
    if (!changes || run->request.dry_run)
        return nothing_to_do(run, err);
    assert_reads_said(run);
    return SLUICE_OK;
}

/* ---- sealing a plan that has something to publish ---- */

/* Adds the table unless it is listed. Only tables after the first few are in `later`, so most plans allocate no map. */
static sluice_status add_table(co_run *run, pf_number_map *later, uint64_t table, sluice_error *err)
{
    enum { FEW = 8 };
    for (uint32_t i = 0; i < run->table_count && i < FEW; i++)
        if (run->tables[i] == table)
            return SLUICE_OK;
    if (pf_number_map_find(later, table) != PF_NO_POSITION)
        return SLUICE_OK;
    if (run->table_count >= FEW)
        PF_TRY(pf_number_map_add(later, table, run->table_count, err));
    run->tables[run->table_count++] = table;
    return SLUICE_OK;
}

/* The tables that the plan writes or read: what an intent of it overlaps. */
static sluice_status collect_tables(co_run *run, sluice_error *err)
{
    const st_delta *delta = &run->write.delta;
    const co_read_set *reads = &run->write.reads;
    size_t room = (size_t)delta->edit_count + reads->count + run->write.gate_count + 1;
    PF_TRY(PF_ARENA_NEW(&run->write.arena, run->tables, room, err));
    pf_number_map later = {0};
    sluice_status status = SLUICE_OK;
    for (size_t i = 0; i < room - 1 && status == SLUICE_OK; i++) {
        uint64_t table = i < delta->edit_count ? delta->edits[i].edit.table
                         : i < (size_t)delta->edit_count + reads->count
                             ? reads->reads[i - delta->edit_count].set.table
                             : run->write.gates[i - delta->edit_count - reads->count].table;
        if (table)
            status = add_table(run, &later, table, err);
    }
    pf_number_map_free(&later);
    return status;
}

static void make_claim(co_run *run)
{
    run->claim = (co_claim){.graph = run->write.graph,
                            .log = run->log,
                            .reads = &run->write.reads,
                            .commit = run->write.delta.commit.id,
                            .operation = run->request.operation,
                            .delta = run->digest,
                            .request = run->request.request,
                            .request_matters = run->request.operation_given,
                            .verdict = st_snapshot_view(run->write.base)->generation,
                            .seen = run->claim.seen};
}

sluice_status co_run_plan_text(co_run *run, sluice_error *err)
{
    PF_TRY(start_plan(run, err));
    return run->adapter->plan_text(&run->write, err);
}

static sluice_status adopt_or_plan(co_run *run, co_offered_plan *offered, sluice_error *err)
{
    if (offered)
        PF_TRY(co_plan_adopt(&run->write, offered, err));
    if (offered && offered->fate == CO_PLAN_ADOPTED)
        return SLUICE_OK;
    return run->adapter->plan_text(&run->write, err);
}

sluice_status co_run_plan_guest(co_run *run, const pf_id *epoch, co_offered_plan *offered, sluice_error *err)
{
    PF_TRY(start_plan(run, err));
    run->write.delta.commit.epoch = *epoch;
    PF_TRY(co_write_validate(&run->write, adopt_or_plan(run, offered, err), err));
    PF_TRY(collect_tables(run, err));
    PF_TRY(st_delta_render(&run->write.delta, err));
    run->digest = run->write.delta.rendering.digest;
    make_claim(run);
    return SLUICE_OK;
}

/* A plan that does not fit its intent's frame goes into the attempt's directory, which must be made before the gates are
 * taken. The intent's document does not exist yet, and never needs half a frame. */
static sluice_status make_room_for_plan(co_run *run, sluice_error *err)
{
    co_write *write = &run->write;
    pf_buffer plan = {0};
    if (write->attempt || !(write->arms || write->effect_count > 0))
        return SLUICE_OK;
    sluice_status status = co_plan_encode(&write->reads, &write->delta, &plan, err);
    if (status == SLUICE_OK && (plan.length > CO_FRAME_BYTES / 2 || co_plan_keeps_trailer(&write->delta)))
        status = co_write_need_attempt(write, err);
    pf_buffer_free(&plan);
    return status;
}

sluice_status co_stage_seal(co_run *run, sluice_error *err)
{
    PF_ASSERT(run->write.base && run->looked_up && !run->request.dry_run);
    PF_TRY(co_check_protected(&run->write, err));
    PF_TRY(co_write_attach_small(&run->write, err));
    PF_TRY(co_run_preserve(run, err));
    PF_TRY(co_run_compact(run, err));
    PF_TRY(make_room_for_plan(run, err));
    PF_TRY(collect_tables(run, err));
    PF_TRY(st_delta_digest(&run->write.delta, &run->digest, err));
    make_claim(run);
    return SLUICE_OK;
}
