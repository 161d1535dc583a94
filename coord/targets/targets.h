/*
 * The targets of a write (co_target in coord/stages/run.h). An object store wraps either of the other two.
 */
#ifndef COORD_TARGETS_TARGETS_H
#define COORD_TARGETS_TARGETS_H

#include "coord/stages/reserve.h"

extern const co_target co_existing_branch;            /* branch.c */
extern const co_target co_new_branch;                 /* new_branch.c */
co_target co_in_object_store(const co_target *inner); /* object_store.c */

/* admission.c, for the single and queued modes. The run stays without admission if its thread keeps that already. */
co_stage_fn co_admit_alone;
/* Moves the admission of a run to its caller's thread, with the run's lock file. */
sluice_status co_admission_detach(co_run *run, lk_lockfile **ret_admission, sluice_error *err);

extern const co_reservations co_reservations_in_locks; /* reserve_locks.c */
extern const co_reservations co_reservations_in_root;  /* reserve_root.c */
/* In a transaction: removes the reservation of `run`, a co_run, and all that have expired. */
sluice_status co_reservations_sweep(void *run, sluice_error *err);

/* targets.c */
co_target co_target_for(st_graph *graph, const co_request *request);

#endif
