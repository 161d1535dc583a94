/* The search for an operation's outcome (coord/stages/outcome.h has the truth table). */
#include "coord/stages/outcome.h"
#include "coord/recovery/audit.h"
#include "coord/stages/commit_outcome.h"
#include "platform/check.h"
#include "platform/process/tally.h"
#include "platform/reason.h"
#include "platform/sabotage.h"
#include "store/bucket/bucket.h"
#include <string.h>

#define HINT_GENERATIONS 64u /* how far back a key conflict looks for the same request */
#define LOOK_AGAIN_MS    5

/* ---- in the branch's log ---- */

sluice_status co_outcome_accept(co_run *run, const co_found *found, bool repeated, sluice_error *err)
{
    const bool is_own_offer = run->offered_since && pf_id_equal(&found->epoch, &run->write.executor->epoch);
    run->committed = run->acknowledged = SLUICE_UNKNOWN; /* if this fails */
    PF_TRY(co_log_rely(run->write.graph, run->log, run->locks, found->generation, co_run_deadline(run), err));
    run->committed = run->acknowledged = SLUICE_TRUE;
    run->receipt = (co_receipt){.committed = true,
                                .repeated = repeated && !is_own_offer,
                                .commit = found->commit,
                                .operation = run->request.operation,
                                .incarnation = run->incarnation,
                                .generation = found->generation,
                                .index = found->index,
                                .time_us = found->time_us,
                                .inserted = found->inserted,
                                .updated = found->updated,
                                .deleted = found->deleted,
                                .acknowledged = true,
                                .restarts = run->restarts};
    run->done = true;
    return SLUICE_OK;
}

static sluice_status accept_receipt(co_run *run, const st_receipt *receipt, sluice_error *err)
{
    co_found found = {.generation = receipt->generation,
                      .index = receipt->index,
                      .commit = receipt->commit,
                      .time_us = receipt->time_us};
    st_record record = {0};
    st_generation generation = {0};
    sluice_error read_error = {0};
    sluice_status status = st_log_read_lineage(run->log, receipt->generation, &record, &read_error);
    if (status == SLUICE_OK)
        status = st_generation_decode(&record, &generation, &read_error);
    if (status == SLUICE_OK && receipt->index < generation.commit_count) {
        found.inserted = generation.commits[receipt->index].inserted;
        found.updated = generation.commits[receipt->index].updated;
        found.deleted = generation.commits[receipt->index].deleted;
    }
    st_generation_free(&generation);
    st_record_free(&record);
    if (status != SLUICE_OK &&
        status != SLUICE_NOT_FOUND) { /* a collected generation's counts are gone, its receipt stays */
        if (err)
            *err = read_error;
        run->committed = run->acknowledged = SLUICE_UNKNOWN;
        return status;
    }
    return co_outcome_accept(run, &found, run->request.operation_given, err);
}

/* Searches the generations after `seen`. */
static sluice_status scan_log(co_run *run, uint64_t seen, bool request_matters, co_finding *ret_finding,
                              co_found *ret_found, sluice_error *err)
{
    co_claim claim = {.graph = run->write.graph,
                      .log = run->log,
                      .operation = run->request.operation,
                      .request = run->request.request,
                      .request_matters = request_matters,
                      .verdict = seen,
                      .seen = seen};
    PF_TRY(st_log_refresh(run->log, err));
    return co_arbitrate(&claim, 0, ret_finding, ret_found, err);
}

static sluice_status search_new_generations(co_run *run, sluice_error *err)
{
    co_finding finding;
    co_found found;
    PF_TRY(scan_log(run, run->claim.seen, run->request.operation_given, &finding, &found, err));
    run->claim.seen = st_log_end(run->log).number;
    if (finding == CO_MISUSED)
        return co_fail_other_request(err);
    return finding == CO_REPEATED ? co_outcome_accept(run, &found, run->request.operation_given, err) : SLUICE_OK;
}

