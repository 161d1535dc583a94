/*
 * Merging branches whose schemas went apart (adapters/merge/base/merge_job.h).
 *
 * The schemas are merged by ids (store/schema/merge.h). All sides are then seen under the result, so that rows are
 * compared in one layout: renamed properties by their ids, widened values wide, added properties with their initial
 * values. Rows that come from the source are checked in merge_check.c; those that the merge leaves as they are, here, where
 * the source demands more of them than the target did. What one side dropped stays dropped unless the other has changed
 * it since: its definition, or its data (merge_dropped.c).
 */
#include "adapters/merge/schema/merge_schema.h"
#include "adapters/common/schema_check.h"
#include "adapters/merge/base/merge_element.h"
#include "adapters/merge/schema/merge_types.h"
#include "coord/stages/validate.h"
#include "platform/check.h"
#include "platform/reason.h"
#include "store/graph/transaction.h"
#include "store/labels/extra_scan.h"
#include "store/read/key_text.h"
#include "store/schema/grow.h"
#include "store/schema/large.h"
#include "store/schema/merge.h"
#include "store/schema/parse.h"
#include "store/schema/points.h"
#include <stdio.h>
#include <string.h>

#define IN_EXTRA                                                                                                       \
    "one branch renamed or dropped it, the other one has values of it in _extra: make the same change there"

static sluice_status note_clash(void *context, const char *type, const char *property, const char *text, bool same_name,
                                sluice_error *err)
{
    mrg_job *job = context;
    const uint32_t listed = job->result->conflict_count;
    PF_TRY(mrg_schema_conflict(job, type, NULL, property, text, err));
    if (job->result->conflict_count > listed && same_name)
        job->result->conflicts[listed].remedy =
            "rename or drop it on one branch with `schema apply`, merge, then load that branch's rows again; equal "
            "additions merge only if both branches make them with --evolve";
    return SLUICE_OK;
}

static sluice_status ignore_clash(void *context, const char *type, const char *property, const char *text,
                                  bool same_name, sluice_error *err)
{
    (void)same_name;
    (void)context, (void)type, (void)property, (void)text, (void)err;
    return SLUICE_OK;
}

/* *ret_schema is borrowed, and NULL if unknown or conflicting; `owned` collects those of virtual bases.
 * The depth is bounded by MRG_ANCESTORS_MAX. NOLINTNEXTLINE(misc-no-recursion) */
static sluice_status base_schema(const mrg_job *job, mrg_operand operand, st_schema **owned,
                                 const st_schema **ret_schema, sluice_error *err)
{
    *ret_schema = operand < MRG_VIRTUAL ? st_snapshot_view(job->bases[operand].snapshot)->schema : NULL;
    if (operand < MRG_VIRTUAL || operand == MRG_UNKNOWN)
        return SLUICE_OK;
    const mrg_virtual *merge = &job->virtuals[operand - MRG_VIRTUAL];
    const st_schema *bases[2] = {0};
    st_schema_sides sides = {.bases = bases, .base_count = 1, .revives = job->revives, .dropped = &job->dropped};
    PF_TRY(base_schema(job, merge->left, owned, &sides.ours, err));
    PF_TRY(base_schema(job, merge->right, owned, &sides.theirs, err));
    PF_TRY(base_schema(job, merge->base, owned, &bases[0], err));
    if (!sides.ours || !sides.theirs)
        return SLUICE_OK;
    if (!bases[0]) { /* they merge only if they agree */
        bases[0] = sides.ours;
        bases[sides.base_count++] = sides.theirs;
    }
    PF_TRY(st_schema_merge(&sides, ignore_clash, NULL, &owned[operand - MRG_VIRTUAL], err));
    *ret_schema = owned[operand - MRG_VIRTUAL];
    return SLUICE_OK;
}

static sluice_status has_values(void *context, bool source, uint64_t table, uint32_t property, bool *ret_has,
                                sluice_error *err)
{
    const mrg_job *job = context;
    st_table_reader *reader = NULL;
    st_row_set *places = NULL;
    PF_TRY(st_table_reader_get(source ? job->source.snapshot : job->write->base, table, &reader, err));
    PF_TRY(st_row_set_new(&places, err));
    const sluice_status status = mrg_find_values(job, reader, property, places, err);
    *ret_has = st_row_set_count(places) > 0;
    st_row_set_free(places);
    return status;
}

