/*
 * The states that gc has expired. The tail of a log is no exception: gc keeps the log of a deleted branch for the sake of
 * its children and checkpoints, but expires its tail like any other generation, and removes the files and the schema that
 * only the tail had. So whoever reaches a log other than by a branch's name may rely on its commits, but not on its rows.
 */
#ifndef STORE_STATE_EXPIRED_H
#define STORE_STATE_EXPIRED_H

#include "store/state/state.h"

/* Has gc expired the state after this generation of the log? The log's fork stays as long as the log does. */
sluice_status st_state_has_expired(st_graph *graph, const st_log *log, uint64_t generation, bool *ret_expired,
                                   sluice_error *err);
/* The time from which the branch retains all of its states; 0 if none has expired. It is only a hint for compaction, which
 * must not fail a write, so a history that cannot be read counts as retained. */
int64_t st_history_retained_since(st_graph *graph, uint64_t incarnation);
/* A view without tables and schema, which is enough for store/state/ancestry.h. It is for the tail of a log, whose
 * record stays when its state has expired. */
sluice_status st_view_load_ancestry(st_graph *graph, st_log *log, uint64_t generation, st_view **ret_view,
                                    sluice_error *err);

#endif
