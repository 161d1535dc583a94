/*
 * Purging a branch: afterwards its head needs no file that holds a deleted row, a replaced value, or a dropped property
 * or type. gc removes those files once the older history has expired.
 */
#ifndef ADAPTERS_MAINTAIN_PURGE_H
#define ADAPTERS_MAINTAIN_PURGE_H

#include "adapters/maintain/maintain.h"

/* Runs optimize with options->purge, in a pool if `pooled`, between the steps that this process takes with `executor`.
 * The receipt is the last commit's, which has the operation id; there is none if the head is already purged.
 * *ret_clean: the first generation from which the branch's states need none of those files. After a failure or a kill,
 * no row has changed, and the call can be repeated. */
sluice_status co_purge(st_graph *graph, const co_maintain_options *options, bool pooled, const wk_executor *executor,
                       co_maintain_result *ret_result, st_reach *ret_clean, sluice_error *err);

#endif
