/*
 * `changes --follow` at a URL, across broken connections and restarts of the host.
 */
#ifndef OPS_REMOTE_FOLLOW_H
#define OPS_REMOTE_FOLLOW_H

#include "ops/op.h"
#include "store/read/cursor.h"

typedef struct op_follower {
    char cursor[ST_CURSOR_TEXT]; /* after the last line that was written; "": unknown */
    int64_t heard_ns;            /* when the host last sent anything */
    bool lost;                   /* the last request ended without the host's own error */
} op_follower;

/* One request, whose output is written in whole lines. Sets the follower's members. */
typedef sluice_status op_follow_fn(op_call *call, op_follower *follower, sluice_error *err);

bool op_can_resume(const op_call *call);
/* Makes requests until one fails for good. No change is written twice, and none is left out. */
sluice_status op_follow(op_call *call, op_follow_fn *request, sluice_error *err);
/* Writes a line of the feed, which lacks its newline, and notes its cursor. */
sluice_status op_follow_line(op_call *call, op_follower *follower, const pf_buffer *line, sluice_error *err);
bool op_follow_is_silent(const op_follower *follower); /* for so long that the connection must be dead */

#endif
