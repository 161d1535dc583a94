/*
 * The graphs that a supervisor hosts (see host/host.h). They come from the configuration and from the catalog.
 *
 * A hosted graph costs one structure. Only an active one has descriptors, shared memory and samples, and only active
 * ones are visited at each turn. A graph with a job or a runner is always active; among the others, the least recently
 * used makes room.
 *
 * An active graph holds the host byte of its locks/graph, so that no two supervisors run jobs on it. cache/host tells
 * clients where to ask; it is a hint, and stays while the graph is inactive. A guest has neither, and opens no file of
 * its graphs.
 */
#include "store/graph/graph.h"
#include "host/backup/backup.h"
#include "host/catalog/bucket.h"
#include "host/catalog/catalog.h"
#include "host/monitor/monitor.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"
#include "platform/s3/s3.h"
#include <stdlib.h>
#include <string.h>

#define LOST_HINT "the host's operator must run `sluice host restore`, or put the graph there and reload the host"

#define HINT_FILE "cache/host"

static host_shared unused; /* of graphs that never had a runner; never written */

/* ---- files ---- */

static void leave_hint(const host_server *host, const host_graph *graph)
{
    pf_file *file = NULL;
    (void)pf_remove(graph->volume, HINT_FILE, NULL);
    (void)pf_make_folder(graph->volume, "cache", NULL);
    sluice_status status = pf_create(graph->volume, HINT_FILE, &file, NULL);
    if (status == SLUICE_OK)
        status = pf_write(file, 0, host->config.socket, strlen(host->config.socket), NULL);
    (void)pf_close(file, NULL);
    if (status == SLUICE_OK)
        return;
    (void)pf_remove(graph->volume, HINT_FILE, NULL); /* no half of it; clients then need SLUICE_SOCKET */
    host_log("warn", "host-not-kept", "graph=%u code=%s", graph->number, sluice_status_name(status));
}

static void close_files(host_graph *graph)
{
    host_ledger_close(graph);
    if (graph->locks) /* closing would leave the byte with a runner that has just been forked */
        (void)lk_lockfile_clear(graph->locks);
    lk_lockfile_close(graph->locks);
    pf_volume_close(graph->volume);
    graph->locks = NULL;
    graph->volume = NULL;
}

/* A supervisor that was killed leaves the byte a little after it is gone itself, when the last process that it was
 * forking is. So only a start waits. */
static sluice_status take_host_byte(const host_server *host, host_graph *graph, sluice_error *err)
{
    pf_deadline deadline = {host->began_ns + HOST_TAKEOVER_MS * INT64_C(1000000)};
    sluice_status status = lk_take(graph->locks, LK_GRAPH_HOST, PF_LOCK_EXCLUSIVE, deadline, err);
    if (status != SLUICE_LIVE_WRITER_CONTENTION)
        return status;
    return pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "another supervisor hosts the graph");
}

/* The configured mode wins over the graph's own. A graph.json that cannot be read is for jobs to report. */
static void read_info(host_graph *graph)
{
    static const host_mode modes[] = {
        [ST_MODE_OPTIMISTIC] = HOST_OPTIMISTIC, [ST_MODE_SINGLE] = HOST_SINGLE, [ST_MODE_QUEUED] = HOST_QUEUED};
    st_write_mode own = ST_MODE_OPTIMISTIC;
    if (pf_is_s3_url(graph->config.path))
        host_home_read_id(graph->volume, &graph->id);
    else
        (void)st_graph_info_of(graph->volume, &graph->id, &own, NULL);
    graph->mode = graph->config.mode != HOST_OPTIMISTIC ? graph->config.mode : modes[own];
}

static sluice_status open_home(host_graph *graph, sluice_error *err)
{
    bool open = false; /* pf_volume_open says it better */
    char *home = NULL;
    PF_TRY(host_home_of(graph->config.path, &home, err));
    sluice_status status = pf_folder_identity(home, &graph->device, &graph->inode, &open, err);
    if (status == SLUICE_OK)
        status = pf_volume_open(home, PF_WRITE, &graph->volume, err);
    free(home);
    return status;
}

