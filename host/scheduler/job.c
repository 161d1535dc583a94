/*
 * Jobs: admission, queues, the choice of who is next, and ends (see host/host.h).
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
#include "coord/pool/memory.h"
#include "host/catalog/catalog.h"
#include "host/monitor/audit.h"
#include "host/monitor/monitor.h"
#include "host/runner/files.h"
#include "host/scheduler/scheduler.h"
#include "host/socket/access.h"
#include "host/socket/socket.h"
#include "ops/remote/protocol.h"
#include "ops/table.h"
#include "platform/check.h"
#include "platform/reason.h"
#include "platform/s3/store_failure.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STRIDE            (UINT64_C(1) << 20)
#define SLICE_NS          INT64_C(100000000)
#define POSTPONE_LEAST_NS INT64_C(5000000)
#define POSTPONE_MOST_NS  INT64_C(500000000)
#define FOLLOWERS_MAX     16u /* of one graph */
#define SHARES_MAX        8u
#define MEMORY_LEAST      (UINT64_C(64) << 20) /* a job with less is of no use */

host_job *host_job_find(host_server *host, const pf_id *id)
{
    host_job *job = host->newest;
    while (job && !pf_id_equal(&job->id, id))
        job = job->previous;
    return job;
}

static void drop_request(host_job *job)
{
    free(job->line);
    job->line = NULL;
    free(job->statement.masked);
    job->statement.masked = NULL;
    for (uint32_t i = 0; i < job->descriptor_count; i++)
        pf_descriptor_close(&job->descriptors[i]);
    job->descriptor_count = 0;
}

void host_job_free(host_job *job)
{
    drop_request(job);
    pf_buffer_free(&job->record);
    pf_buffer_free(&job->output[0]);
    pf_buffer_free(&job->output[1]);
    free(job);
}

static void link_job(host_server *host, host_job *job)
{
    host->changes++;
    job->submitted_ns = pf_monotonic_ns();
    job->previous = host->newest;
    if (host->newest)
        host->newest->next = job;
    else
        host->oldest = job;
    host->newest = job;
}

static void unlink_job(host_server *host, host_job *job)
{
    if (job->previous)
        job->previous->next = job->next;
    else
        host->oldest = job->next;
    if (job->next)
        job->next->previous = job->previous;
    else
        host->newest = job->previous;
}

static void forget_oldest_ended(host_server *host)
{
    for (host_job *job = host->oldest; job && host->ended > HOST_ENDED_KEPT;) {
        host_job *next = job->next;
        if (job->state == HOST_ENDED) {
            unlink_job(host, job);
            host_job_free(job);
            host->ended--;
        }
        job = next;
    }
}

/* ---- queues ---- */

static void enqueue(host_job *job, bool first)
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

static void dequeue(host_job *job)
{
    host_job **at = &job->graph->queue;
    while (*at != job)
        at = &(*at)->queued_next;
    *at = job->queued_next;
    job->queued_next = NULL;
    job->graph->queued--;
}

/* One writer at a time; readers beside it. */
static bool one_at_a_time(const host_graph *graph)
{
    return graph->mode != HOST_OPTIMISTIC;
}

/* The workers that a job with a pool may have: its graph's share of them. */
static uint32_t share_of(const host_server *host, const host_graph *graph)
{
    uint64_t share = graph->leaving ? 1 : (uint64_t)host->config.workers * graph->config.weight / host->weights;
    return share > 0 ? (uint32_t)share : 1;
}

/* Of one job: as configured, else its graph's share of half of what there is. Most graphs of a large host are idle,
 * so a share is never less than one part in SHARES_MAX; has_memory bounds the sum. */
static uint64_t memory_of(const host_server *host, const host_graph *graph)
{
    uint64_t weights = host->weights + (graph->leaving ? graph->config.weight : 0);
    if (graph->config.memory)
        return graph->config.memory;
    if (weights > (uint64_t)SHARES_MAX * graph->config.weight)
        weights = (uint64_t)SHARES_MAX * graph->config.weight;
    uint64_t memory = host->memory / 2 / weights * graph->config.weight / graph->config.max_jobs;
    return memory > MEMORY_LEAST ? memory : MEMORY_LEAST;
}

