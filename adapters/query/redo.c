/*
 * Deciding how statements go on after a conflict, and putting both bases under one schema (adapters/query/redo.h).
 *
 * In an open graph the first writer of a property adds its column. Staged fragments name their columns by ids that derive
 * from the names, so they stay valid. Any other change of the schema needs a full pass.
 */
#include "adapters/query/redo.h"
#include "adapters/common/commit.h"
#include "coord/stages/validate.h"
#include "platform/check.h"
#include "store/rules/rule_check.h"
#include "store/schema/copy.h"
#include "store/schema/grow.h"

/* ---- the lost plan ---- */

/* Does the growth demand nothing of the rows that others write meanwhile? */
static bool keeps_stored_types(const st_schema *stored, const st_schema *grown)
{
    for (uint32_t t = 0; grown && t < stored->type_count; t++) {
        const st_type_def *before = &stored->types[t], *after = st_schema_find_table(grown, before->table);
        for (uint32_t i = 0; i < before->property_count; i++)
            if (before->properties[i].type != after->properties[i].type)
                return false;
        for (uint32_t i = 0; i < after->unique_count; i++)
            if (!after->uniques[i].lookup && !st_type_find_unique(before, after->uniques[i].id))
                return false;
    }
    return true;
}

static bool has_many_staged_rows(const ad_lost *lost)
{
    return lost->is_staged && lost->updated + lost->deleted > ST_LISTED_ROWS_MAX;
}

static sluice_status note_plan(ad_writer *writer, const co_write *write, st_schema *grown, sluice_error *err)
{
    const st_schema *stored = st_snapshot_view(write->base)->schema;
    const bool keeps_types = keeps_stored_types(stored, grown);
    ad_lost *lost = writer->lost;
    PF_TRY(ad_lost_copy_plan(lost, write, err));
    st_schema_free(lost->grown);
    lost->grown = grown ? st_schema_share(grown) : NULL;
    if (has_many_staged_rows(lost)) /* a row that runs again is not checked against the kept ones */
        lost->is_row_local &= keeps_types && (!grown || grown->type_count == stored->type_count) &&
                              !(lost->updated > 0 && ad_changes_have_tuples(&lost->changes));
    if (!keeps_types) {
        qy_usage_free(lost->usage);
        lost->usage = NULL;
    }
    return SLUICE_OK;
}

sluice_status ad_redo_note(ad_writer *writer, co_write *write, sluice_error *err)
{
    const st_commit *commit = &write->delta.commit;
    qy_usage **usage = &writer->effect.usage;
    const bool is_row_local = writer->lone && writer->lone->outcome.is_row_local && ad_effect_scans(&writer->effect);
    const bool is_large =
        *usage && (*usage)->examined + commit->inserted + commit->updated + commit->deleted > QY_FEW_ROWS;
    PF_ASSERT(!writer->lost);
    if (!is_row_local && !is_large)
        return SLUICE_OK;
    if (write->arms)
        PF_TRY(co_write_validate_early(write, err));
    PF_TRY(PF_NEW(writer->lost, 1, err));
    *writer->lost = (ad_lost){.first_head = st_snapshot_view(write->base)->head, .is_row_local = is_row_local};
    writer->lost->is_large = is_large;
    if (is_large &&
        (write->arms || !writer->spool)) { /* an unstaged effect is planned again, and a spool does not last */
        writer->lost->usage = *usage;
        *usage = NULL;
    }
    return note_plan(writer, write, writer->effect.schema, err);
}

void ad_redo_forget(ad_writer *writer)
{
    ad_lost_free(writer->lost);
    writer->lost = NULL;
}

/* ---- new columns ---- */

static sluice_status add_column(st_schema *schema, uint32_t type, const st_property *property, sluice_error *err)
{
    const int known = st_type_find_property(&schema->types[type], property->name);
    const uint32_t tuples = schema->types[type].unique_count;
    uint32_t index = (uint32_t)known;
    if (!property->nullable)
        return ad_redo_give_up(err);
    if (known < 0)
        PF_TRY(st_schema_add_property(schema, schema->types[type].table, property->name, property->type, &index, err));
    return schema->types[type].properties[index].id == property->id && schema->types[type].unique_count == tuples
               ? SLUICE_OK
               : ad_redo_give_up(err);
}

/* A copy of `target`, with the columns that `after` has beyond those of `before`. The caller frees it, also on failure. */
static sluice_status add_columns(st_schema *target, const st_schema *before, const st_schema *after,
                                 st_schema **ret_schema, pf_sha256 *ret_identity, sluice_error *err)
{
    if (after->type_count != before->type_count)
        return ad_redo_give_up(err);
    PF_TRY(st_schema_borrow(target, ret_schema, err));
    for (uint32_t t = 0; t < before->type_count; t++) {
        if (after->types[t].table != before->types[t].table)
            return ad_redo_give_up(err);
        for (uint32_t i = before->types[t].property_count; i < after->types[t].property_count; i++)
            PF_TRY(add_column(*ret_schema, t, &after->types[t].properties[i], err));
    }
    return st_schema_identity(*ret_schema, ret_identity, err);
}

static sluice_status require_only_new_columns(st_schema *before, st_schema *after, sluice_error *err)
{
    st_schema *rebuilt = NULL;
    pf_sha256 identities[2];
    PF_TRY(st_schema_identity(after, &identities[0], err));
    const sluice_status status = add_columns(before, before, after, &rebuilt, &identities[1], err);
    st_schema_free(rebuilt);
    PF_TRY(status);
    return pf_sha256_equal(&identities[0], &identities[1]) ? SLUICE_OK : ad_redo_give_up(err);
}

