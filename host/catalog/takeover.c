/* Stops and resumes the serving of graphs that a promotion has yet to take over (host/disk/pending.h). */
#include "host/access/access.h"
#include "host/catalog/catalog.h"
#include "host/disk/change.h"
#include "host/disk/document.h"
#include "host/disk/entry.h"
#include "host/scheduler/scheduler.h"

void host_graphs_suspend_pending(host_server *host)
{
    for (host_graph *graph = host->graphs; graph; graph = graph->next) {
        if (host_graph_is_leaving(graph) || host_graph_is_changing(graph))
            continue;
        const host_graph_state marked = host_graph_read_mark(host, graph);
        if (marked != HOST_GRAPH_CLOSED) {
            host_graph_set_state(host, graph, marked);
            host_runners_retire(host, graph);
        } else if (host_graph_is_deferred(graph)) { /* only a review opens it */
            host_graph_set_state(host, graph, HOST_GRAPH_PENDING);
        }
    }
}

void host_graph_review_pending(host_server *host, host_graph *graph)
{
    host_entry_name id;
    pf_buffer text = {0};
    if (!host_graph_is_pending(graph) || host_graph_is_leaving(graph))
        return;
    /* First, since the entry is final once the mark is gone. */
    const host_graph_state marked = host_graph_read_mark(host, graph);
    const bool removed =
        graph->created && host_entry_read(host->catalog, host_entry_file(host_catalog_id(graph), "", id),
                                          HOST_ENTRY_MAX, &text, NULL) == SLUICE_NOT_FOUND;
    pf_buffer_free(&text);
    host_graph_set_state(host, graph, removed ? HOST_GRAPH_CLOSED : marked);
    if (host_graph_is_deferred(graph))
        return;
    /* Even a failed attempt may have fetched revocations. */
    host_runners_retire(host, graph); /* of the reads that the standby had admitted */
    if (removed) {
        host_graph_leave(host, graph);
        host->next_purge = 1; /* its files may be kept */
    } else if (graph->created) {
        (void)host_catalog_adopt(host, id, &graph, &(sluice_error){0}); /* a failure is the graph's problem */
    } else {
        host_graph_open(host, graph);
    }
    host_access_revoke(host);
    host_status_forget(host);
}

void host_graphs_review_pending(host_server *host)
{
    for (host_graph *graph = host->graphs; graph; graph = graph->next)
        host_graph_review_pending(host, graph);
}
