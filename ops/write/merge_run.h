/*
 * What the operations merge and undo share.
 */
#ifndef OPS_WRITE_MERGE_RUN_H
#define OPS_WRITE_MERGE_RUN_H

#include "adapters/merge/merge.h"
#include "ops/operation.h"

#define OP_CONFLICT_CHOICES "fail|ours|theirs|ours-value|theirs-value"

/* clang-format off */
#define OP_KEEP_APART_FIELD \
    {"keep-apart", 0, OP_FLAG, NULL, "keep both of two equal nodes or relationships that the sides have added", 0}
/* clang-format on */

typedef sluice_status op_merge_fn(op_call *call, const co_merge_options *options, wk_executor *executor,
                                  co_merge_result *ret_result, void *context, sluice_error *err);

/* Calls `merge` with the options of the fields that both operations have. On success it sends the warnings and sets
 * call->receipt. With MERGE_CONFLICT it reports the conflicts, unless call->merge takes them. The caller frees the zeroed
 * result, also on failure. */
sluice_status op_run_merge(op_call *call, op_merge_fn *merge, void *context, co_merge_result *result,
                           sluice_error *err);

#endif
