/*
 * The backup of a host (host/backup/backup.h): copies each graph, then expires the copies of removed graphs.
 * A graph that is gone without a recorded removal is lost: its copy stays, and the backup fails.
 * So does the copy of a pending graph (host/disk/pending.h).
 */
#include "coord/backup/sweeper.h"
#include "host/backup/destination.h"
#include "host/backup/withdrawals.h"
#include "host/disk/document.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/s3/s3.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Leaves a record under which the copy may be written. A damaged one is replaced after the copy. */
static sluice_status begin_record(host_transfer *transfer, const char *key, bool listed, host_record *ret_record,
                                  sluice_error *err)
{
    host_archive *archive = &transfer->archive;
    sluice_status status = host_record_read(archive, key, ret_record, err);
    if (status == SLUICE_OK && !listed)
        PF_TRY(host_revision_check(transfer->catalog, ret_record, err));
    if (status == SLUICE_OK && ret_record->state != HOST_DELETING)
        return host_copy_repair(transfer, ret_record, err);
    if (status == SLUICE_OK)
        PF_TRY(host_record_delete(archive, ret_record, err));
    else if (status != SLUICE_NOT_FOUND && status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err);
    ret_record->state = HOST_NEW;
    ret_record->listed = listed;
    PF_TRY(host_copy_repair(transfer, ret_record, err));
    return status == SLUICE_CORRUPT ? SLUICE_OK : host_record_write(archive, ret_record, err);
}

static sluice_status read_entry(pf_volume *catalog, const char *id, pf_buffer *text, sluice_error *err)
{
    host_document document;
    PF_TRY(host_entry_read(catalog, id, HOST_ENTRY_MAX, text, err));
    sluice_status status = host_document_parse(id, text, &document, err);
    host_document_free(&document);
    return status;
}

/* A copier skips a record that has its entry already. Any other writer of records first changes the content of the lock file,
 * which is part of the hash that the copier remembers. */
static sluice_status write_record(host_transfer *transfer, host_record *record, sluice_error *err)
{
    host_link *link = transfer->link;
    PF_ALWAYS(!transfer->restores && (record->state == HOST_COPIED || record->state == HOST_REMOVED));
    uint64_t stamp = link ? 0 : (uint64_t)pf_monotonic_ns();
    if (link)
        PF_TRY(pf_read(transfer->lock, 0, &stamp, sizeof stamp, &(size_t){0}, err));
    else if (transfer->archive.writer.term)
        PF_TRY(pf_write(transfer->lock, 0, &stamp, sizeof stamp, err));
    const uint64_t hash = pf_xxh64_of(record->entry.data, record->entry.length) ^ stamp;
    if (!link || link->recorded != hash) {
        PF_TRY(host_revision_assign(transfer, record, err));
        PF_TRY(host_record_write(&transfer->archive, record, err));
    }
    if (link)
        link->recorded = hash;
    return SLUICE_OK;
}

/* Copies the entry without the graph. A graph that has never had a revision has no entry in the archive, or on a standby. */
static sluice_status withdraw_access(host_transfer *transfer, host_record *old, sluice_error *err)
{
    if (old->state == HOST_COPIED) {
        PF_TRY(read_entry(transfer->catalog, old->key, &old->entry, err));
        PF_TRY(write_record(transfer, old, err));
    } else {
        bool is_new = false;
        PF_TRY(host_revision_file_is_new(transfer->catalog, old->key, &is_new, err));
        if (old->state != HOST_NEW || !is_new)
            return SLUICE_OK;
    }
    PF_TRY(host_archive_check_writer(&transfer->archive, err));
    transfer->withdrew = true;
    return SLUICE_OK;
}

/* A revocation must reach the standbys even if a full disk stops the rounds. The retry of a round has read `old`. */
static sluice_status run_round(host_transfer *transfer, const host_record *record, host_record *old, const char *path,
                               sluice_error *err)
{
    const sluice_status status = host_transfer_round(transfer, record, path, err);
    sluice_error error = {0};
    const bool has_read_old = old->key[0] != '\0';
    if (status == SLUICE_NO_SPACE && has_read_old && !record->listed && !old->listed &&
        withdraw_access(transfer, old, &error) != SLUICE_OK) {
        *err = error;
        return error.code;
    }
    return status;
}

