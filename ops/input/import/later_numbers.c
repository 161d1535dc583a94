/*
 * Numbers and dates that would be stored as text, only because earlier files did not show the type of their property: they had no value
 * for it, or only words such as NA or unknown (store/schema/guess.h).
 *
 * An import finds those in its survey. A load by type has none, so it reads the columns of such properties first. Workers look for a
 * value, since most empty columns stay empty. The caller then reads each column that has one, until it has shown some other text.
 *
 * In the same way, workers look for a plain number in a column whose property has had percentages, since it may be a fraction.
 */
#include "ops/input/import/record.h"
#include "ops/input/import/value_formats.h"
#include "store/labels/first_value.h"
#include "store/schema/grow.h"
#include <ctype.h>

sluice_status imp_has_unproven_text(imp_job *job, const st_type_def *type, const st_property *property, bool *ret_has,
                                    sluice_error *err)
{
    st_snapshot *seen;

    *ret_has = property->type == ST_STRING && property->guess & ST_GUESS_WORDS;
    if (*ret_has || property->type != ST_STRING || !st_property_is_inferred(property) || imp_evolves(job))
        return SLUICE_OK;
    PF_TRY(imp_see(job, &seen, err));
    PF_TRY(imp_record_read_of(job, type->name, property->name, IMP_FOR_ADVICE, &(uint32_t){0}, err));
    return st_column_is_provisional(seen, type->table, property->name, false, ret_has, err);
}

/* The binder surveys the inferred columns of an open graph. */
static sluice_status needs_survey(imp_job *job, const st_type_def *type, uint32_t at, bool *ret_needs,
                                  sluice_error *err)
{
    *ret_needs = false;
    if (job->base->open && st_property_is_inferred(&type->properties[at]))
        return SLUICE_OK;
    return imp_has_unproven_text(job, type, &type->properties[at], ret_needs, err);
}

static bool has_percentages(const st_property *property)
{
    const imp_values first = {.units = property->guess >> ST_FIRST_UNIT};

    return st_type_is_number(property->type) && strcmp(imp_find_unit(&first), "%") == 0;
}

/* That is how programs and scans give back the numbers that they have read, so its unit is not in doubt. */
static bool is_arrow(const co_load_input *input)
{
    const char *format = imp_implied_format(input);

    return wk_is_one_of(format, strlen(format), "arrow arrows feather ipc");
}

/* NULL if the input names no type. */
static const st_type_def *find_type(const imp_job *job, const co_load_input *input)
{
    const char *name = imp_without_type_prefix(input->type);
    const char *label = name + strspn(name, "[:");
    char bare[256];

    (void)snprintf(bare, sizeof bare, "%.*s", (int)strcspn(label, "]"), label);
    return input->is_exported ? NULL : st_schema_find(job->base, bare);
}

sluice_status imp_needs_column_survey(imp_job *job, bool *ret_meets, sluice_error *err)
{
    const co_load_input *inputs = (const void *)job->inputs.data;

    *ret_meets = false;
    for (uint32_t i = 0; job->base && job->options.mode != CO_LOAD_DELETE && i < job->options.input_count; i++) {
        const st_type_def *type = find_type(job, &inputs[i]);
        for (uint32_t at = 0; type && at < type->property_count && !*ret_meets; at++) {
            PF_TRY(needs_survey(job, type, at, ret_meets, err));
            *ret_meets |= has_percentages(&type->properties[at]) && !is_arrow(&inputs[i]);
        }
    }
    imp_forget_reads(job);
    return SLUICE_OK;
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
    const st_property *property;
    uint32_t column;
    bool has_value;
    imp_values values;
} column_survey;

typedef struct table_survey {
    column_survey *columns;
    uint32_t count;
} table_survey;

static uint64_t want_all_rows(void *context, const imp_table *table)
{
    (void)context;
    (void)table;
    return IMP_ALL_ROWS;
}

static sluice_status find_values(void *context, imp_table *table, sluice_error *err)
{
    const table_survey *survey = context;
    bool is_done = true;

    for (column_survey *one = survey->columns; one < survey->columns + survey->count; one++) {
        if (!one->has_value && imp_has_value(table, one->column)) {
            PF_TRY(imp_tally(one->job, &one->has_value, sizeof one->has_value, imp_merge_flags, err));
            one->has_value = true;
        }
        is_done &= one->has_value;
    }
    table->stop = is_done;
    return SLUICE_OK;
}

static sluice_status add_cell(void *context, imp_table *table, sluice_error *err)
{
    column_survey *survey = context;

    (void)err;
    if (!table->fault)
        imp_values_add(survey->job, &survey->values, table, &table->cells[survey->column]);
    table->stop = survey->values.has_meaningful_word;
    return SLUICE_OK;
}

