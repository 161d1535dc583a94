/*
 * Groups of small mutations or statements, in the supervisor (see host/base/host.h). host/runner/companions.c is the runner's side.
 *
 * One runner commits many mutations for less than several runners need to share a flush. So a mutation waits, briefly,
 * while another one of its branch is running. The next to start is the carrier, and takes those that wait behind it along
 * as its companions. They are running, but hold no place.
 *
 * A companion's only result is an acknowledged commit. Otherwise, and when the runner dies, it returns to the queue and runs
 * alone, so errors, retries and the outcome of a lost attempt have one path. Its operation id makes that safe.
 *
 * Companions are not even planned if their carrier fails early or does not lead, as after a pause that has let two groups start.
 * Alone, each would take a runner that must first read the log, so they join a later group instead. They do so only twice,
 * because beside a busy program that leads the commit queue, no carrier ever leads.
 *
 * On an object store, writes that run concurrently compete for one swap, whatever their branches. So all groups of the graph
 * take turns, and a companion that lost a conflict or its carrier joins the next one. That group waits a moment for the
 * clients that have just been answered, or each swap would serve only half of them.
 */
#include "host/access/access.h"
#include "host/runner/overdraft.h"
#include "host/runner/work.h"
#include "host/scheduler/scheduler.h"
#include "ops/table.h"
#include "platform/s3/s3.h"
#include <string.h>

#define GATHER_PART   2     /* of the last group's duration */
#define REQUEST_MAX   8192u /* bytes of a request that may join a group */
#define GROUP_BYTES   ((size_t)128 << 10)
#define UNPLANNED_MAX 2u

/* A request with files, dry_run, if_head or memory joins no group. */
uint64_t host_group_key(const host_job *job, const st_node *params)
{
    const st_node *request = op_member(params, "request");
    if (!job->commits || job->length > REQUEST_MAX || job->descriptor_count > 0 || job->once ||
        op_member(params, "words") || op_member(params, "text") ||
        !op_member_text(request, job->command == &op_mutate_def ? "text" : "query") ||
        op_member_bool(request, "dry_run") || op_member_text(request, "if_head") || op_member_text(request, "memory"))
        return 0;
    return job->branch << 2 | (job->command == &op_mutate_def ? 1 : 2); /* a generation has one adapter */
}

static bool shares_swaps(const host_graph *graph)
{
    return pf_is_s3_url(graph->config.path);
}

static int64_t held_for_swap_until(const host_graph *graph)
{
    if (graph->queued >= graph->config.queue)
        return 0;
    if (graph->carrier)
        return graph->carrier_began_ns + HOST_SWAP_HOLD_NS;
    return graph->queued < graph->gather_count ? graph->gather_until_ns : 0;
}

/* Waiting here must not fill the queue. */
int64_t host_group_held_until(const host_job *job)
{
    const host_graph *graph = job->graph;
    const host_job *carrier = graph->carrier;
    if (job->group && shares_swaps(graph))
        return pf_schedule_to_monotonic(held_for_swap_until(graph));
    bool held = job->group && carrier && carrier->group == job->group && graph->queued <= graph->config.queue / 2 &&
                graph->queued < HOST_COMPANIONS_MAX;
    return held ? pf_schedule_to_monotonic(graph->carrier_began_ns + HOST_GROUP_HOLD_NS) : job->postponed_until_ns;
}

void host_group_gather(host_server *host, host_job *carrier, const host_runner *runner)
{
    host_graph *graph = carrier->graph;
    host_job **end = &carrier->companions;
    uint32_t count = 0;
    size_t bytes = 0;
    if (!carrier->group || graph->mode != HOST_OPTIMISTIC)
        return;
    graph->carrier = carrier;
    graph->carrier_began_ns = pf_schedule_ns();
    for (host_job *job = graph->queue, *next; job && count < HOST_COMPANIONS_MAX && bytes < GROUP_BYTES; job = next) {
        next = job->queued_next;
        const host_runner *home = host_step_home(job);
        if (job->group != carrier->group || (home && home != runner) || host_turn_held_until(job) ||
            host_room_holds_back(job) ||
            (job->statement.deadline_ns && job->statement.deadline_ns < carrier->statement.deadline_ns))
            continue;
        host_job_begin(host, job);
        job->carried = true;
        *end = job;
        end = &job->queued_next;
        bytes += job->length;
        count++;
    }
}

void host_group_release(host_job *carrier)
{
    host_graph *graph = carrier->graph;
    carrier->group = 0;
    if (graph->carrier != carrier)
        return;
    const int64_t now = pf_schedule_ns(), pause_ns = (now - graph->carrier_began_ns) / GATHER_PART;
    uint32_t clients = graph->queued + 1;
    for (const host_job *job = carrier->companions; job; job = job->queued_next)
        clients++;
    graph->carrier = NULL;
    graph->gather_count = clients <= graph->config.queue && clients <= HOST_COMPANIONS_MAX + 1 ? clients : 0;
    graph->gather_until_ns = now + (pause_ns < HOST_GATHER_MAX_NS ? pause_ns : HOST_GATHER_MAX_NS);
}

/* One that was in doubt before may be what kills its runners. */
bool host_group_may_rejoin(const host_job *job, bool is_unplanned)
{
    if (job->in_doubt)
        return false;
    return shares_swaps(job->graph) || (is_unplanned && job->unplanned <= UNPLANNED_MAX);
}

sluice_status host_group_put_orders(const host_job *carrier, pf_buffer *orders, sluice_error *err)
{
    for (const host_job *job = carrier->companions; job; job = job->queued_next) {
        host_companion_order order = {.length = job->length,
                                      .operation = job->operation,
                                      .limited_token = host_overdraft_key(host_access_limited_token(job))};
        memcpy(order.actor, job->actor, sizeof order.actor);
        PF_TRY(pf_buffer_append(orders, &order, sizeof order, err));
        PF_TRY(pf_buffer_append(orders, job->line, job->length, err));
    }
    return SLUICE_OK;
}