/* The caller holds the document's lock, so no revocation comes between reading the entry and writing it. */
static sluice_status record_entry(host_transfer *transfer, const host_graph_config *listed, const host_record *old,
                                  host_record *record, sluice_error *err)
{
    if (listed)
        PF_TRY(host_document_encode(listed->name, NULL, NULL, &record->entry, err));
    else
        PF_TRY(read_entry(transfer->catalog, record->key, &record->entry, err));
    if (transfer->archive.objects && transfer->archive.writer.term > 1)
        record->min_term = transfer->archive.writer.term;
    transfer->changed |= old->state != HOST_COPIED || !host_entry_equal(&old->entry, &record->entry);
    record->copy_us = record->time_us;
    if (transfer->link && !transfer->changed) { /* the same text needs no request */
        record->time_us = old->time_us;
        record->copy_us = old->copy_us;
    }
    return write_record(transfer, record, err);
}

/* `listed`: NULL for a created graph. Its entry is read last, so that a token that was revoked before the rows' cut is
 * never in the backup. */
static sluice_status back_up(host_transfer *transfer, const char *key, const char *path,
                             const host_graph_config *listed, sluice_error *err)
{
    host_record old = {0}, record = {.state = HOST_COPIED, .listed = listed != NULL};
    sluice_error failure = {0};
    sluice_status status;
    host_pending pending;
    PF_TRY(host_pending_read(transfer->catalog, key, &pending, err));
    if (pending.marked)
        return host_pending_refuse(&pending, err);
    memcpy(record.key, key, sizeof record.key);
    if (!transfer->link || !transfer->link->recorded)
        PF_GOTO(status, done, begin_record(transfer, key, record.listed, &old, err));
    record.time_us = pf_wall_us();
    record.min_term = old.min_term;
    if (transfer->link)
        PF_GOTO(status, done, run_round(transfer, &record, &old, path, err));
    else if (host_transfer_copy(transfer, &record, path, listed, &failure) != SLUICE_OK && !transfer->complete)
        goto copied;
    PF_GOTO(status, done, PF_FAILPOINT(HOST_BACKUP_AFTER_COPY, err));
    PF_GOTO(status, done, host_document_lock(transfer, key, err));
    status = record_entry(transfer, listed, &old, &record, err);
    host_document_unlock(transfer, key);
    if (status != SLUICE_OK)
        goto done;
copied:
    status = failure.code;
    *err = failure;
    transfer->call->report.graphs += status == SLUICE_OK;
done:
    pf_buffer_free(&old.entry);
    pf_buffer_free(&record.entry);
    return status;
}

/* The backup is complete without its sweep, which the next one repeats. */
static void warn_of_sweep(const host_transfer *transfer, const char *key, const sluice_error *cause)
{
    sluice_error warning = {0};
    pf_fail(&warning, cause->code, "unneeded objects remain: %.200s", cause->message);
    if (transfer->call->supervised)
        host_log("warn", "copy-not-tidied", "key=%s code=%s", key, sluice_status_name(cause->code));
    else
        transfer->call->failed(key, transfer->archive.path, &warning);
}

static void sweep_versions(const host_transfer *transfer)
{
    pf_versions_report versions = {0};
    sluice_error error = {0};
    if (host_sweep_all_versions(&transfer->archive, &versions, &error) == SLUICE_OK && versions.refused)
        pf_fail(&error, SLUICE_PERMISSION, CO_VERSIONS_KEPT);
    if (error.code != SLUICE_OK)
        warn_of_sweep(transfer, "-", &error);
}

