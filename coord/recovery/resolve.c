/*
 * Decides whether the write of a dead owner is committed or discarded, and retires its intent. The first matching row
 * applies. The rows are numbered as in docs/internals/protocol.md "Recovery".
 *
 *   row  finding                                          action                    audited as
 *   6    unknown kind, newer strategy, or damaged plan    quarantine by its scope   quarantined
 *   2    the incarnation is gone                          undo effects              discarded
 *   1    its commit is in the log, with the same delta    make the log durable      committed
 *   1    the same, with another delta                     CORRUPT; keep everything
 *   5    its operation is there as another commit         undo effects              discarded
 *   5    its base is not in the log                       undo effects              discarded
 *   3    armed, not confirmed                             undo effects              discarded
 *   4    confirmed; read set holds and all files exist    publish the exact delta   committed
 *   5    confirmed; a conflict, or a file or effect gone  undo effects              discarded
 *
 * A base is missing if release 0.4.0 or earlier armed on a record that was not yet durable, and the power then failed. It is also
 * missing if both the log's tail and its watermark are damaged, which cannot be told from that case.
 *
 * A damaged plan is the exception to this order. The plan is read only to test row 4, so its damage leads to row 6 only
 * if the write might otherwise be published. An intent that creates its branch has a table of its own (resolve_new.c).
 *
 * After the decision, recovery undoes the effects of a discarded write, or runs the follow-up effects of a committed
 * one. It then writes the audit row, and retires the intent last.
 *
 * Lock rule: the caller holds the intent's slot throughout. Rows 1, 3, 4 and 5 are decided under the branch's publish
 * lock. Row 1 is tested first, so that a finished commit is never mistaken for a conflict.
 *
 * Crash rule: if recovery dies before it retires the intent, the next recovery decides again. It reaches row 1 if the
 * commit has been published by then, and otherwise the same row, unless the graph has changed in between.
 */
#include "coord/commit/append.h"
#include "coord/commit/arbitrate.h"
#include "coord/commit/durable.h"
#include "coord/commit/plan.h"
#include "coord/recovery/audit.h"
#include "coord/recovery/quarantine.h"
#include "coord/recovery/recovery.h"
#include "locks/held.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/s3/store_failure.h"
#include "platform/sabotage.h"
#include <stdio.h>
#include <string.h>

static void say(co_recovered *line, const char *classification, const char *action, const char *outcome)
{
    (void)snprintf(line->classification, sizeof line->classification, "%s", classification);
    (void)snprintf(line->action, sizeof line->action, "%s", action);
    (void)snprintf(line->outcome, sizeof line->outcome, "%s", outcome);
}

/* Is the incarnation that the intent was written for still the one behind its branch's name? */
static sluice_status branch_is_there(const co_resolution *how, const co_intent *intent, bool *ret_there,
                                     sluice_error *err)
{
    uint64_t incarnation = 0;
    sluice_error read_error = {0};
    sluice_status status = st_ref_read(how->graph, intent->branch, &incarnation, &read_error);
    if (status != SLUICE_OK && status != SLUICE_NOT_FOUND) {
        if (err)
            *err = read_error;
        return status;
    }
    *ret_there = status == SLUICE_OK && incarnation == intent->scope.incarnation;
    return SLUICE_OK;
}

/* Row 4's publish, or why it cannot be. */
static sluice_status roll_forward(const co_resolution *how, st_log *log, lk_lockfile *locks, const co_intent *intent,
                                  st_delta *delta, uint64_t row_block, co_verdict *ret_verdict, sluice_error *err)
{
    const co_append_part part = {delta, &intent->delta};
    co_append append = {.graph = how->graph,
                        .log = log,
                        .locks = locks,
                        .graph_locks = how->graph_locks,
                        .parts = &part,
                        .count = 1,
                        .row_block = row_block,
                        .deadline = how->deadline};
    sluice_error append_error = {0};
    PF_ASSERT(intent->phase == CO_PHASE_CONFIRMED);
    PF_TRY(PF_FAILPOINT(RECOVER_BEFORE_PUBLISH, err));
    sluice_status status = co_append_deltas(&append, &append_error);
    if (status == SLUICE_OK) {
        *ret_verdict = append.needs_block ? CO_V_BLOCK : CO_V_PUBLISHED_NOW;
        return SLUICE_OK;
    }
    if (append.object_missing) { /* inert effects may always be dropped; nothing of it was ever acknowledged */
        *ret_verdict = CO_V_INVALID;
        return SLUICE_OK;
    }
    if (err)
        *err = append_error;
    return status;
}

