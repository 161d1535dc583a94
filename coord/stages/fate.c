/*
 * The fate of a write (see coord/stages/fate.h). Its intent, if it armed one, is finished or given up first; then its receipt
 * is in the branch's log or never will be.
 */
#include "coord/stages/fate.h"
#include "coord/branch/branch_impl.h"
#include "coord/recovery/recovery.h"
#include "coord/write.h"
#include "store/bucket/bucket.h"

#define LOOK_AGAIN_MS 5

static sluice_status is_its_own(void *context, const co_scope *scope, sluice_error *err)
{
    pf_id *operation = context;
    (void)err;
    if (pf_id_equal(&scope->operation, operation))
        *operation = (pf_id){0};
    return SLUICE_OK;
}

/* Until no intent of the operation is left. A process that is killed holds its slot for a moment after it is gone. */
static sluice_status settle(st_graph *graph, const pf_id *operation, pf_deadline deadline, sluice_error *err)
{
    for (;;) {
        pf_id sought = *operation;
        bool unknown = false;
        PF_TRY(co_branch_settle(graph, 0, deadline, err));
        PF_TRY(co_recovery_scopes(graph, is_its_own, &sought, &unknown, err));
        if (!pf_id_is_nil(&sought))
            return SLUICE_OK;
        if (pf_deadline_passed(deadline))
            return pf_fail(err, SLUICE_RECOVERY_REQUIRED, "the intent of the operation is not resolved");
        pf_sleep_until(pf_deadline_in_ms(LOOK_AGAIN_MS).monotonic_ns);
    }
}

/* The branch does not exist. If this operation created it, it was deleted since, along with its receipts. */
static sluice_status check_never_created(st_graph *graph, const char *branch, const pf_id *operation, sluice_error *err)
{
    st_control_receipt receipt;
    bool found = false;
    PF_TRY(co_receipt_look_up(graph, operation, false, NULL, branch, &found, &receipt, err));
    return found && receipt.done ? pf_fail(err, SLUICE_NOT_FOUND, "the branch of the operation was deleted")
                                 : SLUICE_OK;
}

sluice_status co_find_fate(st_graph *graph, const char *branch, const pf_id *operation, co_fate *ret_fate,
                           sluice_error *err)
{
    pf_deadline deadline = pf_deadline_in_ms(CO_WAIT_MS);
    uint64_t incarnation = 0;
    st_log *log = NULL;
    st_receipt receipt = {0};
    sluice_error missing = {0};
    *ret_fate = (co_fate){0};
    PF_TRY(st_bucket_fence(st_graph_volume(graph), err));
    PF_TRY(settle(graph, operation, deadline, err));
    sluice_status status = st_ref_read(graph, branch, &incarnation, &missing);
    if (status == SLUICE_NOT_FOUND)
        return check_never_created(graph, branch, operation, err);
    if (status != SLUICE_OK) {
        if (err)
            *err = missing;
        return status;
    }
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    PF_TRY(st_receipt_find(graph, log, operation, &ret_fate->committed, &receipt, err));
    /* Only a receipt at or below the watermark is final. A group's leader may still be appending the dead writer's
     * offer, and repairing a suspect log may restore a record. */
    if (!ret_fate->committed || receipt.generation > st_log_end(log).acknowledged) {
        PF_TRY(co_log_settle(graph, log, NULL, deadline, err));
        PF_TRY(st_receipt_find(graph, log, operation, &ret_fate->committed, &receipt, err));
    }
    if (receipt.expired)
        return pf_fail(err, SLUICE_IDEMPOTENCY_CONFLICT, "the operation is older than the receipts kept");
    ret_fate->commit = receipt.commit;
    ret_fate->incarnation = incarnation;
    return SLUICE_OK;
}
