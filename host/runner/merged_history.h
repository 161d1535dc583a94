/*
 * Protects merged history from a gc that no setting asks for.
 *
 * gc removes a deleted branch that main has merged, and `log --all` then lacks its commits. That is history, which only
 * the user may give up. The check holds no lock, so it misses a branch that is deleted while that gc starts.
 */
#ifndef HOST_RUNNER_MERGED_HISTORY_H
#define HOST_RUNNER_MERGED_HISTORY_H

#include "ops/op.h"

/* If the gc would remove such a branch, raises its threshold so that it does nothing. */
sluice_status host_protect_merged_history(op_call *gc, sluice_error *err);

#endif
