/*
 * The source of an undo (undo_job.h), if the commit has changed the schema.
 *
 * A write *grows* the schema when its rows bring new types, columns or labels, nulls or wider types. Nobody declared those, and
 * later writes rely on them without knowing. So they are undone only where that costs no later commit anything:
 *
 * | The commit's change | Later commits use it, or the caller may not change the schema | Otherwise |
 * |---------------------|---------------------------------------------------------------|-----------|
 * | growth              | all of it stays, and only the rows are undone                 | undone    |
 * | any other           | a conflict, or PERMISSION                                     | undone    |
 *
 * In an open graph, any later commit counts as a use. Otherwise the conflicts would depend on which values had a column.
 * But if the growth has rewritten tables, only a change of their rows does. A type whose table has changed stays in any case
 * (merge_types.h).
 *
 * The source is the parent's rows: under the commit's schema if the growth stays, and else under the schema that a revert
 * would restore.
 */
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/schema/merge_schema.h"
#include "adapters/merge/schema/merge_types.h"
#include "adapters/merge/undo/undo_job.h"
#include "platform/check.h"
#include "store/graph/transaction.h"
#include "store/read/reader.h"
#include "store/schema/grow.h"
#include "worker/ingest/widen.h"
#include <string.h>

/* ---- growth ---- */

/* A retired id is one that a revert or a merge has restored. The parent's files may then hold its values. */
static bool is_fresh(const st_schema *older, uint64_t id)
{
    return id >= ST_DERIVED_ID_FIRST && !st_schema_is_retired(older, id);
}

/* Is the step one of a property that --evolve has rewritten in another type? Its checks then get that type too. */
static bool is_of_rewritten_property(const st_step *step)
{
    if (step->property_before < 0 || step->property_after < 0 ||
        st_type_key_has(step->before, (uint32_t)step->property_before))
        return false;
    const st_property *before = &step->before->properties[step->property_before];
    const st_type type = step->after->properties[step->property_after].type;
    const bool was_provisional = before->type == ST_STRING && st_property_is_inferred(before);
    return !st_type_keeps_values(before->type, type) && (was_provisional || wk_type_may_become(before->type, type));
}

bool mrg_is_growth(const st_schema *older, const st_schema *newer, const st_step *step)
{
    if (step->kind == ST_STEP_ADD_TYPE)
        return is_fresh(older, step->after->table);
    if (step->kind == ST_STEP_ADD_PROPERTY)
        return is_fresh(older, step->after->properties[step->property_after].id);
    if (step->kind == ST_STEP_ADD_UNIQUE || step->kind == ST_STEP_ADD_INDEX) /* a label's rule reaches a new column */
        return newer->open && newer->rule_count == older->rule_count;
    if (step->kind == ST_STEP_LABELS) /* its rows may have further labels */
        return st_type_same_labels(step->before, step->after);
    if (step->kind == ST_STEP_OPEN) /* also the step of a first point */
        return newer->open == older->open;
    if (step->kind == ST_STEP_RETYPE_PROPERTY || step->kind == ST_STEP_TIGHTEN_CHECKS)
        return is_of_rewritten_property(step);
    return step->kind == ST_STEP_WIDEN_PROPERTY || step->kind == ST_STEP_ALLOW_NULL;
}

static bool has_all_labels(const st_labels *labels, const st_labels *wanted)
{
    bool has = true;
    for (uint32_t i = 0; has && i < wanted->count; i++)
        has = st_labels_has(labels, wanted->names[i]);
    return has;
}

/* May rows still have each label that they could have? The steps do not show a label that a revert has replaced by another. */
bool mrg_keeps_row_labels(const st_schema *older, const st_schema *newer)
{
    bool keeps = has_all_labels(&newer->shared_labels, &older->shared_labels);
    for (const st_type_def *type = older->types; keeps && type < older->types + older->type_count; type++) {
        const st_type_def *after = st_schema_find_table(newer, type->table);
        keeps = after && has_all_labels(&after->other_labels, &type->other_labels);
    }
    return keeps;
}

static bool has_only_grown(const mrg_undo *undo)
{
    const st_schema *older = st_snapshot_view(undo->parent)->schema, *newer = st_snapshot_view(undo->commit)->schema;
    /* A load that rewrites a table has the kind of a declared change, but changes rows too. */
    const bool is_declared = strcmp(undo->kind, "schema") == 0 && !undo->has_changed_rows;
    bool has = !is_declared && mrg_keeps_row_labels(older, newer);
    for (uint32_t i = 0; has && i < undo->changes.count; i++)
        has = mrg_is_growth(older, newer, &undo->changes.steps[i]);
    return has;
}

