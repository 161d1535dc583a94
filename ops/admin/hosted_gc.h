/*
 * The checks that a host makes before and after a gc.
 *
 * gc removes a deleted branch that main has merged, and `log --all` then lacks its commits. That is history, which only
 * the user may give up. The check holds no lock, so it misses a branch that is deleted while that gc starts.
 */
#ifndef OPS_ADMIN_HOSTED_GC_H
#define OPS_ADMIN_HOSTED_GC_H

#include "ops/op.h"

/* If the gc would remove such a branch, raises its threshold so that it does nothing. */
sluice_status op_protect_merged_history(op_call *gc, sluice_error *err);
/* Does a reader keep any of the graph's history from gc? */
sluice_status op_find_reader(const op_call *call, bool *ret_found, sluice_error *err);

#endif
