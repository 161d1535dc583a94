/*
 * Runs optimize and gc for each graph, in rounds.
 *
 * A round is a sequence of jobs: optimize of each branch, then gc. Each is the ordinary operation, with its thresholds
 * as conditions (`--if-fragments`, `--if-frees`), so the runner decides whether there is any work. Such a job takes a
 * slot that no user wants, until it has waited long. A graph has one at most, and none starts during a user's optimize
 * or gc. A failed job does not end its round, because gc may free the space that optimize lacked. Each failed round in
 * a row doubles the pause.
 *
 * A graph whose settings request a task has a schedule, which survives restarts (schedule.c). Any other graph gets only
 * a gc that keeps all history, and only after it has changed. So without a setting the host adds no generation, and
 * leaves idle graphs closed.
 *
 * A round begins early when a graph has used up half of the room that the last round left below its quota, or when
 * a write has failed with QUOTA. A refused load leaves the graph below its quota, so such a round frees all that it may. Under
 * "fit_quota", each gc also expires the oldest history of the writers that commit near the quota (coord/gc/gc_fit.h), and writes
 * wait for a round instead of failing. While any does, they alone decide when one begins (room.c).
 *
 * While the continuous copy reads commits, gc cannot expire them. So where space is short, any gc first waits until the
 * commits before it are copied, unless the copy fails or takes long.
 */
#include "host/scheduler/scheduler.h"
#include "ops/table.h"
#include "platform/check.h"
#include <stdlib.h>
#include <string.h>

#define SECOND_NS       INT64_C(1000000000)
#define COPY_WAIT_NS    (30 * SECOND_NS)
#define QUOTA_PART      16u /* freeing this part of the quota is always worth a gc */
#define EARLY_FACTOR    20  /* an early round follows a pause of a second, and so many times the last one's work */
#define EARLY_DOUBLINGS 5u  /* of that pause, by failures */
#define DORMANT_PAUSES  35  /* that a closed, unchanged graph skips, unless it has maintenance settings of its own */

const char *const host_task_names[HOST_TASKS] = {[HOST_OPTIMIZE] = "optimize", [HOST_GC] = "gc"};
const char *const host_outcome_names[HOST_OUTCOMES] = {
    [HOST_DONE] = "done", [HOST_NOTHING] = "nothing", [HOST_FAILED] = "failed"};

static bool has_tasks(const host_graph_config *config)
{
    return !config->refuses_writes && (config->maintenance.optimize.on || config->maintenance.gc.on);
}

static bool has_schedule(const host_graph_config *config)
{
    return has_tasks(config) && (config->maintenance.optimize.on || host_gc_is_requested(config));
}

const char *host_maintenance_state(const host_graph *graph, int64_t now)
{
    const host_maintenance *own = &graph->maintenance;
    if (own->job && !own->job->unrequested)
        return own->job->state == HOST_WAITING ? "waiting" : "running";
    if (!has_schedule(&graph->config))
        return "off";
    return own->failures > 0 && own->next_ns > pf_schedule_at(now) ? "backing-off" : "idle";
}

/* ---- gc and the continuous copy ---- */

static bool waits_for_copy(const host_job *job)
{
    const host_graph *graph = job->graph;
    const bool is_short = graph->disk_bytes >= graph->config.quota / 2 || host_room_is_awaited(graph);
    return job->command == &op_gc_def && graph->config.quota > 0 && is_short && graph->copy.followed &&
           !graph->copy.failed && graph->copy.behind_since_ns != 0;
}

void host_gc_request_copy(const host_job *job)
{
    if (waits_for_copy(job))
        job->graph->copy.awaited = job->graph->copy.changes;
}

int64_t host_gc_held_until(const host_job *job)
{
    const host_copy *copy = &job->graph->copy;
    const bool is_held =
        waits_for_copy(job) && copy->awaited > copy->copied && copy->behind_since_ns <= job->submitted_ns;
    return is_held ? job->submitted_ns + COPY_WAIT_NS : 0;
}

/* ---- the job ---- */

static bool is_full(const host_graph *graph)
{
    return graph->config.quota > 0 && graph->disk_bytes >= graph->config.quota;
}

static bool lacks_room(const host_graph *graph)
{
    return is_full(graph) || graph->maintenance.after_refusal;
}

