/*
 * Withdraws from a tenant's relatives the access that a change withdraws from the tenant (host/manage/manage.h).
 *
 * *Relatives* are the tenants with one graph id: an original, and the copies that were restored from it. Removed and deleted
 * ones count too, since a restore can bring them back with their last entry.
 *
 *   a revocation or expiry     concerns the secret, and reaches all relatives
 *   any other change           concerns one graph, and reaches only deeper copies (host/disk/ancestry.h)
 *
 * A token that must go is left in a relative as an expired one, so that revoking it there too still finds it.
 *
 * The editor holds the relatives' lock, and writes their entries before the tenant's own. So after a crash the repeated
 * request finds the same difference, and completes the work.
 */
#include "host/access/access.h"
#include "host/access/withdrawn.h"
#include "host/backup/reduce.h"
#include "host/catalog/catalog.h"
#include "host/disk/ancestry.h"
#include "host/disk/pending.h"
#include "host/manage/manage.h"
#include <string.h>

typedef struct withdrawal {
    host_managing *request;
    const host_graph_config *before, *after; /* of the tenant */
    const char *own_id;                      /* of its entry */
    pf_id graph_id;
    bool *ret_exists; /* if set, the relatives are only looked for */
} withdrawal;

/* Returns false if the relative has a limit of its own, which cannot be combined with the tenant's new one. */
static bool follow_limit(const char *before, char *after, char **limit)
{
    if (!after || host_is_same_limit(before, after) || host_is_same_limit(*limit, after))
        return true;
    if (*limit && !host_is_same_limit(*limit, before))
        return false;
    *limit = after;
    return true;
}

/* Narrows a relative's token in each respect in which the tenant's was narrowed. */
static void narrow_token(const withdrawal *change, host_token *token)
{
    const host_token *before = host_token_find(&change->before->tokens, &token->digest);
    const host_token *after = host_token_find(&change->after->tokens, &token->digest);
    if (!before || host_token_has_expired(token) || host_token_is_still_granted(before, &change->after->tokens))
        return;
    if (host_token_has_expired(before) && !change->request->ends_token) /* a grant drops such tokens in passing */
        return;
    if (!after || !follow_limit(before->branches, after->branches, &token->branches) ||
        !follow_limit(before->write_branches, after->write_branches, &token->write_branches)) {
        token->expires_us = pf_wall_us();
        return;
    }
    if (after->role < before->role && after->role < token->role)
        token->role = after->role;
    if (after->expires_us < before->expires_us && after->expires_us < token->expires_us)
        token->expires_us = after->expires_us;
}

static bool admits(const host_graph_config *config, uint32_t user, bool writes)
{
    return host_is_among(&config->users, user) || (!writes && host_is_among(&config->readers, user));
}

static void put_users(st_json *json, const withdrawal *change, const host_users *users, bool writes)
{
    if (users->count == 0)
        return;
    op_put_array(json, writes ? "uids" : "readers");
    for (uint32_t i = 0; i < users->count; i++)
        if (!admits(change->before, users->uids[i], writes) || admits(change->after, users->uids[i], writes))
            st_json_number(json, users->uids[i]);
    st_json_array_end(json);
}

static sluice_status encode_narrowed(const withdrawal *change, const host_document *relative, pf_buffer *entry,
                                     sluice_error *err)
{
    pf_buffer text = {0};
    st_json json;
    sluice_status status;
    st_json_begin(&json, &text);
    st_json_object(&json);
    op_put_array(&json, "tokens");
    for (uint32_t i = 0; i < relative->config.tokens.count; i++) {
        host_token token = relative->config.tokens.items[i];
        narrow_token(change, &token);
        host_put_token(&json, &token, true);
    }
    st_json_array_end(&json);
    put_users(&json, change, &relative->config.users, true);
    put_users(&json, change, &relative->config.readers, false);
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, false, err));
    status = host_document_patch(relative, relative->config.name, &text, entry, err);
done:
    pf_buffer_free(&text);
    return status;
}

/* The record of a pending graph may grant what its entry has not fetched, so it is marked even if the entry loses nothing.
 * That includes an entry which only stands in for a lost record, since the record may be put back. */
