/* See value_formats.h. */
#include "ops/input/import/value_formats.h"

#include "ops/input/import/recall.h"
#include "ops/input/import/record.h"
#include "store/labels/declared.h"
#include "store/labels/source.h"
#include <ctype.h>

#define BIT(n) (1u << (n))

/* ---- --type ---- */

wk_column_type imp_find_column_type(imp_job *job, const imp_table *table, uint32_t column, const char *type,
                                    const char *property)
{
    const wk_dialect *dialect = &table->dialect;

    if (!dialect->stated_types && !dialect->column_types)
        return (wk_column_type){0};
    const wk_name name = imp_heading_of(table, column).name;
    const wk_column_type of_column =
        wk_find_column_type(dialect, type, imp_format(job, "%.*s", (int)name.length, name.text));
    const wk_column_type of_property = wk_find_column_type(dialect, type, property);
    return of_column.is_stated || !of_property.item.text ? of_column : of_property;
}

const char *imp_type_flag(imp_job *job, const char *type, const char *column, const char *kind)
{
    char word[PF_WORD_BYTES];

    type = imp_without_type_prefix(type);
    const int length = (int)strlen(type) - (type[0] == '[');
    const int start = (int)strspn(type, "[:");

    return imp_format(job, "--type %s",
                      pf_word(word, imp_format(job, "%.*s.%s=%s", length - start, type + start, column, kind)));
}

sluice_status imp_refuse_stated_type(const imp_table *table, const char *type, const char *property, st_type stored,
                                     sluice_error *err)
{
    return imp_fail(table, 0, SLUICE_CONSTRAINT_TYPE, "change the property's type first", err,
                    "--type: %s.%s has the type %s", type, property, st_type_name(stored));
}

sluice_status imp_new_type_marks(imp_job *job, bool **ret_used, sluice_error *err)
{
    IMP_NEW(job, *ret_used, imp_option(job, "type")->number + 1);
    return SLUICE_OK;
}

void imp_mark_type_item(const imp_job *job, const wk_column_type *given, bool *used)
{
    const op_value *items = imp_option(job, "type");

    for (uint64_t i = 0; given->is_stated && i < items->number; i++)
        used[i] |= imp_equals(given->item, items->items[i]);
}

sluice_status imp_check_type_items(const imp_job *job, const bool *used, sluice_error *err)
{
    const op_value *items = imp_option(job, "type");

    for (uint64_t i = 0; i < items->number; i++)
        if (!used[i])
            return pf_fail_private(err, SLUICE_USAGE, "an option fits no input",
                                   "--type %s: no input has this type and column", items->items[i]);
    return SLUICE_OK;
}

const char *imp_put_type_item(imp_job *job, const char *items, const char *item)
{
    const size_t name = (size_t)(strrchr(item, '=') - item) + 1;
    const char *all = item;

    for (const char *at = items; at; at = at[0] ? at + 1 : NULL) {
        const wk_name own = {at, strcspn(at, "\n")};
        if (imp_equals(own, item))
            return items;
        if (strncmp(at, item, name) != 0)
            all = imp_format(job, "%s\n%.*s", all, (int)own.length, own.text);
        at += own.length;
    }
    return all;
}

/* ---- types that nobody has declared ---- */

/* The words for null belong to the properties, so they hold for every input, unlike the format of a file. */
static bool reads_null_words(const imp_job *job, const st_type_def *type)
{
    const imp_record *record = imp_recalled_record(job);

    for (size_t i = 0; type && record && i < record->readings.count; i++)
        if (record->readings.items[i].dialect.null_words && imp_has_filled(&record->readings.items[i], type))
            return true;
    return false;
}

bool imp_was_inferred(const imp_job *job, const st_type_def *type)
{
    const imp_record *record = imp_recalled_record(job);

    return type && record && imp_record_has_inferred(record, type);
}

/* An export writes no leading zeros, so somebody has edited such a value. */
wk_codes imp_choose_codes(const imp_job *job, const st_type_def *type)
{
    if (job->exported)
        return WK_CODES_REFUSED;
    return imp_was_inferred(job, type) ? WK_CODES_NEED_TYPE : WK_CODES_CONVERTED;
}

