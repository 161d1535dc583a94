/*
 * The staging and the commit of a load in parts, as the library's handle (parts.c) and a held load (held_parts.c) share them.
 */
#ifndef OPS_WRITE_PART_STEPS_H
#define OPS_WRITE_PART_STEPS_H

#include "coord/pool/cluster.h"
#include "ops/write/inputs.h"

/* clang-format off */
/* The modes are in the order of co_load_mode. */
#define OP_PARTS_MODE_FIELDS \
    {"mode", 0, OP_CHOICE, "insert|upsert|overwrite|delete|sync", \
     "the mode of the load, the same in all of its steps", 0}, \
    {"on-error", 0, OP_CHOICE, "fail|skip", "a bad row fails the load (default), or is skipped and reported", 0}, \
    {"max-errors", 0, OP_NUMBER, "N", "fail if more than N rows are skipped", 0}
#define OP_PARTS_STAGE_FIELDS \
    {"part", 0, OP_NUMBER, "N", "the number of this part, from 0", 0}, \
    {"compress", 0, OP_FLAG, NULL, "pack all fragments, and use zstd where that is smaller", 0}, \
    OP_NO_COMPRESS_FIELD, \
    OP_PARTS_MODE_FIELDS, \
    OP_STRICT_FIELDS, \
    OP_POINTS_FIELD, \
    OP_INPUT_FIELDS
#define OP_PARTS_COMMIT_FIELDS \
    OP_WRITE_BRANCH_FIELD, \
    {"results", 0, OP_LIST, "RESULT", "the result of each part", 0}, \
    {"parts", 0, OP_NUMBER, "N", "the number of parts, if the load began without one", 0}, \
    OP_PARTS_MODE_FIELDS, \
    OP_SYNC_FIELDS, \
    OP_NAMING_FIELDS, \
    OP_STRICT_FIELDS, \
    {"detach", 0, OP_FLAG, NULL, "also delete the edges of the deleted nodes", 0}, \
    {"compress", 0, OP_FLAG, NULL, "compress the rows that an upsert completes (zstd)", 0}, \
    OP_NO_COMPRESS_FIELD, \
    {"index", 0, OP_FLAG, NULL, "build the adjacency of the edges in the same commit", 0}, \
    OP_NO_INDEX_FIELD, \
    OP_WORKERS_FIELD, \
    OP_MEMORY_FIELD, \
    {"if-head", 0, OP_ID, "COMMIT", "only if this is the head of the branch", 0}, \
    {"message", 0, OP_TEXT, "TEXT", "the commit message", 0}
/* clang-format on */

/* For a call with OP_PARTS_STAGE_FIELDS and an open graph. Appends the result. `is_repeated`: the ticket's operation id is
 * known to have a receipt, so the rows need not be stored. */
sluice_status op_parts_stage(op_call *call, const char *ticket, bool is_repeated, pf_buffer *result, sluice_error *err);

typedef struct op_staged_parts {
    const char *ticket;
    const char *const *results;
    uint64_t count;
} op_staged_parts;
/* For a call with OP_PARTS_COMMIT_FIELDS, whose result it delivers. *ret_is_unbound is set also on failure: an ordinary load
 * ran, which names no file of the parts. */
sluice_status op_parts_commit(op_call *call, const op_staged_parts *parts, bool *ret_is_unbound, sluice_error *err);

#endif
