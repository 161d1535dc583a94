/*
 * Decides the outcome of a dead owner's write that creates its branch. Such a write builds the branch with its commit,
 * confirms its intent, writes a receipt, and then creates the ref that makes the branch visible. The first matching row
 * applies; resolve.c has the rows for other writes.
 *
 *   finding                                              action                           audited as
 *   its receipt is done: the branch was deleted since    none                             committed
 *   the ref names its incarnation                        make the ref durable             committed
 *   armed, not confirmed: the branch may be incomplete   leave the branch to gc           discarded
 *   confirmed; the ref names another incarnation         leave the branch to gc           discarded
 *   confirmed; no ref; the commit is in the log          write the receipt, then the ref  committed
 *   confirmed; no ref; the commit is missing or damaged  quarantine                       quarantined
 *
 * Lock rule: the caller holds the intent's slot, and the decision is made under the exclusive refs lock.
 */
#include "coord/commit/arbitrate.h"
#include "coord/commit/durable.h"
#include "coord/commit/receipts.h"
#include "coord/recovery/recovery.h"
#include "locks/held.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include <stdio.h>
#include <string.h>

const ad_effect *co_intent_made_ref(const co_intent *intent)
{
    for (uint32_t i = 0; i < intent->effect_count; i++)
        if (intent->effects[i].kind == AD_EFFECT_CREATE_REF &&
            intent->effects[i].incarnation == intent->scope.incarnation)
            return &intent->effects[i];
    return NULL;
}

/* Is the branch whole, with the intent's commit as its first? *ret_commit says when it was made. */
static sluice_status find_commit(const co_resolution *how, const co_intent *intent, bool *ret_whole, int64_t *ret_time,
                                 uint64_t *ret_generation, sluice_error *err)
{
    st_log *log = NULL;
    co_finding finding = CO_HOLDS;
    co_found found = {0};
    co_claim claim = {.graph = how->graph,
                      .commit = intent->scope.commit,
                      .operation = intent->scope.operation,
                      .delta = intent->delta,
                      .request = intent->request,
                      .verdict = intent->base_generation,
                      .seen = intent->base_generation};
    *ret_whole = false;
    PF_TRY(st_graph_log(how->graph, intent->scope.incarnation, &log, err));
    claim.log = log;
    sluice_status status = co_log_settle(how->graph, log, NULL, how->deadline, err);
    if (status == SLUICE_OK)
        status = co_arbitrate(&claim, 0, &finding, &found, err);
    *ret_whole = status == SLUICE_OK && finding == CO_PUBLISHED;
    *ret_time = found.time_us;
    *ret_generation = found.generation;
    return status;
}

static sluice_status make_ref(const co_resolution *how, const co_intent *intent, const ad_effect *ref, co_verdict *ret,
                              sluice_error *err)
{
    bool whole = false;
    sluice_error local = {0};
    st_control_receipt receipt = {.operation = intent->scope.operation,
                                  .request = intent->request,
                                  .ref = pf_sha256_of(ref->branch, strlen(ref->branch)),
                                  .incarnation = intent->scope.incarnation,
                                  .commit = intent->scope.commit};
    PF_ASSERT(intent->phase == CO_PHASE_CONFIRMED && lk_holds(how->graph_locks, LK_GRAPH_REFS));
    (void)snprintf(receipt.kind, sizeof receipt.kind, "%s", intent->kind);
    sluice_status status = find_commit(how, intent, &whole, &receipt.time_us, &receipt.generation, &local);
    if (status == SLUICE_CORRUPT || status == SLUICE_NOT_FOUND || (status == SLUICE_OK && !whole)) {
        *ret = CO_V_UNREADABLE;
        return SLUICE_OK;
    }
    if (status != SLUICE_OK) {
        if (err)
            *err = local;
        return status;
    }
    PF_TRY(PF_FAILPOINT(RECOVER_BEFORE_PUBLISH, err));
    PF_TRY(co_receipt_put(how->graph, &receipt, how->deadline, err));
    PF_TRY(st_ref_create(how->graph, ref->branch, ref->incarnation, err));
    *ret = CO_V_PUBLISHED_NOW;
    return SLUICE_OK;
}

static sluice_status decide(const co_resolution *how, const co_intent *intent, const ad_effect *ref, co_verdict *ret,
                            sluice_error *err)
{
    bool known = false;
    uint64_t holds = 0;
    st_control_receipt receipt = {0};
    sluice_error local = {0};
    PF_TRY(co_receipt_look_up(how->graph, &intent->scope.operation, false, NULL, ref->branch, &known, &receipt, err));
    if (known && receipt.incarnation == ref->incarnation && receipt.done) {
        *ret = CO_V_PUBLISHED;
        return SLUICE_OK;
    }
    sluice_status status = st_ref_read(how->graph, ref->branch, &holds, &local); /* durable, either way */
    if (status != SLUICE_OK && status != SLUICE_NOT_FOUND) {
        if (err)
            *err = local;
        return status;
    }
    if (status == SLUICE_OK && holds == ref->incarnation)
        *ret = CO_V_PUBLISHED;
    else if (intent->phase != CO_PHASE_CONFIRMED)
        *ret = CO_V_UNCONFIRMED;
    else if (status == SLUICE_OK)
        *ret = CO_V_INVALID;
    else
        return make_ref(how, intent, ref, ret, err);
    return SLUICE_OK;
}

sluice_status co_judge_new(const co_resolution *how, const co_intent *intent, co_verdict *ret_verdict,
                           sluice_error *err)
{
    const ad_effect *ref = co_intent_made_ref(intent);
    if (!ref)
        return pf_fail(err, SLUICE_INTERNAL, "an intent that makes no branch");
    PF_TRY(lk_take(how->graph_locks, LK_GRAPH_REFS, PF_LOCK_EXCLUSIVE, how->deadline, err));
    sluice_status status = decide(how, intent, ref, ret_verdict, err);
    lk_release(how->graph_locks, LK_GRAPH_REFS);
    return status;
}
