/*
 * Revival. A revert drops the types and columns that statements have added to an open graph. To a user it only removes
 * rows and values, so the other side may go on using them. If the schemas conflict, or the outcome of a row depends on such
 * a column, they are therefore merged once more, keeping all such types and columns (st_schema_sides.revives), except those
 * that `schema apply` dropped. The schemas show which those are (st_schema_mark_undone), because gc may have removed the
 * commits.
 *
 * A closed graph marks as undone only the ids of joined columns. It revives only columns, and one that a base has only if the
 * side that dropped it has no `schema apply` since.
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
#include "adapters/merge/base/merge_element.h"
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/schema/merge_schema.h"
#include "store/read/reader.h"
#include "store/schema/grow.h"
#include "store/schema/merge.h"

/* ---- does a row need a dropped column? ---- */

/* One side, the keeper, still has a column that the other side has dropped by a revert. */
typedef struct column_use {
    const mrg_job *job;
    st_table_reader *keeper, *base;
    uint32_t keeper_property, base_property;
    bool keeper_is_source;
    st_row_set *updated; /* places in the base: the rows that have a value there and that the keeper has updated */
    bool is_needed;
} column_use;

static sluice_status has_value(st_table_reader *reader, st_row_place place, uint32_t property, bool *ret_has,
                               sluice_error *err)
{
    st_row_key cell;
    const uint32_t ends = reader->type->edge ? 2 : 0;
    PF_TRY(mrg_read_cell(reader, ST_PLACE(place.fragment, place.position), ends + property, &cell, err));
    *ret_has = !st_column_is_null(cell.columns[0], cell.row);
    return SLUICE_OK;
}

/* A value that the keeper has written is needed under every rule, because it conflicts with nothing. */
static sluice_status note_keeper_change(void *context, const st_row_change *change, sluice_error *err)
{
    column_use *use = context;
    bool written = change->kind == ST_INSERTED, had_value = false;
    if (use->is_needed || change->kind == ST_DELETED)
        return SLUICE_OK;
    for (uint32_t i = 0; i < change->property_count; i++)
        written |= change->properties[i] == use->keeper_property;
    if (written)
        PF_TRY(has_value(use->keeper, change->to, use->keeper_property, &use->is_needed, err));
    if (change->kind == ST_UPDATED)
        PF_TRY(has_value(use->base, change->from, use->base_property, &had_value, err));
    return had_value ? st_row_set_add(use->updated, ST_PLACE(change->from.fragment, change->from.position), err)
                     : SLUICE_OK;
}

/* Without the column, a rule that takes the keeper's entire row would lose its value, and the removal of that value would
 * not conflict with a deletion. */
static sluice_status note_reverter_change(void *context, const st_row_change *change, sluice_error *err)
{
    column_use *use = context;
    const co_merge_options *options = use->job->options;
    const bool keeper_wins = options->rule == (use->keeper_is_source ? CO_MERGE_THEIRS : CO_MERGE_OURS);
    (void)err;
    if (change->kind == ST_INSERTED ||
        !st_row_set_contains(use->updated, ST_PLACE(change->from.fragment, change->from.position)))
        return SLUICE_OK;
    if (change->kind == ST_DELETED)
        use->is_needed |= keeper_wins || options->rule == CO_MERGE_FAIL;
    else
        use->is_needed |= keeper_wins && !options->by_property;
    return SLUICE_OK;
}

static st_snapshot *other_side(const mrg_job *job, uint32_t side)
{
    return mrg_stored_side(job, side == MRG_SOURCE ? MRG_TARGET : MRG_SOURCE);
}

static sluice_status needs_column(const mrg_job *job, uint32_t keeper, st_snapshot *base, const st_type_def *type,
                                  uint32_t property, bool *ret_needs, sluice_error *err)
{
    const st_type_def *base_type = st_schema_find_table(st_snapshot_view(base)->schema, type->table);
    const int base_property = base_type ? st_type_find_property_id(base_type, type->properties[property].id) : -1;
    const st_diff_options options = {.watch = job->options->watch, .by_id = true};
    *ret_needs = false;
    if (base_property < 0)
        return SLUICE_OK;
    column_use use = {.job = job,
                      .keeper_property = property,
                      .base_property = (uint32_t)base_property,
                      .keeper_is_source = keeper == MRG_SOURCE};
    PF_TRY(st_table_reader_get(mrg_stored_side(job, keeper), type->table, &use.keeper, err));
    PF_TRY(st_table_reader_get(base, type->table, &use.base, err));
    PF_TRY(st_row_set_new(&use.updated, err));
    sluice_status status =
        st_diff_table_with(base, mrg_stored_side(job, keeper), type->table, &options, note_keeper_change, &use, err);
    if (status == SLUICE_OK && !use.is_needed && st_row_set_count(use.updated) > 0)
        status =
            st_diff_table_with(base, other_side(job, keeper), type->table, &options, note_reverter_change, &use, err);
    st_row_set_free(use.updated);
    *ret_needs = use.is_needed;
    return status;
}

