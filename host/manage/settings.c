/*
 * Changes to the settings and tokens of a created graph (host/manage/manage.h).
 *
 * Each is a merge patch of the entry as it is on disk, which an editor reads and writes (host/manage/edits.h). The
 * supervisor then takes the new entry before it replies, so no request is authorized by a token whose revocation was
 * acknowledged. If the write fails, the graph gets the settings that are on disk.
 *
 * A revocation fails closed: the supervisor *suspends* its tokens when the request arrives, whatever becomes of it. They are
 * refused until the entry no longer has them, a later request grants them again, or the supervisor drops the graph or restarts.
 */
#include "host/access/access.h"
#include "host/backup/reduce.h"
#include "host/base/audit.h"
#include "host/catalog/catalog.h"
#include "host/disk/ancestry.h"
#include "host/disk/document.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include "host/manage/manage.h"
#include "host/scheduler/scheduler.h"
#include "store/value/scalar.h"
#include <string.h>

sluice_status host_managed_graph(host_managing *request, bool created, sluice_error *err)
{
    request->graph = host_graph_named(request->host, request->name);
    if (!request->graph) {
        pf_fail(err, SLUICE_NOT_FOUND, "no graph of this name is hosted here");
        if (op_member_bool(request->params, HOST_OF_STATEMENT))
            pf_details(err, "{\"database_exists\":false}");
        return SLUICE_NOT_FOUND;
    }
    if (!created)
        return SLUICE_OK;
    if (host_graph_is_changing(request->graph))
        return pf_fail(err, SLUICE_WRITER_BUSY, "a graph of this name is being created or removed");
    if (host_graph_has_editor(request->graph)) /* which began before a reload renamed the graph */
        return pf_fail(err, SLUICE_WRITER_BUSY, "another change of the graph is being stored");
    if (request->graph->created)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "the graph is listed in the supervisor's configuration");
    pf_hint(err, "change or remove it there, and reload; its files stay");
    return SLUICE_USAGE;
}

/* ---- the entry ---- */

/* The takeover of a pending graph would undo any change but a revocation. */
static sluice_status require_taken_over(host_managing *request, sluice_error *err)
{
    PF_TRY(host_managed_graph(request, true, err));
    if (!host_graph_is_pending(request->graph))
        return SLUICE_OK;
    *err = request->graph->problem;
    return err->code;
}

static sluice_status plan_steps(host_managing *request, host_manage_fn *store, host_apply_fn *apply, sluice_error *err)
{
    PF_TRY(host_catalog_require(request->host, err));
    request->store = store;
    request->apply = apply;
    return SLUICE_OK;
}

/* The caller frees *ret_entry, also on failure. */
static sluice_status read_entry(host_managing *request, host_document *ret_entry, sluice_error *err)
{
    const host_server *host = request->host;
    const char *id = host_catalog_id(request->graph);
    *ret_entry = (host_document){0};
    PF_TRY(host_relatives_lock(host->config.directory, host->catalog, id, &request->relatives_lock, err));
    PF_TRY(host_document_read(host->catalog, id, NULL, ret_entry, err));
    if (strcmp(ret_entry->config.name, request->name) == 0)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "the graph's entry was edited and has another name");
    pf_hint(err, "reload the host first");
    return SLUICE_USAGE;
}

static sluice_status write_entry(host_managing *request, const host_document *old, const st_node *patch,
                                 sluice_error *err)
{
    pf_buffer *text = &request->stored.entry;
    host_document checked = {0};
    PF_TRY(host_document_encode(request->name, old->settings, patch, text, err));
    sluice_status status = host_document_parse(NULL, text, &checked, err);
    request->stored.attempted = status == SLUICE_OK;
    if (status == SLUICE_OK)
        status = host_relatives_withdraw(request, &old->config, &checked.config, err);
    host_document_free(&checked);
    PF_TRY(status);
    return host_entry_write(request->host->catalog, host_catalog_id(request->graph), text, err);
}

static sluice_status take_stored_entry(host_managing *request, sluice_error *err)
{
    host_document entry = {0};
    sluice_status status = host_document_parse(NULL, &request->stored.entry, &entry, err);
    if (status == SLUICE_OK && !(entry.config.path = strdup(request->graph->config.path)))
        status = pf_fail_memory(err);
    if (status == SLUICE_OK)
        (void)host_graph_list(request->host, &entry.config); /* it finds the graph, so it allocates nothing */
    host_document_free(&entry);
    return status;
}