static sluice_status lock_and_back_up(host_transfer *transfer, const char *key, const char *path,
                                      const host_graph_config *listed, sluice_error *err)
{
    PF_TRY(host_transfer_lock(transfer, key, err));
    sluice_status status = back_up(transfer, key, path, listed, err);
    host_transfer_unlock(transfer, key);
    sluice_error error = {0};
    if (host_sweep_garbage(&transfer->archive, key, &transfer->garbage, &error) != SLUICE_OK)
        warn_of_sweep(transfer, key, &error);
    co_garbage_free(&transfer->garbage);
    return status;
}

static bool is_gone(pf_volume *catalog, const char *id)
{
    pf_buffer text = {0};
    bool gone = host_entry_read(catalog, id, HOST_ENTRY_MAX, &text, NULL) == SLUICE_NOT_FOUND;
    pf_buffer_free(&text);
    return gone;
}

/* The listing may have missed an entry that was being replaced, but never its directory. */
static sluice_status back_up_created(void *context, const host_entry *entry, sluice_error *err)
{
    host_transfer *transfer = context;
    host_document document;
    sluice_error error = {0};
    char *path = NULL;
    pf_id id;
    if (!pf_id_parse(entry->id, &id) || is_gone(transfer->catalog, entry->id))
        return SLUICE_OK;
    if (asprintf(&path, "%s/%s", transfer->config.directory, entry->id) < 0)
        return pf_fail_memory(err);
    if (lock_and_back_up(transfer, entry->id, path, NULL, &error) != SLUICE_OK &&
        !is_gone(transfer->catalog, entry->id)) {
        (void)host_document_read(transfer->catalog, entry->id, NULL, &document, NULL); /* only for its name */
        host_transfer_fail(transfer, entry->id, document.config.name ? document.config.name : entry->id, &error);
        host_document_free(&document);
    }
    free(path);
    return SLUICE_OK;
}

static void back_up_listed(host_transfer *transfer, const host_graph_config *graph)
{
    char key[PF_ID_TEXT];
    sluice_error error = {0};
    pf_id id = host_listed_key(graph->name);
    pf_id_text(&id, key);
    if (lock_and_back_up(transfer, key, graph->path, graph, &error) != SLUICE_OK)
        host_transfer_fail(transfer, key, graph->name, &error);
}

static sluice_status report_lost(sluice_error *err)
{
    pf_fail(err, SLUICE_NOT_FOUND, "the host has lost a graph that was not removed; its copy is kept");
    pf_hint(err, "`sluice host restore` brings it back; if it is not needed, remove it afterwards");
    return SLUICE_NOT_FOUND;
}

/* Reads the record of a graph without an entry. An operator's removal of a pending graph outranks any record of the
 * previous owner, and replaces a lost one, so that the copy expires. */
static sluice_status read_gone_record(host_transfer *transfer, const char *key, host_record *ret_record,
                                      host_pending *ret_pending, sluice_error *err)
{
    PF_TRY(host_pending_read(transfer->catalog, key, ret_pending, err));
    if (ret_pending->marked && !ret_pending->removed)
        return host_pending_refuse(ret_pending, err);
    ret_pending->marked &= !host_backup_is_elsewhere(&transfer->config, transfer->call);
    if (!ret_pending->marked)
        return host_record_read(&transfer->archive, key, ret_record, err);
    PF_TRY(host_document_lock(transfer, key, err));
    const sluice_status status = host_record_take_for_removal(transfer, key, ret_record, err);
    host_document_unlock(transfer, key);
    if (status != SLUICE_NOT_FOUND && status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err);
    ret_record->state = HOST_COPIED;
    ret_record->listed = false;
    ret_record->revision = (host_revision){0};
    ret_record->entry.length = 0;
    return host_entry_read_last(transfer->catalog, key, true, &ret_record->entry, &(bool){false}, err);
}

/* Also follows a purge, and a withdrawal of access that has reached the removed graph. */
static sluice_status record_removal(host_transfer *transfer, host_record *record, sluice_error *err)
{
    bool changed = false;
    PF_TRY(host_document_lock(transfer, record->key, err));
    sluice_status status = host_record_withdraw(transfer, record, &changed, err);
    changed &= record->state == HOST_REMOVED; /* else it has just been restored, and needs a round first */
    if (status == SLUICE_OK && changed)
        status = write_record(transfer, record, err);
    host_document_unlock(transfer, record->key);
    PF_TRY(status);
    transfer->changed |= changed;
    return changed ? host_archive_evict(&transfer->archive, record->key, err) : SLUICE_OK;
}