/* Does the merged schema lack the keeper's column because of a revert, and have no rival that takes its values? */
static bool is_reverted(const mrg_job *job, uint32_t keeper, const st_type_def *type, uint32_t index)
{
    const st_schema *own = st_snapshot_view(mrg_stored_side(job, keeper))->schema;
    const st_property *property = &type->properties[index];
    const st_schema *other = st_snapshot_view(other_side(job, keeper))->schema;
    const bool may_be_undone =
        other->open ? st_schema_is_undone(other, property->id) : st_schema_is_retired(other, property->id);
    if (!st_property_is_revivable(property) || !may_be_undone)
        return false;
    const st_type_def *merged = st_schema_find_table(mrg_schema(job), type->table);
    return merged && st_type_find_property_id(merged, property->id) < 0 &&
           st_property_rival(own, type, index, mrg_schema(job)) < 0;
}

/* Sets *needs if the outcome of a row of this side depends on a column that the other side's revert has dropped. */
static sluice_status seek_needed_column(const mrg_job *job, uint32_t keeper, bool *needs, sluice_error *err)
{
    const st_schema *own = st_snapshot_view(mrg_stored_side(job, keeper))->schema;
    for (const st_type_def *type = own->types; type < own->types + own->type_count && !*needs; type++)
        for (uint32_t i = 0; i < type->property_count; i++) {
            if (!is_reverted(job, keeper, type, i))
                continue;
            for (uint32_t k = 0; k < job->base_count && !*needs; k++)
                PF_TRY(needs_column(job, keeper, job->bases[k].snapshot, type, i, needs, err));
        }
    return SLUICE_OK;
}

static sluice_status may_need_revival(const mrg_job *job, bool *ret_may, sluice_error *err)
{
    *ret_may = job->result->conflicts_found > 0;
    PF_TRY(seek_needed_column(job, MRG_TARGET, ret_may, err));
    return seek_needed_column(job, MRG_SOURCE, ret_may, err);
}

/* ---- reviving ---- */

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

static bool has_column(const st_snapshot *side, uint64_t id)
{
    const st_schema *schema = st_snapshot_view(side)->schema;
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (st_type_find_property_id(&schema->types[i], id) >= 0)
            return true;
    return false;
}

/* note_dropped for a closed graph. Sets *spares if an id stays out, so that the other side's column may be revived. */
static sluice_status note_dropped_closed(mrg_job *job, uint32_t side, bool is_needed, bool *spares, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(mrg_stored_side(job, side))->schema;
    bool may_have_applied = true;
    if (schema->retired_count > 0 && is_needed)
        PF_TRY(mrg_may_have_applied(job, side == MRG_SOURCE, &may_have_applied, err));
    for (uint32_t i = 0; i < schema->retired_count; i++) {
        bool is_spared = has_column(other_side(job, side), schema->retired[i]);
        for (uint32_t k = 0; k < job->base_count && is_spared && may_have_applied; k++)
            is_spared = !has_column(job->bases[k].snapshot, schema->retired[i]);
        *spares |= is_spared;
        if (!is_spared)
            PF_TRY(pf_number_map_add(&job->dropped, schema->retired[i], 0, err));
    }
    return SLUICE_OK;
}

static bool has_joined_column(const mrg_job *job)
{
    const st_schema *merged = mrg_schema(job);
    for (const st_type_def *type = merged->types; type < merged->types + merged->type_count; type++)
        if (mrg_has_rival(job, type))
            return true;
    return false;
}

static sluice_status merge_again(mrg_job *job, sluice_error *err)
{
    mrg_drop_schema(job);
    mrg_conflicts_drop(job->result);
    return mrg_merge_schema(job, err);
}

/* A joined column (merge_types.h) counts as revived: a base may have remains of it, and no table can be taken as it is. */
static sluice_status revive_closed(mrg_job *job, bool is_needed, sluice_error *err)
{
    bool spares = false;
    job->revives = has_joined_column(job);
    if (!job->revives && !is_needed)
        return SLUICE_OK;
    PF_TRY(note_dropped_closed(job, MRG_TARGET, is_needed, &spares, err));
    PF_TRY(note_dropped_closed(job, MRG_SOURCE, is_needed, &spares, err));
    if (!job->revives && spares)
        PF_TRY(mrg_drops_by_revert(job, &job->revives, err));
    return job->revives ? merge_again(job, err) : SLUICE_OK;
}

sluice_status mrg_revive(mrg_job *job, sluice_error *err)
{
    PF_ASSERT(!job->revives);
    const bool is_open = st_snapshot_view(job->write->base)->schema->open;
    if (is_open != st_snapshot_view(job->source.snapshot)->schema->open)
        return SLUICE_OK;
    bool is_needed = false;
    PF_TRY(may_need_revival(job, &is_needed, err));
    if (!is_open)
        return revive_closed(job, is_needed, err);
    if (!is_needed)
        return SLUICE_OK;
    PF_TRY(mrg_drops_by_revert(job, &job->revives, err));
    if (!job->revives)
        return SLUICE_OK;
    PF_TRY(note_dropped(job, job->write->base, err));
    PF_TRY(note_dropped(job, job->source.snapshot, err));
    return merge_again(job, err);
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
    const st_table_entry *remains = mrg_find_remains(job, base, type);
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
