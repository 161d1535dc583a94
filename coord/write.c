/*
 * The state machine of the write protocol (docs/internals/protocol.md): its stages in order, and the restart rule. What
 * differs between kinds of write is in the adapter, and between destinations in the target (coord/stages/run.h).
 */
#include "coord/write.h"
#include "coord/base/epoch.h"
#include "coord/base/events.h"
#include "coord/queue/combine.h"
#include "coord/read_set/rule_reads.h"
#include "coord/stages/clearance.h"
#include "coord/stages/new_schema.h"
#include "coord/stages/outcome.h"
#include "coord/stages/speculate.h"
#include "coord/targets/targets.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "platform/process/tally.h"
#include "store/graph/guard.h"
#include "store/graph/remote.h"
#include "store/graph/term.h"

#define FREE_RESTARTS_MAX 32u /* so many owners of intents may die during one write */

/* Refuses a fenced or guarded graph. The check follows the gates, whose wait may be long.
 * Its error precedes theirs and has the phase `prepare`, since no wait could have helped. */
static sluice_status take_gates(co_run *run, sluice_error *err)
{
    const sluice_status status = co_stage_gates(run, err);
    if (run->is_cleared || st_fence_check(run->volume, err) == SLUICE_OK)
        return status;
    co_run_enter(run, SLUICE_PHASE_PREPARE);
    return SLUICE_FENCED;
}

static const struct {
    sluice_phase phase;
    co_stage_fn *run;
} stages[] = {
    {SLUICE_PHASE_BARRIER, co_stage_open},       /* A  find the branch */
    {SLUICE_PHASE_BARRIER, co_combine_enter},    /*      commit queue: be served, lead, or go on alone */
    {SLUICE_PHASE_BARRIER, co_stage_barrier},    /*    pass admission; reserve; recover the intents of dead writers */
    {SLUICE_PHASE_PREPARE, co_stage_prepare},    /* B  pin the base; search for the operation; payload and plan */
    {SLUICE_PHASE_PREPARE, co_stage_new_schema}, /*    check the plan's new schema */
    {SLUICE_PHASE_PREPARE, co_combine_plan},     /*      commit queue: plan the guests */
    {SLUICE_PHASE_PREPARE, co_stage_seal},       /*    add incremental compaction; digest the delta */
    {SLUICE_PHASE_GATES, take_gates}, /* C  wait for reservations; take the gates; list intents; check the fence */
    {SLUICE_PHASE_REVALIDATE, co_stage_revalidate}, /* D  check the new generations against the read set */
    {SLUICE_PHASE_ARM, co_stage_arm},               /* E  write the intent */
    {SLUICE_PHASE_ARM, co_stage_effects},           /* F  apply visible effects; confirm the intent */
    {SLUICE_PHASE_PUBLISH, co_stage_publish},       /* G  check the rest under the publish lock; append and flush */
}; /* H, co_stage_finalize, retires the intent after the last pass. */

static sluice_status run_pass(co_run *run, sluice_error *err)
{
    for (size_t i = 0; !run->done && !run->restart; i++) {
        PF_ASSERT(i < sizeof stages / sizeof *stages);
        co_run_enter(run, stages[i].phase);
        PF_TRY(stages[i].run(run, err));
    }
    return SLUICE_OK;
}

/* The restart rule: after a conflict the write either fails here or returns to stage A. */
static sluice_status allow_restart(co_run *run, sluice_error *err)
{
    const co_adapter *adapter = run->adapter;
    bool met = run->finding == CO_MET; /* else the head or the schema has moved */
    if (met && co_read_kind_ends(run->found.kind) && !co_run_starts_over(run, &run->found))
        return co_fail_terminal(&run->found, err);
    if (!met && !pf_id_is_nil(&run->request.if_head))
        return co_fail_other_head(err);
    if (!adapter->replays || (run->request.once && met && !co_read_is_repeatable(run->found.kind, run->found.table)))
        return pf_fail(err, met ? SLUICE_WRITE_CONFLICT : SLUICE_READ_SET_CHANGED,
                       "another commit changed what this write read");
    if (run->restarts == 0)
        run->retry_until = co_run_deadline(run);
    if (co_reservation_is_exhausted(run) && pf_deadline_passed(run->retry_until)) {
        pf_fail(err, SLUICE_REBASE_EXHAUSTED, "gave up after %u restarts", run->restarts);
        pf_hint(err, "other writers ignore its reservation: upgrade or pause them, and retry");
        pf_details(err, "{\"attempts\":%u,\"table\":\"%llu\",\"read\":\"%s\"}", run->restarts + 1,
                   (unsigned long long)(met ? run->found.table : 0),
                   met ? co_read_kind_name(run->found.kind) : "schema");
        return SLUICE_REBASE_EXHAUSTED;
    }
    run->restarts++;
    pf_tally_add(PF_TALLY_WRITE_RESTARTS, 1);
    co_event_restart(run->write.graph, &run->request, run->restarts);
    return SLUICE_OK;
}

