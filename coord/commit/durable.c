/* Makes the tail of a log durable (coord/commit/durable.h). */
#include "coord/commit/durable.h"
#include "coord/base/request.h"
#include "coord/commit/append.h"
#include <stdio.h>

sluice_status co_branch_locks(st_graph *graph, uint64_t incarnation, lk_lockfile **ret_locks, sluice_error *err)
{
    char folder[64], path[80];
    st_branch_folder(incarnation, folder);
    (void)snprintf(path, sizeof path, "%s/locks", folder);
    return lk_lockfile_open(st_graph_volume(graph), path, ret_locks, err);
}

sluice_status co_log_settle(st_graph *graph, st_log *log, lk_lockfile *locks, pf_deadline deadline, sluice_error *err)
{
    lk_lockfile *opened = NULL;
    if (!locks) {
        PF_TRY(co_branch_locks(graph, st_log_incarnation(log), &opened, err));
        locks = opened;
    }
    sluice_status status = lk_take(locks, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, deadline, err);
    if (status == SLUICE_OK) {
        status = co_make_reliable(graph, log, err);
        lk_release(locks, LK_BYTE_PUBLISH);
    }
    lk_lockfile_close(opened);
    return status;
}

sluice_status co_log_rely(st_graph *graph, st_log *log, lk_lockfile *locks, uint64_t generation, pf_deadline deadline,
                          sluice_error *err)
{
    if (generation > st_log_end(log).acknowledged) /* usually a live publisher's, whose flush has returned by now */
        PF_TRY(st_log_refresh(log, err));
    if (generation > st_log_end(log).acknowledged)
        PF_TRY(co_log_settle(graph, log, locks, deadline, err));
    if (generation > st_log_end(log).acknowledged)
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "a commit that this operation read was lost in a failed flush");
    return SLUICE_OK;
}

sluice_status co_start_segment(st_graph *graph, uint64_t incarnation, uint64_t *ret_last, sluice_error *err)
{
    st_log *log = NULL;
    lk_lockfile *locks = NULL;
    sluice_status status;
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    PF_TRY(co_branch_locks(graph, incarnation, &locks, err));
    PF_GOTO(status, done, lk_take(locks, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(CO_WAIT_MS), err));
    PF_GOTO(status, done, co_make_reliable(graph, log, err));
    *ret_last = st_log_end(log).number;
    status = co_rotate_log(graph, log, err);
done:
    lk_lockfile_close(locks);
    return status;
}
