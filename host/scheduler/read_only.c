/*
 * The setting "read_only", which stops a graph's writes so that it can move to another host (docs/recipes/move.md).
 *
 * From the moment that the setting is in force, no write is admitted, the waiting ones are refused (revoke.c), and no
 * maintenance starts (maintain.c). A running write goes on, because its client could not tell a cancellation from a
 * mistake of its own. The steps of an open transaction are jobs, so it cannot commit.
 *
 * Invariant: a change of the settings that leaves a graph read-only is answered only after each of the graph's writes, and
 * after a round of the continuous copy that covers them (copied.c). So a backup that begins after that reply has every
 * write that this host has acknowledged.
 *
 * Only the entry is durable. A crash ends the running writes with the host, and the operator repeats the request.
 */
#include "host/disk/change.h"
#include "host/scheduler/scheduler.h"

/* A rollback only frees what its transaction holds. */
static bool changes_graph(const host_job *job)
{
    return !job->reads && !job->hold.manages && !host_is_change(job->command) && job->step.kind != HOST_ROLLBACK;
}

sluice_status host_check_writable(const host_job *job, sluice_error *err)
{
    if (!job->graph->config.refuses_writes || !changes_graph(job))
        return SLUICE_OK;
    pf_fail(err, SLUICE_WRITER_BUSY, "the host's operator has made the graph read-only");
    pf_details(err, "{\"read_only\":true}");
    pf_hint(err, "retry later with the same operation id; if the graph has moved, retry at its new host");
    return SLUICE_WRITER_BUSY;
}

bool host_graph_has_last_writes(const host_server *host, const host_graph *graph)
{
    for (const host_job *job = host->newest; job && graph->config.refuses_writes; job = job->previous)
        if (job->graph == graph && job->state != HOST_ENDED && changes_graph(job))
            return true;
    return false;
}