/* Reads whose change would have ended the write outlive their plan. Stage B checks them up to the next base. */
static sluice_status keep_terminal_reads(co_run *run, sluice_error *err)
{
    if (!run->write.base || co_run_starts_over(run, &run->found))
        return SLUICE_OK;
    run->left_from = st_snapshot_view(run->write.base)->generation;
    co_read_set_free(&run->left);
    if (!run->request.once || run->restart != CO_RESTART_CONFLICT)
        return co_read_set_take_ends(&run->write.reads, &run->left, err);
    run->left = run->write.reads; /* a new schema must not hide a conflict */
    run->write.reads = (co_read_set){0};
    co_drop_repeatable_reads(&run->left);
    if (run->left.moved_by) /* a commit of that kind only restarts the write */
        run->left.reads_head = false;
    return SLUICE_OK;
}

/* A new schema or a large write restarts a whole commit queue, whose writers would then compete alone. They begin anew,
 * through the queue. One that has the turn or a reservation goes on alone, since the leader would wait for those. */
static void rejoin_queue(co_run *run)
{
    if ((run->finding != CO_MOVED && !run->reservation.deferred) || !run->queued_since || run->request.once ||
        run->has_turn || run->reservation.at != CO_RESERVE_NEVER)
        return;
    co_read_set_free(&run->left);
    run->left = (co_read_set){0};
    run->pinned = run->looked_up = run->has_payload = false;
}

static sluice_status restart(co_run *run, sluice_error *err)
{
    bool conflict = run->restart == CO_RESTART_CONFLICT;
    run->found.presumed &= conflict; /* else it is of an earlier pass */
    if (run->armed)
        PF_TRY(co_run_give_up(run, err));
    co_run_resign(run);
    if (conflict)
        PF_TRY(co_reservation_plan(run, err));
    PF_TRY(keep_terminal_reads(run, err));
    co_run_drop_plan(run);
    co_run_note_litter(run);
    run->restart = CO_NO_RESTART;
    if (conflict) {
        rejoin_queue(run);
        return allow_restart(run, err);
    }
    if (++run->free_restarts > FREE_RESTARTS_MAX)
        return pf_fail(err, SLUICE_RECOVERY_REQUIRED, "new intents of dead writers keep appearing");
    return SLUICE_OK;
}

static sluice_status run_passes(co_run *run, sluice_error *err)
{
    PF_TRY(co_run_call(run, run->target.begin, err));
    PF_TRY(co_epochs_void(run->write.graph, run->write.executor, co_run_deadline(run), err));
    for (;;) {
        sluice_status status = run_pass(run, err);
        if (co_speculation_retract(run, status, err))
            continue;
        if (status != SLUICE_OK)
            PF_TRY(run->target.explain(run, status, err));
        if (run->done)
            return SLUICE_OK;
        PF_TRY(restart(run, err));
    }
}

/* Afterwards the run is done, is cancelled, has failed under a confirmed clearance, or begins like a new one (clearance invariant 3). */
static sluice_status run_cleared_pass(co_run *run, sluice_error *err)
{
    run->is_cleared = true;
    const sluice_status status = run_pass(run, err);
    if (status == SLUICE_CANCELLED || (status != SLUICE_OK && run->is_confirmed))
        return run->target.explain(run, status, err);
    if (status != SLUICE_OK || !run->done)
        co_run_start_over(run, err);
    return SLUICE_OK;
}

/* Only offers the write to a leader. True if that has decided it, with *ret_status. Otherwise the run begins like a new one, unless
 * it is cancelled, or done with the receipt of another attempt. */
static bool run_delegated_pass(co_run *run, sluice_status *ret_status, sluice_error *err)
{
    run->is_delegated = true;
    co_run_enter(run, SLUICE_PHASE_BARRIER);
    sluice_status status = co_stage_open(run, err);
    if (status == SLUICE_OK)
        status = co_combine_enter(run, err);
    run->is_delegated = false;
    if (run->done)
        return !run->receipt.repeated;
    if (status == SLUICE_CANCELLED || (status != SLUICE_OK && run->committed != SLUICE_FALSE)) {
        *ret_status = run->target.explain(run, status, err);
        return run->committed != SLUICE_FALSE;
    }
    co_run_start_over(run, err);
    return false;
}

/* The pass that leaves checks to a clearance or a leader, if the handle has either. True if the guard needs no check. */
static bool run_short_pass(co_run *run, sluice_status *ret_status, sluice_error *err)
{
    if (co_combine_may_delegate(run))
        return run_delegated_pass(run, ret_status, err);
    if (co_clearance_may_apply(run))
        *ret_status = run_cleared_pass(run, err);
    return run->is_confirmed;
}

