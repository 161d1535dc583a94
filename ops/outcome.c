/*
 * Looks for an earlier attempt of a write that failed early (ops/outcome.h). A commit's receipt is in the log of its
 * branch. The receipt of an operation on a branch or a checkpoint is in control/.
 */
#include "ops/outcome.h"
#include "coord/commit/receipts.h"
#include "coord/control/checkpoint.h"
#include "coord/pool/job.h"
#include "coord/write.h"
#include "ops/operation.h"
#include "ops/table.h"

bool op_may_be_transient(sluice_status status)
{
    return sluice_status_retryable(status) || status == SLUICE_IO || status == SLUICE_RESOURCE_LIMIT;
}

static bool is_given(const op_call *call, const char *field)
{
    return op_field_index(call->op, field) >= 0 && op_given(call, field);
}

static bool may_be_retry(const op_call *call)
{
    return is_given(call, "op-id") && !pf_id_is_nil(&op_arg(call, "op-id")->id) && !call->has_generated_id &&
           !is_given(call, "dry-run");
}

/* Clients send a new id with every hosted write, and a host cannot tell that from a retry. If it reported an unknown outcome
 * whenever its store is unreachable, drivers would stop retrying. So it looks only for loads, whose planning can fail before
 * the loader has looked. For a job that it runs again, the host reports the unknown outcome itself (host/runner/task.c). */
static bool is_left_to_host(const op_call *call)
{
    return call->hosted && (call->rerun || (call->op != &op_load_def && call->op != &op_import_def));
}

static bool changes_branch(const op_def *op)
{
    return op == &op_branch_create_def || op == &op_branch_delete_def;
}

static bool changes_checkpoint(const op_def *op)
{
    return op == &op_checkpoint_create_def || op == &op_checkpoint_delete_def;
}

static void report_unknown(const op_call *call, sluice_error *err)
{
    pf_id_text(&op_arg(call, "op-id")->id, err->operation_id);
    err->committed = err->acknowledged = SLUICE_UNKNOWN;
}

static void look_up_attempt(const op_call *call, st_graph *graph, sluice_error *err)
{
    const pf_id *operation = &op_arg(call, "op-id")->id;

    if (call->op->traits & OP_COMMITS) {
        co_request request = co_job_request(op_branch(call), operation);
        request.creates = is_given(call, "create-branch");
        co_write_not_begun(graph, &request, err);
        return;
    }
    const char *name = op_text(call, "name");
    if (!(changes_branch(call->op) ? co_receipt_rules_out : co_checkpoint_rules_out)(graph, operation, name))
        report_unknown(call, err);
}

void op_report_earlier_attempt(const op_call *call, sluice_status status, sluice_error *err)
{
    st_graph *reopened = NULL;

    if (!err || err->committed != SLUICE_FALSE || !op_may_be_transient(status) || !may_be_retry(call) ||
        is_left_to_host(call))
        return;
    /* A commit's error has an operation id once the write has begun, and the write has then looked for itself. */
    const bool is_unchecked_commit = call->op->traits & OP_COMMITS && !err->operation_id[0];
    if (!is_unchecked_commit && !changes_branch(call->op) && !changes_checkpoint(call->op))
        return;
    const sluice_status opened = call->graph ? SLUICE_OK : op_graph_open(call->path, PF_READ, &reopened, NULL);
    if (opened == SLUICE_OK)
        look_up_attempt(call, call->graph ? call->graph : reopened, err);
    else if (op_may_be_transient(opened) || opened == SLUICE_PERMISSION || opened == SLUICE_CORRUPT)
        report_unknown(call, err); /* any other failure shows that there is no graph */
    st_graph_close(reopened);
}
