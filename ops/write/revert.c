/*
 * revert: publishes an older state as a new commit.
 */
#include "adapters/revert/revert.h"
#include "ops/operation.h"
#include "ops/write/review.h"

static const op_field fields[] = {
    {"to", 0, OP_TEXT, "PLACE",
     "the commit to restore, such as head~1, an id, a time or a checkpoint; `sluice log GRAPH` lists them",
     OP_REQUIRED},
    OP_WRITE_BRANCH_FIELD,
    OP_DRY_RUN_FIELD,
    OP_STRICT_FIELDS,
    OP_COMMIT_FIELDS,
    {0},
};

static sluice_status run_revert(op_call *call, sluice_error *err)
{
    wk_executor executor = op_executor(call);
    ad_warnings warnings = {0};
    op_review review = {.call = call, .warn = op_raise_listed, .context = &warnings};
    co_revert_request request = {.executor = &executor,
                                 .warnings = &warnings,
                                 .review = op_review_hook(&review),
                                 .branch = op_text(call, "branch"),
                                 .to = op_text(call, "to"),
                                 .operation = op_operation_id(call),
                                 .operation_given = op_given(call, "op-id"),
                                 .may_be_retried = op_given(call, "op-id") && !call->has_generated_id,
                                 .if_head = op_arg(call, "if-head")->id,
                                 .message = op_text(call, "message"),
                                 .dry_run = op_given(call, "dry-run")};
    co_receipt receipt = {0};
    PF_TRY(op_open(call, PF_WRITE, err));
    const sluice_status status = op_review_end(&review, co_revert(call->graph, &request, &receipt, err), err);
    ad_warnings_free(&warnings);
    PF_TRY(status);
    call->receipt = receipt;
    st_json *json = op_begin(call);
    op_put_commit(call);
    op_put_changes(call);
    op_put_bool(json, "dry_run", request.dry_run);
    op_put_operation(call);
    op_put_warnings(call);
    return op_end(call, err);
}

const op_def op_revert_def = {.name = "revert", .traits = OP_WRITES | OP_COMMITS, .fields = fields, .run = run_revert};