/* Has the graph stayed full after a round in which all of its history was old enough to expire? Then only a purge can
 * help, by releasing the active log segment and the last deleted rows. Earlier, or under a retention of several
 * generations, it would only add files and push the user's commits out of the history. Under "fit_quota" all
 * history may expire, so a purge is the last resort of a waiting write, once for each state of the graph. */
static bool needs_purge(const host_graph *graph)
{
    const host_maintenance *own = &graph->maintenance;
    uint64_t age_seconds = 0;
    if (host_fits_quota(&graph->config))
        return own->is_final && own->room == HOST_ROOM_UNKNOWN;
    (void)host_parse_duration(graph->config.retention.older_than, &age_seconds); /* it may be empty */
    return graph->config.retention.keep <= 1 && own->full_ns != 0 && own->ended_ns > own->full_ns &&
           (uint64_t)((own->ended_ns - own->full_ns) / SECOND_NS) >= age_seconds &&
           graph->disk_measured_ns > own->ended_ns;
}

/* A threshold that suits large graphs could never be reached within a small quota. */
static uint64_t bound_by_quota(const host_graph *graph, uint64_t bytes)
{
    const uint64_t part = graph->config.quota / QUOTA_PART;
    return part > 0 && (bytes == 0 || part < bytes) ? part : bytes;
}

static uint64_t choose_dead_bytes(const host_graph *graph)
{
    const uint64_t bytes = graph->config.maintenance.optimize.dead_bytes;
    return host_fits_quota(&graph->config) ? bound_by_quota(graph, bytes) : bytes;
}

/* Should optimize free all the space of this branch that it can? That adds a commit, so under "fit_quota" it takes a waiting
 * write whose token may write the branch. */
static bool must_reclaim(const host_graph *graph, const char *branch)
{
    if (host_fits_quota(&graph->config))
        return host_room_is_asked_of(graph, branch);
    return lacks_room(graph) && host_expires_history(&graph->config);
}

static host_job *make_optimize(host_graph *graph)
{
    const host_optimize_config *wanted = &graph->config.maintenance.optimize;
    op_call call = {.op = &op_optimize_def};
    PF_ASSERT(wanted->on && graph->maintenance.branch < wanted->branch_count);
    const bool reclaims = must_reclaim(graph, wanted->branches[graph->maintenance.branch]);
    op_set_text(&call, "branch", wanted->branches[graph->maintenance.branch]);
    call.values[op_field_index(call.op, "compress")].denied = wanted->keeps_compression;
    if (reclaims && needs_purge(graph)) {
        op_set_number(&call, "purge", 1);
    } else {
        op_set_number(&call, "if-fragments", wanted->fragments);
        op_set_number(&call, "if-edits", wanted->edits);
        op_set_number(&call, "if-dead", reclaims ? 1 : choose_dead_bytes(graph));
    }
    return host_job_make_own(graph, &call);
}

static uint64_t choose_gc_bytes(const host_graph *graph)
{
    return lacks_room(graph) ? 1 : bound_by_quota(graph, graph->config.maintenance.gc.bytes);
}

static host_job *make_gc(host_graph *graph)
{
    const host_retention *retention = &graph->config.retention;
    op_call call = {.op = &op_gc_def};
    PF_ALWAYS(graph->config.maintenance.gc.on);
    op_set_number(&call, "if-frees", choose_gc_bytes(graph));
    op_set_number(&call, "keep", retention->keep);
    op_set_text(&call, "older-than", retention->older_than[0] ? retention->older_than : NULL);
    op_set_number(&call, "drop-metadata", retention->drop_metadata);
    host_job *job = host_job_make_own(graph, &call);
    if (job)
        job->unrequested = !host_gc_is_requested(&graph->config);
    return job;
}

/* ---- rounds ---- */

/* The next task of the round from here on that the configuration asks for; HOST_TASKS: the round is over. */
static host_task next_task(const host_maintenance_config *wanted, host_task task, uint32_t branch)
{
    if (task == HOST_OPTIMIZE && wanted->optimize.on && branch < wanted->optimize.branch_count)
        return HOST_OPTIMIZE;
    return task <= HOST_GC && wanted->gc.on ? HOST_GC : HOST_TASKS;
}