static sluice_status open_files(const host_server *host, host_graph *graph, sluice_error *err)
{
    sluice_status status;
    PF_TRY(open_home(graph, err));
    PF_GOTO(status, failed, lk_lockfile_open(graph->volume, "locks/graph", &graph->locks, err));
    PF_GOTO(status, failed, take_host_byte(host, graph, err));
    read_info(graph);
    return SLUICE_OK;
failed:
    close_files(graph);
    return status;
}

/* ---- what it shares with its runners ---- */

static void replace_shared(host_graph *graph, host_shared *shared)
{
    if (graph->shared_memory.address)
        pf_shared_memory_free(&graph->shared_memory);
    else if (graph->shared != &unused)
        free(graph->shared);
    graph->shared = shared;
}

sluice_status host_graph_share(host_graph *graph, sluice_error *err)
{
    pf_shared_memory memory;
    if (graph->shared_memory.address)
        return SLUICE_OK;
    PF_TRY(pf_shared_memory_make(sizeof *graph->shared, &memory, err));
    pf_descriptor_close(&memory.fd); /* runners inherit the mapping */
    replace_shared(graph, memcpy(memory.address, graph->shared, sizeof *graph->shared));
    graph->shared_memory = memory;
    return SLUICE_OK;
}

/* Counters move to the heap, because each mapping slows every fork. */
static bool unshare_counters(host_graph *graph)
{
    host_shared *copy = graph->shared_memory.address ? malloc(sizeof *copy) : NULL;
    if (copy)
        replace_shared(graph, memcpy(copy, graph->shared, sizeof *copy));
    return !graph->shared_memory.address;
}

bool host_graph_is_detailed(const host_server *host, const host_graph *graph)
{
    return host->graph_count <= HOST_DETAILED_MAX || graph->shared_memory.address;
}

/* ---- active graphs ---- */

static bool is_in_use(const host_graph *graph)
{
    return graph->queued + graph->running + graph->runners > 0;
}

static void deactivate(host_server *host, host_graph *graph)
{
    host_graph **at = &host->active;
    while (*at && *at != graph)
        at = &(*at)->active_next;
    if (*at) {
        *at = graph->active_next;
        host->active_count--;
    }
    graph->active_next = NULL;
    close_files(graph);
    host_region_free(graph);
    host_lineage_free(graph);
    free(graph->transactions);
    graph->transactions = NULL;
    free(graph->samples);
    graph->samples = NULL;
}

/* Until at most `count` are active, or all that remain are in use. */
static void evict(host_server *host, uint32_t count)
{
    while (host->active_count > count) {
        host_graph *oldest = NULL;
        for (host_graph *graph = host->active; graph; graph = graph->active_next) {
            if (!is_in_use(graph) && (!oldest || graph->used_ns < oldest->used_ns))
                oldest = graph;
        }
        if (!oldest || !unshare_counters(oldest))
            return;
        host_samples_take(host, oldest);
        deactivate(host, oldest);
    }
}

/* The home of a graph on an object store is in the cache, and its lock and ledger are deleted with that. */
static bool has_lost_home(const host_graph *graph)
{
    return pf_is_s3_url(graph->config.path) && pf_volume_check_identity(graph->volume, NULL) != SLUICE_OK;
}

/* Running jobs rely on the graph having files, so the old ones stay if this fails. */
static sluice_status renew_home(host_server *host, host_graph *graph, sluice_error *err)
{
    host_graph renewed = {.config = graph->config};
    if (pf_volume_check_identity(graph->volume, NULL) == SLUICE_OK) /* it has come back */
        return SLUICE_OK;
    PF_TRY(open_files(host, &renewed, err));
    close_files(graph);
    graph->volume = renewed.volume;
    graph->locks = renewed.locks;
    graph->device = renewed.device;
    graph->inode = renewed.inode;
    read_info(graph);
    host_ledger_open(host, graph);
    return SLUICE_OK;
}