static sluice_status merge_by_ids(mrg_job *job, sluice_error *err)
{
    const st_schema *bases[MRG_BASES_MAX];
    st_schema *owned[MRG_ANCESTORS_MAX] = {0};
    st_schema_sides sides = {.ours = st_snapshot_view(job->write->base)->schema,
                             .theirs = st_snapshot_view(job->source.snapshot)->schema,
                             .bases = bases,
                             .base_count = 1,
                             .has_values = has_values,
                             .revives = job->revives,
                             .dropped = &job->dropped};
    sluice_status status;
    PF_GOTO(status, done, base_schema(job, job->base, owned, &bases[0], err));
    if (!bases[0]) {
        sides.base_count = job->base_count;
        for (uint32_t i = 0; i < job->base_count; i++)
            bases[i] = st_snapshot_view(job->bases[i].snapshot)->schema;
    }
    status = mrg_merge_typed(job, &sides, note_clash, &job->schema, err);
done:
    for (uint32_t i = 0; i < MRG_ANCESTORS_MAX; i++)
        st_schema_free(owned[i]);
    return status;
}

/* Parts that merge one by one may contradict each other, such as a default and a check. The parser of schema files has
 * all the rules, so the result goes through it. */
static sluice_status check_rules(mrg_job *job, sluice_error *err)
{
    pf_buffer file = {0};
    st_schema *parsed = NULL;
    sluice_error cause = {0};
    st_schema_flaw flaw = {0};
    const st_schema_parser parser = {.file = "", .err = &cause, .flaw = &flaw};
    char text[sizeof flaw.text + 64];
    sluice_status status;
    PF_GOTO(status, done, st_schema_format(job->schema, &file, err));
    if (st_schema_parse_with(parser, (const char *)file.data, file.length, &parsed) == SLUICE_OK)
        goto done;
    (void)snprintf(text, sizeof text, "the merged schema would be invalid: %s",
                   flaw.text[0] ? flaw.text : cause.message);
    status = pf_error_is(&cause, PF_REASON_NO_MEMORY)
                 ? pf_fail_memory(err)
                 : mrg_schema_conflict(job, flaw.type[0] ? flaw.type : NULL, NULL, NULL, text, err);
done:
    st_schema_free(parsed);
    pf_buffer_free(&file);
    return status;
}

/* ---- every side under the merge's schema ---- */

sluice_status mrg_cast_side(mrg_job *job, uint32_t side, sluice_error *err)
{
    st_snapshot **cast = side == MRG_TARGET   ? &job->cast
                         : side == MRG_SOURCE ? &job->source.cast
                                              : &job->bases[side - MRG_ANCESTORS].cast;
    return *cast
               ? SLUICE_OK
               : st_snapshot_recast(mrg_stored_side(job, side), job->schema ? job->schema : mrg_schema(job), cast, err);
}

static sluice_status cast_all(mrg_job *job, const pf_sha256 *identity, sluice_error *err)
{
    for (uint32_t side = 0; mrg_stored_side(job, side); side++)
        if (!pf_sha256_equal(&st_snapshot_view(mrg_stored_side(job, side))->schema_identity, identity))
            PF_TRY(mrg_cast_side(job, side, err));
    return mrg_hide_remains(job, err);
}

/* ---- do the rows of a side fit? ---- */

/* Does the step only exchange a column for its rival? merge_align.c then moves the values. */
static bool displaces(const st_schema *before, const st_schema *after, const st_step *step)
{
    if (step->kind == ST_STEP_ADD_PROPERTY)
        return mrg_rival(after, step->after, (uint32_t)step->property_after, before) >= 0;
    if (step->kind != ST_STEP_DROP_PROPERTY)
        return false;
    const int rival = st_property_rival(before, step->before, (uint32_t)step->property_before, after);
    return rival >= 0 && (after->open || mrg_rival(after, step->after, (uint32_t)rival, before) >= 0);
}

/* Nobody has declared the type of an inferred property, so its values in `_extra` need not follow a change of it. */
static bool keeps_spilled_values(const st_step *step)
{
    return step->kind == ST_STEP_RETYPE_PROPERTY &&
           st_property_is_inferred(&step->after->properties[step->property_after]) &&
           !st_type_key_has(step->after, (uint32_t)step->property_after);
}

