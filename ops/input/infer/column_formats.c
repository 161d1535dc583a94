/*
 * The step of inference that settles how each column is read (import/value_formats.h). It follows the choice of keys and links,
 * whose text is never converted.
 *
 * Its results are the options of the plan's headings, and the dialect of each table, which the record keeps. Every round starts
 * from the dialect that the table was opened with, so the guess of a sample is never taken for a remembered format.
 */
#include "ops/input/import/value_formats.h"
#include "ops/input/infer/questions.h"
#include "store/schema/grow.h"

/* ---- properties ---- */

static const st_property *find_stored(const imp_job *job, const imp_type *type, const imp_property *property,
                                      const st_type_def **ret_type)
{
    *ret_type = type->edge && !type->known ? imp_stored_edges(job, type->name) : type->known;
    const int at = *ret_type ? st_type_find_property(*ret_type, property->name) : -1;
    return at < 0 ? NULL : &(*ret_type)->properties[at];
}

static bool is_key(const imp_job *job, const imp_type *type, const imp_property *property)
{
    const st_type_def *home;
    const st_property *stored = find_stored(job, type, property, &home);

    for (uint32_t i = 0; i < type->key_count; i++)
        if (type->key[i] == property)
            return true;
    return property->end >= 0 || (stored && st_type_key_has(home, (uint32_t)(stored - home->properties)));
}

static bool is_linked(const imp_inference *in, const imp_type *type, const imp_property *property)
{
    IMP_EACH (const imp_link, link, in->links)
        if (link->target == type && link->column && strcmp(link->column, property->name) == 0)
            return true;
    return property->link != NULL;
}

/* Later rows may dispel a doubt, so only all of them can make an import fail. */
static sluice_status add_doubt(imp_inference *in, imp_finding_note doubt, sluice_error *err)
{
    if (!doubt.text)
        return SLUICE_OK;
    if (op_refuses(in->job->call, doubt.code))
        PF_TRY(imp_need_all_rows(in->job, err));
    return imp_add_finding(in, doubt.code, doubt.text, err);
}

static st_type find_stated_type(const wk_column_type *given)
{
    const wk_heading kind = wk_heading_split(given->heading, strlen(given->heading));
    st_type type = WK_UNTYPED;

    (void)wk_heading_type(&kind, &type);
    return type;
}

/* A stated integer type says nothing about the floats that --evolve would make of it. */
static sluice_status check_digits(imp_inference *in, const imp_type *type, const imp_property *property,
                                  const st_property *stored, const wk_column_type *given, sluice_error *err)
{
    const st_type of = st_type_has_items(property->type) ? st_type_item(property->type) : property->type;
    const bool may_widen = stored && imp_evolves(in->job) && stored->type >= ST_INT32 && stored->type <= ST_UINT64 &&
                           imp_values_type(&property->values) == ST_FLOAT64;

    const st_type stated = find_stated_type(given);
    const bool is_accepted = property->declared && !(stated >= ST_INT32 && stated <= ST_UINT64);
    const imp_floats floats = {stored ? stored->type : WK_UNTYPED, !type->edge && is_key(in->job, type, property),
                               property->spelling->options};

    if (is_accepted || !(may_widen || (of == ST_FLOAT64 && property->is_guessed)))
        return SLUICE_OK;
    return add_doubt(in, imp_doubt_digits(in->job, type->name, property->name, &property->values, floats), err);
}

/* ---- columns ---- */

/* In a file with labels, each type has its own. */
static void remember(imp_job *job, const imp_group *group, const imp_property *property, const char *options)
{
    wk_dialect *dialect = &group->source->table->dialect;
    const bool has_labels = group->source->group_count > 1 || group->source->layout.labels[group->edge] != IMP_NONE;
    const char *item = imp_format(job, "%s.%s=%s", has_labels ? group->type->name : "", property->name, options);

    dialect->column_types = imp_put_type_item(job, dialect->column_types, item);
}

