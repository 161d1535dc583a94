/*
 * Bearer tokens. The supervisor looks a token up at every request, so revocation and expiry apply at once. It sees only digests
 * of random secrets, so the time of a comparison reveals nothing. An unknown graph and a wrong token get the same error,
 * except while a promotion has yet to fetch the graph's latest tokens. A host that lags behind a primary that it
 * hears (host/copier/inquiry.h) refuses an unknown token in a way that clients retry.
 */
#include "host/access/access.h"
#include "host/disk/ancestry.h"
#include "host/disk/pending.h"
#include "host/manage/manage.h"
#include "host/socket/socket.h"
#include <string.h>

#define SECOND_NS INT64_C(1000000000)

/* Sets nothing if no graph has the token. An expired entry counts only if there is no valid one. A copy that was restored
 * under another name never counts, since a client that names no graph would not notice that it has left the original. */
static sluice_status find_only_graph(const host_server *host, const pf_sha256 *digest, const host_graph **ret_graph,
                                     host_token **ret_token, sluice_error *err)
{
    bool has_valid = false;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next) {
        if (host_graph_is_leaving(graph) || (graph->created && host_entry_depth(host_catalog_id(graph)) > 0))
            continue;
        host_token *token = host_token_find(&graph->config.tokens, digest);
        if (!token || (has_valid && host_token_has_expired(token)))
            continue;
        if (has_valid)
            return host_fail_unauthenticated("the token is valid for several graphs, and the user names none", err);
        *ret_graph = graph;
        *ret_token = token;
        has_valid = !host_token_has_expired(token);
    }
    return SLUICE_OK;
}

bool host_token_is_unknown(const host_server *host, const st_node *params)
{
    const char *name = op_member_text(params, "graph"), *text = op_member_text(params, "token");
    pf_sha256 digest;
    if (!name || !text || !pf_sha256_parse(text, &digest))
        return false;
    const host_graph *named = host_graph_named(host, name);
    if (named && host_token_find(&named->config.tokens, &digest)) /* nearly always */
        return false;
    if (host_token_find(&host->config.api.operators, &digest))
        return false;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next)
        if (!host_graph_is_leaving(graph) && host_token_find(&graph->config.tokens, &digest))
            return false;
    return true;
}

/* A token bucket that holds one second's requests. */
static sluice_status check_rate(host_token *token, uint32_t per_second, bool charges, sluice_error *err)
{
    int64_t now = pf_monotonic_ns();
    int64_t spent = (token->spent_ns > now - SECOND_NS ? token->spent_ns : now - SECOND_NS) + SECOND_NS / per_second;
    if (spent > now)
        return pf_fail(err, SLUICE_QUEUE_FULL, "this token has exceeded %u requests per second", per_second);
    if (charges)
        token->spent_ns = spent;
    return SLUICE_OK;
}

static sluice_status check_method(const host_token *token, const char *method, sluice_error *err)
{
    if (strcmp(method, "authorize") == 0 || strcmp(method, "list") == 0 || strcmp(method, "cancel") == 0)
        return SLUICE_OK;
    if (host_management_find(method))
        return host_check_role(token->role, HOST_OPERATOR, err);
    if (strcmp(method, "submit") == 0)
        return host_check_role(token->role, HOST_READER, err);
    return pf_fail(err, SLUICE_PERMISSION, "this method takes no token");
}

sluice_status host_access_grant(host_server *host, const char *method, const st_node *params, host_grant *ret_grant,
                                sluice_error *err)
{
    const char *name = op_member_text(params, "graph"), *text = op_member_text(params, "token");
    pf_sha256 digest;
    if (!name || !text || !pf_sha256_parse(text, &digest) || !(host->config.api.listen || host->config.bolt.listen))
        return host_fail_unauthenticated("the token is not valid for this graph", err);
    const host_graph *graph = host_graph_named(host, name);
    if (!graph && strcmp(method, "authorize") == 0 && op_member_text(params, "default_graph"))
        graph = host_graph_named(host, op_member_text(params, "default_graph"));
    host_token *token = graph ? host_token_find(&graph->config.tokens, &digest) : NULL;
    const bool searches = !token && strcmp(method, "authorize") == 0 && op_member_bool(params, "any_graph");
    const bool may_be_outdated =
        host->role == HOST_PRIMARY && (searches ? host->deferred > 0 : graph && host_graph_is_deferred(graph));
    if (searches)
        PF_TRY(find_only_graph(host, &digest, &graph, &token, err));
    if (!token) {
        graph = NULL;
        token = host_token_find(&host->config.api.operators, &digest);
    }
    if (may_be_outdated && (!token || host_token_has_expired(token))) /* no client retries a failed authentication */
        return host_pending_refuse(&(host_pending){.marked = true}, err);
    const bool has_better_peer = host->superseded_ns || host->readers == HOST_READERS_LEAVE;
    if (!token && has_better_peer && host_token_is_unknown(host, params)) {
        pf_fail(err, SLUICE_WRITER_BUSY, "this host does not know the token, and may lack the latest ones");
        pf_details(err, "{\"token_known\":false}");
        pf_hint(err, "send the request to the primary host");
        return SLUICE_WRITER_BUSY;
    }
    PF_TRY(host_token_check_valid(token, err));
    PF_TRY(check_rate(token, host->config.api.requests_per_second, strcmp(method, "authorize") != 0, err));
    PF_TRY(check_method(token, method, err));
    *ret_grant = (host_grant){token, graph};
    return SLUICE_OK;
}
