/*
 * The target of a write on an object store (docs/internals/object-store.md).
 *
 * Stage G runs unchanged on the handle's copy of the metadata, and the swap of ROOT commits it. After a lost race it
 * runs again: the winner's generations are arbitrated and the record is rebuilt, while the plan and uploads stay.
 *
 * The leader of a commit queue does so for its whole group, and answers its guests after the swap (coord/queue/combine.h).
 *
 * Nothing can check that objects exist at the instant of a swap. Instead the ROOT being replaced must still hold the
 * attempt's lease, which covers its uploads, and retain each generation that the write has pinned, which covers the rest.
 */
#include "coord/files/lease.h"
#include "coord/targets/summary.h"
#include "coord/targets/targets.h"
#include "platform/process/tally.h"
#include "platform/s3/store_failure.h"
#include "platform/sabotage.h"
#include "store/bucket/heartbeat.h"
#include "store/graph/guard.h"
#include "store/state/page.h"
#include <string.h>

#define EXPIRIES_MAX 8u /* plans in a row whose base gc may expire */

typedef struct publishing {
    co_run *run;
    const co_run before;
    bool appended; /* the run's own commit */
    bool expired, blocked;
} publishing;

static sluice_status begin(co_run *run, sluice_error *err)
{
    st_bucket_heartbeat_reset(run->volume);
    run->lock_count = st_bucket_lock_count(run->volume);
    return st_bucket_refresh(run->volume, err);
}

static bool substitutes_fragments(const co_adapter *adapter)
{
    return strcmp(adapter->kind, "optimize") == 0 || strcmp(adapter->kind, "index") == 0;
}

static sluice_status take_lease(co_run *run, sluice_error *err)
{
    bool leased = false;

    PF_TRY(co_attempt_is_leased(run->write.graph, run->write.attempt, &leased, err));
    if (leased) /* by a leader that died, whose commit may still be under way */
        return st_bucket_fence(run->volume, err);
    PF_TRY(co_lease_take(run->write.graph, &run->write.attempt->id, run->lock_count,
                         substitutes_fragments(run->adapter), err));
    return co_attempt_note_lease(run->write.graph, run->write.attempt, err);
}

static bool may_merge(co_run *run)
{
    return co_leases_allow_merging(run->write.graph);
}

/* An optimize or index that has begun since the write merged fragments would lose its work, so the merge yields. */
static void drop_contested_merges(co_run *run)
{
    st_delta *delta = &run->write.delta;
    for (uint32_t i = delta->fold_count; i-- > run->compaction.planned;) {
        if (!delta->folds[i].merged || may_merge(run))
            continue;
        st_fold_free(&delta->folds[i]);
        delta->folds[i] = delta->folds[--delta->fold_count];
    }
}

/* An incremental compaction may merge fragments, and no change set says so. In a directory the compaction lock keeps it
 * away from those that optimize or index replaces. Here each substitution is tried on a list that was compacted since. */
static sluice_status check_substitutions(co_run *run, bool *ret_hold, sluice_error *err)
{
    const st_delta *delta = &run->write.delta;
    st_view *head = NULL;
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; i < delta->edit_count && status == SLUICE_OK; i++) {
        const st_edit *edit = &delta->edits[i].edit;
        st_table_list list = {0};
        if (edit->out_count == 0 || run->request.creates)
            continue;
        if (!head)
            PF_TRY(st_view_load(run->write.graph, run->log, true, &head, err));
        const st_table_entry *now = st_view_table(head, edit->table);
        const st_table_entry *then = st_view_table(st_snapshot_view(run->write.base), edit->table);
        if (!now || !then ||
            (now->page_count == then->page_count && st_list_refs_equal(now->pages, then->pages, now->page_count)))
            continue;
        status = st_table_try_edit(run->write.graph, head, edit, &list, err);
        st_table_list_free(&list);
        run->found = (co_found){.kind = CO_READ_FRAGMENTS, .table = edit->table};
    }
    st_view_free(head);
    *ret_hold = status != SLUICE_WRITE_CONFLICT;
    if (*ret_hold)
        return status;
    pf_error_clear(err);
    run->finding = CO_MET;
    return SLUICE_OK;
}

