/* See host/copier/recorder.h. */
#include "host/copier/recorder.h"
#include "host/backup/withdrawals.h"
#include "host/copier/child.h"
#include "host/copier/copier.h"
#include "host/copier/follow.h"
#include "host/disk/entry.h"
#include "host/scheduler/scheduler.h"
#include <stdlib.h>
#include <string.h>

#define POLL_MS          10 /* only a tick notices that the child has exited */
#define RETRY_DOUBLINGS  6u /* of a second */
#define CHANGED_KEYS_MAX 64u

typedef struct pass_result {
    sluice_error error;
    pf_id changed[CHANGED_KEYS_MAX]; /* a hint for standbys, which read every record at a promotion */
    uint32_t changed_count;
    bool finished;
} pass_result;

/* ---- in the child ---- */

/* The backup of another directory has nothing to do with this host's removals and configuration. But it may have a token of a
 * graph that was restored from it, and then the pass fails, since this host may not write there. */
static bool is_own_archive(const host_transfer *transfer)
{
    return host_term_check_directory(transfer, &(sluice_error){0}) == SLUICE_OK;
}

static const host_graph *find_hosted(const host_server *host, const char *key)
{
    for (const host_graph *graph = host->graphs; graph; graph = graph->next)
        if (graph->created && !host_graph_is_leaving(graph) && strcmp(host_catalog_id(graph), key) == 0)
            return graph;
    return NULL;
}

static sluice_status record_key(const host_server *host, host_transfer *transfer, const char *key, bool *ret_changed,
                                sluice_error *err)
{
    const host_graph *graph = find_hosted(host, key);
    if (!graph)
        return is_own_archive(transfer) ? host_withdrawals_record_key(transfer, key, ret_changed, err) : SLUICE_OK;
    if (graph->copy.recording <= host->recorder.done)
        return SLUICE_OK;
    PF_TRY(host_withdrawals_record_key(transfer, key, ret_changed, err));
    return host_graph_is_pending(graph) ? host_withdrawals_check_pending(transfer, key, err) : SLUICE_OK;
}

/* One failure does not stop the other keys. */
static sluice_status record_keys(const host_server *host, host_transfer *transfer, pass_result *result)
{
    pf_buffer keys = {0};
    PF_TRY(host_record_keys(&transfer->archive, &keys, &result->error));
    for (size_t at = 0; at < keys.length; at += PF_ID_TEXT) {
        const char *key = (const char *)keys.data + at;
        sluice_error error = {0};
        bool changed = false;
        if (record_key(host, transfer, key, &changed, &error) != SLUICE_OK)
            result->error = error;
        if (changed && result->changed_count < CHANGED_KEYS_MAX)
            result->changed_count += pf_id_parse(key, &result->changed[result->changed_count]);
    }
    pf_buffer_free(&keys);
    return result->error.code;
}

/* A destination that has never had a backup has nothing to withdraw. Any other may only be unplugged. */
static sluice_status open_archive(host_server *host, host_transfer *transfer, sluice_error *err)
{
    const host_config *config = &host->config;
    sluice_status status = host_archive_attach(config->backup.destination, PF_WRITE, &transfer->archive, err);
    if (status == SLUICE_OK)
        status = host_archive_refresh(&transfer->archive, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    host_outcome_read(config, &host->backups);
    if (host->backups.last.time_us == 0 && host->backups.last.graphs == 0 && config->backup.lag_ms == 0)
        return SLUICE_OK;
    return host_fail_lost_head(err);
}

static sluice_status record_all(host_server *host, host_transfer *transfer, pass_result *result)
{
    sluice_error *err = &result->error;
    PF_TRY(host_copier_configure(host, &transfer->config, err));
    PF_TRY(open_archive(host, transfer, err));
    if (!transfer->archive.configuration)
        return SLUICE_OK;
    if (transfer->config.directory) {
        PF_TRY(pf_volume_open(transfer->config.directory, PF_WRITE, &transfer->catalog, err));
        PF_TRY(host_lock_open(transfer->catalog, HOST_BACKUP_LOCK, &transfer->lock, err));
        PF_TRY(host_directory_read_id(transfer->catalog, &transfer->directory, err));
        PF_TRY(record_keys(host, transfer, result));
    }
    if (host->recorder.of_configuration <= host->recorder.done || !is_own_archive(transfer))
        return SLUICE_OK;
    return host_withdrawals_record_configuration(transfer, host->recorder.of_reload > host->recorder.done, err);
}

static void run_pass(host_server *host, void *context, void *results)
{
    host_backup_call call = {.config_file = host->config_file, .supervised = true};
    host_transfer transfer = {.call = &call};
    pass_result *result = results;
    (void)context;
    result->error.code = record_all(host, &transfer, result);
    result->finished = true;
    host_transfer_leave(&transfer);
    free(transfer.config.graphs);
}

/* ---- in the supervisor ---- */

/* No later pass could write the record of a pending graph either, and it must not fail the requests of other graphs. */
static void leave_pending_to_takeover(host_server *host)
{
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        if (host_graph_is_pending(graph) && graph->copy.recording <= host->recorder.begun)
            graph->copy.recording = 0;
}

static void end_pass(host_server *host, const pass_result *result, int64_t now)
{
    host_recorder *own = &host->recorder;
    for (uint32_t i = 0; i < result->changed_count; i++)
        host_follow_publish(host, &result->changed[i]);
    if (result->error.code == SLUICE_OK) {
        own->done = own->begun;
        own->failures = 0;
    } else {
        if (own->failures == 0)
            host_log("error", "withdrawal-not-recorded", "code=%s", sluice_status_name(result->error.code));
        const unsigned doublings = own->failures < RETRY_DOUBLINGS ? own->failures : RETRY_DOUBLINGS;
        own->failures++;
        own->failed = own->begun;
        own->error = result->error;
        own->retry_ns = pf_schedule_at(now) + (INT64_C(1000000000) << doublings);
        leave_pending_to_takeover(host);
        host_follow_refresh(host); /* the child may have found that this host is fenced */
    }
    host->changes++;
    host->next_tick_ns = 0; /* which answers the edits that wait */
    host_copy_answer(host);
}

static void take_result(host_server *host, int64_t now)
{
    pass_result result = *(const pass_result *)host->recorder.child.results.address;
    if (!result.finished)
        pf_fail(&result.error, SLUICE_INTERNAL, "the process that was writing it died");
    co_background_end(&host->recorder.child);
    end_pass(host, &result, now);
}

static void start_pass(host_server *host, int64_t now)
{
    host_recorder *own = &host->recorder;
    pass_result result = {0};
    own->begun = own->wanted;
    if (!host->config.backup.destination ||
        host_child_start(host, &own->child, run_pass, NULL, sizeof result, &result.error) != SLUICE_OK)
        end_pass(host, &result, now);
}

void host_recorder_tick(host_server *host, int64_t now)
{
    host_recorder *own = &host->recorder;
    if (co_background_await(&own->child, PF_AT_ONCE))
        take_result(host, now);
    const bool retries = own->wanted > own->done && pf_schedule_at(now) >= own->retry_ns;
    if (!own->child.is_running && host->role == HOST_PRIMARY && (own->wanted > own->begun || retries))
        start_pass(host, now);
    if (own->child.is_running && own->begun > own->failed)
        host->next_tick_ns = pf_deadline_in_ms(POLL_MS).monotonic_ns;
}

void host_recorder_stop(host_server *host)
{
    co_background_end(&host->recorder.child);
    host->recorder.begun = host->recorder.done;
}
