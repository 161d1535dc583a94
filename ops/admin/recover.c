/*
 * recover: resolves the intents of dead writers, one document each.
 */
#include "coord/recovery/recover.h"
#include "ops/operation.h"

static const op_field fields[] = {
    {"probe", 0, OP_FLAG, NULL, "report what would be done, and change nothing", 0},
    {0},
};

static sluice_status report_intent(void *context, const co_recovered *intent, sluice_error *err)
{
    st_json *json = op_begin(context);
    st_json_name(json, "id");
    st_json_id(json, &intent->operation);
    op_put_id(json, "commit", &intent->commit);
    op_put_number(json, "slot", intent->slot);
    op_put_text(json, "kind", intent->kind);
    op_put_text(json, "stage", intent->stage);
    op_put_text(json, "classification", intent->classification);
    op_put_text(json, "action", intent->action);
    op_put_text(json, "outcome", intent->outcome);
    return op_end(context, err);
}

static sluice_status run_recover(op_call *call, sluice_error *err)
{
    bool probe = op_given(call, "probe");
    PF_TRY(op_open(call, probe ? PF_READ : PF_WRITE, err));
    return co_recover(call->graph, probe ? CO_RECOVER_PROBE : CO_RECOVER_FULL, 0, NULL, 0, report_intent, call, err);
}

const op_def op_recover_def = {.name = "recover", .traits = OP_WRITES, .fields = fields, .run = run_recover};