typedef struct null_search {
    st_table_reader *target;
    uint32_t property;
    bool found;
} null_search;

static sluice_status note_null(void *context, const st_row_change *change, sluice_error *err)
{
    null_search *search = context;
    st_row_key cell;
    if (search->found || change->kind == ST_DELETED)
        return SLUICE_OK;
    PF_TRY(mrg_read_cell(search->target, ST_PLACE(change->to.fragment, change->to.position),
                         search->property + (search->target->type->edge ? 2 : 0), &cell, err));
    search->found = st_column_is_null(cell.columns[0], cell.row);
    return SLUICE_OK;
}

/* Sets *has if a row that a later commit wrote lacks the property that this step made optional. */
static sluice_status seek_later_null(const mrg_job *job, const st_step *step, bool *has, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(st_snapshot_view(job->write->base)->schema, step->after->table);
    const int property = type ? st_type_find_property_id(type, step->after->properties[step->property_after].id) : -1;
    const st_diff_options options = {.watch = job->options->watch, .by_id = true};
    null_search search = {.property = (uint32_t)property};
    if (property < 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(job->write->base, type->table, &search.target, err));
    PF_TRY(
        st_diff_table_with(job->bases[0].snapshot, job->write->base, type->table, &options, note_null, &search, err));
    *has |= search.found;
    return SLUICE_OK;
}

/* With the restored schema in the source. --on-conflict has no say, since it would discard values that no report has shown. */
static sluice_status would_schemas_conflict(mrg_job *job, bool *ret_would, sluice_error *err)
{
    const co_merge_options *given = job->options;
    co_merge_options strict = *given;
    strict.rule = CO_MERGE_FAIL;
    job->options = &strict;
    const sluice_status status = mrg_merge_schema(job, err);
    job->options = given;
    *ret_would = job->result->conflicts_found > 0;
    mrg_drop_schema(job);
    mrg_conflicts_drop(job->result);
    return status;
}

static sluice_status is_open_growth_used(const mrg_job *job, bool *ret_used, sluice_error *err)
{
    const st_evolution *changes = &job->options->undo->changes;
    *ret_used = true;
    for (uint32_t i = 0; i < changes->count; i++) {
        if (changes->steps[i].kind != ST_STEP_RETYPE_PROPERTY)
            continue;
        PF_TRY(mrg_has_changed(job, job->write->base, changes->steps[i].after->table, MRG_ANY_CHANGE, ret_used, err));
        if (*ret_used)
            break;
    }
    return SLUICE_OK;
}

static sluice_status is_growth_used(mrg_job *job, bool *ret_used, sluice_error *err)
{
    const st_evolution *changes = &job->options->undo->changes;
    if (st_snapshot_view(job->options->undo->commit)->schema->open)
        PF_TRY(is_open_growth_used(job, ret_used, err));
    else
        PF_TRY(would_schemas_conflict(job, ret_used, err));
    for (uint32_t i = 0; i < changes->count && !*ret_used; i++)
        if (changes->steps[i].kind == ST_STEP_ALLOW_NULL)
            PF_TRY(seek_later_null(job, &changes->steps[i], ret_used, err));
    return SLUICE_OK;
}

/* ---- the source ---- */

static void close_source(mrg_job *job)
{
    PF_ASSERT(!job->source.cast);
    st_snapshot_close(job->source.snapshot);
    job->source.snapshot = NULL;
}

/* Unlike a cast, the source then counts as having been stored with that schema. */
static sluice_status show_parent_under(mrg_job *job, st_schema *schema, sluice_error *err)
{
    close_source(job);
    PF_TRY(st_snapshot_recast(job->options->undo->parent, schema, &job->source.snapshot, err));
    return st_schema_identity(schema, &job->source.snapshot->view->schema_identity, err);
}

static sluice_status restore_schema(mrg_undo *undo, sluice_error *err)
{
    const st_schema *older = st_snapshot_view(undo->parent)->schema, *newer = st_snapshot_view(undo->commit)->schema;
    PF_TRY(st_schema_compare(older, newer, &undo->changes, err));
    PF_TRY(st_schema_copy(older, &undo->restored, err));
    PF_TRY(st_schema_inherit_retired(undo->restored, newer, err));
    return st_schema_mark_undone(undo->restored, older, older, err);
}