bool imp_guards_floats(const imp_job *job)
{
    return op_refuses(job->call, OP_WARN_SPELLING_LOST) && op_refuses(job->call, OP_WARN_VALUE_ROUNDED);
}

static bool has_only_words(const imp_values *values)
{
    return values->null_words >= values->count && values->words & ~(WK_WORD_BLANK | WK_WORDS_SURE);
}

bool imp_has_only_placeholders(const imp_values *values)
{
    return values->has_word && !values->has_meaningful_word;
}

/* Do placeholders make text of numbers, dates or bools? In CSV only those without quotes count, because --null reads no
 * others. In JSON only numbers and bools count, since a string is stored as it is written. */
static bool is_text_by_placeholders(imp_job *job, const imp_table *table, const imp_values *values)
{
    if (!imp_has_only_placeholders(values))
        return false;
    if (values->kinds & (BIT(WK_CELL_NUMBER) | BIT(WK_CELL_BOOL)))
        return !values->has_other_spelling && values->kinds < BIT(WK_CELL_LIST);
    if (values->kinds != BIT(WK_CELL_BARE))
        return false;
    if (!values->has_other_spelling)
        return values->typed > 0;
    imp_values others = *values;
    others.has_word = false;
    return imp_find_spelling(job, table, &others).options != NULL;
}

st_guess imp_make_guess(st_type type, const imp_values *values)
{
    const imp_digits *digits = &values->digits;

    if (type == ST_STRING) {
        const bool has_digits = values->typed > 0 || values->has_other_spelling;
        const bool may_be_empty = has_only_words(values) || (!has_digits && imp_has_only_placeholders(values));
        return may_be_empty ? ST_GUESSED | ST_GUESS_WORDS : ST_GUESSED;
    }
    /* Zeros among unequal decimals were allowed, so they tell no values apart. */
    const bool has_even_zeros = digits->changes & BIT(WK_CHANGE_ZEROS) && __builtin_popcount(digits->decimals) == 1;
    const unsigned zeros = type == ST_FLOAT64 && has_even_zeros ? ST_GUESS_ZEROS : 0;
    return (st_guess)(st_make_guess(digits->decimals) | zeros | (values->units & ~IMP_NO_UNIT) << ST_FIRST_UNIT);
}

void imp_guard_unsurveyed(const imp_job *job, co_load_input *input)
{
    input->remap.guards_formats = job->options.skip_bad_rows;
    input->remap.guards_floats = imp_guards_floats(job);
    input->remap.reads_guessed_nulls = !input->is_exported && !input->defaults;
    input->remap.was_imported = input->defaults != NULL;
    input->remap.finds_quoted_nulls = !input->is_exported;
}

static const st_type_def *find_named_type(const imp_job *job, const char *name)
{
    return st_schema_find(job->base, name + (name[0] == ':'));
}

void imp_guard_input(const imp_job *job, co_load_input *input)
{
    const st_type_def *type = find_named_type(job, imp_without_type_prefix(input->type));

    input->remap.codes = input->is_exported ? WK_CODES_REFUSED : imp_choose_codes(job, type);
    imp_guard_unsurveyed(job, input);
    input->reads_null_words = input->remap.reads_guessed_nulls && reads_null_words(job, type);
}

sluice_status imp_guard_load(imp_job *job, sluice_error *err)
{
    co_load_input *inputs = (void *)job->inputs.data;
    bool *used;

    if (!job->base)
        return SLUICE_OK;
    PF_TRY(imp_new_type_marks(job, &used, err));
    for (co_load_input *input = inputs; input < inputs + job->options.input_count; input++) {
        const char *name = imp_without_type_prefix(input->type);
        const st_type_def *type = find_named_type(job, name);
        imp_guard_input(job, input);
        for (uint32_t i = 0; type && i < type->property_count; i++) {
            const wk_column_type given = wk_find_column_type(&job->options.dialect, name, type->properties[i].name);
            imp_mark_type_item(job, &given, used);
        }
    }
    return job->base->open ? SLUICE_OK : imp_check_type_items(job, used, err); /* otherwise the binder checks them */
}

