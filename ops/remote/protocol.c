#include "ops/remote/protocol.h"
#include "ops/operation.h"
#include "ops/table.h"

static const op_field cancel_fields[] = {{"job", 0, OP_ID, "JOB", "the job's id", OP_REQUIRED}, {0}};

const op_def op_jobs_def = {.name = "jobs", .fields = op_no_fields};
const op_def op_cancel_def = {.name = "cancel", .fields = cancel_fields};

bool op_result_is_text(const op_call *call)
{
    return !op_output_path(call) &&
           (call->op == &op_infer_def || (call->op == &op_import_def && op_given(call, "plan-out")));
}

static sluice_status take_receipt(void *context, const st_node *event, sluice_error *err)
{
    co_receipt *receipt = context;
    const char *commit = op_member_text(event, "commit"), *operation = op_member_text(event, "operation");
    (void)err;
    receipt->acknowledged = op_member_bool(event, "acknowledged");
    receipt->committed = op_member_bool(event, "committed") && commit && pf_id_parse(commit, &receipt->commit) &&
                         operation && pf_id_parse(operation, &receipt->operation);
    return SLUICE_OK;
}

sluice_status op_take_event(op_call *call, const char *event, sluice_error *err)
{
    static const char receipt[] = "{\"event\":\"receipt\"";
    if (op_output_path(call) && strncmp(event, receipt, sizeof receipt - 1) == 0)
        PF_TRY(op_with_document(event, strlen(event), take_receipt, &call->receipt, err));
    if (call->event)
        call->event(call->context, event);
    return SLUICE_OK;
}
