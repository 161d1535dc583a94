/*
 * Stage G: the publish (OW-077 to OW-083; docs/internals/protocol.md "Stages").
 *
 * One critical section of the branch's publish lock: read the branch's end anew, settle it, look for each member's own
 * commit and operation, judge what came since its D and what goes before it in the group, check that everything named
 * exists, append one record and flush it. A group is what a leader took from the commit queue; any other
 * write is a group of one. What takes long (more to judge than the
 * horizon, a new block of row ids) is done outside and the section is entered again.
 *
 * A member's own failure (its arbitration, a staged object that is gone) is its answer and nobody else's. When the
 * generation cannot be built, the first member is tried by itself and the others are asked about again, so that the one
 * whose fault it is meets it alone.
 */
#include "coord/stages/publish.h"
#include "coord/commit/append.h"
#include "coord/stages/clearance.h"
#include "coord/stages/speculate.h"
#include "locks/held.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/sabotage.h"
#include "store/state/commit_edit.h"
#include "store/state/workspace.h"
#include <stdlib.h>
#include <string.h>

static void fail_member(co_member *member, sluice_status status, const sluice_error *error)
{
    member->answer.status = status;
    if (member->answer.error && status != SLUICE_OK)
        *member->answer.error = *error;
}

typedef struct candidates { /* the members that hold so far, in order */
    co_append_part parts[CO_GROUP_MAX];
    co_member *members[CO_GROUP_MAX];
    uint32_t count;
} candidates;

static void drop_candidate(candidates *group, uint32_t at)
{
    group->count--;
    memmove(group->parts + at, group->parts + at + 1, (group->count - at) * sizeof *group->parts);
    memmove(group->members + at, group->members + at + 1, (group->count - at) * sizeof *group->members);
}

static void judge_member(co_member *member, candidates *group)
{
    co_answer *answer = &member->answer;
    PF_ERROR(error);
    sluice_status status = PF_SABOTAGE(verdict_not_renewed) ? SLUICE_OK
                                                            : co_arbitrate(&member->run->claim, CO_HORIZON,
                                                                           &answer->finding, &answer->found, &error);
    if (status == SLUICE_OK && answer->finding == CO_HOLDS) {
        status = co_arbitrate_behind(&member->run->claim, group->parts, group->count, &answer->finding, &answer->found,
                                     &error);
        member->again = status == SLUICE_OK && answer->finding == CO_REPEATED;
    }
    if (status != SLUICE_OK) {
        fail_member(member, status, &error);
    } else if (answer->finding == CO_HOLDS) {
        PF_ASSERT(PF_SABOTAGE(verdict_not_renewed) ||
                  member->run->claim.verdict == st_log_end(member->run->log).number);
        group->parts[group->count] = (co_append_part){&member->run->write.delta, &member->run->digest};
        group->members[group->count++] = member;
    }
}

static void answer_group(const candidates *group, const co_append *append, sluice_status status,
                         const sluice_error *error)
{
    for (uint32_t i = 0; i < group->count; i++) {
        co_answer *answer = &group->members[i]->answer;
        answer->tried = true;
        answer->outcome = append->outcome;
        answer->generation = append->generation;
        answer->index = i;
        fail_member(group->members[i], status, error);
    }
}

static void ask_again(candidates *group, uint32_t from)
{
    for (uint32_t i = from; i < group->count; i++)
        group->members[i]->again = true;
    group->count = from;
}

/* Appends what holds, without those that fail before the append is tried. */
static void append_group(co_run *run, candidates *group, bool *ret_block)
{
    while (group->count > 0) {
        PF_ERROR(error);
        co_append append = {.graph = run->write.graph,
                            .log = run->log,
                            .locks = run->locks,
                            .graph_locks = run->graph_locks,
                            .parts = group->parts,
                            .count = group->count,
                            .epoch = run->write.executor->own_epoch ? NULL : &run->write.executor->epoch,
                            .settled = true,
                            .row_block = run->row_block,
                            .deadline = co_run_deadline(run)};
        if (group->members[0]->run == run && co_run_is_small_and_local(run) &&
            st_records_published(run->write.graph) > 0)
            append.base = &run->write.base;
        for (uint32_t i = 0; i < group->count; i++)
            append.guests += group->members[i]->run->is_guest;
        sluice_status status = co_append_deltas(&append, &error);
        if (append.tried) {
            answer_group(group, &append, status, &error);
            run->row_block = 0; /* it may be used now */
            return;
        }
        if (status == SLUICE_OK) {
            PF_ASSERT(append.needs_block);
            *ret_block = true;
            ask_again(group, 0);
        } else if (append.object_missing || group->count == 1) {
            uint32_t at = append.object_missing ? append.missing : 0;
            fail_member(group->members[at], status, &error);
            drop_candidate(group, at);
        } else {
            ask_again(group, 1);
        }
    }
}