static void plan_round(host_graph *graph)
{
    graph->maintenance.next_ns = pf_schedule_ns() + (int64_t)host_maintenance_pause(graph) * SECOND_NS;
}

static void keep_plan(host_graph *graph)
{
    if (has_schedule(&graph->config))
        host_schedule_keep(graph);
}

static void begin_round(host_graph *graph)
{
    host_maintenance *own = &graph->maintenance;
    host_room_begin_round(graph);
    own->in_round = true;
    own->changed = false;
    own->busy_ns = 0;
    own->task = HOST_OPTIMIZE;
    own->branch = 0;
}

static void fail_round(host_graph *graph)
{
    host_maintenance *own = &graph->maintenance;
    own->failures += !own->round_failed;
    own->round_failed = true;
    plan_round(graph);
    keep_plan(graph);
}

static void leave_round(host_graph *graph)
{
    host_maintenance *own = &graph->maintenance;
    const unsigned doublings = own->failures < EARLY_DOUBLINGS ? own->failures : EARLY_DOUBLINGS;
    host_room_end_round(graph);
    own->in_round = own->round_failed = false;
    own->least_bytes = graph->disk_bytes;
    own->ended_ns = pf_monotonic_ns();
    own->early_ns = pf_schedule_at(own->ended_ns) + ((HOST_EARLY_ROUND_NS + own->busy_ns * EARLY_FACTOR) << doublings);
    plan_round(graph);
}

static void end_round(host_graph *graph)
{
    if (!graph->maintenance.round_failed)
        graph->maintenance.failures = 0;
    leave_round(graph);
    keep_plan(graph);
}

static void log_early_expiry(const host_graph *graph, const st_node *early)
{
    const st_node *generations = op_member(early, "generations"), *bytes = op_member(early, "bytes");
    const st_node *kept = op_member(early, "kept_seconds");
    if (generations && bytes && kept && generations->text && bytes->text && kept->text)
        host_log("warn", "history-expired-early", "graph=%u generations=%llu bytes=%llu kept_seconds=%llu",
                 graph->number, strtoull(generations->text, NULL, 10), strtoull(bytes->text, NULL, 10),
                 strtoull(kept->text, NULL, 10));
}

/* Logs the history that the job has expired early. Returns whether it has changed anything. */
static bool read_result(const host_job *job)
{
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t line = 0;
    const pf_buffer *said = &job->output[0];
    bool did = true; /* also when it cannot be told */
    if (said->length > 0 && st_tree_parse((const char *)said->data, said->length, HOST_NODES_MAX, &tree, &problem,
                                          &line, NULL) == SLUICE_OK) {
        const st_node *root = st_tree_root(tree);
        const st_node *commit = root->kind == ST_NODE_OBJECT ? st_node_member(root, "commit") : NULL;
        const st_node *files = root->kind == ST_NODE_OBJECT ? st_node_member(root, "files") : NULL;
        const st_node *generations = root->kind == ST_NODE_OBJECT ? st_node_member(root, "generations") : NULL;
        log_early_expiry(job->graph, op_member(root, "early"));
        if (commit)
            did = commit->kind == ST_NODE_OBJECT;
        else if (files && generations && files->kind == ST_NODE_NUMBER && generations->kind == ST_NODE_NUMBER)
            did = strcmp(files->text, "0") != 0 || strcmp(generations->text, "0") != 0;
    }
    st_tree_free(tree);
    return did;
}