/* Refuses an id that is in the ledger, but whose commit has lost its metadata. */
static sluice_status refuse_recorded(co_run *run, st_log *log, const st_receipt *receipt, sluice_error *err)
{
    bool is_retry = false;
    PF_TRY(st_receipt_had_request(run->write.graph, log, receipt, &run->request.request, &is_retry, err));
    if (!is_retry)
        return co_fail_other_request(err);
    run->committed = run->acknowledged = SLUICE_TRUE;
    pf_fail(
        err, SLUICE_IDEMPOTENCY_CONFLICT,
        "this operation was committed in generation %llu, and gc has dropped its receipt; nothing was written again",
        (unsigned long long)receipt->generation);
    pf_hint(err, "treat the write as done");
    return SLUICE_IDEMPOTENCY_CONFLICT;
}

/* Up to the tail that the handle knows. Expiry is judged only here, since all later commits are in the log. */
static sluice_status search_receipts(co_run *run, sluice_error *err)
{
    st_receipt receipt = {0};
    bool found = false, given = run->request.operation_given;
    uint64_t end = st_log_end(run->log).number;
    if (!PF_SABOTAGE(receipts_not_looked_up))
        PF_TRY(st_receipt_find(run->write.graph, run->log, &run->request.operation, &found, &receipt, err));
    run->looked_up = true;
    run->claim.seen = end;
    if (found && given && !pf_sha256_equal(&receipt.request, &run->request.request))
        return co_fail_other_request(err);
    if (found)
        return accept_receipt(run, &receipt, err);
    if (!receipt.expired || !given)
        return SLUICE_OK;
    if (receipt.generation > 0)
        return refuse_recorded(run, run->log, &receipt, err);
    run->committed = run->acknowledged = SLUICE_UNKNOWN;
    return pf_fail(err, SLUICE_IDEMPOTENCY_CONFLICT,
                   "this operation id is older than the receipts kept: it has expired, so its outcome is unknown");
}

sluice_status co_outcome_in_log(co_run *run, sluice_error *err)
{
    if (run->looked_up)
        return search_new_generations(run, err);
    if (run->request.operation_given || !(run->first_known || run->offered_since))
        return search_receipts(run, err);
    run->looked_up = true; /* only an earlier leader of the job or of its queue can have used a generated id */
    run->claim.seen = run->offered_since ? run->offered_since : run->first_base;
    return run->write.attempt || run->offered_since ? search_new_generations(run, err) : SLUICE_OK;
}

sluice_status co_write_set_request(co_write *write, const pf_sha256 *request, bool *ret_done, sluice_error *err)
{
    co_run *run = (co_run *)write;
    run->request.request = run->write.delta.commit.request = *request;
    *ret_done = false;
    if (run->looked_up)
        return SLUICE_OK;
    PF_TRY(st_log_refresh(run->log, err));
    PF_TRY(run->target.look_up(run, err));
    *ret_done = run->done;
    return co_run_check_head(run, err);
}

void co_outcome_hint_at_twin(co_run *run, sluice_error *err)
{
    if (!err || !co_run_request_known(run) || st_log_refresh(run->log, NULL) != SLUICE_OK)
        return;
    uint64_t end = st_log_end(run->log).number, first = st_log_first(run->log);
    for (uint64_t back = 0; back < HINT_GENERATIONS && end >= first + back; back++) {
        st_record record = {0};
        st_generation generation = {0};
        bool audited = false;
        if (st_log_read(run->log, end - back, &record, NULL) != SLUICE_OK)
            return;
        sluice_status status = st_generation_decode(&record, &generation, NULL);
        for (uint32_t i = 0; status == SLUICE_OK && i < generation.commit_count; i++) {
            const st_commit *commit = &generation.commits[i];
            if (!pf_sha256_equal(&commit->request, &run->request.request))
                continue;
            char id[PF_ID_TEXT];
            pf_id_text(&commit->id, id);
            (void)co_audit_exists(run->write.graph, &commit->operation, CO_OUTCOME_COMMITTED, &audited, NULL);
            pf_hint(err, audited ? "this load was completed by recovery as %s" : "the same request was committed as %s",
                    id);
            back = HINT_GENERATIONS;
        }
        st_generation_free(&generation);
        st_record_free(&record);
    }
}

/* ---- in control/ ---- */

