/*
 * Recording the features that a change of schema uses (features.h), whichever adapter has planned it.
 *
 * A mark is part of the new schema, so it is armed and published with the commit. The list is durable before the write
 * arms, and stays if the write fails. A feature with a mark is listed only in a graph that has the list already,
 * because the list locks out release 0.3.0.
 */
#include "coord/stages/features.h"
#include "coord/commit/require.h"
#include "platform/check.h"
#include "store/graph/transaction.h"

static sluice_status record(co_run *run, const st_schema *before, st_schema *after, sluice_error *err)
{
    const st_feature_set had = st_features_marked(after);
    st_feature_set used = st_features_used(before, after) | st_features_marked(before);
    PF_TRY(st_features_mark(after, used, err));
    const st_feature_set marked = st_features_marked(after);
    if (marked != had)
        PF_TRY(st_graph_store_schema(run->write.graph, after, &run->write.delta.new_schema, err));
    if (st_log_version(run->log) < ST_FORMAT_FEATURES)
        used &= ~marked;
    return co_features_require(run->write.graph, used, err);
}

sluice_status co_stage_features(co_run *run, sluice_error *err)
{
    st_schema *after = NULL;
    PF_ASSERT(!run->armed && !run->gates && !run->request.dry_run);
    if (!st_delta_changes_schema(&run->write.delta))
        return SLUICE_OK;
    PF_TRY(st_schema_fetch(run->volume, &run->write.delta.new_schema, &after, err));
    const sluice_status status = record(run, st_snapshot_view(run->write.base)->schema, after, err);
    st_schema_free(after);
    return status;
}
