/*
 * The newest state of a branch, kept with the handle between two looks at it: a record that is whole never changes, so
 * who finds the log at the same generation, with the same digest, need not read and decode it again. What this handle
 * itself has published is known without reading at all. Internal to store/state, but for st_head_published (state.h).
 */
#ifndef STORE_STATE_HEAD_H
#define STORE_STATE_HEAD_H

#include "store/state/state.h"

/* The kept view of the log's end, shared; NULL: none. */
st_view *st_head_kept(st_graph *graph, st_log *log);
void st_head_keep(st_graph *graph, st_view *view); /* shares it */
/* Gives a view its schema: that of the state kept last, where it is the same. */
sluice_status st_head_find_schema(st_graph *graph, st_view *view, sluice_error *err);
/* What st_generation_build has built, which is the head once it is published; takes it over. */
void st_head_built(st_graph *graph, st_view *view);

/* The state of the branch that was kept last, the newest or not; NULL: none. Good until another is kept. */
const st_view *st_head_last(st_graph *graph, uint64_t incarnation);
/* Gives the entries of `head` to the next generation, as copies that share their insides. The caller frees them, also on failure. */
sluice_status st_head_copy_entries(st_graph *graph, const st_view *head, st_table_entry **ret_entries,
                                   uint32_t *ret_count, sluice_error *err);

#endif
