/*
 * Stores and looks up the receipts of branch and checkpoint operations (coord/commit/receipts.h).
 *
 * Only the newest ST_CONTROL_RECEIPTS_MAX receipts are kept. The id of an older one is still recognized
 * (store/graph/used_ids.h), so its retry is refused, and its outcome is reported as unknown.
 */
#include "coord/commit/receipts.h"
#include "coord/base/request.h"
#include "store/bucket/bucket.h"
#include "store/graph/transaction.h"
#include "store/graph/used_ids.h"
#include <string.h>

sluice_status co_receipt_check_unused(st_graph *graph, const pf_id *operation, const pf_sha256 *ref, sluice_error *err)
{
    bool is_used = false;
    PF_TRY(st_control_may_have_used(graph, operation, ref, &is_used, err));
    if (!is_used)
        return SLUICE_OK;
    pf_fail(err, SLUICE_IDEMPOTENCY_CONFLICT,
            "this operation id is older than the receipts kept: it has expired, so its outcome is unknown");
    pf_hint(err, "check the branch or checkpoint; if it still needs this operation, use a new id");
    if (err)
        err->committed = err->acknowledged = SLUICE_UNKNOWN;
    return SLUICE_IDEMPOTENCY_CONFLICT;
}

sluice_status co_receipt_look_up(st_graph *graph, const pf_id *operation, bool given, const pf_sha256 *request,
                                 const char *name, bool *ret_found, st_control_receipt *ret_receipt, sluice_error *err)
{
    st_control control = {0};
    pf_sha256 ref = pf_sha256_of(name, strlen(name));
    sluice_status status = SLUICE_OK;
    PF_TRY(st_control_read_durable(graph, pf_deadline_in_ms(CO_WAIT_MS), &control, err));
    const st_control_receipt *receipt = st_control_find_receipt(&control, operation, &ref);
    *ret_found = receipt != NULL;
    if (receipt)
        *ret_receipt = *receipt;
    if (receipt && given && request && !pf_sha256_equal(&receipt->request, request))
        status = co_fail_other_request(err);
    else if (!receipt && given)
        status = co_receipt_check_unused(graph, operation, &ref, err);
    st_control_free(&control);
    return status;
}

sluice_status co_receipt_stands(st_graph *graph, const st_control_receipt *receipt, const char *name, bool *ret_stands,
                                sluice_error *err)
{
    uint64_t incarnation = 0;
    sluice_error read_error = {0};
    bool deletes = strcmp(receipt->kind, CO_BRANCH_DELETE) == 0;
    *ret_stands = receipt->done;
    if (receipt->done)
        return SLUICE_OK;
    sluice_status status = st_ref_read(graph, name, &incarnation, &read_error);
    if (status != SLUICE_OK && status != SLUICE_NOT_FOUND) {
        if (err)
            *err = read_error;
        return status;
    }
    *ret_stands = (status == SLUICE_OK && incarnation == receipt->incarnation) != deletes;
    return SLUICE_OK;
}

bool co_receipt_rules_out(st_graph *graph, const pf_id *operation, const char *name)
{
    const pf_sha256 ref = pf_sha256_of(name, strlen(name));
    st_control control = {0};

    if (st_bucket_refresh(st_graph_volume(graph), NULL) != SLUICE_OK ||
        st_control_read(graph, &control, NULL) != SLUICE_OK)
        return false;
    const st_control_receipt *receipt = st_control_find_receipt(&control, operation, &ref);
    bool may_stand = !receipt && co_receipt_check_unused(graph, operation, &ref, NULL) != SLUICE_OK;
    if (receipt && co_receipt_stands(graph, receipt, name, &may_stand, NULL) != SLUICE_OK)
        may_stand = true;
    st_control_free(&control);
    return !may_stand;
}

static sluice_status put_receipt(void *context, st_control *control, sluice_error *err)
{
    return st_control_add_receipt(control, context, err);
}

sluice_status co_receipt_put(st_graph *graph, const st_control_receipt *receipt, pf_deadline deadline,
                             sluice_error *err)
{
    st_control_receipt copy = *receipt;
    return st_control_update(graph, put_receipt, &copy, deadline, err);
}
