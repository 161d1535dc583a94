#include "ops/remote/protocol.h"
#include "ops/operation.h"

static const op_field cancel_fields[] = {{"job", 0, OP_ID, "JOB", "the job's id", OP_REQUIRED}, {0}};

const op_def op_jobs_def = {.name = "jobs", .fields = op_no_fields};
const op_def op_cancel_def = {.name = "cancel", .fields = cancel_fields};