sluice_status host_graph_activate(host_server *host, host_graph *graph, host_need need, sluice_error *err)
{
    uint32_t limit = host_open_limit(host);
    graph->used_ns = pf_monotonic_ns();
    if (!graph->samples) {
        evict(host, limit - 1);
        if (need != HOST_ALWAYS && host->active_count >= (need == HOST_IF_ROOM ? limit : 2 * limit)) {
            pf_fail(err, SLUICE_QUEUE_FULL, "%u other graphs have jobs", host->active_count);
            pf_hint(err, "try again later, or raise \"open_graphs\" in the supervisor's configuration");
            return SLUICE_QUEUE_FULL;
        }
        graph->samples = calloc(HOST_SAMPLES, sizeof *graph->samples);
        if (!graph->samples)
            return pf_fail_memory(err);
        host_graph **at = &host->active;
        while (*at)
            at = &(*at)->active_next;
        *at = graph;
        host->active_count++;
    }
    if (!graph->ready || graph->leaving || host_is_guest(host))
        return SLUICE_OK;
    if (graph->volume)
        return graph->lost || has_lost_home(graph) ? renew_home(host, graph, err) : SLUICE_OK;
    PF_TRY(open_files(host, graph, err));
    host_ledger_open(host, graph);
    return SLUICE_OK;
}

uint32_t host_open_limit(const host_server *host)
{
    uint64_t affordable = host->descriptor_limit / HOST_GRAPH_DESCRIPTORS + 1;
    return affordable < host->config.open_graphs ? (uint32_t)affordable : host->config.open_graphs;
}

/* ---- coming and going ---- */

void host_graph_open(host_server *host, host_graph *graph)
{
    graph->problem = (sluice_error){0};
    graph->ready = true;
    if (host_graph_activate(host, graph, HOST_ALWAYS, &graph->problem) != SLUICE_OK) {
        graph->ready = false;
        if (graph->problem.code == SLUICE_NOT_FOUND) {
            pf_fail(&graph->problem, SLUICE_NOT_FOUND, "the graph's directory is missing or holds no graph");
            pf_hint(&graph->problem, LOST_HINT);
        }
        host_log("error", "graph-not-hosted", "graph=%u code=%s", graph->number,
                 sluice_status_name(graph->problem.code));
        return;
    }
    char id[PF_ID_TEXT];
    graph->lost = false;
    pf_id_text(&graph->id, id);
    if (!host_is_guest(host))
        leave_hint(host, graph);
    host_log("info", "graph-hosted", "graph=%u weight=%u max_jobs=%u graph_id=%s", graph->number, graph->config.weight,
             graph->config.max_jobs, id);
}

host_graph *host_graph_at(const host_server *host, const char *path)
{
    host_graph *graph = host->graphs;
    while (graph && strcmp(graph->config.path, path) != 0)
        graph = graph->next;
    return graph;
}

host_graph *host_graph_named(const host_server *host, const char *name)
{
    for (host_graph *graph = host->active; graph; graph = graph->active_next) { /* far fewer, and the likely ones */
        if (!graph->leaving && strcmp(graph->config.name, name) == 0)
            return graph;
    }
    host_graph *graph = host->graphs;
    while (graph && (graph->leaving || strcmp(graph->config.name, name) != 0))
        graph = graph->next;
    return graph;
}

host_graph *host_graph_add(host_server *host, host_graph_config *config)
{
    host_graph **at = &host->graphs;
    host_graph *graph = calloc(1, sizeof *graph);
    if (!graph)
        return NULL;
    while (*at)
        at = &(*at)->next;
    *at = graph;
    graph->config = *config;
    *config = (host_graph_config){0};
    graph->shared = &unused;
    graph->number = ++host->graphs_ever;
    graph->disk_due_ns = pf_monotonic_ns();
    host->graph_count++;
    host->weights += graph->config.weight;
    return graph;
}

void host_graph_set_leaving(host_server *host, host_graph *graph, bool leaving)
{
    if (graph->leaving == leaving)
        return;
    graph->leaving = leaving;
    host->leaving = leaving ? host->leaving + 1 : host->leaving - 1;
    host->weights = leaving ? host->weights - graph->config.weight : host->weights + graph->config.weight;
    if (!leaving)
        return;
    host_maintenance_stop(host, graph);
    host_runners_dismiss(host, graph);
    host_log("info", "graph-leaves", "graph=%u", graph->number);
}

/* A runner keeps the credentials and the memory limit that it began with, so none may take another job. */
static void retire_runners(host_server *host, const host_graph *graph)
{
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++)
        if (host->runners[i].graph == graph)
            host->runners[i].jobs = HOST_RUNNER_JOBS;
    host_runners_dismiss(host, graph);
}

