/*
 * See host/copier/sweeps.h.
 *
 * The child first checks that the archive is still this host's. A promotion may follow at any moment, and need not
 * stop it: garbage and old versions are of no use to the next owner either. The deletion of an entire copy checks the
 * owner again before each step. Only that deletion takes the key's lock, and its graph has no rounds.
 */
#include "host/copier/sweeps.h"
#include "host/backup/archive.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"
#include "platform/s3/s3.h"

typedef struct host_sweeps {
    host_server *host;
    co_sweeper *sweeper;
    /* In the child: */
    host_transfer transfer;
    bool has_joined;
    sluice_status join_status;
} host_sweeps;

/* ---- in the child ---- */

static void leave_supervisor(void *context)
{
    host_sweeps *sweeps = context;
    PF_ALWAYS(sweeps->host->role == HOST_PRIMARY);
    host_regions_leave(sweeps->host, NULL, false);
    sweeps->transfer.config = sweeps->host->config;
}

sluice_status host_join_own_archive(host_transfer *transfer, sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    const char *path = transfer->config.backup.destination;
    host_standing standing;
    if (pf_folder_is_missing(path)) /* opening would create it */
        return host_fail_lost_head(err);
    PF_TRY(transfer->config.directory ? host_transfer_join(transfer, path, PF_WRITE, err)
                                      : host_archive_open(path, PF_WRITE, archive, err));
    if (!archive->configuration)
        return host_fail_lost_head(err);
    PF_TRY(host_term_check_directory(transfer, err));
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    if (archive->owner.term && (!host_standing_owns(&standing, &archive->owner) || archive->owner.previous))
        return host_fail_taken_over(archive->owner.term, err);
    archive->writer = archive->owner;
    return SLUICE_OK;
}

/* The graph may have been restored since, or a backup may have completed the deletion. */
static sluice_status delete_copy(host_transfer *transfer, const char *key, sluice_error *err)
{
    host_record record;
    PF_TRY(host_transfer_lock(transfer, key, err));
    sluice_status status = host_record_read(&transfer->archive, key, &record, err);
    if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        status = SLUICE_OK;
    } else if (status == SLUICE_OK && record.state == HOST_DELETING) {
        status = host_record_delete(&transfer->archive, &record, err);
    }
    host_transfer_unlock(transfer, key);
    pf_buffer_free(&record.entry);
    return status;
}

static sluice_status run_sweep(void *context, const co_sweep *sweep, pf_versions_report *versions, sluice_error *err)
{
    host_sweeps *sweeps = context;
    const host_archive *archive = &sweeps->transfer.archive;
    char key[PF_ID_TEXT];
    if (!versions && !sweep->deletes_copy && sweep->garbage.marking.sequence == 0)
        return SLUICE_OK;
    if (!sweeps->has_joined)
        sweeps->join_status = host_join_own_archive(&sweeps->transfer, err);
    sweeps->has_joined = true;
    PF_TRY(sweeps->join_status);
    pf_id_text(&sweep->key, key);
    if (sweep->deletes_copy)
        PF_TRY(delete_copy(&sweeps->transfer, key, err));
    PF_TRY(host_sweep_garbage(archive, key, &sweep->garbage, err));
    if (!versions)
        return SLUICE_OK;
    return pf_id_is_nil(&sweep->key)                    ? host_sweep_all_versions(archive, versions, err)
           : pf_id_equal(&sweep->key, &HOST_SWEEP_HEAD) ? host_sweep_head_versions(archive, versions, err)
                                                        : host_sweep_key_versions(archive, key, versions, err);
}

/* ---- in the supervisor ---- */

static void log_failure(void *context, const pf_id *id, sluice_status status)
{
    char key[PF_ID_TEXT] = "-";
    (void)context;
    if (!pf_id_is_nil(id) && !pf_id_equal(id, &HOST_SWEEP_HEAD))
        pf_id_text(id, key);
    host_log("warn", "copy-not-tidied", "key=%s code=%s", key, sluice_status_name(status));
}

static void log_refusal(void *context)
{
    (void)context;
    host_log("warn", "copy-versions-kept", "hint=\"%s\"", CO_VERSIONS_KEPT);
}

static sluice_status request_sweep(host_server *host, co_sweep sweep, const char *keys, size_t key_bytes, bool at_once,
                                   sluice_error *err)
{
    if (!host->sweeps)
        PF_TRY(PF_NEW(host->sweeps, 1, err));
    host_sweeps *sweeps = host->sweeps;
    const co_sweeper_hooks hooks = {sweeps, leave_supervisor, run_sweep, log_failure, log_refusal};
    sweeps->host = host;
    if (!sweeps->sweeper)
        PF_TRY(co_sweeper_open(hooks, co_tidy_interval_ms(host->config.backup.keep_seconds), &sweeps->sweeper, err));
    if (key_bytes > 0)
        PF_TRY(pf_buffer_append(&sweep.garbage.keys, keys, key_bytes, err));
    return co_sweeper_request(sweeps->sweeper, &sweep, at_once, err);
}

void host_sweeps_request(host_server *host, const co_sweep *sweep, const char *keys, size_t key_bytes, bool at_once)
{
    if (host->role != HOST_PRIMARY || (!sweep->deletes_copy && !pf_is_s3_url(host->config.backup.destination)))
        return;
    const sluice_status status = request_sweep(host, *sweep, keys, key_bytes, at_once, NULL);
    if (status != SLUICE_OK)
        log_failure(NULL, &sweep->key, status);
}

void host_sweeps_tick(host_server *host)
{
    if (host->sweeps && host->sweeps->sweeper && !host->draining)
        co_sweeper_advance(host->sweeps->sweeper, PF_AT_ONCE);
}

bool host_sweeps_are_busy(const host_server *host)
{
    return host->sweeps && host->sweeps->sweeper && co_sweeper_is_busy(host->sweeps->sweeper);
}

void host_sweeps_stop(host_server *host)
{
    if (host->sweeps)
        co_sweeper_close(host->sweeps->sweeper);
    free(host->sweeps);
    host->sweeps = NULL;
}
