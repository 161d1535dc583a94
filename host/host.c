/*
 * The main loop of the supervisor: events, signals, time (see host/base/host.h).
 *
 * A turn takes one event and then does what follows from it: starts jobs, sends answers, lets graphs go. So nothing is
 * freed in the middle of a turn that something else of the turn still looks at.
 * The loop flushes nothing (platform/flush_ban.h). host/README.md lists the exceptions, and its other uses of the disk.
 */
#include "host/api/server.h"
#include "host/backup/destination.h"
#include "host/base/audit.h"
#include "host/bolt/tls.h"
#include "host/catalog/catalog.h"
#include "host/control/control.h"
#include "host/copier/bookmarks.h"
#include "host/copier/census.h"
#include "host/copier/follow.h"
#include "host/copier/inquiry.h"
#include "host/copier/presence.h"
#include "host/copier/schedule.h"
#include "host/copier/scrubs.h"
#include "host/disk/bucket.h"
#include "host/disk/space.h"
#include "host/disk/usage.h"
#include "host/manage/edits.h"
#include "host/monitor/monitor.h"
#include "host/scheduler/scheduler.h"
#include "host/serve.h"
#include "host/socket/socket.h"
#include "platform/failpoint.h"
#include "platform/files/temporary.h"
#include "platform/files/user_file.h"
#include "platform/flush_ban.h"
#include "platform/process/memory.h"
#include <signal.h>
#include <stdlib.h>

#define LAST_READS_MS 3000 /* nobody else is served meanwhile, so reads get no longer to finish */
#define LAST_WORDS_MS 1000 /* for the answers that are still to be sent at the end */

/* ---- signals ---- */

static void drain(host_server *host)
{
    host->draining = true;
    host_scrubs_stop(host); /* before the last rounds, which complete its repair */
    host->reads_end_ns = pf_deadline_in_ms(LAST_READS_MS).monotonic_ns;
    pf_notify_manager("STOPPING=1");
    host_log("info", "draining", "clients=%u", host->client_count);
    for (host_job *job = host->oldest; job; job = job->next) {
        sluice_error error = {0};
        if (job->state == HOST_RUNNING && job->lane == HOST_FOLLOW)
            (void)host_job_cancel(host, job, NULL); /* never refused for a read */
        if (job->state != HOST_WAITING)
            continue;
        (void)pf_fail(&error, SLUICE_WRITER_BUSY, "the supervisor exited before the job started");
        host_job_end(host, job, 0, job->outcome_checks > 0 ? &job->failed : &error);
    }
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        host_maintenance_stop(host, graph);
    host_runners_dismiss(host, NULL);
    host_gateway_stop(host);
}

static void take_signal(host_server *host, uint32_t number)
{
    if (number == SIGHUP && !host_is_guest(host)) {
        host_audit((host_caller){"signal"}, "reload", NULL, NULL, host_reload(host, &(sluice_error){0}));
        return;
    }
    if (++host->interrupts == 1) {
        drain(host);
        return;
    }
    host_log("warn", "stopped", "signal=%u", number);
    host_runners_kill(host);
    host->over = true;
}

/* ---- events ---- */

static sluice_status take_event(host_server *host, const pf_event *event, sluice_error *err)
{
    uint32_t number = event->tag & 0xffff;
    switch (event->kind) {
    case PF_EVENT_CHILD:
        host->changes++;
        if (event->tag >> 16 == HOST_TAG_GATEWAY)
            host_gateway_ended(host, number);
        else
            host_runner_ended(host, event->tag);
        break;
    case PF_EVENT_INTERRUPT:
        host->changes++;
        take_signal(host, event->signal);
        break;
    case PF_EVENT_DESCRIPTOR:
        switch ((host_tag)(event->tag >> 16)) {
        case HOST_TAG_LISTENER:
            return host_clients_accept(host, err);
        case HOST_TAG_CLIENT:
            host_client_event(host, number, event->readable, event->writable);
            break;
        case HOST_TAG_CHANNEL:
            host_runner_channel(host, number, event->readable, event->writable);
            break;
        case HOST_TAG_OUTPUT:
            host_runner_output(host, number, 0);
            break;
        case HOST_TAG_ERRORS:
            host_runner_output(host, number, 1);
            break;
        case HOST_TAG_HTTP:
            host_http_run(host);
            break;
        case HOST_TAG_COPIER:
            host_follow_event(host, number);
            break;
        case HOST_TAG_EDITOR:
            host_edit_event(host, number);
            break;
        case HOST_TAG_GATEWAY:
            break;
        }
        break;
    case PF_EVENT_BELL:
    case PF_EVENT_NONE:
        break;
    }
    return SLUICE_OK;
}

