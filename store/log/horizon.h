/*
 * Drops old segments from a log entirely, so that not even their lineage remains.
 *
 * The horizon is the generation from which on a log knows every record. Before it, the log knows only the segments that
 * were spared. The active segment's opening record holds both, so a drop is one segment switch, and a cut or a copy has
 * the horizon of its own time. The log of control/ spares nothing, and simply restarts with a later first generation.
 *
 * Invariants:
 *   1. The horizon never moves back, and a dropped segment never returns.
 *   2. A branch's horizon is not after its tail.
 *
 * Crash rule: a drop deletes nothing. gc deletes the files afterwards, in any order, once the switch is durable.
 */
#ifndef STORE_LOG_HORIZON_H
#define STORE_LOG_HORIZON_H

#include "store/log/log.h"

/* Equals st_log_first until a branch's log has dropped a segment. */
uint64_t st_log_horizon(const st_log *log);
/* The newest generation up to `number` that was not dropped. Below st_log_first if this log has none. */
uint64_t st_log_known_until(const st_log *log, uint64_t number);
/* The number of segments that a branch's log has dropped, as of the known tail. */
uint64_t st_log_dropped_count(const st_log *log);
/* The generation that the active segment continues. */
uint64_t st_log_base(const st_log *log);
/* Does the watermark prove that the switch to the active segment is durable? */
bool st_log_switch_is_durable(const st_log *log);
/* The opening record with which the log was created or last restarted. */
sluice_status st_log_read_first_opening(st_log *log, st_record *ret_record, sluice_error *err);
/* Removes from `segments` the numbers of all segments but those that this log has dropped. */
sluice_status st_log_select_dropped(st_log *log, uint64_t *segments, size_t *count, sluice_error *err);

/* ---- under the publish lock of a settled log ---- */

/* Appends the first `length` bytes of the digest of each generation of control/, oldest first. */
sluice_status st_log_list_digests(st_log *log, size_t length, pf_buffer *digests, sluice_error *err);
/* Moves a branch's horizon to the start of segment `horizon`. `spared` lists, ascending, the earlier segments that stay.
 * The log must have ST_FORMAT. */
sluice_status st_log_drop(st_log *log, uint64_t horizon, const uint64_t *spared, size_t spared_count,
                          const st_opening_source *opening, sluice_error *err);
/* Drops every record of control/. Only the state in the new opening record remains. Every release reads the result. */
sluice_status st_log_restart(st_log *log, const st_opening_source *opening, sluice_error *err);

#endif