/* Jobs of all graphs together stay below what there is: where shares would be too small to work with, jobs wait. One
 * may always run. */
static bool has_memory(const host_server *host, const host_graph *graph)
{
    return host->memory_used == 0 || host->memory_used + memory_of(host, graph) <= host->memory / 4 * 3;
}

static int64_t held_until(const host_job *job)
{
    const host_runner *home = host_step_home(job);
    const int64_t for_home = home && home->job ? job->step.home_until_ns : 0;
    const int64_t for_turn = host_turn_held_until(job), for_group = host_group_held_until(job);
    const int64_t later = for_home > for_turn ? for_home : for_turn;
    return later > for_group ? later : for_group;
}

static uint32_t count_towards_max_jobs(const host_graph *graph)
{
    return graph->running - graph->in_lane[HOST_FOLLOW] - (one_at_a_time(graph) ? graph->writing : 0);
}

/* Waits for others so long; then it has its turn among them. */
static bool is_patient(const host_job *job, int64_t now)
{
    return job->low && now - job->submitted_ns < HOST_PATIENCE_MS * INT64_C(1000000);
}

static bool is_full(const host_server *host, host_lane lane, uint32_t more)
{
    return lane != HOST_FOLLOW && host->used[lane] + more > host->config.workers;
}

static bool may_take_extra_place(const host_server *host, const host_job *job)
{
    return !job->low && !job->graph->outranked && job->graph->in_lane[job->lane] == 0 &&
           host->extra < host_open_limit(host) / 2 + 1;
}

static bool may_exceed_max_jobs(const host_job *job)
{
    const uint32_t *running = job->graph->in_lane;
    return job->lane == HOST_SMALL && running[HOST_SMALL] == 0 &&
           (job->statement.timed ? job->statement.may_try : running[HOST_LONG] > 0);
}

/* Of the graph's queue, in the order in which they came, the first that may begin beside what runs. Where writers come
 * one at a time, the first of them is next, whatever its lane. */
static host_job *first_waiting(const host_graph *graph, bool low, host_lane lane, int64_t now)
{
    bool serial = one_at_a_time(graph), blocked = serial && graph->writing > 0;
    const uint32_t beside = count_towards_max_jobs(graph);
    for (host_job *job = graph->queue; job; job = job->queued_next) {
        if (job->low != low)
            continue;
        bool writer = serial && !job->reads;
        if (job->lane == lane && held_until(job) <= now &&
            (writer ? !blocked : lane == HOST_FOLLOW || beside < graph->config.max_jobs + may_exceed_max_jobs(job)))
            return job;
        blocked |= writer && !job->step.wants_turn;
    }
    return NULL;
}

static host_job *first_of_lane(const host_graph *graph, host_lane lane, int64_t now)
{
    host_job *job = first_waiting(graph, false, lane, now);
    return job ? job : first_waiting(graph, true, lane, now);
}

/* The first waiting job of this lane that its graph lets start now. */
static host_job *eligible(const host_server *host, const host_graph *graph, host_lane lane, int64_t now)
{
    if (!graph->queue || graph->not_before_ns > now || !has_memory(host, graph) ||
        (graph->change && graph->runners > 0) ||
        (lane == HOST_SMALL && (graph->throttled || !host_runner_can_start(host, graph))))
        return NULL;
    host_job *job = first_of_lane(graph, lane, now);
    const host_job *large = job && lane == HOST_SMALL ? first_of_lane(graph, HOST_POOL, now) : NULL;
    /* Or a stream of small jobs would take each of max_jobs as it becomes free. */
    const bool yields = large && large->submitted_ns < job->submitted_ns && !is_patient(large, now) &&
                        count_towards_max_jobs(graph) + 1 == graph->config.max_jobs &&
                        (!is_full(host, HOST_POOL, large->workers) || may_take_extra_place(host, large));
    return yields ? NULL : job;
}

