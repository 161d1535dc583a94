/*
 * The steps of a load in parts (adapters/load/parts/load_parts.h). These operations are not in ops/table.h: only the
 * library offers them, because the load lives as long as a handle. Its program may delegate a commit (cli/delegate.h).
 * held_parts.c has the same steps for a driver without a handle.
 */
#ifndef OPS_WRITE_PARTS_H
#define OPS_WRITE_PARTS_H

#include "coord/pool/cluster.h"
#include "ops/op.h"

extern const op_def op_load_begin_def, op_load_stage_def, op_load_commit_def, op_load_task_def;
extern const op_def op_parts_expire_def; /* co_held_expire, for a host's own job */

typedef struct op_parts_begun { /* the context of a call of op_load_begin_def, which fills it */
    co_attempt attempt;
    pf_buffer ticket; /* the caller frees it, also on failure */
} op_parts_begun;

typedef struct op_parts_call { /* a call of op_load_commit_def is one of these */
    op_call call;
    bool is_unbound; /* set by a commit that an ordinary load made, which names no file of the parts */
} op_parts_call;

/* co_parts_end. */
void op_parts_end(st_graph *graph, co_attempt *attempt, bool maybe_committed);

#endif
