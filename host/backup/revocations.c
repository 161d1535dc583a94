/*
 * Applies the revocations that a host knows of to the entry of a graph that is being restored (host/backup/archive.h).
 *
 * A revocation leaves no record but the token's absence. So a token of the backup is restored only if the host's latest state
 * of that graph has it, and then with the role, expiry and limits that it has there. The latest state is the first of:
 *
 *   1. the graph's entry, under the backup's id or one that an earlier restore derived (host/disk/ancestry.h)
 *   2. the memory of the running host, if that entry is lost or invalid
 *   3. the last of those entries that was removed
 *
 * Without any of them, the backup is the latest state.
 *
 * A tenant that moves back to this host has lived on elsewhere, so neither the removed entry nor the backup is the later
 * one in every respect. It gets only the access on which both agree, and a warning names the rest. So does a copy of a
 * pending tenant, whose entry may lack what the previous owner has withdrawn.
 */
#include "host/access/access.h"
#include "host/access/withdrawn.h"
#include "host/backup/reduce.h"
#include "host/disk/ancestry.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include <string.h>

typedef struct latest_state {
    host_document entry;
    st_tree *reply;
    const st_node *shown; /* the result of show_graph, in `reply`; it overrides `entry` */
    bool is_live;         /* `entry` is not a removed one */
    const char *returner; /* the key of a tenant that moves back here, or is pending; else NULL */
} latest_state;

