/* See host/backup/reduce.h. */
#include "host/backup/reduce.h"
#include "host/access/access.h"
#include "host/access/withdrawn.h"
#include "host/disk/ancestry.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include "platform/check.h"

#define LOCK_MS     5000
#define KEY_LOCK_MS 2000 /* for a killed copier to exit, with its credential process */

/* The document must have a token with the same digest. */
static const st_node *find_settings(const host_document *document, const host_token *token)
{
    const host_tokens *tokens = &document->config.tokens;
    const host_token *found = host_token_find(tokens, &token->digest);
    const st_node *settings = op_member_first(document->settings, "tokens");
    PF_ALWAYS(found);
    for (const host_token *each = tokens->items; each < found; each++) /* they were parsed in this order */
        settings = settings->next;
    return settings;
}

/* Writes the narrower version of each token that both have. It omits a token of which each version allows something more.
 * Returns how many tokens of `other` it omits. */
static uint64_t put_common_tokens(st_json *json, const host_document *preferred, const host_document *other)
{
    uint64_t omitted = 0;
    op_put_array(json, "tokens");
    for (uint32_t i = 0; i < other->config.tokens.count; i++) {
        const host_token *token = &other->config.tokens.items[i];
        const host_token *version = host_token_find(&preferred->config.tokens, &token->digest);
        if (version && host_token_is_still_granted(version, &other->config.tokens))
            op_put_node(json, find_settings(preferred, token));
        else if (host_token_is_still_granted(token, &preferred->config.tokens))
            op_put_node(json, find_settings(other, token));
        else
            omitted++;
    }
    st_json_array_end(json);
    return omitted;
}

