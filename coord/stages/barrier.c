/*
 * Stage A: opens the target, passes admission, reserves if that is due, and recovers the dead intents of the branch. It ends before the base is
 * chosen, so the base includes whatever recovery has published.
 */
#include "coord/base/kept_files.h"
#include "coord/stages/clearance.h"
#include "coord/stages/reserve.h"
#include "platform/check.h"
#include "platform/failpoint.h"

sluice_status co_stage_open(co_run *run, sluice_error *err)
{
    PF_ASSERT(!run->write.base && !run->gates && !run->armed && !run->group && !run->done);
    run->recovered = false;
    PF_TRY(run->target.open(run, err));
    if (run->is_cleared && !co_clearance_covers(run))
        run->restart = CO_RESTART_FREE;
    return SLUICE_OK;
}

static sluice_status admit_and_recover(co_run *run, sluice_error *err)
{
    /* A free restart was caused by a table that the caller did not name. */
    bool known = run->request.tables && run->free_restarts == 0;
    const co_overlap overlap = {.incarnation = run->incarnation,
                                .tables = known ? run->request.tables : NULL,
                                .table_count = known ? run->request.table_count : 0,
                                .tables_unknown = !known};
    co_clearance_prepare(run);
    PF_TRY(co_run_call(run, run->target.admit, err));
    PF_TRY(co_reservation_at_barrier(run, err));
    PF_TRY(PF_FAILPOINT(BARRIER_BEFORE, err));
    PF_TRY(co_run_check(run, err));
    PF_TRY(co_run_repair_log(run, err));
    return co_recover_until(run->write.graph, CO_RECOVER_AUTOMATIC, &overlap, NULL, NULL, co_run_deadline(run), err);
}

sluice_status co_stage_barrier(co_run *run, sluice_error *err)
{
    PF_ASSERT(run->log && run->locks && run->committed == SLUICE_FALSE);
    if (!run->graph_locks)
        PF_TRY(co_locks_open(run->write.graph, "locks/graph", &run->graph_locks, err));
    if (!run->is_cleared)
        PF_TRY(admit_and_recover(run, err));
    run->recovered = true;
    return PF_FAILPOINT(BARRIER_AFTER, err);
}
