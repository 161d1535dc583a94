/*
 * What the operations that merge share: merge, undo, pull and push.
 */
#ifndef OPS_WRITE_MERGE_RUN_H
#define OPS_WRITE_MERGE_RUN_H

#include "adapters/merge/merge.h"
#include "ops/operation.h"

#define OP_CONFLICT_CHOICES "fail|ours|theirs|ours-value|theirs-value"

/* clang-format off */
#define OP_KEEP_APART_FIELD \
    {"keep-apart", 0, OP_FLAG, NULL, "keep both of two equal nodes or relationships that the sides have added", 0}
#define OP_MERGE_RULE_FIELDS \
    {"rule", 0, OP_LIST, "[LABEL.]P=RULE", \
     "if both sides changed this property, take ours, theirs, min, max or the sum of their changes (repeatable)", 0}, \
    {"pair", 0, OP_LIST, "LABEL[.P,...]", "unite new nodes or relationships that agree in these properties (repeatable)", 0}, \
    OP_KEEP_APART_FIELD
#define OP_ON_CONFLICT_FIELD \
    {"on-conflict", 0, OP_CHOICE, OP_CONFLICT_CHOICES, \
     "if both sides changed a row: fail, or keep the target's or source's row, or only its conflicting values", 0}
/* clang-format on */

typedef sluice_status op_merge_fn(op_call *call, const co_merge_options *options, wk_executor *executor,
                                  co_merge_result *ret_result, void *context, sluice_error *err);

/* Calls `merge` with the options of the fields that merge has; "on-conflict", "op-id", "if-head" and "dry-run" may be absent. On success it sends the warnings and sets
 * call->receipt. With MERGE_CONFLICT it reports the conflicts, unless call->merge takes them. The caller frees the zeroed
 * result, also on failure. */
sluice_status op_run_merge(op_call *call, op_merge_fn *merge, void *context, co_merge_result *result,
                           sluice_error *err);
/* The members of a merge's result, in the open document. */
void op_put_merge(op_call *call, const co_merge_result *result);

#endif
