/*
 * Keeps the log of control/ small (docs/internals/format.md "Control documents").
 *
 * Once the state is large enough to matter, a branch or checkpoint operation appends only its change, as a delta.
 *
 * gc also restarts the log from its current state. Refs are checked against old receipts (ref_check.h), so the
 * new opening record carries the last such receipt of each branch that still has a directory. It also carries the
 * hashes of the operation ids that must not be applied again (used_ids.h).
 */
#ifndef STORE_GRAPH_CONTROL_LOG_H
#define STORE_GRAPH_CONTROL_LOG_H

#include "store/graph/graph.h"

#define ST_CONTROL_FOLDER "control"
#define ST_DELTAS_FROM    64u /* receipts in the state */

/* Opens the log of control/ if it is not open yet. */
sluice_status st_control_log(st_graph *graph, st_log **ret_log, sluice_error *err);
/* Drops all records but for their fingerprints (fingerprints.h), and deletes no file. `writers` has those of commits that
 * are about to be dropped, or is NULL. CORRUPT if a receipt that may be needed is unreadable. */
sluice_status st_control_restart(st_graph *graph, const pf_buffer *writers, pf_deadline deadline, sluice_error *err);
/* Has `later` each branch and checkpoint of the copy? Both graphs are opened as of a cut. */
sluice_status st_control_has_names(st_graph *later, st_graph *copy, bool *ret_has, sluice_error *err);

#endif