/* Keeps the previous entry if this one is missing or invalid, as a host does. */
static sluice_status read_entry(pf_volume *catalog, const host_known_entry *known, latest_state *latest, bool *ret_live,
                                sluice_error *err)
{
    pf_buffer text = {0};
    host_document document = {0};
    bool live = false;
    sluice_status status = host_entry_read_last(catalog, known->id, known->trace == HOST_IN_CATALOG, &text, &live, err);
    if (status == SLUICE_OK && host_document_parse(known->id, &text, &document, err) == SLUICE_OK) {
        host_document_free(&latest->entry);
        latest->entry = document;
        *ret_live = live;
    } else {
        host_document_free(&document);
    }
    pf_buffer_free(&text);
    if (err->code == SLUICE_RESOURCE_LIMIT || (status != SLUICE_OK && status != SLUICE_NOT_FOUND))
        return err->code;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* *ret_shown stays NULL unless a running host serves a graph of this name. */
static sluice_status show_graph(const host_transfer *transfer, const char *name, st_tree **ret_reply,
                                const st_node **ret_shown, sluice_error *err)
{
    sluice_status status = host_transfer_ask(transfer, "show_graph", name, NULL, ret_reply, ret_shown, err);
    if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    if (status != SLUICE_OK)
        pf_hint(err, "the running host did not report the graph's tokens: try again, or stop the host and restore");
    return status;
}

static sluice_status find_latest(host_transfer *transfer, const char *key, const char *name, latest_state *latest,
                                 sluice_error *err)
{
    char id[PF_ID_TEXT];
    const st_node *shown = NULL;
    memcpy(id, key, sizeof id);
    for (bool first = true;; first = false) {
        const host_known_entry *known = host_transfer_find(transfer, id, NULL);
        if (known)
            PF_TRY(read_entry(transfer->catalog, known, latest, &latest->is_live, err));
        if (latest->is_live)
            break;
        if (first)
            PF_TRY(show_graph(transfer, name, &latest->reply, &shown, err));
        const char *served = op_member_text(shown, "entry");
        latest->shown = served && strcmp(served, id) == 0 ? shown : NULL;
        if (latest->shown || !known)
            break;
        host_entry_derive(id, name, host_entry_depth(key));
    }
    return SLUICE_OK;
}

/* An entry has a token's digest, and show_graph the start of it. */
static bool is_identity(const st_node *member)
{
    return strcmp(member->name, "sha256") == 0 || strcmp(member->name, "id") == 0;
}

static const st_node *find_token(const st_node *holder, const char *digest)
{
    for (const st_node *token = op_member_first(holder, "tokens"); token; token = token->next)
        for (const st_node *member = token->first; member; member = member->next)
            if (is_identity(member) && strncmp(member->text, digest, member->length) == 0)
                return token;
    return NULL;
}

/* Returns the number of tokens that it omits. */
static uint64_t put_tokens(st_json *json, const st_node *saved, const st_node *latest)
{
    uint64_t revoked = 0;
    op_put_array(json, "tokens");
    for (const st_node *token = op_member_first(saved, "tokens"); token; token = token->next) {
        const char *digest = op_member_text(token, "sha256");
        const st_node *current = find_token(latest, digest);
        revoked += !current;
        if (!current)
            continue;
        st_json_object(json);
        for (const st_node *member = current->first; member; member = member->next) {
            if (is_identity(member)) {
                op_put_text(json, "sha256", digest);
            } else {
                st_json_name(json, member->name);
                op_put_node(json, member);
            }
        }
        st_json_object_end(json);
    }
    st_json_array_end(json);
    return revoked;
}

static void put_users(st_json *json, const char *name, const st_node *latest)
{
    if (op_member(latest, name)) {
        st_json_name(json, name);
        op_put_node(json, op_member(latest, name));
    } else {
        op_put_json(json, name, NULL);
    }
}

/* ---- a tenant that moves back ---- */

/* A move makes a tenant read-only before its backup (docs/recipes/move.md). */
static bool moves_back(const host_transfer *transfer, const host_document *saved, const latest_state *latest)
{
    return saved->config.refuses_writes && host_takes_graph_of_other_host(transfer) && !latest->is_live;
}

static bool grants_same_access(const host_token *one, const host_token *other)
{
    return one->role == other->role && one->expires_us == other->expires_us &&
           host_is_same_limit(one->branches, other->branches) &&
           host_is_same_limit(one->write_branches, other->write_branches);
}

static void put_common_tokens(st_json *json, host_transfer *transfer, const host_document *saved,
                              const latest_state *latest)
{
    op_put_array(json, "tokens");
    for (uint32_t i = 0; i < saved->config.tokens.count; i++) {
        const host_token *token = &saved->config.tokens.items[i];
        const host_token *own = host_token_find(&latest->entry.config.tokens, &token->digest);
        char digest[PF_SHA256_TEXT];
        sluice_error warning = {0};
        pf_sha256_text(&token->digest, digest);
        if (own && grants_same_access(token, own)) {
            op_put_node(json, find_token(saved->settings, digest));
            continue;
        }
        pf_fail_private(&warning, SLUICE_PERMISSION, "omitted a token on which the two hosts disagree",
                        "omitted the token %s, since this host last knew the graph %s; if it should be valid, "
                        "grant it again with its role and limits, and with --sha256 %s",
                        token->name, own ? "with another role, expiry or limit for it" : "without it", digest);
        transfer->call->failed(latest->returner, saved->config.name, &warning);
        transfer->call->revoked++;
    }
    st_json_array_end(json);
}

static void put_common_users(st_json *json, const char *name, const host_users *users, const host_users *own,
                             const host_transfer *transfer, const latest_state *latest)
{
    if (users->count == 0)
        return;
    op_put_array(json, name);
    for (uint32_t i = 0; i < users->count; i++) {
        sluice_error warning = {0};
        if (host_is_among(own, users->uids[i])) {
            st_json_unsigned(json, users->uids[i]);
            continue;
        }
        pf_fail(&warning, SLUICE_PERMISSION,
                "omitted user %u from \"%s\", since this host last knew the graph without that user; if the user "
                "should have access, set the list again",
                users->uids[i], name);
        transfer->call->failed(latest->returner, latest->entry.config.name, &warning);
    }
    st_json_array_end(json);
}

/* ---- the patch ---- */

static sluice_status make_patch(host_transfer *transfer, const host_document *saved, const latest_state *latest,
                                st_tree **ret_patch, sluice_error *err)
{
    pf_buffer patch = {0};
    const char *problem = NULL;
    uint64_t line = 0;
    st_json json;
    sluice_status status;
    st_json_begin(&json, &patch);
    st_json_object(&json);
    if (latest->shown) {
        transfer->call->revoked += put_tokens(&json, saved->settings, latest->shown);
    } else if (latest->entry.tree && latest->returner) {
        const host_graph_config *own = &latest->entry.config;
        put_common_tokens(&json, transfer, saved, latest);
        put_common_users(&json, "uids", &saved->config.users, &own->users, transfer, latest);
        put_common_users(&json, "readers", &saved->config.readers, &own->readers, transfer, latest);
    } else if (latest->entry.tree) {
        transfer->call->revoked += put_tokens(&json, saved->settings, latest->entry.settings);
        put_users(&json, "uids", latest->entry.settings);
        put_users(&json, "readers", latest->entry.settings);
    }
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, false, err));
    status = st_tree_parse((const char *)patch.data, patch.length, HOST_NODES_MAX, ret_patch, &problem, &line, err);
