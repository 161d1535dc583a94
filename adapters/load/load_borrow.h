/*
 * Updates by column in an upsert or a sync (worker/load/borrow.h). If a type may borrow, two phases precede the completion
 * of rows:
 *
 *   | phase  | task          | result                                                                   |
 *   | match  | a chunk       | the stored row of each record, grouped by fragment (worker/load/matches.h) |
 *   | borrow | a few sources | for each, the rows that change, and a thin fragment if that pays         |
 *
 * In between, the leader chooses the *sources*: the stored fragments with enough matches. Completion then reuses the matches,
 * and copies the rows that no thin fragment has updated.
 *
 * Among the plan's added rows, a thin fragment is an item whose unchanged positions are dead. So probes, counts and a redo see
 * the same rows as after copying. Only the edit also carries the others (adapters/common/carry.h).
 */
#ifndef ADAPTERS_LOAD_LOAD_BORROW_H
#define ADAPTERS_LOAD_LOAD_BORROW_H

#include "adapters/load/load_job.h"
#include "worker/load/complete.h"

typedef struct load_source {
    uint32_t type;     /* in the payload's schema */
    uint32_t fragment; /* in the base's list; a redo keeps it up to date */
    uint32_t task;
} load_source;

extern const co_task_phase load_match_phase, load_borrow_phase;

/* The leader: runs both phases, if any type may borrow. */
sluice_status load_borrow_run(load_job *job, sluice_error *err);

/* Any process, afterwards: */
/* Has this chunk been matched? If so, *ret_all_new says whether all its rows are to be added. */
sluice_status load_borrow_has_matched(load_job *job, uint32_t item, bool *ret_matched, bool *ret_all_new,
                                      sluice_error *err);
/* Sets the places of a slice of such a chunk. Rows that need no copy are passed over. */
sluice_status load_borrow_places(load_job *job, uint32_t item, const wk_complete *slice, sluice_error *err);
/* Appends the thin fragments to the completed rows. */
sluice_status load_borrow_add_items(load_job *job, wk_catalogue *rows, sluice_error *err);
sluice_status load_borrow_sum_gone(load_job *job, wk_gone *sum, sluice_error *err);
void load_borrow_drop(load_job *job);

/* The source of a thin item of the added rows. */
load_source *load_borrow_source(const load_job *job, uint32_t item);

#endif
