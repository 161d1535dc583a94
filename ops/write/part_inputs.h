/*
 * The inputs of one part of a load, and whether the part is staged or unbound (adapters/load/parts/load_parts.h).
 */
#ifndef OPS_WRITE_PART_INPUTS_H
#define OPS_WRITE_PART_INPUTS_H

#include "adapters/load/parts/load_parts.h"
#include "ops/input/import/import.h"

typedef struct op_part {
    co_part_kind kind;
    pf_buffer branch;
    PF_ARRAY(pf_scratch *) copies; /* of pipes */
} op_part;

/* Lists the inputs of job->call. Those of an unbound part are checked as far as that needs no schema. `part` is zeroed
 * before, and closed after the job, also on failure. */
sluice_status op_part_open(imp_job *job, const char *ticket, op_part *part, sluice_error *err);
void op_part_close(op_part *part);

#endif
