/*
 * Speculation for a writer that is alone on its branch.
 *
 * A handle that published the last generations itself expects the log to end there still. After stage A its small write
 * plans on the head that the handle has kept, without pinning it or reading the log, and leaves stage D's work to G. Stage
 * G confirms that the log ends at the base. Such a base was the head all along, which gc never collects.
 *
 * Invariant: the only results of a speculative pass are a commit on a confirmed base and a receipt found in the log.
 * After an error in planning, an empty plan or a stale base, the write starts over without speculation, and uses none of
 * its restarts. The guests of a leader share its base, so a stale leader declines them all.
 */
#ifndef COORD_STAGES_SPECULATE_H
#define COORD_STAGES_SPECULATE_H

#include "coord/stages/run.h"

#define CO_SPECULATION_STREAK 2u /* generations in a row: writers that take turns never speculate */

/* In stage B: sets run->speculative and the base, if the write qualifies. */
void co_speculation_begin(co_run *run);
/* For a plan that has proved long, and may have to stage files. Fails if the write speculates, so that it starts over now
 * and not after all its work. */
sluice_status co_speculation_abandon(const co_write *write, sluice_error *err);
/* In stage G, with the log refreshed. False for a run that does not speculate. */
bool co_speculation_is_stale(const co_run *run);
/* Resets a run that has not armed, so that it begins like a new one. */
void co_run_start_over(co_run *run, sluice_error *err);
/* After a pass that ended with `status`. True if the write has been reset and must start over, as must a leader that
 * yields. */
bool co_speculation_retract(co_run *run, sluice_status status, sluice_error *err);

#endif