/* A closed graph's members are not renamed by alignment, so the other side's rename would restore a member of `_extra` that this one has removed. */
static sluice_status judge_bases(const mrg_job *job, const st_step *step, bool *in_extra, sluice_error *err)
{
    for (uint32_t i = 0; i < job->base_count && !*in_extra; i++) {
        st_snapshot *base = job->bases[i].snapshot;
        const st_type_def *type = st_schema_find_table(st_snapshot_view(base)->schema, step->before->table);
        const char *found = NULL;
        if (type)
            PF_TRY(
                st_extra_search(base, type, step->before->properties[step->property_before].name, &found, NULL, err));
        *in_extra = found != NULL;
    }
    return SLUICE_OK;
}

/* NULL for a step of a whole type. */
static const char *name_property(const st_step *step)
{
    if (step->kind == ST_STEP_DROP_PROPERTY)
        return step->before->properties[step->property_before].name;
    return step->property_after >= 0 ? step->after->properties[step->property_after].name : NULL;
}

/* What leads from a side's schema to that of the merge: whatever its rows make impossible. */
static sluice_status judge_side(mrg_job *job, st_snapshot *side, const st_evolution *changes, sluice_error *err)
{
    for (uint32_t i = 0; i < changes->count; i++) {
        const st_step *step = &changes->steps[i];
        co_schema_step judged;
        if (displaces(st_snapshot_view(side)->schema, job->schema, step))
            continue;
        if (keeps_spilled_values(step))
            continue;
        if (step->kind == ST_STEP_DROP_TYPE || step->kind == ST_STEP_DROP_PROPERTY)
            PF_TRY(mrg_check_dropped(job, side, step, err));
        if (step->kind == ST_STEP_ADD_TYPE || step->kind == ST_STEP_ADD_PROPERTY)
            PF_TRY(mrg_check_restored(job, side, step, err));
        if (step->kind != ST_STEP_ADD_PROPERTY && step->kind != ST_STEP_RETYPE_PROPERTY && step->kind != ST_STEP_KEY &&
            step->kind != ST_STEP_ENDS && !co_schema_misses_extra(step))
            continue;
        PF_TRY(co_schema_judge(side, step, &judged, err));
        const char *property = name_property(step);
        bool refused = judged.cost == CO_COST_REFUSED;
        if (refused &&
            step->kind == ST_STEP_ADD_PROPERTY) /* the other side may have filled or deleted the older rows */
            PF_TRY(mrg_has_inserted(job, side, step->after->table, &refused, err));
        if (!refused && step->kind == ST_STEP_RENAME_PROPERTY && !job->schema->open)
            PF_TRY(judge_bases(job, step, &judged.in_extra, err));
        if (judged.in_extra && step->kind == ST_STEP_RENAME_PROPERTY && job->schema->open && side != job->write->base)
            continue;        /* merge_align.c renames the members */
        if (judged.in_extra) /* the other side has rewritten the older rows */
            PF_TRY(mrg_has_changed(job, side, step->after->table, 1u << ST_INSERTED | 1u << ST_UPDATED, &refused, err));
        if (refused)
            PF_TRY(mrg_schema_conflict(job, step->after->name, NULL, property, judged.in_extra ? IN_EXTRA : judged.why,
                                       err));
    }
    return SLUICE_OK;
}

static sluice_status judge_source(mrg_job *job, sluice_error *err)
{
    st_evolution changes = {0};
    PF_TRY(st_schema_compare(st_snapshot_view(job->source.snapshot)->schema, job->schema, &changes, err));
    sluice_status status = judge_side(job, job->source.snapshot, &changes, err);
    st_evolution_free(&changes);
    return status;
}

static sluice_status use_schema(mrg_job *job, sluice_error *err)
{
    const st_view *target = st_snapshot_view(job->write->base);
    pf_sha256 identity;
    PF_TRY(st_schema_identity(job->schema, &identity, err));
    PF_TRY(judge_source(job, err));
    if (pf_sha256_equal(&identity, &target->schema_identity)) {
        st_schema_free(job->schema);
        job->schema = NULL;
    } else {
        PF_TRY(check_rules(job, err));
        PF_TRY(st_schema_compare(target->schema, job->schema, &job->changes, err));
        PF_TRY(judge_side(job, job->write->base, &job->changes, err));
    }
    return cast_all(job, &identity, err);
}