/* The standbys of a continuous copy need the record for as long as they keep the graph's files. */
static int64_t copy_expires_us(const host_transfer *transfer, const host_record *record)
{
    const host_backup_config *config = &transfer->config.backup;
    const int64_t own_us = record->time_us + (int64_t)config->keep_removed * 1000000;
    const int64_t files_us = (int64_t)record->kept_until * 1000000;
    return config->lag_ms > 0 && config->keep_removed > 0 && files_us > own_us ? files_us : own_us;
}

/* Copies of listed graphs stay, as their files do. */
static sluice_status expire(host_transfer *transfer, host_record *record, const host_pending *pending,
                            sluice_error *err)
{
    bool removed = false, has_files = false;
    if (record->listed)
        return SLUICE_OK;
    PF_TRY(pf_is_there(transfer->catalog, record->key, &has_files, err));
    /* The record outlives the tombstone if the host is restored. But files show that the graph has come back since. */
    removed = record->state == HOST_DELETING || (record->state == HOST_REMOVED && !has_files);
    if (!removed)
        PF_TRY(host_entry_was_removed(transfer->catalog, record->key, &removed, err));
    if (!removed) /* a new record has no copy to restore, and the graph may have come back meanwhile */
        return record->state == HOST_NEW || !is_gone(transfer->catalog, record->key) ? SLUICE_OK : report_lost(err);
    PF_TRY(host_revision_check(transfer->catalog, record, err));
    PF_ALWAYS(!pending->marked || pending->removed);
    if (record->state == HOST_COPIED || record->state == HOST_REMOVED)
        PF_TRY(record_removal(transfer, record, err));
    if (record->state == HOST_COPIED)
        return SLUICE_OK;
    const bool keeps_copy = record->state == HOST_REMOVED && pf_wall_us() < copy_expires_us(transfer, record);
    if (pending->marked && !(keeps_copy && has_files)) /* no older files can replace a newer copy any more */
        PF_TRY(host_term_admit_key(transfer, record->key, err));
    if (keeps_copy)
        return SLUICE_OK;
    PF_TRY(host_revision_note_deleted(transfer, record->revision.number, err));
    if (!host_backup_is_elsewhere(&transfer->config, transfer->call))
        PF_TRY(host_retired_forget(transfer->catalog, record->key, err));
    PF_ALWAYS(removed && !record->listed && !transfer->restores);
    transfer->condemned = transfer->link != NULL;
    if (transfer->condemned) /* a new graph of this name waits for the round */
        return host_record_condemn(&transfer->archive, record, err);
    PF_TRY(host_record_delete(&transfer->archive, record, err));
    transfer->call->report.deleted++;
    return SLUICE_OK;
}

static sluice_status read_and_expire(host_transfer *transfer, const char *key, host_record *ret_record,
                                     sluice_error *err)
{
    host_pending pending;
    const sluice_status status = read_gone_record(transfer, key, ret_record, &pending, err);
    if (status != SLUICE_NOT_FOUND)
        return status == SLUICE_OK ? expire(transfer, ret_record, &pending, err) : status;
    pf_error_clear(err); /* a sweep has deleted it since the listing */
    return SLUICE_OK;
}

static sluice_status expire_all(host_transfer *transfer, sluice_error *err)
{
    pf_buffer keys = {0};
    sluice_status status = host_record_keys(&transfer->archive, &keys, err);
    for (size_t at = 0; status == SLUICE_OK && at < keys.length; at += PF_ID_TEXT) {
        const char *key = (const char *)keys.data + at;
        host_record record = {0};
        sluice_error error = {0};
        status = host_transfer_lock(transfer, key, err);
        if (status != SLUICE_OK)
            break;
        if (!host_transfer_listed(transfer, key) && is_gone(transfer->catalog, key) &&
            read_and_expire(transfer, key, &record, &error) != SLUICE_OK) {
            host_document document = {0};
            if (record.entry.length > 0)
                (void)host_document_parse(key, &record.entry, &document, NULL); /* only for its name */
            host_transfer_fail(transfer, key, document.config.name ? document.config.name : key, &error);
            host_document_free(&document);
        }
        host_transfer_unlock(transfer, key);
        pf_buffer_free(&record.entry);
    }
    pf_buffer_free(&keys);
    return status;
}

