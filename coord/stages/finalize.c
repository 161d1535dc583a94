/*
 * Stage H, and the way out for a write that fails or restarts.
 *
 * Both end with the intent retired. After success that is best effort: an intent that stays is found published by the
 * next barrier. After a refusal it must happen before the answer, because recovery would publish what the caller was
 * told is not committed; when it cannot, the answer is that the outcome is unknown.
 */
#include "coord/base/events.h"
#include "coord/stages/outcome.h"
#include "coord/stages/run.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/process/tally.h"
#include "platform/reason.h"
#include "platform/s3/store_failure.h"
#include <stdio.h>

static sluice_status retire(co_run *run, sluice_error *err)
{
    PF_TRY(PF_FAILPOINT(FINALIZE_BEFORE_RETIRE, err));
    PF_TRY(co_slot_retire(&run->slot, err));
    run->armed = false;
    return PF_FAILPOINT(FINALIZE_AFTER_RETIRE, err);
}

/* Runs the commit's follow-up effects. A failure is reported, but the commit remains valid. */
void co_run_follow_up(co_run *run)
{
    for (uint32_t i = 0; run->armed && i < run->intent.effect_count; i++) {
        const ad_effect *effect = &run->intent.effects[i];
        sluice_error cause = {0};
        if (effect->kind != AD_EFFECT_FOLLOW)
            continue;
        sluice_status status = PF_FAILPOINT(FINALIZE_BEFORE_FOLLOW, &cause);
        if (status == SLUICE_OK)
            status = run->adapter->effects->follow(run->write.graph, run->graph_locks, effect, &run->request.operation,
                                                   co_run_deadline(run), &cause);
        run->receipt.followed = status == SLUICE_OK;
        (void)snprintf(run->receipt.not_followed, sizeof run->receipt.not_followed, "%s",
                       status == SLUICE_OK ? "" : cause.message);
    }
}

void co_stage_finalize(co_run *run)
{
    PF_ASSERT(run->done && run->receipt.acknowledged && !run->group);
    PF_ASSERT(!run->armed || run->receipt.committed); /* invariant 5 */
    co_run_enter(run, SLUICE_PHASE_FINALIZE);
    if (run->target.follow)
        run->target.follow(run);
    if (run->armed && PF_FAILPOINT(FINALIZE_BEFORE_AUDIT, NULL) == SLUICE_OK)
        (void)retire(run, NULL); /* no user error: the next barrier proves the commit and removes the intent */
    co_slot_release(&run->slot);
}

sluice_status co_run_give_up(co_run *run, sluice_error *err)
{
    const co_adapter *adapter = run->adapter;
    sluice_error cause = {0};
    sluice_status status = SLUICE_OK;
    PF_ASSERT(run->armed && run->committed == SLUICE_FALSE); /* invariant 5 */
    if (run->applied)
        status = adapter->effects->undo(run->write.graph, run->intent.effects, run->intent.effect_count, &cause);
    if (status == SLUICE_OK) {
        status = retire(run, &cause);
        if (!run->armed) /* retired; what failed behind it changes nothing */
            status = SLUICE_OK;
    }
    co_slot_release(&run->slot);
    run->applied = false;
    if (status == SLUICE_OK)
        return SLUICE_OK;
    run->armed = false; /* the slot is let go of: it is recovery's now */
    run->committed = run->acknowledged = SLUICE_UNKNOWN;
    pf_error_clear(err);
    if (status == SLUICE_FENCED)
        return pf_fail(err, SLUICE_FENCED,
                       "this process was fenced after it wrote its intent; recovery decides the outcome");
    status = pf_fail(err, SLUICE_RECOVERY_REQUIRED, "a write gave up and could not retire its intent");
    pf_hint(err, "run `sluice recover GRAPH`, then retry with the same --op-id.");
    return status;
}

/* ---- after a failure ---- */

