/*
 * A *wide* load spreads few rows over many tables of a large schema. Files for each table would cost far more than its rows, so
 * it stages none: its bound rows become typed records (load_wide_records.c), which are planned like those of a statement
 * (load_wide.c). The layout (load_bound.h) shows whether a load is wide. Only the leader has the records.
 *
 * Invariant: it commits what staging would, or nothing.
 *
 * Crash rule: that of a mutation (adapters/mutate/adapter.c).
 */
#ifndef ADAPTERS_LOAD_LOAD_WIDE_H
#define ADAPTERS_LOAD_LOAD_WIDE_H

#include "adapters/load/sync/load_sync.h"
#include "adapters/mutate/mutate_typed.h"

typedef struct load_wide_type {
    const char *name;
    uint64_t table;
    uint32_t input;      /* its first one */
    size_t first, end;   /* its records */
    bool has_empty_file; /* among its inputs */
} load_wide_type;

typedef struct load_wide {
    bool fits; /* false: the rows must be staged */
    PF_ARRAY(mut_typed) records;
    PF_ARRAY(load_wide_type) types;
    PF_ARRAY(load_outcome) outcomes; /* per input of the spec */
    pf_buffer rejects;               /* JSON Lines */
    uint64_t rejected, input_bytes;
    st_schema *schema; /* if the load grows it */
    uint64_t memory;   /* for the records, and as much for their comparison */
    pf_arena arena;
} load_wide;

/* Under a layout: sets job->wide, unless the rows must be staged. */
sluice_status load_wide_open(load_job *job, st_snapshot *base, sluice_error *err);
void load_wide_drop(load_job *job);
/* *ret_planned is false if a record breaks a rule or memory is short. The plan must then begin again, with staged rows. */
sluice_status load_wide_plan(load_job *job, co_write *write, bool *ret_planned, sluice_error *err);

/* load_wide_records.c */
sluice_status load_wide_read(const load_spec *spec, const st_schema *schema, load_wide *wide, sluice_error *err);
/* Gives the record the row's identity and, unless it deletes, a cell for each other property. The cells of the `absent`
 * columns (NULL: none) follow the first set_count. */
sluice_status load_wide_copy_row(pf_arena *arena, const st_type_def *type, const st_column *columns, uint64_t row,
                                 const uint8_t *absent, mut_typed *record, sluice_error *err);

/* load_wide_diff.c */
typedef struct load_wide_diff {
    PF_ARRAY(mut_typed) records, deletes; /* in the end, the first has all */
    uint64_t *rows;                       /* of a dry run, per input, at the first of each type */
    wk_keep_list listed;                  /* of a sync */
    st_notes notes;                       /* of its base */
    load_emptied_lines emptied;
    bool detaches;
    pf_arena arena;
} load_wide_diff;
/* The diff is zeroed before, and freed in any case. */
sluice_status load_wide_compare(load_job *job, co_write *write, load_wide_diff *diff, sluice_error *err);
void load_wide_diff_free(load_wide_diff *diff);

#endif