sluice_status host_apply_entry(host_managing *request, sluice_status status, sluice_error *err)
{
    /* A reload may have dropped the graph meanwhile, or found it in the configuration. */
    const bool uses_entry = request->graph->created && !host_graph_is_leaving(request->graph);
    host_entry_name id;
    if (!request->stored.attempted)
        return status;
    if (status == SLUICE_OK && uses_entry)
        status = take_stored_entry(request, err);
    if (status != SLUICE_OK) {
        err->committed = SLUICE_UNKNOWN;
        pf_hint(err, "the graph has its old or its new settings: repeat the request");
    }
    if (status != SLUICE_OK && uses_entry) {
        (void)host_entry_file(host_catalog_id(request->graph), "", id); /* the graph's path is about to be replaced */
        (void)host_catalog_adopt(request->host, id, &request->graph, &(sluice_error){0}); /* the first error counts */
    }
    host_relatives_adopt(request->host, request->graph);
    host_access_revoke(request->host);
    return status;
}

static sluice_status store_settings(host_managing *request, sluice_error *err)
{
    host_document entry;
    sluice_status status = read_entry(request, &entry, err);
    if (status == SLUICE_OK)
        status = write_entry(request, &entry, op_member(request->params, "settings"), err);
    host_document_free(&entry);
    return status;
}

sluice_status host_update_settings(host_managing *request, sluice_error *err)
{
    const st_node *patch = op_member(request->params, "settings");
    if (!patch || patch->kind != ST_NODE_OBJECT)
        return pf_fail(err, SLUICE_USAGE, "\"settings\" must be an object");
    PF_TRY(require_taken_over(request, err));
    request->withdraws =
        st_node_member(patch, "tokens") || st_node_member(patch, "uids") || st_node_member(patch, "readers");
    return plan_steps(request, store_settings, host_apply_entry, err);
}

/* ---- tokens ---- */

static sluice_status read_expiry(const op_call *call, int64_t *ret_us, sluice_error *err)
{
    const char *text = op_text(call, "expires");
    uint64_t seconds = 0;
    *ret_us = INT64_MAX;
    if (text && host_parse_duration(text, &seconds))
        *ret_us = pf_wall_us() + (int64_t)seconds * 1000000;
    else if (text && st_parse_timestamp(text, strlen(text), ret_us) != ST_PARSE_OK)
        return pf_fail(err, SLUICE_USAGE,
                       "--expires must be a time such as 2027-01-31T12:00:00Z, or a duration such as 30d");
    return SLUICE_OK;
}

typedef struct token_change {
    host_managing *request;
    host_document entry;
    st_json patch; /* its list of tokens is open */
} token_change;

typedef sluice_status token_edit_fn(token_change *change, sluice_error *err);

static sluice_status apply_patch(void *context, const st_node *patch, sluice_error *err)
{
    token_change *change = context;
    return write_entry(change->request, &change->entry, patch, err);
}

/* `edit` writes the new list. */
static sluice_status change_tokens(host_managing *request, token_edit_fn *edit, sluice_error *err)
{
    token_change change = {.request = request};
    pf_buffer patch = {0};
    sluice_status status;
    st_json_begin(&change.patch, &patch);
    st_json_object(&change.patch);
    op_put_array(&change.patch, "tokens");
    PF_GOTO(status, done, read_entry(request, &change.entry, err));
    PF_GOTO(status, done, edit(&change, err));
    st_json_array_end(&change.patch);
    st_json_object_end(&change.patch);
    PF_GOTO(status, done, st_json_end(&change.patch, false, err));
    status = op_with_document(patch.data, patch.length, apply_patch, &change, err);
done:
    host_document_free(&change.entry);
    pf_buffer_free(&patch);
    return status;
}

static void put_list(st_json *json, const char *name, const op_value *list)
{
    if (!list->given)
        return;
    op_put_array(json, name);
    for (uint64_t i = 0; i < list->number; i++)
        st_json_text(json, list->items[i]);
    st_json_array_end(json);
}

