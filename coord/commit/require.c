/* Raises a graph's version and features (require.h). */
#include "coord/commit/require.h"
#include "coord/base/request.h"
#include "coord/commit/append.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/graph/control_log.h"
#include "store/graph/transaction.h"
#include <stdio.h>

typedef struct requirement {
    st_graph *graph;
    st_feature_set features;
} requirement;

static sluice_status switch_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    const requirement *wanted = context;
    st_graph *graph = wanted->graph;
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
    if (st_log_version(log) < st_graph_format(graph))
        status = co_upgrade_log(graph, log, err);
    else if (wanted->features)
        status = co_rotate_log(graph, log, err);
done:
    lk_lockfile_close(locks);
    return status;
}

static sluice_status list(void *context, st_control *control, sluice_error *err)
{
    const requirement *wanted = context;
    PF_ASSERT(st_graph_format(wanted->graph) >= ST_FORMAT_FEATURES);
    return st_features_list(control, wanted->features, false, err);
}

static sluice_status enforce(void *context, st_control *control, sluice_error *err)
{
    return st_features_list(control, ((const requirement *)context)->features, true, err);
}

/* The list of features cannot protect control/ itself: an open handle of 0.4.0 would take a delta for the entire state. */
static unsigned format_for(st_feature_set features)
{
    if (features & ST_FEATURE_BIT(ST_FEATURE_CONTROL_DELTAS))
        return ST_FORMAT_DELTAS;
    return features ? ST_FORMAT_FEATURES : ST_FORMAT;
}

static sluice_status run_steps(void *context, sluice_error *err)
{
    const requirement *wanted = context;
    st_graph *graph = wanted->graph;
    const pf_deadline deadline = pf_deadline_in_ms(CO_WAIT_MS);
    lk_lockfile *locks = NULL;
    sluice_status status;
    PF_TRY(st_features_check_graph(graph, PF_WRITE, err));
    PF_TRY(lk_lockfile_open(st_graph_volume(graph), "locks/graph", &locks, err));
    PF_GOTO(status, done, lk_take(locks, LK_GRAPH_REFS, PF_LOCK_SHARED, deadline, err));
    PF_GOTO(status, done, st_graph_upgrade(graph, format_for(wanted->features), deadline, err));
    if (wanted->features) {
        PF_GOTO(status, done, st_control_update(graph, list, context, deadline, err));
        PF_GOTO(status, done, PF_FAILPOINT(FEATURE_AFTER_LIST, err));
    }
    PF_GOTO(status, done, st_ref_list(graph, switch_branch, context, err));
    if (wanted->features)
        status = st_control_update(graph, enforce, context, pf_deadline_in_ms(CO_WAIT_MS), err);
done:
    lk_lockfile_close(locks);
    return status;
}

sluice_status co_format_require(st_graph *graph, sluice_error *err)
{
    return st_graph_transact(graph, run_steps, &(requirement){graph, 0}, pf_deadline_in_ms(CO_WAIT_MS), err);
}

sluice_status co_features_require(st_graph *graph, st_feature_set features, sluice_error *err)
{
    st_control control = {0};
    if (!features)
        return SLUICE_OK;
    /* Step 4 need not be durable yet, because the steps before it are. */
    PF_TRY(st_control_read(graph, &control, err));
    requirement wanted = {graph, features & ~st_features_enforced(&control)};
    st_control_free(&control);
    if (!wanted.features)
        return SLUICE_OK;
    return st_graph_transact(graph, run_steps, &wanted, pf_deadline_in_ms(CO_WAIT_MS), err);
}

sluice_status co_adopt_deltas(st_graph *graph, sluice_error *err)
{
    bool wanted = false;
    PF_TRY(st_control_wants_deltas(graph, false, &wanted, err));
    const sluice_status status =
        wanted ? co_features_require(graph, ST_FEATURE_BIT(ST_FEATURE_CONTROL_DELTAS), err) : SLUICE_OK;
    if (status == SLUICE_CORRUPT || status == SLUICE_LIVE_WRITER_CONTENTION) {
        pf_error_clear(err); /* complete states still work, and another branch's trouble must not fail the caller */
        return SLUICE_OK;
    }
    if (status != SLUICE_OK && err) /* the outcome of a record here is not that of the caller's operation */
        err->committed = err->acknowledged = SLUICE_FALSE;
    return status;
}