/* Takes back what stage G has concluded from changes that were undone. */
static void restore(const publishing *state)
{
    co_run *run = state->run;
    run->committed = state->before.committed;
    run->acknowledged = state->before.acknowledged;
    run->done = state->before.done;
    run->restart = state->before.restart;
    run->applied = state->before.applied;
    run->receipt = state->before.receipt;
    run->row_block = state->before.row_block;
    run->yields = state->before.yields;
}

static void settle_guests(co_run *run, co_swap_outcome outcome)
{
    if (run->group)
        run->group->settle(run, outcome);
}

static sluice_status fail_expired(sluice_error *err)
{
    pf_error_clear(err);
    return pf_fail(err, SLUICE_READ_SET_CHANGED, "gc has expired history that this write read");
}

/* A job had its lease from the start, so it lost that too. Reads left by an earlier plan can no longer be checked. */
static bool can_plan_again(const co_run *run)
{
    return (!run->write.attempt || run->write.attempt == &run->own) && run->adapter->replays && !run->armed &&
           run->left.count == 0 && run->free_restarts < EXPIRIES_MAX && !co_run_branch_is_gone(run);
}

static sluice_status explain(co_run *run, sluice_status failed, sluice_error *err)
{
    bool expired = false;
    failed = run->target.inner->explain(run, failed, err);
    if ((failed == SLUICE_NOT_FOUND || failed == SLUICE_READ_SET_CHANGED) && run->committed == SLUICE_FALSE &&
        run->pinned && st_bucket_refresh(run->volume, NULL) == SLUICE_OK)
        (void)co_pins_expired(run->write.graph, run->lock_count, &expired, NULL); /* else the failure stands */
    if (!expired || !can_plan_again(run))
        return expired && failed == SLUICE_NOT_FOUND ? fail_expired(err) : failed;
    co_run_resign(run);
    if (run->phase == SLUICE_PHASE_PREPARE)
        co_run_drop_plan(run); /* an unfinished plan relies on nothing */
    pf_error_clear(err);
    run->restart = CO_RESTART_FREE;
    return SLUICE_OK;
}

/* Writers that wait for the run's reservation would download all that it has written. They wait for the summaries' lists
 * instead, so the reservation outlasts the commit. The driver of a cluster would have to download it all itself. */
static bool lists_first(const co_run *run)
{
    return run->reservation.at != CO_RESERVE_NEVER && !run->request.creates && !run->write.executor->summarize &&
           co_summaries_are_urgent(&run->write.delta);
}

static sluice_status publish_once(void *context, sluice_error *err)
{
    publishing *state = context;
    co_run *run = state->run;
    bool hold = true;

    restore(state);
    settle_guests(run, CO_SWAP_UNDONE);
    state->appended = state->expired = false;
    PF_TRY(st_guard_check(run->volume, err));
    PF_TRY(co_reservation_blocks(run, &run->write, &state->blocked, err));
    if (state->blocked)
        return SLUICE_OK;
    PF_TRY(check_substitutions(run, &hold, err));
    if (!hold)
        return co_run_judge(run, err);
    drop_contested_merges(run);
    if (run->group)
        run->group->is_provisional = true;
    sluice_status status = run->target.inner->publish(run, err);
    state->appended = st_bucket_has_changes(run->volume) && (status != SLUICE_OK || run->done);
    if (status != SLUICE_OK || !(state->appended || (run->group && st_bucket_has_changes(run->volume))))
        return status;
    if (state->appended && run->write.attempt && !PF_SABOTAGE(lease_not_checked))
        PF_TRY(co_lease_redeem(run->write.graph, &run->write.attempt->id, err));
    PF_TRY(co_pins_expired(run->write.graph, run->lock_count, &state->expired, err));
    if (state->expired)
        return fail_expired(err);
    if (state->appended)
        co_run_follow_up(run);
    if (state->appended && !lists_first(run))
        PF_TRY(co_reservations_sweep(run, err));
    return pf_remove_if_there(run->volume, CO_BACKUP_LEASE, err);
}

/* Gates and intents are the handle's own here, so a write can wait with them for a reservation that the swap has found. */
static sluice_status transact(publishing *state, sluice_error *err)
{
    co_run *run = state->run;
    for (;;) {
        PF_TRY(st_graph_transact(run->write.graph, publish_once, state, co_run_deadline(run), err));
        if (!state->blocked)
            return SLUICE_OK;
        PF_TRY(co_reservation_await(run, err));
    }
}

