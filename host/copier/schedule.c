/*
 * Backups that the supervisor starts, on a schedule or on request (host/backup/backup.h).
 *
 * Each runs in a child that is not confined, since it reads every graph; no tenant's request reaches it. It dies with the
 * supervisor, which a backup survives at any point. The time of the last complete backup is in the archive, so the child
 * decides whether one is due, and a restart neither skips nor repeats one. One is also due while the archive lacks a graph,
 * so the supervisor starts a child soon after it has gained one.
 */
#include "host/copier/schedule.h"
#include "host/backup/backup.h"
#include "host/copier/census.h"
#include "host/copier/child.h"
#include "host/copier/follow.h"
#include "host/copier/lag.h"
#include "host/copier/recorder.h"
#include "host/copier/scrubs.h"
#include "host/copier/sweeps.h"
#include "host/scheduler/scheduler.h"
#include "platform/flush_ban.h"
#include <string.h>

#define SECOND_NS     INT64_C(1000000000)
#define RETRY_SECONDS UINT64_C(60)     /* doubles with each failure in a row, up to the interval */
#define NEW_GRAPH_NS  (60 * SECOND_NS) /* from a new graph to its backup, so that many of them cause few backups */

typedef struct backup_result {
    host_backup_report report;
    sluice_error error;
    int64_t ended_us; /* of the outcome that the child has stored */
    bool finished;
} backup_result;

static void log_failure(const char *key, const char *name, const sluice_error *error)
{
    (void)name;
    host_log("error", "graph-not-backed-up", "key=%s code=%s", key, sluice_status_name(error->code));
}

static void take_outcome(host_backups *own, const backup_result *result)
{
    const int64_t known_us = own->last.time_us;
    const bool was_not_due = result->error.code == SLUICE_OK && result->report.graphs == 0 && known_us != 0 &&
                             result->report.time_us == known_us && own->error.code == SLUICE_OK;
    if (was_not_due)
        return;
    own->last = result->report;
    own->last.time_us = result->report.time_us ? result->report.time_us : known_us;
    own->error = result->error;
}

static void store_outcome(host_server *host, backup_result *result)
{
    const bool was_banned = pf_ban_flushes(false); /* the supervisor does this for a child that died or never started */
    take_outcome(&host->backups, result);
    host_outcome_write(&host->config, &host->backups);
    result->ended_us = host->backups.ended_us;
    (void)pf_ban_flushes(was_banned);
}

static void run_backup(host_server *host, void *context, void *results)
{
    const host_backup_config *config = &host->config.backup;
    const bool is_urgent = host->backups.requested || host->backup_failed || host_scrubs_need_backup(host);
    host_backup_call call = {.config_file = host->config_file,
                             .archive = config->destination,
                             .failed = log_failure,
                             .supervised = true,
                             .scheduled = !host->backups.requested,
                             .fresh_seconds = is_urgent ? 0 : config->every_seconds};
    backup_result *result = results;
    (void)context;
    if (host_backup(&call, &result->error) == SLUICE_OK)
        pf_error_clear(&result->error);
    result->report = call.report;
    store_outcome(host, result);
    result->finished = true;
}

static void finish(host_server *host, backup_result *result, int64_t now)
{
    host_backups *own = &host->backups;
    const host_backup_report *report = &result->report;
    int64_t every_ns = (int64_t)host->config.backup.every_seconds * SECOND_NS;
    int64_t pause_ns;
    if (!result->finished)
        store_outcome(host, result);
    take_outcome(own, result);
    own->ended_us = result->ended_us;
    host_follow_refresh(host);
    host->backup_failed = own->error.code != SLUICE_OK;
    if (!host->backup_failed || report->graphs > 0)
        host_sweeps_request(host, &(co_sweep){0}, NULL, 0, true);
    if (host->backup_failed) {
        pause_ns = (int64_t)(RETRY_SECONDS << (own->failures < 16 ? own->failures : 16)) * SECOND_NS;
        own->failures++;
    } else {
        pause_ns = every_ns - (pf_wall_us() - report->time_us) * 1000;
        own->failures = 0;
    }
    own->due_ns = pf_schedule_at(now) + (pause_ns < every_ns ? pause_ns : every_ns);
    host_log(host->backup_failed ? "error" : "info", "backup-ended", "code=%s graphs=%llu failed=%llu bytes=%llu",
             sluice_status_name(own->error.code), (unsigned long long)report->graphs,
             (unsigned long long)report->failed, (unsigned long long)report->bytes);
}

