/*
 * Backups that the supervisor starts, on a schedule or on request (host/backup/backup.h).
 *
 * Each runs in a child that is not confined, since it reads every graph; no tenant's request reaches it. It dies with the
 * supervisor, which a backup survives at any point. The time of the last complete backup is in the archive, so the child
 * decides whether one is due, and a restart neither skips nor repeats one.
 */
#include "host/copier/schedule.h"
#include "host/backup/backup.h"
#include "host/copier/census.h"
#include "host/copier/follow.h"
#include "host/copier/lag.h"
#include "host/copier/scrubs.h"
#include "host/copier/sweeps.h"
#include "host/scheduler/scheduler.h"
#include "platform/failpoint.h"
#include <string.h>

#define SECOND_NS     INT64_C(1000000000)
#define RETRY_SECONDS UINT64_C(60) /* doubles with each failure in a row, up to the interval */

typedef struct backup_result {
    host_backup_report report;
    sluice_error error;
} backup_result;

static void log_failure(const char *key, const char *name, const sluice_error *error)
{
    (void)name;
    host_log("error", "graph-not-backed-up", "key=%s code=%s", key, sluice_status_name(error->code));
}

static _Noreturn void become_backup(host_server *host, int channel)
{
    const host_backup_config *config = &host->config.backup;
    host_backup_call call = {.config_file = host->config_file,
                             .archive = config->destination,
                             .failed = log_failure,
                             .supervised = true,
                             .scheduled = !host->backups.requested,
                             .fresh_seconds =
                                 host->backups.requested || host->backup_failed ? 0 : config->every_seconds};
    backup_result result = {0};
    size_t done = 0;
    host_regions_leave(host, NULL, false);
    pf_close_other_descriptors(&channel, 1);
    pf_forbid_core();
    pf_failpoints_pool((int)pf_parent_pid());
    if (host_backup(&call, &result.error) == SLUICE_OK)
        pf_error_clear(&result.error);
    result.report = call.report;
    pf_leave(pf_socket_send(channel, &result, sizeof result, NULL, 0, &done, NULL) != SLUICE_OK);
}

static void finish(host_server *host, const backup_result *result, int64_t now)
{
    host_backups *own = &host->backups;
    const host_backup_report *report = &result->report;
    int64_t every_ns = (int64_t)host->config.backup.every_seconds * SECOND_NS;
    int64_t known_us = own->last.time_us, pause_ns;
    own->last = *report;
    own->last.time_us = report->time_us ? report->time_us : known_us;
    own->error = result->error;
    host_outcome_write(&host->config, own);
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
    own->due_ns = now + (pause_ns < every_ns ? pause_ns : every_ns);
    host_log(host->backup_failed ? "error" : "info", "backup-ended", "code=%s graphs=%llu failed=%llu bytes=%llu",
             sluice_status_name(own->error.code), (unsigned long long)report->graphs,
             (unsigned long long)report->failed, (unsigned long long)report->bytes);
}

static void start(host_server *host, int64_t now)
{
    host_backups *own = &host->backups;
    backup_result failure = {0};
    int ends[2] = {-1, -1};
    bool in_child = false;
    sluice_status status = pf_socket_pair(ends, &failure.error);
    if (status == SLUICE_OK)
        status = pf_fork(&own->child, &in_child, &failure.error);
    if (in_child)
        become_backup(host, ends[1]);
    pf_descriptor_close(&ends[1]);
    own->result = ends[0];
    own->requested = false;
    if (status == SLUICE_OK)
        return;
    own->child = (pf_child){0};
    pf_descriptor_close(&own->result);
    finish(host, &failure, now);
}

/* False while the child runs. */
static bool reap(host_backups *own, pf_deadline deadline, backup_result *ret_result)
{
    bool ended = false, again = false;
    int status = 0;
    size_t got = 0;
    if (pf_child_wait(&own->child, deadline, &ended, &status, NULL) != SLUICE_OK || !ended)
        return false;
    if (pf_pipe_read(own->result, ret_result, sizeof *ret_result, &got, &again, NULL) != SLUICE_OK ||
        got != sizeof *ret_result) {
        *ret_result = (backup_result){0};
        pf_fail(&ret_result->error, SLUICE_INTERNAL, "the process of the backup died");
    }
    own->child = (pf_child){0};
    pf_descriptor_close(&own->result);
    return true;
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
    backup_result result;
    if (own->child.pid != 0 && reap(own, PF_AT_ONCE, &result))
        finish(host, &result, now);
    if (own->child.pid == 0 && !host->draining && host_follow_allows_backup(host) &&
        (own->requested || (host->config.backup.every_seconds != 0 && now >= own->due_ns)))
        start(host, now);
    host_sweeps_tick(host);
    host_scrubs_tick(host, now);
    host_lag_tick(host);
}

void host_backups_stop(host_server *host)
{
    backup_result result;
    host_sweeps_stop(host);
    host_scrubs_stop(host);
    host_lag_stop(host);
    if (host->backups.child.pid == 0)
        return;
    pf_child_kill(&host->backups.child);
    (void)reap(&host->backups, PF_FOREVER, &result);
}

void host_backups_apply(host_server *host, host_backup_config *config)
{
    host_backup_config old = host->config.backup;
    host->config.backup = *config;
    *config = old;
    const char *destination = host->config.backup.destination;
    host_follow_apply(host, &old);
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
                !host->config.backup.destination        ? "off"
                : own->child.pid != 0 || own->requested ? "running"
                : host->backup_failed                   ? "failed"
                                                        : "idle");
    host_backup_put(json, &own->last);
    if (!host->backup_failed)
        return;
    op_put_object(json, "failure");
    op_put_error(json, &own->error);
    st_json_object_end(json);
}