done:
    pf_buffer_free(&patch);
    return status;
}

sluice_status host_revocations_find(host_transfer *transfer, const char *key, const host_document *saved,
                                    st_tree **ret_patch, sluice_error *err)
{
    latest_state latest = {0};
    host_pending pending = {0};
    if (transfer->call->name) /* a replacement has brought the entry up to date */
        PF_TRY(host_pending_read(transfer->catalog, key, &pending, err));
    sluice_status status = find_latest(transfer, key, saved->config.name, &latest, err);
    if (pending.marked || moves_back(transfer, saved, &latest))
        latest.returner = key;
    if (status == SLUICE_OK)
        status = make_patch(transfer, saved, &latest, ret_patch, err);
    host_document_free(&latest.entry);
    st_tree_free(latest.reply);
    return status;
}

sluice_status host_revocations_apply(host_transfer *transfer, const host_record *record, pf_buffer *entry,
                                     sluice_error *err)
{
    host_known_entry known = {.trace = HOST_IN_TOMBSTONE}; /* a kept graph has its entry back by now */
    latest_state latest = {0};
    host_document saved = {0};
    sluice_status status;
    memcpy(known.id, record->key, sizeof known.id);
    PF_TRY(read_entry(transfer->catalog, &known, &latest, &(bool){false}, err));
    if (!latest.entry.tree)
        return pf_buffer_append(entry, record->entry.data, record->entry.length, err);
    PF_GOTO(status, done, host_document_parse(record->key, &record->entry, &saved, err));
    status = host_entry_intersect(transfer, &saved, &latest.entry, entry, err);
done:
    host_document_free(&saved);
    host_document_free(&latest.entry);
    return status;
}

sluice_status host_revocations_reduce(host_transfer *transfer, host_record *record, bool *ret_reduced,
                                      sluice_error *err)
{
    host_known_entry known = {.trace = HOST_IN_CATALOG};
    latest_state latest = {0};
    host_document saved = {0};
    st_tree *patch = NULL;
    sluice_status status = SLUICE_OK;
    memcpy(known.id, record->key, sizeof known.id);
    PF_TRY(read_entry(transfer->catalog, &known, &latest, &(bool){false}, err));
    if (!latest.entry.tree)
        return SLUICE_OK;
    if (host_document_parse(record->key, &record->entry, &saved, err) != SLUICE_OK) {
        if (err->code != SLUICE_RESOURCE_LIMIT) /* a restore cannot use that entry either */
            pf_error_clear(err);
        status = err->code;
        goto done;
    }
    *ret_reduced = host_settings_withdraw_access(&saved.config, &latest.entry.config);
    if (!*ret_reduced)
        goto done;
    PF_GOTO(status, done, make_patch(transfer, &saved, &latest, &patch, err));
    record->entry.length = 0;
    status = host_document_encode(saved.config.name, saved.settings, st_tree_root(patch), &record->entry, err);
done:
    st_tree_free(patch);
    host_document_free(&saved);
    host_document_free(&latest.entry);
    return status;
}