static void start(host_server *host, int64_t now)
{
    host_backups *own = &host->backups;
    backup_result failure = {0};
    const sluice_status status = host_child_start(host, &own->child, run_backup, NULL, sizeof failure, &failure.error);
    own->requested = false;
    own->covered = host->graphs_ever;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next)
        if (graph->state.now == HOST_GRAPH_CREATING && graph->number <= own->covered)
            own->covered = graph->number - 1;
    if (status != SLUICE_OK)
        finish(host, &failure, now);
}

static void take_result(host_server *host, int64_t now)
{
    const backup_result *shared = host->backups.child.results.address;
    backup_result result = {0};
    if (shared->finished)
        result = *shared;
    else
        pf_fail(&result.error, SLUICE_INTERNAL, "the process of the backup died");
    co_background_end(&host->backups.child);
    finish(host, &result, now);
}

void host_backups_refresh(host_server *host)
{
    host_census_request(host);
    host_follow_refresh(host);
    host_outcome_read(&host->config, &host->backups);
    const sluice_status code = host->backups.error.code;
    const bool was_not_primary = code == SLUICE_FENCED && host->backups.last.failed == 0 && host->term > 0;
    host->backup_failed = code != SLUICE_OK && !was_not_primary;
}

void host_backups_tick(host_server *host, int64_t now)
{
    host_backups *own = &host->backups;
    if (co_background_await(&own->child, PF_AT_ONCE))
        take_result(host, now);
    const bool may_lack_graph = own->covered < host->graphs_ever && !host->config.backup.lag_ms;
    if (may_lack_graph && !own->child.is_running && own->due_ns > pf_schedule_at(now) + NEW_GRAPH_NS)
        own->due_ns = pf_schedule_at(now) + NEW_GRAPH_NS;
    const bool is_scheduled = host->config.backup.every_seconds != 0 && pf_schedule_at(now) >= own->due_ns;
    const bool is_due = own->requested || is_scheduled || host_scrubs_need_backup(host);
    if (is_due && !own->child.is_running && !host->draining && host_follow_allows_backup(host))
        start(host, now);
    host_recorder_tick(host, now);
    host_sweeps_tick(host);
    host_scrubs_tick(host, now);
    host_lag_tick(host);
}

void host_backups_stop(host_server *host)
{
    host_sweeps_stop(host);
    host_scrubs_stop(host);
    host_lag_stop(host);
    host_recorder_stop(host);
    co_background_end(&host->backups.child);
}

void host_backups_apply(host_server *host, host_backup_config *config)
{
    host_backup_config old = host->config.backup;
    host->config.backup = *config;
    *config = old;
    const char *destination = host->config.backup.destination;
    host_follow_apply(host, &old);
    if (!host->config.backup.lag_ms != !old.lag_ms) /* a check's findings hold for one kind of copy */
        host_scrubs_stop(host);
    if (host->config.backup.lag_ms == 0) /* the file may have lost tokens while the host was down */
        host->recorder.of_configuration = host_recorder_request(host);
    if (!destination || !old.destination || strcmp(destination, old.destination) != 0) {
        host_backups_stop(host);
        host->backups = (host_backups){0};
    } else if (host->backup_failed || host->config.backup.every_seconds != old.every_seconds) {
        host->backups.due_ns = 0;
    }
    host_backups_refresh(host);
}

sluice_status host_backups_request(host_server *host, sluice_error *err)
{
    if (!host->config.backup.destination) {
        pf_fail(err, SLUICE_USAGE, "this host has no destination for backups");
        pf_hint(err, "set \"backup\" in the supervisor's configuration, and reload it");
        return SLUICE_USAGE;
    }
    if (host->draining)
        return pf_fail(err, SLUICE_WRITER_BUSY, "the supervisor is shutting down");
    host->backups.requested = true;
    return SLUICE_OK;
}

void host_backups_put(st_json *json, const host_server *host)
{
    const host_backups *own = &host->backups;
    op_put_text(json, "state",
                !host->config.backup.destination          ? "off"
                : own->child.is_running || own->requested ? "running"
                : host->backup_failed                     ? "failed"
                                                          : "idle");
    host_backup_put(json, &own->last);
    if (!host->backup_failed)
        return;
    op_put_object(json, "failure");
    op_put_error(json, &own->error);
    st_json_object_end(json);
}
