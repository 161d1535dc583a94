/*
 * The library's snapshots, for functions that pin a state of their own.
 */
#ifndef LIB_SNAPSHOT_H
#define LIB_SNAPSHOT_H

#include "lib/handle.h"

/* Takes `inner` over, also on failure. Requires the graph's guard. */
sluice_status lib_snapshot_wrap(sluice_graph *graph, st_snapshot *inner, sluice_snapshot **ret_snapshot,
                                sluice_error *err);

#endif
