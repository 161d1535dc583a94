/*
 * A pass reads the rows of an import's tables in order. With workers, it is a task (tasks.h) for each *piece*: a chunk of a
 * large table, or all that is wanted of any other. JSON documents and graph files are always read by the caller.
 *
 * Setting table->stop ends the pass over that table. With workers, later pieces may have been read by then. Their effects are
 * dropped.
 */
#ifndef OPS_INPUT_PASSES_PASS_H
#define OPS_INPUT_PASSES_PASS_H

#include "ops/input/passes/collect.h"

typedef struct imp_piece {
    imp_scan scan; /* lacks its callback and options */
    bool is_first, is_last;
} imp_piece;

typedef struct imp_pass {
    void *context;
    uint64_t (*count_wanted)(void *context, const imp_table *table); /* its first rows, 0, or IMP_ALL_ROWS */
    sluice_status (*read)(void *context, imp_piece *piece, sluice_error *err);
    /* As for imp_tasks, and may be NULL. A worker may add columns to a table only if this is set, and must save them. */
    sluice_status (*take)(void *context, const imp_piece *piece, co_result *saved, imp_verdict *ret_verdict,
                          sluice_error *err);
    imp_combiner combiner;
    bool is_serial;        /* each row depends on those before it, so the caller reads them all */
    const bool *is_halted; /* once the caller has set it, no further piece is read; may be NULL */
    imp_table *tables;     /* NULL: the job's */
    uint32_t table_count;
    /* Instead of `read`, for a pass that only needs each well-formed row. */
    sluice_status (*each)(void *context, imp_table *table, sluice_error *err);
} imp_pass;

/* Afterwards `row` and `truncated` of each table are as after one scan. */
sluice_status imp_pass_run(imp_job *job, const imp_pass *pass, sluice_error *err);
/* Would a pass over all rows of the tables divide this one? */
sluice_status imp_is_divided(imp_job *job, const imp_table *table, bool *ret_is_divided, sluice_error *err);
/* Unpacks the tables that need it (imp_table_unpack). */
sluice_status imp_unpack_tables(imp_job *job, sluice_error *err);

#endif