static bool deletes_from(const st_delta *delta, uint64_t table)
{
    for (uint32_t i = 0; i < delta->edit_count; i++)
        if (delta->edits[i].edit.table == table && delta->edits[i].edit.delete_count > 0)
            return true;
    return false;
}

/* Does the guest update or delete rows of a table for which no earlier write of the group renews the summary? */
static bool outdates_another_summary(const co_run *run, uint32_t guest)
{
    const st_delta *delta = &run->group->guests[guest]->write.delta;
    for (uint32_t i = 0; i < delta->edit_count; i++) {
        const st_edit *edit = &delta->edits[i].edit;
        bool is_covered = edit->delete_count == 0 || (run->done && deletes_from(&run->write.delta, edit->table));
        for (uint32_t k = 0; k < guest && !is_covered; k++)
            is_covered = deletes_from(&run->group->guests[k]->write.delta, edit->table);
        if (!is_covered)
            return true;
    }
    return false;
}

/* A leader does this before it resigns, or the swaps of the summaries would compete with those of the next groups. */
static void update_group_summaries(co_run *run)
{
    if (run->done && run->write.delta.fold_count > 0)
        co_summaries_follow(&run->write, run->incarnation, false);
    for (uint32_t i = 0; i < run->group->guest_count; i++)
        if (outdates_another_summary(run, i))
            co_summaries_follow(&run->group->guests[i]->write, run->incarnation, false);
}

static co_swap_outcome outcome_of(sluice_status status, const sluice_error *failure)
{
    if (status == SLUICE_OK)
        return CO_SWAP_WON;
    if (failure->committed == SLUICE_UNKNOWN)
        return CO_SWAP_UNKNOWN;
    return pf_is_store_failure(failure) ? CO_SWAP_FAILED : CO_SWAP_UNDONE;
}

static sluice_status publish(co_run *run, sluice_error *err)
{
    publishing state = {.run = run, .before = *run};
    sluice_error failure = {0};
    sluice_status status = transact(&state, &failure);

    settle_guests(run, outcome_of(status, &failure));
    if (status == SLUICE_OK && run->group && run->group->guest_count > 0)
        update_group_summaries(run);
    co_run_resign(run);
    if (status == SLUICE_OK) {
        pf_tally_add(PF_TALLY_COMMITS, state.appended);
        if (state.appended && lists_first(run))
            co_summaries_update_lists(&run->write, run->incarnation);
        return SLUICE_OK;
    }
    const co_receipt tried = run->receipt;
    if (state.appended)
        restore(&state);
    run->yields = false;
    if (state.expired && status == SLUICE_READ_SET_CHANGED && run->free_restarts < EXPIRIES_MAX) {
        run->restart = CO_RESTART_FREE;
        return SLUICE_OK;
    }
    if (state.appended && failure.committed == SLUICE_UNKNOWN) {
        char operation[PF_ID_TEXT];
        /* No recovery can decide this intent, which only this handle has. */
        if (run->armed)
            (void)co_run_give_up(run, NULL);
        run->committed = run->acknowledged = SLUICE_UNKNOWN;
        run->receipt.commit = tried.commit;
        pf_id_text(&run->request.operation, operation);
        pf_hint(&failure, "it may be committed; retry with operation id %s, which applies it at most once", operation);
    }
    if (err)
        *err = failure;
    return status;
}

static void update_summaries(co_run *run)
{
    const uint64_t incarnation = run->receipt.incarnation ? run->receipt.incarnation : run->incarnation;
    const wk_executor *executor = run->write.executor;

    if (!executor->summarize || !executor->summarize(executor->context, incarnation))
        co_summaries_follow(&run->write, incarnation, lists_first(run));
}

co_target co_in_object_store(const co_target *inner)
{
    co_target target = *inner;
    target.inner = inner;
    target.begin = begin;
    target.lease = take_lease;
    target.may_merge = may_merge;
    target.publish = publish;
    target.follow = NULL; /* part of the transaction */
    target.close = update_summaries;
    target.explain = explain;
    target.reservations = inner->reservations ? &co_reservations_in_root : NULL;
    return target;
}
