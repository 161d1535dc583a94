/*
 * Sending the commits of a branch to a clone (docs/internals/replicas.md). The sender only reads, and keeps nothing for its clones.
 *
 * A response is a stream of frames (frames.h). Those marked * may repeat, and those marked ? may be absent:
 *
 *   head                  st_sent_head
 *   commit *              st_sent_commit
 *     schema ?            its document, if it has changed or the commit is whole
 *     notes ?             all of them, if they or the schema have changed, or the commit is whole
 *     table *             st_sent_table
 *       delete ?          row ids, as a deletion set
 *       add *             st_edit_add, by st_sent_add_fields
 *         rows ?          the bytes of an attached fragment
 *         dead ?          its deleted positions, as a deletion set
 *
 * Each graph compacts its tables by itself, so a table's frames assume only that the receiver has the parent's live rows
 * and row ids. A *whole* commit assumes nothing, and replaces all tables. Files are only named, and st_send_files sends them.
 *
 * Invariants:
 *   1. Only acknowledged commits are sent, in the order of the branch's history.
 *   2. Without `sends_files`, no file is named, and every row is live in the state of its commit. No such state precedes the
 *      branch's fork.
 */
#ifndef STORE_TRANSFER_TRANSFER_H
#define STORE_TRANSFER_TRANSFER_H

#include "store/format/fields.h"
#include "store/read/snapshot.h"
#include "store/transfer/frames.h"

typedef struct st_sent_head {
    pf_id graph;
    pf_id commit; /* the branch's head */
    int64_t time_us;
    uint64_t behind; /* commits after `since`. Unless the request `only_counts`, an estimate */
    pf_id oldest;    /* the branch retains all states from this commit on */
    int64_t oldest_us;
    uint64_t next_table, next_property, next_row_block; /* of control/, so above the ids in all commits that follow */
} st_sent_head;

typedef struct st_sent_commit {
    st_commit commit; /* its id, kind, actor, message, time, second parent and counts */
    bool is_whole;
} st_sent_commit;

typedef struct st_sent_table {
    uint64_t table;
    bool replace;
    uint64_t carried; /* as in an edit */
} st_sent_table;

extern const st_field st_sent_head_fields[], st_sent_commit_fields[], st_sent_table_fields[], st_sent_add_fields[];

/* The request digest under which a receiver stores a commit. It tells the receiver's own clones that the commit was whole. */
pf_sha256 st_received_request(bool is_whole);
/* The digest of a whole commit whose parent the receiver never had. It also holds the changes of that *gap*, so it is no evidence of
 * who made them. */
pf_sha256 st_gap_request(void);
bool st_commit_follows_gap(const st_commit *commit);

typedef struct st_send_request {
    const char *branch;
    /* The receiver's head. If it is nil, or has expired, a whole commit is sent first. */
    pf_id since;
    int64_t since_us;
    pf_id graph;      /* from which the receiver has that commit */
    uint64_t depth;   /* without `since`: so many of the newest commits; 0: all that are retained */
    bool only_counts; /* the response is just the head */
    bool sends_files; /* the receiver may read every stored byte */
} st_send_request;

/* Sends a bounded number of commits, so the receiver asks again until it has the head. NOT_FOUND if the branch does not have
 * `since`. READ_SET_CHANGED if gc has expired a commit meanwhile. */
sluice_status st_send_commits(st_graph *graph, const st_send_request *request, pf_output *out, sluice_error *err);
/* A frame for each of these paths of table files, in order. READ_SET_CHANGED if one is gone. */
sluice_status st_send_files(st_graph *graph, const char *const *paths, size_t count, pf_output *out, sluice_error *err);

#endif
