/* See host/backup/withdrawals.h. */
#include "host/backup/withdrawals.h"
#include "host/access/withdrawn.h"
#include "host/backup/reduce.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include <stdlib.h>
#include <string.h>

sluice_status host_document_lock(const host_transfer *transfer, const char *key, sluice_error *err)
{
    host_entry_name name;
    return host_transfer_lock(transfer, host_entry_file(key, HOST_LIVE, name), err);
}

void host_document_unlock(const host_transfer *transfer, const char *key)
{
    host_entry_name name;
    host_transfer_unlock(transfer, host_entry_file(key, HOST_LIVE, name));
}

/* A graph that is lost, and not removed, leaves its record as it is. */
static sluice_status follow_removal(const host_transfer *transfer, host_record *record, sluice_error *err)
{
    host_entry entry;
    bool is_removed = false;
    PF_TRY(host_entry_find(transfer->catalog, record->key, &entry, err));
    if (entry.live && record->state == HOST_REMOVED) {
        record->state = HOST_COPIED;
        record->kept_until = 0;
    }
    if (!entry.live)
        PF_TRY(host_entry_was_removed(transfer->catalog, record->key, &is_removed, err));
    if (!is_removed)
        return SLUICE_OK;
    if (record->state == HOST_COPIED)
        record->time_us = pf_wall_us();
    record->state = HOST_REMOVED;
    record->kept_until = entry.removed_until ? entry.removed_until : HOST_NOT_KEPT;
    return SLUICE_OK;
}

sluice_status host_record_withdraw(host_transfer *transfer, host_record *record, bool *ret_changed, sluice_error *err)
{
    const host_record_state state = record->state;
    const uint64_t kept_until = record->kept_until;
    bool is_reduced = false;
    PF_TRY(follow_removal(transfer, record, err));
    PF_TRY(host_revocations_reduce(transfer, record, &is_reduced, err));
    *ret_changed = is_reduced || record->state != state || record->kept_until != kept_until;
    if (*ret_changed && record->state == HOST_COPIED)
        record->time_us++;
    return SLUICE_OK;
}

sluice_status host_record_take_for_removal(host_transfer *transfer, const char *key, host_record *ret_record,
                                           sluice_error *err)
{
    PF_TRY(host_record_raise(&transfer->archive, key, ret_record, err));
    PF_TRY(host_reduce_removed_to_record(transfer, ret_record, err));
    return host_revision_adopt(transfer->catalog, ret_record, err);
}

/* A takeover writes the record of a pending graph, unless that is removed. With a continuous copy, only a round changes a
 * record's state, since it copies the last commits first. */
static sluice_status update_record(host_transfer *transfer, const char *key, host_record *record, bool *ret_changed,
                                   sluice_error *err)
{
    host_pending pending;
    bool exists = false;
    const sluice_status status = host_record_read(&transfer->archive, key, record, err);
    if (status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT) { /* nothing can be restored from it */
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    PF_TRY(host_pending_read(transfer->catalog, key, &pending, err));
    PF_TRY(host_entry_exists(transfer->catalog, key, &exists, err));
    if (record->listed || (pending.marked && (exists || !pending.removed)))
        return SLUICE_OK;
    if (pending.marked) {
        pf_buffer_free(&record->entry);
        PF_TRY(host_term_resume(transfer, err));
        PF_TRY(host_record_take_for_removal(transfer, key, record, err));
    }
    if (record->state != HOST_COPIED && record->state != HOST_REMOVED)
        return SLUICE_OK;
    if (transfer->config.backup.lag_ms > 0 && (exists || record->state == HOST_COPIED))
        PF_TRY(host_revocations_reduce(transfer, record, ret_changed, err));
    else
        PF_TRY(host_record_withdraw(transfer, record, ret_changed, err));
    if (!*ret_changed)
        return SLUICE_OK;
    PF_TRY(host_term_resume(transfer, err));
    PF_TRY(host_revision_check(transfer->catalog, record, err));
    PF_TRY(host_revision_assign(transfer, record, err));
    return host_record_write(&transfer->archive, record, err);
}

sluice_status host_withdrawals_record_key(host_transfer *transfer, const char *key, bool *ret_changed,
                                          sluice_error *err)
{
    host_record record = {0};
    PF_TRY(host_document_lock(transfer, key, err));
    const sluice_status status = update_record(transfer, key, &record, ret_changed, err);
    host_document_unlock(transfer, key);
    pf_buffer_free(&record.entry);
    return status;
}

sluice_status host_withdrawals_check_pending(host_transfer *transfer, const char *key, sluice_error *err)
{
    host_record record = {0};
    bool grants_more = false;
    sluice_status status = host_record_read(&transfer->archive, key, &record, err);
    if (status == SLUICE_OK) {
        status = host_revocations_reduce(transfer, &record, &grants_more, err);
    } else if (status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT) { /* nothing can be restored from it */
        pf_error_clear(err);
        status = SLUICE_OK;
    }
    pf_buffer_free(&record.entry);
    if (!grants_more)
        return status;
    pf_error_clear(err);
    pf_fail(err, SLUICE_IO, "the host has not taken over a pending tenant's record");
    pf_hint(err, "run `sluice host promote`, which records the change even if the tenant stays pending");
    return SLUICE_IO;
}

static sluice_status update_configuration(host_transfer *transfer, bool is_outdated, sluice_error *err)
{
    const char *file = transfer->call->config_file;
    host_config stored = {0};
    char *folder = NULL;
    PF_TRY(host_archive_refresh(&transfer->archive, err));
    PF_TRY(pf_path_folder(file, &folder, err));
    const char *text = transfer->archive.configuration;
    if (host_config_parse(file, folder, text, strlen(text), &stored, &(sluice_error){0}) == SLUICE_OK)
        is_outdated = host_config_withdraws_access(&stored, &transfer->config);
    host_config_free(&stored);
    free(folder);
    if (!is_outdated)
        return SLUICE_OK;
    PF_TRY(host_term_resume(transfer, err));
    PF_TRY(host_backup_describe(transfer, err));
    return host_archive_save(&transfer->archive, HOST_SAVE_CONFIGURATION, err);
}

sluice_status host_withdrawals_record_configuration(host_transfer *transfer, bool is_outdated, sluice_error *err)
{
    PF_TRY(host_document_lock(transfer, HOST_CONFIGURATION_KEY, err));
    const sluice_status status = update_configuration(transfer, is_outdated, err);
    host_document_unlock(transfer, HOST_CONFIGURATION_KEY);
    return status;
}
