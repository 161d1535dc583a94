/*
 * The method "await_rest", with which a test waits until the host has nothing to do. Only builds with failpoints have it.
 *
 * A host is at rest when no job waits or runs, other than followers of a change feed; no round of maintenance or of the copy
 * is running or due; no background child runs; and each runner that it has killed or dismissed is reaped.
 *
 * The request is parked (park.c) until then. It is never answered before the next tick, which starts the work that the
 * test has made due.
 */
#include "host/copier/census.h"
#include "host/copier/follow.h"
#include "host/copier/lag.h"
#include "host/copier/scrubs.h"
#include "host/copier/sweeps.h"
#include "host/socket/rpc.h"

#if SLUICE_FAILPOINTS

#define POLL_MS  5          /* only a tick notices that a background child has exited */
#define NO_GRAPH UINT32_MAX /* so only a tick ends the parking */

static bool is_follower(const host_job *job)
{
    return job->lane == HOST_FOLLOW && job->state == HOST_RUNNING && !job->cancelled;
}

static bool has_jobs(const host_server *host)
{
    for (const host_job *job = host->oldest; job; job = job->next)
        if (job->state != HOST_ENDED && !is_follower(job))
            return true;
    for (const host_graph *graph = host->graphs; graph && host->role == HOST_PRIMARY; graph = graph->next)
        if (host_graph_is_ready(graph) && graph->maintenance.in_round)
            return true;
    return false;
}

static bool has_exiting_runners(const host_server *host)
{
    for (const host_runner *runner = host->runners; runner < host->runners + HOST_RUNNERS_MAX; runner++) {
        if (runner->state == HOST_RUNNER_NONE)
            continue;
        if (runner->state == HOST_RUNNER_LEAVING || runner->killed_ns != 0)
            return true;
    }
    return false;
}

static bool has_background_work(const host_server *host)
{
    if (host->recorder.child.is_running || (host->role == HOST_PRIMARY && host->recorder.wanted > host->recorder.begun))
        return true;
    if (host->edits || host->backups.child.is_running || host->walk || host_follow_is_busy(host))
        return true;
    return host_scrubs_are_busy(host) || host_sweeps_are_busy(host) || host_census_is_busy(host) ||
           host_lag_is_busy(host);
}

void host_rpc_await_rest(const rpc_request *request)
{
    host_server *host = request->host;
    host_client *client = request->client;
    st_json json;
    if (client->parked_ns == 0) {
        client->parked_ns = pf_monotonic_ns();
        client->parked_on = NO_GRAPH;
        host->next_tick_ns = 0;
    } else if (has_jobs(host) || has_exiting_runners(host) || has_background_work(host)) {
        client->parked_on = NO_GRAPH;
        host->next_tick_ns = pf_deadline_in_ms(POLL_MS).monotonic_ns;
    } else if (request->id.length > 0) {
        host_rpc_begin(&json, client, &request->id);
        op_put_json(&json, "result", "{}");
        host_rpc_end(host, client, &json);
    }
}

#endif
