/*
 * A *trail* lists the changes of a type or label, one row for each call: those between two snapshots, or those of each
 * commit before a snapshot, newest first. The operation history and the SQL functions diff and changes read it.
 *
 * The snapshot at which it starts is its *anchor*. The trail follows first parents, so a merge is one commit. A *step* compares
 * a commit with its parent. Commits that the log proves irrelevant take none.
 *
 * Invariants:
 *   1. A change is attributed to a commit only after the state of its parent was read.
 *   2. A trail that cannot reach the first commit says so: it ends with OP_TRAIL_EXPIRED or, if it has `since`, fails.
 *   3. It reads only the anchor's ancestors. The caller checks the right to those (st_place_check_history).
 *
 * It holds 24 bytes for each changed row of one step, besides what the diff needs. It belongs to the graph's thread.
 */
#ifndef OPS_HISTORY_TRAIL_H
#define OPS_HISTORY_TRAIL_H

#include "ops/history/delta.h"

typedef struct op_trail op_trail;

typedef struct op_trail_request { /* the trail borrows all of it */
    st_graph *graph;
    st_snapshot *anchor;
    const char *name; /* of a type or label, at the anchor if that knows it */
    /* Optional: the key or unique value of a node, or those of the two endpoints of edges. The trail then follows these rows
     * through changes of their names and keys, and also finds deleted rows that had the name. */
    const char *keys[2];
    st_snapshot *since; /* optional: an ancestor, whose own commit is not listed */
    bool is_diff;       /* one step from `since`, which may then be any snapshot */
    bool lists_present; /* with keys: it begins with OP_TRAIL_PRESENT for each row at the anchor */
    st_watch watch;
} op_trail_request;

typedef enum op_trail_kind {
    OP_TRAIL_INSERT = ST_INSERTED,
    OP_TRAIL_UPDATE = ST_UPDATED,
    OP_TRAIL_DELETE = ST_DELETED,
    OP_TRAIL_SCHEMA,  /* only with keys: the row shows other names or values, though a diff would not list it */
    OP_TRAIL_PRESENT, /* its values are on the side OP_BEFORE, and there is no commit */
    OP_TRAIL_EXPIRED  /* the changes of this commit and of all earlier ones are unknown; there is no row */
} op_trail_kind;

typedef struct op_trail_commit {
    pf_id id;
    uint64_t generation;
    uint32_t index;
    int64_t time_us;
    char kind[sizeof((st_commit){0}).kind], actor[ST_ACTOR_MAX], message[ST_MESSAGE_MAX + 1];
} op_trail_commit;
void op_trail_copy_commit(const st_generation *generation, uint32_t index, op_trail_commit *copy);

typedef struct op_trail_event {
    op_trail_kind kind;
    op_trail_commit commit; /* unset in a diff */
    op_delta row;
    size_t row_number; /* with keys: the same for all events of a row, back to its insert */
} op_trail_event;

/* *ret_trail starts as NULL. The caller closes it, also on failure. USAGE for a malformed key, and NOT_FOUND if `since` is no
 * ancestor. */
sluice_status op_trail_open(const op_trail_request *request, op_trail **ret_trail, sluice_error *err);
/* *ret_event is NULL at the end, and valid until the next call. USAGE at the end if no state knew the name. After a failure,
 * the trail can only be closed. */
sluice_status op_trail_next(op_trail *trail, const op_trail_event **ret_event, sluice_error *err);
void op_trail_close(op_trail *trail);               /* NULL allowed */
const char *op_trail_kind_name(op_trail_kind kind); /* such as "insert"; static storage */

#endif
