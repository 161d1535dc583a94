/*
 * Frees the held loads that have expired (adapters/load/parts/load_held.h), with a job of the host's own. It removes only their files,
 * so it runs whatever a graph's maintenance settings are.
 *
 * The measurement of a graph's disk use finds the expiry (host/disk/usage.c), so nothing is lost with a restart. A load that is
 * still there afterwards, for example because one of its steps still runs, is tried again after pauses that double.
 */
#include "host/disk/usage.h"
#include "host/scheduler/scheduler.h"
#include "ops/write/parts.h"

#define PAUSE_NS      INT64_C(1000000000)
#define DOUBLINGS_MAX 8u

static void plan_retry(host_held_loads *loads)
{
    loads->not_before_ns = pf_monotonic_ns() + (PAUSE_NS << loads->doublings);
    loads->doublings += loads->doublings < DOUBLINGS_MAX;
}

static void note_end(host_server *host, host_job *job)
{
    host_graph *graph = job->graph;
    (void)host;
    plan_retry(&graph->loads);
    graph->loads.expires_us = 0;
    graph->maintenance.changed = true; /* a commit that died leaves its files to gc */
    host_usage_changed(graph);
}

void host_expire_loads(host_server *host, host_graph *graph, int64_t now)
{
    host_held_loads *loads = &graph->loads;
    if (loads->expires_us == 0 || now < loads->not_before_ns || loads->expires_us > pf_wall_us() ||
        !host_graph_is_served(graph) || graph->config.read_only)
        return;
    host_job *job = host_graph_activate(host, graph, HOST_IF_ROOM, NULL) == SLUICE_OK
                        ? host_job_make_own(graph, &(op_call){.op = &op_parts_expire_def})
                        : NULL;
    if (!job) {
        plan_retry(loads);
        return;
    }
    loads->not_before_ns = INT64_MAX;
    job->reads = true; /* it changes no branch, so no writer waits for it */
    job->tell_maker = note_end;
    host_job_add(host, job);
}