/* How many rows the commit of a receipt has; unknown once the branch is deleted and collected. */
static void count_rows(const co_run *run, co_receipt *receipt)
{
    st_log *log = NULL;
    st_record record = {0};
    st_generation generation = {0};
    if (st_graph_log(run->write.graph, receipt->incarnation, &log, NULL) != SLUICE_OK ||
        st_log_read_lineage(log, receipt->generation, &record, NULL) != SLUICE_OK)
        return;
    if (st_generation_decode(&record, &generation, NULL) == SLUICE_OK && generation.commit_count > 0) {
        receipt->inserted = generation.commits[0].inserted;
        receipt->updated = generation.commits[0].updated;
        receipt->deleted = generation.commits[0].deleted;
    }
    st_generation_free(&generation);
    st_record_free(&record);
}

/* The operation made an empty branch: files without rows. */
static void accept_empty(co_run *run, const st_control_receipt *receipt)
{
    run->receipt = (co_receipt){.repeated = true,
                                .operation = run->request.operation,
                                .incarnation = receipt->incarnation,
                                .acknowledged = true};
    run->done = true;
}

void co_outcome_accept_branch(co_run *run, const st_control_receipt *receipt, bool repeated)
{
    if (strcmp(receipt->kind, CO_BRANCH_CREATE) == 0) {
        accept_empty(run, receipt);
        return;
    }
    run->receipt = (co_receipt){.committed = true,
                                .repeated = repeated,
                                .commit = receipt->commit,
                                .operation = run->request.operation,
                                .incarnation = receipt->incarnation,
                                .generation = receipt->generation,
                                .time_us = receipt->time_us,
                                .acknowledged = true};
    count_rows(run, &run->receipt);
    if (run->write.attempt) /* what it staged is named there: also by a leader that died before this one */
        run->write.attempt->incarnation = receipt->incarnation;
    run->committed = run->acknowledged = SLUICE_TRUE;
    run->done = true;
}

/* control/ keeps few receipts, but a branch remembers the chosen id of the load that has created it. ret_first->generation is
 * 0 unless that is the run's operation. */
static sluice_status find_first_commit(const co_run *run, st_log **ret_log, st_receipt *ret_first, sluice_error *err)
{
    *ret_first = (st_receipt){0};
    if (run->request.operation_given)
        PF_TRY(co_peek_receipt_by_name(run->write.graph, run->request.branch, &run->request.operation, ret_log,
                                       &(bool){false}, ret_first, err));
    if (ret_first->generation != 0 && ret_first->generation != st_log_first(*ret_log))
        ret_first->generation = 0;
    return SLUICE_OK;
}

sluice_status co_outcome_has_created(const co_run *run, bool *ret_has, sluice_error *err)
{
    st_receipt first;
    PF_TRY(find_first_commit(run, &(st_log *){NULL}, &first, err));
    *ret_has = first.generation != 0;
    return SLUICE_OK;
}

static sluice_status search_first_commit(co_run *run, sluice_error *err)
{
    st_log *log = NULL;
    st_receipt first;
    PF_TRY(find_first_commit(run, &log, &first, err));
    if (first.generation == 0)
        return SLUICE_OK;
    if (first.expired)
        return refuse_recorded(run, log, &first, err);
    if (!pf_sha256_equal(&first.request, &run->request.request))
        return co_fail_other_request(err);
    const st_control_receipt receipt = {.incarnation = first.incarnation,
                                        .commit = first.commit,
                                        .generation = first.generation,
                                        .time_us = first.time_us};
    co_outcome_accept_branch(run, &receipt, true);
    return SLUICE_OK;
}

sluice_status co_outcome_in_control(co_run *run, sluice_error *err)
{
    st_control_receipt receipt = {0};
    bool found = false, stands = false;
    PF_ERROR(cause);
    const sluice_status status =
        co_receipt_look_up(run->write.graph, &run->request.operation, run->request.operation_given,
                           &run->request.request, run->request.branch, &found, &receipt, &cause);
    if (!found && (status == SLUICE_OK || status == SLUICE_IDEMPOTENCY_CONFLICT))
        PF_TRY(search_first_commit(run, err));
    if (status != SLUICE_OK && !run->done) {
        if (cause.committed == SLUICE_UNKNOWN) /* its receipt has expired */
            run->committed = run->acknowledged = SLUICE_UNKNOWN;
        if (err)
            *err = cause;
        return status;
    }
    run->looked_up = true;
    if (run->done)
        return SLUICE_OK;
    if (found)
        PF_TRY(co_receipt_stands(run->write.graph, &receipt, run->request.branch, &stands, err));
    if (!stands)
        return co_branch_check_free(run->write.graph, run->request.branch, err);
    co_outcome_accept_branch(run, &receipt, run->request.operation_given);
    return SLUICE_OK;
}

