/*
 * Chooses the waiting jobs that start next.
 *
 * Places. Each lane has as many as there are workers. A small job takes one; a job with a pool takes as many as its
 * pool has workers, which is at most its graph's share by weight. Within a lane the graph that has had least, by weight,
 * is next (stride scheduling); a graph that was idle begins where the others stand, so that nobody saves up turns.
 *
 * A running job keeps its place, and may wait for its client or compute for hours. So a graph with nothing running
 * in a full lane gets an extra place, unless as many graphs as there are workers started a job there within the last
 * slice: those are likely to end soon, and the weights should decide. No single tenant can therefore delay another by
 * more than a slice, or at all with several workers.
 *
 * A statement is a small job. If it runs long it leaves its place (share.c), but still counts towards its graph's max_jobs.
 * When none of those jobs is small, one more small job may run. A statement then runs *on trial*: it gives up as soon as it
 * proves long. So does one that carries a group.
 *
 * Followers of a change feed sleep most of the time and never end, so their lane has no places, only a limit at admission.
 */
#include "host/scheduler/scheduler.h"

/* Jobs of all graphs together stay below what there is: where shares would be too small to work with, jobs wait. One
 * may always run. */
static bool has_memory(const host_server *host, uint64_t bytes)
{
    return host->memory_used == 0 || host->memory_used + bytes <= host->memory / 4 * 3;
}

static int64_t held_until(const host_job *job)
{
    const int64_t for_copy = host_gc_held_until(job);
    if (for_copy != 0)
        return for_copy;
    const host_runner *home = host_step_home(job);
    const int64_t for_home = home && home->job ? job->step.home_until_ns : 0;
    const int64_t for_turn = host_turn_held_until(job), for_group = host_group_held_until(job);
    const int64_t later = pf_schedule_to_monotonic(for_home > for_turn ? for_home : for_turn);
    return later > for_group ? later : for_group;
}

/* Waits for others so long; then it has its turn among them. */
static bool is_patient(const host_job *job, int64_t now)
{
    return job->low && !host_maintenance_is_urgent(job) &&
           pf_schedule_between(job->submitted_ns, now) < HOST_PATIENCE_NS;
}

/* Extra places are bounded by half of the graphs that may be open. Their jobs must pass has_memory like any other. */
static bool may_take_extra_place(const host_server *host, const host_job *job)
{
    const bool is_first = !job->low && !job->graph->outranked && job->graph->in_lane[job->lane] == 0;
    return (is_first || host_maintenance_is_awaited(job)) && host->extra < host_open_limit(host) / 2 + 1;
}

static bool may_exceed_max_jobs(const host_job *job)
{
    const uint32_t *running = job->graph->in_lane;
    if (host_maintenance_is_awaited(job))
        return true;
    return job->lane == HOST_SMALL && running[HOST_SMALL] == 0 &&
           (job->statement.timed ? job->statement.may_try : running[HOST_LONG] > 0);
}

/* Of the graph's queue, in the order in which they came, the first that may begin beside what runs. Where writers come
 * one at a time, the first of them is next, whatever its lane. */
static host_job *first_waiting(const host_graph *graph, bool low, host_lane lane, int64_t now)
{
    bool serial = host_is_serial(graph), blocked = serial && graph->writing > 0;
    const uint32_t beside = host_jobs_counted(graph);
    for (host_job *job = graph->queue; job; job = job->queued_next) {
        if (job->low != low || job->bookmarks)
            continue;
        bool writer = serial && !job->reads;
        if (host_room_holds_back(job)) {
            blocked |= writer && !graph->maintenance.last_job; /* which may be further back */
            continue;
        }
        if (job->lane == lane && held_until(job) <= now &&
            (writer ? !blocked || (graph->writing == 0 && host_has_turn(job))
                    : lane == HOST_FOLLOW || beside < graph->config.max_jobs + may_exceed_max_jobs(job)))
            return job;
        blocked |= writer && !host_step_stands_aside(job);
    }
    return NULL;
}

static host_job *first_of_lane(const host_graph *graph, host_lane lane, int64_t now)
{
    const bool prefers_low = host_room_is_awaited(graph);
    host_job *job = first_waiting(graph, prefers_low, lane, now);
    return job ? job : first_waiting(graph, !prefers_low, lane, now);
}

