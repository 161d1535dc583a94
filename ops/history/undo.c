/*
 * undo: reverses one commit and keeps the later ones. With MERGE_CONFLICT the result lists the conflicts, as a merge's does.
 */
#include "adapters/merge/undo.h"
#include "ops/hosting.h"
#include "ops/indexes.h"
#include "ops/pool.h"
#include "ops/warning.h"
#include "ops/write/merge_run.h"

static const op_field fields[] = {
    {"commit", 0, OP_TEXT, "PLACE", "the commit to undo: its id, generation number or checkpoint, or head or head~N",
     OP_OPERAND | OP_REQUIRED},
    OP_WRITE_BRANCH_FIELD,
    {"on-conflict", 0, OP_CHOICE, OP_CONFLICT_CHOICES,
     "if a later commit changed the same row: fail, or keep the current (ours) or old (theirs) row or values", 0},
    {"rule", 0, OP_LIST, "[LABEL.]P=RULE",
     "if this property has changed again, take ours, theirs, min or max; sum subtracts the change (repeatable)", 0},
    {"pair", 0, OP_LIST, "LABEL[.P,...]", "unite restored and newer rows that agree in these properties (repeatable)",
     0},
    OP_KEEP_APART_FIELD,
    OP_DRY_RUN_FIELD,
    OP_STRICT_FIELDS,
    OP_POOL_WORKERS_FIELD,
    OP_MEMORY_FIELD,
    OP_NO_INDEX_FIELD,
    OP_COMMIT_FIELDS,
    {0},
};

static sluice_status undo_commit(op_call *call, const co_merge_options *shared, wk_executor *executor,
                                 co_merge_result *ret_result, void *undone, sluice_error *err)
{
    const co_undo_options options = {.may_be_retried = op_given(call, "op-id") && !call->has_generated_id,
                                     .keeps_schema = call->hosting && !call->hosting->admin,
                                     .reads_all = !call->hosting || call->hosting->reads_all};
    co_merge_options merge = *shared;
    merge.source = op_text(call, "commit");
    merge.into = op_text(call, "branch");
    return co_undo(call->graph, &merge, &options, executor, ret_result, undone, err);
}

static sluice_status report_undo(op_call *call, const co_merge_result *result, const pf_id *undone, sluice_error *err)
{
    st_json *json = op_begin(call);
    op_put_commit(call);
    op_put_id(json, "undone", undone);
    op_put_changes(call);
    if (result->has_rules && !call->receipt.repeated)
        op_put_number(json, "settled", result->settled);
    op_put_bool(json, "dry_run", op_given(call, "dry-run"));
    op_put_operation(call);
    op_put_warnings(call);
    return op_end(call, err);
}

static sluice_status run_undo(op_call *call, sluice_error *err)
{
    co_merge_result result = {0};
    pf_id undone = {{0}};
    sluice_status status = op_run_merge(call, undo_commit, &undone, &result, err);
    if (status == SLUICE_OK)
        status = report_undo(call, &result, &undone, err);
    co_merge_result_free(&result);
    return status;
}

const op_def op_undo_def = {.name = "undo", .traits = OP_WRITES | OP_COMMITS, .fields = fields, .run = run_undo};
