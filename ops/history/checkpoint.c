/*
 * checkpoint_create, checkpoint_delete and checkpoint_list.
 */
#include "coord/control/checkpoint.h"
#include "ops/history/named.h"
#include "ops/operation.h"
#include "store/graph/ref_names.h"

static const op_field create_fields[] = {
    {"name", 0, OP_TEXT, "NAME", "the new checkpoint", OP_OPERAND | OP_REQUIRED},
    {"branch", 0, OP_TEXT, "B", "create: the branch whose commit gets the name (default: main)", OP_BRANCH},
    {"at", 0, OP_TEXT, "PLACE",
     "create: a commit id, generation number, time, checkpoint or head~N (default: the head)", 0},
    OP_ID_FIELD,
    {0},
};
static const op_field delete_fields[] = {
    {"name", 0, OP_TEXT, "NAME", "the checkpoint to delete", OP_OPERAND | OP_REQUIRED},
    {"dry-run", 0, OP_FLAG, NULL, "delete: check everything and change nothing", 0},
    OP_ID_FIELD,
    {0},
};

static sluice_status run_change(op_call *call, sluice_error *err)
{
    co_checkpoint_request request = {
        .name = op_text(call, "name"), .operation = op_operation_id(call), .operation_given = op_given(call, "op-id")};
    co_checkpoint_receipt receipt = {0};
    PF_TRY(op_open(call, PF_WRITE, err));
    if (call->op->fields == create_fields) {
        request.branch = op_text(call, "branch");
        request.at = op_text(call, "at");
        PF_TRY(co_checkpoint_create(call->graph, &request, &receipt, err));
    } else {
        request.dry_run = op_given(call, "dry-run");
        PF_TRY(co_checkpoint_delete(call->graph, &request, &receipt, err));
    }
    return op_report_name_change(call, request.operation, request.dry_run, &receipt, err);
}

static sluice_status report_checkpoint(op_call *call, st_ref_names *names, const st_checkpoint *checkpoint,
                                       sluice_error *err)
{
    const char *branch = NULL; /* whose own log has the commit; NULL: it is deleted */
    PF_TRY(st_ref_names_find(call->graph, names, checkpoint->incarnation, &branch, err));
    st_json *json = op_begin(call);
    op_put_text(json, "checkpoint", checkpoint->name);
    st_json_named_text(json, "branch", branch);
    op_put_id(json, "commit", &checkpoint->commit);
    op_put_number(json, "generation", checkpoint->generation);
    op_put_number(json, "index", checkpoint->index);
    op_put_time(call, checkpoint->time_us);
    return op_end(call, err);
}

static sluice_status run_list(op_call *call, sluice_error *err)
{
    st_control control = {0};
    st_ref_names names = {0};
    PF_TRY(op_open(call, PF_READ, err));
    sluice_status status = st_control_read(call->graph, &control, err);
    for (uint32_t i = 0; status == SLUICE_OK && i < control.checkpoint_count; i++)
        status = report_checkpoint(call, &names, &control.checkpoints[i], err);
    st_ref_names_free(&names);
    st_control_free(&control);
    return status;
}

const op_def op_checkpoint_create_def = {"checkpoint", "create", OP_WRITES, create_fields, run_change};
const op_def op_checkpoint_delete_def = {"checkpoint", "delete", OP_WRITES, delete_fields, run_change};
const op_def op_checkpoint_list_def = {"checkpoint", "list", 0, op_no_fields, run_list};
