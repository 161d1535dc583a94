/*
 * The result of creating or deleting a branch or checkpoint.
 */
#ifndef OPS_HISTORY_NAMED_H
#define OPS_HISTORY_NAMED_H

#include "coord/branch/branch.h"
#include "ops/operation.h"

/* Sets the call's receipt, and reports it. */
static inline sluice_status op_report_name_change(op_call *call, pf_id operation, bool dry_run,
                                                  const co_branch_receipt *receipt, sluice_error *err)
{
    call->receipt = (co_receipt){.committed = !dry_run,
                                 .acknowledged = true,
                                 .repeated = receipt->repeated,
                                 .operation = operation,
                                 .commit = receipt->commit,
                                 .generation = receipt->generation,
                                 .index = receipt->index};
    return op_report_named(call, receipt->incarnation, err);
}

#endif