static void tick(host_server *host)
{
    int64_t now = pf_monotonic_ns();
    if (now < host->next_tick_ns)
        return;
    host->changes++;
    host->next_tick_ns = now + HOST_TICK_MS * INT64_C(1000000);
    host_jobs_tick(host, now);
    host_access_tick(host);
    if (now >= host->next_check_ns) { /* a stat per graph, so less often with many */
        host->next_check_ns = now + (HOST_TICK_MS + host->graph_count) * INT64_C(1000000);
        host_graphs_check(host);
    }
    host_catalog_tick(host);
    host_edits_tick(host, now);
    host_backups_tick(host, now);
    const bool is_following = host_is_following(host);
    host_presence_tick(host, is_following);
    host_inquiry_tick(host, is_following);
    host_census_tick(host, now);
    host_maintenance_tick(host, now);
    host_runners_tick(host, now);
    host_regions_tick(host, now);
    host_clients_tick(host, now);
    host_samples_tick(host, now);
    host_space_tick(host, now);
    host_usage_tick(host, now);
    host_http_tick(host, now);
    host_gateway_tick(host, now);
    host_stores_tick(host, now);
    host_audit_tick();
    if (host->watchdog_ms > 0 && now >= host->next_watchdog_ns) {
        pf_notify_manager("WATCHDOG=1");
        host->next_watchdog_ns = now + host->watchdog_ms * 1000000;
    }
}

static bool is_done(const host_server *host)
{
    return host->over || (host->draining && !host->edits && !host_runners_left(host) && host->copying == 0 &&
                          host_follow_is_drained(host));
}

static sluice_status turn(host_server *host, sluice_error *err)
{
    pf_event event;
    int64_t wake_ns = host_next_start(host);
    if (wake_ns > host_next_round(host))
        wake_ns = host_next_round(host);
    if (wake_ns > host->next_tick_ns)
        wake_ns = host->next_tick_ns;
    if (wake_ns > host->http_due_ns)
        wake_ns = host->http_due_ns;
    if (wake_ns > host_follow_due(host))
        wake_ns = host_follow_due(host);
    bool left = host_clients_wait(host);
    PF_TRY(pf_watch_next(host->watch, left ? PF_AT_ONCE : (pf_deadline){wake_ns}, &event, err));
    PF_TRY(take_event(host, &event, err));
    host_clients_go_on(host);
    tick(host);
    if (pf_monotonic_ns() >= host->http_due_ns)
        host_http_run(host);
    host_share_processors(host);
    host_bookmarks_turn(host);
    host_dispatch(host);
    host_gateway_publish(host);
    host_clients_flush(host);
    host_graphs_sweep(host);
    host_follow_turn(host);
#if SLUICE_FAILPOINTS
    host_check_invariants(host);
#endif
    return SLUICE_OK;
}

/* ---- the whole ---- */

static sluice_status open_gateway(host_server *host, host_protocol protocol, host_api_config *config, sluice_error *err)
{
    host_api_config api = *config;
    *config = (host_api_config){0};
    sluice_status status = host_gateway_apply(host, protocol, &api, err);
    host_api_config_free(&api);
    return status;
}

/* Without temporary files, small statements would work and large ones fail, some of them after their commit. */
static sluice_status prepare_temporary_files(sluice_error *err)
{
    pf_temporary_sweep();
    const sluice_status status = pf_temporary_check(err);
    if (status != SLUICE_NO_SPACE && status != SLUICE_QUOTA)
        return status;
    pf_error_clear(err); /* a host must start on a full disk, so that room can be made */
    return SLUICE_OK;
}

