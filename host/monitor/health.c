/*
 * What makes a host degraded: it serves, but something needs its operator. /healthz, the gauge sluice_degraded, the status
 * page and the reply to `reload` all read this one table.
 *
 * An object store counts as failed from a job that it failed until one that succeeds. So that this stays true without
 * tenants' jobs, the supervisor counts the rows of each graph on a store now and then, one graph at a time. That probe
 * is a valid request, so any failure of it counts, unless the host was busy.
 */
#include "host/copier/follow.h"
#include "host/copier/presence.h"
#include "host/copier/scrubs.h"
#include "host/monitor/monitor.h"
#include "host/scheduler/scheduler.h"
#include "ops/table.h"
#include "platform/s3/s3.h"
#include <stdio.h>

static const struct {
    const char *name;
    const char *before, *after; /* "N of M graphs"; without `after`, the text has no count */
    bool fails_reload; /* an operator reloads to revoke a token or set a quota, which the other faults do not prevent */
} faults[HOST_FAULTS] = {
    [HOST_FAULT_GRAPH] = {"graph", "", "are not hosted", true},
    [HOST_FAULT_SETTINGS] = {"settings", "the settings of ", "could not be reloaded", true},
    [HOST_FAULT_STORE] = {"store", "the object store of ", "fails or denies access, or lacks the graph", true},
    [HOST_FAULT_RELOAD] = {"reload", "the last reload failed, and earlier settings apply", NULL, true},
    [HOST_FAULT_BACKUP] = {"backup", "the last backup failed", NULL, true},
    [HOST_FAULT_DIRECTORY] = {"directory", "the host's directory is gone or was replaced", NULL, true},
    [HOST_FAULT_ENTRY] = {"entry", "a graph's directory has no entry", NULL, true},
    [HOST_FAULT_COPY] = {"copy", "the continuous copy fails or is late", NULL, true},
    [HOST_FAULT_FENCED] = {"fenced", "another host has taken over", NULL, true},
    [HOST_FAULT_PRIMARY] = {"primary", "the primary is silent", NULL, false},
    [HOST_FAULT_STANDBY] = {"standby", "no standby follows any more", NULL, false},
    [HOST_FAULT_FAILOVER] = {"failover", "automatic failover is not armed", NULL, false},
    [HOST_FAULT_DISK] = {"disk", "a disk is full", NULL, false},
    [HOST_FAULT_SCRUB] = {"scrub", "files of ", "differ from the copy, and cannot be repaired", false},
    [HOST_FAULT_DESTINATION] = {"destination", "the backup is unreachable or gone", NULL, false},
};

const char *host_fault_name(host_fault fault)
{
    return faults[fault].name;
}

#define LATE_SECONDS 10 /* beyond twice the configured lag, a copy counts as failing */

bool host_has_copy(const host_server *host)
{
    return host->config.backup.lag_ms > 0 || host->role != HOST_PRIMARY;
}

static double measure_lag(const host_server *host, const host_graph *only, bool skips_pending)
{
    int64_t oldest_ns = only ? INT64_MAX : host_follow_behind_since(host);
    for (const host_graph *graph = only ? only : host->graphs; graph; graph = only ? NULL : graph->next)
        if (graph->copy.behind_since_ns && graph->copy.behind_since_ns < oldest_ns &&
            !pf_is_s3_url(graph->config.path) && !(skips_pending && host_graph_is_pending(graph)))
            oldest_ns = graph->copy.behind_since_ns;
    const int64_t lag_ms =
        host_has_copy(host) && oldest_ns < INT64_MAX ? (pf_monotonic_ns() - oldest_ns) / 1000000 + 1 : 0;
    return (double)lag_ms / 1000;
}

double host_copy_lag(const host_server *host, const host_graph *only)
{
    return measure_lag(host, only, false);
}

/* `graph`: NULL for the host, which may also lack graphs or wait for the store. A graph that a primary has yet to take
 * over has no commit at risk, and must not make a load balancer drop that host. */
static bool is_behind(const host_server *host, const host_graph *graph)
{
    return host_has_copy(host) && host->role != HOST_FENCED &&
           ((graph ? graph->copy.failed : host->copy_error.code != SLUICE_OK) ||
            measure_lag(host, graph, host->role == HOST_PRIMARY) >
                2 * (double)host->config.backup.lag_ms / 1000 + LATE_SECONDS);
}

bool host_is_following(const host_server *host)
{
    return host->role == HOST_STANDBY && !host_follow_is_loading(host) && !is_behind(host, NULL) &&
           !host->space.is_full;
}