/* A relationship type may have become several types, one for each pair of endpoints. */
static void mark_guess(imp_job *job, const imp_type *inferred, const imp_property *property)
{
    for (st_type_def *type = job->schema->types; type < job->schema->types + job->schema->type_count; type++) {
        const char *name = type->edge && !type->shared ? st_type_label(type, 0) : type->name;
        const int at = strcmp(inferred->name, name) == 0 ? st_type_find_property(type, property->name) : -1;
        if (at < 0 || type->properties[at].type != property->type || st_property_is_hidden(&type->properties[at]))
            continue;
        const bool is_text = property->type == ST_STRING;
        if (is_text && (job->schema_only || st_type_key_has(type, (uint32_t)at))) /* NULL was taken for a value */
            continue;
        const st_type_def *known = job->base ? st_schema_find(job->base, type->name) : NULL;
        const int stored = known ? st_type_find_property(known, property->name) : -1;
        if (stored < 0 || (known->properties[stored].type == ST_STRING && !is_text))
            type->properties[at].guess = imp_make_guess(property->type, &property->values);
    }
}

void imp_mark_guesses(imp_job *job)
{
    if (job->exported)
        st_schema_copy_guesses(job->exported, job->schema);
    if (!job->inference)
        return;
    IMP_EACH (const imp_type, type, job->inference->types)
        IMP_EACH (const imp_property, property, type->properties)
            if (!property->declared && (st_type_is_number(property->type) || property->type == ST_STRING))
                mark_guess(job, type, property);
}

/* ---- spellings ---- */

wk_spelling imp_make_spelling(imp_marks marks, const char *unit)
{
    wk_spelling spelling = {.decimal_comma = marks == IMP_DECIMAL_COMMA, .thousands = marks == IMP_THOUSANDS_COMMA};

    PF_ASSERT(strlen(unit) < sizeof spelling.unit);
    memcpy(spelling.unit, unit, strlen(unit));
    return spelling;
}

static const char *name_first_unit(unsigned units)
{
    return units & ~IMP_NO_UNIT ? imp_units[__builtin_ctz(units)] : "";
}

const char *imp_find_unit(const imp_values *values)
{
    return name_first_unit(values->units);
}

/* Of a heading, for these values in these marks. */
static const char *format_options(imp_job *job, const imp_values *values, imp_marks marks)
{
    const char *unit = imp_find_unit(values),
               *option = marks == IMP_DECIMAL_COMMA ? "decimal:comma" : "thousands:comma";

    return unit[0] ? imp_format(job, "{unit:%s,%s}", unit, option) : imp_format(job, "{%s}", option);
}

/* A year of two digits does not tell its century, or even which part it is. */
static imp_spelling find_date_format(imp_job *job, const imp_values *values)
{
    const uint64_t formats = ~values->unfit_dates;
    const char *format = wk_first_date_format(formats);
    const bool is_alone = __builtin_popcountll(formats) == 1;

    if (strstr(format, "%y"))
        return (imp_spelling){0};
    return (imp_spelling){imp_format(job, strchr(format, ',') ? "{format:'%s'}" : "{format:%s}", format),
                          {.date_format = format},
                          .is_doubtful = !is_alone && values->dates_differ,
                          .is_settled = is_alone};
}

/* Phone numbers and IP addresses have groups of three digits too, but unlike amounts they are all equally long. */
static bool look_like_codes(const imp_values *values)
{
    const bool are_integers = ~values->marked[IMP_DECIMAL_COMMA].unnatural & BIT(ST_INT64) ||
                              ~values->marked[IMP_THOUSANDS_COMMA].unnatural & BIT(ST_INT64);

    return are_integers && __builtin_popcount(values->lengths) == 1 && values->lengths >= BIT(strlen("555 123 456"));
}

static bool suggests_decimal_comma(const wk_dialect *dialect)
{
    return dialect->delimiter == ';' || (dialect->column_types && strstr(dialect->column_types, "decimal:comma}"));
}