static imp_spelling find_spelling(imp_job *job, const imp_group *group, const imp_values *values)
{
    const imp_table *table = group->source->table;

    for (uint32_t i = 0; i < table->count && imp_points_may_separate(table, values); i++)
        if (imp_has_decimal_comma(&group->fields[i].values))
            return (imp_spelling){"{}", .is_doubtful = true};
    return imp_find_spelling(job, table, values);
}

/* Doubts about the values that choose a property's type. */
static sluice_status check_first_values(imp_inference *in, const imp_table *table, const imp_type *type,
                                        const imp_property *property, sluice_error *err)
{
    imp_job *job = in->job;
    const imp_values *values = &property->values;

    PF_TRY(add_doubt(in, imp_doubt_serials(job, table, type->name, property->name, values), err));
    if (property->type != ST_STRING || is_key(job, type, property))
        return SLUICE_OK;
    if (imp_has_only_placeholders(values) &&
        (!values->has_other_spelling || imp_has_numbers_or_dates(job, table, values)))
        PF_TRY(imp_need_all_rows(job, err)); /* numbers or other text may follow the sample */
    PF_TRY(add_doubt(in, imp_doubt_only_words(job, table, type->name, property->name, values), err));
    if (!job->as_loaded || imp_ends_in_id(property->name))
        return SLUICE_OK;
    return add_doubt(in, imp_doubt_unstated_format(job, table, type->name, property->name, values), err);
}

/* Doubts about values that have no word but placeholders, for a property that the graph has. */
static sluice_status check_later_values(imp_inference *in, const imp_table *table, const imp_type *type,
                                        const st_type_def *home, const st_property *stored,
                                        const imp_property *property, sluice_error *err)
{
    bool is_unproven;

    PF_TRY(imp_has_unproven_text(in->job, home, stored, &is_unproven, err));
    if (!is_unproven)
        return SLUICE_OK;
    PF_TRY(imp_need_all_rows(in->job, err)); /* the first values may follow the sample */
    return add_doubt(
        in, imp_doubt_later_numbers(in->job, table, type->name, property->name, &property->values, stored->guess), err);
}

