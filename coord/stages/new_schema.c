/* See new_schema.h. */
#include "coord/stages/new_schema.h"
#include "platform/check.h"
#include "store/graph/schemas.h"
#include "store/labels/extra_scan.h"
#include "store/schema/points.h"

/* Only `schema apply` and `schema open` may turn stored maps into points, here or at an origin. */
static bool gains_points_implicitly(const co_run *run, const st_schema *before, const st_schema *after)
{
    return st_schema_has_points(after) && !st_schema_has_points(before) && !run->adapter->receives &&
           strcmp(run->adapter->kind, "schema") != 0;
}

sluice_status co_stage_new_schema(co_run *run, sluice_error *err)
{
    st_schema *after = NULL;
    PF_ASSERT(!run->armed && !run->gates && !run->request.dry_run);
    if (!st_delta_changes_schema(&run->write.delta))
        return SLUICE_OK;
    co_run_resign(run); /* a change of schema is a generation of its own */
    PF_TRY(st_graph_fetch_new_schema(run->write.graph, &run->write.delta.new_schema, &after, err));
    const bool needs_check = gains_points_implicitly(run, st_snapshot_view(run->write.base)->schema, after);
    st_schema_free(after);
    return needs_check ? st_check_no_point_tags(run->write.base, err) : SLUICE_OK;
}
