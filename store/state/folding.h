/*
 * A fold (state.h) that is staged in bounded slices, so that its writer can commit between them.
 *
 * Effort is counted in edits: applying one, or opening its fragment, takes about a microsecond. A slice ends at the
 * first opportunity beyond its effort. Nothing protects what a folding reads, so once its view is closed, optimize and
 * gc can make a slice fail with NOT_FOUND or CORRUPT.
 */
#ifndef STORE_STATE_FOLDING_H
#define STORE_STATE_FOLDING_H

#include "store/state/state.h"

typedef struct st_folding st_folding; /* used by the graph's thread, and freed before the graph is closed */

/* As st_fold_stage, but it reads and writes nothing yet. The view and the stem need not outlast the call. */
sluice_status st_folding_new(st_graph *graph, const st_view *view, uint64_t table, bool merge, const char *stem,
                             st_folding **ret_folding, sluice_error *err);
void st_folding_free(st_folding *folding); /* NULL allowed; its files stay */
/* Makes one slice; effort >= 1. After an error the folding can only be freed. */
sluice_status st_folding_advance(st_folding *folding, uint64_t effort, sluice_error *err);
bool st_folding_is_done(const st_folding *folding);
/* False once the view has another fold of the table, or another schema. */
bool st_folding_applies(const st_folding *folding, const st_view *view);
/* Moves the fold to the caller. Requires that it is done. */
st_fold st_folding_take(st_folding *folding);

/* As st_fold_stage, but the pages also have a substitution of the write with this commit id, so the state after that write
 * needs none of the replaced fragments. Edits that are published between the view and the write stay behind the pages:
 * adding rows and deleting them by id commute with a substitution, and any other edit voids the fold. WRITE_CONFLICT if
 * the substitution does not hold in the view. */
sluice_status st_fold_stage_with(st_graph *graph, const st_view *view, const st_edit *substitution, const pf_id *commit,
                                 const char *stem, st_fold *ret_fold, sluice_error *err);

typedef enum st_fold_need { ST_FOLD_NOT_DUE, ST_FOLD_CAN_WAIT, ST_FOLD_NOW } st_fold_need;
/* The most urgent need among the tables that st_delta_add_folds would fold. With ST_FOLD_CAN_WAIT, *ret_table and
 * *ret_merge describe one of them. */
st_fold_need st_delta_fold_need(st_graph *graph, const st_view *view, const st_delta *delta, st_may_merge_fn *may_merge,
                                void *context, uint64_t *ret_table, bool *ret_merge);

#endif
