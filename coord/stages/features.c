/*
 * Recording the features that a change of schema or an edit uses (features.h), whichever adapter has planned it.
 *
 * A mark is part of the new schema, so it is armed and published with the commit. The list is durable before the write
 * arms, and stays if the write fails. A feature with a mark is listed only in a graph that has the list already,
 * because the list locks out release 0.3.0.
 */
#include "coord/stages/features.h"
#include "coord/commit/require.h"
#include "platform/check.h"
#include "store/graph/schemas.h"
#include "store/graph/transaction.h"
#include "store/labels/extra_scan.h"
#include "store/schema/points.h"

static sluice_status store_marked(co_run *run, const st_schema *after, st_feature_set features, sluice_error *err)
{
    st_schema *marked = NULL;
    PF_TRY(st_schema_copy(after, &marked, err));
    sluice_status status = st_features_mark(marked, features, err);
    if (status == SLUICE_OK)
        status = st_graph_store_schema(run->write.graph, marked, &run->write.delta.new_schema, err);
    st_schema_free(marked);
    return status;
}

/* Only `schema apply` and `schema open` may turn stored maps into points. */
static bool gains_points_implicitly(const co_run *run, const st_schema *before, const st_schema *after)
{
    return st_schema_has_points(after) && !st_schema_has_points(before) && strcmp(run->adapter->kind, "schema") != 0;
}

static sluice_status record(co_run *run, const st_schema *before, const st_schema *after, sluice_error *err)
{
    st_feature_set used = st_features_used(before, after) | st_features_marked(before), marked = 0;
    if (gains_points_implicitly(run, before, after))
        PF_TRY(st_check_no_point_tags(run->write.base, err));
    for (unsigned id = 0; id < ST_FEATURE_COUNT; id++)
        marked |= st_features[id].mark ? used & ST_FEATURE_BIT(id) : 0;
    if (marked & ~st_features_marked(after))
        PF_TRY(store_marked(run, after, used, err));
    if (st_log_version(run->log) < ST_FORMAT_FEATURES)
        used &= ~marked;
    return co_features_require(run->write.graph, used, err);
}

static bool adds_thin_fragment(const st_delta *delta)
{
    for (uint32_t i = 0; i < delta->edit_count; i++)
        if (st_edit_borrows(&delta->edits[i].edit))
            return true;
    return false;
}

sluice_status co_stage_features(co_run *run, sluice_error *err)
{
    st_schema *after = NULL;
    PF_ASSERT(!run->armed && !run->gates && !run->request.dry_run);
    if (adds_thin_fragment(&run->write.delta)) {
        co_run_resign(run); /* the queue must not wait while other branches' logs are switched */
        PF_TRY(co_features_require(run->write.graph, ST_FEATURE_BIT(ST_FEATURE_BORROWED_COLUMNS), err));
    }
    if (!st_delta_changes_schema(&run->write.delta))
        return SLUICE_OK;
    co_run_resign(run); /* a change of schema is a generation of its own */
    PF_TRY(st_graph_fetch_new_schema(run->write.graph, &run->write.delta.new_schema, &after, err));
    const sluice_status status = record(run, st_snapshot_view(run->write.base)->schema, after, err);
    st_schema_free(after);
    return status;
}
