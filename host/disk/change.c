/*
 * What jobs do to the host's directory (host/catalog/catalog.c). The crash rules are those of entry.h.
 */
#include "host/disk/change.h"
#include "host/disk/ancestry.h"
#include "host/disk/entry.h"
#include "platform/failpoint.h"
#include "store/graph/internal.h"
#include "store/state/init.h"
#include <stdlib.h>

const op_def host_create_def = {.name = "create_graph", .traits = OP_WRITES};

const op_def host_remove_def = {.name = "remove_graph", .traits = OP_WRITES};

bool host_is_change(const op_def *op)
{
    return op == &host_create_def || op == &host_remove_def;
}

void host_change_free(host_change *change)
{
    if (!change)
        return;
    st_schema_free(change->schema);
    pf_buffer_free(&change->entry);
    free(change);
}

static sluice_status init_graph(const void *context, sluice_error *err)
{
    const host_graph *graph = context;
    return st_graph_init_compact(graph->config.path, graph->change->schema, graph->id, err);
}

static sluice_status remove_graph(const char *directory, pf_volume *catalog, const char *id, uint64_t keep_until,
                                  sluice_error *err)
{
    host_entry_name removed;
    pf_file *lock = NULL;
    sluice_status status;
    PF_GOTO(status, done, host_relatives_lock(directory, catalog, id, &lock, err));
    PF_GOTO(status, done, host_entry_settle(catalog, id, err));
    if (keep_until == 0)
        status = host_entry_remove(catalog, id, err);
    else
        status = host_entry_move(catalog, id, HOST_LIVE, host_removed_suffix(keep_until, removed), err);
done:
    (void)pf_close(lock, NULL); /* only locked */
    return status;
}

sluice_status host_change_run(const char *directory, const host_graph *graph, sluice_error *err)
{
    pf_volume *catalog = NULL;
    const host_change *change = graph->change;
    const char *id = host_catalog_id(graph);
    PF_TRY(pf_failpoints_init(err));
    PF_TRY(pf_volume_open(directory, PF_WRITE, &catalog, err));
    sluice_status status = change->schema ? host_entry_create(catalog, id, &change->entry, init_graph, graph, err)
                                          : remove_graph(directory, catalog, id, change->keep_until, err);
    pf_volume_close(catalog);
    return status;
}

static const char *name_of(const host_graph *graph, const char *suffix, host_entry_name name)
{
    return host_entry_file(host_catalog_id(graph), suffix, name);
}

void host_reserve_lend(const host_server *host, const host_graph *graph)
{
    host_entry_name own;
    if (graph->created) /* another graph may have it */
        (void)pf_publish(host->catalog, ST_RESERVE_FILE, name_of(graph, "/" ST_RESERVE_FILE, own), NULL);
}

/* gc rebuilds a reserve that it has used, or did not get. */
void host_reserve_return(const host_server *host, const host_graph *graph)
{
    host_entry_name own;
    if (graph->created && pf_publish(host->catalog, name_of(graph, "/" ST_RESERVE_FILE, own), ST_RESERVE_FILE, NULL) ==
                              SLUICE_ALREADY_EXISTS)
        (void)pf_remove(host->catalog, own, NULL);
}