/* An owner that gives up undoes what came before its commit, then retires: one that died in between, or whose
 * retirement a power loss took back, left a confirmed intent without its effects. */
static sluice_status effects_stand(const co_resolution *how, const co_intent *intent, bool *ret_stand,
                                   sluice_error *err)
{
    const co_registry *registry;
    PF_TRY(co_graph_registry(how->graph, &registry, err));
    const co_adapter *adapter = co_registry_find(registry, intent->kind);
    ad_class class = AD_COMPLETE;
    if (intent->effect_count && adapter->effects)
        PF_TRY(adapter->effects->classify(how->graph, intent->effects, intent->effect_count, &class, err));
    *ret_stand = class == AD_COMPLETE || PF_SABOTAGE(undone_effects_believed);
    return SLUICE_OK;
}

/* Has a power loss taken the intent's base back, and another record taken its number? That is detected only while the number is in the active
 * segment, or in the previous one if that is open. */
static bool is_base_replaced(st_log *log, const co_intent *intent)
{
    const pf_sha256 *digest = st_log_recent_digest(log, intent->base_generation);
    return digest && !pf_sha256_equal(digest, &intent->base_digest);
}

/* Rows 1, 3, 4, 5, under the publish lock. */
static sluice_status decide(const co_resolution *how, st_log *log, lk_lockfile *locks, const co_intent *intent,
                            uint64_t row_block, co_verdict *ret_verdict, sluice_error *err)
{
    co_read_set reads = {0};
    st_delta delta = {0};
    co_finding finding;
    co_found found;
    bool stand = false;
    co_claim claim = {.graph = how->graph,
                      .log = log,
                      .commit = intent->scope.commit,
                      .operation = intent->scope.operation,
                      .delta = intent->delta,
                      .request = intent->request,
                      .verdict = intent->base_generation,
                      .seen = intent->base_generation};
    PF_ASSERT(lk_holds(locks, LK_BYTE_PUBLISH)); /* invariant 5: no publisher can change the verdict */
    PF_TRY(co_make_reliable(how->graph, log, err));
    PF_ASSERT(st_log_end(log).acknowledged == st_log_end(log).number); /* invariant 7 */
    if (st_log_end(log).number < intent->base_generation) {
        *ret_verdict = CO_V_INVALID;
        return SLUICE_OK;
    }
    PF_TRY(co_arbitrate(&claim, 0, &finding, &found, err));
    if (finding == CO_FOREIGN)
        return pf_fail(err, SLUICE_CORRUPT, "an intent's commit id exists in its branch with different content");
    if (finding != CO_HOLDS) {
        *ret_verdict = finding == CO_PUBLISHED ? CO_V_PUBLISHED : CO_V_INVALID;
        return SLUICE_OK;
    }
    if (intent->phase != CO_PHASE_CONFIRMED) {
        *ret_verdict = CO_V_UNCONFIRMED;
        return SLUICE_OK;
    }
    PF_TRY(effects_stand(how, intent, &stand, err));
    if (!stand) {
        *ret_verdict = CO_V_INVALID;
        return SLUICE_OK;
    }
    sluice_error plan_error = {0};
    sluice_status status = co_plan_read(st_graph_volume(how->graph), intent, &reads, &delta, &plan_error);
    if (status == SLUICE_CORRUPT || status == SLUICE_UNSUPPORTED_FORMAT) {
        *ret_verdict = CO_V_UNREADABLE;
        return SLUICE_OK;
    }
    if (status != SLUICE_OK) {
        if (err)
            *err = plan_error;
        return status;
    }
    claim.reads = PF_SABOTAGE(recovery_judges_nothing) ? NULL : &reads;
    claim.verdict = intent->base_generation;
    PF_GOTO(status, done, co_arbitrate(&claim, 0, &finding, &found, err));
    if (finding == CO_HOLDS && !is_base_replaced(log, intent))
        status = roll_forward(how, log, locks, intent, &delta, row_block, ret_verdict, err);
    else
        *ret_verdict = CO_V_INVALID;
done:
    co_read_set_free(&reads);
    st_delta_free(&delta);
    return status;
}