/* Between commas, a comma is never a decimal mark. A point may be something else only where a decimal comma is likely. */
static imp_spelling find_marks(imp_job *job, const imp_table *table, const imp_values *values)
{
    const bool has_comma = imp_marks_fit(values, IMP_DECIMAL_COMMA) && table->dialect.delimiter != ',';
    const bool has_point = imp_marks_fit(values, IMP_THOUSANDS_COMMA);
    const bool is_doubtful = has_comma && has_point && values->has_marks;

    if (!values->has_other_spelling && suggests_decimal_comma(&table->dialect) && has_point && values->has_marks)
        return (imp_spelling){"{}", .is_doubtful = is_doubtful, .is_settled = !is_doubtful};
    const char *unit = imp_find_unit(values);
    if (!values->has_other_spelling || (!has_comma && !has_point) || (!unit[0] && look_like_codes(values)))
        return (imp_spelling){0};
    const bool has_only_commas = (values->signs & (IMP_SIGN_COMMAS | IMP_SIGN_AMOUNT)) == IMP_SIGN_COMMAS;
    const imp_marks marks = has_comma ? IMP_DECIMAL_COMMA : IMP_THOUSANDS_COMMA;
    return (imp_spelling){format_options(job, values, marks), imp_make_spelling(marks, unit), is_doubtful,
                          .is_settled = has_comma != has_point,
                          .may_be_lists = !has_comma && !unit[0] && has_only_commas};
}

/* JSON has no dates, so they are sought in its strings. Not so in the export of a graph, whose strings were strings. */
static bool are_json_strings(const imp_table *table, const imp_values *values)
{
    return table->json && !table->envelope && !table->converted && values->kinds == BIT(WK_CELL_STRING);
}

imp_spelling imp_find_spelling(imp_job *job, const imp_table *table, const imp_values *values)
{
    const wk_spelling *stated = &table->dialect.spelling;
    const bool is_csv = table->format == WK_FORMAT_CSV && values->kinds < BIT(WK_CELL_STORED);

    if ((!is_csv && !are_json_strings(table, values)) || values->has_word)
        return (imp_spelling){0};
    const bool are_dates = values->has_other_spelling && ~values->unfit_dates;
    if (are_dates && !stated->date_format)
        return find_date_format(job, values);
    if (is_csv && !are_dates && !stated->decimal_comma)
        return find_marks(job, table, values);
    if (is_csv && imp_find_unit(values)[0] && imp_marks_fit(values, IMP_DECIMAL_COMMA) && stated->decimal_comma)
        return (imp_spelling){format_options(job, values, IMP_DECIMAL_COMMA),
                              .spelling = imp_make_spelling(IMP_DECIMAL_COMMA, imp_find_unit(values))};
    return (imp_spelling){0};
}

bool imp_may_be_lists(const imp_spelling *found, const imp_values *values, const char *column)
{
    size_t start = strlen(column); /* of its last word, as in `tag_ids` or `ParentIds` */

    while (start > 0 && islower((unsigned char)column[start - 1]))
        start--;
    while (start > 0 && isupper((unsigned char)column[start - 1]))
        start--;
    const bool are_integers = found->spelling.thousands && !found->spelling.unit[0] &&
                              values->signs & IMP_SIGN_COMMAS &&
                              ~values->marked[IMP_THOUSANDS_COMMA].unnatural & BIT(ST_INT64);
    return found->may_be_lists ||
           (are_integers && wk_is_one_of(column + start, strlen(column + start), "ids list codes keys tags"));
}

bool imp_points_may_separate(const imp_table *table, const imp_values *values)
{
    return table->format == WK_FORMAT_CSV && table->dialect.delimiter != ',' &&
           !table->dialect.spelling.decimal_comma && !values->has_word && !values->has_other_spelling &&
           values->has_marks && imp_marks_fit(values, IMP_DECIMAL_COMMA);
}

bool imp_has_decimal_comma(const imp_values *values)
{
    return !values->has_word && values->has_other_spelling && values->has_marks &&
           imp_marks_fit(values, IMP_DECIMAL_COMMA) && !imp_marks_fit(values, IMP_THOUSANDS_COMMA);
}

bool imp_trusts_spelling(imp_job *job, const imp_table *table, const wk_column_type *found)
{
    const imp_reading *earlier = imp_recalled_reading(job, table);

    if (!earlier || strstr(found->heading, "{format:") || strstr(found->heading, "{null:"))
        return true;
    const bool has_same_delimiter =
        !earlier->dialect.delimiter || earlier->dialect.delimiter == table->dialect.delimiter;
    return has_same_delimiter && earlier->file == imp_file_hash(job, table->given.path);
}