static void job_ended(host_server *host, host_job *job)
{
    (void)host;
    host_graph *graph = job->graph;
    host_maintenance *own = &graph->maintenance;
    host_task task = own->task;
    PF_ASSERT(own->job == job);
    own->job = NULL;
    if (job->cancelled || job->started_ns == 0) {
        own->after_refusal = own->is_final = false; /* waiting writes get another round */
        leave_round(graph);
        return;
    }
    bool failed = job->failed.code != SLUICE_OK || job->exit != 0;
    host_outcome outcome = failed ? HOST_FAILED : read_result(job) ? HOST_DONE : HOST_NOTHING;
    own->runs[task][outcome]++;
    if (task == HOST_GC && outcome == HOST_DONE) {
        graph->shared->account.collections++;
        own->relieved_ns = job->ended_ns; /* a write that was refused meanwhile may fit now */
    }
    own->busy_ns += job->ended_ns - job->started_ns;
    if (failed)
        fail_round(graph);
    own->branch++;
    own->task = next_task(&graph->config.maintenance, task == HOST_GC ? HOST_TASKS : task, own->branch);
    if (own->task == HOST_TASKS)
        end_round(graph);
    if (outcome != HOST_NOTHING) {
        own->ran = true;
        own->last_task = task;
        own->last_outcome = outcome;
        own->last_us = pf_wall_us();
    }
    host_log(failed                 ? "warn"
             : outcome == HOST_DONE ? "info"
                                    : "debug",
             "maintenance-ended", "graph=%u task=%s outcome=%s exit=%d milliseconds=%lld failures=%u", graph->number,
             host_task_names[task], host_outcome_names[outcome],
             failed ? sluice_status_exit(job->failed.code) + job->exit : 0,
             (long long)((job->ended_ns - job->started_ns) / 1000000), own->failures);
}

void host_maintenance_stop(host_server *host, host_graph *graph)
{
    host_job *job = graph->maintenance.job;
    sluice_error error = {0};
    if (!job)
        return;
    job->cancelled = true;
    if (job->state == HOST_WAITING) {
        (void)pf_fail(&error, SLUICE_CANCELLED, "it is no longer needed");
        host_job_end(host, job, 0, &error);
    } else if (job->runner && job->outcome_checks == 0) {
        pf_child_interrupt(&job->runner->child);
    }
}

static bool is_same_retention(const host_retention *one, const host_retention *other)
{
    return one->keep == other->keep && strcmp(one->older_than, other->older_than) == 0 &&
           one->drop_metadata == other->drop_metadata && one->fit_quota == other->fit_quota;
}

void host_maintenance_reconfigure(host_server *host, host_graph *graph, const host_graph_config *next)
{
    host_maintenance *own = &graph->maintenance;
    const host_graph_config *old = &graph->config;
    const bool same_retention = is_same_retention(&old->retention, &next->retention);
    if (next->refuses_writes)
        host_maintenance_stop(host, graph);
    /* A gc that waits in the queue must not apply a retention that has been withdrawn. */
    if (own->task == HOST_GC && (!same_retention || !next->maintenance.gc.on))
        host_maintenance_stop(host, graph);
    own->changed |= !same_retention || old->quota != next->quota;
    host_room_forget(graph);
    if (old->quota != next->quota) { /* the refused writes may fit now */
        own->after_refusal = false;
        own->relieved_ns = pf_monotonic_ns();
    }
    if (has_schedule(old) && !has_schedule(next)) {
        own->failures = 0;
        if (graph->volume) /* else the note is only out of date, which its reader allows for */
            host_schedule_forget(graph);
    }
    if (has_schedule(old) != has_schedule(next) || old->maintenance.every_seconds != next->maintenance.every_seconds)
        own->next_ns = 0;
}

/* Is somebody doing the same? */
static bool is_at_work(const host_server *host, const host_graph *graph)
{
    for (const host_job *job = host->newest; job; job = job->previous) {
        if (job->state == HOST_WAITING && host_room_is_awaited(graph)) /* it may be waiting for this round */
            continue;
        if (job->graph == graph && job->state != HOST_ENDED &&
            (strcmp(job->command->name, "optimize") == 0 || strcmp(job->command->name, "gc") == 0))
            return true;
    }
    return false;
}

/* A user's gc would wait for the claim of one that no setting has asked for. A gc may be killed at any point. */
static void yield_to_user(host_server *host, host_graph *graph)
{
    const host_job *own = graph->maintenance.job;
    if (!own || !own->unrequested || own->cancelled)
        return;
    for (const host_job *job = host->newest; job && job != own; job = job->previous) {
        if (job->graph == graph && job->state != HOST_ENDED && job->command == own->command) {
            if (own->runner && own->outcome_checks == 0) /* it polls for interrupts only while it deletes */
                host_runner_kill(own->runner);
            host_maintenance_stop(host, graph);
            return;
        }
    }
}

