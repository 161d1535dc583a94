/*
 * The link from a clone to its origin, and the rule that only a pull may write a replica.
 *
 * A *clone* is a graph that `clone` has made; its graph.json says so, which spares all other graphs the check. It is a
 * *replica* while it has the file origin.json. Detaching removes that file, and a backup does not copy it.
 *
 * Invariants:
 *   1. A graph that is no replica never becomes one.
 *   2. The link changes, and commits are received, only under the *link's lock*. It is taken before any other lock.
 *
 * Crash rule: a new link is complete in origin.new before origin.json is removed, and is then renamed. So origin.new counts
 * only where origin.json is missing, and a replica is never without a link.
 */
#ifndef STORE_GRAPH_REMOTE_H
#define STORE_GRAPH_REMOTE_H

#include "store/graph/graph.h"

#define ST_REMOTE_FILE "origin.json"
#define ST_REMOTE_NEW  "origin.new"

typedef struct st_remote {
    char source[1024];  /* an absolute path or a URL; never a token */
    pf_id graph;        /* the origin's */
    char branch[256];   /* there */
    bool keeps_history; /* the replica does not follow the origin's expiry */
} st_remote;

/* USAGE if the graph is no replica. */
sluice_status st_remote_read(st_graph *graph, st_remote *ret_remote, sluice_error *err);
/* Waits for the link's lock, which closing *ret_lock releases. LIVE_WRITER_CONTENTION after the deadline. */
sluice_status st_remote_lock(st_graph *graph, pf_deadline deadline, pf_file **ret_lock, sluice_error *err);
/* Under that lock, or in a graph that nobody else can reach yet. NULL detaches the graph. The change is durable. */
sluice_status st_remote_store(st_graph *graph, const st_remote *remote, sluice_error *err);

sluice_status st_graph_is_replica(st_graph *graph, bool *ret_is, sluice_error *err);
/* PERMISSION, which names the origin, if the graph is a replica. */
sluice_status st_replica_refuse_write(st_graph *graph, sluice_error *err);

#endif