sluice_status imp_check_recalled_spelling(imp_job *job, const imp_table *table, const char *column,
                                          const imp_values *values, const imp_spelling *recalled, sluice_error *err)
{
    const imp_spelling own = imp_find_spelling(job, table, values);

    if (!job->options.skip_bad_rows || !own.is_settled || strcmp(own.options, recalled->options) == 0 ||
        (recalled->spelling.thousands && strcmp(own.options, "{}") == 0))
        return SLUICE_OK;
    return imp_fail(
        table, 0, SLUICE_CONSTRAINT_TYPE, "import it without skipping rows, to learn how to state its format", err,
        "column %s has another format than in earlier files, so the rows that are not skipped would be misread",
        column);
}

imp_spelling imp_recall_spelling(imp_job *job, const wk_column_type *found)
{
    const wk_heading kind = wk_heading_split(found->heading, strlen(found->heading));
    imp_spelling recalled = {imp_format(job, "%s", found->heading + 1), .is_settled = true};
    wk_target target = {0};

    if (!wk_heading_style(kind, strstr(found->heading, "{format:") ? ST_DATE : ST_FLOAT64, &target))
        recalled.spelling = target.spelling;
    if (recalled.spelling.date_format)
        recalled.spelling.date_format = imp_format(job, "%s", target.format);
    free(target.format);
    return recalled;
}

bool imp_spelling_converts(const imp_spelling *found, st_type type)
{
    if (type == WK_UNTYPED)
        return false;
    return wk_spelling_applies(&found->spelling, st_type_is_number(type) ? ST_FLOAT64 : type);
}

st_type imp_respell_values(imp_values *values, const wk_spelling *spelling)
{
    const imp_marks marks = spelling->decimal_comma ? IMP_DECIMAL_COMMA : IMP_THOUSANDS_COMMA;

    if (spelling->date_format) {
        const bool has_time =
            strstr(spelling->date_format, "%M") || values->unnatural == ~(BIT(ST_TIMESTAMP) | BIT(ST_STRING));
        values->unnatural = ~(BIT(ST_TIMESTAMP) | (has_time ? 0 : BIT(ST_DATE)));
    } else if (!spelling->decimal_comma && !spelling->thousands) {
        return imp_values_type(values);
    } else if (imp_marks_fit(values, marks)) {
        values->unnatural = values->marked[marks].unnatural;
        values->digits = values->marked[marks].digits;
    } else {
        return ST_FLOAT64;
    }
    values->impossible = values->unnatural;
    memset(values->shapes, 0, sizeof values->shapes);
    values->typed = values->count - values->null_words;
    values->untyped = (imp_example){0};
    return values->unnatural ? imp_values_type(values) : ST_FLOAT64;
}

void imp_note_spelling(imp_job *job, const char *type, const char *column, st_type of, const imp_spelling *found)
{
    if (found && found->options && imp_spelling_converts(found, of))
        op_warn(job->call, OP_WARN_VALUE_CONVERTED, "%s.%s is read as %s%s; to keep the text, add %s", type, column,
                st_type_name(of), found->options, imp_type_flag(job, type, column, "string"));
}

const char *imp_ask_of_spelling(imp_job *job, const char *type, const char *column, const imp_values *values,
                                const imp_spelling *found, const char **ret_hint)
{
    const char *as_text = imp_type_flag(job, type, column, "string");

    if (found->spelling.date_format) {
        *ret_hint = imp_format(job, "%s; %s keeps the text", wk_date_formats_hint(~values->unfit_dates), as_text);
        return imp_format(job, "column %s: all dates, such as %s, may begin with the day or with the month", column,
                          values->untyped.shown);
    }
    if (imp_may_be_lists(found, values, column)) {
        *ret_hint = imp_format(job, "for thousands, add %s; %s keeps the text",
                               imp_type_flag(job, type, column, "int64{thousands:comma}"), as_text);
        return imp_format(job, "column %s: the commas in %s may separate thousands, or the items of a list", column,
                          values->untyped.shown);
    }
    if (values->has_other_spelling) {
        const char *flags[IMP_MARKS];
        for (imp_marks marks = 0; marks < IMP_MARKS; marks++)
            flags[marks] =
                imp_type_flag(job, type, column, imp_format(job, "float64%s", format_options(job, values, marks)));
        *ret_hint = imp_format(job, "for a decimal comma, add %s; for commas between thousands, add %s",
                               flags[IMP_DECIMAL_COMMA], flags[IMP_THOUSANDS_COMMA]);
        return imp_format(job, "column %s: the mark in %s may be decimal, or separate thousands", column,
                          values->untyped.shown);
    }
    *ret_hint = imp_format(job, "for thousands, add %s; for a decimal point, add %s",
                           imp_type_flag(job, type, column, "int64{decimal:comma}"),
                           imp_type_flag(job, type, column, "float64"));
    return imp_format(job, "column %s: three digits follow each point, so it may be decimal, or separate thousands",
                      column);
}

