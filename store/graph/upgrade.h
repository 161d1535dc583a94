/*
 * Upgrades a graph of an earlier format in place. Only ST_FORMAT is written, so a writer does this just before its first
 * intent, commit or change of control/, when nothing is left that could refuse the write. Readers never do.
 * No data is rewritten, so history, ids, receipts and cursors are unchanged.
 *
 *   step                                        from then on, an earlier release
 *   1  raise FORMAT                             cannot open the graph, recover an intent or back it up
 *   2  switch control/ to a new segment         cannot change branches or checkpoints, or run gc, on an open handle
 *   3  switch a branch's log to a new segment   cannot use that branch on an open handle
 *
 * Each branch takes step 3 at its own next append (coord/commit/append.h).
 *
 * Invariant: a step is durable before the next begins. So a branch's log of ST_FORMAT proves steps 1 and 2, and a commit
 * to it checks nothing else.
 *
 * Crash rule: the graph is valid after any step, and the next writer takes the remaining ones. On an object store they
 * are part of the writer's transaction.
 */
#ifndef STORE_GRAPH_UPGRADE_H
#define STORE_GRAPH_UPGRADE_H

#include "store/graph/graph.h"

/* Steps 1 and 2. It takes control's publish lock, and is safe to repeat. Errors are those of st_graph_upgrade_log. */
sluice_status st_graph_upgrade(st_graph *graph, pf_deadline deadline, sluice_error *err);
/* Step 3, or steps 1 and 2 for the log of control/. The caller holds the log's publish lock, and has repaired the log. On
 * a full disk it releases the graph's reserve, which the next gc rebuilds. FENCED: the graph refuses writers. */
sluice_status st_graph_upgrade_log(st_graph *graph, st_log *log, const st_opening_source *opening, sluice_error *err);

#endif
