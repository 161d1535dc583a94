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
