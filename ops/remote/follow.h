/*
 * `changes --follow` through a host. It ends as a direct follower does. At a URL it outlasts broken connections and
 * restarts of the host.
 */
#ifndef OPS_REMOTE_FOLLOW_H
#define OPS_REMOTE_FOLLOW_H

#include "ops/output/outlet.h"
#include "store/arrow/column.h"
#include "store/feed/cursor.h"

typedef struct op_follower {
    void *connection; /* to the control socket, which is not made again; NULL: a URL */
    op_outlet outlet;
    char cursor[ST_CURSOR_TEXT]; /* after the last change that was written; "": unknown */
    int64_t heard_ns;            /* when the host last sent anything */
    bool lost;                   /* the last request ended without the host's own error */
    pf_buffer unwritten;         /* the incomplete line or Arrow message of the current request */
    st_column_spec *specs;       /* of the Arrow schema, once that is written */
    uint32_t spec_count;
} op_follower;

/* One request, whose output goes to op_follow_add. Sets `heard_ns` and `lost`. */
typedef sluice_status op_follow_fn(op_call *call, op_follower *follower, sluice_error *err);

bool op_can_resume(const op_call *call);
/* Makes requests until one fails for good or the feed is over. No change is written twice, and none is left out. */
sluice_status op_follow(op_call *call, op_follow_fn *request, void *connection, sluice_error *err);
/* Takes the next bytes of a request's output. Writes the lines or Arrow messages that they complete. */
sluice_status op_follow_add(op_call *call, op_follower *follower, const void *bytes, size_t length, sluice_error *err);
bool op_follow_is_over(op_follower *follower);         /* a signal came, or the reader has left */
bool op_follow_is_silent(const op_follower *follower); /* for so long that the connection must be dead */

#endif
