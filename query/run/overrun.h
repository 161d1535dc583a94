/*
 * Runs that take long enough to deserve a better plan.
 *
 * The first plan of a statement assumes the average degree at each node, which costs nothing and is right for most. A run
 * *overruns* once it has taken so many steps that a sample of degrees is cheap beside them. The estimate cannot decide
 * that: it misses hubs, and a LIMIT that ends the run early. A plan with samples only overruns far beyond its estimate, and
 * with other parameters than its own.
 *
 * The statement is then planned again with samples (query/plan/match_degree.c). If that plan differs, and the run has
 * neither returned a row nor written anything, the run starts again with it. This happens at most once.
 *
 * The number of steps depends on caches, so a run that another process must repeat records whether it has started again
 * (qy_replanning).
 *
 * A pattern that is matched in the wrong order may still find its first rows quickly. So those are held back until the run
 * overruns, ends, fails or has found many.
 */
#ifndef QUERY_RUN_OVERRUN_H
#define QUERY_RUN_OVERRUN_H

#include "query/run/run.h"

#define QY_OVERRUN_FACTOR 4 /* by which an estimate may be too low */

/* Sets run->overrun_at, if a sample could improve the plan. */
void qy_expect_overrun(qy_run *run);
/* From any operator's tick, once run->steps has passed run->overrun_at. If it sets run->has_better_plan, it fails, so that the
 * operators unwind (query.c). */
sluice_status qy_handle_overrun(qy_run *run);

bool qy_can_start_again(const qy_run *run);
/* Does the plan have other operators than the run's? */
bool qy_is_worth_starting_again(const qy_run *run, const qy_plan *plan);

/* Should the run hold back its first rows? */
bool qy_holds_rows(const qy_run *run);
/* Appends run->row to run->held. Sets *ret_is_full if no further row may be computed until those have been returned. */
sluice_status qy_hold_row(qy_run *run, bool *ret_is_full);
/* Postpones a failure until the held rows, which precede it, have been returned. */
sluice_status qy_hold_error(qy_run *run, sluice_status status);
sluice_status qy_report_held_error(const qy_run *run);
void qy_drop_held_rows(qy_run *run);

#endif
