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
        if (graph->leaving || !host_graph_apply_mark(host, graph))
            continue;
        graph->ready = false;
        graph->pending = graph->lost = true; /* its takeover may replace the directory */
        host_runners_retire(host, graph);
    }
}

void host_graph_review_pending(host_server *host, host_graph *graph)
{
    host_entry_name id;
    pf_buffer text = {0};
    if (!graph->pending || graph->leaving || graph->change)
        return;
    const bool pending = host_graph_apply_mark(host, graph); /* first, since the entry is final once the mark is gone */
    const bool removed =
        graph->created && host_entry_read(host->catalog, host_entry_file(host_catalog_id(graph), "", id),
                                          HOST_ENTRY_MAX, &text, NULL) == SLUICE_NOT_FOUND;
    pf_buffer_free(&text);
    if (graph->deferred && !removed)
        return;
    graph->pending = pending && !removed; /* even a failed attempt may have fetched revocations */
    host_runners_retire(host, graph);     /* of the reads that the standby had admitted */
    if (removed) {
        host_graph_set_leaving(host, graph, true);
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
