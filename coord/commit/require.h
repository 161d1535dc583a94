/*
 * Raises the format version of a graph and adds required features (store/graph/features.h), so that a program which
 * does not support them refuses the graph. No existing data is rewritten, so history, ids, receipts and cursors are
 * unchanged.
 *
 *   step                                       from then on, a program that lacks the version or a feature
 *   1  raise FORMAT and the log of control/    cannot open the graph (version)
 *   2  list the features                       cannot open it, recover it or change control/ (feature)
 *   3  switch each branch to a new segment     cannot use that branch on a handle that is already open
 *   4  record the features as enforced
 *
 * Crash rule: the graph is valid after any step. Nothing depends on a feature before step 4. Until then, every write
 * that needs the feature repeats all steps, even concurrently with another. On an object store the steps are one
 * transaction.
 *
 * Lock rule: the steps hold the refs lock shared, and take one publish lock at a time, so other writers can continue.
 */
#ifndef COORD_COMMIT_REQUIRE_H
#define COORD_COMMIT_REQUIRE_H

#include "store/graph/features.h"

/* Steps 1 and 3 for ST_FORMAT, or for the graph's version if that is later. */
sluice_status co_format_require(st_graph *graph, sluice_error *err);
/* Call it before anything that depends on the features is durable, an intent included. Once they are enforced, it only
 * reads control/. After an error they may be listed, but must not be used. */
sluice_status co_features_require(st_graph *graph, st_feature_set features, sluice_error *err);
/* Requires control-deltas if that is due (store/graph/control_log.h). Call it without locks, before creating a branch or
 * a checkpoint. */
sluice_status co_adopt_deltas(st_graph *graph, sluice_error *err);

#endif
