/*
 * Each graph's queue. A job is in it exactly while its state is HOST_WAITING.
 */
#include "coord/pool/memory.h"
#include "host/disk/change.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"

#define STRIDE (UINT64_C(1) << 20)

void host_job_enqueue(host_job *job, bool first)
{
    host_graph *graph = job->graph;
    host_job **at = &graph->queue;
    while (*at && !first)
        at = &(*at)->queued_next;
    job->queued_next = *at;
    *at = job;
    job->state = HOST_WAITING;
    graph->queued++;
}

void host_job_dequeue(host_job *job)
{
    host_job **at = &job->graph->queue;
    while (*at != job)
        at = &(*at)->queued_next;
    *at = job->queued_next;
    job->queued_next = NULL;
    job->graph->queued--;
}

/* The workers that a job with a pool may have: its graph's share of them. */
static uint32_t share_of(const host_server *host, const host_graph *graph)
{
    uint64_t share =
        host_graph_is_leaving(graph) ? 1 : (uint64_t)host->config.workers * graph->config.weight / host->weights;
    return share > 0 ? (uint32_t)share : 1;
}

void host_job_add(host_server *host, host_job *job)
{
    host_job_link(host, job);
    job->in_doubt = job->outcome_checks > 0; /* from the ledger of a host that was killed */
    job->hold.on = job->command->traits & OP_WRITES && !job->low &&
                   (host_acknowledges_copied(host, job->graph) || job->command == &host_remove_def) &&
                   host->config.backup.lag_ms > 0;
    job->graph->held += job->descriptor_count;
    uint32_t share = share_of(host, job->graph);
    unsigned enough = co_memory_workers(host_job_memory(host, job->graph));
    share = share < enough ? share : enough;
    job->workers = job->lane != HOST_POOL ? 1 : job->workers == 0 || job->workers > share ? share : job->workers;
    host_step_admit(job);
    host_ledger_note(job);
    host_job_enqueue(job, false);
}

static void charge(host_server *host, host_job *job)
{
    host_graph *graph = job->graph;
    if (graph->pass[job->lane] < host->pass[job->lane])
        graph->pass[job->lane] = host->pass[job->lane];
    host->pass[job->lane] = graph->pass[job->lane];
    graph->pass[job->lane] += STRIDE * job->workers / graph->config.weight;
}

void host_job_begin(host_server *host, host_job *job)
{
    PF_ASSERT(!job->bookmarks);
    host->changes++;
    host_job_dequeue(job);
    charge(host, job);
    job->state = HOST_RUNNING;
    job->attempts++;
    if (job->statement.timed && job->statement.deadline_ns == 0)
        job->statement.deadline_ns = pf_deadline_in_ms(OP_HOSTED_SECONDS * INT64_C(1000)).monotonic_ns;
    if (job->started_ns == 0) {
        job->started_ns = pf_monotonic_ns();
        if (!job->low)
            host_count_seconds(&job->graph->waited, job->started_ns - job->submitted_ns);
    }
}