/* From when a full lane gives extra places. */
static int64_t extra_place_from(const host_server *host, host_lane lane, int64_t now)
{
    uint32_t young = 0;
    int64_t first_old_ns = INT64_MAX;
    for (const host_graph *graph = host->active; graph; graph = graph->active_next) {
        int64_t old_ns = graph->started_ns[lane] + SLICE_NS;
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
        if (is_full(host, lane, job->workers)) {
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

static void charge(host_server *host, host_job *job)
{
    host_graph *graph = job->graph;
    if (graph->pass[job->lane] < host->pass[job->lane])
        graph->pass[job->lane] = host->pass[job->lane];
    host->pass[job->lane] = graph->pass[job->lane];
    graph->pass[job->lane] += STRIDE * job->workers / graph->config.weight;
}

static uint64_t reserved_by(const host_job *job)
{
    return job->lane == HOST_FOLLOW ? 0 : job->memory;
}

static bool needs_reserve(const host_job *job)
{
    return job->command == &op_gc_def || job->command == &op_recover_def;
}

void host_job_begin(host_server *host, host_job *job)
{
    host->changes++;
    dequeue(job);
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

void host_job_lengthen(host_server *host, host_job *job)
{
    if (job->lane != HOST_SMALL || host->used[HOST_LONG] > host_open_limit(host) / 2) /* each costs descriptors */
        return;
    leave_lane(host, job);
    job->lane = HOST_LONG;
    enter_lane(host, job);
}

static void start(host_server *host, host_job *job)
{
    sluice_error error = {0};
    host_job_begin(host, job);
    job->end_by_ns = job->graph->config.deadline_seconds
                         ? pf_monotonic_ns() + (int64_t)job->graph->config.deadline_seconds * 1000000000
                         : INT64_MAX;
    job->graph->running++;
    job->graph->writing += !job->reads;
    job->statement.beyond_max_jobs =
        (job->reads || !one_at_a_time(job->graph)) && count_towards_max_jobs(job->graph) > job->graph->config.max_jobs;
    job->graph->started_ns[job->lane] = pf_monotonic_ns();
    enter_lane(host, job);
    job->extra = is_full(host, job->lane, 0);
    host->extra += job->extra;
    if (needs_reserve(job))
        host_reserve_lend(host, job->graph);
    job->memory = memory_of(host, job->graph);
    host->memory_used += reserved_by(job);
    if (host_runner_start(host, job, &error) != SLUICE_OK)
        host_job_end(host, job, 0, &error);
}

void host_dispatch(host_server *host)
{
    host->next_start_ns = INT64_MAX;
    host->dispatched_ns = pf_monotonic_ns();
    for (host_graph *graph = host->active; graph; graph = graph->active_next)
        host_turn_pass(graph, host->dispatched_ns);
    for (unsigned lane = 0; lane < HOST_LONG; lane++) {
        host_job *job;
        while ((job = choose(host, (host_lane)lane, pf_monotonic_ns())))
            start(host, job);
    }
    forget_oldest_ended(host);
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

/* ---- admission ---- */

/* How many of its kind wait: where writers come one at a time, readers stand in no line with them. The supervisor's own
 * jobs are in nobody's way. */
static uint32_t count_waiting(const host_graph *graph, bool reads)
{
    uint32_t count = 0;
    for (const host_job *job = graph->queue; job; job = job->queued_next)
        count += !job->low && (!one_at_a_time(graph) || job->reads == reads);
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

static sluice_status admit(host_server *host, host_job *job, sluice_error *err)
{
    if (host->draining)
        return pf_fail(err, SLUICE_WRITER_BUSY, "the supervisor is shutting down and accepts no more jobs");
    if (!job->graph->ready) {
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
    host_job_add(host, job);
    return SLUICE_OK;
}

void host_job_add(host_server *host, host_job *job)
{
    link_job(host, job);
    job->in_doubt = job->fates > 0; /* from the ledger of a host that was killed */
    job->graph->held += job->descriptor_count;
    uint32_t share = share_of(host, job->graph);
    unsigned enough = co_memory_workers(memory_of(host, job->graph));
    share = share < enough ? share : enough;
    job->workers = job->lane != HOST_POOL ? 1 : job->workers == 0 || job->workers > share ? share : job->workers;
    host_step_admit(job);
    host_ledger_note(job);
    enqueue(job, false);
}

void host_job_add_repeated(host_server *host, host_job *job)
{
    link_job(host, job);
    job->repeated = true;
    job->state = HOST_ENDED;
    job->ended_ns = job->submitted_ns;
    host->ended++;
}

/* ---- the supervisor's own ---- */

static sluice_status put_request(pf_buffer *line, const op_call *call)
{
    st_json json;
    st_json_begin(&json, line);
    st_json_object(&json);
    st_json_name(&json, "params");
    st_json_object(&json);
    st_json_name(&json, "request");
    op_request_encode(call, &json);
    st_json_object_end(&json);
    st_json_object_end(&json);
    PF_TRY(st_json_end(&json, false, NULL));
    return pf_buffer_append(line, "", 1, NULL);
}

host_job *host_job_make(host_graph *graph, const op_def *op)
{
    host_job *job = calloc(1, sizeof *job);
    if (!job)
        return NULL;
    job->id = pf_id_new();
    job->operation = pf_id_new();
    job->command = op;
    job->reads = !(op->traits & OP_WRITES);
    job->lane = HOST_POOL;
    job->graph = graph;
    job->user = pf_user();
    job->workers = 1;
    job->start_by_ns = job->end_by_ns = INT64_MAX;
    return job;
}

host_job *host_job_make_own(host_graph *graph, const op_call *call)
{
    pf_buffer line = {0};
    host_job *job = put_request(&line, call) == SLUICE_OK ? host_job_make(graph, call->op) : NULL;
    if (!job) {
        pf_buffer_free(&line);
        return NULL;
    }
    job->length = line.length - 1;
    job->line = (char *)line.data; /* the job's from here on */
    job->low = true;
    return job;
}

/* ---- ends ---- */

static void give_back(host_server *host, host_job *job)
{
    job->graph->running--;
    job->graph->writing -= !job->reads;
    leave_lane(host, job);
    job->lane = job->lane == HOST_LONG ? HOST_SMALL : job->lane;
    host->memory_used -= reserved_by(job);
    job->graph->idle_since_ns = pf_monotonic_ns();
    if (needs_reserve(job))
        host_reserve_return(host, job->graph);
    if (!job->reads)
        host_usage_changed(job->graph);
}

static bool is_cancelled(const host_job *job)
{
    return job->failed.code == SLUICE_CANCELLED || (job->reads && job->code == SLUICE_CANCELLED);
}

static void count_end(const host_job *job)
{
    host_graph *graph = job->graph;
    bool failed = job->failed.code != SLUICE_OK;
    int status = failed ? sluice_status_exit(job->failed.code) : job->exit;
    if (status != 0)
        graph->failed += !(job->reads && is_cancelled(job));
    else
        graph->done++;
    if (status >= 0 && status < (int)HOST_EXITS)
        graph->exits[status]++;
    if (job->started_ns)
        host_count_seconds(&graph->took, job->ended_ns - job->started_ns);
}

void host_job_end(host_server *host, host_job *job, int exit, const sluice_error *failed)
{
    PF_ASSERT(job->state != HOST_ENDED);
    host->changes++;
    if (job->state == HOST_WAITING) {
        dequeue(job);
    } else if (!job->carried) {
        host_group_end(host, job, NULL, 0);
        give_back(host, job);
    }
    job->state = HOST_ENDED;
    job->exit = exit;
    job->ended_ns = pf_monotonic_ns();
    if (failed) {
        job->failed = *failed;
        if (job->in_doubt) {
            job->failed.committed = job->failed.acknowledged = SLUICE_UNKNOWN;
            pf_hint(&job->failed, "retry with this operation id to learn the outcome");
        }
        if (job->failed.operation_id[0] == '\0')
            pf_id_text(&job->operation, job->failed.operation_id);
    }
    if (failed) {
        job->code = failed->code;
        job->of_store = pf_is_store_failure(failed);
        (void)snprintf(job->reason, sizeof job->reason, "%s", failed->message);
    }
    host_step_ended(job);
    job->runner = NULL;
    host_slow_note(job);
    if (exit != 0 || failed)
        host_log(failed && !is_cancelled(job) ? "warn" : "info", is_cancelled(job) ? "job-cancelled" : "job-failed",
                 "graph=%u exit=%d attempts=%u code=%s by=%s", job->graph->number,
                 failed ? host_exit_status(failed->code) : exit, job->attempts,
                 job->code ? sluice_status_name(job->code) : "-", host_job_caller(job).text);
    if (!job->low && (host_is_change(job->command) || host_role_of(job->command) == HOST_ADMIN))
        host_audit(host_job_caller(job), op_name(job->command, (char[OP_NAME_BYTES]){0}), job->graph, NULL, job->code);
    host_store_note(host, job);
    if (host_is_change(job->command))
        host_change_ended(host, job);
    else if (job == job->graph->maintenance.job)
        host_maintenance_ended(job->graph, job);
    else if (job == job->graph->lineage.job)
        host_lineage_ended(host, job->graph, job);
    else if (!job->low)
        count_end(job);
    job->graph->held -= job->descriptor_count;
    drop_request(job);
    host_ledger_drop(job);
    pf_buffer_free(&job->record);
    host_rpc_ended(host, job);
    host->ended++;
}

void host_job_return(host_server *host, host_job *job)
{
    job->carried = false;
    if (!job->statement.timeout_given && job->postponed_until_ns == 0)
        job->statement.deadline_ns = 0;
    enqueue(job, true);
    if (job->cancelled)
        (void)host_job_cancel(host, job, NULL); /* never refused for a waiting job */
}

void host_job_declined(host_server *host, host_job *job)
{
    give_back(host, job);
    job->runner = NULL;
    job->attempts--;
    host_job_return(host, job);
}

static void fail_shutdown(const host_job *job, sluice_error *error)
{
    (void)pf_fail(error, job->lane == HOST_FOLLOW ? SLUICE_CANCELLED : SLUICE_WRITER_BUSY, "the host is shutting down");
    pf_details(error, "{\"shutdown\":true}");
}

void host_job_postpone(host_server *host, host_job *job)
{
    const int64_t now = pf_monotonic_ns(), pause_ns = POSTPONE_LEAST_NS + (now - job->submitted_ns) / 8;
    sluice_error error = {0};
    if (host->draining) {
        fail_shutdown(job, &error);
        host_job_end(host, job, 0, &error);
        return;
    }
    job->postponed_until_ns = now + (pause_ns < POSTPONE_MOST_NS ? pause_ns : POSTPONE_MOST_NS);
    host_job_declined(host, job);
}

void host_job_output(host_server *host, host_job *job, unsigned stream, const uint8_t *bytes, size_t length)
{
    pf_buffer *kept = &job->output[stream];
    size_t room = kept->length < HOST_OUTPUT_KEPT ? HOST_OUTPUT_KEPT - kept->length : 0;
    if (!job->truncated[stream])
        job->truncated[stream] =
            pf_buffer_append(kept, bytes, length < room ? length : room, NULL) != SLUICE_OK || length > room;
    host_rpc_output(host, job, stream, bytes, length);
    host_runner_pace(host, job);
}

/* Each crash in a row of a graph's runners doubles the pause before its next job; others go on as before. */
static void back_off(host_graph *graph)
{
    int64_t pause = HOST_BACKOFF_MS;
    for (unsigned i = 1; i < graph->crashes && pause < HOST_BACKOFF_MAX; i++)
        pause *= 2;
    graph->not_before_ns = pf_monotonic_ns() + (pause < HOST_BACKOFF_MAX ? pause : HOST_BACKOFF_MAX) * 1000000;
}

static void end_as_failed(host_server *host, host_job *job)
{
    const sluice_error error = job->failed;
    host_job_end(host, job, 0, &error);
}

/* The job has failed, and its processes are gone. Whether it had committed before, another runner finds out: it keeps
 * the job's place. */
static void look_for_fate(host_server *host, host_job *job)
{
    if (host->over || !job->in_doubt || job->fates++ >= HOST_FATES_MAX) {
        end_as_failed(host, job);
        return;
    }
    job->end_by_ns = pf_monotonic_ns() + HOST_FATE_MS * INT64_C(1000000);
    if (host_runner_start(host, job, NULL) != SLUICE_OK)
        end_as_failed(host, job);
}

void host_job_fate(host_server *host, host_job *job, const host_answer *answer)
{
    sluice_error *error = &job->failed;
    job->in_doubt = answer->fate == CO_FATE_UNKNOWN;
    if (answer->fate == CO_FATE_NOTHING) {
        error->committed = error->acknowledged = SLUICE_FALSE;
        error->hint[0] = '\0';
    } else if (answer->fate == CO_FATE_COMMITTED) {
        error->committed = error->acknowledged = SLUICE_TRUE;
        error->hint[0] = '\0';
        pf_id_text(&answer->commit, error->commit_id);
        pf_hint(error, "it was committed before that; the same request with this operation id gets its result");
    }
    end_as_failed(host, job);
}

static void fail_removed(sluice_error *error)
{
    (void)pf_fail(error, SLUICE_CANCELLED, "the graph was removed");
    pf_hint(error, "ask the host's operator, who has removed it");
}

void host_job_lost(host_server *host, host_job *job, bool crashed, const char *how)
{
    host_graph *graph = job->graph;
    sluice_error error = {0};
    host_group_end(host, job, NULL, 0);
    graph->restarts += !job->reads || !job->cancelled;
    job->in_doubt |= !job->reads && !host_is_change(job->command);
    if (job->fates > 0) {
        look_for_fate(host, job);
        return;
    }
    job->crashes += crashed;
    if (crashed && !job->low) {
        graph->crashes++;
        back_off(graph);
        if (graph->crashes == HOST_CRASHES_MAX)
            host_log("error", "crash-loop", "graph=%u crashes=%u", graph->number, graph->crashes);
    }
    bool partial = job->reads && job->streamed; /* a second run would send the same rows again */
    bool again = !partial && job->crashes < HOST_CRASHES_MAX && job->attempts < HOST_DEATHS_MAX && !job->once &&
                 !job->low && !job->cancelled && !job->late && !host->draining;
    if (again) {
        give_back(host, job);
        job->runner = NULL;
        job->output[0].length = job->output[1].length = 0;
        job->truncated[0] = job->truncated[1] = false;
        enqueue(job, true);
        return;
    }
    bool removed = job->cancelled && graph->leaving && graph->change && !host_is_change(job->command);
    if (removed)
        fail_removed(&error);
    else if (job->cancelled && job->reads && host->draining)
        fail_shutdown(job, &error);
    else if (job->cancelled)
        (void)pf_fail(&error, SLUICE_CANCELLED, "the job was cancelled");
    else if (job->late && pf_monotonic_ns() < job->end_by_ns)
        host_fail_overdue(&error);
    else if (job->late)
        (void)pf_fail(&error, SLUICE_TIMEOUT, "the job ran longer than its graph's deadline of %llu s",
                      (unsigned long long)graph->config.deadline_seconds);
    else
        (void)pf_fail(&error, SLUICE_INTERNAL, "the job's process died %u time%s, the last time by %s", job->attempts,
                      job->attempts == 1 ? "" : "s", how);
    if (partial && !removed) {
        pf_hint(&error, "%s", job->lane == HOST_FOLLOW ? "resume the feed after its last cursor" : OP_HINT_RERUN);
        pf_set_reason(&error, PF_REASON_OUTPUT_INCOMPLETE);
    }
    job->failed = error;
    look_for_fate(host, job);
}

sluice_status host_job_cancel(host_server *host, host_job *job, sluice_error *err)
{
    sluice_error error = {0};
    if (job->state == HOST_ENDED)
        return SLUICE_OK;
    if (job->state == HOST_WAITING) {
        (void)pf_fail(&error, SLUICE_CANCELLED, "the job was cancelled before it began");
        host_job_end(host, job, 0, &error);
        return SLUICE_OK;
    }
    if (job->graph->mode == HOST_QUEUED && !job->reads)
        return pf_fail(err, SLUICE_WRITER_BUSY,
                       "the job has started: in queued mode only waiting jobs can be cancelled");
    job->cancelled = true;
    if (job->runner && job->reads) /* reads do not poll for interrupts, and have nothing to undo */
        host_runner_kill(job->runner);
    else if (job->runner && job->fates == 0)
        pf_child_interrupt(&job->runner->child);
    host_runner_pace(host, job);
    return SLUICE_OK;
}

void host_jobs_abort(host_server *host, const host_graph *graph)
{
    sluice_error error = {0};
    fail_removed(&error);
    for (host_job *job = host->oldest; job; job = job->next) {
        if (job->graph != graph || job->state == HOST_ENDED)
            continue;
        job->cancelled = true;
        if (job->state == HOST_WAITING)
            host_job_end(host, job, 0, &error);
        else if (job->runner && job->fates == 0)
            host_runner_kill(job->runner);
    }
}

void host_job_waiter_left(host_server *host, host_job *job)
{
    if (job->reads && job->attached && !job->waiters)
        (void)host_job_cancel(host, job, NULL); /* never refused for a read */
    host_runner_pace(host, job);
}

void host_jobs_tick(host_server *host, int64_t now)
{
    for (host_job *job = host->oldest; job;) {
        host_job *next = job->next;
        sluice_error error = {0};
        if (job->state == HOST_WAITING && job->attempts == 0 && now >= job->start_by_ns) {
            (void)pf_fail(&error, SLUICE_TIMEOUT, "the job did not begin before its deadline");
            host_job_end(host, job, 0, &error);
        } else if (job->state == HOST_WAITING && job->statement.deadline_ns && now >= job->statement.deadline_ns) {
            host_fail_overdue(&error);
            host_job_end(host, job, 0, &error);
        } else if (job->state == HOST_RUNNING && now >= job->end_by_ns && job->runner) {
            job->late = true;
            host_runner_kill(job->runner);
        } else if (job->state == HOST_RUNNING && job->reads && !job->cancelled && host->draining &&
                   now >= host->reads_end_ns) {
            (void)host_job_cancel(host, job, NULL); /* never refused for a read */
        }
        job = next;
    }
}

/* A graph with a running job makes progress, however long that job is, and so does one that backs off. */
uint32_t host_jobs_stuck(const host_server *host, int64_t now)
{
    int64_t since = now - host->config.stuck_seconds * INT64_C(1000000000);
    uint32_t stuck = 0;
    for (const host_job *job = host->oldest; job; job = job->next) {
        if (job->state == HOST_WAITING && !job->low && job->graph->running == job->graph->in_lane[HOST_FOLLOW])
            stuck +=
                job->submitted_ns < since && job->graph->idle_since_ns < since && job->graph->not_before_ns < since;
    }
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        const host_runner *runner = &host->runners[i];
        int64_t halted_ns = runner->killed_ns ? runner->killed_ns : runner->stopped_since_ns;
        stuck += runner->job && halted_ns != 0 && halted_ns < since;
    }
    return stuck;
}

const char *host_state_name(const host_job *job)
{
    if (job->state == HOST_WAITING)
        return job->fates > 0 ? "settling" : job->attempts > 0 ? "retrying" : "queued";
    if (job->state == HOST_RUNNING)
        return job->cancelled ? "cancelling" : "running";
    if (is_cancelled(job))
        return "cancelled";
    return job->failed.code != SLUICE_OK || job->exit != 0 ? "failed" : "done";
}
