/*
 * Snapshots without rows. A plan on such a base depends on the schema alone, and says in its read set what else it assumes.
 */
#ifndef STORE_READ_EMPTY_SNAPSHOT_H
#define STORE_READ_EMPTY_SNAPSHOT_H

#include "store/read/snapshot.h"

/* Makes a view with the branch and the schema of `like`, in which every table is empty. The caller frees it. */
sluice_status st_view_make_empty(const st_view *like, st_view **ret_view, sluice_error *err);
/* Shares such a view. It reads and pins nothing. */
sluice_status st_snapshot_open_empty(st_graph *graph, st_view *empty, st_snapshot **ret_snapshot, sluice_error *err);
bool st_snapshot_is_empty(const st_snapshot *snapshot); /* was it opened in that way? */

#endif