/* Both of these return whether they have omitted any. */
static bool put_tokens(st_json *json, const host_document *own, const host_graph_config *granted)
{
    bool omits = false;
    uint32_t i = 0;
    op_put_array(json, "tokens");
    for (const st_node *token = op_member_first(own->settings, "tokens"); token; token = token->next, i++) {
        PF_ALWAYS(i < own->config.tokens.count); /* they were parsed in this order */
        if (host_token_is_still_granted(&own->config.tokens.items[i], &granted->tokens))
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

sluice_status host_entry_intersect(host_transfer *transfer, const host_document *saved, const host_document *own,
                                   pf_buffer *entry, sluice_error *err)
{
    const host_graph_config *granted = &own->config;
    pf_buffer patch = {0};
    st_json json;
    st_json_begin(&json, &patch);
    st_json_object(&json);
    transfer->call->revoked += put_common_tokens(&json, own, saved);
    (void)put_users(&json, "uids", &saved->config.users, &granted->users, &granted->users);
    (void)put_users(&json, "readers", &saved->config.readers, &granted->readers, &granted->users);
    st_json_object_end(&json);
    sluice_status status = st_json_end(&json, false, err);
    if (status == SLUICE_OK)
        status = host_document_patch(saved, saved->config.name, &patch, entry, err);
    pf_buffer_free(&patch);
    return status;
}

static sluice_status write_reduced(host_transfer *transfer, const char *key, bool is_live, const host_document *own,
                                   const host_graph_config *granted, sluice_error *err)
{
    pf_buffer text = {0}, entry = {0};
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
    PF_GOTO(status, done, host_document_patch(own, own->config.name, &text, &entry, err));
    transfer->relists = true;
    if (is_live)
        status = host_entry_write(transfer->catalog, key, &entry, err);
    else
        status = host_replace_removed_entry(transfer->catalog, key, &entry, err);
done:
    pf_buffer_free(&text);
    pf_buffer_free(&entry);
    return status;
}

sluice_status host_lock_out_takeover(pf_volume *catalog, const char *id, pf_file **ret_lock, bool *ret_marked,
                                     sluice_error *err)
{
    host_pending pending = {0};
    PF_TRY(host_lock_open(catalog, HOST_BACKUP_LOCK, ret_lock, err));
    const sluice_status status =
        pf_lock(*ret_lock, host_lock_byte(id), 1, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(KEY_LOCK_MS), err);
    if (status == SLUICE_LIVE_WRITER_CONTENTION) {
        pf_fail(err, SLUICE_WRITER_BUSY, "a promotion, backup or restore is working on this graph");
        pf_hint(err, "nothing was stored; repeat the request");
        return SLUICE_WRITER_BUSY;
    }
    PF_TRY(status);
    /* A mark that cannot be read counts. */
    *ret_marked = host_pending_read(catalog, id, &pending, NULL) != SLUICE_OK || pending.marked;
    return SLUICE_OK;
}

sluice_status host_withdraw_lock(pf_volume *catalog, pf_file **ret_lock, sluice_error *err)
{
    PF_TRY(host_lock_open(catalog, HOST_BACKUP_LOCK, ret_lock, err));
    return pf_lock(*ret_lock, host_lock_byte("withdrawal"), 1, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(LOCK_MS), err);
}

/* No caller may take a NOT_FOUND of this for a sign that its token is gone. */
sluice_status host_replace_removed_entry(pf_volume *catalog, const char *key, const pf_buffer *entry, sluice_error *err)
{
    pf_file *lock = NULL;
    sluice_status status;
    PF_GOTO(status, done, host_lock_open(catalog, HOST_BACKUP_LOCK, &lock, err));
    PF_GOTO(status, done, pf_lock(lock, host_lock_byte("swap"), 1, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(LOCK_MS), err));
    status = host_entry_exchange_removed(catalog, key, entry, err);
    if (status == SLUICE_NOT_FOUND)
        status = pf_fail(err, SLUICE_WRITER_BUSY, "a removed copy of the graph is being deleted");
done:
    (void)pf_close(lock, NULL); /* only locked */
    return status;
}

sluice_status host_reduce_entry(host_transfer *transfer, const char *key, const host_graph_config *granted,
                                sluice_error *err)
{
    host_document own = {0};
    sluice_status status = host_document_read(transfer->catalog, key, NULL, &own, err);
    if (status == SLUICE_OK)
        status = write_reduced(transfer, key, true, &own, granted, err);
    host_document_free(&own);
    return status;
}

sluice_status host_reduce_to_record(host_transfer *transfer, const host_record *record, sluice_error *err)
{
    host_document granted = {0};
    pf_file *lock = NULL;
    sluice_status status;
    PF_GOTO(status, done, host_document_parse(record->key, &record->entry, &granted, err));
    PF_GOTO(status, done, host_withdraw_lock(transfer->catalog, &lock, err));
    status = host_reduce_entry(transfer, record->key, &granted.config, err);
done:
    (void)pf_close(lock, NULL); /* only locked */
    host_document_free(&granted);
    return status;
}

sluice_status host_reduce_removed_to_record(host_transfer *transfer, const host_record *record, sluice_error *err)
{
    const char *key = record->key;
    host_document own = {0}, granted = {0};
    pf_buffer text = {0};
    pf_file *lock = NULL;
    bool is_live = false;
    sluice_status status;
    if (record->entry.length == 0)
        return SLUICE_OK;
    PF_GOTO(status, done, host_relatives_lock(transfer->config.directory, transfer->catalog, key, &lock, err));
    status = host_entry_read_last(transfer->catalog, key, true, &text, &is_live, err);
    if (status != SLUICE_OK && status != SLUICE_NOT_FOUND)
        goto done;
    if (status == SLUICE_OK && host_document_parse(key, &text, &own, err) == SLUICE_OK &&
        host_document_parse(key, &record->entry, &granted, err) == SLUICE_OK) {
        status = write_reduced(transfer, key, is_live, &own, &granted.config, err);
        goto done;
    }
    if (err->code != SLUICE_RESOURCE_LIMIT) /* a restore cannot use a missing or invalid entry either */
        pf_error_clear(err);
    status = err->code;
done:
    (void)pf_close(lock, NULL); /* only locked */
    host_document_free(&own);
    host_document_free(&granted);
    pf_buffer_free(&text);
    return status;
}
