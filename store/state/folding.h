/*
 * Folds (state.h) for the write protocol: when one is due, one that includes the write's own substitution, and the form in which
 * one process hands a staged fold to another.
 */
#ifndef STORE_STATE_FOLDING_H
#define STORE_STATE_FOLDING_H

#include "store/state/state.h"

/* As st_fold_stage, but the pages also have a substitution of the write with this commit id, so the state after that write
 * needs none of the replaced fragments. Edits that are published between the view and the write stay behind the pages:
 * adding rows and deleting them by id commute with a substitution, and any other edit voids the fold. WRITE_CONFLICT if
 * the substitution does not hold in the view. */
sluice_status st_fold_stage_with(st_graph *graph, const st_view *view, const st_edit *substitution, const pf_id *commit,
                                 const char *stem, st_fold *ret_fold, sluice_error *err);

typedef enum st_fold_need { ST_FOLD_NOT_DUE, ST_FOLD_CAN_WAIT, ST_FOLD_NOW } st_fold_need;
/* The most urgent need among the tables that st_delta_add_folds would fold. With ST_FOLD_CAN_WAIT, *ret_table and
 * *ret_merge describe one of them. `is_stream`: more commits will follow at once, however few this handle has published. */
st_fold_need st_delta_fold_need(st_graph *graph, const st_view *view, const st_delta *delta, bool is_stream,
                                st_may_merge_fn *may_merge, void *context, uint64_t *ret_table, bool *ret_merge);

/* Appends a fold of st_fold_stage. The form is never stored, but it is part of an offer, so a change of it needs a new
 * version of those (coord/queue/queue.c). */
sluice_status st_fold_encode(const st_fold *fold, pf_buffer *buffer, sluice_error *err);
/* CORRUPT for any other bytes. The caller frees the fold, also after a failure. */
sluice_status st_fold_decode(const void *bytes, size_t length, st_fold *ret_fold, sluice_error *err);

#endif