sluice_status co_publish_members(co_run *run, co_member *members, uint32_t count, bool *ret_block, sluice_error *err)
{
    candidates group;
    group.count = 0;
    *ret_block = false;
    PF_ASSERT(lk_holds(run->locks, LK_BYTE_PUBLISH) && count <= CO_GROUP_MAX);
    PF_ASSERT(run->is_confirmed == run->is_cleared); /* clearance invariant 2 */
    if (!run->is_confirmed) {
        PF_TRY(pf_volume_check_identity(run->volume, err));
        PF_TRY(co_run_check_branch(run, err));
        PF_TRY(co_make_reliable(run->write.graph, run->log, err));
    }
    PF_ASSERT(st_log_end(run->log).acknowledged == st_log_end(run->log).number); /* invariant 7 */
    bool stale = co_speculation_is_stale(run);
    for (uint32_t i = 0; i < count; i++) {
        if (stale)
            members[i].answer.finding = CO_FAR;
        else if (members[i].answer.status == SLUICE_OK)
            judge_member(&members[i], &group);
    }
    append_group(run, &group, ret_block);
    return SLUICE_OK;
}

co_receipt co_receipt_of(const co_run *run, const co_answer *answer)
{
    const st_commit *commit = &run->write.delta.commit;
    const bool acknowledged = answer->outcome == ST_APPEND_ACKNOWLEDGED;
    return (co_receipt){.committed = acknowledged,
                        .acknowledged = acknowledged,
                        .commit = commit->id,
                        .operation = run->request.operation,
                        .incarnation = run->incarnation,
                        .generation = answer->generation,
                        .index = answer->index,
                        .time_us = commit->time_us,
                        .inserted = commit->inserted,
                        .updated = commit->updated,
                        .deleted = commit->deleted,
                        .restarts = run->restarts,
                        .note = run->write.note};
}

/* What the append's outcome says about the commit: committed is false only when the chain surely lacks it. */
static sluice_status answer_append(co_run *run, const co_answer *answer, sluice_error *err)
{
    run->receipt = co_receipt_of(run, answer);
    switch (answer->outcome) {
    case ST_APPEND_ACKNOWLEDGED:
        run->committed = run->acknowledged = SLUICE_TRUE;
        if (run->compaction.only_this_plan && run->write.delta.folded == run->compaction.staged)
            run->compaction.attempt.litter = false;
        run->compaction.unpublished &= run->write.delta.folded != run->compaction.staged;
        run->done = true;
        return SLUICE_OK;
    case ST_APPEND_VISIBLE:
        run->committed = SLUICE_TRUE;
        if (answer->status == SLUICE_FENCED)
            return pf_fail(err, SLUICE_FENCED, "this process was fenced after it wrote its commit");
        return pf_fail(err, SLUICE_SUSPECT, "the commit is visible, but its final sync failed");
    case ST_APPEND_UNKNOWN:
        run->committed = run->acknowledged = SLUICE_UNKNOWN;
        return pf_fail(err, SLUICE_CORRUPT, "the branch's log could not be read again after an append failed");
    case ST_APPEND_NOT:
        break;
    }
    PF_ASSERT(answer->status != SLUICE_OK);
    if (err)
        *err = *answer->error;
    return answer->status;
}

static sluice_status take_answer(co_run *run, const co_answer *answer, sluice_error *err)
{
    run->finding = answer->finding;
    run->found = answer->found;
    if (answer->tried)
        return answer_append(run, answer, err);
    if (answer->status != SLUICE_OK && err)
        *err = *answer->error;
    return answer->status;
}

