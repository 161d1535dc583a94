/*
 * Walks a commit's ancestors over all parents, newest first, by merging the logs that its history reaches into.
 */
#ifndef OPS_HISTORY_WALK_H
#define OPS_HISTORY_WALK_H

#include "store/read/snapshot.h"
#include "store/state/ancestry.h"

sluice_status op_walk_history(st_graph *graph, const char *branch, const char *at, st_lineage_fn *each, void *context,
                              sluice_error *err);

#endif
