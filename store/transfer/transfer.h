/*
 * Sending the commits of a branch to a clone, and the rows of a push to its origin (docs/internals/replicas.md). The sender only reads, and keeps nothing for its clones.
 *
 * A response is a stream of frames (frames.h). Those marked * may repeat, and those marked ? may be absent:
 *
 *   head                  st_sent_head
 *   commit *              st_sent_commit
 *     schema ?            its document, if it has changed or the commit is whole
 *     notes ?             all of them, if they or the schema have changed, or the commit is whole
 *     mark ?              the line of its trailer that merges read (store/state/assignments.h)
 *     replaced ?          the list of a merge (store/state/replacements.h)
 *     changes ?           its change set without keys, if that names the updated properties
 *     table *             st_sent_table
 *       delete ?          row ids, as a deletion set
 *       add *             st_edit_add, by st_sent_add_fields
 *         rows ?          the bytes of an attached fragment
 *         dead ?          its deleted positions, as a deletion set
 *
 * Each graph compacts its tables by itself, so a table's frames assume only that the receiver has the parent's live rows
 * and row ids. A *whole* commit assumes nothing, and replaces all tables. Files are only named, and st_send_files sends them.
 *
 * A push is one commit in these frames, without a head and without files. It stands for all that the clone has done since its parent.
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
    /* Of this commit, and of the expired ones that it stands for: */
    bool has_push;       /* one is the push that the request names */
    bool has_other_push; /* one is another push of the same clone */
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

/* The operation id under which an origin merges this commit of this clone. Its first half depends only on the clone. */
pf_id st_push_operation(const pf_id *clone, const pf_id *commit);
bool st_is_same_pusher(const pf_id *one, const pf_id *two);
/* The origin's branch that holds a push to the branch `target` until it is merged: push/TARGET/OPERATION. Returns `name`. */
#define ST_PUSH_BRANCH_BYTES 64u
const char *st_push_branch_name(uint64_t target, const pf_id *operation, char name[ST_PUSH_BRANCH_BYTES]);
/* False for any other name. */
bool st_push_branch_parse(const char *name, uint64_t *ret_target, pf_id *ret_operation);

typedef struct st_send_request {
    const char *branch;
    /* The receiver's head. If it is nil, or has expired, a whole commit is sent first. */
    pf_id since;
    int64_t since_us;
    pf_id graph;      /* from which the receiver has that commit */
    pf_id push;       /* of a writable clone: st_push_operation of its pending push, or else of a nil commit */
    uint64_t depth;   /* without `since`: so many of the newest commits; 0: all that are retained */
    bool only_counts; /* the response is just the head */
    bool sends_files; /* the receiver may read every stored byte */
} st_send_request;

/* Sends a bounded number of commits, so the receiver asks again until it has the head. NOT_FOUND if the branch does not have
 * `since`. READ_SET_CHANGED if gc has expired a commit meanwhile. */
sluice_status st_send_commits(st_graph *graph, const st_send_request *request, pf_output *out, sluice_error *err);
/* A frame for each of these paths of table files, in order. READ_SET_CHANGED if one is gone. */
sluice_status st_send_files(st_graph *graph, const char *const *paths, size_t count, pf_output *out, sluice_error *err);

typedef struct st_push_request {
    st_snapshot *from, *to;    /* a commit of the origin, and one that has it in its history */
    const char *mark;          /* of the commits between them, as of a merge; may be empty */
    const pf_buffer *replaced; /* the text of that merge's list; NULL: unknown */
    bool may_restore; /* the origin's files may hold a property that `to` adds, so such a table is sent in full */
    bool may_replace; /* one of those commits may have replaced a table, so the push has the kind "sync" */
} st_push_request;
sluice_status st_send_push(st_graph *graph, const st_push_request *request, pf_output *out, sluice_error *err);
/* Do all files with the rows of this table stay right under the newer schema, provided that they have no column of an added
 * property? If not, a transfer replaces the table. */
bool st_transfer_keeps_files(const st_schema *before, const st_schema *after, const st_type_def *newer);

#endif