static sluice_status open_host(host_server *host, sluice_error *err)
{
    host_log_as(host->config.log_json);
    PF_TRY(prepare_temporary_files(err));
    PF_TRY(host_destination_admit(&host->config, err));
    PF_TRY(pf_shared_memory_make(sizeof(uint32_t) * PF_FAILPOINT_COUNT, &host->failpoints, err));
    pf_failpoints_share(host->failpoints.address);
    PF_TRY(pf_watch_open(&host->watch, err));
    PF_TRY(pf_watch_hangups(host->watch, err));
    host->descriptor_limit = pf_raise_descriptors();
    host->memory = pf_memory_available();
    host->processors = pf_processors();
    PF_TRY(host_http_open(host, err));
    PF_TRY(host_catalog_open(host, err));
    PF_TRY(host_presence_open(host, err));
    PF_TRY(host_follow_open(host, err));
    host_graphs_apply(host, &host->config);
    PF_TRY(open_gateway(host, HOST_HTTP, &host->config.api, err));
    PF_TRY(open_gateway(host, HOST_BOLT, &host->config.bolt, err));
    /* Last: who is let in finds every graph hosted, and said so in its folder. */
    PF_TRY(host_listen(host, host->config.socket, false, host->config.socket_mode, &host->listener, err));
    PF_TRY(pf_watch_descriptor(host->watch, host->listener, HOST_TAG(HOST_TAG_LISTENER, 0), true, false, err));
    host->watchdog_ms = pf_watchdog_ms();
    pf_notify_manager("READY=1");
    host_log("info", "serving", "pid=%d workers=%u graphs=%u", (int)pf_pid(), host->config.workers, host->graph_count);
    return SLUICE_OK;
}

/* Answers that clients have not taken, for a while. */
static void send_last_words(host_server *host)
{
    pf_deadline deadline = pf_deadline_in_ms(LAST_WORDS_MS);
    pf_event event;
    bool left = true;
    while (left && !pf_deadline_passed(deadline)) {
        left = false;
        host_clients_flush(host);
        for (uint32_t i = 0; i < host->config.connections; i++)
            left |= host->clients[i] && host->clients[i]->out.length > host->clients[i]->sent;
        if (!left || pf_watch_next(host->watch, deadline, &event, NULL) != SLUICE_OK)
            return;
        for (uint32_t i = 0; i < host->config.connections; i++) {
            if (host->clients[i] && host->clients[i]->out.length > host->clients[i]->sent)
                host_client_touch(host, host->clients[i]);
        }
    }
}

static void close_host(host_server *host)
{
    const bool has_drained = host->draining && !host->over;
    host->over |= has_drained; /* no editor starts any more */
    if (has_drained)
        host_clients_end_input(host);
    host_edits_close(host);
    if (host->watch)
        host_clients_flush(host);
    host_presence_close(host, has_drained); /* nothing changes any more, so a standby need not wait for slow clients */
    if (host->watch)
        send_last_words(host);
    for (uint32_t i = 0; i < HOST_CONNECTIONS_MAX; i++) {
        if (host->clients[i])
            host_client_close(host, host->clients[i]);
    }
    host_runners_kill(host);
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        if (host->runners[i].state != HOST_RUNNER_NONE && host->runners[i].state != HOST_RUNNER_DEAD) {
            host->draining = true;
            host_runner_ended(host, i);
        }
    }
    host_bookmarks_close(host);
    host_gateway_close(host, host->over && !has_drained);
    host_inquiry_close(host);
    host_follow_close(host);
    host_graphs_close(host);
    host_backups_stop(host);
    host_census_stop(host);
    host_catalog_close(host);
    while (host->oldest) {
        host_job *job = host->oldest;
        host->oldest = job->next;
        host_job_free(job);
    }
    if (host->listener >= 0)
        pf_socket_remove(host->config.socket);
    pf_descriptor_close(&host->listener);
    host_http_close(host);
    host_status_forget(host);
    pf_watch_close(host->watch);
    host_config_free(&host->config);
    pf_failpoints_share(NULL);
    pf_shared_memory_free(&host->failpoints);
}