/* Of a removed graph whose files are kept. They may go at any moment, so a failure does not hold up the removal. */
static void copy_last_commits(host_transfer *transfer, const host_record *record)
{
    const char *key = record->key;
    char *path = host_transfer_path(transfer, key);
    sluice_error error = {0};
    if (path && !pf_folder_is_missing(path) && host_transfer_round(transfer, record, path, &error) != SLUICE_OK)
        host_log("warn", "copy-behind", "key=%s code=%s", key, sluice_status_name(error.code));
    host_link_close(transfer->link);
    free(path);
}

sluice_status host_backup_key(host_transfer *transfer, const char *key, int64_t *ret_expires_us, sluice_error *err)
{
    const host_graph_config *listed = host_transfer_listed(transfer, key);
    host_record record = {0};
    if (listed && pf_is_s3_url(listed->path))
        return SLUICE_OK;
    if (listed || !is_gone(transfer->catalog, key)) {
        char *path = host_transfer_path(transfer, key);
        sluice_status status = path ? back_up(transfer, key, path, listed, err) : pf_fail_memory(err);
        free(path);
        if (status == SLUICE_OK || listed || !is_gone(transfer->catalog, key))
            return status;
        pf_error_clear(err);
    }
    host_link_close(transfer->link);
    host_pending pending;
    sluice_status status = read_gone_record(transfer, key, &record, &pending, err);
    transfer->changed = record.state == HOST_COPIED;
    if (status == SLUICE_OK && record.state == HOST_COPIED && !record.listed && !pending.marked)
        copy_last_commits(transfer, &record);
    if (status == SLUICE_OK) {
        status = expire(transfer, &record, &pending, err);
    } else if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        status = host_archive_check_writer(&transfer->archive, err);
    }
    transfer->link->recorded = 0;
    if (record.state == HOST_REMOVED)
        *ret_expires_us = copy_expires_us(transfer, &record);
    pf_buffer_free(&record.entry);
    return status;
}

/* Reads the configuration again, since a reload may have withdrawn a token from it during the backup. */
static sluice_status save_completion(host_transfer *transfer, sluice_error *err)
{
    PF_TRY(host_document_lock(transfer, HOST_CONFIGURATION_KEY, err));
    sluice_status status = host_backup_describe(transfer, err);
    if (status == SLUICE_OK)
        status = host_archive_save(&transfer->archive, HOST_SAVE_TIME, err);
    host_document_unlock(transfer, HOST_CONFIGURATION_KEY);
    return status;
}

static sluice_status require_copy(host_transfer *transfer, const char *key)
{
    host_record record;
    const sluice_status status = host_record_read(&transfer->archive, key, &record, &(sluice_error){0});
    pf_buffer_free(&record.entry);
    return status == SLUICE_OK && record.state != HOST_COPIED ? SLUICE_NOT_FOUND : status;
}

static sluice_status require_copy_of_created(void *context, const host_entry *entry, sluice_error *err)
{
    host_transfer *transfer = context;
    pf_id id;
    if (!pf_id_parse(entry->id, &id) || is_gone(transfer->catalog, entry->id))
        return SLUICE_OK;
    const sluice_status status = require_copy(transfer, entry->id);
    return status == SLUICE_OK ? status : pf_fail(err, status, "the backup lacks a graph");
}

