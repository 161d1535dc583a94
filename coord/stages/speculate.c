/* Speculation for a lone writer (coord/stages/speculate.h). */
#include "coord/stages/speculate.h"
#include "platform/check.h"
#include "platform/sabotage.h"
#include "store/state/commit_edit.h"

void co_speculation_begin(co_run *run)
{
    run->speculative = !run->speculated && !run->pinned && co_run_is_small_and_local(run) &&
                       st_records_streak(run->write.graph, run->log) >= CO_SPECULATION_STREAK &&
                       st_snapshot_open_kept(run->write.graph, run->log, &run->write.base);
}

sluice_status co_speculation_abandon(const co_write *write, sluice_error *err)
{
    const co_run *run = (const co_run *)write;
    return run->speculative ? pf_fail(err, SLUICE_WRITE_CONFLICT, "a long plan needs a pinned base") : SLUICE_OK;
}

bool co_speculation_is_stale(const co_run *run)
{
    if (!run->speculative)
        return false;
    const st_log_position end = st_log_end(run->log);
    const st_view *base = st_snapshot_view(run->write.base);
    return end.number != base->generation || !pf_sha256_equal(&end.digest, &base->digest);
}

void co_run_start_over(co_run *run, sluice_error *err)
{
    PF_ASSERT(!run->armed);
    pf_error_clear(err);
    co_run_resign(run);
    co_run_drop_plan(run);
    co_run_note_litter(run);
    run->speculated |= run->speculative && !run->yields;
    run->speculative = run->yields = run->pinned = run->looked_up = run->has_payload = false;
    run->is_cleared = run->is_confirmed = false;
    run->restart = CO_NO_RESTART;
    run->committed = run->acknowledged = SLUICE_FALSE;
}

bool co_speculation_retract(co_run *run, sluice_status status, sluice_error *err)
{
    bool doubtful = status == SLUICE_OK ? run->restart == CO_RESTART_FREE
                                        : run->phase == SLUICE_PHASE_PREPARE && status != SLUICE_CANCELLED &&
                                              !PF_SABOTAGE(speculation_believed);
    if (!(run->speculative || run->yields) || !doubtful)
        return false;
    co_run_start_over(run, err);
    return true;
}
