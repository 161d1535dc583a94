/*
 * Large mutations. A record depends only on earlier records of the same key and, for an edge, on earlier detachments of
 * its nodes. So records are dealt into batches by key, and each batch is a task with a model of its own:
 *
 *   mutate_deal.c     hashes the keys, sorts them, joins them with the runs of the base, and forms the batches
 *   mutate_batches.c  applies and stages the batches of nodes, then those of edges, and assembles the commit
 *   mutate_sets.c     puts their reads and change sets together
 *   mutate_joins.c    finds the edges of deleted nodes, and checks the staged rows with the load's probes
 *
 * A spool (mutate_spool.h) is a net effect, so it needs no dealing by key. Only its inserts form such batches:
 *
 *   mutate_updates.c  writes its updates as an upsert does
 *   mutate_places.c   declares those and its deletions
 *
 * The batches depend on the text alone, so the result is the same for any number of workers and any memory limit.
 * Progress counts records: half of each when it is dealt, and half when it is applied.
 */
#ifndef ADAPTERS_MUTATE_MUTATE_BULK_H
#define ADAPTERS_MUTATE_MUTATE_BULK_H

#include "adapters/mutate/mutate_job.h"
#include "coord/pool/fork.h"
#include "worker/load/changed_cells.h"
#include "worker/load/gone.h"

#define MUT_SMALL_RECORDS   16384u /* the most that one model plans, except for a wide commit */
#define MUT_LEAST_ROW_BYTES 32u    /* in a log record, about */
#define MUT_BATCH_RECORDS   65536u
#define MUT_WORKER_RECORDS  32768u /* that are worth a worker */

typedef struct mut_batch {
    uint32_t type;
    uint32_t first; /* record; the others follow by mut_line.next. Of a spool: the first of its consecutive pieces */
    uint32_t records;
} mut_batch;

enum { /* places in the base */
       MUT_UPDATED,
       MUT_DELETED,
       MUT_DETACHED, /* nodes that were detached, deleted or not */
       MUT_RETURNED, /* rows that were deleted and inserted again */
       MUT_SETS
};

typedef struct mut_thin_source {
    uint32_t fragment;     /* of the base */
    st_row_set *unchanged; /* positions, including the dead ones */
} mut_thin_source;

typedef struct mut_table { /* what the batches of a type have done */
    st_edit edit;          /* its adds */
    st_row_set *updating;  /* the indexes of the adds that hold changed rows, not new ones */
    st_row_set *places[MUT_SETS];
    st_row_set *deleted_ids; /* once the edges of detached nodes are found */
    pf_buffer deletions;     /* of nodes: st_run_entry with the place and the record */
    /* Of the updates of a spool: */
    wk_gone gone;
    wk_changed_cells cells;
    st_edit thin;                      /* the adds that borrow columns; they join `edit` last */
    PF_ARRAY(mut_thin_source) sources; /* for each of those */
    st_row_set *replaced; /* places of the rows that its inserts have changed, which no thin fragment may carry */
} mut_table;

typedef struct mut_bulk {
    mut_job *job; /* the plan's: its model has no objects, and it gets the counts and the least fault */
    const co_caller *pool;
    pf_buffer batches;            /* mut_batch */
    mut_table *tables;            /* per type */
    mut_detachments *detachments; /* likewise */
    wk_fault invalid;             /* the least fault of a value in the net effect */
} mut_bulk;

/* The bytes of rows that a wide commit (mutate_stage.c) of so many tables may keep in the log; 0 if it cannot be one. */
uint64_t mut_wide_bytes(const mut_job *job, uint32_t tables);
uint64_t mut_wide_bytes_max(uint32_t tables); /* in any write */
/* For a job whose model is empty and has no fault, and stays so. */
sluice_status mut_check_large(mut_job *job, bool *ret_large, sluice_error *err);
/* Fills the write's edits, change sets and reads, or notes a fault. */
sluice_status mut_plan_in_batches(mut_job *job, const co_caller *pool, sluice_error *err);

/* Sets bulk->batches and the lines' `next` and `place`, for the records before the first whose identity is a fault. */
sluice_status mut_deal(mut_bulk *bulk, sluice_error *err);
/* Adds the edges of detached nodes to the deleted rows, declares them, and sets every deleted_ids. */
sluice_status mut_cascade(mut_bulk *bulk, sluice_error *err);
sluice_status mut_probe(mut_bulk *bulk, sluice_error *err);

/* For a spool. The first takes the place of mut_deal, and the third of mut_cascade. */
sluice_status mut_deal_pieces(mut_bulk *bulk, sluice_error *err);
sluice_status mut_write_updates(mut_bulk *bulk, sluice_error *err);
sluice_status mut_declare_places(mut_bulk *bulk, sluice_error *err);
/* Adds the thin fragments to the table's edit, and the rows that they carry to `deleted_ids`. */
sluice_status mut_add_thin(mut_job *job, mut_table *table, st_row_set *deleted_ids, sluice_error *err);
/* Finds inserts whose key is taken. */
sluice_status mut_probe_keys(mut_bulk *bulk, sluice_error *err);

uint64_t mut_listed_max(void); /* hashes of a set, beyond which runs hold it */
/* The last items of a batch's result. */
sluice_status mut_put_sets(co_task *task, sluice_error *err);
sluice_status mut_take_sets(mut_job *job, co_result *result, sluice_error *err);
sluice_status mut_finish_sets(const mut_bulk *bulk, sluice_error *err); /* after the last batch */

/* A job with an empty model on the task's base. Call mut_model_free even if it fails. */
sluice_status mut_begin_task(const mut_bulk *bulk, const co_task *task, mut_job *ret_job, sluice_error *err);
/* Takes a wk_fault from a result. */
void mut_take_fault(co_result *result, wk_fault *least);

#endif
