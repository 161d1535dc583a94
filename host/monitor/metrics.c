/*
 * The metrics of a supervisor as Prometheus text (see host/base/host.h, docs/guides/monitoring.md).
 *
 * What a graph's processes did comes from its tallies (platform/process/tally.h), which they add to when it happens; what the
 * supervisor did itself from its own counters. Labels are numbers, ids and words of ours: no name, path, key or value.
 * Every graph has a few series, and a bounded number of graphs have the rest (host_graph_is_detailed).
 * A histogram's count is the sum of its cells as they
 * were read, so a line that is read in the middle of an event still agrees with the others.
 */
#include "host/copier/census.h"
#include "host/copier/presence.h"
#include "host/disk/usage.h"
#include "host/monitor/monitor.h"
#include "host/scheduler/scheduler.h"
#include "platform/process/memory.h"
#include "shm/gate_table.h"
#include <stdio.h>

#define PUT(...) (void)pf_buffer_append_format(page, NULL, __VA_ARGS__) /* out of memory: the page is shorter */

static const host_graph *next_detailed(const host_server *host, const host_graph *graph)
{
    bool all = host->graph_count <= HOST_DETAILED_MAX;
    do {
        graph = !graph ? (all ? host->graphs : host->active) : all ? graph->next : graph->active_next;
    } while (graph && !host_graph_is_detailed(host, graph));
    return graph;
}

#define EACH_DETAILED(graph, host) for (const host_graph *graph = NULL; ((graph) = next_detailed(host, graph));)

/* Valid until the next call. */
static const char *graph_labels(const host_graph *graph, bool with_id)
{
    static char labels[80];
    char id[PF_ID_TEXT] = "";
    if (with_id && !pf_id_is_nil(&graph->id))
        pf_id_text(&graph->id, id);
    int length = snprintf(labels, sizeof labels, "graph=\"%u\"", graph->number);
    if (with_id)
        (void)snprintf(labels + length, sizeof labels - (size_t)length, ",graph_id=\"%s\"", id);
    return labels;
}

static const char *labels_of(const host_server *host, const host_graph *graph)
{
    return graph_labels(graph, host->config.http_graph_ids);
}

