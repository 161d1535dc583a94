/*
 * Warnings and hints for writes that ignore a link which an import has recorded (record.h).
 */
#ifndef OPS_INPUT_IMPORT_STALE_LINKS_H
#define OPS_INPUT_IMPORT_STALE_LINKS_H

#include "ops/op.h"

struct co_load_result;
struct imp_job;

/* Appends a zero-terminated warning for each link whose column or edges the commit of call->receipt has changed without the other.
 * `load` is the result of a load, or NULL. A failure becomes a warning too, since the commit stands. `graph` may be NULL. */
void imp_find_stale_links(const op_call *call, st_graph *graph, const struct co_load_result *load, pf_buffer *warnings);
void imp_warn_of_stale_links(op_call *call, st_graph *graph,
                             const struct co_load_result *load); /* the same, as notes */
/* The same after a merge or an undo, which may break a link although it changes both its column and its edges. */
void imp_warn_of_merged_links(op_call *call, bool is_fast_forward);

/* The warning after `previous`, or with NULL the first one; NULL after the last. */
const char *imp_next_warning(const pf_buffer *warnings, const char *previous);

/* Has the load failed because of --max-deleted? */
bool imp_exceeds_max_deleted(const struct imp_job *job, sluice_status status, const sluice_error *err);
/* After a load of job->options has failed: if the edges of a link may be the cause, the hint names --as-before. */
void imp_hint_at_links(struct imp_job *job, sluice_status status, sluice_error *err);

#endif