/* A record that cannot be read counts as missing. The backup that follows replaces it, or reports the cause. */
static bool lacks_graph(host_transfer *transfer)
{
    for (uint32_t i = 0; i < transfer->config.graph_count; i++) {
        char key[PF_ID_TEXT];
        const pf_id id = host_listed_key(transfer->config.graphs[i].name);
        pf_id_text(&id, key);
        if (require_copy(transfer, key) != SLUICE_OK)
            return true;
    }
    return transfer->catalog &&
           host_entries_each(transfer->catalog, require_copy_of_created, transfer, &(sluice_error){0}) != SLUICE_OK;
}

static sluice_status run(host_transfer *transfer, sluice_error *err)
{
    int64_t began_us = pf_wall_us();
    PF_TRY(host_transfer_begin_despite_damage(transfer, err));
    if (transfer->call->scheduled) /* the destination may have been unreachable at the start, or be that of a reload */
        PF_TRY(host_destination_check_release(&transfer->config, &transfer->archive, err));
    PF_TRY(host_term_resume(transfer, err));
    if (transfer->lost_head && transfer->call->scheduled)
        return host_fail_lost_head(err);
    if (transfer->archive.owner.previous) { /* the term may be a twin's */
        pf_fail(err, SLUICE_WRITER_BUSY, "a starting host has not finished taking the backup over");
        pf_hint(err, "wait for it; if it has stopped, run `sluice host promote` while this host is stopped");
        return SLUICE_WRITER_BUSY;
    }
    int64_t age_us = began_us - transfer->archive.time_us;
    const bool is_fresh = age_us >= 0 && age_us < (int64_t)transfer->call->fresh_seconds * 1000000;
    if (is_fresh && (transfer->config.backup.lag_ms || !lacks_graph(transfer)))
        return SLUICE_OK;
    PF_TRY(host_backup_describe(transfer, err));
    /* A lost host.json returns with its owner in one step. Without one, a replaced host could take the archive. */
    PF_TRY(transfer->lost_head ? host_term_begin(transfer, HOST_PRIMARY, err)
                               : host_archive_save(&transfer->archive, HOST_SAVE_TIME, err));
    PF_ALWAYS(transfer->archive.writer.term == transfer->archive.owner.term &&
              (!transfer->lost_head || transfer->archive.owner.term > 0));
    /* Only a start distinguishes a directory from its disk image. The copiers tidy after that. */
    transfer->shares_term =
        transfer->archive.writer.term && transfer->config.backup.lag_ms && !transfer->call->supervised &&
        !host_backup_is_elsewhere(&transfer->config, transfer->call) && !host_transfer_host_runs(transfer);
    for (uint32_t i = 0; i < transfer->config.graph_count; i++)
        back_up_listed(transfer, &transfer->config.graphs[i]);
    if (transfer->catalog) {
        PF_TRY(host_entries_each(transfer->catalog, back_up_created, transfer, err));
        PF_TRY(expire_all(transfer, err));
    }
    PF_TRY(host_transfer_check(transfer, "backed up", err));
    if (transfer->catalog && began_us / 1000000 > HOST_TOMBSTONE_SECONDS)
        PF_TRY(host_tombstones_expire(transfer->catalog, NULL, (uint64_t)(began_us / 1000000 - HOST_TOMBSTONE_SECONDS),
                                      err));
    int64_t before_us = transfer->archive.time_us;
    transfer->archive.time_us = began_us;
    sluice_status status = save_completion(transfer, err);
    if (status != SLUICE_OK)
        transfer->archive.time_us = before_us;
    return status;
}

sluice_status host_backup(host_backup_call *call, sluice_error *err)
{
    static const sluice_error none;
    host_transfer transfer = {.call = call};
    sluice_status status = run(&transfer, err);
    call->report.time_us = transfer.archive.time_us;
    if (!call->supervised && (transfer.lock_held || !transfer.config.directory))
        host_outcome_publish(&transfer.config, call, status == SLUICE_OK ? &none : err);
    /* A supervisor has a sweeper, which remembers refusals. */
    if (!call->supervised && (status == SLUICE_OK || (status != SLUICE_FENCED && call->report.graphs > 0)))
        sweep_versions(&transfer);
    host_transfer_end(&transfer);
    return status;
}
