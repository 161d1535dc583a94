/*
 * What diff shares with snapshot_diff.
 */
#ifndef OPS_HISTORY_DIFF_H
#define OPS_HISTORY_DIFF_H

#include "ops/operation.h"
#include "store/diff/diff.h"
#include "store/feed/row_json.h"

/* Opens the merge base of two snapshots, which are on these branches. */
sluice_status op_open_fork(op_call *call, const char *const branches[2], st_snapshot *from, st_snapshot *to,
                           st_snapshot **ret_fork, sluice_error *err);
/* Calls `each` for the changed rows of all types, with twins paired. It begins `text` for each type. */
sluice_status op_diff_rows(st_snapshot *from, st_snapshot *to, st_watch watch, st_change_text *text,
                           st_row_change_fn *each, void *context, sluice_error *err);

#endif