static void put_head(pf_buffer *page, const char *name, const char *type, const char *help)
{
    PUT("# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void put_one(pf_buffer *page, const char *name, const char *type, const char *help, double value)
{
    put_head(page, name, type, help);
    PUT("%s %.17g\n", name, value);
}

static void put_value(pf_buffer *page, const host_server *host, const char *name, const host_graph *graph,
                      const char *label, const char *word, uint64_t value)
{
    PUT("%s{%s", name, labels_of(host, graph));
    if (label)
        PUT(",%s=\"%s\"", label, word);
    PUT("} %llu\n", (unsigned long long)value);
}

/* ---- what the supervisor knows of its graphs ---- */

typedef uint64_t graph_value(const host_graph *graph);

static uint64_t queued_of(const host_graph *graph)
{
    return graph->queued;
}
static uint64_t running_of(const host_graph *graph)
{
    return graph->running;
}

static void put_graphs(pf_buffer *page, const host_server *host, const char *name, const char *help, graph_value *value)
{
    put_head(page, name, "gauge", help);
    EACH_DETAILED(graph, host)
    put_value(page, host, name, graph, NULL, NULL, value(graph));
}

/* Of every graph. */
static void put_inventory(pf_buffer *page, const host_server *host)
{
    const host_graph *graph;
    put_head(page, "sluice_graph_up", "gauge", "One while the graph is hosted and its object store, if any, works.");
    for (graph = host->graphs; graph; graph = graph->next)
        put_value(page, host, "sluice_graph_up", graph, NULL, NULL,
                  (host_graph_is_ready(graph) || host_graph_is_changing(graph) || host_awaits_turn(graph)) &&
                      !graph->store_failed);
    put_head(page, "sluice_graph_info", "gauge", "The permanent id of each graph number.");
    for (graph = host->graphs; graph; graph = graph->next)
        PUT("sluice_graph_info{%s} 1\n", graph_labels(graph, true));
    put_head(page, "sluice_graph_disk_bytes", "gauge", "Disk use of the graph, as its quota counts it.");
    for (graph = host->graphs; graph; graph = graph->next) {
        if (graph->disk_bytes > 0)
            PUT("sluice_graph_disk_bytes{%s} %llu\n", graph_labels(graph, true), (unsigned long long)graph->disk_bytes);
    }
    put_head(page, "sluice_graph_directory_bytes", "gauge",
             "Disk use of the graph, with the copies that compaction made.");
    for (graph = host->graphs; graph; graph = graph->next) {
        if (graph->directory_bytes > 0)
            PUT("sluice_graph_directory_bytes{%s} %llu\n", graph_labels(graph, true),
                (unsigned long long)graph->directory_bytes);
    }
    put_head(page, "sluice_graph_quota_bytes", "gauge", "The graph's quota, if it has one.");
    for (graph = host->graphs; graph; graph = graph->next) {
        if (graph->config.quota > 0)
            PUT("sluice_graph_quota_bytes{%s} %llu\n", graph_labels(graph, true),
                (unsigned long long)graph->config.quota);
    }
    put_head(page, "sluice_graph_retention_missing", "gauge", "One if the graph grows and no retention applies to it.");
    for (graph = host->graphs; graph; graph = graph->next)
        PUT("sluice_graph_retention_missing{%s} %d\n", graph_labels(graph, true), host_grows_without_retention(graph));
}

static void put_ends(pf_buffer *page, const host_server *host)
{
    static const char name[] = "sluice_jobs_ended_total";
    put_head(page, name, "counter", "Finished jobs, by exit status.");
    EACH_DETAILED(graph, host)
    {
        for (unsigned exit = 0; exit < HOST_EXITS; exit++) {
            if (graph->exits[exit] > 0 || exit == 0)
                PUT("%s{%s,exit=\"%u\"} %llu\n", name, labels_of(host, graph), exit,
                    (unsigned long long)graph->exits[exit]);
        }
    }
}

static void put_seconds(pf_buffer *page, const host_server *host, const char *name, const char *help, bool waiting)
{
    put_head(page, name, "histogram", help);
    EACH_DETAILED(graph, host)
    {
        const host_histogram *values = waiting ? &graph->waited : &graph->took;
        for (unsigned i = 0; i < HOST_SECONDS_BUCKETS; i++)
            PUT("%s_bucket{%s,le=\"%g\"} %llu\n", name, labels_of(host, graph), host_seconds_bounds[i],
                (unsigned long long)values->buckets[i]);
        PUT("%s_bucket{%s,le=\"+Inf\"} %llu\n", name, labels_of(host, graph), (unsigned long long)values->count);
        PUT("%s_sum{%s} %.9g\n", name, labels_of(host, graph), values->sum);
        PUT("%s_count{%s} %llu\n", name, labels_of(host, graph), (unsigned long long)values->count);
    }
}

/* ---- what its processes counted ---- */

static const struct {
    const char *name, *label, *word, *help; /* one help for each name, at its first */
    pf_tally tally;
} counters[] = {
    {"sluice_commits_total", NULL, NULL, "Commits that were appended and acknowledged.", PF_TALLY_COMMITS},
    {"sluice_write_restarts_total", NULL, NULL, "Writes replanned on a newer base.", PF_TALLY_WRITE_RESTARTS},
    {"sluice_recoveries_total", "outcome", "retired", "Recovered intents of dead writers, by outcome.",
     PF_TALLY_RECOVER_RETIRE},
    {"sluice_recoveries_total", "outcome", "published", NULL, PF_TALLY_RECOVER_PUBLISH},
    {"sluice_recoveries_total", "outcome", "discarded", NULL, PF_TALLY_RECOVER_DISCARD},
    {"sluice_recoveries_total", "outcome", "undone", NULL, PF_TALLY_RECOVER_UNDO},
    {"sluice_recoveries_total", "outcome", "quarantined", NULL, PF_TALLY_RECOVER_QUARANTINE},
    {"sluice_fsyncs_total", "kind", "file", "File and directory syncs.", PF_TALLY_FILE_SYNCS},
    {"sluice_fsyncs_total", "kind", "folder", NULL, PF_TALLY_FOLDER_SYNCS},
    {"sluice_read_bytes_total", NULL, NULL, "Bytes read, excluding mapped files.", PF_TALLY_BYTES_READ},
    {"sluice_written_bytes_total", NULL, NULL, "Bytes written to the graph.", PF_TALLY_BYTES_WRITTEN},
};
#define COUNTERS (sizeof counters / sizeof counters[0])

static void put_counters(pf_buffer *page, const host_server *host)
{
    for (unsigned i = 0; i < COUNTERS; i++) {
        if (!counters[i].help)
            continue;
        put_head(page, counters[i].name, "counter", counters[i].help);
        EACH_DETAILED(graph, host)
        {
            for (unsigned k = i; k < COUNTERS && (k == i || !counters[k].help); k++)
                put_value(page, host, counters[k].name, graph, counters[k].label, counters[k].word,
                          graph->shared->tallies.counts[counters[k].tally]);
        }
    }
}

static void put_restarts(pf_buffer *page, const host_server *host)
{
    static const char name[] = "sluice_worker_deaths_total";
    put_head(page, name, "counter", "Processes that died while working and were replaced.");
    EACH_DETAILED(graph, host)
    {
        put_value(page, host, name, graph, "process", "runner", graph->restarts);
        put_value(page, host, name, graph, "process", "worker", graph->shared->tallies.counts[PF_TALLY_WORKER_DEATHS]);
    }
}

#define CODE_OF(code, exit, retryable, action) SLUICE_##code,
static const sluice_status codes[] = {SLUICE_CODES(CODE_OF)};
#define CODES (sizeof codes / sizeof codes[0])
static_assert(CODES < PF_TALLY_CODES, "every code has a tally");

/* Conflicts are there from the start, so that the first one is seen as an increase; other failures once they came. */
static void put_failures(pf_buffer *page, const host_server *host, const char *name, const char *help, bool conflicts)
{
    put_head(page, name, "counter", help);
    EACH_DETAILED(graph, host)
    {
        for (unsigned i = 0; i < CODES; i++) {
            bool conflict = sluice_status_exit(codes[i]) == 3 && codes[i] != SLUICE_QUEUE_FULL;
            uint64_t value = graph->shared->tallies.failures[codes[i]];
            if (conflict == conflicts && (conflicts || value > 0))
                put_value(page, host, name, graph, "code", sluice_status_name(codes[i]), value);
        }
    }
}

static void put_refusals(pf_buffer *page, const host_server *host)
{
    static const char name[] = "sluice_jobs_refused_total";
    put_head(page, name, "counter", "Jobs that were refused, by code.");
    EACH_DETAILED(graph, host)
    {
        for (unsigned i = 0; i < CODES; i++) {
            if (graph->refusals[codes[i]] > 0 || codes[i] == SLUICE_QUEUE_FULL)
                put_value(page, host, name, graph, "code", sluice_status_name(codes[i]), graph->refusals[codes[i]]);
        }
    }
}

static void put_series(pf_buffer *page, const host_server *host, const host_graph *graph, const char *name,
                       const char *stage, pf_series series)
{
    const pf_series_cells *cells = &graph->shared->tallies.series[series];
    const uint64_t *bounds = pf_series_bounds(series);
    double unit = series == PF_SERIES_GROUP ? 1 : 1e9;
    uint64_t count = 0;
    char more[48] = "";
    if (stage)
        (void)snprintf(more, sizeof more, ",stage=\"%s\"", stage);
    for (unsigned i = 0; i < PF_TALLY_BOUNDS; i++) {
        count += cells->cells[i];
        PUT("%s_bucket{%s%s,le=\"%g\"} %llu\n", name, labels_of(host, graph), more, (double)bounds[i] / unit,
            (unsigned long long)count);
    }
    count += cells->cells[PF_TALLY_BOUNDS];
    PUT("%s_bucket{%s%s,le=\"+Inf\"} %llu\n", name, labels_of(host, graph), more, (unsigned long long)count);
    PUT("%s_sum{%s%s} %.9g\n", name, labels_of(host, graph), more, (double)cells->sum / unit);
    PUT("%s_count{%s%s} %llu\n", name, labels_of(host, graph), more, (unsigned long long)count);
}

static void put_all_series(pf_buffer *page, const host_server *host)
{
    static const struct {
        const char *name, *help;
        pf_series series;
    } all[] = {{"sluice_fsync_seconds", "Duration of file syncs.", PF_SERIES_SYNC},
               {"sluice_gate_wait_seconds", "Time spent waiting for a write's gates.", PF_SERIES_GATE_WAIT},
               {"sluice_gate_hold_seconds", "Time for which a write held its gates.", PF_SERIES_GATE_HOLD},
               {"sluice_publish_group_commits", "Commits that were published by one append.", PF_SERIES_GROUP}};
    for (unsigned i = 0; i < sizeof all / sizeof all[0]; i++) {
        put_head(page, all[i].name, "histogram", all[i].help);
        EACH_DETAILED(graph, host)
        put_series(page, host, graph, all[i].name, NULL, all[i].series);
    }
    put_head(page, "sluice_write_stage_seconds", "histogram", "Time spent in each stage of the write protocol.");
    EACH_DETAILED(graph, host)
    {
        for (int stage = SLUICE_PHASE_BARRIER; stage <= SLUICE_PHASE_FINALIZE; stage++)
            put_series(page, host, graph, "sluice_write_stage_seconds", sluice_phase_name((sluice_phase)stage),
                       (pf_series)(PF_SERIES_PHASE + stage));
    }
}

static void put_maintenance(pf_buffer *page, const host_server *host)
{
    static const char name[] = "sluice_maintenance_runs_total";
    put_head(page, name, "counter", "Finished maintenance jobs, by task and outcome.");
    EACH_DETAILED(graph, host)
    {
        for (unsigned task = 0; task < HOST_TASKS; task++) {
            for (unsigned outcome = 0; outcome < HOST_OUTCOMES; outcome++)
                PUT("%s{%s,task=\"%s\",outcome=\"%s\"} %llu\n", name, labels_of(host, graph), host_task_names[task],
                    host_outcome_names[outcome], (unsigned long long)graph->maintenance.runs[task][outcome]);
        }
    }
}

/* ---- gates ---- */

static void put_gates(pf_buffer *page, const host_server *host)
{
    shm_gate_status looks[HOST_GATES_SHOWN];
    for (unsigned waits = 0; waits < 2; waits++) {
        const char *name = waits ? "sluice_gate_waiters" : "sluice_gate_holders";
        put_head(page, name, "gauge",
                 waits ? "Persistent runners waiting for a gate." : "Gates held by persistent runners.");
        EACH_DETAILED(graph, host)
        {
            uint32_t count = graph->slot_count > 0 ? shm_gates_status(&graph->region, looks, HOST_GATES_SHOWN) : 0;
            uint64_t sum = 0;
            for (uint32_t i = 0; i < count; i++)
                sum += waits ? looks[i].waiters : looks[i].holders;
            put_value(page, host, name, graph, NULL, NULL, sum);
        }
    }
}

/* ---- processes ---- */

static bool is_alive(const host_runner *runner)
{
    return runner->state != HOST_RUNNER_NONE && runner->state != HOST_RUNNER_DEAD;
}

static const char *const heap_kinds[] = {"allocated", "active", "resident"};

/* What allocators say of themselves; a process that has not looked yet, or has another allocator, is not there. */
static void put_heaps(pf_buffer *page, const host_server *host)
{
    pf_heap own;
    put_head(page, "sluice_supervisor_heap_bytes", "gauge", "The supervisor's memory, as its allocator counts it.");
    if (pf_heap_look(&own)) {
        const uint64_t values[] = {own.allocated, own.active, own.resident};
        for (unsigned i = 0; i < 3; i++)
            PUT("sluice_supervisor_heap_bytes{kind=\"%s\"} %llu\n", heap_kinds[i], (unsigned long long)values[i]);
    }
    put_head(page, "sluice_runner_heap_bytes", "gauge", "Heap memory of each runner, as of its last job.");
    for (uint32_t number = 0; number < HOST_RUNNERS_MAX; number++) {
        const host_runner *runner = &host->runners[number];
        for (unsigned i = 0; is_alive(runner) && i < 3; i++) {
            uint64_t value = runner->graph->shared->tallies.heaps[number][i];
            if (value > 0)
                PUT("sluice_runner_heap_bytes{%s,runner=\"%u\",kind=\"%s\"} %llu\n", labels_of(host, runner->graph),
                    number, heap_kinds[i], (unsigned long long)value);
        }
    }
}

static void put_processes(pf_buffer *page, const host_server *host)
{
    static const char *const states[] = {
        [HOST_RUNNER_IDLE] = "idle", [HOST_RUNNER_BUSY] = "busy", [HOST_RUNNER_LEAVING] = "leaving"};
    put_one(page, "sluice_supervisor_memory_bytes", "gauge", "Anonymous memory of the supervisor.",
            (double)pf_memory_of(pf_pid()));
    put_head(page, "sluice_runner_memory_bytes", "gauge", "Anonymous memory of each runner.");
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        const host_runner *runner = &host->runners[i];
        if (is_alive(runner))
            PUT("sluice_runner_memory_bytes{%s,runner=\"%u\"} %llu\n", labels_of(host, runner->graph), i,
                (unsigned long long)pf_memory_of(runner->child.pid));
    }
    put_head(page, "sluice_runners", "gauge", "Processes of a graph, by state.");
    EACH_DETAILED(graph, host)
    {
        for (int state = HOST_RUNNER_IDLE; state <= HOST_RUNNER_LEAVING; state++) {
            uint64_t count = 0;
            for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++)
                count += host->runners[i].graph == graph && (int)host->runners[i].state == state;
            put_value(page, host, "sluice_runners", graph, "state", states[state], count);
        }
    }
}

