/*
 * A long-lived graph handle between calls.
 */
#ifndef STORE_GRAPH_CALLS_H
#define STORE_GRAPH_CALLS_H

#include "store/graph/graph.h"

/* Drops what would keep a call from seeing the current state, and closes idle logs. `nested`: the call comes from a
 * callback of another one, which may hold logs. */
sluice_status st_graph_begin_call(st_graph *graph, bool nested, sluice_error *err);
/* Closes the descriptors that an idle handle keeps for speed. Snapshots keep their pins. */
void st_graph_trim(st_graph *graph);
/* Between calls: frees the cached records and receipts, and closes the logs of all branches. Caches of rows stay. It does
 * nothing on an object store, where reading them again would take requests. */
void st_graph_release_history(st_graph *graph);

#endif
