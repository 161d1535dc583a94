/*
 * What holds a hosted graph's space, for the message of QUOTA. It reads no table and no history, because a client may
 * repeat a refused write many times a second. It names counts and sizes only, since a message may be logged.
 */
#ifndef OPS_ADMIN_SPACE_HOLDERS_H
#define OPS_ADMIN_SPACE_HOLDERS_H

#include "ops/op.h"

typedef struct op_space_holders {
    uint64_t job_bytes; /* of the refused job's files, whether it has removed them or left them to gc */
    uint64_t table_bytes, log_bytes, other_bytes;
    uint64_t checkpoint_bytes; /* of log_bytes: the closed segments that have the commit of a checkpoint */
    uint32_t checkpoints, other_branches, readers;
} op_space_holders;

/* `began_at` and `refused_at` are the graph's disk use when the job began, or UINT64_MAX, and when it was refused. */
sluice_status op_find_space_holders(const op_call *call, uint64_t began_at, uint64_t refused_at,
                                    op_space_holders *ret_found, sluice_error *err);
/* Appends them to the error's text, and as many as fit to its message. */
void op_name_space_holders(const op_space_holders *found, sluice_error *refusal);

#endif
