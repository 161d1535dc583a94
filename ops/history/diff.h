/*
 * What diff shares with snapshot_diff.
 */
#ifndef OPS_HISTORY_DIFF_H
#define OPS_HISTORY_DIFF_H

#include "ops/operation.h"

/* Opens the merge base of two snapshots, which are on these branches. */
sluice_status op_open_fork(op_call *call, const char *const branches[2], st_snapshot *from, st_snapshot *to,
                           st_snapshot **ret_fork, sluice_error *err);

#endif
