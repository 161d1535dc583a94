/* The sides of a merge under its schema (merge_job.h). */
#include "adapters/common/recast.h"
#include "adapters/merge/base/merge_job.h"
#include "store/schema/grow.h"

sluice_status mrg_side_reader(const mrg_job *job, uint32_t side, uint32_t type, st_table_reader **ret_reader,
                              sluice_error *err)
{
    return st_table_reader_get(mrg_shown_side(job, side), mrg_schema(job)->types[type].table, ret_reader, err);
}

sluice_status mrg_begin_growth(mrg_job *job, sluice_error *err)
{
    return job->grown ? SLUICE_OK : st_schema_copy(mrg_schema(job), &job->grown, err);
}

void mrg_drop_schema(mrg_job *job)
{
    st_evolution_free(&job->changes);
    st_snapshot_close(job->cast);
    job->cast = NULL;
    st_snapshot_close(job->source.cast);
    job->source.cast = NULL;
    for (uint32_t i = 0; i < job->ancestor_count; i++) {
        st_snapshot_close(job->bases[i].cast);
        job->bases[i].cast = NULL;
    }
    st_schema_free(job->schema);
    st_schema_free(job->grown);
    job->schema = job->grown = NULL;
}

const st_table_entry *mrg_find_remains(const mrg_job *job, uint32_t side, const st_type_def *type)
{
    const st_view *view = st_snapshot_view(mrg_stored_side(job, side));
    const st_table_entry *entry = st_type_is_revivable(type) ? st_view_table(view, type->table) : NULL;
    return entry && !st_schema_find_table(view->schema, type->table) ? entry : NULL;
}

bool mrg_has_remains(const mrg_job *job, uint32_t side, const st_type_def *type)
{
    return job->revives && mrg_find_remains(job, side, type);
}

sluice_status mrg_show_rewritten(mrg_job *job, st_snapshot *cast, sluice_error *err)
{
    co_write *write = job->write;
    for (uint32_t i = 0; i < job->rewrite_count; i++)
        PF_TRY(ad_recast_edit(cast, &write->delta.edits[i].edit, write->base, &write->arena, err));
    return SLUICE_OK;
}