/* ---- the interface ---- */

static const char *default_actor;

void co_set_default_actor(const char *actor)
{
    default_actor = actor;
}

static void init_run(co_run *run, st_graph *graph, const co_request *request)
{
    *run = (co_run){.write = {.graph = graph, .request = &run->request},
                    .request = *request,
                    .volume = st_graph_volume(graph),
                    .target = co_target_for(graph, request)};
    if (!request->branch)
        run->request.branch = ST_MAIN_BRANCH;
    if (!request->actor)
        run->request.actor = default_actor;
}

/* This precedes all but a cleared or delegated pass, because neither a leader of the commit queue nor the receipt of an earlier attempt may
 * acknowledge a write that the guard refuses. */
static sluice_status check_guard(st_graph *graph, const co_request *request, sluice_error *err)
{
    if (request->dry_run || st_guard_check(st_graph_volume(graph), err) == SLUICE_OK)
        return SLUICE_OK;
    if (err) {
        err->phase = SLUICE_PHASE_PREPARE;
        co_write_not_begun(graph, request, err);
    }
    return SLUICE_FENCED;
}

sluice_status co_write_run(st_graph *graph, const co_request *request, co_attempt *attempt, wk_executor *executor,
                           const co_adapter *adapter, void *context, co_receipt *ret_receipt, sluice_error *err)
{
    int64_t began = pf_monotonic_ns();
    co_run run;
    PF_ASSERT(!pf_id_is_nil(&request->operation));
    PF_TRY(co_adapter_check(graph, adapter, err));
    if (!request->dry_run && !adapter->receives)
        PF_TRY(st_clone_refuse_write(graph, request->branch, err));
    init_run(&run, graph, request);
    run.adapter = adapter;
    run.context = context;
    run.reservation.began_ns = began;
    run.write.executor = executor;
    run.write.attempt = attempt;
    /* Staged names carry the plan's number, and a job's new leader must avoid those of a dead one. */
    run.write.plan_number = attempt ? (uint32_t)pf_random_u64() & 0x7fffff00u : 0;
    if (executor->allowed)
        pf_volume_set_fence(run.volume, executor->allowed, executor->context);

    sluice_status status = SLUICE_OK;
    if (!run_short_pass(&run, &status, err) && check_guard(graph, request, err) != SLUICE_OK) {
        co_run_resign(&run);
        co_run_close(&run);
        return SLUICE_FENCED;
    }
    if (status == SLUICE_OK && !run.done)
        status = run_passes(&run, err);
    co_combine_leave(&run);
    co_reservation_end(&run);
    if (status == SLUICE_WRITE_CONFLICT && request->once)
        pf_hint(err, "an overwrite would discard that commit: pause the other writers, or load in the mode sync");
    if (status != SLUICE_OK)
        status = co_run_fail(&run, status, err);
    if (status == SLUICE_OK) {
        co_stage_finalize(&run);
        *ret_receipt = run.receipt;
        if (run.receipt.committed)
            co_event_commit(graph, adapter->kind, &run.receipt, began);
        if (run.target.close)
            run.target.close(&run);
    }
    co_run_close(&run);
    return status;
}

sluice_status co_admission_take(st_graph *graph, const co_request *request, wk_executor *executor,
                                lk_lockfile **ret_admission, sluice_error *err)
{
    co_run run;
    sluice_status status;
    PF_ASSERT(st_graph_mode(graph) != ST_MODE_OPTIMISTIC);
    init_run(&run, graph, request);
    run.write.executor = executor;
    *ret_admission = NULL;
    PF_GOTO(status, done, co_stage_open(&run, err));
    PF_GOTO(status, done, co_stage_barrier(&run, err));
    if (run.admitted)
        status = co_admission_detach(&run, ret_admission, err);
done:
    co_run_close(&run);
    return status;
}

void co_write_not_begun(st_graph *graph, const co_request *request, sluice_error *err)
{
    co_run run;
    if (err->operation_id[0] != '\0') /* it did begin */
        return;
    pf_id_text(&request->operation, err->operation_id);
    if (!request->operation_given || err->committed != SLUICE_FALSE)
        return;
    init_run(&run, graph, request);
    if (!co_outcome_is_none(&run))
        err->committed = err->acknowledged = SLUICE_UNKNOWN;
}

void co_write_stands(const co_receipt *receipt, sluice_error *err)
{
    if (!err || !receipt->committed)
        return;
    err->committed = SLUICE_TRUE;
    err->acknowledged = receipt->acknowledged ? SLUICE_TRUE : SLUICE_FALSE;
    pf_id_text(&receipt->commit, err->commit_id);
    pf_id_text(&receipt->operation, err->operation_id);
}
