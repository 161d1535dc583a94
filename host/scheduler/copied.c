/*
 * The scheduler's side of the continuous copy: counts of changes, and the host's role.
 */
#include "host/scheduler/scheduler.h"

void host_copy_changed(host_graph *graph)
{
    if (graph->copy.changes++ == graph->copy.copied)
        graph->copy.behind_since_ns = pf_monotonic_ns();
}

void host_copy_ended(host_server *host, host_graph *graph, uint64_t changes, int64_t began_ns,
                     const sluice_error *error)
{
    host_copy *copy = &graph->copy;
    host->changes++;
    copy->failed = error != NULL;
    if (error)
        return;
    copy->copied = changes;
    copy->behind_since_ns = changes == copy->changes ? 0 : began_ns;
}

void host_set_role(host_server *host, host_server_role role)
{
    host->role = role;
    host->changes++;
}
