/*
 * Large mutations. A record depends only on earlier records of the same key and, for an edge, on earlier detachments of
 * its nodes. So records are dealt into batches by key, and each batch is a task with a model of its own:
 *
 *   mutate_deal.c     hashes the keys, sorts them, joins them with the runs of the base, and forms the batches
 *   mutate_batches.c  applies and stages the batches of nodes, then those of edges, and assembles the commit
 *   mutate_sets.c     puts their reads and change sets together
 *   mutate_joins.c    finds the edges of deleted nodes, and checks the staged rows with the load's probes
 *
 * The batches depend on the text alone, so the result is the same for any number of workers and any memory limit.
 * Progress counts records: half of each when it is dealt, and half when it is applied.
 */
#ifndef ADAPTERS_MUTATE_MUTATE_BULK_H
#define ADAPTERS_MUTATE_MUTATE_BULK_H

#include "adapters/mutate/mutate_job.h"
#include "coord/pool/fork.h"

#define MUT_WORKER_RECORDS 32768u /* that are worth a worker */

typedef struct mut_batch {
    uint32_t type;
    uint32_t first; /* record; the others follow by mut_line.next */
} mut_batch;

enum { /* places in the base */
       MUT_UPDATED,
       MUT_DELETED,
       MUT_DETACHED, /* nodes that were detached, deleted or not */
       MUT_RETURNED, /* rows that were deleted and inserted again */
       MUT_SETS
};

typedef struct mut_table { /* what the batches of a type have done */
    st_edit edit;          /* its adds */
    st_row_set *updating;  /* the indexes of the adds that hold changed rows, not new ones */
    st_row_set *places[MUT_SETS];
    st_row_set *deleted_ids; /* once the edges of detached nodes are found */
    pf_buffer deletions;     /* of nodes: st_run_entry with the place and the record */
} mut_table;

typedef struct mut_bulk {
    mut_job *job; /* the plan's: its model has no objects, and it gets the counts and the least fault */
    const co_caller *pool;
    pf_buffer batches;            /* mut_batch */
    mut_table *tables;            /* per type */
    mut_detachments *detachments; /* likewise */
} mut_bulk;

/* The bytes of rows that a wide commit (mutate_stage.c) of so many tables may keep in the log; 0 if it cannot be one. */
uint64_t mut_wide_bytes(const mut_job *job, uint32_t tables);
/* For a job whose model is empty and has no fault, and stays so. */
sluice_status mut_check_large(mut_job *job, bool *ret_large, sluice_error *err);
/* Fills the write's edits, change sets and reads, or notes a fault. */
sluice_status mut_plan_in_batches(mut_job *job, const co_caller *pool, sluice_error *err);

/* Sets bulk->batches and the lines' `next` and `place`, for the records before the first whose identity is a fault. */
sluice_status mut_deal(mut_bulk *bulk, sluice_error *err);
/* Adds the edges of detached nodes to the deleted rows, declares them, and sets every deleted_ids. */
sluice_status mut_cascade(mut_bulk *bulk, sluice_error *err);
sluice_status mut_probe(mut_bulk *bulk, sluice_error *err);

/* The last items of a batch's result. */
sluice_status mut_put_sets(co_task *task, sluice_error *err);
sluice_status mut_take_sets(mut_job *job, co_result *result, sluice_error *err);
sluice_status mut_finish_sets(const mut_bulk *bulk, sluice_error *err); /* after the last batch */

/* A job with an empty model on the task's base. Call mut_model_free even if it fails. */
sluice_status mut_begin_task(const mut_bulk *bulk, const co_task *task, mut_job *ret_job, sluice_error *err);
/* Takes a wk_fault from a result. */
void mut_take_fault(co_result *result, wk_fault *least);

#endif