/* The parent's files have the older types, which the merge converts. */
static sluice_status keep_growth(mrg_undo *undo, sluice_error *err)
{
    st_schema *parent = NULL;
    PF_TRY(st_schema_copy(st_snapshot_view(undo->parent)->schema, &parent, err));
    const sluice_status status = st_schema_copy(st_snapshot_view(undo->commit)->schema, &undo->grown, err);
    for (uint32_t i = 0; i < undo->changes.count && status == SLUICE_OK; i++) {
        const st_step *step = &undo->changes.steps[i];
        if (step->kind != ST_STEP_RETYPE_PROPERTY)
            continue;
        const uint64_t table = step->after->table, id = step->after->properties[step->property_after].id;
        st_property *narrow = mrg_find_property(parent, table, id), *kept = mrg_find_property(undo->grown, table, id);
        const st_property wide = *kept;
        *kept = *narrow;
        kept->nullable = wide.nullable;
        *narrow = wide; /* to be freed */
    }
    st_schema_free(parent);
    return status;
}

static sluice_status fail_forbidden(sluice_error *err)
{
    pf_fail(err, SLUICE_PERMISSION, "undoing this commit would change the schema, which needs the role admin");
    pf_hint(err, "use a token with the role admin");
    return SLUICE_PERMISSION;
}

sluice_status mrg_open_undo_source(mrg_job *job, sluice_error *err)
{
    mrg_undo *undo = job->options->undo;
    const st_view *commit = st_snapshot_view(undo->commit);
    const bool is_head = pf_id_equal(&commit->head, &st_snapshot_view(job->write->base)->head);
    close_source(job);
    job->result->outcome = is_head ? CO_MERGE_FAST_FORWARD : CO_MERGE_MERGED;
    if (pf_sha256_equal(&commit->schema_identity, &st_snapshot_view(undo->parent)->schema_identity))
        return st_snapshot_open_commit(job->graph, &undo->parent_place, &job->source.snapshot, err);
    mrg_forget_lost(job); /* that plan may have had the other source */
    if (!undo->restored)
        PF_TRY(restore_schema(undo, err));
    undo->keeps_growth = undo->options->keeps_schema;
    if (undo->keeps_growth && !has_only_grown(undo))
        return fail_forbidden(err);
    PF_TRY(show_parent_under(job, undo->restored, err));
    if (!undo->keeps_growth && !is_head && has_only_grown(undo)) {
        bool is_used = false;
        PF_TRY(is_growth_used(job, &is_used, err));
        undo->keeps_growth = is_used;
    }
    if (undo->keeps_growth) {
        job->result->outcome = CO_MERGE_MERGED;
        PF_TRY(undo->grown ? SLUICE_OK : keep_growth(undo, err));
        return show_parent_under(job, undo->grown, err);
    }
    job->takes_schema = is_head;
    return is_head ? st_graph_store_schema(job->graph, undo->restored, &(pf_sha256){0}, err) : SLUICE_OK;
}

static bool changes_type(const st_step *step)
{
    return step->kind == ST_STEP_WIDEN_PROPERTY || step->kind == ST_STEP_RETYPE_PROPERTY;
}

/* Even if the growth stays, merge_types.c may choose a type that the target does not have. */
sluice_status mrg_check_undo_privilege(const mrg_job *job, sluice_error *err)
{
    for (uint32_t i = 0; i < job->changes.count && job->options->undo->options->keeps_schema; i++)
        if (changes_type(&job->changes.steps[i]))
            return fail_forbidden(err);
    return SLUICE_OK;
}

/* ---- warnings ---- */

/* A merge keeps the wide type where the target's files may hold it (merge_types.h). */
static bool stays_wide(const mrg_job *job, const st_step *step)
{
    if (!changes_type(step) || job->takes_schema)
        return false;
    const st_property *narrow = &step->before->properties[step->property_before];
    const st_property *merged = mrg_find_property(mrg_schema(job), step->after->table, narrow->id);
    return merged && merged->type != narrow->type;
}

static bool is_reported(const mrg_job *job, const st_step *step)
{
    if (!job->options->undo->keeps_growth || step->kind == ST_STEP_RETYPE_PROPERTY)
        return stays_wide(job, step);
    return !mrg_schema(job)->open && step->kind != ST_STEP_TIGHTEN_CHECKS;
}

/* An open graph shows neither an empty type nor an empty column to its statements, so it needs no warning. */
sluice_status mrg_warn_of_kept_schema(mrg_job *job, sluice_error *err)
{
    const mrg_undo *undo = job->options->undo;
    const char *reason = undo->options->keeps_schema ? "undoing it needs the role admin" : "later commits may need it";
    for (const st_step *step = undo->changes.steps; step < undo->changes.steps + undo->changes.count; step++)
        if (is_reported(job, step))
            PF_TRY(ad_warn(&job->result->remaining, AD_WARN_SCHEMA_KEPT, err,
                           "this change of the schema stays, because %s: %s", reason, step->text));
    return SLUICE_OK;
}
