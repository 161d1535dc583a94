/*
 * Admission: a client's job is queued or refused before it has a process.
 */
#include "host/request/bookmark.h"
#include "host/request/files.h"
#include "host/scheduler/scheduler.h"

#define FOLLOWERS_MAX 16u /* of one graph */

/* How many of its kind wait: where writers come one at a time or wait for room, readers stand in no line with them. The supervisor's own
 * jobs are in nobody's way. */
static uint32_t count_waiting(const host_graph *graph, bool reads)
{
    const bool are_apart = host_is_serial(graph) || (reads && host_room_is_awaited(graph));
    uint32_t count = 0;
    for (const host_job *job = graph->queue; job; job = job->queued_next)
        count += !job->low && job->command != &host_find_commits_def && (!are_apart || job->reads == reads);
    return count;
}

/* A writer beside a writer is refused in mode single, where it would wait in mode queued. */
static sluice_status find_room(const host_graph *graph, bool reads, uint32_t more, sluice_error *err)
{
    const host_job *own = graph->maintenance.job; /* waited for in mode single */
    uint32_t queued = count_waiting(graph, reads);
    uint32_t writing = graph->writing - (own && own->state == HOST_RUNNING);
    if (graph->mode == HOST_SINGLE && !reads && writing + queued > 0)
        return pf_fail(err, SLUICE_WRITER_BUSY, "another job is running on the graph");
    if (graph->held + more > HOST_HELD_MAX)
        return pf_fail(err, SLUICE_QUEUE_FULL, "the jobs of the graph hold %u files", graph->held);
    if (queued < graph->config.queue)
        return SLUICE_OK;
    (void)pf_fail(err, SLUICE_QUEUE_FULL, "%u jobs of the graph are waiting", queued);
    pf_hint(err, "try again later, or give the graph a longer \"queue\" in the supervisor's configuration");
    return SLUICE_QUEUE_FULL;
}

static sluice_status find_room_to_follow(const host_server *host, const host_graph *graph, sluice_error *err)
{
    uint32_t all = 0, own = 0;
    for (const host_job *job = host->oldest; job; job = job->next) {
        bool follows = job->lane == HOST_FOLLOW && job->state != HOST_ENDED;
        all += follows;
        own += follows && job->graph == graph;
    }
    if (own < FOLLOWERS_MAX && all < host_open_limit(host))
        return SLUICE_OK;
    pf_fail(err, SLUICE_QUEUE_FULL, "too many clients follow change feeds here (%u on this graph)", own);
    pf_hint(err, "poll with --since instead");
    return SLUICE_QUEUE_FULL;
}

static sluice_status admit_write(const host_server *host, const host_graph *graph, sluice_error *err)
{
    PF_TRY(host_require_primary(host, err));
    if (graph->copy.waiting >= HOST_LEDGER_SLOTS)
        return pf_fail(err, SLUICE_QUEUE_FULL, "%u writes of the graph are waiting for its copy", graph->copy.waiting);
    if (host->config.backup.lag_ms > 0 || !host_acknowledges_copied(host, graph))
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "the graph acknowledges only copied writes, but this host keeps no continuous copy");
    pf_hint(
        err,
        "ask the host's operator to set \"lag_seconds\" in \"backup\", or the graph's \"acknowledge\" to \"local\"");
    return SLUICE_USAGE;
}

static sluice_status admit(host_server *host, host_job *job, sluice_error *err)
{
    if (host->draining)
        return pf_fail(err, SLUICE_WRITER_BUSY, "the supervisor is shutting down and accepts no more jobs");
    if (!job->reads)
        PF_TRY(admit_write(host, job->graph, err));
    PF_TRY(host_check_writable(job, err));
    if (host->superseded_ns && job->user == HOST_TOKEN_USER)
        return host_fail_superseded(err);
    if (!host_graph_is_ready(job->graph)) {
        *err = job->graph->problem;
        return job->graph->problem.code;
    }
    if (job->lane == HOST_FOLLOW)
        PF_TRY(find_room_to_follow(host, job->graph, err));
    PF_TRY(host_graph_activate(host, job->graph, HOST_FOR_USER, err));
    return find_room(job->graph, job->reads, job->descriptor_count, err);
}

sluice_status host_job_admit(host_server *host, host_job *job, sluice_error *err)
{
    sluice_status status = admit(host, job, err);
    if (status != SLUICE_OK && job->user == HOST_TOKEN_USER)
        host_hide_path(job->graph->config.path, err);
    if (status != SLUICE_OK) {
        job->graph->refused++;
        job->graph->refusals[status]++;
        host_job_free(job);
        return status;
    }
    host_gc_request_copy(job);
    host_job_add(host, job);
    return SLUICE_OK;
}
