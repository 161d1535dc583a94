/* See host/failover/withdraw.h. */
#include "host/failover/withdraw.h"
#include "host/disk/entry.h"

sluice_status host_withdraw_refresh(host_transfer *transfer, sluice_error *err)
{
    PF_TRY(host_archive_refresh(&transfer->archive, err));
    return host_term_check_directory(transfer, err);
}

typedef enum record_change { NOTHING_NEWER, ENTRY_CHANGED, GRAPH_REMOVED } record_change;

/* A tenant that was never copied has no record either, and neither has one whose record the archive has lost. */
static sluice_status explain_missing(host_transfer *transfer, const char *key, record_change *ret_change,
                                     sluice_error *err)
{
    PF_TRY(host_withdraw_refresh(transfer, err));
    const sluice_status status = host_revision_check_removed(transfer, key, err);
    if (status != SLUICE_FENCED)
        return status;
    pf_error_clear(err);
    *ret_change = transfer->archive.time_us ? GRAPH_REMOVED : NOTHING_NEWER;
    return SLUICE_OK;
}

static sluice_status read_change(host_transfer *transfer, const char *key, host_record *ret_record,
                                 record_change *ret_change, sluice_error *err)
{
    bool is_newer = false;
    const sluice_status status = host_record_read(&transfer->archive, key, ret_record, err);
    if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        return explain_missing(transfer, key, ret_change, err);
    }
    PF_TRY(status);
    PF_TRY(host_revision_is_newer(transfer->catalog, ret_record, &is_newer, err));
    if (is_newer && ret_record->state != HOST_NEW)
        *ret_change = ret_record->state == HOST_COPIED ? ENTRY_CHANGED : GRAPH_REMOVED;
    return SLUICE_OK;
}

static sluice_status change_entry(host_transfer *transfer, const char *key, const host_graph_config *granted,
                                  bool removes, sluice_error *err)
{
    host_entry_name suffix;
    pf_file *lock = NULL;
    sluice_status status;
    PF_GOTO(status, done, host_withdraw_lock(transfer->catalog, &lock, err));
    PF_GOTO(status, done, host_reduce_entry(transfer, key, granted, err));
    if (removes) {
        transfer->relists = true;
        PF_GOTO(status, done, host_entry_settle(transfer->catalog, key, err));
        status =
            host_entry_move(transfer->catalog, key, HOST_LIVE, host_removed_suffix(HOST_WITHDRAWN_UNTIL, suffix), err);
    }
done:
    (void)pf_close(lock, NULL); /* only locked */
    return status;
}

static sluice_status withdraw(host_transfer *transfer, const char *key, bool may_remove, sluice_error *err)
{
    host_document granted = {0};
    host_record record = {0};
    pf_buffer text = {0};
    record_change change = NOTHING_NEWER;
    sluice_status status = host_entry_read(transfer->catalog, key, HOST_ENTRY_MAX, &text, err);
    pf_buffer_free(&text);
    if (status == SLUICE_NOT_FOUND) { /* it is no tenant of this host */
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    PF_GOTO(status, done, read_change(transfer, key, &record, &change, err));
    if (change == ENTRY_CHANGED)
        PF_GOTO(status, done, host_document_parse(key, &record.entry, &granted, err));
    if (change != NOTHING_NEWER)
        status = change_entry(transfer, key, &granted.config, may_remove && change == GRAPH_REMOVED, err);
done:
    pf_buffer_free(&record.entry);
    host_document_free(&granted);
    return status;
}

sluice_status host_withdraw_tokens(host_transfer *transfer, const char *key, sluice_error *err)
{
    return withdraw(transfer, key, false, err);
}

sluice_status host_withdraw_access(host_transfer *transfer, const pf_buffer *keys, bool *ret_changed, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    transfer->relists = false;
    for (size_t at = 0; at < keys->length; at += PF_ID_TEXT) {
        const char *key = (const char *)keys->data + at;
        sluice_error error = {0};
        PF_TRY(host_transfer_lock(transfer, key, err));
        const sluice_status outcome = withdraw(transfer, key, true, &error);
        if (outcome == SLUICE_CORRUPT) { /* the next listing tries again; each retry would read every record */
            host_log("error", "copy-failed", "key=%s code=%s", key, sluice_status_name(outcome));
        } else if (outcome != SLUICE_OK) {
            *err = error;
            status = error.code;
        }
        host_transfer_unlock(transfer, key);
        *ret_changed = transfer->relists;
    }
    return status;
}
