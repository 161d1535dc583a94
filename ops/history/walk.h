/*
 * Walks a commit's ancestors over all parents, newest first, by merging the logs that its history reaches into.
 */
#ifndef OPS_HISTORY_WALK_H
#define OPS_HISTORY_WALK_H

#include "store/read/snapshot.h"
#include "store/state/ancestry.h"

sluice_status op_walk_history(st_graph *graph, const char *branch, const char *at, st_lineage_fn *each, void *context,
                              sluice_error *err);

/* The same commits, one for each call, on the graph's thread. */
typedef struct op_ancestors op_ancestors;
/* *ret_walk starts as NULL. The caller closes it, also on failure. */
sluice_status op_ancestors_open(st_graph *graph, const st_view *view, op_ancestors **ret_walk, sluice_error *err);
/* *ret_generation is valid until the next call. It is NULL after the oldest commit, and on failure. */
sluice_status op_ancestors_next(op_ancestors *walk, const st_generation **ret_generation, uint32_t *ret_index,
                                sluice_error *err);
void op_ancestors_close(op_ancestors *walk); /* NULL allowed */

#endif