static sluice_status examine_column(column_survey *survey, imp_table *table, const st_type_def *type, sluice_error *err)
{
    imp_job *job = survey->job;

    PF_TRY(imp_scan_run(&(imp_scan){job, table, IMP_ALL_ROWS, add_cell, survey, .with_malformed = true}, err));
    const imp_finding_note doubt = imp_doubt_later_numbers(job, table, type->name, survey->property->name,
                                                           &survey->values, survey->property->guess);
    if (doubt.text)
        op_warn(job->call, doubt.code, "warning: %s", doubt.text);
    return SLUICE_OK;
}

static sluice_status examine_table(imp_job *job, imp_table *table, const st_type_def *type, sluice_error *err)
{
    table_survey survey = {0};

    IMP_NEW(job, survey.columns, type->property_count + 1);
    for (uint32_t at = 0; at < type->property_count; at++) {
        const st_property *property = &type->properties[at];
        const uint32_t column = find_column(table, type, at);
        bool is_needed = false;
        if (column != IMP_NONE && !imp_find_column_type(job, table, column, type->name, property->name).is_stated)
            PF_TRY(needs_survey(job, type, at, &is_needed, err));
        if (is_needed)
            survey.columns[survey.count++] = (column_survey){job, property, .column = column};
    }
    imp_forget_reads(job);
    if (survey.count == 0)
        return SLUICE_OK;
    PF_TRY(imp_pass_run(
        job, &(imp_pass){&survey, want_all_rows, .tables = table, .table_count = 1, .each = find_values}, err));
    for (uint32_t i = 0; i < survey.count; i++)
        if (survey.columns[i].has_value)
            PF_TRY(examine_column(&survey.columns[i], table, type, err));
    return SLUICE_OK;
}

sluice_status imp_survey_unproven_text(imp_job *job, sluice_error *err)
{
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        const st_type_def *type = find_type(job, &table->given);
        if (type && table->format == WK_FORMAT_CSV)
            PF_TRY(examine_table(job, table, type, err));
    }
    return SLUICE_OK;
}

/* ---- plain numbers after percentages ---- */

typedef struct fraction_search {
    imp_job *job;
    const st_type_def *type;
    uint32_t property;
    bool is_found;
} fraction_search;

static bool is_plain_number(const wk_cell *cell)
{
    const bool may_be_number = cell->kind <= WK_CELL_NUMBER && cell->length > 0;

    return may_be_number && isdigit((unsigned char)cell->text[cell->length - 1]) &&
           !wk_is_zero(cell->text, cell->length);
}

/* Any row of JSON can be the first to have the column. */
static sluice_status find_fraction(void *context, imp_table *table, sluice_error *err)
{
    fraction_search *search = context;
    const uint32_t column = find_column(table, search->type, search->property);

    if (!search->is_found && column != IMP_NONE && imp_has_value(table, column) &&
        is_plain_number(&table->cells[column])) {
        PF_TRY(imp_tally(search->job, &search->is_found, sizeof search->is_found, imp_merge_flags, err));
        search->is_found = true;
    }
    table->stop = search->is_found;
    return SLUICE_OK;
}

/* The loader itself refuses a plain number in CSV if the graph remembers the unit. */
static bool may_hide_fractions(imp_job *job, const imp_table *table, const st_type_def *type, uint32_t property)
{
    const char *name = type->properties[property].name;
    const uint32_t column = find_column(table, type, property);

    if (column == IMP_NONE && table->format != WK_FORMAT_JSONL)
        return false;
    if (table->format != WK_FORMAT_CSV)
        return !wk_find_column_type(&table->dialect, type->name, name).is_stated;
    const wk_column_type given = imp_find_column_type(job, table, column, type->name, name);
    return !given.is_stated && !(given.is_found && strstr(given.heading, "unit:"));
}

sluice_status imp_survey_percentages(imp_job *job, imp_table *table, sluice_error *err)
{
    const st_type_def *type = find_type(job, &table->given);

    if (!type || is_arrow(&table->given))
        return SLUICE_OK;
    for (uint32_t at = 0; at < type->property_count; at++) {
        const st_property *property = &type->properties[at];
        fraction_search search = {job, type, .property = at};
        if (!has_percentages(property) || !may_hide_fractions(job, table, type, at))
            continue;
        PF_TRY(imp_pass_run(
            job, &(imp_pass){&search, want_all_rows, .tables = table, .table_count = 1, .each = find_fraction}, err));
        if (!search.is_found)
            continue;
        const imp_finding_note doubt =
            imp_doubt_unit(job, table, type->name, property->name, &(imp_values){.units = IMP_NO_UNIT},
                           &(imp_spelling){0}, property->guess);
        op_warn(job->call, doubt.code, "warning: %s", doubt.text);
    }
    return SLUICE_OK;
}
