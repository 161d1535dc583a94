/*
 * The earlier states that a backup keeps (docs/internals/format.md).
 *
 * The shape of a cut is its refs, its set of logs, and the checkpoints and boundaries in control/. A period is
 * a series of backups with one shape. Within it logs only grow and nothing expires, so its last cut leads to all of its
 * states, and the times of commits tell them apart. Only a backup that begins a period stores anything here.
 *
 * Invariant: gc keeps all that the last cut of each period retains (gc_past.c).
 */
#ifndef COORD_CONTROL_PAST_H
#define COORD_CONTROL_PAST_H

#include "store/graph/cut.h"

/* For a backup that has copied `cut`, taken just before `time_us`, and is about to commit it. `first`: there is no graph
 * yet. Without `keeps` it only continues the periods that gc has not removed yet. */
sluice_status co_past_note(pf_volume *copy, const st_cut *cut, int64_t time_us, bool first, bool keeps,
                           sluice_error *err);
/* Under the retention claim: removes the periods that ended `keep_seconds` ago; for 0, the current one too.
 * *ret_next_us: when the next one is due, or 0. `removed` follows each removal, with 0 bytes, and may be NULL. */
typedef sluice_status co_removed_fn(void *context, const char *path, uint64_t bytes, sluice_error *err);
sluice_status co_past_expire(pf_volume *copy, uint64_t keep_seconds, co_removed_fn *removed, void *context,
                             int64_t *ret_next_us, sluice_error *err);

/* The last cut of each period, newest first, with the copy as of that cut. No backup may be running. */
typedef sluice_status co_period_fn(void *context, const st_cut *cut, st_graph *view, sluice_error *err);
sluice_status co_past_each(pf_volume *copy, co_period_fn *each, void *context, sluice_error *err);
sluice_status co_past_count(pf_volume *copy, uint64_t *ret_periods, sluice_error *err); /* reads none of them */
sluice_status co_past_check(pf_volume *copy, sluice_error *err); /* CORRUPT if the file of a period is damaged */

/* The earliest time that is kept; 0: none. */
sluice_status co_past_since(pf_volume *copy, int64_t *ret_us, sluice_error *err);
/* Replaces the copy's newest cut, taken before this call, by that of a time. NOT_FOUND if it is not kept.
 * *complete_us is a time up to which the cut is known to lack no commit, or 0. It is replaced likewise, and is then
 * earlier than `at_us` if the copy may lack commits before that. */
sluice_status co_past_rewind(pf_volume *copy, int64_t at_us, st_cut *cut, int64_t *complete_us, sluice_error *err);

#endif