static sluice_status judge_there(const co_resolution *how, const co_intent *intent, co_verdict *ret_verdict,
                                 sluice_error *err)
{
    bool there = false;
    st_log *log = NULL;
    lk_lockfile *locks = NULL;
    uint64_t row_block = 0;
    PF_TRY(co_branch_locks(how->graph, intent->scope.incarnation, &locks, err));
    sluice_status status;
    PF_GOTO(status, done, st_graph_log(how->graph, intent->scope.incarnation, &log, err));
    do {
        *ret_verdict = CO_V_GONE;
        PF_GOTO(status, done, lk_take(locks, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, how->deadline, err));
        status = branch_is_there(how, intent, &there, err); /* again: it is deleted under this lock */
        if (status == SLUICE_OK && there)
            status = decide(how, log, locks, intent, row_block, ret_verdict, err);
        lk_release(locks, LK_BYTE_PUBLISH);
        if (status == SLUICE_OK && *ret_verdict == CO_V_BLOCK)
            status = st_control_take_row_block(how->graph, how->deadline, &row_block, err);
    } while (status == SLUICE_OK && *ret_verdict == CO_V_BLOCK);
done:
    lk_lockfile_close(locks);
    return status;
}

static sluice_status judge(const co_resolution *how, const co_intent *intent, co_verdict *ret_verdict,
                           sluice_error *err)
{
    sluice_error cause = {0};
    bool there = false;
    PF_TRY(branch_is_there(how, intent, &there, err));
    *ret_verdict = CO_V_GONE;
    if (!there)
        return SLUICE_OK;
    sluice_status status = judge_there(how, intent, ret_verdict, &cause);
    if (status == SLUICE_OK)
        return SLUICE_OK;
    if (branch_is_there(how, intent, &there, NULL) == SLUICE_OK && !there) { /* deleted meanwhile, perhaps collected */
        *ret_verdict = CO_V_GONE;
        return SLUICE_OK;
    }
    if (err)
        *err = cause;
    return status;
}

static sluice_status audit_and_retire(const co_resolution *how, co_slot *slot, const co_intent *intent,
                                      const co_recovered *line, co_outcome outcome, sluice_error *err)
{
    co_audit_row row = {.operation = intent->scope.operation,
                        .commit = intent->scope.commit,
                        .outcome = outcome,
                        .time_us = pf_wall_us()};
    (void)snprintf(row.kind, sizeof row.kind, "%s", intent->kind);
    (void)snprintf(row.classification, sizeof row.classification, "%s", line->classification);
    if (PF_SABOTAGE(retired_before_audit))
        PF_TRY(co_slot_retire(slot, err));
    PF_TRY(PF_FAILPOINT(RECOVER_BEFORE_AUDIT, err));
    PF_TRY(co_audit_write(how->graph, how->graph_locks, &row, how->deadline, err));
    PF_TRY(PF_FAILPOINT(RECOVER_AFTER_AUDIT, err));
    if (outcome == CO_OUTCOME_QUARANTINED)
        PF_TRY(co_quarantine_put(how->graph, how->graph_locks, slot, true, &intent->scope, how->deadline, err));
    else
        PF_TRY(co_slot_retire(slot, err));
    return PF_FAILPOINT(RECOVER_AFTER_RETIRE, err);
}

