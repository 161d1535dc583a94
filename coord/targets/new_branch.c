/*
 * The target of a write that creates its branch.
 *
 * Its base is a commit of another branch, captured once: that branch may go on, so there is nothing to arbitrate. The
 * branch is built whole, with this commit as its first generation, before its name makes it exist:
 *
 *   the intent is armed, with the ref as its one visible effect    nothing to be seen; undone
 *   folder, log, CURRENT, the record with the commit, synced       nothing to be seen; undone
 *   the intent is confirmed                                        recovery finishes it from here on (resolve_new.c)
 *   receipt in control/                                            likewise
 *   the ref, by exclusive creation                                 the branch, with the commit
 *   the intent is retired
 *
 * From the arming on under the refs lock (below the intent's slot in the order), and from C on under the source's
 * branch gate, shared. A branch of the name that is there ends it, unless this very operation made it.
 */
#include "coord/commit/append.h"
#include "coord/stages/outcome.h"
#include "coord/targets/targets.h"
#include "locks/held.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/state/ancestry.h"
#include <stdio.h>
#include <string.h>

static sluice_status find_source(co_run *run, sluice_error *err)
{
    st_graph *graph = run->write.graph;
    sluice_error taken = {0};
    bool found = false;
    st_control_receipt receipt;
    PF_TRY(co_branch_settle(graph, 0, co_run_deadline(run), err));
    sluice_status status = co_branch_check_free(graph, run->request.branch, &taken);
    if (status == SLUICE_ALREADY_EXISTS) /* by this operation, perhaps: its content is not known yet */
        PF_TRY(co_receipt_look_up(graph, &run->request.operation, false, NULL, run->request.branch, &found, &receipt,
                                  err));
    if (status == SLUICE_ALREADY_EXISTS && !found)
        PF_TRY(co_outcome_has_created(run, &found, err));
    if (status != SLUICE_OK && !found) {
        if (err)
            *err = taken;
        return status;
    }
    if (run->incarnation)
        return SLUICE_OK;
    PF_TRY(co_source_find(graph, run->request.from, run->request.from_at, &run->source, err));
    run->base_branch = run->source.name;
    PF_TRY(st_graph_log(graph, run->source.incarnation, &run->log, err));
    PF_TRY(co_branch_locks(graph, run->source.incarnation, &run->locks, err));
    run->incarnation = run->source.incarnation;
    return SLUICE_OK;
}

static sluice_status pin(co_run *run, sluice_error *err)
{
    return st_snapshot_open(run->write.graph, run->source.name, run->source.at, &run->write.base, err);
}

static sluice_status hold_source(co_run *run, sluice_error *err)
{
    return co_source_hold(run->write.graph, &run->source, st_snapshot_view(run->write.base), &run->request.operation,
                          co_run_deadline(run), err);
}

/* Ids for the branch, and its ref as the visible effect. */
static sluice_status declare_ref(co_run *run, sluice_error *err)
{
    /* The rows of a push have their ids. Only 8,191 blocks lie below 2^53, so its branch must not use one up. */
    const bool needs_block = run->write.delta.commit.merged_count == 0;
    PF_TRY(co_branch_mint(run->write.graph, NULL, &run->made, needs_block ? &run->row_block : NULL,
                          co_run_deadline(run), err));
    PF_TRY(PF_RESIZE(run->write.effects, 1, err));
    run->write.effect_count = 1;
    run->write.effects[0] = (ad_effect){.kind = AD_EFFECT_CREATE_REF, .incarnation = run->made};
    (void)snprintf(run->write.effects[0].branch, sizeof run->write.effects[0].branch, "%s", run->request.branch);
    return SLUICE_OK;
}

/* The branch, whole and synced, with the commit. No name leads to it. */
static sluice_status build(co_run *run, sluice_error *err)
{
    st_graph *graph = run->write.graph;
    st_log *log = NULL;
    lk_lockfile *locks = NULL;
    sluice_status status;
    PF_TRY(co_branch_build(graph, st_snapshot_view(run->write.base), run->made, run->row_block, err));
    PF_TRY(PF_FAILPOINT(NEW_BRANCH_AFTER_FOLDER, err));
    PF_TRY(st_graph_log(graph, run->made, &log, err));
    const co_append_part part = {&run->write.delta, &run->digest};
    co_append append = {.graph = graph,
                        .log = log,
                        .graph_locks = run->graph_locks,
                        .parts = &part,
                        .count = 1,
                        .epoch = &run->write.executor->epoch,
                        .deadline = co_run_deadline(run)};
    PF_TRY(co_branch_locks(graph, run->made, &locks, err));
    append.locks = locks;
    PF_GOTO(status, done, lk_take(locks, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, append.deadline, err));
    status = co_append_deltas(&append, err);
    if (status == SLUICE_OK && append.needs_block) /* more rows than a block has were refused before */
        status = pf_fail(err, SLUICE_INTERNAL, "a new branch's block of row ids does not hold its first commit");
    lk_release(locks, LK_BYTE_PUBLISH);
done:
    lk_lockfile_close(locks);
    if (status != SLUICE_OK && err) /* what the log says of its record is not said of the branch */
        err->committed = err->acknowledged = SLUICE_FALSE;
    return status;
}