/* Drops expired tokens, and an earlier entry of the same token, so that a retry succeeds. */
static sluice_status add_token(token_change *change, sluice_error *err)
{
    const op_call *call = &change->request->call;
    const host_tokens *tokens = &change->entry.config.tokens;
    const char *digest = op_text(call, "sha256");
    int64_t expires_us;
    PF_TRY(read_expiry(call, &expires_us, err));
    if (expires_us <= pf_wall_us())
        return pf_fail(err, SLUICE_USAGE, "--expires must be in the future");
    if (!digest || !pf_sha256_parse(digest, &change->request->subject))
        return pf_fail(err, SLUICE_USAGE, "--sha256 must be the token's SHA-256, as 64 lower-case hex digits");
    for (const host_token *token = tokens->items; token && token < tokens->items + tokens->count; token++)
        if (token->expires_us > pf_wall_us() && !pf_sha256_equal(&token->digest, &change->request->subject))
            host_put_token(&change->patch, token, true);
    st_json_object(&change->patch);
    op_put_text(&change->patch, "name", op_text(call, "name"));
    op_put_text(&change->patch, "role", host_role_names[op_number(call, "role")]);
    op_put_text(&change->patch, "sha256", digest);
    if (expires_us != INT64_MAX)
        host_put_time(&change->patch, "expires", expires_us);
    put_list(&change->patch, "branches", op_arg(call, "branches"));
    put_list(&change->patch, "write_branches", op_arg(call, "write-branches"));
    st_json_object_end(&change->patch);
    return SLUICE_OK;
}

static sluice_status store_grant(host_managing *request, sluice_error *err)
{
    return change_tokens(request, add_token, err);
}

static sluice_status apply_grant(host_managing *request, sluice_status status, sluice_error *err)
{
    PF_TRY(host_apply_entry(request, status, err));
    const host_tokens *tokens = &request->graph->config.tokens;
    for (uint32_t i = 0; i < tokens->count; i++) {
        if (!pf_sha256_equal(&tokens->items[i].digest, &request->subject))
            continue;
        tokens->items[i].is_suspended = false;
        host_put_token_members(&request->json, &tokens->items[i], false);
    }
    return SLUICE_OK;
}

sluice_status host_create_token(host_managing *request, sluice_error *err)
{
    const char *given = op_text(&request->call, "sha256");
    pf_sha256 digest;
    PF_TRY(require_taken_over(request, err));
    /* Granting a token again may narrow it. */
    request->withdraws =
        given && pf_sha256_parse(given, &digest) && host_token_find(&request->graph->config.tokens, &digest);
    return plan_steps(request, store_grant, apply_grant, err);
}

static bool is_meant(const host_token *token, const char *text)
{
    char digest[PF_SHA256_TEXT];
    pf_sha256_text(&token->digest, digest);
    digest[HOST_TOKEN_ID_DIGITS] = '\0';
    return strcmp(token->name, text) == 0 || strcmp(digest, text) == 0;
}

/* Gives the tokens that are meant their new expiry, or with `keeps` false drops them. They are the result. */
static sluice_status limit_tokens(token_change *change, bool keeps, sluice_error *err)
{
    host_managing *request = change->request;
    const host_tokens *tokens = &change->entry.config.tokens;
    int64_t expires_us = 0;
    bool found = false;
    st_json result;
    if (keeps)
        PF_TRY(read_expiry(&request->call, &expires_us, err));
    st_json_begin(&result, &request->stored.tokens);
    st_json_array(&result);
    for (uint32_t i = 0; i < tokens->count; i++) {
        host_token token = tokens->items[i];
        bool meant = is_meant(&token, op_text(&request->call, "name"));
        if (meant && keeps && token.expires_us > pf_wall_us()) /* one that has expired stays so */
            token.expires_us = expires_us;
        if (keeps || !meant)
            host_put_token(&change->patch, &token, true);
        if (!meant)
            continue;
        host_put_token(&result, &token, false);
        request->subject = token.digest;
        found = true;
    }
    st_json_array_end(&result);
    if (found)
        return st_json_end(&result, false, err);
    /* A retry takes this error for success, and the first attempt may have died before its last flush. */
    PF_TRY(pf_sync_dir(request->host->catalog, "", err));
    return pf_fail(err, SLUICE_NOT_FOUND, "the graph has no token with this name or id");
}

static sluice_status expire_tokens(token_change *change, sluice_error *err)
{
    return limit_tokens(change, true, err);
}

static sluice_status drop_tokens(token_change *change, sluice_error *err)
{
    return limit_tokens(change, false, err);
}