/* The first waiting job of this lane that its graph lets start now. */
static host_job *eligible(const host_server *host, const host_graph *graph, host_lane lane, int64_t now)
{
    if (!graph->queue || graph->not_before_ns > now || !has_memory(host, host_job_memory(host, graph)) ||
        (host_graph_is_changing(graph) && graph->runners > 0) ||
        (lane == HOST_SMALL && (graph->throttled || !host_runner_can_start(host, graph))))
        return NULL;
    host_job *job = first_of_lane(graph, lane, now);
    if (job && !has_memory(host, host_attempt_memory(host, job)))
        return NULL;
    const host_job *large = job && lane == HOST_SMALL ? first_of_lane(graph, HOST_POOL, now) : NULL;
    /* Or a stream of small jobs would take each of max_jobs as it becomes free. */
    const bool yields = large && large->submitted_ns < job->submitted_ns && !is_patient(large, now) &&
                        host_jobs_counted(graph) + 1 == graph->config.max_jobs &&
                        (!host_lane_is_full(host, HOST_POOL, large->workers) || may_take_extra_place(host, large));
    return yields ? NULL : job;
}

/* From when a full lane gives extra places. */
static int64_t extra_place_from(const host_server *host, host_lane lane, int64_t now)
{
    uint32_t young = 0;
    int64_t first_old_ns = INT64_MAX;
    for (const host_graph *graph = host->active; graph; graph = graph->active_next) {
        int64_t old_ns = pf_schedule_to_monotonic(pf_schedule_at(graph->started_ns[lane]) + HOST_SLICE_NS);
        if (graph->in_lane[lane] == 0 || old_ns <= now)
            continue;
        young++;
        first_old_ns = old_ns < first_old_ns ? old_ns : first_old_ns;
    }
    return young < host->config.workers ? now : first_old_ns;
}

static host_job *choose(host_server *host, host_lane lane, int64_t now)
{
    host_job *best = NULL;
    int64_t extra_ns = 0;
    for (host_graph *graph = host->active; graph; graph = graph->active_next) {
        host_job *job = eligible(host, graph, lane, now);
        if (!job)
            continue;
        if (host_lane_is_full(host, lane, job->workers)) {
            if (!may_take_extra_place(host, job))
                continue;
            extra_ns = extra_ns ? extra_ns : extra_place_from(host, lane, now);
            if (extra_ns > now) {
                host->next_start_ns = extra_ns < host->next_start_ns ? extra_ns : host->next_start_ns;
                continue;
            }
        }
        unsigned delay = 2u * is_patient(job, now) + graph->outranked;
        unsigned best_delay = best ? 2u * is_patient(best, now) + best->graph->outranked : 0;
        if (!best || (delay == best_delay ? graph->pass[lane] < best->graph->pass[lane] : delay < best_delay))
            best = job;
    }
    return best;
}

static void start(host_server *host, host_job *job)
{
    sluice_error error = {0};
    host_job_begin(host, job);
    job->end_by_ns = job->graph->config.deadline_seconds
                         ? pf_monotonic_ns() + (int64_t)job->graph->config.deadline_seconds * 1000000000
                         : INT64_MAX;
    host_place_take(host, job);
    if (host_runner_start(host, job, &error) != SLUICE_OK)
        host_job_end(host, job, 0, &error);
}

void host_dispatch(host_server *host)
{
    host_copy_answer(host);
    host->next_start_ns = INT64_MAX;
    host->dispatched_ns = pf_monotonic_ns();
    for (host_graph *graph = host->active; graph; graph = graph->active_next)
        host_turn_pass(graph, host->dispatched_ns);
    for (unsigned lane = 0; lane < HOST_LONG; lane++) {
        host_job *job;
        while ((job = choose(host, (host_lane)lane, pf_monotonic_ns())))
            start(host, job);
    }
    host_jobs_trim(host);
}

int64_t host_next_start(const host_server *host)
{
    int64_t next = host->next_start_ns, now = pf_monotonic_ns();
    for (const host_graph *graph = host->active; graph; graph = graph->active_next) {
        if (graph->queue && graph->not_before_ns > now && graph->not_before_ns < next)
            next = graph->not_before_ns;
        for (const host_job *job = graph->queue; job; job = job->queued_next) {
            int64_t until_ns = held_until(job);
            next = until_ns > host->dispatched_ns && until_ns < next ? until_ns : next;
        }
    }
    return next;
}
