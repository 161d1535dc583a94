/* Upgrading a graph (coord/control/upgrade.h). */
#include "coord/control/upgrade.h"
#include "coord/commit/append.h"
#include "coord/write.h"
#include "platform/check.h"
#include "store/graph/transaction.h"
#include <stdio.h>

static sluice_status upgrade_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    st_graph *graph = context;
    st_log *log = NULL;
    lk_lockfile *locks = NULL;
    char directory[64], path[96];
    sluice_status status;
    if (!name) {
        status = pf_fail(err, SLUICE_CORRUPT, "a branch name is unreadable, so its log was not upgraded");
        pf_hint(err, "`sluice verify GRAPH` lists the damage");
        return status;
    }
    st_branch_folder(incarnation, directory);
    (void)snprintf(path, sizeof path, "%s/locks", directory);
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    PF_TRY(lk_lockfile_open(st_graph_volume(graph), path, &locks, err));
    PF_GOTO(status, done, lk_take(locks, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(CO_WAIT_MS), err));
    PF_GOTO(status, done, co_make_reliable(graph, log, err));
    status = co_upgrade_log(graph, log, err);
done:
    lk_lockfile_close(locks);
    return status;
}

static sluice_status upgrade_all(void *context, sluice_error *err)
{
    st_graph *graph = context;
    lk_lockfile *locks = NULL;
    sluice_status status;
    PF_TRY(lk_lockfile_open(st_graph_volume(graph), "locks/graph", &locks, err));
    PF_GOTO(status, done, lk_take(locks, LK_GRAPH_REFS, PF_LOCK_SHARED, pf_deadline_in_ms(CO_WAIT_MS), err));
    PF_GOTO(status, done, st_graph_upgrade(graph, pf_deadline_in_ms(CO_WAIT_MS), err));
    status = st_ref_list(graph, upgrade_branch, graph, err);
done:
    lk_lockfile_close(locks);
    return status;
}

sluice_status co_upgrade(st_graph *graph, sluice_error *err)
{
    return st_graph_transact(graph, upgrade_all, graph, pf_deadline_in_ms(CO_WAIT_MS), err);
}
