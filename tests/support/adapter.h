/*
 * Writes by adapters that tests define.
 */
#ifndef TESTS_SUPPORT_ADAPTER_H
#define TESTS_SUPPORT_ADAPTER_H

#include "adapters/registry.h"
#include "coord/write.h"

/* `base` with other steps. */
co_adapter test_adapter(const co_adapter *base, co_step_fn *payload, co_step_fn *plan);
/* co_write_run, with the adapter registered after the product's for the duration of the call. */
sluice_status test_write_run(st_graph *graph, const co_request *request, co_attempt *attempt, wk_executor *executor,
                             const co_adapter *adapter, void *context, co_receipt *ret_receipt, sluice_error *err);

#endif