/* Decides by the first column that fills the property. */
static sluice_status settle_property(imp_inference *in, const imp_group *group, uint32_t column, sluice_error *err)
{
    imp_job *job = in->job;
    const imp_table *table = group->source->table;
    const imp_type *type = group->type;
    imp_property *property = group->fields[column].property;
    const st_type_def *home;
    const st_property *stored = find_stored(job, type, property, &home);
    const wk_column_type given = imp_find_column_type(job, table, column, type->name, property->name);
    bool is_untyped = !stored; /* these are its first values */
    imp_spelling *found;

    if (stored && property->values.count > 0)
        PF_TRY(imp_may_retype(job, home, property->name, &is_untyped, err));
    IMP_NEW(job, found, 1);
    property->spelling = found;
    property->is_guessed = !property->declared &&
                           (!stored || stored->guess || st_property_is_inferred(stored) || imp_was_inferred(job, home));
    if (given.is_stated && stored && !is_untyped && !wk_stated_type_fits(find_stated_type(&given), stored->type))
        return imp_refuse_stated_type(table, type->name, property->name, stored->type, err);
    if (!property->declared && is_untyped && imp_is_stored(property))
        PF_TRY(check_first_values(in, table, type, property, err));
    else if (!property->declared && stored && !property->values.has_meaningful_word)
        PF_TRY(check_later_values(in, table, type, home, stored, property, err));
    if (property->declared || job->schema_only || !imp_is_stored(property))
        return check_digits(in, type, property, stored, &given, err);
    const bool is_recalled = stored && given.is_found && imp_trusts_spelling(job, table, &given);
    *found = is_recalled ? imp_recall_spelling(job, &given) : find_spelling(job, group, &property->values);
    if (is_recalled && stored->type != ST_STRING)
        PF_TRY(imp_check_recalled_spelling(job, table, property->name, &property->values, found, err));
    else if (stored && given.is_found && !found->options) /* or the loader would apply the remembered one */
        *found = (imp_spelling){"{}", .is_settled = true};
    const bool is_stored_text = stored && stored->type == ST_STRING && !type->known;
    if (is_key(job, type, property) || is_linked(in, type, property) || is_stored_text || property->type == ST_STRING) {
        if ((!stored || is_stored_text) && found->options && property->values.has_other_spelling)
            property->type = ST_STRING;
        *found = (imp_spelling){0};
    }
    found->is_doubtful |=
        imp_may_be_lists(found, &property->values, property->name) && (!stored || stored->type == ST_STRING);
    /* The loader enforces a remembered unit, but only CSV can have one. */
    const bool is_csv = table->format == WK_FORMAT_CSV;
    const imp_spelling *applied = is_csv ? found : &(imp_spelling){0};
    if (!is_untyped && !(is_recalled && is_csv) && st_type_is_number(stored->type))
        PF_TRY(add_doubt(
            in, imp_doubt_unit(job, table, type->name, property->name, &property->values, applied, stored->guess),
            err));
    if (!is_untyped && stored->guess & ST_GUESS_UNITS && !property->values.units) /* the sample shows no unit yet */
        PF_TRY(imp_need_all_rows(job, err));
    /* Later rows may tell the formats apart, or have integers without the unit. */
    if (found->options && (!found->is_settled || found->is_doubtful || (found->spelling.unit[0] && is_untyped)))
        PF_TRY(imp_need_all_rows(job, err));
    if (found->is_doubtful) {
        const char *hint, *text = imp_ask_of_spelling(job, type->name, property->name, &property->values, found, &hint);
        return imp_ask(job, table, property->values.untyped.line, SLUICE_INPUT_SYNTAX, hint, err, "%s", text);
    }
    if (imp_spelling_converts(found, property->type))
        (void)imp_respell_values(&property->values, &found->spelling);
    return check_digits(in, type, property, stored, &given, err);
}

/* Another file may have decided the spelling, and may have had another delimiter. */
static void apply_spelling(imp_job *job, const imp_group *group, imp_field *field)
{
    const imp_table *table = group->source->table;
    const imp_property *property = field->property;
    const imp_spelling *found = property->spelling;
    const bool is_between_commas = table->dialect.delimiter == ',';
    const bool is_text = table->format == WK_FORMAT_CSV || (table->json && found->spelling.date_format);

    if (!found->options || !is_text || field->suffix[0] || property->type == ST_STRING)
        return;
    if (found->spelling.decimal_comma && is_between_commas)
        return;
    const bool was_found_between_commas = group->type->first->source->table->dialect.delimiter == ',';
    if (found->spelling.thousands && was_found_between_commas && !is_between_commas &&
        imp_find_spelling(job, table, &field->values).is_doubtful)
        return; /* so the loader refuses those values */
    if (found->is_settled && !table->json)
        remember(job, group, property, found->options);
    if (!imp_spelling_converts(found, property->type))
        return;
    field->spelling = &found->spelling;
    field->suffix = imp_format(job, ":%s%s", st_type_name(property->type), found->options);
    if (found->is_settled && table->json) /* a load converts the strings of JSON only to a type that it is told */
        remember(job, group, property, field->suffix + 1);
}

/* ---- words for null ---- */

static bool has_only_new_types(const imp_job *job, const imp_source *source)
{
    for (uint32_t i = 0; i < source->group_count; i++) {
        const imp_type *type = source->groups[i]->type;
        if (type->known || (type->edge && imp_stored_edges(job, type->name)))
            return false;
    }
    return true;
}