/* Did a follow-up fail for lack of storage, memory or a lock? Any other error is a verdict on its target, and would keep the intent for ever. */
static bool may_succeed_later(sluice_status status, const sluice_error *cause)
{
    return status == SLUICE_IO || status == SLUICE_NO_SPACE || status == SLUICE_QUOTA || status == SLUICE_FENCED ||
           status == SLUICE_RESOURCE_LIMIT || status == SLUICE_LIVE_WRITER_CONTENTION || pf_is_store_failure(cause);
}

/* Runs the commit's follow-up effects, each only if its target is unchanged. An error keeps the intent only if a later
 * attempt may succeed. */
static sluice_status follow_up(const co_resolution *how, const co_adapter *adapter, const co_intent *intent,
                               sluice_error *err)
{
    for (uint32_t i = 0; i < intent->effect_count; i++) {
        sluice_error cause = {0};
        if (intent->effects[i].kind != AD_EFFECT_FOLLOW)
            continue;
        sluice_status status = adapter->effects->follow(how->graph, how->graph_locks, &intent->effects[i],
                                                        &intent->scope.operation, how->deadline, &cause);
        if (!may_succeed_later(status, &cause))
            continue;
        if (err)
            *err = cause;
        return status;
    }
    return SLUICE_OK;
}

sluice_status co_resolve(const co_resolution *how, co_slot *slot, const co_intent *intent, co_recovered *line,
                         sluice_error *err)
{
    const co_registry *registry;
    PF_ASSERT(slot->recovering); /* invariant 5: its owner is dead, and no other recoverer is at work */
    PF_ASSERT(!lk_holds(how->graph_locks, LK_GRAPH_REFS));
    PF_TRY(co_graph_registry(how->graph, &registry, err));
    const co_adapter *adapter = co_registry_find(registry, intent->kind);
    co_verdict verdict = CO_V_UNREADABLE;
    co_outcome outcome = CO_OUTCOME_DISCARDED;
    say(line, "unknown", "none", "pending");
    bool understood = adapter && intent->version <= adapter->version && (intent->effect_count == 0 || adapter->effects);
    if (understood && co_intent_made_ref(intent))
        PF_TRY(co_judge_new(how, intent, &verdict, err));
    else if (understood)
        PF_TRY(judge(how, intent, &verdict, err));
    switch (verdict) {
    case CO_V_PUBLISHED:
        say(line, "published", "retire", "pending");
        outcome = CO_OUTCOME_COMMITTED;
        break;
    case CO_V_PUBLISHED_NOW:
        say(line, "roll-forward", "publish", "pending");
        outcome = CO_OUTCOME_COMMITTED;
        break;
    case CO_V_GONE:
        say(line, "branch-gone", intent->effect_count ? "undo" : "discard", "pending");
        break;
    case CO_V_UNCONFIRMED:
        say(line, "unconfirmed", intent->effect_count ? "undo" : "discard", "pending");
        break;
    case CO_V_INVALID:
        say(line, "invalid", intent->effect_count ? "undo" : "discard", "pending");
        break;
    case CO_V_UNREADABLE:
        say(line, "quarantined", "quarantine", "pending");
        outcome = CO_OUTCOME_QUARANTINED;
        break;
    case CO_V_BLOCK:
        return pf_fail(err, SLUICE_INTERNAL, "an intent was not decided");
    }
    if (outcome == CO_OUTCOME_DISCARDED && intent->effect_count && !PF_SABOTAGE(effects_not_undone))
        PF_TRY(adapter->effects->undo(how->graph, intent->effects, intent->effect_count, err));
    if (outcome == CO_OUTCOME_COMMITTED)
        PF_TRY(follow_up(how, adapter, intent, err));
    PF_TRY(audit_and_retire(how, slot, intent, line, outcome, err));
    (void)snprintf(line->outcome, sizeof line->outcome, "%s", outcome == CO_OUTCOME_QUARANTINED ? "kept" : "resolved");
    return SLUICE_OK;
}
