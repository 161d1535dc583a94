/*
 * Changes as an Arrow IPC stream: one row per event, of whatever type, with keys and values as JSON.
 */
#ifndef OPS_OUTPUT_CHANGES_ARROW_H
#define OPS_OUTPUT_CHANGES_ARROW_H

#include "store/feed/feed.h"

typedef struct op_changes_arrow op_changes_arrow;

/* Appends the schema to `out`, where everything else goes, too. */
sluice_status op_changes_arrow_begin(pf_buffer *out, op_changes_arrow **ret_arrow, sluice_error *err);
/* *ret_full: it is time for a batch. */
sluice_status op_changes_arrow_add(op_changes_arrow *arrow, const st_feed_event *event, bool *ret_full,
                                   sluice_error *err);
/* What was added since as a batch; nothing when that is nothing. */
sluice_status op_changes_arrow_batch(op_changes_arrow *arrow, sluice_error *err);
sluice_status op_changes_arrow_empty_batch(op_changes_arrow *arrow, sluice_error *err); /* after those rows */
sluice_status op_changes_arrow_end(op_changes_arrow *arrow, sluice_error *err);
void op_changes_arrow_free(op_changes_arrow *arrow); /* NULL allowed */

#endif