/* ---- after an offer to the commit queue ---- */

/* Waits for a leader that is publishing offers, since their owners may have died or withdrawn meanwhile. */
static sluice_status await_leader(co_run *run, pf_deadline deadline, sluice_error *err)
{
    bool idle = false;
    PF_TRY(lk_is_free(run->locks, LK_BYTE_GUESTS, 1, &idle, err));
    if (idle || PF_SABOTAGE(queue_leader_not_awaited))
        return SLUICE_OK;
    sluice_status status = lk_take(run->locks, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, deadline, err);
    if (status == SLUICE_OK)
        lk_release(run->locks, LK_BYTE_PUBLISH);
    if (status != SLUICE_LIVE_WRITER_CONTENTION)
        return status;
    pf_error_clear(err);
    status = pf_fail(err, SLUICE_RECOVERY_REQUIRED, "another writer may still be publishing this write");
    pf_hint(err, "resume or end that writer, and run `sluice recover GRAPH`; then retry with the same operation id to "
                 "learn the outcome");
    return status;
}

sluice_status co_outcome_of_offer(co_run *run, uint64_t since, bool fences, sluice_error *err)
{
    co_finding finding;
    co_found found;
    run->committed = run->acknowledged = SLUICE_UNKNOWN;
    if (st_is_bucket(run->volume)) {
        run->offered_since = since;
        if (fences && !PF_SABOTAGE(swap_not_fenced))
            PF_TRY(st_bucket_fence(run->volume, err)); /* queue invariant 11 */
        else
            PF_TRY(st_bucket_refresh(run->volume, err)); /* queue invariant 9 */
    } else {
        PF_TRY(await_leader(run, co_run_deadline(run), err));
    }
    PF_TRY(co_run_repair_log(run, err)); /* may restore a record whose flush failed */
    PF_TRY(scan_log(run, since, true, &finding, &found, err));
    if (finding == CO_REPEATED && !PF_SABOTAGE(queue_outcome_ignored)) {
        bool own = pf_id_equal(&found.epoch, &run->write.executor->epoch); /* else a concurrent retry's */
        pf_tally_add(PF_TALLY_COMMITS, own);
        return co_outcome_accept(run, &found, !own, err);
    }
    run->committed = run->acknowledged = SLUICE_FALSE;
    return SLUICE_OK;
}

/* ---- after a failure ---- */

typedef struct intent_search {
    const pf_id *operation;
    bool found, unreadable;
} intent_search;

static sluice_status note_intent(void *context, const co_scope *scope, sluice_error *err)
{
    intent_search *search = context;
    (void)err;
    search->found |= pf_id_equal(&scope->operation, search->operation);
    return SLUICE_OK;
}

/* Can an intent, or a request that is on its way to an object store, still commit the operation? */
static sluice_status may_be_pending(co_run *run, bool *ret_pending, sluice_error *err)
{
    intent_search search = {.operation = &run->request.operation};
    PF_TRY(st_bucket_fence(run->volume, err));
    PF_TRY(co_recovery_scopes(run->write.graph, note_intent, &search, &search.unreadable, err));
    *ret_pending = search.found || search.unreadable;
    return SLUICE_OK;
}

sluice_status co_outcome_rule_out_in_log(co_run *run, sluice_status failed, bool *ret_none, sluice_error *err)
{
    st_receipt receipt = {0};
    bool pending = true, found = false;
    *ret_none = !run->log && failed == SLUICE_NOT_FOUND; /* no such branch */
    if (run->log)
        PF_TRY(may_be_pending(run, &pending, err));
    if (pending)
        return SLUICE_OK;
    PF_TRY(st_log_refresh(run->log, err));
    PF_TRY(co_run_request_known(run)
               ? co_outcome_in_log(run, err)
               : st_receipt_find(run->write.graph, run->log, &run->request.operation, &found, &receipt, err));
    /* Repairing a suspect log restores the newest record that anyone may have seen. */
    *ret_none = !run->done && !found && !receipt.expired && st_log_check_suspect(run->log, NULL) == SLUICE_OK;
    return SLUICE_OK;
}