/* ---- doubts ---- */

imp_finding_note imp_doubt_digits(imp_job *job, const char *type, const char *column, const imp_values *values,
                                  imp_floats floats)
{
    const st_type stored = floats.stored;
    const imp_digits *digits = &values->digits;
    const bool is_list = values->kinds & BIT(WK_CELL_LIST);
    op_warning code = OP_WARN_VALUE_ROUNDED;
    const char *cause;
    wk_change change;

    if (digits->changes & BIT(change = WK_CHANGE_DIGITS)) {
        cause = "has more digits than a float holds";
    } else if (digits->changes & BIT(change = WK_CHANGE_SHORTENED) && !digits->has_fraction && stored != ST_FLOAT64) {
        cause = "looks like an integer that a spreadsheet has rounded";
    } else if (digits->changes & BIT(change = WK_CHANGE_ZEROS) && wk_may_be_versions(digits->decimals)) {
        cause = imp_format(job,
                           "loses its trailing zeros as a float, and the values have from %d to %d decimals, so "
                           "versions such as 1.1 and 1.10 would be equal",
                           __builtin_ctz(digits->decimals), 31 - __builtin_clz(digits->decimals));
        code = OP_WARN_SPELLING_LOST;
    } else if (digits->changes & BIT(change = WK_CHANGE_ZEROS) && floats.is_key) {
        cause = "loses its trailing zeros as a float, so it may name the node of another key";
        code = OP_WARN_SPELLING_LOST;
    } else {
        return (imp_finding_note){0};
    }
    const char *as_text = imp_type_flag(job, type, column, is_list ? "json" : "string");
    const char *as_floats =
        imp_type_flag(job, type, column,
                      is_list ? "list<float64>" : imp_format(job, "float64%s", floats.options ? floats.options : ""));
    const char *remedy = stored == ST_FLOAT64 ? "confirm its guessed type with" : "add";
    return (imp_finding_note){code,
                              imp_format(job, "%s %s; if %s.%s holds floats, %s %s%s", values->changed[change], cause,
                                         type, column, remedy, as_floats,
                                         stored == WK_UNTYPED ? imp_format(job, "; %s keeps the text", as_text) : "")};
}

/* Has it such a word, as `start_date`, `OrderDate` and `created` do, but not `update`? */
static bool is_named_like_date(const char *name)
{
    static const char words[] = "date dob birthday birthdate created updated modified joined";

    for (size_t start = 0, end = 1; name[start]; end++) {
        const bool has_letters = isalpha((unsigned char)name[start]) && isalpha((unsigned char)name[end]);
        if (has_letters && !(islower((unsigned char)name[end - 1]) && isupper((unsigned char)name[end])))
            continue;
        if (wk_is_one_of(name + start, end - start, words))
            return true;
        start = end;
    }
    return false;
}

imp_finding_note imp_doubt_serials(imp_job *job, const imp_table *table, const char *type, const char *column,
                                   const imp_values *values)
{
    const bool has_times = values->signs & IMP_SIGN_TIME;

    if (table->format != WK_FORMAT_CSV || values->has_word || (values->signs & ~IMP_SIGN_TIME) != IMP_SIGN_SERIAL ||
        (!has_times && !is_named_like_date(column)))
        return (imp_finding_note){0};
    return (imp_finding_note){OP_WARN_VALUE_UNFIT,
                              imp_format(job,
                                         "%s: column %s has numbers of five digits, which a spreadsheet writes for "
                                         "dates; format those cells as dates and save "
                                         "the file again, or keep them with %s",
                                         table->given.path, column,
                                         imp_type_flag(job, type, column, st_type_name(imp_values_type(values))))};
}

