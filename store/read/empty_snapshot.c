/* See store/read/empty_snapshot.h. */
#include "store/read/empty_snapshot.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/read/reader.h"

sluice_status st_view_make_empty(const st_view *like, st_view **ret_view, sluice_error *err)
{
    PF_TRY(PF_NEW(*ret_view, 1, err));
    **ret_view = (st_view){.incarnation = like->incarnation,
                           .schema_identity = like->schema_identity,
                           .schema = st_schema_share(like->schema)};
    return SLUICE_OK;
}

sluice_status st_snapshot_open_empty(st_graph *graph, st_view *empty, st_snapshot **ret_snapshot, sluice_error *err)
{
    PF_ASSERT(empty->table_count == 0);
    PF_TRY(PF_NEW(*ret_snapshot, 1, err));
    **ret_snapshot = (st_snapshot){.graph = graph, .view = empty, .is_empty = true};
    empty->shares++;
    return SLUICE_OK;
}

bool st_snapshot_is_empty(const st_snapshot *snapshot)
{
    return snapshot->is_empty;
}
