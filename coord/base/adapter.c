#include "coord/base/adapter.h"
#include "platform/check.h"
#include <string.h>

const co_adapter *co_registry_find(const co_registry *registry, const char *kind)
{
    for (uint32_t i = 0; i < registry->count; i++)
        if (strcmp(registry->adapters[i]->kind, kind) == 0)
            return registry->adapters[i];
    return NULL;
}

void co_graph_set_registry(st_graph *graph, const co_registry *registry)
{
    *st_graph_writers(graph) = registry;
}

sluice_status co_graph_open(const char *path, pf_access access, const co_registry *registry, st_graph **ret_graph,
                            sluice_error *err)
{
    PF_TRY(st_graph_open(path, access, ret_graph, err));
    co_graph_set_registry(*ret_graph, registry);
    return SLUICE_OK;
}

sluice_status co_graph_open_on(pf_volume *volume, pf_access access, const co_registry *registry, st_graph **ret_graph,
                               sluice_error *err)
{
    PF_TRY(st_graph_open_on(volume, access, ret_graph, err));
    co_graph_set_registry(*ret_graph, registry);
    return SLUICE_OK;
}

sluice_status co_graph_registry(st_graph *graph, const co_registry **ret_registry, sluice_error *err)
{
    *ret_registry = *st_graph_writers(graph);
    return *ret_registry ? SLUICE_OK
                         : pf_fail(err, SLUICE_INTERNAL, "the graph was opened without an adapter registry");
}

sluice_status co_adapter_check(st_graph *graph, const co_adapter *adapter, sluice_error *err)
{
    const co_registry *registry;
    PF_TRY(co_graph_registry(graph, &registry, err));
    for (uint32_t i = 0; i < registry->count; i++)
        if (registry->adapters[i] == adapter)
            return SLUICE_OK;
    return pf_fail(err, SLUICE_INTERNAL, "the adapter of kind %s is not registered", adapter->kind);
}