/* Does the status say something about the content of the graph, as opposed to the request, the machine or a wait? */
static bool is_refusal(sluice_status status)
{
    static const sluice_status refusals[] = {SLUICE_WRITE_CONFLICT,         SLUICE_READ_SET_CHANGED,
                                             SLUICE_MERGE_CONFLICT,         SLUICE_KEY_CONFLICT,
                                             SLUICE_CONSTRAINT_TYPE,        SLUICE_CONSTRAINT_NULL,
                                             SLUICE_CONSTRAINT_CHECK,       SLUICE_NOT_FOUND,
                                             SLUICE_CONSTRAINT_UNIQUE,      SLUICE_CONSTRAINT_ENDPOINT,
                                             SLUICE_CONSTRAINT_CARDINALITY, SLUICE_IDEMPOTENCY_CONFLICT};
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++)
        if (status == refusals[i])
            return true;
    return false;
}

/* A refusal is reported only if its cause is durable. Otherwise the reason why it is not takes its place. */
static sluice_status confirm_refusal(co_run *run, sluice_status status, sluice_error *err)
{
    PF_ERROR(cause);
    if (!run->log || !is_refusal(status) || co_run_rely_on_log(run, &cause) == SLUICE_OK)
        return status;
    if (co_run_branch_is_gone(run)) /* its deletion has flushed the log, and gc may have removed it */
        return status;
    if (err)
        *err = cause;
    return cause.code;
}

static void fill_envelope(co_run *run, sluice_status status, sluice_error *err)
{
    if (!err)
        return;
    err->code = status;
    err->phase = run->phase;
    err->committed = run->committed;
    err->acknowledged = run->acknowledged;
    pf_id_text(&run->request.operation, err->operation_id);
    if (run->committed != SLUICE_FALSE && !pf_id_is_nil(&run->receipt.commit))
        pf_id_text(&run->receipt.commit, err->commit_id);
}

/* A leader's swap may commit the write, so its error must neither invite a plain retry nor say that nothing has changed. */
static sluice_status fail_unconfirmed(const co_run *run, sluice_error *err)
{
    char operation[PF_ID_TEXT];
    pf_id_text(&run->request.operation, operation);
    pf_error_clear(err);
    pf_fail_store(err, SLUICE_IO, "the object store did not confirm the commit");
    pf_hint(err, "it may be committed; retry with operation id %s, which applies it at most once", operation);
    return SLUICE_IO;
}

sluice_status co_run_fail(co_run *run, sluice_status failed, sluice_error *err)
{
    sluice_status status = run->armed && run->committed == SLUICE_FALSE ? co_run_give_up(run, err) : SLUICE_OK;
    co_run_note_litter(run);
    if (run->write.executor->impatient && status == SLUICE_OK && pf_error_is(err, PF_REASON_RESERVED))
        return failed;
    status = co_outcome_after_failure(run, confirm_refusal(run, status == SLUICE_OK ? failed : status, err), err);
    if (status == SLUICE_OK)
        return SLUICE_OK;
    if (status == SLUICE_IDEMPOTENCY_CONFLICT) /* the search may have read further */
        status = confirm_refusal(run, status, err);
    if (run->offered_since && run->committed == SLUICE_UNKNOWN &&
        (status == SLUICE_CANCELLED || status == SLUICE_TIMEOUT || status == SLUICE_LIVE_WRITER_CONTENTION ||
         status == SLUICE_READ_SET_CHANGED))
        status = fail_unconfirmed(run, err);
    if (status != SLUICE_FENCED && run->committed == SLUICE_FALSE && co_run_check_fence(run, err) != SLUICE_OK)
        status = SLUICE_FENCED;                               /* which caused whatever failed */
    PF_ASSERT(run->committed != SLUICE_FALSE || !run->armed); /* invariant 3 */
    fill_envelope(run, status, err);
    pf_tally_failure(status);
    co_event_failure(run->write.graph, &run->request, run->adapter->kind, status, run->phase, run->committed);
    return status;
}
