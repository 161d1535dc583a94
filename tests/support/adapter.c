#include "tests/support/adapter.h"
#include "platform/check.h"
#include <string.h>

co_adapter test_adapter(const co_adapter *base, co_step_fn *payload, co_step_fn *plan)
{
    co_adapter adapter = *base;
    adapter.payload = payload;
    adapter.plan = plan;
    return adapter;
}

sluice_status test_write_run(st_graph *graph, const co_request *request, co_attempt *attempt, wk_executor *executor,
                             const co_adapter *adapter, void *context, co_receipt *ret_receipt, sluice_error *err)
{
    const co_adapter *list[16];
    const co_registry extended = {list, ad_registry.count + 1};
    PF_ASSERT(extended.count <= sizeof list / sizeof list[0]);
    memcpy(list, ad_registry.adapters, ad_registry.count * sizeof list[0]);
    list[ad_registry.count] = adapter;
    co_graph_set_registry(graph, &extended);
    sluice_status status = co_write_run(graph, request, attempt, executor, adapter, context, ret_receipt, err);
    co_graph_set_registry(graph, &ad_registry);
    return status;
}
