/*
 * Changes the state of a hosted graph (host/base/lifecycle.h), and with it the host's counts that depend on states.
 */
#include "host/catalog/catalog.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"

#define TO(state) (1u << HOST_GRAPH_##state)

/* The states that may follow each state. */
static const unsigned transitions[HOST_GRAPH_STATES] = {
    [HOST_GRAPH_CLOSED] = TO(CREATING) | TO(READY) | TO(DEFERRED) | TO(PENDING) | TO(LEAVING),
    [HOST_GRAPH_CREATING] = TO(CLOSED),
    [HOST_GRAPH_READY] = TO(CLOSED) | TO(DEFERRED) | TO(PENDING) | TO(LEAVING),
    [HOST_GRAPH_DEFERRED] = TO(CLOSED) | TO(PENDING) | TO(LEAVING),
    [HOST_GRAPH_PENDING] = TO(CLOSED) | TO(DEFERRED) | TO(LEAVING),
    [HOST_GRAPH_LEAVING] = TO(CLOSED) | TO(READY) | TO(DEFERRED) | TO(PENDING) | TO(REMOVING),
    [HOST_GRAPH_REMOVING] = TO(LEAVING),
};

static void add_to_counts(host_server *host, const host_graph *graph)
{
    host->deferred += host_graph_is_deferred(graph);
    if (host_graph_is_leaving(graph))
        host->leaving++;
    else
        host->weights += graph->config.weight;
}

static void subtract_from_counts(host_server *host, const host_graph *graph)
{
    host->deferred -= host_graph_is_deferred(graph);
    if (host_graph_is_leaving(graph))
        host->leaving--;
    else
        host->weights -= graph->config.weight;
}

static void wake_parked_clients(host_server *host, const host_graph *graph)
{
    for (uint32_t i = 0; host->pending > 0 && i < host->config.connections; i++)
        if (host->clients[i] && host->clients[i]->parked_on == graph->number)
            host->clients[i]->parked_on = 0;
}

void host_graph_set_state(host_server *host, host_graph *graph, host_graph_state next)
{
    const host_graph_state old = graph->state.now;
    const bool was_leaving = host_graph_is_leaving(graph);
    if (next == old)
        return;
    PF_ASSERT(transitions[old] & 1u << next);
    subtract_from_counts(host, graph);
    graph->state.now = next;
    add_to_counts(host, graph);
    if (!host_graph_is_leaving(graph)) {
        PF_ASSERT(!was_leaving || next == graph->state.staying);
        graph->state.staying = next;
    }
    graph->state.was_ready |= next == HOST_GRAPH_READY;
    if (old == HOST_GRAPH_DEFERRED)
        wake_parked_clients(host, graph);
    if (was_leaving || next != HOST_GRAPH_LEAVING)
        return;
    host_maintenance_stop(host, graph);
    host_runners_dismiss(host, graph);
    host_log("info", "graph-leaves", "graph=%u", graph->number);
}

void host_graph_leave(host_server *host, host_graph *graph)
{
    if (!host_graph_is_changing(graph))
        host_graph_set_state(host, graph, HOST_GRAPH_LEAVING);
}

void host_graph_stay(host_server *host, host_graph *graph)
{
    if (graph->state.now == HOST_GRAPH_LEAVING)
        host_graph_set_state(host, graph, graph->state.staying);
}