/* Plain numbers are the same amounts of a currency, but may be the fractions that percentages stand for. */
imp_finding_note imp_doubt_unit(imp_job *job, const imp_table *table, const char *type, const char *column,
                                const imp_values *values, const imp_spelling *found, st_guess guess)
{
    const char *earlier = name_first_unit(guess >> ST_FIRST_UNIT), *own = found->spelling.unit;
    const bool lacks_percent = strcmp(earlier, "%") == 0 && values->units == IMP_NO_UNIT;

    if (own[0] ? strcmp(own, earlier) == 0 : !lacks_percent)
        return (imp_finding_note){0};
    const char *kind = imp_format(job, "float64%s", own[0] ? found->options : "");
    return (imp_finding_note){
        OP_WARN_VALUE_UNFIT,
        imp_format(job, "%s: column %s has %s%s, but its earlier values had %s%s; if the numbers mean the same, add %s",
                   table->given.path, column, own[0] ? "the unit " : "no unit", own, earlier[0] ? "the unit " : "none",
                   earlier, imp_type_flag(job, type, column, kind))};
}

imp_finding_note imp_doubt_unstated_format(imp_job *job, const imp_table *table, const char *type, const char *column,
                                           const imp_values *values)
{
    const imp_spelling found = imp_find_spelling(job, table, values);
    imp_values respelled = *values;
    const char *hint, *text;

    if (!values->has_other_spelling || !found.options)
        return (imp_finding_note){0};
    if (found.is_doubtful || imp_may_be_lists(&found, values, column)) {
        text = imp_ask_of_spelling(job, type, column, values, &found, &hint);
    } else {
        const char *kind =
            imp_format(job, "%s%s", st_type_name(imp_respell_values(&respelled, &found.spelling)), found.options);
        text = imp_format(job, "column %s: %s would be stored as text", column, values->untyped.shown);
        hint = imp_format(job, "to convert it, add %s; %s keeps the text", imp_type_flag(job, type, column, kind),
                          imp_type_flag(job, type, column, "string"));
    }
    return (imp_finding_note){OP_WARN_VALUE_UNFIT, imp_format(job, "%s: %s; %s", table->given.path, text, hint)};
}

static imp_finding_note doubt_word(imp_job *job, const imp_table *table, const char *type, const char *column,
                                   const char *word, const char *cause)
{
    char quoted[PF_WORD_BYTES];
    const char *flags = "";

    for (const char *at = table->dialect.null_token; at; at = at[0] ? at + 1 : NULL) { /* the flag replaces them */
        const int length = (int)strcspn(at, "\n");
        flags = imp_format(job, "%s --null %s", flags, pf_word(quoted, imp_format(job, "%.*s", length, at)));
        at += length;
    }
    return (imp_finding_note){OP_WARN_WORD_AS_NULL,
                              imp_format(job,
                                         "%s: column %s: %s is read as text, but %s; if it is "
                                         "null, add%s --null %s, and otherwise %s",
                                         table->given.path, column, word, cause, flags, pf_word(quoted, word),
                                         imp_type_flag(job, type, column, "string"))};
}

imp_finding_note imp_doubt_words(imp_job *job, const imp_table *table, const char *type, const char *column,
                                 uint32_t words)
{
    if (!words)
        return (imp_finding_note){0};
    return doubt_word(job, table, type, column, wk_first_null_word(words), "as null in other columns");
}

/* Of a column for which is_text_by_placeholders holds. */
static imp_finding_note doubt_placeholder(imp_job *job, const imp_table *table, const char *type, const char *column,
                                          const imp_values *values)
{
    const char *word = imp_format(job, "%.*s", (int)sizeof values->placeholder, values->placeholder);

    if (values->kinds == BIT(WK_CELL_BARE))
        return doubt_word(job, table, type, column, word, "then the column's other values are text too");
    return (imp_finding_note){OP_WARN_WORD_AS_NULL,
                              imp_format(job,
                                         "%s: column %s: \"%s\" is text, so the column's other values would be stored "
                                         "as text too; if it is null, write null in the file, and otherwise add %s",
                                         table->given.path, column, word, imp_type_flag(job, type, column, "string"))};
}