/* ---- all ---- */

static void put_supervisor(pf_buffer *page, const host_server *host)
{
    put_head(page, "sluice_build_info", "gauge", "Version of the supervisor.");
    PUT("sluice_build_info{version=\"%s\"} 1\n", SLUICE_VERSION);
    put_one(page, "sluice_start_time_seconds", "gauge", "Start time of the supervisor, in Unix time.",
            (double)host->began_us / 1e6);
    put_one(page, "sluice_draining", "gauge", "One while the supervisor is shutting down.", host->draining);
    put_one(page, "sluice_workers", "gauge", "Worker slots.", host->config.workers);
    put_head(page, "sluice_workers_busy", "gauge", "Busy worker slots, by lane.");
    PUT("sluice_workers_busy{lane=\"small\"} %u\nsluice_workers_busy{lane=\"pool\"} %u\n",
        host->used[HOST_SMALL] + host->used[HOST_LONG], host->used[HOST_POOL]);
    put_one(page, "sluice_graphs_open", "gauge", "Graphs that hold descriptors and memory.", host->active_count);
    put_one(page, "sluice_jobs_stuck", "gauge", "Jobs that make the health check fail.",
            host_jobs_stuck(host, pf_monotonic_ns()));
    put_one(page, "sluice_connections", "gauge", "Connected clients.", host->client_count);
    put_one(page, "sluice_connections_accepted_total", "counter", "Accepted connections.", (double)host->connections);
    put_one(page, "sluice_connections_refused_total", "counter", "Connections refused over the limit.",
            (double)host->refused_connections);
    put_one(page, "sluice_requests_total", "counter", "Requests on the control socket.", (double)host->requests);
    put_one(page, "sluice_status_renderings_total", "counter", "Replies to `status` that were not served from cache.",
            (double)host->renderings);
}

