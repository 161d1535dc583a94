/* The tables whose rows merge although a property has changed its type (merge_convert.h). */
#include "adapters/merge/base/merge_convert.h"
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/schema/merge_schema.h"
#include "adapters/merge/schema/merge_types.h"
#include "adapters/schema/schema_rewrite.h"
#include "platform/check.h"
#include "store/schema/constant.h"
#include <stdio.h>

#define REMEDY "correct that value on the branch that has the older type, and merge again"
#define UNDO_REMEDY                                                                                                    \
    "first undo the later commit that changed the property's type, or correct the rows with a new write instead"

struct mrg_rewrite {
    schema_rewrite parts;
    pf_sha256 older, newer; /* the schemas between which they convert */
};

/* The side's own form of a property of the merged schema, if its files need a conversion; else NULL. */
static const st_property *find_outdated(const mrg_job *job, uint32_t side, const st_type_def *type, uint32_t index)
{
    const st_property *merged = &type->properties[index];
    const st_property *own =
        mrg_find_property(st_snapshot_view(mrg_stored_side(job, side))->schema, type->table, merged->id);
    return own && !st_type_keeps_values(own->type, merged->type) ? own : NULL;
}

static sluice_status report(mrg_job *job, const st_type_def *type, const char *property, const char *text,
                            sluice_error *err)
{
    PF_TRY(mrg_schema_conflict(job, type ? type->name : NULL, NULL, property, text, err));
    mrg_advise_last(job, REMEDY, UNDO_REMEDY);
    return SLUICE_OK;
}

/* ---- rows that are older than a property ---- */

/* A rewrite stores the initial value in each row, and drops it from the schema. The files of the other sides still need it. */
static sluice_status keep_initials(mrg_job *job, const st_type_def *type, sluice_error *err)
{
    for (uint32_t i = 0; i < type->property_count; i++)
        for (uint32_t side = MRG_SOURCE; mrg_stored_side(job, side); side++) {
            const st_property *merged = &type->properties[i], *own = find_outdated(job, side, type, i);
            bool is_exact = true;
            if (!own || !own->initial.present || own->initial.is_null)
                continue;
            if (merged->initial.present && !merged->initial.is_null)
                break;
            PF_TRY(mrg_begin_growth(job, err));
            PF_TRY(mrg_take_initial(mrg_find_property(job->grown, type->table, merged->id), own, &is_exact, err));
            if (!is_exact)
                PF_TRY(report(job, type, merged->name, "the default of its older rows does not convert exactly", err));
            break;
        }
    return SLUICE_OK;
}

/* ---- the source's values ---- */

typedef struct value_check {
    mrg_job *job;
    const st_type_def *type;
    st_table_reader *source;
    st_converter converter;
} value_check;

sluice_status mrg_report_inexact(mrg_job *job, st_table_reader *reader, uint64_t place, const char *property,
                                 st_type type, st_datum value, sluice_error *err)
{
    const int column = st_type_find_property(reader->type, property);
    char text[192];
    PF_ALWAYS(column >= 0);
    (void)snprintf(text, sizeof text, "its value does not convert exactly from %s to %s", st_type_name(type),
                   st_type_name(reader->type->properties[column].type));
    PF_TRY(mrg_conflict(job, CO_CONFLICT_SCHEMA, reader, place, property, &st_snapshot_view(job->write->base)->head,
                        &job->result->source_head, text, err));
    mrg_advise_last(job, REMEDY, UNDO_REMEDY);
    return mrg_conflict_datum(job, CO_SIDE_THEIRS, type, value, err);
}

static sluice_status check_value(value_check *check, uint64_t place, uint32_t index, sluice_error *err)
{
    mrg_job *job = check->job;
    const st_property *property = &check->type->properties[index];
    pf_buffer copy = {0};
    st_row_key cell;
    st_type type;
    st_datum value;
    PF_TRY(mrg_read_cell(check->source, place, (check->type->edge ? 2 : 0) + index, &cell, err));
    if (st_column_is_null(cell.columns[0], cell.row))
        return SLUICE_OK;
    PF_TRY(mrg_convert_cell(&check->converter, cell.columns[0], cell.row, property->type, &type, &value, err));
    if (st_type_reads_as(type, property->type))
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(&copy, value.bytes, value.length, err)); /* naming the row may close its fragment */
    if (value.length > 0)
        value.bytes = copy.data;
    const sluice_status status = mrg_report_inexact(job, check->source, place, property->name, type, value, err);
    pf_buffer_free(&copy);
    return status;
}

static sluice_status check_values(value_check *check, const st_row_set *places, uint32_t index, sluice_error *err)
{
    st_row_iterator rows = {.set = places};
    uint64_t row_bytes = 0;
    for (uint64_t place, done = 0; st_row_next(&rows, &place); done++) {
        PF_TRY(check_value(check, place, index, err));
        st_reader_limit_unpacked(check->source, (uint32_t)(place >> 32), &row_bytes);
        PF_TRY(mrg_step(check->job, done, err));
    }
    return SLUICE_OK;
}

static sluice_status check_source(mrg_job *job, const st_type_def *type, sluice_error *err)
{
    value_check check = {.job = job, .type = type};
    st_row_set *changed = NULL;
    st_diff_rows rows = {0};
    sluice_status status;
    if (!co_schema_outdates(st_snapshot_view(job->source.snapshot), mrg_schema(job), type))
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(mrg_rows(&job->source), type->table, &check.source, err));
    PF_GOTO(status, done, st_row_set_new(&changed, err));
    for (uint32_t i = 0; i < job->base_count; i++) {
        st_diff_rows_free(&rows);
        PF_GOTO(status, done,
                st_diff_candidates(mrg_rows(&job->bases[i]), mrg_rows(&job->source), type->table, &rows, err));
        PF_GOTO(status, done, st_row_set_add_set(changed, rows.to, err));
    }
    for (uint32_t i = 0; i < type->property_count; i++)
        if (find_outdated(job, MRG_SOURCE, type, i))
            PF_GOTO(status, done, check_values(&check, changed, i, err));
