/*
 * What a graph's maintenance (maintain.c) knows of the writes that have failed with QUOTA.
 */
#include "coord/gc/gc_fit.h"
#include "host/scheduler/scheduler.h"

void host_maintenance_note_refusal(const host_job *job)
{
    host_maintenance *own = &job->graph->maintenance;
    /* A read gets QUOTA from the filesystem of its output, which no expiry helps. */
    const bool is_users_write = !job->low && job->command->traits & OP_WRITES;
    if (job->code == SLUICE_QUOTA && is_users_write && job->started_ns > own->refused_ns)
        own->refused_ns = job->started_ns;
}

bool host_has_new_refusal(const host_graph *graph)
{
    return graph->config.quota > 0 && graph->maintenance.refused_ns > graph->maintenance.relieved_ns;
}

bool host_maintenance_is_urgent(const host_job *job)
{
    const host_graph *graph = job->graph;
    if (job != graph->maintenance.job || !host_fits_quota(&graph->config))
        return false;
    return graph->maintenance.after_refusal || host_has_new_refusal(graph) ||
           co_is_near_quota(graph->disk_bytes, graph->config.quota);
}
