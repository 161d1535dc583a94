/*
 * What the files that accept a push share (push.h).
 */
#ifndef ADAPTERS_PUSH_PUSH_JOB_H
#define ADAPTERS_PUSH_PUSH_JOB_H

#include "adapters/push/push.h"
#include "adapters/receive/receive_job.h"
#include "store/schema/evolve.h"

typedef struct push_job {
    const co_push *push;
    pf_id operation;
    uint64_t target; /* the incarnation of the branch that gets the merge */
    received_commit received;
    st_watch watch;
    bool needs_tables; /* CO_PUSH_NEEDS_TABLES */
} push_job;

typedef struct pushed_table {
    bool is_sent, replaces;
    st_row_set *deleted, *added; /* row ids; NULL: none */
} pushed_table;

typedef struct push_plan {
    push_job *job;
    co_write *write;
    st_schema *schema;      /* after the push; shared */
    st_evolution evolution; /* from the base's */
    pushed_table *tables;   /* for each of its types */
    uint32_t current;       /* the type whose frames are being read */
    uint64_t blocks;
} push_plan;

/* INPUT_SYNTAX, for what no clone sends. */
sluice_status push_fail_malformed(const char *fault, sluice_error *err);

/* push_schema.c: sets the plan's schema and evolution. */
sluice_status push_read_schema(push_plan *plan, sluice_error *err);
/* Refuses a table that is only edited although its files do not fit the new schema. Empties those of types that come back. */
sluice_status push_check_files(push_plan *plan, sluice_error *err);
/* Checks the rows of `after` that stay against what the schema newly demands. */
sluice_status push_check_tightened(const push_plan *plan, st_snapshot *after, sluice_error *err);

/* push_values.c: the callback `fragment` of a receive_inspector, whose context is the plan. */
sluice_status push_inspect_block(void *context, st_edit_add *add, const st_row_set *dead, sluice_error *err);

/* push_rows.c: checks the row ids and the constraints on the state that the plan's edits give, and sets its counts. */
sluice_status push_check_rows(push_plan *plan, sluice_error *err);

#endif
