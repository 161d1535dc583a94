/*
 * Applies a configuration to a running host. One that cannot be read leaves the old one in force.
 */
#include "host/access/withdrawn.h"
#include "host/backup/backup.h"
#include "host/catalog/catalog.h"
#include "host/catalog/guards.h"
#include "host/control/control.h"
#include "host/copier/copier.h"
#include "host/copier/schedule.h"
#include "host/scheduler/scheduler.h"
#include "platform/process/memory.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void host_graphs_apply(host_server *host, host_config *config)
{
    host->config.keep_removed = config->keep_removed;
    host_backups_apply(host, &config->backup);
    host_graphs_check(host);
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        graph->listed = host_graph_is_changing(graph);
    for (uint32_t i = 0; i < config->graph_count; i++) {
        host_graph *graph = host_graph_at(host, config->graphs[i].path);
        if (!graph || !host_graph_is_changing(graph))
            graph = host_graph_list(host, &config->graphs[i]);
        if (graph && !host_graph_is_changing(graph))
            graph->created = false;
    }
    host_catalog_read(host);
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        if (!graph->listed) {
            host_graph_leave(host, graph);
            host_guard_update(host, graph);
        } else if (graph->volume && !host_graph_is_leaving(graph)) {
            host_runner_ahead(host, graph);
        }
    }
    host_guards_settle(host);
}

static void report_not_reloaded(const host_server *host, const char *event, const sluice_error *error)
{
    host_log("error", event, "code=%s message=\"%s\"", sluice_status_name(error->code), error->message);
    if (!host->config.log_json) /* for whoever sent the signal; it is the operator's own file */
        (void)fprintf(stderr, "sluice: %s (%s)\n", error->text[0] ? error->text : error->message,
                      sluice_status_name(error->code));
}

static bool differ(const char *one, const char *other)
{
    return strcmp(one ? one : "", other ? other : "") != 0;
}

static bool needs_restart(const host_config *old, const host_config *config)
{
    return differ(old->socket, config->socket) || differ(old->http, config->http) ||
           differ(old->directory, config->directory) || old->socket_mode != config->socket_mode ||
           old->connections != config->connections || old->http_public != config->http_public;
}

/* Without the memory to compare them, it may. */
static bool may_withdraw_access(const host_server *host, const host_config *next)
{
    host_config current;
    if (host_copier_configure(host, &current, NULL) != SLUICE_OK)
        return true;
    const bool withdraws = host_config_withdraws_access(&current, next);
    free(current.graphs);
    return withdraws;
}

/* The backup has the configuration and the entries, and a restore would bring their old tokens back. */
static void record_withdrawals(host_server *host, bool of_configuration)
{
    bool of_entry = false;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next)
        of_entry |= graph->copy.recording > host->recorder.wanted;
    if (host->role == HOST_PRIMARY && (of_configuration || of_entry))
        host->recorder.of_reload = host->recorder.of_configuration = host_recorder_request(host);
}

static sluice_status reload(host_server *host, sluice_error *err)
{
    host_config config;
    char reloading[64];
    (void)snprintf(reloading, sizeof reloading, "RELOADING=1\nMONOTONIC_USEC=%lld",
                   (long long)(pf_monotonic_ns() / 1000));
    pf_notify_manager(reloading);
    if (host_config_read(host->config_file, &config, err) != SLUICE_OK) {
        report_not_reloaded(host, "not-reloaded", err);
        return err->code;
    }
    if (needs_restart(&host->config, &config))
        host_log("warn", "restart-needed", "settings=socket,socket_mode,connections,directory,http,http_public");
    const bool withdraws = may_withdraw_access(host, &config);
    host->config.workers = config.workers;
    host->config.requests_per_second = config.requests_per_second;
    host->config.stopped_seconds = config.stopped_seconds;
    host->config.stuck_seconds = config.stuck_seconds;
    host->config.open_graphs = config.open_graphs;
    host->config.http_graph_ids = config.http_graph_ids;
    host->config.http_names = config.http_names;
    host->config.log_json = config.log_json;
    host_log_as(config.log_json);
    host->memory = pf_memory_available();
    host->processors = pf_processors();
    host_status_forget(host);
    host_graphs_set_defaults(host, &config.defaults);
    host_graphs_apply(host, &config);
    host_access_revoke(host);
    record_withdrawals(host, withdraws);
    if (host_gateway_apply(host, HOST_HTTP, &config.api, err) != SLUICE_OK)
        report_not_reloaded(host, "api-not-reloaded", err);
    sluice_error second = {0}, *bolt_error = err->code == SLUICE_OK ? err : &second;
    if (host_gateway_apply(host, HOST_BOLT, &config.bolt, bolt_error) != SLUICE_OK)
        report_not_reloaded(host, "bolt-not-reloaded", bolt_error);
    host_config_free(&config);
    host_log("info", "reloaded", "workers=%u", host->config.workers);
    return err->code;
}

sluice_status host_reload(host_server *host, sluice_error *err)
{
    if (host->draining)
        return pf_fail(err, SLUICE_WRITER_BUSY, "the supervisor is shutting down");
    if (host_is_guest(host))
        return pf_fail(err, SLUICE_USAGE, "this supervisor has no configuration file");
    host->reload_failed = reload(host, err) != SLUICE_OK;
    if (!host->reload_failed)
        (void)host_guards_check(host, err);
    pf_notify_manager("READY=1"); /* with the old configuration, if the new one is none */
    return err->code;
}
