/*
 * Makes a request wait until its deferred graph is taken over (host/failover/promote.c).
 *
 * Nothing is decided before that, not even the sender's rights, since the graph's tokens and settings may be outdated too.
 * The line stays in its client's buffer, and nothing more is read from that client. The line is tried again at each tick, and
 * when the graph is no longer deferred. Once it cannot wait any longer, it gets the refusal of a pending graph.
 */
#include "host/copier/follow.h"
#include "host/socket/rpc.h"

#define WAIT_MS 30000

static bool may_wait(const rpc_request *request, int64_t since_ns)
{
    const uint64_t waited_ms = (uint64_t)(pf_monotonic_ns() - since_ns) / 1000000;
    const uint64_t within_ms = host_rpc_number_of(request, "start_within_ms");
    if (host_rpc_is_true(request, "restoring", false)) /* its sender may hold the key's lock */
        return false;
    return !request->host->draining && (within_ms == 0 || waited_ms < within_ms) &&
           waited_ms < (uint64_t)pf_test_switch("SLUICE_TEST_COPY_WAIT", WAIT_MS);
}

static host_graph *find_target(const rpc_request *request) /* or NULL */
{
    const st_node *name = host_rpc_member(request, "graph", ST_NODE_STRING);
    const uint64_t device = host_rpc_number_of(request, "device"), inode = host_rpc_number_of(request, "inode");
    if (inode == 0)
        return name ? host_graph_named(request->host, name->text) : NULL;
    host_graph *graph = request->host->graphs;
    while (graph && (graph->inode != inode || graph->device != device || graph->leaving))
        graph = graph->next;
    return graph;
}

bool host_rpc_park(const rpc_request *request)
{
    host_client *client = request->client;
    host_graph *graph = request->host->deferred > 0 ? find_target(request) : NULL;
    if (!graph || !graph->deferred)
        return false;
    if (client->parked_ns == 0)
        client->parked_ns = pf_monotonic_ns();
    if (!host_follow_request_takeover(request->host, graph) || !host_awaits_turn(graph) ||
        !may_wait(request, client->parked_ns))
        return false;
    client->parked_on = graph->number;
    return true;
}
