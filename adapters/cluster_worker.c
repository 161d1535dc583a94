/* See cluster_worker.h. */
#include "adapters/cluster_worker.h"
#include "adapters/load/parts/load_parts.h"
#include "adapters/maintain/index_files.h"
#include "adapters/maintain/maintain.h"

sluice_status ad_cluster_serve(const co_cluster_worker *worker, const char *batch, pf_buffer *result, sluice_error *err)
{
    static co_serve_fn *const kinds[CO_CLUSTER_KINDS] = {
        [CO_CLUSTER_LOAD] = co_parts_serve,
        [CO_CLUSTER_MAINTAIN] = co_maintain_serve,
        [CO_CLUSTER_INDEX_FILES] = co_index_serve,
    };
    return co_cluster_serve(worker, kinds, batch, result, err);
}