/* Of a column of text that is no key. A property that is added to an older type needs an option of its own. */
static void apply_null_words(imp_job *job, const imp_group *group, uint32_t column)
{
    static const char option[] = "{null:words}";
    imp_table *table = group->source->table;
    imp_field *field = &group->fields[column];
    imp_property *property = field->property;
    const st_type_def *home;

    if (property->declared) {
        if (table->dialect.null_words && !field->suffix[0])
            field->suffix = ":string"; /* it keeps those words */
        return;
    }
    const wk_column_type given = imp_find_column_type(job, table, column, group->type->name, property->name);
    const st_property *stored = find_stored(job, group->type, property, &home);
    const bool is_guessed = stored && stored->guess && !table->given.is_exported; /* an export has no words for null */
    const bool has_option = !table->dialect.null_words && (!stored || is_guessed || strstr(given.heading, option));
    if (has_option) {
        field->suffix = imp_format(job, ":string%s", option);
        remember(job, group, property, option);
    }
    field->reads_null_words = has_option || table->dialect.null_words;
    if (!field->reads_null_words)
        return;
    property->values.count -= field->values.sure_nulls;
    property->values.null_words -= field->values.sure_nulls;
}

static uint32_t list_null_words(const imp_source *source)
{
    uint32_t words = 0;

    for (uint32_t g = 0; g < source->group_count; g++)
        for (uint32_t i = 0; i < source->table->count; i++) {
            const imp_field *field = &source->groups[g]->fields[i];
            if (field->property && field->property->type != ST_STRING)
                words |= field->values.words;
            else if (field->reads_null_words)
                words |= field->values.words & WK_WORDS_SURE;
        }
    return words & ~WK_WORD_BLANK;
}

static sluice_status check_null_words(imp_inference *in, const imp_group *group, sluice_error *err)
{
    const imp_table *table = group->source->table;

    for (uint32_t i = 0; i < table->count; i++) {
        const imp_field *field = &group->fields[i];
        const imp_property *property = field->property;
        if (!property || property->declared || property->type != ST_STRING ||
            !(field->reads_null_words || table->dialect.null_words))
            continue;
        const uint32_t words =
            field->values.words & group->source->null_words & ~(field->reads_null_words ? WK_WORDS_SURE : 0);
        const char *name = property->end >= 0 ? table->columns[i].name : property->name;
        PF_TRY(add_doubt(in, imp_doubt_words(in->job, table, group->type->name, name, words), err));
    }
    return SLUICE_OK;
}

/* ---- the step ---- */

static sluice_status settle_group(imp_inference *in, const imp_group *group, bool *used, sluice_error *err)
{
    imp_job *job = in->job;
    imp_table *table = group->source->table;

    for (uint32_t i = 0; i < table->count; i++) {
        imp_field *field = &group->fields[i];
        if (!field->property)
            continue;
        const wk_column_type given = imp_find_column_type(job, table, i, group->type->name, field->property->name);
        imp_mark_type_item(job, &given, used);
        if (!field->property->spelling)
            PF_TRY(settle_property(in, group, i, err));
        apply_spelling(job, group, field);
        if (table->format == WK_FORMAT_CSV && !job->schema_only && field->property->type == ST_STRING &&
            imp_is_stored(field->property) && !is_key(job, group->type, field->property))
            apply_null_words(job, group, i);
    }
    return SLUICE_OK;
}

void imp_forget_formats(imp_job *job)
{
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        const wk_dialect opened = co_load_dialect(&job->options, &table->given);
        table->dialect.null_words = opened.null_words;
        table->dialect.column_types = opened.column_types;
    }
}

sluice_status imp_settle_formats(imp_inference *in, sluice_error *err)
{
    imp_job *job = in->job;
    bool *used;

    PF_TRY(imp_new_type_marks(job, &used, err));
    for (imp_source *source = in->sources; source < in->sources + job->table_count; source++) {
        source->table->dialect.null_words |=
            source->table->format == WK_FORMAT_CSV && !job->schema_only && has_only_new_types(job, source);
        for (uint32_t g = 0; g < source->group_count; g++)
            PF_TRY(settle_group(in, source->groups[g], used, err));
        source->null_words = list_null_words(source);
        for (uint32_t g = 0; g < source->group_count; g++)
            PF_TRY(check_null_words(in, source->groups[g], err));
    }
    return imp_check_type_items(job, used, err);
}