/* The source of an undo is a past commit, which cannot be corrected, so its maps are not refused. */
static sluice_status warn_of_restored_maps(const mrg_job *job, sluice_error *err)
{
    static const char warning[] = "the state before that commit " ST_RESTORED_MAP_WARNING;
    bool found = false;
    PF_TRY(st_find_point_maps(job->source.snapshot, st_snapshot_view(job->write->base)->schema, &found, err));
    return found ? ad_warn(&job->result->remaining, AD_WARN_MAP_AS_POINT, err, "%s", warning) : SLUICE_OK;
}

/* coord/stages/new_schema.c checks the target. */
static sluice_status check_source_maps(const mrg_job *job, sluice_error *err)
{
    if (!st_schema_has_points(st_snapshot_view(job->write->base)->schema) ||
        st_schema_has_points(st_snapshot_view(job->source.snapshot)->schema))
        return SLUICE_OK;
    const sluice_status status = st_check_no_point_tags(job->source.snapshot, err);
    if (status == SLUICE_CONSTRAINT_TYPE)
        pf_hint(err,
                "replace or remove such values on the source branch; to accept them as points, add \"points\": true "
                "to that branch's schema with `sluice schema apply`");
    return status;
}

sluice_status mrg_merge_schema(mrg_job *job, sluice_error *err)
{
    const pf_sha256 *target = &st_snapshot_view(job->write->base)->schema_identity;
    if (pf_sha256_equal(&st_snapshot_view(job->source.snapshot)->schema_identity, target))
        return cast_all(job, target, err);
    PF_TRY(job->options->undo ? warn_of_restored_maps(job, err) : check_source_maps(job, err));
    PF_TRY(merge_by_ids(job, err));
    return job->schema ? use_schema(job, err) : SLUICE_OK;
}

sluice_status mrg_take_growth(mrg_job *job, sluice_error *err)
{
    st_schema *grown = job->grown;
    for (uint32_t i = mrg_schema(job)->type_count; i < grown->type_count; i++) /* edge types, which come last */
        if (!st_schema_is_large(grown))
            PF_TRY(st_table_make_folders(st_graph_volume(job->graph), grown->types[i].table, err));
    job->grown = NULL;
    mrg_drop_schema(job);
    job->schema = grown;
    return use_schema(job, err);
}

/* ---- rows that stay as they are ---- */

typedef struct staying {
    mrg_job *job;
    mrg_table *table;
} staying;

/* merge_check.c has judged it: the merge inserts the row, or gives it another value where the step looks. */
static bool is_elsewhere(void *context, const st_step *step, uint64_t row_id)
{
    const mrg_table *table = ((const staying *)context)->table;
    if (!table->updated)
        return false;
    bool changed = st_row_set_contains(table->inserted, row_id) ||
                   (step->property_after >= 0 && st_row_set_contains(table->updated[step->property_after], row_id));
    for (uint32_t i = 0; step->unique && i < step->unique->count; i++)
        changed |= st_row_set_contains(table->updated[step->unique->properties[i]], row_id);
    return changed;
}

static sluice_status name_row(const co_schema_breach *breach, pf_buffer *text, sluice_error *err)
{
    PF_TRY(breach->column_count > 0 ? st_key_to_json(breach->columns, breach->column_count, breach->row, text, err)
                                    : pf_buffer_append_format(text, err, "%llu", (unsigned long long)breach->row_id));
    return pf_buffer_append(text, "", 1, err);
}

static sluice_status commit_of(const staying *rows, uint64_t row_id, pf_id *ret_commit, sluice_error *err)
{
    st_table_reader *reader = NULL;
    uint32_t fragment = 0;
    uint64_t position = 0;
    bool found = false;
    PF_TRY(st_table_reader_get(rows->job->merged, rows->table->type->table, &reader, err));
    PF_TRY(st_reader_find_row(reader, row_id, &found, &fragment, &position, err));
    return found ? mrg_row_commit(reader, ST_PLACE(fragment, position), ret_commit, err) : SLUICE_OK;
}