static bool is_filling_up(const host_graph *graph)
{
    const uint64_t quota = graph->config.quota;
    if (graph->disk_measured_ns < graph->maintenance.ended_ns) /* the last round may have made room */
        return false;
    return is_full(graph) || (quota > 0 && graph->disk_bytes >= graph->maintenance.least_bytes / 2 + quota / 2);
}

/* A default must not keep a host busy with opening thousands of idle graphs. */
static bool is_dormant(const host_graph *graph)
{
    const unsigned settings = HOST_SET_INTERVAL | HOST_SET_OPTIMIZE | HOST_SET_GC;
    return !graph->samples && !graph->maintenance.changed && !(graph->config.stated & settings) && !is_full(graph);
}

static bool is_due(const host_graph *graph, int64_t now)
{
    const host_maintenance *own = &graph->maintenance;
    const int64_t pause_ns = (int64_t)graph->config.maintenance.every_seconds * SECOND_NS;
    /* Measurements come at any time, so one alone starts no round while a test holds the clock. */
    const bool awaits_step = pf_schedule_is_held() && pf_schedule_between(graph->disk_measured_ns, now) <= 0;
    const bool may_begin_early = pf_schedule_at(now) >= own->early_ns && !awaits_step;
    const bool has_changed = own->changed && own->room == HOST_ROOM_UNKNOWN;
    if (own->in_round)
        return true;
    if (host_room_is_awaited(graph))
        return host_room_needs_round(graph);
    if (may_begin_early && (host_has_new_refusal(graph) || (has_changed && is_filling_up(graph))))
        return true;
    return pf_schedule_at(now) >= own->next_ns + (is_dormant(graph) ? DORMANT_PAUSES * pause_ns : 0);
}

static void start_task(host_server *host, host_graph *graph, int64_t now)
{
    host_maintenance *own = &graph->maintenance;
    if (own->next_ns == 0 && !host_schedule_read(graph)) {
        plan_round(graph);
        keep_plan(graph);
    }
    if (!is_due(graph, now) || is_at_work(host, graph))
        return;
    if (!own->in_round)
        begin_round(graph);
    own->task = next_task(&graph->config.maintenance, own->task, own->branch);
    if (own->task == HOST_TASKS) {
        end_round(graph);
        return;
    }
    own->job = own->task == HOST_OPTIMIZE ? make_optimize(graph) : make_gc(graph);
    if (!own->job) {
        fail_round(graph);
        leave_round(graph);
        return;
    }
    host_log("debug", "maintenance-started", "graph=%u task=%s", graph->number, host_task_names[own->task]);
    own->job->tell_maker = job_ended;
    host_gc_request_copy(own->job);
    host_job_add(host, own->job);
}

/* False when no more graphs can be opened for now. */
static bool open_if_due(host_server *host, host_graph *graph, int64_t now)
{
    host_maintenance *own = &graph->maintenance;
    const bool scheduled = has_schedule(&graph->config);
    own->full_ns = !is_full(graph) ? 0 : own->full_ns ? own->full_ns : now;
    yield_to_user(host, graph);
    if (own->job || !host_graph_is_served(graph))
        return true;
    if (!has_tasks(&graph->config) || !(scheduled || own->changed || own->failures > 0)) {
        own->in_round = own->round_failed = false;
        own->next_ns = 0;
        return true;
    }
    if (own->next_ns == 0 && !scheduled)
        plan_round(graph);
    if (own->next_ns != 0 && !is_due(graph, now))
        return true;
    sluice_status status = host_graph_activate(host, graph, HOST_IF_ROOM, NULL);
    if (status == SLUICE_OK) {
        start_task(host, graph, now);
    } else if (status != SLUICE_QUEUE_FULL) {
        if (host_room_is_awaited(graph) && !own->in_round) /* its writes must not wait for ever */
            begin_round(graph);
        fail_round(graph);
        leave_round(graph);
    }
    return status != SLUICE_QUEUE_FULL;
}

void host_maintenance_tick(host_server *host, int64_t now)
{
    if (host->draining || host->role != HOST_PRIMARY)
        return;
    for (host_graph *graph = host->active; graph; graph = graph->active_next) {
        if (host_room_is_awaited(graph)) /* it is open, whatever stops the next loop */
            (void)open_if_due(host, graph, now);
    }
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        host_expire_loads(host, graph, now);
        if (!open_if_due(host, graph, now))
            return;
    }
}