/* An inactive graph holds nothing of its directory, so another one in its place does no harm. */
static bool has_lost_directory(const host_graph *graph)
{
    if (!graph->ready || graph->leaving || graph->change || pf_is_s3_url(graph->config.path))
        return false;
    return graph->volume ? pf_volume_check_identity(graph->volume, NULL) != SLUICE_OK
                         : pf_folder_is_missing(graph->config.path);
}

void host_graphs_check(host_server *host)
{
    bool lost = host->catalog && pf_volume_check_identity(host->catalog, NULL) != SLUICE_OK;
    if (lost && !host->catalog_lost)
        host_log("error", "directory-lost", "graphs=%u", host->graph_count);
    host->catalog_lost = lost;
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        if (!has_lost_directory(graph))
            continue;
        graph->ready = false;
        graph->lost = true;
        pf_fail(&graph->problem, SLUICE_NOT_FOUND, "the graph's directory is gone or was replaced");
        pf_hint(&graph->problem, LOST_HINT);
        retire_runners(host, graph);
        host_log("error", "graph-lost", "graph=%u", graph->number);
    }
}

host_graph *host_graph_list(host_server *host, host_graph_config *config)
{
    host_graph *graph = host_graph_at(host, config->path);
    if (graph) {
        const char *old = graph->config.aws_profile, *new = config->aws_profile;
        if (strcmp(old ? old : "", new ? new : "") != 0 || graph->config.memory != config->memory)
            retire_runners(host, graph);
        host_graph_set_leaving(host, graph, false);
        host->weights = host->weights - graph->config.weight + config->weight;
        host_graph_config_free(&graph->config);
        graph->config = *config;
        *config = (host_graph_config){0};
    } else if (!(graph = host_graph_add(host, config))) {
        host_log("error", "graph-not-hosted", "code=RESOURCE_LIMIT");
        return NULL;
    }
    graph->listed = true;
    if (!graph->ready)
        host_graph_open(host, graph);
    else if (graph->volume)
        read_info(graph);
    return graph;
}

void host_graphs_apply(host_server *host, host_config *config)
{
    host->config.keep_removed = config->keep_removed;
    host_backups_apply(host, &config->backup);
    host_graphs_check(host);
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        graph->listed = graph->change != NULL;
    for (uint32_t i = 0; i < config->graph_count; i++) {
        host_graph *graph = host_graph_at(host, config->graphs[i].path);
        if (!graph || !graph->change)
            graph = host_graph_list(host, &config->graphs[i]);
        if (graph && !graph->change)
            graph->created = false;
    }
    host_catalog_read(host);
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        if (!graph->listed)
            host_graph_set_leaving(host, graph, true);
        else if (graph->volume && !graph->leaving)
            host_runner_ahead(host, graph);
    }
}

static void free_graph(host_server *host, host_graph *graph)
{
    for (host_job *job = host->oldest; job; job = job->next) {
        if (job->graph == graph)
            job->graph = NULL; /* it has ended */
    }
    if (graph->ready && !host_is_guest(host) && (graph->volume || open_home(graph, NULL) == SLUICE_OK))
        (void)pf_remove(graph->volume, HINT_FILE, NULL);
    deactivate(host, graph);
    replace_shared(graph, NULL);
    host_usage_forget(host, graph);
    host_slow_trim(graph, 0);
    host_change_free(graph->change);
    host_graph_config_free(&graph->config);
    host->graph_count--;
    free(graph);
}

void host_graphs_sweep(host_server *host)
{
    evict(host, host_open_limit(host));
    for (host_graph **at = &host->graphs; host->leaving > 0 && *at;) {
        host_graph *graph = *at;
        if (!graph->leaving || is_in_use(graph)) {
            at = &graph->next;
            continue;
        }
        *at = graph->next;
        host->leaving--;
        host_log("info", "graph-left", "graph=%u", graph->number);
        free_graph(host, graph);
    }
}

void host_graphs_close(host_server *host)
{
    while (host->graphs) {
        host_graph *graph = host->graphs;
        host->graphs = graph->next;
        free_graph(host, graph);
    }
}
