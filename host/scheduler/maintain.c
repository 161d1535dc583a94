/*
 * Looking after graphs: optimize and gc at intervals, where the configuration asks for them (see host/base/host.h).
 *
 * A round is one job after the other: optimize of each branch, then gc. Each is the very command that a person would
 * run, with its thresholds as conditions (`--if-fragments`, `--if-frees`, …), so whether there is anything to do is
 * decided where the graph is open, and most jobs find nothing. Such a job waits in the graph's queue like any other and
 * takes a place that nobody else wants; one that has waited long has its turn among the others. There is never more
 * than one for a graph, and none beside a user's own optimize or gc. One that fails ends the round, and the pause
 * before the next is doubled with each failure in a row. When the next one is due is kept (schedule.c): it is no later
 * for a start in between. */
#include "host/scheduler/scheduler.h"
#include "ops/table.h"
#include "platform/check.h"
#include <string.h>

const char *const host_task_names[HOST_TASKS] = {[HOST_OPTIMIZE] = "optimize", [HOST_GC] = "gc"};
const char *const host_outcome_names[HOST_OUTCOMES] = {
    [HOST_DONE] = "done", [HOST_NOTHING] = "nothing", [HOST_FAILED] = "failed"};

const char *host_maintenance_state(const host_graph *graph, int64_t now)
{
    const host_maintenance *own = &graph->maintenance;
    if (own->job)
        return own->job->state == HOST_WAITING ? "waiting" : "running";
    if (graph->config.maintenance.every_seconds == 0)
        return "off";
    return own->failures > 0 && own->next_ns > now ? "backing-off" : "idle";
}

/* ---- the job ---- */

static host_job *make_job(host_graph *graph)
{
    const host_maintenance_config *wanted = &graph->config.maintenance;
    const host_maintenance *own = &graph->maintenance;
    op_call call = {.op = own->task == HOST_OPTIMIZE ? &op_optimize_def : &op_gc_def};
    if (own->task == HOST_OPTIMIZE) {
        op_set_text(&call, "branch", wanted->branches[own->branch]);
        op_set_number(&call, "if-fragments", wanted->fragments);
        op_set_number(&call, "if-edits", wanted->edits);
        op_set_number(&call, "if-dead", wanted->dead_bytes);
        call.values[op_field_index(call.op, "compress")].denied = wanted->keeps_compression;
    } else {
        op_set_number(&call, "if-frees", wanted->gc_bytes);
        op_set_number(&call, "keep", wanted->keep);
        op_set_text(&call, "older-than", wanted->older_than[0] ? wanted->older_than : NULL);
    }
    return host_job_make_own(graph, &call);
}

/* ---- rounds ---- */

/* The next task of the round from here on that the configuration asks for; HOST_TASKS: the round is over. */
static host_task next_task(const host_maintenance_config *wanted, host_task task, uint32_t branch)
{
    if (task == HOST_OPTIMIZE && wanted->optimize && branch < wanted->branch_count)
        return HOST_OPTIMIZE;
    return task <= HOST_GC && wanted->gc ? HOST_GC : HOST_TASKS;
}

static void end_round(host_graph *graph)
{
    host_maintenance *own = &graph->maintenance;
    own->task = HOST_OPTIMIZE;
    own->branch = 0;
    own->next_ns = pf_monotonic_ns() + (int64_t)host_maintenance_pause(graph) * 1000000000;
}

static void end_round_and_keep(host_graph *graph)
{
    end_round(graph);
    host_schedule_keep(graph);
}

/* Did it change anything? By what the command said. */
static bool did_something(const host_job *job)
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
    if (job->cancelled || job->started_ns == 0) { /* taken back */
        end_round(graph);
        return;
    }
    bool failed = job->failed.code != SLUICE_OK || job->exit != 0;
    host_outcome outcome = failed ? HOST_FAILED : did_something(job) ? HOST_DONE : HOST_NOTHING;
    own->runs[task][outcome]++;
    own->failures = failed ? own->failures + 1 : 0;
    own->branch++;
    own->task = next_task(&graph->config.maintenance, task == HOST_GC ? HOST_TASKS : task, own->branch);
    if (failed || own->task == HOST_TASKS)
        end_round_and_keep(graph);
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
    } else if (job->runner && job->fates == 0) {
        pf_child_interrupt(&job->runner->child);
    }
}

/* Is somebody doing the same? */
static bool is_at_work(const host_server *host, const host_graph *graph)
{
    for (const host_job *job = host->newest; job; job = job->previous) {
        if (job->graph == graph && job->state != HOST_ENDED &&
            (strcmp(job->command->name, "optimize") == 0 || strcmp(job->command->name, "gc") == 0))
            return true;
    }
    return false;
}

static void look_after(host_server *host, host_graph *graph, int64_t now)
{
    const host_maintenance_config *wanted = &graph->config.maintenance;
    host_maintenance *own = &graph->maintenance;
    if (wanted->every_seconds == 0) {
        host_schedule_forget(graph);
        own->next_ns = 0;
        own->failures = 0;
        return;
    }
    if (own->next_ns == 0 && !host_schedule_read(graph))
        end_round_and_keep(graph);
    if (now < own->next_ns || is_at_work(host, graph))
        return;
    own->task = next_task(wanted, own->task, own->branch);
    if (own->task == HOST_TASKS) {
        end_round_and_keep(graph);
        return;
    }
    own->job = make_job(graph);
    if (!own->job) {
        own->failures++;
        end_round_and_keep(graph);
        return;
    }
    host_log("debug", "maintenance-started", "graph=%u task=%s", graph->number, host_task_names[own->task]);
    own->job->tell_maker = job_ended;
    host_job_add(host, own->job);
}

/* False when no more graphs can be opened for now. */
static bool open_if_due(host_server *host, host_graph *graph, int64_t now)
{
    host_maintenance *own = &graph->maintenance;
    bool wanted = graph->config.maintenance.every_seconds != 0;
    if (own->job || !graph->ready || graph->leaving || (wanted ? now < own->next_ns : own->next_ns == 0))
        return true;
    sluice_status status = host_graph_activate(host, graph, HOST_IF_ROOM, NULL);
    if (status == SLUICE_OK) {
        look_after(host, graph, now);
    } else if (status != SLUICE_QUEUE_FULL) {
        own->failures++;
        end_round(graph);
    }
    return status != SLUICE_QUEUE_FULL;
}

void host_maintenance_tick(host_server *host, int64_t now)
{
    for (host_graph *graph = host->graphs; graph && !host->draining && host->role == HOST_PRIMARY;
         graph = graph->next) {
        if (!open_if_due(host, graph, now))
            return;
    }
}