static sluice_status store_expiry(host_managing *request, sluice_error *err)
{
    return change_tokens(request, expire_tokens, err);
}

static sluice_status apply_limits(host_managing *request, sluice_status status, sluice_error *err)
{
    PF_TRY(host_apply_entry(request, status, err));
    st_json_name(&request->json, "tokens");
    st_json_raw(&request->json, (const char *)request->stored.tokens.data, request->stored.tokens.length);
    return SLUICE_OK;
}

sluice_status host_expire_token(host_managing *request, sluice_error *err)
{
    PF_TRY(require_taken_over(request, err));
    request->withdraws = request->ends_token = true;
    return plan_steps(request, store_expiry, apply_limits, err);
}

/* ---- revocations ---- */

static void suspend_in_relatives(host_server *host, const host_graph *graph, const pf_sha256 *digest)
{
    for (host_graph *each = host->graphs; each; each = each->next) {
        host_token *token =
            host_graphs_are_relatives(each, graph) ? host_token_find(&each->config.tokens, digest) : NULL;
        if (token)
            token->is_suspended = true;
    }
}

void host_suspend_tokens(host_server *host, host_graph *graph, const char *name)
{
    const host_tokens *tokens = &graph->config.tokens;
    if (!graph->created)
        return;
    for (uint32_t i = 0; i < tokens->count; i++)
        if (is_meant(&tokens->items[i], name))
            suspend_in_relatives(host, graph, &tokens->items[i].digest);
    host_access_revoke(host);
}

/* Only the record knows the secret of a token that the entry has not fetched. The mark would drop that token from this graph
 * alone, and a later request could no longer find it in the relatives. */
static sluice_status drop_tokens_of_pending(token_change *change, sluice_error *err)
{
    host_managing *request = change->request;
    const host_tokens *tokens = &change->entry.config.tokens;
    bool is_known = false, has_relatives = false;
    for (uint32_t i = 0; i < tokens->count; i++)
        is_known |= is_meant(&tokens->items[i], op_text(&request->call, "name"));
    if (!is_known)
        PF_TRY(host_relatives_exist(request, &has_relatives, err));
    if (has_relatives) {
        pf_fail(err, SLUICE_WRITER_BUSY, "the graph is not taken over yet, and this host knows no such token of it");
        pf_details(err, "{\"taken_over\":false}");
        pf_hint(err, "revoke the token on the graph's original and restored copies, and repeat this request once the "
                     "graph is taken over, which `sluice host promote` retries");
        return SLUICE_WRITER_BUSY;
    }
    PF_TRY(host_pending_set_revoked(request->host->catalog, host_catalog_id(request->graph), true, err));
    return drop_tokens(change, err);
}

/* A takeover must neither run during the revocation, nor undo it later. */
static sluice_status store_revocation(host_managing *request, sluice_error *err)
{
    pf_volume *catalog = request->host->catalog;
    pf_file *key_lock = NULL, *withdrawal_lock = NULL;
    bool is_marked = false;
    sluice_status status;
    if (host_graph_is_pending(request->graph))
        PF_GOTO(status, done,
                host_lock_out_takeover(catalog, host_catalog_id(request->graph), &key_lock, &is_marked, err));
    if (request->is_local)
        PF_GOTO(status, done, host_withdraw_lock(catalog, &withdrawal_lock, err));
    status = change_tokens(request, is_marked ? drop_tokens_of_pending : drop_tokens, err);
done:
    (void)pf_close(withdrawal_lock, NULL); /* only locked */
    (void)pf_close(key_lock, NULL);
    return status;
}

static sluice_status apply_revocation(host_managing *request, sluice_status status, sluice_error *err)
{
    status = apply_limits(request, status, err);
    host_graph_review_pending(request->host, request->graph); /* its takeover may have come first */
    if (status != SLUICE_OK) /* the graph may have got its entry from disk, with further tokens of this name */
        host_suspend_tokens(request->host, request->graph, op_text(&request->call, "name"));
    return status;
}

sluice_status host_revoke_token(host_managing *request, sluice_error *err)
{
    PF_TRY(host_managed_graph(request, true, err));
    /* A reload or a promotion may have brought further ones since the request arrived. */
    host_suspend_tokens(request->host, request->graph, op_text(&request->call, "name"));
    request->withdraws = request->ends_token = true;
    return plan_steps(request, store_revocation, apply_revocation, err);
}