static sluice_status choose_schema(ad_redo *redo, sluice_error *err)
{
    const st_view *before = st_snapshot_view(redo->old), *now = st_snapshot_view(redo->write->base);
    st_schema *grown = redo->keeps_edits ? redo->lost->grown : NULL;
    pf_sha256 identity;
    redo->others_grew = !pf_sha256_equal(&before->schema_identity, &now->schema_identity);
    if (redo->others_grew)
        PF_TRY(require_only_new_columns(before->schema, now->schema, err));
    if (!grown || !redo->others_grew) {
        redo->schema = st_schema_share(grown ? grown : now->schema);
        redo->grows = grown != NULL;
        return SLUICE_OK;
    }
    PF_TRY(require_only_new_columns(before->schema, grown, err));
    PF_TRY(add_columns(now->schema, before->schema, grown, &redo->schema, &identity, err));
    redo->grows = !pf_sha256_equal(&identity, &now->schema_identity);
    return SLUICE_OK;
}

/* ---- one method ---- */

static sluice_status open_views(ad_redo *redo, sluice_error *err)
{
    PF_TRY(choose_schema(redo, err));
    PF_TRY(PF_ARENA_NEW(&redo->write->arena, redo->stale, redo->schema->type_count, err));
    if (redo->grows || redo->others_grew)
        PF_TRY(st_snapshot_recast(redo->old, redo->schema, &redo->views[QY_BEFORE], err));
    if (redo->grows)
        PF_TRY(st_snapshot_recast(redo->write->base, redo->schema, &redo->views[QY_NOW], err));
    if (!redo->keeps_edits)
        return SLUICE_OK;
    PF_TRY(st_snapshot_recast(redo->old, redo->schema, &redo->views[QY_PLANNED], err));
    redo->views[QY_PLANNED]->view->table_count = 0;
    for (size_t i = 0; i < redo->lost->edits.count; i++)
        PF_TRY(st_snapshot_apply(redo->views[QY_PLANNED], &redo->lost->edits.items[i], &(st_written){0}, err));
    return SLUICE_OK;
}

static sluice_status use_method(ad_writer *writer, co_write *write, st_snapshot *old, bool runs_again, bool *ret_done,
                                sluice_error *err)
{
    ad_lost *lost = writer->lost;
    ad_redo redo = {writer,
                    write,
                    lost,
                    old,
                    .keeps_edits = runs_again ? has_many_staged_rows(lost) : lost->is_staged,
                    .views = {[QY_BEFORE] = old, [QY_NOW] = write->base}};
    sluice_status status = open_views(&redo, err);
    if (status == SLUICE_OK)
        status = runs_again ? ad_redo_local(&redo, ret_done, err) : ad_redo_complete(&redo, ret_done, err);
    if (status == SLUICE_OK && *ret_done && write->arms)
        status = co_write_validate_early(write, err);
    mut_spool_close(redo.spool);
    for (qy_version version = QY_BEFORE; version < QY_VERSIONS; version++)
        if (redo.views[version] != old && redo.views[version] != write->base)
            st_snapshot_close(redo.views[version]);
    for (uint32_t i = 0; redo.stale && i < redo.schema->type_count; i++)
        st_row_set_free(redo.stale[i]);
    if (status == SLUICE_OK && *ret_done && runs_again) { /* the stale rows may have used other properties */
        qy_usage_free(lost->usage);
        lost->usage = NULL;
    }
    if (status == SLUICE_OK && *ret_done)
        status = note_plan(writer, write, redo.effect.schema, err);
    qy_effect_free(&redo.effect);
    st_schema_free(redo.schema);
    return status;
}

static sluice_status plan_from_lost(ad_writer *writer, co_write *write, bool *ret_done, sluice_error *err)
{
    ad_lost *lost = writer->lost;
    st_snapshot *old = NULL;
    PF_TRY(PF_ARRAY_RESERVE(&lost->pins, 1, err));
    PF_TRY(st_snapshot_open_commit(write->graph, &lost->base, &old, err));
    lost->pins.items[lost->pins.count++] = old;
    if (lost->base.incarnation != write->reads.incarnation ||
        !pf_sha256_equal(&st_snapshot_view(old)->digest, &lost->base_digest))
        return SLUICE_OK;
    PF_TRY(ad_redo_refuse_purge(write->base, lost->base.generation, err));
    if (lost->is_row_local)
        PF_TRY(use_method(writer, write, old, true, ret_done, err));
    return !*ret_done && lost->usage ? use_method(writer, write, old, false, ret_done, err) : SLUICE_OK;
}

sluice_status ad_redo_plan(ad_writer *writer, co_write *write, bool *ret_done, sluice_error *err)
{
    const bool row_records = write->row_records;
    if (writer->lone)
        writer->replay.base = (pf_id){0};
    const pf_id replay_base = writer->replay.base;
    *ret_done = false;
    if (!writer->lost->is_row_local && !writer->lost->usage) {
        ad_redo_forget(writer);
        return SLUICE_OK;
    }
    const sluice_status status = plan_from_lost(writer, write, ret_done, err);
    if (status == SLUICE_OK ? *ret_done : status == SLUICE_CANCELLED || status == SLUICE_TIMEOUT)
        return status;
    pf_error_clear(err); /* the full pass reports a real failure */
    *ret_done = false;
    writer->replay.base = replay_base;
    PF_TRY(co_write_begin_plan_again(write, err));
    write->row_records = row_records;
    if (writer->lost->is_large)
        PF_TRY(ad_lost_narrow(writer->lost, write, err));
    ad_redo_forget(writer);
    return SLUICE_OK;
}
