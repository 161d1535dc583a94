/*
 * The link from a clone to its origin, and the rule that only a pull may write the branch that follows the origin.
 *
 * A *clone* is a graph that `clone` has made; its graph.json says so, which spares all other graphs the check. Its link is the
 * file origin.json. Detaching removes that file, and a backup does not copy it. A *replica* receives the origin's commits on main,
 * and refuses all other writes. A *writable* clone receives them on its *tracking branch*, and takes random ids (random_ids.h).
 *
 * Invariants:
 *   1. A graph without a link never gets one.
 *   2. The link changes, and commits are received or pushed, only under the *link's lock*. It is taken before any other lock.
 *
 * Crash rule: a new link is complete in origin.new before origin.json is removed, and is then renamed. So origin.new counts
 * only where origin.json is missing, and a clone is never without a link.
 */
#ifndef STORE_GRAPH_REMOTE_H
#define STORE_GRAPH_REMOTE_H

#include "store/graph/graph.h"

#define ST_REMOTE_FILE "origin.json"
#define ST_REMOTE_NEW  "origin.new"

#define ST_TRACKING_BRANCH "origin/main"

typedef struct st_remote {
    char source[1024];  /* an absolute path or a URL; never a token */
    pf_id graph;        /* the origin's */
    char branch[256];   /* there */
    bool keeps_history; /* the replica does not follow the origin's expiry */
    bool is_writable;   /* from graph.json */
} st_remote;

/* USAGE if the graph has no link. */
sluice_status st_remote_read(st_graph *graph, st_remote *ret_remote, sluice_error *err);
/* Waits for the link's lock, which closing *ret_lock releases. LIVE_WRITER_CONTENTION after the deadline. */
sluice_status st_remote_lock(st_graph *graph, pf_deadline deadline, pf_file **ret_lock, sluice_error *err);
/* Under that lock, or in a graph that nobody else can reach yet. NULL detaches the graph. The change is durable. */
sluice_status st_remote_store(st_graph *graph, const st_remote *remote, sluice_error *err);

sluice_status st_graph_is_replica(st_graph *graph, bool *ret_is, sluice_error *err);
/* PERMISSION, which names the origin, if the graph is a replica. */
sluice_status st_replica_refuse_write(st_graph *graph, sluice_error *err);
/* The same, and also for the tracking branch of a linked clone. `branch` may be NULL. */
sluice_status st_clone_refuse_write(st_graph *graph, const char *branch, sluice_error *err);
/* Does the branch stand for the origin's? That is so even after the clone is detached. */
bool st_is_tracking_branch(const st_graph *graph, const char *branch);

#endif
