/*
 * Stage C, the gates, and stage D, revalidation under them.
 *
 * Gates only order writers, to avoid wasted work. D checks all that was published since the base against the read set,
 * without the publish lock and without a bound. It keeps its verdict, so that G has little left to check.
 */
#include "coord/base/events.h"
#include "coord/stages/outcome.h"
#include "coord/stages/run.h"
#include "platform/check.h"
#include "platform/failpoint.h"

sluice_status co_stage_gates(co_run *run, sluice_error *err)
{
    PF_ASSERT(run->tables && !run->gates && !run->armed);
    if (!run->is_cleared)
        PF_TRY(run->target.hold(run, err));
    if (run->restart)
        return SLUICE_OK;
    PF_TRY(PF_FAILPOINT(GATES_AFTER, err));
    return co_run_check(run, err);
}

sluice_status co_stage_revalidate(co_run *run, sluice_error *err)
{
    PF_ASSERT(run->claim.reads == &run->write.reads && run->committed == SLUICE_FALSE);
    if (!run->is_cleared)
        PF_TRY(co_run_call(run, run->target.revalidate, err));
    return run->restart || run->done ? SLUICE_OK : PF_FAILPOINT(REVALIDATE_AFTER, err);
}

sluice_status co_run_judge(co_run *run, sluice_error *err)
{
    switch (run->finding) {
    case CO_HOLDS:
        return SLUICE_OK;
    case CO_MET:
    case CO_MOVED:
        co_event_conflict(run->write.graph, &run->request,
                          run->finding == CO_MET        ? co_read_kind_name(run->found.kind)
                          : run->write.reads.reads_head ? "head"
                                                        : "schema");
        run->restart = CO_RESTART_CONFLICT;
        return SLUICE_OK;
    case CO_PUBLISHED:
        return co_outcome_accept(run, &run->found, false, err);
    case CO_REPEATED: /* by a concurrent retry that was faster */
        if (run->armed)
            PF_TRY(co_run_give_up(run, err));
        co_run_note_litter(run);
        return co_outcome_accept(run, &run->found, run->request.operation_given, err);
    case CO_MISUSED:
        return co_fail_other_request(err);
    case CO_FOREIGN:
        return pf_fail(err, SLUICE_CORRUPT, "this write's commit id exists in the branch with different content");
    case CO_FAR:
        break;
    }
    return pf_fail(err, SLUICE_INTERNAL, "unhandled arbitration result");
}
