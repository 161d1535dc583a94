/*
 * Revival. A revert drops the types and columns that statements have added to an open graph. To a user it only removes
 * rows and values, so the other side may go on using them. If the schemas conflict, they are therefore merged once more,
 * keeping all such types and columns (st_schema_sides.revives), except those that `schema apply` dropped. The schemas show
 * which those are (st_schema_mark_undone), because gc may have removed the commits.
 *
 * Invariant: the remains of dropped data, which stay in a side's files, never reappear.
 *
 * | Remains of | In the target                                 | In another side                       |
 * |------------|-----------------------------------------------|---------------------------------------|
 * | a type     | shown empty; the commit replaces its list     | shown empty                           |
 * | a column   | the column gets a new id, and so is a rival   | merge_align.c rewrites those rows     |
 */
#include "adapters/common/recast.h"
#include "adapters/common/schema_check.h"
#include "adapters/merge/merge_history.h"
#include "store/read/reader.h"
#include "store/schema/grow.h"
#include "store/schema/merge.h"

/* Adds the ids that the side has dropped deliberately since a base. */
static sluice_status note_dropped(mrg_job *job, const st_snapshot *side, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(side)->schema;
    for (uint32_t i = 0; i < schema->retired_count; i++)
        for (uint32_t k = 0; k < job->base_count && !st_schema_is_undone(schema, schema->retired[i]); k++)
            if (!st_schema_is_retired(st_snapshot_view(job->bases[k].snapshot)->schema, schema->retired[i]))
                PF_TRY(pf_number_map_add(&job->dropped, schema->retired[i], 0, err));
    return SLUICE_OK;
}

sluice_status mrg_revive(mrg_job *job, sluice_error *err)
{
    PF_ASSERT(!job->revives);
    if (job->result->conflicts_found == 0 || !st_snapshot_view(job->write->base)->schema->open ||
        !st_snapshot_view(job->source.snapshot)->schema->open)
        return SLUICE_OK;
    PF_TRY(mrg_drops_by_revert(job, &job->revives, err));
    if (!job->revives)
        return SLUICE_OK;
    PF_TRY(note_dropped(job, job->write->base, err));
    PF_TRY(note_dropped(job, job->source.snapshot, err));
    mrg_drop_schema(job);
    mrg_conflicts_drop(job->result);
    return mrg_merge_schema(job, err);
}

static const st_table_entry *find_remains(const mrg_job *job, uint32_t side, const st_type_def *type)
{
    const st_view *view = st_snapshot_view(mrg_stored_side(job, side));
    const st_table_entry *entry = st_type_is_revivable(type) ? st_view_table(view, type->table) : NULL;
    return entry && !st_schema_find_table(view->schema, type->table) ? entry : NULL;
}

bool mrg_has_remains(const mrg_job *job, uint32_t side, const st_type_def *type)
{
    return job->revives && find_remains(job, side, type);
}

static sluice_status count_deleted(void *count, const st_row_change *change, sluice_error *err)
{
    (void)err;
    *(uint64_t *)count += change->kind == ST_DELETED;
    return SLUICE_OK;
}

/* A side on which an earlier merge revived the type has no row of a base's remains. It must not seem to have deleted them,
 * because the other side may have restored them. If both have restored them, they serve as the base. */
static sluice_status was_revived(mrg_job *job, uint32_t base, const st_type_def *type, bool *ret_was, sluice_error *err)
{
    const st_table_entry *remains = find_remains(job, base, type);
    const st_diff_options options = {.watch = job->options->watch, .by_id = true};
    *ret_was = false;
    if (!remains || remains->rows == 0)
        return SLUICE_OK;
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        const st_view *view = st_snapshot_view(mrg_stored_side(job, side));
        if (!st_schema_find_table(view->schema, type->table) || co_schema_outdates(view, mrg_schema(job), type))
            return SLUICE_OK; /* merge_restored.c and merge_rewritten.c judge those */
    }
    st_snapshot *cast = NULL; /* the job's own would keep its reader of the remains */
    sluice_status status = st_snapshot_recast(mrg_stored_side(job, base), mrg_schema(job), &cast, err);
    for (uint32_t side = 0; side < MRG_ANCESTORS && !*ret_was && status == SLUICE_OK; side++) {
        uint64_t deleted = 0;
        st_snapshot *own = NULL;
        status = st_snapshot_recast(mrg_stored_side(job, side), mrg_schema(job), &own, err);
        if (status == SLUICE_OK)
            status = st_diff_table_with(cast, own, type->table, &options, count_deleted, &deleted, err);
        st_snapshot_close(own);
        *ret_was = deleted == remains->rows;
    }
    st_snapshot_close(cast);
    return status;
}

sluice_status mrg_hide_remains(mrg_job *job, sluice_error *err)
{
    const st_schema *schema = mrg_schema(job);
    for (uint32_t side = 0; mrg_stored_side(job, side); side++)
        for (uint32_t i = 0; i < schema->type_count; i++) {
            bool hides = mrg_has_remains(job, side, &schema->types[i]);
            if (!hides && schema->open && side >= MRG_ANCESTORS && job->bases[side - MRG_ANCESTORS].cast)
                PF_TRY(was_revived(job, side, &schema->types[i], &hides, err));
            if (!hides)
                continue;
            PF_TRY(ad_recast_table(mrg_shown_side(job, side), schema->types[i].table, NULL, &job->write->arena, err));
            job->aligned = mrg_shown_side(job, side)->rewritten = true;
        }
    return SLUICE_OK;
}