static void put_space(pf_buffer *page, const host_server *host)
{
    put_one(page, "sluice_disk_free_bytes", "gauge", "Free space of the fullest disk that holds graphs.",
            (double)host->space.free_bytes);
    put_one(page, "sluice_disk_size_bytes", "gauge", "Size of that disk; 0 if there is none.",
            (double)host->space.size_bytes);
}

static void put_graph_copies(pf_buffer *page, const host_server *host)
{
    put_head(page, "sluice_graph_copy_lag_seconds", "gauge", "Age of the graph's oldest change that is not copied.");
    for (const host_graph *graph = host->graphs; graph && host_has_copy(host); graph = graph->next)
        PUT("sluice_graph_copy_lag_seconds{%s} %.3f\n", graph_labels(graph, true), host_copy_lag(host, graph));
    put_head(page, "sluice_graph_unrepaired_files", "gauge", "Files that scrubbing cannot repair, if there are any.");
    for (const host_graph *graph = host->graphs; graph; graph = graph->next)
        if (graph->copy.damage.files > 0)
            PUT("sluice_graph_unrepaired_files{%s} %llu\n", graph_labels(graph, true),
                (unsigned long long)graph->copy.damage.files);
}

static void put_scrubbing(pf_buffer *page, const host_scrub_totals *totals)
{
    put_one(page, "sluice_scrub_requests_total", "counter", "Budget that checks of the copy have used.",
            (double)totals->requests);
    put_one(page, "sluice_scrub_repairs_total", "counter", "Lost or damaged files of the copy that were written again.",
            (double)totals->repairs);
    put_one(page, "sluice_scrub_failures_total", "counter", "Checks of the copy that could not be completed.",
            (double)totals->failures);
    put_one(page, "sluice_scrub_last_pass_timestamp_seconds", "gauge",
            "When the last reading of the entire copy ended; 0 if none is known.", (double)totals->completed_us / 1e6);
}

