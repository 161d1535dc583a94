/* Upgrades the logs of all branches (upgrade.h). */
#include "coord/commit/upgrade.h"
#include "coord/base/request.h"
#include "coord/commit/append.h"
#include "store/graph/transaction.h"
#include "store/graph/upgrade.h"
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
    const pf_deadline deadline = pf_deadline_in_ms(CO_WAIT_MS);
    lk_lockfile *locks = NULL;
    sluice_status status;
    PF_TRY(lk_lockfile_open(st_graph_volume(graph), "locks/graph", &locks, err));
    PF_GOTO(status, done, lk_take(locks, LK_GRAPH_REFS, PF_LOCK_SHARED, deadline, err));
    PF_GOTO(status, done, st_graph_upgrade(graph, deadline, err));
    status = st_ref_list(graph, upgrade_branch, graph, err);
done:
    lk_lockfile_close(locks);
    return status;
}

sluice_status co_upgrade(st_graph *graph, sluice_error *err)
{
    return st_graph_transact(graph, upgrade_all, graph, pf_deadline_in_ms(CO_WAIT_MS), err);
}

typedef struct survey {
    st_graph *graph;
    bool is_upgraded;
} survey;

static sluice_status check_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    survey *all = context;
    st_log *log = NULL;
    (void)err;
    if (!all->is_upgraded)
        return SLUICE_OK;
    const bool is_readable = name && st_graph_log(all->graph, incarnation, &log, NULL) == SLUICE_OK &&
                             st_log_refresh(log, NULL) == SLUICE_OK;
    all->is_upgraded = is_readable && st_log_version(log) == ST_FORMAT;
    return SLUICE_OK;
}

sluice_status co_is_upgraded(st_graph *graph, bool *ret_upgraded, sluice_error *err)
{
    survey all = {graph, true};
    PF_TRY(st_ref_list(graph, check_branch, &all, err));
    *ret_upgraded = all.is_upgraded;
    return SLUICE_OK;
}
