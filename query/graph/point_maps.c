/* See point_maps.h. */
#include "query/graph/point_maps.h"
#include "query/graph/graph_impl.h"
#include "store/labels/extra_scan.h"

sluice_status qy_graph_refuse_point_maps(const qy_graph *graph, sluice_error *err)
{
    return graph->snapshot ? st_check_no_point_tags(graph->snapshot, err) : SLUICE_OK;
}