done:
    st_diff_rows_free(&rows);
    st_row_set_free(changed);
    st_converter_free(&check.converter);
    return status;
}

/* ---- the target's files ---- */

/* The merged checks apply to the merged rows (mrg_check_schema), and not to those that the merge replaces. */
static sluice_status retype_unchecked(st_property *property, const st_property *merged, sluice_error *err)
{
    st_constant_free(&property->default_value);
    st_constant_free(&property->minimum);
    st_constant_free(&property->maximum);
    while (property->enumeration_count > 0)
        st_constant_free(&property->enumeration[--property->enumeration_count]);
    free(property->pattern);
    property->pattern = NULL;
    property->has_min_length = property->has_max_length = false;
    property->type = merged->type;
    return mrg_take_initial(property, merged, &(bool){0}, err);
}

/* The target's schema with the merged types. It stays NULL if no file needs a rewrite. The caller frees it in any case. */
static sluice_status retype_target(const mrg_job *job, const bool *converts, st_schema **ret_newer, sluice_error *err)
{
    const st_view *target = st_snapshot_view(job->write->base);
    const st_schema *merged = mrg_schema(job);
    for (const st_type_def *type = merged->types; type < merged->types + merged->type_count; type++) {
        if (!converts[type - merged->types] || !co_schema_outdates(target, merged, type))
            continue;
        if (!*ret_newer)
            PF_TRY(st_schema_copy(target->schema, ret_newer, err));
        for (uint32_t i = 0; i < type->property_count; i++)
            if (find_outdated(job, MRG_TARGET, type, i))
                PF_TRY(retype_unchecked(mrg_find_property(*ret_newer, type->table, type->properties[i].id),
                                        &type->properties[i], err));
    }
    return SLUICE_OK;
}

/* The parts of a lost plan serve the next one, unless a schema has changed. */
static sluice_status begin_rewrite(mrg_job *job, const st_schema *newer, sluice_error *err)
{
    pf_sha256 identity;
    PF_TRY(st_schema_identity(newer, &identity, err));
    if (!job->rewrite)
        PF_TRY(PF_NEW(job->rewrite, 1, err));
    struct mrg_rewrite *rewrite = job->rewrite;
    if (!pf_sha256_equal(&rewrite->older, &job->target_schema) || !pf_sha256_equal(&rewrite->newer, &identity))
        schema_rewrite_forget(&rewrite->parts);
    rewrite->older = job->target_schema;
    rewrite->newer = identity;
    rewrite->parts.pool = job->options->pool;
    rewrite->parts.watch = job->options->watch;
    return mrg_begin_staging(job, err);
}

/* NULL if there are several. */
static const st_type_def *find_only_rewritten(const mrg_job *job, const st_schema *newer)
{
    const st_type_def *found = NULL;
    uint32_t count = 0;
    for (const st_type_def *type = newer->types; type < newer->types + newer->type_count; type++)
        if (co_schema_outdates(st_snapshot_view(job->write->base), newer, type) && count++ == 0)
            found = type;
    return count == 1 ? found : NULL;
}

static sluice_status rewrite_target(mrg_job *job, st_schema *newer, sluice_error *err)
{
    sluice_error cause = {0};
    PF_ASSERT(job->write->delta.edit_count == 0);
    PF_TRY(begin_rewrite(job, newer, err));
    const sluice_status status =
        schema_rewrite_run(&job->rewrite->parts, job->write, &(co_schema_plan){.newer = newer}, &cause);
    if (status == SLUICE_CONSTRAINT_TYPE || status == SLUICE_CONSTRAINT_UNIQUE)
        return report(job, find_only_rewritten(job, newer), NULL, cause.text, err);
    if (status != SLUICE_OK && err)
        *err = cause;
    PF_TRY(status);
    job->write->plan_number++; /* the second edit of a table needs other file names */
    job->rewrite_count = job->write->delta.edit_count;
    return SLUICE_OK;
}

void mrg_forget_rewrite(mrg_job *job)
{
    if (job->rewrite)
        schema_rewrite_forget(&job->rewrite->parts);
    free(job->rewrite);
    job->rewrite = NULL;
}

/* ---- all tables ---- */

sluice_status mrg_convert_tables(mrg_job *job, const bool *converts, sluice_error *err)
{
    const st_schema *schema = mrg_schema(job);
    st_schema *newer = NULL;
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (converts[i])
            PF_TRY(keep_initials(job, &schema->types[i], err));
    if (job->grown)
        return SLUICE_OK;
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (converts[i])
            PF_TRY(check_source(job, &schema->types[i], err));
    if (job->result->conflicts_found > 0)
        return SLUICE_OK;
    sluice_status status = retype_target(job, converts, &newer, err);
    if (status == SLUICE_OK && newer && job->rewrite_count == 0) /* alignment may start again */
        status = rewrite_target(job, newer, err);
    st_schema_free(newer);
    PF_TRY(status);
    if (job->rewrite_count == 0)
        return SLUICE_OK;
    job->aligned = true;
    PF_TRY(mrg_cast_side(job, MRG_TARGET, err));
    return mrg_show_rewritten(job, job->cast, err);
}