static sluice_status give_to_twin(co_run *run, sluice_error *err)
{
    const co_receipt twins = run->receipt;
    run->done = false;
    run->committed = run->acknowledged = SLUICE_FALSE;
    PF_TRY(co_run_give_up(run, err));
    co_run_note_litter(run);
    run->receipt = twins;
    run->committed = run->acknowledged = SLUICE_TRUE;
    run->done = true;
    return SLUICE_OK;
}

static sluice_status publish_locked(co_run *run, sluice_error *err)
{
    st_graph *graph = run->write.graph;
    const co_adapter *adapter = run->adapter;
    const st_commit *commit = &run->write.delta.commit;
    const st_view *view = st_snapshot_view(run->write.base);
    PF_ASSERT(run->armed && lk_holds(run->graph_locks, LK_GRAPH_REFS));
    PF_TRY(co_outcome_in_control(run, err));
    if (run->done)
        return give_to_twin(run, err);
    PF_TRY(co_source_check(graph, &run->source, err));
    /* Until the intent was armed, gc could take the new incarnation for that of a removed branch. */
    bool is_forgotten = false;
    PF_TRY(st_graph_is_collected(graph, ST_BRANCH_BOUNDARY, run->made, &is_forgotten, err));
    if (is_forgotten) {
        run->restart = CO_RESTART_FREE;
        return SLUICE_OK;
    }
    PF_TRY(build(run, err));
    PF_TRY(PF_FAILPOINT(NEW_BRANCH_BEFORE_CONFIRM, err));
    PF_TRY(co_slot_write(&run->slot, &run->intent, CO_PHASE_CONFIRMED, err));
    PF_TRY(PF_FAILPOINT(NEW_BRANCH_AFTER_CONFIRM, err));
    st_control_receipt receipt = {.operation = commit->operation,
                                  .request = commit->request,
                                  .ref = pf_sha256_of(run->request.branch, strlen(run->request.branch)),
                                  .incarnation = run->made,
                                  .commit = commit->id,
                                  .generation = view->generation + 1,
                                  .time_us = commit->time_us};
    (void)snprintf(receipt.kind, sizeof receipt.kind, "%s", adapter->kind);
    PF_TRY(co_receipt_put(graph, &receipt, co_run_deadline(run), err));
    PF_TRY(PF_FAILPOINT(NEW_BRANCH_BEFORE_REF, err));
    co_run_enter(run, SLUICE_PHASE_EFFECTS);
    run->applied = true;
    sluice_error local = {0};
    sluice_status status = adapter->effects->apply(graph, run->intent.effects, run->intent.effect_count, &local);
    if (status != SLUICE_OK) {
        run->committed = local.committed; /* the name may be there without its barrier */
        if (err)
            *err = local;
        if (status == SLUICE_WRITE_CONFLICT) /* a name that is somebody else's */
            return co_branch_check_free(graph, run->request.branch, err);
        return status;
    }
    co_outcome_accept_branch(run, &receipt, false);
    run->receipt.restarts = run->restarts;
    return SLUICE_OK;
}

static sluice_status publish(co_run *run, sluice_error *err)
{
    PF_TRY(co_run_check_fence(run, err));
    PF_TRY(lk_take(run->graph_locks, LK_GRAPH_REFS, PF_LOCK_EXCLUSIVE, co_run_deadline(run), err));
    sluice_status status = publish_locked(run, err);
    lk_release(run->graph_locks, LK_GRAPH_REFS);
    return status;
}

/* Nobody else writes to the branch, so there is no admission and nothing to revalidate. Its effect is part of G. */
const co_target co_new_branch = {.open = find_source,
                                 .pin = pin,
                                 .look_up = co_outcome_in_control,
                                 .hold = hold_source,
                                 .declare = declare_ref,
                                 .publish = publish,
                                 .explain = co_run_explain_root,
                                 .rule_out = co_outcome_rule_out_in_control};
