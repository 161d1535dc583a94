/*
 * Attempts: the directory and the id under which a job stages its files.
 */
#ifndef COORD_FILES_ATTEMPT_H
#define COORD_FILES_ATTEMPT_H

#include "store/graph/graph.h"

typedef struct co_attempt { /* attempts/<id>/: one per job; its lock is shared by everyone who stages under it */
    pf_id id;
    char folder[64]; /* "attempts/<id>" */
    pf_file *lock;
    /* Set by co_write_run, and `litter` also by the job (a task that was tried twice): what co_attempt_finish may skip.
     */
    bool litter;    /* something staged may be named by nothing */
    bool uncertain; /* the write's outcome is unknown, or its intent was left to recovery: nothing may be removed */
    uint64_t incarnation; /* of the branch written to; 0: never came that far */
    uint64_t since;       /* generation of the first base: nothing of this attempt is named at or before it */
} co_attempt;
/* Makes the folder and its lock file, takes the lock shared; synced. */
sluice_status co_attempt_make(st_graph *graph, co_attempt *ret_attempt, sluice_error *err);
/* Another process of the job joins: opens the lock on a descriptor of its own and takes it shared. NOT_FOUND once the
 * attempt is over. */
sluice_status co_attempt_join(st_graph *graph, const pf_id *id, co_attempt *ret_attempt, sluice_error *err);
/* Takes the lock alone. ret_attempt->lock is NULL if another process has it, or the attempt is over. */
sluice_status co_attempt_take(st_graph *graph, const pf_id *id, co_attempt *ret_attempt, sluice_error *err);
void co_attempt_leave(co_attempt *attempt); /* closes; safe on a zeroed one */
/* The job's owner, after a known outcome: leaves, and removes the folder, and (when there may be litter) every object
 * that the attempt staged and that no generation names. Best effort: what it cannot remove is co_gc's. Does nothing,
 * successfully, while an intent still names the attempt or somebody else still holds its lock. */
sluice_status co_attempt_finish(st_graph *graph, co_attempt *attempt, sluice_error *err);
/* Of one that has no folder and never had one, after a known outcome: removes what it staged and no generation names.
 */
sluice_status co_attempt_forget(st_graph *graph, const co_attempt *attempt, sluice_error *err);
/* Finishes any attempt whose lock can be taken alone, judged by everything that the graph's generations name. */
sluice_status co_attempt_sweep(st_graph *graph, const pf_id *id, uint64_t *ret_files, uint64_t *ret_bytes,
                               sluice_error *err);

/* On an object store, a mark in the attempt's directory records that its lease was taken, so that none of the job's processes
 * takes it again. Nothing is uploaded before the mark exists. */
sluice_status co_attempt_is_leased(st_graph *graph, const co_attempt *attempt, bool *ret_leased, sluice_error *err);
sluice_status co_attempt_note_lease(st_graph *graph, const co_attempt *attempt, sluice_error *err);

#endif
