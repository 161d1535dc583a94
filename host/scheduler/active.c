/*
 * Active graphs: those that are open for jobs.
 *
 * A hosted graph costs one structure. Only an active one has descriptors, shared memory and samples, and only active
 * ones are visited at each turn. A graph with a job or a runner is always active; among the others, the least recently
 * used makes room.
 *
 * An active graph holds the host byte of its locks/graph, so that no two supervisors run jobs on it. cache/host tells
 * clients where to ask; it is a hint, and stays while the graph is inactive. A guest has neither, and opens no file of
 * its graphs.
 */
#include "host/disk/bucket.h"
#include "host/scheduler/scheduler.h"
#include "platform/s3/s3.h"
#include "store/graph/graph.h"
#include <stdlib.h>
#include <string.h>

host_shared host_no_shared;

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

void host_graph_read_info(host_graph *graph)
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

sluice_status host_graph_open_home(host_graph *graph, sluice_error *err)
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
    PF_TRY(host_graph_open_home(graph, err));
    PF_GOTO(status, failed, lk_lockfile_open(graph->volume, "locks/graph", &graph->locks, err));
    PF_GOTO(status, failed, take_host_byte(host, graph, err));
    host_graph_read_info(graph);
    return SLUICE_OK;
failed:
    close_files(graph);
    return status;
}

void host_graph_replace_shared(host_graph *graph, host_shared *shared)
{
    if (graph->shared_memory.address)
        pf_shared_memory_free(&graph->shared_memory);
    else if (graph->shared != &host_no_shared)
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
    host_graph_replace_shared(graph, memcpy(memory.address, graph->shared, sizeof *graph->shared));
    graph->shared_memory = memory;
    return SLUICE_OK;
}

/* Counters move to the heap, because each mapping slows every fork. */
static bool unshare_counters(host_graph *graph)
{
    host_shared *copy = graph->shared_memory.address ? malloc(sizeof *copy) : NULL;
    if (copy)
        host_graph_replace_shared(graph, memcpy(copy, graph->shared, sizeof *copy));
    return !graph->shared_memory.address;
}

bool host_graph_is_in_use(const host_graph *graph)
{
    return graph->queued + graph->running + graph->runners + graph->copy.waiting > 0 || host_graph_has_editor(graph);
}

void host_graph_deactivate(host_server *host, host_graph *graph)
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

void host_graphs_evict(host_server *host, uint32_t count)
{
    while (host->active_count > count) {
        host_graph *oldest = NULL;
        for (host_graph *graph = host->active; graph; graph = graph->active_next) {
            if (!host_graph_is_in_use(graph) && (!oldest || graph->used_ns < oldest->used_ns))
                oldest = graph;
        }
        if (!oldest || !unshare_counters(oldest))
            return;
        host_samples_take(host, oldest);
        host_graph_deactivate(host, oldest);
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
    host_graph_read_info(graph);
    host_ledger_recover(host, graph);
    return SLUICE_OK;
}

sluice_status host_graph_open_files(host_server *host, host_graph *graph, sluice_error *err)
{
    if (host_is_guest(host))
        return SLUICE_OK;
    if (graph->volume)
        return host_graph_is_lost(graph) || has_lost_home(graph) ? renew_home(host, graph, err) : SLUICE_OK;
    PF_TRY(open_files(host, graph, err));
    host_ledger_recover(host, graph);
    return SLUICE_OK;
}

sluice_status host_graph_activate(host_server *host, host_graph *graph, host_need need, sluice_error *err)
{
    uint32_t limit = host_open_limit(host);
    graph->used_ns = pf_monotonic_ns();
    if (!graph->samples) {
        host_graphs_evict(host, limit - 1);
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
    return host_graph_is_served(graph) ? host_graph_open_files(host, graph, err) : SLUICE_OK;
}
