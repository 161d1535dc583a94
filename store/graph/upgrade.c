/* Upgrades one log (upgrade.h). st_graph_upgrade is in control.c, which owns the lock of control/. */
#include "store/graph/upgrade.h"
#include "platform/failpoint.h"
#include "store/graph/format.h"
#include "store/graph/term.h"

static sluice_status try_upgrade(st_graph *graph, st_log *log, const st_opening_source *opening, sluice_error *err)
{
    PF_TRY(st_log_settle(log, err)); /* a failed try may have named its segment in CURRENT */
    if (st_log_incarnation(log) == 0) {
        PF_TRY(st_format_raise(st_graph_volume(graph), ST_FORMAT, err));
        PF_TRY(PF_FAILPOINT(UPGRADE_AFTER_FORMAT, err));
    }
    return st_log_upgrade(log, opening, err);
}

sluice_status st_graph_upgrade_log(st_graph *graph, st_log *log, const st_opening_source *opening, sluice_error *err)
{
    PF_TRY(st_fence_check(st_graph_volume(graph), err));
    const sluice_status status = try_upgrade(graph, log, opening, err);
    if ((status != SLUICE_NO_SPACE && status != SLUICE_QUOTA) || st_reserve_release(graph, NULL) != SLUICE_OK)
        return status;
    pf_error_clear(err);
    return try_upgrade(graph, log, opening, err);
}