static sluice_status note_breach(void *context, const co_schema_breach *breach, sluice_error *err)
{
    staying *rows = context;
    pf_buffer key = {0};
    pf_id commit = {{0}};
    int at = breach->step->property_after;
    sluice_status status = name_row(breach, &key, err);
    if (status == SLUICE_OK && rows->job->result->conflicts_found < CO_CONFLICTS_MAX)
        status = commit_of(rows, breach->row_id, &commit, err);
    if (status == SLUICE_OK)
        status = mrg_row_conflict(rows->job, breach->code, breach->type->name, (const char *)key.data,
                                  at >= 0 ? breach->type->properties[at].name : NULL, &commit, breach->text, err);
    pf_buffer_free(&key);
    return status;
}

static bool demands(const mrg_job *job, const st_step *step)
{
    if (step->kind != ST_STEP_FORBID_NULL && step->kind != ST_STEP_TIGHTEN_CHECKS && step->kind != ST_STEP_ADD_UNIQUE &&
        step->kind != ST_STEP_TIGHTEN_CARDINALITY && step->kind != ST_STEP_ADD_PROPERTY)
        return false;
    const st_table_entry *entry = st_view_table(st_snapshot_view(job->write->base), step->after->table);
    return entry && entry->rows > 0;
}

/* Either side may have written rows without a unique constraint of the other. */
static sluice_status check_extras(mrg_job *job, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(job->merged)->schema;
    if (pf_sha256_equal(&st_snapshot_view(job->source.snapshot)->schema_identity,
                        &st_snapshot_view(job->write->base)->schema_identity))
        return SLUICE_OK;
    for (uint32_t t = 0; t < schema->type_count; t++)
        for (uint32_t i = 0; i < schema->types[t].unique_count; i++) {
            const uint32_t listed = job->result->conflict_count;
            const char *name = NULL;
            if (!schema->types[t].uniques[i].lookup)
                PF_TRY(co_unique_in_extra(job->merged, &schema->types[t], &schema->types[t].uniques[i], &name, err));
            if (name)
                PF_TRY(mrg_schema_conflict(
                    job, schema->types[t].name, NULL, name,
                    "it cannot be unique: one branch constrained it, the other one wrote values of another type", err));
            if (job->result->conflict_count > listed)
                job->result->conflicts[listed].remedy =
                    "convert or REMOVE those values on their branch, or DROP CONSTRAINT on the other; then merge again";
        }
    return SLUICE_OK;
}

sluice_status mrg_check_schema(mrg_job *job, sluice_error *err)
{
    staying rows = {.job = job};
    const co_schema_watch watch = {
        .context = &rows, .elsewhere = is_elsewhere, .found = note_breach, .progress = job->options->watch};
    const uint64_t found = job->result->conflicts_found;
    PF_TRY(check_extras(job, err));
    if (job->result->conflicts_found > found) /* co_schema_look would fail on these values */
        return SLUICE_OK;
    for (uint32_t i = 0; i < job->changes.count; i++) {
        const st_step *step = &job->changes.steps[i];
        if (!demands(job, step))
            continue;
        const st_evolution one = {.steps = &job->changes.steps[i], .count = 1};
        rows.table = &job->tables[step->after - job->schema->types];
        PF_TRY(co_schema_look(job->merged, &one, &watch, err));
    }
    return SLUICE_OK;
}

/* ---- the delta ---- */

sluice_status mrg_put_schema(mrg_job *job, sluice_error *err)
{
    co_write *write = job->write;
    if (!job->schema)
        return SLUICE_OK;
    for (uint32_t i = 0; i < job->changes.count; i++) {
        const st_type_def *gone = job->changes.steps[i].before;
        const st_table_entry *entry = job->changes.steps[i].kind == ST_STEP_DROP_TYPE
                                          ? st_view_table(st_snapshot_view(write->base), gone->table)
                                          : NULL;
        if (!entry)
            continue;
        write->delta.commit.deleted += entry->rows;
        PF_TRY(ad_commit_change_table(write, entry->id, err));
    }
    job->result->deleted = write->delta.commit.deleted;
    co_write_set_schema(write, job->schema);
    return st_graph_store_schema(write->graph, job->schema, &write->delta.new_schema, err);
}
