/*
 * What a running job holds: its place in a lane, memory, and perhaps the disk reserve. A companion holds none of them.
 */
#include "host/disk/change.h"
#include "host/disk/usage.h"
#include "host/scheduler/scheduler.h"
#include "ops/table.h"

#define SHARES_MAX   8u
#define MEMORY_LEAST (UINT64_C(64) << 20) /* a job with less is of no use */

bool host_is_serial(const host_graph *graph)
{
    return graph->mode != HOST_OPTIMISTIC;
}

uint64_t host_job_memory(const host_server *host, const host_graph *graph)
{
    uint64_t weights = host->weights + (host_graph_is_leaving(graph) ? graph->config.weight : 0);
    if (graph->config.memory)
        return graph->config.memory;
    if (weights > (uint64_t)SHARES_MAX * graph->config.weight)
        weights = (uint64_t)SHARES_MAX * graph->config.weight;
    uint64_t memory = host->memory / 2 / weights * graph->config.weight / graph->config.max_jobs;
    return memory > MEMORY_LEAST ? memory : MEMORY_LEAST;
}

bool host_memory_can_grow(const host_server *host, const host_graph *graph)
{
    return host_is_guest(host) && !graph->config.memory && host->memory / 2 > host_job_memory(host, graph);
}

uint64_t host_attempt_memory(const host_server *host, const host_job *job)
{
    if (job->needs_new_runner && host_memory_can_grow(host, job->graph))
        return host->memory / 2;
    return host_job_memory(host, job->graph);
}

uint32_t host_jobs_counted(const host_graph *graph)
{
    return graph->running - graph->in_lane[HOST_FOLLOW] - (host_is_serial(graph) ? graph->writing : 0);
}

bool host_lane_is_full(const host_server *host, host_lane lane, uint32_t more)
{
    return lane != HOST_FOLLOW && host->used[lane] + more > host->config.workers;
}

static uint64_t reserved_by(const host_job *job)
{
    return job->lane == HOST_FOLLOW ? 0 : job->memory;
}

static bool needs_reserve(const host_job *job)
{
    return job->command == &op_gc_def || job->command == &op_recover_def;
}

static bool is_loading(const host_job *job)
{
    return job->lane == HOST_POOL && !job->reads && !job->low;
}

static void enter_lane(host_server *host, const host_job *job)
{
    job->graph->in_lane[job->lane]++;
    job->graph->committing += job->commits && job->lane == HOST_SMALL;
    host->used[job->lane] += job->workers;
}

static void leave_lane(host_server *host, host_job *job)
{
    job->graph->in_lane[job->lane]--;
    job->graph->committing -= job->commits && job->lane == HOST_SMALL;
    host->used[job->lane] -= job->workers;
    host->extra -= job->extra;
    job->extra = false;
}

void host_place_take(host_server *host, host_job *job)
{
    job->graph->running++;
    job->graph->writing += !job->reads;
    job->graph->loading += is_loading(job);
    job->statement.beyond_max_jobs =
        (job->reads || !host_is_serial(job->graph)) && host_jobs_counted(job->graph) > job->graph->config.max_jobs;
    job->graph->started_ns[job->lane] = pf_monotonic_ns();
    enter_lane(host, job);
    job->extra = host_lane_is_full(host, job->lane, 0);
    host->extra += job->extra;
    if (needs_reserve(job))
        host_reserve_lend(host, job->graph);
    job->memory = host_attempt_memory(host, job);
    host->memory_used += reserved_by(job);
}

void host_job_lengthen(host_server *host, host_job *job)
{
    if (job->lane != HOST_SMALL || host->used[HOST_LONG] > host_open_limit(host) / 2) /* each costs descriptors */
        return;
    leave_lane(host, job);
    job->lane = HOST_LONG;
    enter_lane(host, job);
}

void host_place_release(host_server *host, host_job *job)
{
    job->graph->running--;
    job->graph->writing -= !job->reads;
    job->graph->loading -= is_loading(job);
    leave_lane(host, job);
    job->lane = job->lane == HOST_LONG ? HOST_SMALL : job->lane;
    host->memory_used -= reserved_by(job);
    job->graph->idle_since_ns = pf_monotonic_ns();
    if (needs_reserve(job))
        host_reserve_return(host, job->graph);
    if (!job->reads)
        host_usage_changed(job->graph);
    job->graph->maintenance.changed |= !job->reads && !job->low && !job->tell_maker;
}
