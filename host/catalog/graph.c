/*
 * The graphs that a supervisor hosts (see host/base/host.h). They come from the configuration and from the catalog.
 */
#include "host/access/access.h"
#include "host/access/withdrawn.h"
#include "host/catalog/catalog.h"
#include "host/catalog/guards.h"
#include "host/disk/ancestry.h"
#include "host/disk/change.h"
#include "host/disk/document.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include "host/disk/usage.h"
#include "host/scheduler/scheduler.h"
#include "platform/reason.h"
#include "platform/s3/s3.h"
#include <stdlib.h>
#include <string.h>

#define LOST_HINT "the host's operator must run `sluice host restore`, or put the graph there and reload the host"

#define HINT_FILE "cache/host"
#define CLEAR_MS  500 /* for the process that is clearing a mark, unless it has died */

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

/* ---- pending graphs ---- */

/* No round of a pending graph succeeds, so the replies to its own and its relatives' revocations wait only for its record. */
static void release_revocations(const host_server *host, host_graph *graph)
{
    graph->copy.withdrawal = 0;
    for (host_job *job = host->oldest; job && graph->copy.waiting > 0; job = job->next)
        if (job->graph == graph && job->state == HOST_COPYING && job->hold.manages && host->role == HOST_PRIMARY)
            job->hold.awaited = 0;
}

host_graph_state host_graph_read_mark(host_server *host, host_graph *graph)
{
    char key[PF_ID_TEXT];
    host_pending pending = {0};
    sluice_status status = SLUICE_OK;
    if (host->catalog && host->role != HOST_STANDBY && !pf_is_s3_url(graph->config.path)) {
        const pf_id listed = host_listed_key(graph->config.name);
        pf_id_text(&listed, key);
        status =
            host_pending_read(host->catalog, graph->created ? host_catalog_id(graph) : key, &pending, &graph->problem);
    }
    const bool marked = status == SLUICE_OK && pending.marked;
    if (marked)
        (void)host_pending_refuse(&pending, &graph->problem);
    if (pending.is_clearing && host->clear_ns == 0)
        host->clear_ns = pf_deadline_in_ms(CLEAR_MS).monotonic_ns;
    if (marked && !pending.revoked && !pending.is_clearing)
        release_revocations(host, graph);
    if (marked && pending.cause.code == SLUICE_OK && host->config.backup.lag_ms > 0)
        return HOST_GRAPH_DEFERRED;
    return marked || status != SLUICE_OK ? HOST_GRAPH_PENDING : HOST_GRAPH_CLOSED;
}

/* ---- coming and going ---- */

/* A withdrawal finds a tenant's relatives by their ids, also those that are not served. */
static void find_id(const host_server *host, host_graph *graph)
{
    if (graph->created)
        host_entry_read_graph_id(host->config.directory, host_catalog_id(graph), &graph->id);
}

void host_graph_open(host_server *host, host_graph *graph)
{
    /* Only a review opens a pending graph, because the entry must be read after the mark. */
    if (graph->state.now != HOST_GRAPH_CLOSED)
        return;
    host_graph_set_state(host, graph, host_graph_read_mark(host, graph));
    if (host_graph_is_pending(graph)) {
        find_id(host, graph);
        return;
    }
    graph->problem = (sluice_error){0};
    if (host_graph_activate(host, graph, HOST_ALWAYS, &graph->problem) != SLUICE_OK ||
        host_graph_open_files(host, graph, &graph->problem) != SLUICE_OK) {
        if (graph->problem.code == SLUICE_NOT_FOUND) {
            pf_fail_for(&graph->problem, SLUICE_NOT_FOUND, PF_REASON_NO_GRAPH,
                        "the graph's directory is missing or holds no graph");
            pf_hint(&graph->problem, LOST_HINT);
        }
        host_log("error", "graph-not-hosted", "graph=%u code=%s", graph->number,
                 sluice_status_name(graph->problem.code));
        find_id(host, graph);
        return;
    }
    char id[PF_ID_TEXT];
    host_graph_set_state(host, graph, HOST_GRAPH_READY);
    pf_id_text(&graph->id, id);
    if (!host_is_guest(host))
        leave_hint(host, graph);
    host_guard_update(host, graph);
    host_log("info", "graph-hosted", "graph=%u weight=%u max_jobs=%u graph_id=%s", graph->number, graph->config.weight,
             graph->config.max_jobs, id);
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
    host_settings_inherit(&graph->config, &host->config.defaults);
    graph->shared = &host_no_shared;
    graph->number = ++host->graphs_ever;
    graph->disk_due_ns = pf_monotonic_ns();
    host->graph_count++;
    host->weights += graph->config.weight;
    return graph;
}

/* An inactive graph holds nothing of its directory, so another one in its place does no harm. */
static bool has_lost_directory(const host_graph *graph)
{
    if (!host_graph_is_served(graph) || pf_is_s3_url(graph->config.path))
        return false;
    return graph->volume ? pf_volume_check_identity(graph->volume, NULL) != SLUICE_OK
                         : pf_folder_is_missing(graph->config.path);
}

