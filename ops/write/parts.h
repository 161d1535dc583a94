/*
 * Staging and committing a load in parts (adapters/load/load_parts.h). These operations are not in ops/table.h: only the
 * library offers them, because the load lives as long as a handle.
 */
#ifndef OPS_WRITE_PARTS_H
#define OPS_WRITE_PARTS_H

#include "ops/op.h"

extern const op_def op_load_stage_def, op_load_commit_def;

/* co_parts_begin and co_parts_end. */
sluice_status op_parts_begin(st_graph *graph, const char *branch, const pf_id *operation, uint64_t part_count,
                             co_attempt *ret_attempt, pf_buffer *ticket, sluice_error *err);
void op_parts_end(st_graph *graph, co_attempt *attempt, bool maybe_committed);

#endif
