/*
 * A commit that changes only the notes of a branch (store/state/notes.h).
 */
#ifndef ADAPTERS_NOTES_NOTES_H
#define ADAPTERS_NOTES_NOTES_H

#include "coord/write.h"

/* Puts the patch for this base into the delta. It runs again after a conflict. */
typedef sluice_status co_notes_fn(void *context, const st_view *base, st_delta *delta, sluice_error *err);

/* Without a patch, there is no commit. */
sluice_status co_notes_change(st_graph *graph, const co_request *request, wk_executor *executor, co_notes_fn *patch,
                              void *context, co_receipt *ret_receipt, sluice_error *err);

#endif
