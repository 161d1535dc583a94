/*
 * A *wide* load spreads few rows over many tables of a large schema. Files for each table would cost far more than its rows, so
 * it stages none: its rows become typed records (load_wide_rows.c), which are planned like those of a statement (load_wide.c).
 *
 * Invariants:
 *   1. It commits what staging would, or nothing. If the plan breaks a rule, the caller stages the rows, which finds their lines.
 *   2. The records are complete before the job starts. They fit one schema, which the load's basis holds it to.
 *
 * Crash rule: that of a mutation (adapters/mutate/adapter.c).
 */
#ifndef ADAPTERS_LOAD_LOAD_WIDE_H
#define ADAPTERS_LOAD_LOAD_WIDE_H

#include "adapters/load/load_mode.h"
#include "adapters/mutate/mutate_typed.h"

typedef struct load_wide {
    bool fits; /* false: the rows must be staged */
    PF_ARRAY(mut_typed) records;
    PF_ARRAY(struct co_load_rows) types; /* with rows only in a dry run */
    PF_ARRAY(load_outcome) outcomes;     /* per input of the spec */
    pf_buffer rejects;                   /* JSON Lines */
    uint64_t rejected, text_bytes;
    pf_arena arena;
} load_wide;

/* After load_spec_init. The spec gets one input for each source file, and opens none. It can be run if wide->fits. */
sluice_status load_wide_open(load_spec *spec, load_wide *wide, sluice_error *err);
void load_wide_free(load_wide *wide);
sluice_status load_wide_plan(load_job *job, co_write *write, sluice_error *err);

/* load_wide_rows.c. The rows do not fit if they need more than `memory` bytes. */
sluice_status load_wide_parse(load_spec *spec, uint64_t memory, load_wide *wide, sluice_error *err);

#endif