static void put_health(pf_buffer *page, const host_server *host)
{
    uint32_t counts[HOST_FAULTS];
    (void)host_faults(host, counts);
    put_head(page, "sluice_degraded", "gauge", "Faults that the health check reports, by reason.");
    for (unsigned fault = 0; fault < HOST_FAULTS; fault++)
        PUT("sluice_degraded{reason=\"%s\"} %u\n", host_fault_name(fault), counts[fault]);
    put_head(page, "sluice_backup_last_success_timestamp_seconds", "gauge",
             "When the last complete backup began; 0 if none is known.");
    PUT("sluice_backup_last_success_timestamp_seconds %lld\n", (long long)(host->backups.last.time_us / 1000000));
    put_head(page, "sluice_backup_interval_seconds", "gauge",
             "Time between this host's backups; 0 if it schedules none.");
    const uint64_t interval = host->role == HOST_PRIMARY ? host->config.backup.every_seconds : 0;
    PUT("sluice_backup_interval_seconds %llu\n", (unsigned long long)interval);
}

static void put_copy(pf_buffer *page, const host_server *host)
{
    put_head(page, "sluice_role", "gauge", "One for the role of this host.");
    for (unsigned role = 0; role < HOST_SERVER_ROLES; role++)
        PUT("sluice_role{role=\"%s\"} %d\n", host_server_role_names[role], host_visible_role(host) == role);
    put_one(page, "sluice_term", "gauge", "The term under which this host copies or follows.", (double)host->term);
    put_one(page, "sluice_copy_lag_seconds", "gauge", "Age of the oldest change that is not copied.",
            host_copy_lag(host, NULL));
    put_one(page, "sluice_jobs_copying", "gauge", "Writes whose reply waits for the copy.", host->copying);
    const host_presence_view presence = host_presence_get(host);
    put_one(page, "sluice_primary_silence_seconds", "gauge",
            "Time since this standby last heard the primary; -1 without heartbeats.",
            host->role == HOST_STANDBY && !presence.hears_primary ? -1 : presence.silence_seconds);
    put_one(page, "sluice_standbys", "gauge", "Standbys that follow this primary.", presence.standbys);
    put_one(page, "sluice_uncopied_commits", "gauge", "Commits that a failover has left only on this machine.",
            (double)host_census_total(host).commits);
}