/* A single value shows nothing, or no row about Namibia could be the first. Then imp_doubt_later_numbers asks. */
imp_finding_note imp_doubt_only_words(imp_job *job, const imp_table *table, const char *type, const char *column,
                                      const imp_values *values)
{
    if (is_text_by_placeholders(job, table, values))
        return doubt_placeholder(job, table, type, column, values);
    if (values->count < 2 || !has_only_words(values))
        return (imp_finding_note){0};
    return doubt_word(job, table, type, column, wk_first_null_word(values->words & ~(WK_WORD_BLANK | WK_WORDS_SURE)),
                      "the column has no other value, so later numbers would be text too");
}

bool imp_has_numbers_or_dates(imp_job *job, const imp_table *table, const imp_values *values)
{
    const bool has_own_type = values->typed > 0 && imp_values_type(values) != ST_STRING;

    return has_own_type || is_text_by_placeholders(job, table, values) || imp_find_spelling(job, table, values).options;
}

imp_finding_note imp_doubt_later_numbers(imp_job *job, const imp_table *table, const char *type, const char *column,
                                         const imp_values *values, st_guess guess)
{
    if (!imp_has_numbers_or_dates(job, table, values))
        return (imp_finding_note){0};
    if (!(guess & ST_GUESS_WORDS))
        return (imp_finding_note){OP_WARN_VALUE_UNFIT,
                                  imp_format(job,
                                             "%s: column %s would be stored as text, only because it was empty so far; "
                                             "to give it the type of these values, add --evolve, and otherwise %s",
                                             table->given.path, column, imp_type_flag(job, type, column, "string"))};
    return (imp_finding_note){
        OP_WARN_WORD_AS_NULL,
        imp_format(job,
                   "%s: column %s would be stored as text, only because its first file had a word "
                   "such as NA or unknown; if that was null, drop the property with `schema apply` and add "
                   "--evolve, and otherwise add %s",
                   table->given.path, column, imp_type_flag(job, type, column, "string"))};
}

/* ---- files that quote every field ---- */

/* APOC quotes all but some of its own columns. */
static sluice_status find_quotes(const imp_table *table, bool *ret_quotes, sluice_error *err)
{
    const bool is_from_apoc =
        imp_column_find(table, "_id", 0) != IMP_NONE && imp_column_find(table, "_labels", 0) != IMP_NONE;

    if (is_from_apoc)
        return wk_begins_with_quote(&table->input, ret_quotes, err);
    return wk_quotes_every_field(&table->input, table->count - table->partition_columns, ret_quotes, err);
}

/* Does the table fill types that are new? */
static bool has_undeclared_target(const imp_job *job, const imp_table *table)
{
    const char *name = table->given.type[0] ? table->given.type : table->stem;
    const st_type_def *type = job->base ? st_schema_find(job->base, imp_without_type_prefix(name)) : NULL;
    imp_layout layout = {.labels = {IMP_NONE, IMP_NONE}, .kind = IMP_NONE};

    if (!job->base)
        return !job->schema_only;
    if (imp_recalled_reading(job, table) || imp_option(job, "tables")->given || (type && st_type_is_declared(type)))
        return false;
    imp_find_layout(job, table, &layout);
    return table->given.type[0] || (layout.labels[0] == IMP_NONE && layout.labels[1] == IMP_NONE);
}

sluice_status imp_find_quoted_nulls(imp_job *job, imp_table *table, sluice_error *err)
{
    const imp_reading *earlier = imp_recalled_reading(job, table);
    const bool is_stated =
        job->options.dialect.quoted_nulls || (table->dialect.quoted_nulls && !(earlier && earlier->has_guessed_quotes));

    if (table->format != WK_FORMAT_CSV || is_stated || job->entries || job->exported)
        return SLUICE_OK;
    table->dialect.quoted_nulls = false;
    if (job->base && !table->dialect.null_words && (job->schema_only || imp_is_label_name(table->given.type)))
        return job->base->open ? find_quotes(table, &table->quotes_every_field, err) : SLUICE_OK;
    if (table->dialect.null_words || has_undeclared_target(job, table))
        return find_quotes(table, &table->dialect.quoted_nulls, err);
    return SLUICE_OK;
}