/* Stage D goes on while the write waits: what others publish meanwhile is read and judged outside of the lock. A
 * failure or a conflict ends that, and is met again under it. */
static bool judge_meanwhile(void *context)
{
    co_run *run = context;
    co_finding finding;
    co_found found;
    return st_log_refresh(run->log, NULL) == SLUICE_OK &&
           co_arbitrate(&run->claim, 0, &finding, &found, NULL) == SLUICE_OK && finding == CO_HOLDS;
}

/* Takes the gates of the guests and the publish lock. A cleared pass that is not confirmed gets no lock. */
static sluice_status begin_publishing(co_run *run, sluice_error *err)
{
    if (run->is_cleared) {
        co_clearance_confirm(run);
        return SLUICE_OK;
    }
    if (run->group)
        run->group->hold(run);
    lk_while_waiting(run->locks, judge_meanwhile, run);
    sluice_status status = lk_take(run->locks, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, co_run_deadline(run), err);
    lk_while_waiting(run->locks, NULL, NULL);
    return status;
}

/* *ret_block: nothing was decided. */
static sluice_status publish_once(co_run *run, bool *ret_block, sluice_error *err)
{
    sluice_error error; /* set if the answer is a failure */
    co_member own = {.run = run, .answer.error = &error};
    PF_TRY(PF_FAILPOINT(PUBLISH_AFTER_LOCK, err));
    PF_TRY(run->group ? run->group->publish(run, &own, ret_block, err)
                      : co_publish_members(run, &own, 1, ret_block, err));
    return *ret_block ? SLUICE_OK : take_answer(run, &own.answer, err);
}

static sluice_status publish(co_run *run, sluice_error *err)
{
    for (bool block = true; block;) {
        PF_TRY(begin_publishing(run, err));
        if (run->is_cleared && !run->is_confirmed)
            return SLUICE_OK;
        sluice_status status = publish_once(run, &block, err);
        if (run->done)
            co_clearance_renew(run);
        if (run->done && run->gates && co_run_is_small_and_local(run) && !run->armed && !run->group)
            co_run_release_locks(run);
        else
            lk_release(run->locks, LK_BYTE_PUBLISH);
        if (run->group && !run->group->is_provisional)
            co_run_resign(run);
        PF_TRY(status);
        if (block)
            PF_TRY(st_control_take_row_block(run->write.graph, co_run_deadline(run), &run->row_block, err));
    }
    return SLUICE_OK;
}

sluice_status co_run_append(co_run *run, sluice_error *err)
{
    PF_ASSERT(!run->armed || run->intent.phase == CO_PHASE_CONFIRMED);
    PF_TRY(st_delta_render(&run->write.delta, err));
    PF_TRY(st_workspace_prepare(run->write.graph, run->log, &run->write.delta, err));
    do {
        co_run_enter(run, SLUICE_PHASE_PUBLISH);
        PF_TRY(co_run_check_fence(run, err));
        if (run->armed && PF_SABOTAGE(retired_before_publish))
            PF_TRY(co_slot_retire(&run->slot, err));
        PF_TRY(publish(run, err));
        if (run->done)
            return SLUICE_OK;
        if (run->speculative || run->yields) {
            run->restart = CO_RESTART_FREE;
            return SLUICE_OK;
        }
        if (run->group && run->finding == CO_FAR && run->group->guest_count > 0) {
            run->restart =
                CO_RESTART_FREE; /* no verdict may rest on a record of its guests, which a lost swap undoes */
            return SLUICE_OK;
        }
        if (run->finding != CO_FAR)
            return co_run_judge(run, err);
        co_run_enter(run, SLUICE_PHASE_REVALIDATE);
        PF_TRY(co_stage_revalidate(run, err));
    } while (!run->done && !run->restart);
    return SLUICE_OK;
}

sluice_status co_stage_publish(co_run *run, sluice_error *err)
{
    PF_ASSERT(run->recovered && run->write.base && run->committed == SLUICE_FALSE);
    PF_TRY(run->target.publish(run, err));
    PF_ASSERT(run->done != (run->restart != CO_NO_RESTART));
    return SLUICE_OK;
}
