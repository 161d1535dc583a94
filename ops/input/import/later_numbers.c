/*
 * Numbers and dates that a load by type would store as text, only because the property's first file had a single word such as NA
 * (store/schema/guess.h). An import and a load by label find those in their survey. A load by type has none, so it reads the columns of
 * such properties first, until each has shown some other text.
 */
#include "ops/input/import/value_formats.h"
#include "store/schema/grow.h"

/* The binder surveys the inferred columns of an open graph. */
static bool is_worded_text(const imp_job *job, const st_property *property)
{
    return property->type == ST_STRING && property->guess & ST_GUESS_WORDS &&
           !(job->base->open && st_property_is_inferred(property));
}

/* NULL unless it has such a property. */
static const st_type_def *find_worded_type(const imp_job *job, const co_load_input *input)
{
    const char *name = imp_without_type_prefix(input->type);
    const char *label = name + strspn(name, "[:");
    char bare[256];

    (void)snprintf(bare, sizeof bare, "%.*s", (int)strcspn(label, "]"), label);
    const st_type_def *type = input->is_exported ? NULL : st_schema_find(job->base, bare);
    for (uint32_t i = 0; type && i < type->property_count; i++)
        if (is_worded_text(job, &type->properties[i]))
            return type;
    return NULL;
}

bool imp_meets_worded_text(const imp_job *job)
{
    const co_load_input *inputs = (const void *)job->inputs.data;

    for (uint32_t i = 0; job->base && job->options.mode != CO_LOAD_DELETE && i < job->options.input_count; i++)
        if (find_worded_type(job, &inputs[i]))
            return true;
    return false;
}

/* IMP_NONE if the table lacks it. */
static uint32_t find_column(const imp_table *table, const st_type_def *type, uint32_t property)
{
    const uint32_t position = (type->edge ? 2 : 0) + property;

    if (table->dialect.no_header && !table->dialect.columns)
        return position < table->count ? position : IMP_NONE;
    for (uint32_t i = 0; i < table->count; i++) {
        const wk_heading heading = imp_heading_of(table, i);
        if (!heading.typed && wk_is_loosely(&heading.name, type->properties[property].name))
            return i;
    }
    return IMP_NONE;
}

typedef struct column_survey {
    imp_job *job;
    uint32_t column;
    imp_values values;
} column_survey;

static sluice_status add_cell(void *context, imp_table *table, sluice_error *err)
{
    column_survey *survey = context;

    (void)err;
    if (!table->fault)
        imp_values_add(survey->job, &survey->values, table, &table->cells[survey->column]);
    table->stop = survey->values.has_word;
    return SLUICE_OK;
}

static sluice_status examine_property(imp_job *job, imp_table *table, const st_type_def *type, uint32_t at,
                                      sluice_error *err)
{
    const st_property *property = &type->properties[at];
    column_survey survey = {job, .column = find_column(table, type, at)};

    if (survey.column == IMP_NONE ||
        imp_find_column_type(job, table, survey.column, type->name, property->name).is_stated)
        return SLUICE_OK;
    PF_TRY(imp_scan_run(&(imp_scan){job, table, IMP_ALL_ROWS, add_cell, &survey, .with_malformed = true}, err));
    const imp_finding_note doubt =
        imp_doubt_later_numbers(job, table, type->name, property->name, &survey.values, property->guess);
    if (doubt.text)
        op_warn(job->call, doubt.code, "warning: %s", doubt.text);
    return SLUICE_OK;
}

sluice_status imp_examine_worded_text(imp_job *job, sluice_error *err)
{
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        const st_type_def *type = table->format == WK_FORMAT_CSV ? find_worded_type(job, &table->given) : NULL;
        for (uint32_t i = 0; type && i < type->property_count; i++)
            if (is_worded_text(job, &type->properties[i]))
                PF_TRY(examine_property(job, table, type, i, err));
    }
    return SLUICE_OK;
}