static uint16_t port_of(const host_server *host, host_protocol protocol)
{
    const int listener = host->gateways[protocol].listener;
    return listener < 0 ? 0 : pf_socket_port(listener);
}

/* Without a file, it takes `config` over. */
static sluice_status serve(const char *config_file, co_serve_role role, host_config *config,
                           co_host_words_fn *run_words, co_ready_fn *ready, void *context, sluice_error *err)
{
    host_server *host = calloc(1, sizeof *host);
    if (!host)
        return pf_fail_memory(err);
    host->config_file = config_file;
    host->role = role.standby ? HOST_STANDBY : HOST_PRIMARY;
    host->promote_after_ms = role.promote_after_ms;
    host->config = *config;
    *config = (host_config){0};
    host->run_words = run_words;
    host->listener = host->gateways[HOST_HTTP].listener = host->gateways[HOST_BOLT].listener = -1;
    host->began_ns = pf_monotonic_ns();
    host->began_us = pf_wall_us();
    sluice_status status = config_file ? host_config_read(config_file, &host->config, err) : SLUICE_OK;
    if (status == SLUICE_OK)
        status = open_host(host, err);
    if (status == SLUICE_OK && ready)
        status = ready(context, (co_ports){.http = port_of(host, HOST_HTTP), .bolt = port_of(host, HOST_BOLT)}, err);
    (void)pf_ban_flushes(true);
    while (status == SLUICE_OK && !is_done(host))
        status = turn(host, err);
    (void)pf_ban_flushes(false);
    close_host(host);
    host_log("info", "ended", "code=%s", sluice_status_name(status));
    free(host);
    return status;
}

sluice_status co_serve(const char *config_file, co_serve_role role, co_host_words_fn *run_words, sluice_error *err)
{
    return serve(config_file, role, &(host_config){0}, run_words, NULL, NULL, err);
}

sluice_status co_serve_guest(host_config *config, co_host_words_fn *run_words, co_ready_fn *ready, void *context,
                             sluice_error *err)
{
    return serve(NULL, (co_serve_role){0}, config, run_words, ready, context, err);
}

static sluice_status check_socket(const char *path, co_missing_fn *missing, sluice_error *err)
{
    char *folder = NULL;
    PF_TRY(pf_path_folder(path, &folder, err));
    if (pf_folder_is_missing(folder))
        missing("the directory of the socket", path);
    free(folder);
    return SLUICE_OK;
}

sluice_status co_serve_check(const char *config_file, co_serve_role role, co_missing_fn *missing, co_warning_fn *warn,
                             uint32_t *ret_graphs, sluice_error *err)
{
    host_config config;
    PF_TRY(host_config_read(config_file, &config, err));
    *ret_graphs = config.graph_count;
    for (uint32_t i = 0; i < config.graph_count; i++)
        if (pf_folder_is_missing(config.graphs[i].path))
            missing("the graph", config.graphs[i].path);
    sluice_status status = check_socket(config.socket, missing, err);
    if (status == SLUICE_OK && config.http && config.http[0] == '/')
        status = check_socket(config.http, missing, err);
    if (status == SLUICE_OK && role.promote_after_ms)
        status = host_presence_check(&config, err);
    if (status == SLUICE_OK && config.api.key)
        status = api_check_tls(&config.api, err);
    if (status == SLUICE_OK && config.bolt.key)
        status = bolt_tls_load(&config.bolt, err);
    if (status == SLUICE_OK)
        status = host_destination_check(&config, err);
    if (status == SLUICE_OK)
        status = host_catalog_check(&config, missing, ret_graphs, err);
    if (status == SLUICE_OK)
        status = host_quotas_check(&config, warn, err);
    for (uint32_t i = 0; i < config.graph_count && status == SLUICE_OK; i++)
        status = host_bucket_check(config.graphs[i].path, config.graphs[i].aws_profile, err);
    host_config_free(&config);
    return status;
}
