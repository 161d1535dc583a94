/*
 * optimize and index on a cluster (sluice/parts.h).
 */
#include "coord/pool/cluster.h"
#include "lib/call.h"

sluice_status sluice_maintain_with(sluice_graph *graph, const char *operation, sluice_parts_map_fn *map, void *context,
                                   const char *request, const sluice_call_options *options, char **ret_result,
                                   sluice_error *err)
{
    const co_scheduler scheduler = {sluice_version(), map, context};
    op_call call = {.op = operation ? op_find(operation) : NULL, .scheduler = map ? &scheduler : NULL};

    sluice_status status = lib_check(graph, err);
    if (status == SLUICE_OK && call.op != &op_optimize_def && call.op != &op_index_def)
        status = pf_fail(err, SLUICE_USAGE, "the operation must be \"optimize\" or \"index\"");
    return status == SLUICE_OK ? lib_call(graph, &call, NULL, request, options, ret_result, NULL, err)
                               : lib_call_refused(status, options, ret_result);
}