sluice_status co_outcome_rule_out_in_control(co_run *run, sluice_status failed, bool *ret_none, sluice_error *err)
{
    st_control_receipt receipt;
    bool pending = true, found = false;
    (void)failed;
    *ret_none = false;
    PF_TRY(may_be_pending(run, &pending, err));
    if (pending)
        return SLUICE_OK;
    sluice_status status = co_run_request_known(run) ? co_outcome_in_control(run, err)
                                                     : co_receipt_look_up(run->write.graph, &run->request.operation,
                                                                          run->request.operation_given, NULL,
                                                                          run->request.branch, &found, &receipt, err);
    if (status != SLUICE_OK && status != SLUICE_ALREADY_EXISTS) /* a branch of that name, and no receipt */
        return status;
    if (!found && !co_run_request_known(run))
        PF_TRY(co_outcome_has_created(run, &found, err));
    *ret_none = !run->done && !found;
    return SLUICE_OK;
}

/* Queue invariant 10. */
static bool may_have_swap_in_flight(const co_run *run, sluice_status failed)
{
    static const sluice_status violations[] = {
        SLUICE_KEY_CONFLICT,     SLUICE_WRITE_CONFLICT,    SLUICE_CONSTRAINT_TYPE,     SLUICE_CONSTRAINT_NULL,
        SLUICE_CONSTRAINT_CHECK, SLUICE_CONSTRAINT_UNIQUE, SLUICE_CONSTRAINT_ENDPOINT, SLUICE_CONSTRAINT_CARDINALITY};
    for (size_t i = 0; i < sizeof violations / sizeof *violations; i++)
        if (failed == violations[i] && run->phase == SLUICE_PHASE_PREPARE)
            return false;
    return run->offered_since != 0 && !PF_SABOTAGE(swap_not_fenced);
}

sluice_status co_outcome_after_failure(co_run *run, sluice_status failed, sluice_error *err)
{
    PF_ERROR(cause);
    bool none = false;
    if (!(run->request.operation_given || may_have_swap_in_flight(run, failed)) || run->committed != SLUICE_FALSE)
        return failed;
    PF_ASSERT(!run->armed && !run->group);
    pf_deadline deadline = failed == SLUICE_LIVE_WRITER_CONTENTION ? PF_AT_ONCE : co_run_deadline(run);
    bool in_flight = run->request.text && run->locks && await_leader(run, deadline, NULL) != SLUICE_OK;
    sluice_status status = run->target.rule_out(run, failed, &none, &cause);
    if (run->done) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    if (status == SLUICE_IDEMPOTENCY_CONFLICT) {
        if (cause.committed == SLUICE_UNKNOWN)
            run->committed = run->acknowledged = SLUICE_UNKNOWN;
        if (err)
            *err = cause;
        return status;
    }
    if (!none || in_flight)
        run->committed = run->acknowledged = SLUICE_UNKNOWN;
    return failed;
}

bool co_outcome_is_none(co_run *run)
{
    sluice_status status = SLUICE_OK;
    bool none = false;
    if (!run->request.creates) {
        status = st_ref_read(run->write.graph, run->request.branch, &run->incarnation, NULL);
        if (status == SLUICE_OK && st_graph_log(run->write.graph, run->incarnation, &run->log, NULL) != SLUICE_OK)
            return false;
    }
    return run->target.rule_out(run, status, &none, NULL) == SLUICE_OK && none;
}

/* ---- after the writer's death ---- */

