/*
 * Keeps the log of control/ small (docs/internals/format.md "Control documents").
 *
 * With the feature control-deltas, a branch or checkpoint operation appends only its change. A graph that this release
 * has created or upgraded permits the feature, and adopts it once its state is large enough to matter.
 *
 * In any graph, gc restarts the log from its current state. Refs are checked against old receipts (ref_check.h), so the
 * new opening record carries the last such receipt of each branch that still has a directory.
 */
#ifndef STORE_GRAPH_CONTROL_LOG_H
#define STORE_GRAPH_CONTROL_LOG_H

#include "store/graph/graph.h"

#define ST_CONTROL_FOLDER "control"
#define ST_DELTAS_FROM    64u /* receipts in the state */

/* Opens the log of control/ if it is not open yet. */
sluice_status st_control_log(st_graph *graph, st_log **ret_log, sluice_error *err);
/* The same permission covers borrowed-columns (store/state/thin.h). */
sluice_status st_control_read_permission(st_log *log, bool *ret_permits, sluice_error *err);
/* Durably permits the feature, without listing it. */
sluice_status st_control_permit_deltas(st_graph *graph, pf_deadline deadline, sluice_error *err);
/* Should the feature be required now? An attempt that has not finished is due again every ST_DELTAS_FROM generations,
 * or at once with `repeats`. */
sluice_status st_control_wants_deltas(st_graph *graph, bool repeats, bool *ret_wants, sluice_error *err);
/* Drops all records but for their fingerprints (fingerprints.h), and deletes no file. `writers` has those of commits that
 * are about to be dropped, or is NULL. CORRUPT if a receipt that may be needed is unreadable. */
sluice_status st_control_restart(st_graph *graph, const pf_buffer *writers, pf_deadline deadline, sluice_error *err);
/* Has `later` each branch and checkpoint of the copy? Both graphs are opened as of a cut. */
sluice_status st_control_has_names(st_graph *later, st_graph *copy, bool *ret_has, sluice_error *err);

#endif
