/* See host/failover/withdraw.h. */
#include "host/failover/withdraw.h"
#include "host/access/access.h"
#include "host/disk/entry.h"
#include "platform/check.h"

#define LOCK_MS 5000

static bool covers_patterns(const char *granted, const char *own)
{
    return !granted || (own && strcmp(granted, own) == 0);
}

static bool is_still_granted(const host_token *own, const host_tokens *tokens)
{
    const host_token *granted = host_token_find(tokens, &own->digest);
    return granted && granted->role >= own->role && granted->expires_us >= own->expires_us &&
           covers_patterns(granted->branches, own->branches) &&
           covers_patterns(granted->write_branches, own->write_branches);
}

/* Both of these return whether they have omitted any. */
static bool put_tokens(st_json *json, const host_document *own, const host_graph_config *granted)
{
    bool omits = false;
    uint32_t i = 0;
    op_put_array(json, "tokens");
    for (const st_node *token = op_member_first(own->settings, "tokens"); token; token = token->next, i++) {
        PF_ALWAYS(i < own->config.tokens.count); /* they were parsed in this order */
        if (is_still_granted(&own->config.tokens.items[i], &granted->tokens))
            op_put_node(json, token);
        else
            omits = true;
    }
    st_json_array_end(json);
    return omits;
}

static bool put_users(st_json *json, const char *name, const host_users *own, const host_users *granted,
                      const host_users *writers)
{
    bool omits = false;
    if (own->count == 0)
        return false;
    op_put_array(json, name);
    for (uint32_t i = 0; i < own->count; i++) {
        if (host_is_among(granted, own->uids[i]) || host_is_among(writers, own->uids[i]))
            st_json_number(json, own->uids[i]);
        else
            omits = true;
    }
    st_json_array_end(json);
    return omits;
}

static sluice_status reduce_entry(host_transfer *transfer, const char *key, const host_document *own,
                                  const host_graph_config *granted, sluice_error *err)
{
    pf_buffer text = {0}, entry = {0};
    st_tree *patch = NULL;
    const char *problem = NULL;
    st_json json;
    sluice_status status;
    st_json_begin(&json, &text);
    st_json_object(&json);
    bool omits = put_tokens(&json, own, granted);
    omits |= put_users(&json, "uids", &own->config.users, &granted->users, &granted->users);
    omits |= put_users(&json, "readers", &own->config.readers, &granted->readers, &granted->users);
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, false, err));
    if (!omits)
        goto done;
    PF_GOTO(status, done,
            st_tree_parse((const char *)text.data, text.length, HOST_NODES_MAX, &patch, &problem, &(uint64_t){0}, err));
    PF_GOTO(status, done, host_document_encode(own->config.name, own->settings, st_tree_root(patch), &entry, err));
    transfer->relists = true;
    status = host_entry_write(transfer->catalog, key, &entry, err);
done:
    st_tree_free(patch);
    pf_buffer_free(&text);
    pf_buffer_free(&entry);
    return status;
}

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

sluice_status host_withdraw_lock(pf_volume *catalog, pf_file **ret_lock, sluice_error *err)
{
    PF_TRY(host_lock_open(catalog, HOST_BACKUP_LOCK, ret_lock, err));
    return pf_lock(*ret_lock, host_lock_byte("withdrawal"), 1, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(LOCK_MS), err);
}

static sluice_status change_entry(host_transfer *transfer, const char *key, const host_graph_config *granted,
                                  bool removes, sluice_error *err)
{
    host_document own = {0};
    host_entry_name suffix;
    pf_file *lock = NULL;
    sluice_status status;
    PF_GOTO(status, done, host_withdraw_lock(transfer->catalog, &lock, err));
    PF_GOTO(status, done, host_document_read(transfer->catalog, key, NULL, &own, err));
    PF_GOTO(status, done, reduce_entry(transfer, key, &own, granted, err));
    if (removes) {
        transfer->relists = true;
        PF_GOTO(status, done, host_entry_settle(transfer->catalog, key, err));
        status =
            host_entry_move(transfer->catalog, key, HOST_LIVE, host_removed_suffix(HOST_WITHDRAWN_UNTIL, suffix), err);
    }
done:
    (void)pf_close(lock, NULL); /* only locked */
    host_document_free(&own);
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