/* Until no intent of the operation is left. A killed process holds its slot for a moment after it is gone. */
static sluice_status recover_operation(st_graph *graph, const pf_id *operation, pf_deadline deadline, sluice_error *err)
{
    for (;;) {
        intent_search search = {.operation = operation};
        PF_TRY(co_branch_settle(graph, 0, deadline, err));
        PF_TRY(co_recovery_scopes(graph, note_intent, &search, &search.unreadable, err));
        if (!search.found)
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
    return found && receipt.done
               ? pf_fail_for(err, SLUICE_NOT_FOUND, PF_REASON_NO_BRANCH, "the branch of the operation was deleted")
               : SLUICE_OK;
}

sluice_status co_find_commit_outcome(st_graph *graph, const char *branch, const pf_id *operation,
                                     co_commit_outcome *ret_outcome, sluice_error *err)
{
    pf_deadline deadline = pf_deadline_in_ms(CO_WAIT_MS);
    uint64_t incarnation = 0;
    st_log *log = NULL;
    st_receipt receipt = {0};
    sluice_error missing = {0};
    *ret_outcome = (co_commit_outcome){0};
    PF_TRY(st_bucket_fence(st_graph_volume(graph), err));
    PF_TRY(recover_operation(graph, operation, deadline, err));
    sluice_status status = st_ref_read(graph, branch, &incarnation, &missing);
    if (status == SLUICE_NOT_FOUND)
        return check_never_created(graph, branch, operation, err);
    if (status != SLUICE_OK) {
        if (err)
            *err = missing;
        return status;
    }
    PF_TRY(co_peek_receipt(graph, incarnation, operation, &log, &ret_outcome->committed, &receipt, err));
    /* Only a receipt at or below the watermark is final. A group's leader may still be appending the dead writer's
     * offer, and repairing a suspect log may restore a record. */
    if (!ret_outcome->committed || receipt.generation > st_log_end(log).acknowledged) {
        PF_TRY(co_log_settle(graph, log, NULL, deadline, err));
        PF_TRY(st_receipt_find(graph, log, operation, &ret_outcome->committed, &receipt, err));
    }
    if (receipt.expired)
        return pf_fail(err, SLUICE_IDEMPOTENCY_CONFLICT, "the operation is older than the receipts kept");
    ret_outcome->commit = receipt.commit;
    ret_outcome->incarnation = incarnation;
    return SLUICE_OK;
}

sluice_status co_peek_receipt(st_graph *graph, uint64_t incarnation, const pf_id *operation, st_log **ret_log,
                              bool *ret_found, st_receipt *ret_receipt, sluice_error *err)
{
    PF_TRY(st_graph_log(graph, incarnation, ret_log, err));
    PF_TRY(st_log_refresh(*ret_log, err));
    return st_receipt_find(graph, *ret_log, operation, ret_found, ret_receipt, err);
}

sluice_status co_peek_receipt_by_name(st_graph *graph, const char *branch, const pf_id *operation, st_log **ret_log,
                                      bool *ret_found, st_receipt *ret_receipt, sluice_error *err)
{
    uint64_t incarnation = 0;
    sluice_error unread = {0};

    *ret_found = false;
    if (pf_id_is_nil(operation))
        return SLUICE_OK;
    const sluice_status status = st_ref_read(graph, branch, &incarnation, &unread);
    if (status == SLUICE_OK)
        return co_peek_receipt(graph, incarnation, operation, ret_log, ret_found, ret_receipt, err);
    if (status == SLUICE_NOT_FOUND || status == SLUICE_INVALID_NAME || status == SLUICE_CORRUPT)
        return SLUICE_OK;
    if (err)
        *err = unread;
    return status;
}

sluice_status co_reach_generation(st_graph *graph, uint64_t incarnation, uint64_t generation, sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    if (st_log_end(log).number < generation)
        PF_TRY(st_log_refresh(log, err));
    if (st_log_end(log).number >= generation)
        return SLUICE_OK;
    PF_TRY(st_bucket_refresh(st_graph_volume(graph), err));
    return st_log_refresh(log, err);
}

sluice_status co_commit_origin(st_graph *graph, const co_receipt *receipt, pf_id *ret_parent, int64_t *ret_clock_us,
                               sluice_error *err)
{
    st_log *log = NULL;
    st_record record = {0};
    st_generation generation = {0};
    sluice_status status;
    PF_TRY(st_graph_log(graph, receipt->incarnation, &log, err));
    PF_GOTO(status, done, st_log_read_lineage(log, receipt->generation, &record, err));
    PF_GOTO(status, done, st_generation_decode(&record, &generation, err));
    if (receipt->index < generation.commit_count) {
        *ret_parent = generation.commits[receipt->index].parents[0];
        *ret_clock_us = generation.commits[receipt->index].minted_us;
    } else {
        status = pf_fail(err, SLUICE_CORRUPT, "a receipt names a commit that its generation does not have");
    }
done:
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}
