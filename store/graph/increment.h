/* From one cut to the next, for a copy that follows a graph (store/graph/cut.h). */
#ifndef STORE_GRAPH_INCREMENT_H
#define STORE_GRAPH_INCREMENT_H

#include "store/graph/cut.h"

bool st_cut_equal(const st_cut *a, const st_cut *b);
/* Moves a handle of st_graph_at to a later cut. It does not read the earlier one, which may be freed. */
void st_graph_advance(st_graph *at, const st_cut *cut);
/* st_cut_copy_log that trusts what the copy has up to `have`. */
sluice_status st_cut_copy_new(st_graph *from, const st_log_cut *have, pf_volume *to, st_copied *copied,
                              sluice_error *err);
/* ALREADY_EXISTS unless each log has its last record, acknowledged or not, where the cut says. */
sluice_status st_cut_check_tails(pf_volume *volume, const st_cut *cut, sluice_error *err);
/* For a reader of a copy that backups write: forgets the logs. *ret_fixed: it now reads as of backup.before. */
sluice_status st_graph_reload(st_graph *graph, bool *ret_fixed, sluice_error *err);

#endif
