/* See growth.h. */
#include "adapters/common/growth.h"
#include "coord/stages/validate.h"
#include "store/graph/schemas.h"
#include "store/schema/large.h"

sluice_status ad_stage_growth(co_write *write, st_schema *grown, sluice_error *err)
{
    const st_schema *stored = st_snapshot_view(write->base)->schema;
    const bool is_large =
        write->row_records && st_schema_is_large(grown); /* then few rows stay in the record, as in any commit */
    co_write_set_schema(write, grown);
    write->arms |= !is_large;
    write->row_records &= is_large;
    for (uint32_t i = 0; i < grown->type_count && !is_large; i++)
        if (!st_schema_find_table(stored, grown->types[i].table))
            PF_TRY(st_table_make_folders(st_graph_volume(write->graph), grown->types[i].table, err));
    if (write->request->dry_run)
        return st_schema_identity(grown, &write->delta.new_schema, err);
    return st_graph_store_grown_schema(write->graph, grown, &write->delta.new_schema, err);
}

sluice_status ad_plan_grown(co_write *write, st_schema *grown, ad_plan_fn *plan, void *context, sluice_error *err)
{
    st_snapshot *base = write->base, *recast = NULL;
    PF_TRY(ad_stage_growth(write, grown, err));
    PF_TRY(st_snapshot_recast(base, grown, &recast, err));
    write->base = recast;
    const sluice_status status = plan(context, write, err);
    write->base = base;
    st_snapshot_close(recast);
    return status;
}