/* A standby's copier removes a graph's entry, then its files, and tells the supervisor only afterwards. */
static bool was_removed_by_copier(const host_server *host, const host_graph *graph)
{
    pf_buffer text = {0};
    const bool removed =
        host->role == HOST_STANDBY && graph->created && !host->catalog_lost &&
        host_entry_read(host->catalog, host_catalog_id(graph), HOST_ENTRY_MAX, &text, NULL) == SLUICE_NOT_FOUND;
    pf_buffer_free(&text);
    return removed;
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
        if (was_removed_by_copier(host, graph)) {
            host_graph_leave(host, graph);
            continue;
        }
        host_graph_set_state(host, graph, HOST_GRAPH_CLOSED);
        pf_fail_for(&graph->problem, SLUICE_NOT_FOUND, PF_REASON_NO_GRAPH,
                    "the graph's directory is gone or was replaced");
        pf_hint(&graph->problem, LOST_HINT);
        host_runners_retire(host, graph);
        if (host->role == HOST_STANDBY && !lost && !pf_folder_is_missing(graph->config.path)) /* as by a rewind */
            host_log("info", "graph-replaced", "graph=%u", graph->number);
        else
            host_log("error", "graph-lost", "graph=%u", graph->number);
    }
}

/* Completes `next` with the host's defaults, and adjusts the state that depends on the graph's current settings. */
static void prepare_settings(host_server *host, host_graph *graph, host_graph_config *next)
{
    const char *old = graph->config.aws_profile, *new = next->aws_profile;
    host_settings_inherit(next, &host->config.defaults);
    /* A runner keeps the credentials and the memory limit that it began with. */
    if (strcmp(old ? old : "", new ? new : "") != 0 || graph->config.memory != next->memory)
        host_runners_retire(host, graph);
    if (!host_graph_is_leaving(graph))
        host->weights = host->weights - graph->config.weight + next->weight;
    host_maintenance_reconfigure(host, graph, next);
}

void host_graphs_set_defaults(host_server *host, host_graph_config *defaults)
{
    host_graph_config old = host->config.defaults;
    host->config.defaults = *defaults;
    *defaults = (host_graph_config){0};
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        host_graph_config next = graph->config;
        prepare_settings(host, graph, &next);
        graph->config = next;
    }
    host_graph_config_free(&old);
}

/* An entry that still has such a token must not make it valid again. */
static void keep_suspensions(const host_tokens *old, const host_tokens *next)
{
    for (uint32_t i = 0; i < old->count; i++) {
        host_token *token = old->items[i].is_suspended ? host_token_find(next, &old->items[i].digest) : NULL;
        if (token)
            token->is_suspended = true;
    }
}

host_graph *host_graph_list(host_server *host, host_graph_config *config)
{
    host_graph *graph = host_graph_at(host, config->path);
    if (graph) {
        host_graph_stay(host, graph);
        prepare_settings(host, graph, config);
        if (graph->created && host->config.backup.lag_ms == 0 && host_settings_withdraw_access(&graph->config, config))
            graph->copy.recording = host->recorder.wanted + 1; /* the edit or the reload makes that request */
        keep_suspensions(&graph->config.tokens, &config->tokens);
        host_graph_config_free(&graph->config);
        graph->config = *config;
        *config = (host_graph_config){0};
        host_jobs_refuse_read_only(host, graph);
        host_guard_update(host, graph);
    } else if (!(graph = host_graph_add(host, config))) {
        host_log("error", "graph-not-hosted", "code=RESOURCE_LIMIT");
        return NULL;
    }
    graph->listed = true;
    if (!host_graph_is_ready(graph))
        host_graph_open(host, graph);
    else if (graph->volume)
        host_graph_read_info(graph);
    return graph;
}

static void free_graph(host_server *host, host_graph *graph)
{
    for (host_job *job = host->oldest; job; job = job->next) {
        if (job->graph == graph)
            job->graph = NULL; /* it has ended */
    }
    host_graph_deactivate(host, graph);
    host_graph_replace_shared(graph, NULL);
    host_usage_forget(host, graph);
    host_slow_trim(graph, 0);
    host_change_free(graph->change);
    host_graph_config_free(&graph->config);
    host->graph_count--;
    free(graph);
}

void host_graphs_sweep(host_server *host)
{
    host_graphs_evict(host, host_open_limit(host));
    for (host_graph **at = &host->graphs; host->leaving > 0 && *at;) {
        host_graph *graph = *at;
        if (!host_graph_is_leaving(graph) || host_graph_is_in_use(graph)) {
            at = &graph->next;
            continue;
        }
        *at = graph->next;
        host->leaving--;
        host_log("info", "graph-left", "graph=%u", graph->number);
        if (host_graph_is_ready(graph) && !host_is_guest(host) &&
            (graph->volume || host_graph_open_home(graph, NULL) == SLUICE_OK))
            (void)pf_remove(graph->volume, HINT_FILE, NULL);
        free_graph(host, graph);
    }
}

void host_graphs_close(host_server *host)
{
    host_guards_close(host);
    while (host->graphs) {
        host_graph *graph = host->graphs;
        host->graphs = graph->next;
        free_graph(host, graph);
    }
}