uint32_t host_faults(const host_server *host, uint32_t counts[HOST_FAULTS])
{
    counts[HOST_FAULT_GRAPH] = counts[HOST_FAULT_STORE] = counts[HOST_FAULT_COPY] = 0;
    counts[HOST_FAULT_FENCED] = host_visible_role(host) == HOST_FENCED;
    counts[HOST_FAULT_SETTINGS] = host->stale_entries;
    counts[HOST_FAULT_RELOAD] = host->reload_failed;
    counts[HOST_FAULT_BACKUP] = host->backup_failed;
    counts[HOST_FAULT_DIRECTORY] = host->catalog_lost;
    counts[HOST_FAULT_ENTRY] = host->orphans;
    const host_presence_view presence = host_presence_get(host);
    counts[HOST_FAULT_PRIMARY] = presence.primary_is_silent;
    counts[HOST_FAULT_STANDBY] = presence.lacks_standby;
    counts[HOST_FAULT_FAILOVER] = presence.obstacle != NULL;
    counts[HOST_FAULT_DISK] = host->space.is_full;
    counts[HOST_FAULT_SCRUB] = 0;
    counts[HOST_FAULT_DESTINATION] = host_scrubs_lack_destination(host) && !host->backup_failed;
    uint32_t graphs = 0;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next) {
        graphs += !host_graph_is_leaving(graph);
        counts[HOST_FAULT_GRAPH] += !host_graph_is_leaving(graph) && !host_graph_is_ready(graph) &&
                                    !host_graph_is_changing(graph) && !host_awaits_turn(graph);
        counts[HOST_FAULT_STORE] += !host_graph_is_leaving(graph) && graph->store_failed;
        counts[HOST_FAULT_COPY] += is_behind(host, graph);
        counts[HOST_FAULT_SCRUB] += !host_graph_is_leaving(graph) && graph->copy.damage.files > 0;
    }
    if (counts[HOST_FAULT_COPY] == 0)
        counts[HOST_FAULT_COPY] = is_behind(host, NULL);
    return graphs;
}

bool host_is_degraded(const host_server *host, char text[HOST_FAULTS_TEXT])
{
    uint32_t counts[HOST_FAULTS], graphs = host_faults(host, counts);
    size_t length = 0;
    *text = '\0';
    for (unsigned fault = 0; fault < HOST_FAULTS; fault++) {
        char part[96];
        (void)snprintf(part, sizeof part, "%u of %u graphs %s", counts[fault], graphs,
                       faults[fault].after ? faults[fault].after : "");
        if (counts[fault] > 0 && length < HOST_FAULTS_TEXT)
            length += (size_t)snprintf(text + length, HOST_FAULTS_TEXT - length, "%s%s%s", length ? "; " : "",
                                       faults[fault].before, faults[fault].after ? part : "");
    }
    const uint32_t unfetched = host_follow_count_failures(host);
    if (unfetched > 0 && length < HOST_FAULTS_TEXT)
        length +=
            (size_t)snprintf(text + length, HOST_FAULTS_TEXT - length, "%sa promotion would not take over %u graph%s",
                             length ? "; " : "", unfetched, unfetched == 1 ? "" : "s");
    return length > 0;
}

bool host_fails_reload(const host_server *host, char text[HOST_FAULTS_TEXT])
{
    uint32_t counts[HOST_FAULTS];
    (void)host_faults(host, counts);
    for (unsigned fault = 0; fault < HOST_FAULTS; fault++)
        if (counts[fault] > 0 && faults[fault].fails_reload)
            return host_is_degraded(host, text);
    return false;
}

void host_stores_tick(host_server *host, int64_t now)
{
    host_graph *due = NULL;
    for (host_graph *graph = host->graphs; graph && !host->probe && !host->draining; graph = graph->next)
        if (graph->probe_due_ns <= pf_schedule_at(now) && host_graph_is_served(graph) &&
            pf_is_s3_url(graph->config.path) && (!due || graph->probe_due_ns < due->probe_due_ns))
            due = graph;
    if (!due)
        return;
    due->probe_due_ns = pf_schedule_ns() + HOST_PROBE_NS;
    if (host_graph_activate(host, due, HOST_IF_ROOM, NULL) == SLUICE_OK)
        host->probe = host_job_make_own(due, &(op_call){.op = &op_count_def});
    if (host->probe)
        host_job_add(host, host->probe);
}
