/*
 * The disk use that metrics, `status` and the page show (see host/base/host.h). The supervisor measures one graph at a
 * time, a few directory entries at each tick: soon after a write, and otherwise rarely, for writers that bypass it.
 * Quotas do not depend on it (host/runner/quota.c). Each measurement also finds when the graph's first held load expires.
 */
#include "host/disk/usage.h"
#include "coord/files/hold.h"
#include "host/disk/bucket.h"
#include "store/graph/internal.h"

#define AFTER_WRITE_NS INT64_C(1000000000)   /* at least, between two measurements */
#define QUIET_NS       INT64_C(300000000000) /* at most */
#define ENTRIES_BUSY   256u                  /* per tick, while jobs keep coming */
#define ENTRIES_IDLE   4096u
#define ENTRIES_LEAST  128u /* to begin with: a small graph is finished within its tick */

#define GROWTH_BYTES   (UINT64_C(8) << 20)  /* that earn a warning, */
#define GROWTH_PART    4u                   /* or this part of the quota, */
#define GROWTH_COMMITS 1000u                /* or so many commits */
#define LARGE_BYTES    (UINT64_C(64) << 20) /* any commit does from this size on, so that restarts cannot hide it */

static void note_size(host_graph *graph, uint64_t bytes)
{
    host_maintenance *maintenance = &graph->maintenance;
    maintenance->changed |= graph->disk_bytes > 0 && bytes > graph->disk_bytes; /* perhaps by a direct writer */
    graph->disk_bytes = bytes;
    if (graph->disk_least_bytes == 0 || bytes < graph->disk_least_bytes)
        graph->disk_least_bytes = bytes;
    if (maintenance->least_bytes == 0 || bytes < maintenance->least_bytes)
        maintenance->least_bytes = bytes;
}

bool host_grows_without_retention(const host_graph *graph)
{
    const host_graph_config *config = &graph->config;
    const uint64_t growth = graph->disk_bytes - graph->disk_least_bytes;
    const uint64_t commits = graph->shared->tallies.counts[PF_TALLY_COMMITS];
    if (host_expires_history(config))
        return false;
    if (config->quota > 0 && (growth >= config->quota / GROWTH_PART || graph->directory_bytes >= config->quota))
        return true;
    return growth >= GROWTH_BYTES || commits >= GROWTH_COMMITS || (commits > 0 && graph->disk_bytes >= LARGE_BYTES);
}

static sluice_status note_expiry(void *context, const pf_id *attempt, int64_t expires_us, sluice_error *err)
{
    int64_t *first_us = context;
    (void)attempt, (void)err;
    if (*first_us == 0 || expires_us < *first_us)
        *first_us = expires_us > 0 ? expires_us : 1;
    return SLUICE_OK;
}

/* After a failure, the next measurement tries again. */
static void find_held_loads(host_graph *graph)
{
    pf_volume *volume = NULL;
    graph->loads.expires_us = 0;
    if (host_attempts_open(graph->config.path, &volume, NULL) == SLUICE_OK)
        (void)co_holds_list(volume, note_expiry, &graph->loads.expires_us, NULL);
    if (graph->loads.expires_us == 0 || graph->loads.expires_us > pf_wall_us())
        graph->loads.doublings = 0;
    pf_volume_close(volume);
}

static host_graph *most_overdue(const host_server *host, int64_t now)
{
    host_graph *found = NULL;
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        if (graph->disk_due_ns <= now && host_graph_is_ready(graph) &&
            (!found || graph->disk_due_ns < found->disk_due_ns))
            found = graph;
    }
    return found;
}

void host_usage_tick(host_server *host, int64_t now)
{
    bool busy = host->newest && now - host->newest->submitted_ns < AFTER_WRITE_NS;
    uint64_t budget = busy ? ENTRIES_BUSY : ENTRIES_IDLE;
    while (budget >= ENTRIES_LEAST) {
        if (!host->walk) {
            host->walked = most_overdue(host, now);
            if (!host->walked)
                return;
            host->walked->disk_measured_ns = now;
            host->walked->disk_due_ns = now + QUIET_NS;
            find_held_loads(host->walked);
            pf_usage_exclude(host->walked->created ? ST_RESERVE_FILE : NULL);
            host->walk = pf_usage_open(host->walked->config.path);
            pf_usage_omit_duplicates(host->walk, host->walked->config.quota);
        }
        if (host->walk && !pf_usage_step(host->walk, &budget))
            return;
        host->walked->directory_bytes = pf_usage_total(host->walk);
        note_size(host->walked, pf_usage_close(host->walk));
        host->walk = NULL;
    }
}

void host_usage_changed(host_graph *graph)
{
    graph->disk_due_ns = graph->disk_measured_ns + AFTER_WRITE_NS;
}

void host_usage_forget(host_server *host, const host_graph *graph)
{
    if (host->walked != graph)
        return;
    (void)pf_usage_close(host->walk);
    host->walk = NULL;
    host->walked = NULL;
}
