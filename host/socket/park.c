/*
 * Makes a request wait until its deferred graph is taken over (host/failover/promote.c), or until a standby has fetched
 * the changes that may grant its token.
 *
 * Nothing is decided before that, not even the sender's rights, since the graph's tokens and settings may be outdated too.
 * The line stays in its client's buffer, and nothing more is read from that client. The line is tried again at each tick, and
 * when the graph is no longer deferred. Once it cannot wait any longer, it gets the refusal of a pending graph.
 *
 * A gateway soon evicts a connection that has shown no valid token (host/api/peers.h). So "authorize" does not wait if the
 * token is valid here: the request that follows waits, and is checked again. Other tokens may come from anyone, and each
 * occupies a gateway's thread, so only a few of them wait, and briefly. On a standby, a wrong token waits until the whole
 * host has caught up, whichever graph it names, so the delay does not show whether that graph exists.
 */
#include "host/access/access.h"
#include "host/copier/follow.h"
#include "host/socket/rpc.h"
#include "host/socket/socket.h"
#include <string.h>

#define WAIT_MS              30000
#define ANONYMOUS_WAIT_MS    5000       /* half the time until a gateway's eviction */
#define ANONYMOUS_PARKED_MAX 16u        /* half of a gateway's spare threads */
#define NO_GRAPH             UINT32_MAX /* as parked_on: only a tick wakes the client */

static bool may_wait(const rpc_request *request, int64_t since_ns, bool is_anonymous)
{
    const uint64_t waited_ms = (uint64_t)(pf_monotonic_ns() - since_ns) / 1000000;
    const uint64_t within_ms = host_rpc_number_of(request, "start_within_ms");
    if (host_rpc_is_true(request, "restoring", false)) /* its sender may hold the key's lock */
        return false;
    return !request->host->draining && (within_ms == 0 || waited_ms < within_ms) &&
           waited_ms < (uint64_t)pf_test_switch("SLUICE_TEST_COPY_WAIT", is_anonymous ? ANONYMOUS_WAIT_MS : WAIT_MS);
}

static host_graph *find_target(const rpc_request *request) /* or NULL */
{
    const st_node *name = host_rpc_member(request, "graph", ST_NODE_STRING);
    const uint64_t device = host_rpc_number_of(request, "device"), inode = host_rpc_number_of(request, "inode");
    if (inode == 0)
        return name ? host_graph_named(request->host, name->text) : NULL;
    host_graph *graph = request->host->graphs;
    while (graph && (graph->inode != inode || graph->device != device || host_graph_is_leaving(graph)))
        graph = graph->next;
    return graph;
}

static bool has_invalid_token(const rpc_request *request, const host_graph *graph)
{
    const st_node *text = host_rpc_member(request, "token", ST_NODE_STRING);
    pf_sha256 digest;
    if (!text || !pf_sha256_parse(text->text, &digest))
        return text != NULL;
    const host_token *token = host_token_find(&graph->config.tokens, &digest);
    if (!token)
        token = host_token_find(&request->host->config.api.operators, &digest);
    return !token || host_token_has_expired(token);
}

static uint32_t count_parked(const host_server *host)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < host->config.connections; i++)
        count += host->clients[i] && host->clients[i]->parked_ns != 0;
    return count;
}

static bool park_unknown_token(const rpc_request *request)
{
    host_server *host = request->host;
    host_client *client = request->client;
    if (!host_is_owner(client) || !host_token_is_unknown(host, request->params))
        return false;
    if (client->parked_ns == 0 && count_parked(host) >= ANONYMOUS_PARKED_MAX)
        return false;
    if (client->parked_ns == 0)
        client->parked_ns = pf_monotonic_ns();
    if (!may_wait(request, client->parked_ns, true) ||
        host_follow_catch_up(host, find_target(request), client->parked_ns))
        return false;
    client->parked_on = NO_GRAPH;
    return true;
}

bool host_rpc_park(const rpc_request *request, const char *method)
{
    host_client *client = request->client;
    if (request->host->role == HOST_STANDBY && park_unknown_token(request))
        return true;
    host_graph *graph = request->host->deferred > 0 ? find_target(request) : NULL;
    if (!graph || !host_graph_is_deferred(graph))
        return false;
    if (!host_follow_request_takeover(request->host, graph) || !host_awaits_turn(graph))
        return false;
    const bool is_anonymous = has_invalid_token(request, graph);
    if (!is_anonymous && strcmp(method, "authorize") == 0)
        return false;
    if (is_anonymous && client->parked_ns == 0 && count_parked(request->host) >= ANONYMOUS_PARKED_MAX)
        return false;
    if (client->parked_ns == 0)
        client->parked_ns = pf_monotonic_ns();
    if (!may_wait(request, client->parked_ns, is_anonymous))
        return false;
    client->parked_on = graph->number;
    return true;
}
