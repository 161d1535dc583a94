/* Choosing a target (coord/targets/targets.h). */
#include "coord/targets/targets.h"
#include "store/graph/transaction.h"

co_target co_target_for(st_graph *graph, const co_request *request)
{
    const co_target *target = request->creates ? &co_new_branch : &co_existing_branch;
    return st_graph_in_bucket(graph) ? co_in_object_store(target) : *target;
}