static sluice_status narrow_relative(const withdrawal *change, const char *id, bool is_pending, sluice_error *err)
{
    host_managing *request = change->request;
    host_document old = {0}, narrowed = {0};
    pf_buffer text = {0}, entry = {0};
    bool is_live = false;
    sluice_status status = host_entry_read_last(request->host->catalog, id, true, &text, &is_live, err);
    if (status == SLUICE_NOT_FOUND || (status == SLUICE_OK && host_document_parse(id, &text, &old, err) != SLUICE_OK)) {
        status = err->code == SLUICE_RESOURCE_LIMIT ? err->code : SLUICE_OK; /* else the entry grants nothing */
        goto done;
    }
    if (status != SLUICE_OK)
        goto done;
    if (is_pending)
        PF_GOTO(status, done, host_pending_set_revoked(request->host->catalog, id, true, err));
    PF_GOTO(status, done, encode_narrowed(change, &old, &entry, err));
    PF_GOTO(status, done, host_document_parse(id, &entry, &narrowed, err));
    if (!host_settings_withdraw_access(&old.config, &narrowed.config))
        goto done;
    request->stored.has_removed_relatives |= !is_live;
    if (is_live)
        status = host_entry_write(request->host->catalog, id, &entry, err);
    else
        status = host_replace_removed_entry(request->host->catalog, id, &entry, err);
done:
    if (status == SLUICE_OK)
        pf_error_clear(err);
    host_document_free(&old);
    host_document_free(&narrowed);
    pf_buffer_free(&text);
    pf_buffer_free(&entry);
    return status;
}

/* A graph whose id cannot be found counts as a relative of every other. No takeover may run between the reading of its entry
 * and the writing. */
static sluice_status narrow_if_relative(const withdrawal *change, const char *id, sluice_error *err)
{
    const host_server *host = change->request->host;
    pf_id graph_id = change->graph_id;
    pf_file *key_lock = NULL;
    host_pending pending;
    if (!pf_id_parse(id, &(pf_id){0}) || strcmp(id, change->own_id) == 0 ||
        (!change->request->ends_token && host_entry_depth(id) <= host_entry_depth(change->own_id)))
        return SLUICE_OK;
    host_entry_read_graph_id(host->config.directory, id, &graph_id);
    if (!pf_id_is_nil(&change->graph_id) && !pf_id_equal(&graph_id, &change->graph_id))
        return SLUICE_OK;
    if (change->ret_exists) {
        *change->ret_exists = true;
        return SLUICE_OK;
    }
    sluice_status status = host_pending_read(host->catalog, id, &pending, err);
    if (status == SLUICE_OK && pending.marked)
        status = host_lock_out_takeover(host->catalog, id, &key_lock, &pending.marked, err);
    if (status == SLUICE_OK)
        status = narrow_relative(change, id, pending.marked, err);
    (void)pf_close(key_lock, NULL); /* only locked */
    return status;
}

static sluice_status visit_entry(void *change, const host_entry *entry, sluice_error *err)
{
    return narrow_if_relative(change, entry->id, err);
}

static sluice_status visit_retired(void *change, const char *name, pf_kind kind, sluice_error *err)
{
    return kind == PF_KIND_FILE ? narrow_if_relative(change, name, err) : SLUICE_OK;
}

static sluice_status visit_relatives(host_managing *request, withdrawal change, sluice_error *err)
{
    change.request = request;
    change.own_id = host_catalog_id(request->graph);
    change.graph_id = request->graph->id;
    host_entry_read_graph_id(request->host->config.directory, change.own_id, &change.graph_id);
    PF_TRY(host_entries_each(request->host->catalog, visit_entry, &change, err));
    return host_retired_each(request->host->catalog, visit_retired, &change, err);
}

sluice_status host_relatives_exist(host_managing *request, bool *ret_exist, sluice_error *err)
{
    *ret_exist = false;
    return visit_relatives(request, (withdrawal){.ret_exists = ret_exist}, err);
}

sluice_status host_relatives_withdraw(host_managing *request, const host_graph_config *before,
                                      const host_graph_config *after, sluice_error *err)
{
    if (!request->relatives_lock || !request->withdraws)
        return SLUICE_OK;
    if (!request->ends_token && !host_settings_withdraw_access(before, after))
        return SLUICE_OK;
    return visit_relatives(request, (withdrawal){.before = before, .after = after}, err);
}

void host_relatives_adopt(host_server *host, host_graph *graph)
{
    bool has_relatives = false;
    for (const host_graph *other = host->graphs; other; other = other->next)
        has_relatives |= other != graph && host_graphs_are_relatives(other, graph);
    for (host_graph *each = host->graphs; each && has_relatives; each = each->next) {
        host_entry_name id;
        if (!host_graphs_are_relatives(each, graph) || host_graph_is_leaving(each))
            continue;
        (void)host_entry_file(host_catalog_id(each), "", id); /* the graph's path is about to be replaced */
        (void)host_catalog_adopt(host, id, &(host_graph *){NULL}, &(sluice_error){0}); /* it logs a failure */
    }
}
