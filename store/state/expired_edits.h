/*
 * Finds tables whose edits keep an expired log segment on disk.
 *
 * gc cannot remove a segment while a table has an unfolded edit in it, and a rarely written table would keep one segment
 * for each of its edits. So commits examine the branch's tables in turn, including those that they do not write, and fold
 * such a table. A graph whose history never expires has no such folds. A table is skipped while its rows in the log are unreadable
 * or have values of a dropped property, so its segments stay until it is written or optimized.
 *
 * The generation number decides whose turn it is. So processes share no state, and the cost does not depend on the number of tables.
 */
#ifndef STORE_STATE_EXPIRED_EDITS_H
#define STORE_STATE_EXPIRED_EDITS_H

#include "store/state/state.h"

/* *ret_entry is the table that a write of `delta` upon `view` should fold, or NULL. It belongs to the view. */
sluice_status st_find_expired_edits(st_graph *graph, const st_log *log, const st_view *view, const st_delta *delta,
                                    const st_table_entry **ret_entry, sluice_error *err);

#endif
