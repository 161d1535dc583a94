/*
 * Making a clone, and keeping one of its branches equal to a branch of its origin (docs/internals/replicas.md). That is main in a
 * replica, and the tracking branch in a writable clone. "Replica" below stands for that branch.
 *
 * A pull works in *rounds*. Each asks the origin for the commits after the replica's head, downloads the files that they name
 * and the replica lacks, and publishes the commits one by one. At the end, it expires the history that the origin has expired.
 *
 * Invariants:
 *   1. Every received commit passes through co_write_run and ad_receive, on the head for which it was sent.
 *   2. After each commit, the rows, row ids, schema and notes equal the origin's at that id.
 *   3. The counters of control/ exceed every id that the replica has received, so it can be written once it is detached.
 *   4. A received merge names an incarnation without a directory, like that of a branch that gc has removed.
 *   5. A pull removes nothing that the replica has committed, except by gc.
 *   6. A push that comes back has the pushed commit as its second parent, so no later merge brings that commit again. Until then
 *      the push is *pending*, and the checkpoint CO_PUSH_CHECKPOINT names the commit. Any other push of this clone is refused.
 *
 * Crash rule: the head is the only record of progress, so the next pull continues from it. The checkpoint is deleted after
 * the commit, and counts only while the tracking branch lacks its commit.
 */
#ifndef ADAPTERS_RECEIVE_RECEIVE_H
#define ADAPTERS_RECEIVE_RECEIVE_H

#include "store/graph/remote.h"
#include "store/transfer/transfer.h"

#define CO_PUSH_CHECKPOINT "origin/pushing"

typedef struct co_pull_report {
    st_sent_head origin; /* as of the last response */
    pf_id head;          /* the replica's */
    int64_t head_us;
    uint64_t commits, expected; /* received, and an estimate of all that will be */
    uint64_t files, bytes, requests;
    uint64_t expired;   /* generations */
    pf_id pending_push; /* the commit; nil: none */
    bool has_jumped;    /* over commits that the origin has expired */
} co_pull_report;

/* A transport. The first two write what st_send_commits and st_send_files do. */
typedef struct co_origin {
    void *context;
    sluice_status (*send_commits)(void *context, const st_send_request *request, pf_output *out, sluice_error *err);
    sluice_status (*send_files)(void *context, const char *const *paths, size_t count, pf_output *out,
                                sluice_error *err);
    /* A failure, such as CANCELLED, ends the transfer. May be NULL. */
    sluice_status (*progress)(void *context, const co_pull_report *so_far, sluice_error *err);
} co_origin;

/* Makes a clone in an empty volume, which it closes. The caller discards that after a failure. The link's graph id is the
 * origin's, whatever `remote` says. */
sluice_status co_clone(pf_volume *volume, const st_remote *remote, uint64_t depth, const co_origin *origin,
                       co_pull_report *ret_report, sluice_error *err);
/* Receives at least the commits that the origin has now. The caller holds the link's lock. The report is also filled on
 * failure. */
sluice_status co_pull(st_graph *graph, const st_remote *remote, const co_origin *origin, co_pull_report *ret_report,
                      sluice_error *err);
/* Deletes that checkpoint, once the push has come back or the origin has refused it. */
sluice_status co_forget_push(st_graph *graph, sluice_error *err);
/* After co_pull, under the same lock: runs gc if the origin has expired history that the replica still has. */
sluice_status co_pull_expiry(st_graph *graph, co_pull_report *report, sluice_error *err);
/* Only fills `origin` and `head` of the report, with an exact count of the commits between them. */
sluice_status co_pull_measure(st_graph *graph, const st_remote *remote, const co_origin *origin,
                              co_pull_report *ret_report, sluice_error *err);

#endif