/* Refusals are there from the start, so that the first one is seen as an increase. */
static void put_client_connections(pf_buffer *page, const host_server *host)
{
    static const char *const protocols[] = {[HOST_HTTP] = "http", [HOST_BOLT] = "bolt"};
    const host_api_config *const configs[] = {[HOST_HTTP] = &host->config.api, [HOST_BOLT] = &host->config.bolt};
    put_head(page, "sluice_client_connections", "gauge", "Authenticated connections, by protocol.");
    for (unsigned i = 0; i < HOST_PROTOCOLS; i++) {
        const api_shared *shared = host->gateways[i].shared.address;
        const uint32_t count = shared && configs[i]->listen ? shared->connections : 0;
        PUT("sluice_client_connections{protocol=\"%s\"} %u\n", protocols[i], count);
    }
    put_head(page, "sluice_client_connections_limit", "gauge", "Limit on those connections.");
    for (unsigned i = 0; i < HOST_PROTOCOLS; i++)
        PUT("sluice_client_connections_limit{protocol=\"%s\"} %u\n", protocols[i], configs[i]->connections);
}

static void put_responses(pf_buffer *page, const host_server *host)
{
    api_shared *shared = host->gateways[HOST_HTTP].shared.address;
    put_head(page, "sluice_http_requests_total", "counter", "Finished requests to the HTTP API, by status.");
    for (unsigned status = 0; shared && status < API_STATUSES; status++) {
        uint64_t count = shared->responses[status];
        if (count > 0 || status == 401 || status == 403)
            PUT("sluice_http_requests_total{status=\"%u\"} %llu\n", status, (unsigned long long)count);
    }
    shared = host->gateways[HOST_BOLT].shared.address;
    put_head(page, "sluice_bolt_requests_total", "counter",
             "Log-ons, statements, commits and failed messages of Bolt, by code.");
    for (unsigned code = 0; shared && code < PF_TALLY_CODES; code++) {
        uint64_t count = shared->responses[code];
        if (count > 0 || code == SLUICE_PERMISSION)
            PUT("sluice_bolt_requests_total{code=\"%s\"} %llu\n", sluice_status_name((sluice_status)code),
                (unsigned long long)count);
    }
}

void host_metrics_put(pf_buffer *page, const host_server *host)
{
    put_supervisor(page, host);
    put_health(page, host);
    put_copy(page, host);
    put_client_connections(page, host);
    put_responses(page, host);
    put_processes(page, host);
    put_heaps(page, host);
    put_inventory(page, host);
    put_space(page, host);
    put_graph_copies(page, host);
    put_scrubbing(page, &host->scrubbed);
    put_graphs(page, host, "sluice_jobs_queued", "Waiting jobs.", queued_of);
    put_graphs(page, host, "sluice_jobs_running", "Running jobs.", running_of);
    put_refusals(page, host);
    put_ends(page, host);
    put_seconds(page, host, "sluice_job_wait_seconds", "Time that jobs spent in the queue.", true);
    put_seconds(page, host, "sluice_job_seconds", "Running time of jobs.", false);
    put_counters(page, host);
    put_restarts(page, host);
    put_failures(page, host, "sluice_conflicts_total", "Writes that ended in a conflict, by code.", true);
    put_failures(page, host, "sluice_write_failures_total", "Writes that failed otherwise, by code.", false);
    put_all_series(page, host);
    put_gates(page, host);
    put_maintenance(page, host);
}
