/*
 * The type of a column, from its values (worker/ingest/natural.h): the first type that is natural for all of them, or
 * else the first possible one. Whatever that type drops from a value's text is reported.
 */
#include "ops/input/import/links.h"
#include "ops/input/import/value_formats.h"
#include "platform/check.h"
#include "store/value/point.h"
#include "store/value/scalar.h"
#include "worker/ingest/usual_names.h"
#include <inttypes.h>

#define BIT(n)       (1u << (n))
#define INTEGERS     (BIT(ST_INT64) | BIT(ST_UINT64))
#define NUMBERS      (INTEGERS | BIT(ST_FLOAT64))
#define OTHERS_SHOWN 160 /* bytes of names after which a note lists no more */
#define TAG_REACH    32  /* bytes of a JSON value that hold its first tag */
#define TIMES        (BIT(ST_DATE) | BIT(ST_TIMESTAMP))

bool imp_is_null_word(const wk_cell *cell)
{
    return (cell->kind == WK_CELL_BARE || cell->kind == WK_CELL_QUOTED) &&
           wk_is_null_word(cell->text, cell->length, cell->kind == WK_CELL_QUOTED);
}

/* The first import of a graph decides that only after it has examined its links. */
bool imp_is_null_in_text(const imp_job *job, const imp_table *table, const wk_cell *cell)
{
    const bool reads_words = table->dialect.null_words || (!job->base && job->inference);
    return reads_words && cell->kind == WK_CELL_BARE && wk_is_sure_null(cell->text, cell->length);
}

imp_example imp_example_of(imp_job *job, const imp_table *table, const wk_cell *cell)
{
    char shown[WK_SHOWN_ROOM];
    return (imp_example){imp_format(job, "%s", wk_shown(cell->text, cell->length, shown)), table, table->line,
                         table->row};
}

bool imp_example_precedes(const imp_example *one, const imp_example *other)
{
    if (!one->shown || !other->shown)
        return one->shown != NULL;
    return one->table != other->table ? one->table < other->table : one->row < other->row;
}

static imp_example take_example(imp_job *job, imp_example example)
{
    example.shown = imp_take_text(job, example.shown);
    return example;
}

void imp_merge_example(imp_job *job, void *total, const void *before, const void *after, size_t size)
{
    (void)before;
    (void)size;
    if (imp_example_precedes(after, total))
        *(imp_example *)total = take_example(job, *(const imp_example *)after);
}

static bool has_digit(const wk_cell *cell)
{
    for (size_t i = 0; i < cell->length; i++)
        if (cell->text[i] >= '0' && cell->text[i] <= '9')
            return true;
    return false;
}

static uint64_t join_words(uint64_t one, uint64_t other)
{
    if (!one || !other)
        return one | other;
    return one == other ? one : IMP_MANY_WORDS;
}

static void add_digits(imp_job *job, imp_values *values, imp_digits *digits, const imp_table *table,
                       const wk_cell *cell, const wk_nature *nature)
{
    for (unsigned i = 0; nature->changes >> i; i++)
        if (nature->changes & BIT(i) && !values->changed[i])
            values->changed[i] = imp_format(job, "%s:%" PRIu64 ": %s", table->given.path, table->line,
                                            imp_example_of(job, table, cell).shown);
    digits->changes |= nature->changes;
    digits->decimals |= nature->decimals;
    digits->has_fraction |= nature->is_fraction;
}

static void merge_digits(imp_digits *digits, const imp_digits *more)
{
    digits->changes |= more->changes;
    digits->decimals |= more->decimals;
    digits->has_fraction |= more->has_fraction;
}

/* The serial numbers of five digits that it takes are the days from 1927 to 2064. */
static unsigned find_signs(const wk_cell *cell, const wk_nature *nature)
{
    const char *text = cell->text;
    const size_t length = cell->length;

    if (nature->natural & TIMES)
        return IMP_SIGN_TIME;
    if (nature->natural & NUMBERS) {
        const bool has_five_digits = length == 5 ? nature->natural & INTEGERS : length > 5 && text[5] == '.';
        return has_five_digits && text[0] >= '1' && text[0] <= '5' ? IMP_SIGN_SERIAL : IMP_SIGN_NO_TIME;
    }
    if (!memchr(text, ',', length))
        return IMP_SIGN_NO_TIME;
    const bool is_amount =
        length < strlen("101,102") || text[0] == '-' || memmem(text, length, ",0", 2) || memchr(text, '.', length);
    return IMP_SIGN_NO_TIME | IMP_SIGN_COMMAS | (is_amount ? IMP_SIGN_AMOUNT : 0);
}

const char *const imp_units[IMP_UNITS] = {"$", "€", "£", "¥", "₹", "%"};

/* Notes a sign such as $, or its lack. Returns it, or "". */
static const char *note_unit(imp_values *values, const wk_cell *cell, bool is_standard)
{
    for (unsigned i = 0; !is_standard && i < IMP_UNITS; i++)
        if (wk_has_unit(imp_units[i], cell->text, cell->length)) {
            values->units |= BIT(i);
            return imp_units[i];
        }
    if (!(values->units & IMP_NO_UNIT) && !wk_is_zero(cell->text, cell->length))
        values->units |= IMP_NO_UNIT;
    return "";
}

/* Unlike the words for null, these are sometimes real values, so Sluice asks before it reads them as null. */
bool imp_is_placeholder(const char *text, size_t length)
{
    return wk_is_one_of(text, length, "unknown missing undefined unspecified unavailable none n.a. tbd");
}

static void add_word(imp_values *values, const wk_cell *cell)
{
    values->has_word = true;
    if (values->has_meaningful_word)
        return;
    values->has_meaningful_word = !imp_is_placeholder(cell->text, cell->length);
    if (!values->has_meaningful_word && !values->placeholder[0]) {
        PF_ASSERT(cell->length <= sizeof values->placeholder);
        memcpy(values->placeholder, cell->text, cell->length);
    }
}

/* Rules out the other spellings of numbers and dates that do not fit the cell. A word rules out none, so that a note can name
 * the one that fits the rest. */
static void add_spellings(imp_job *job, imp_values *values, const imp_table *table, const wk_cell *cell,
                          const wk_nature *nature)
{
    const bool is_standard = nature->natural & ~BIT(ST_STRING), has_point = nature->decimals > 1;

    if (!is_standard && !has_digit(cell)) {
        add_word(values, cell);
        return;
    }
    values->has_other_spelling |= !is_standard;
    values->signs |= find_signs(cell, nature);
    values->lengths |= BIT(cell->length % 32);
    const bool may_be_numbers = imp_marks_fit(values, IMP_DECIMAL_COMMA) || imp_marks_fit(values, IMP_THOUSANDS_COMMA);
    const char *unit = may_be_numbers ? note_unit(values, cell, is_standard) : "";
    for (imp_marks marks = 0; marks < IMP_MARKS; marks++) {
        if (!imp_marks_fit(values, marks))
            continue;
        wk_nature other = *nature;
        if (!is_standard || (marks == IMP_DECIMAL_COMMA && !(nature->natural & INTEGERS))) {
            const wk_spelling spelling = imp_make_spelling(marks, unit);
            other = wk_nature_of(&spelling, &(wk_cell){WK_CELL_BARE, cell->text, cell->length});
        }
        values->marked[marks].unnatural |= ~other.natural;
        values->has_marks |= has_point || (!is_standard && other.decimals > 1);
        add_digits(job, values, &values->marked[marks].digits, table, cell, &other);
    }
    if (is_standard) /* a date in the standard form is read beside any format */
        values->unfit_dates |= nature->natural & BIT(ST_DATE) ? 0 : UINT64_MAX;
    else if (~values->unfit_dates)
        values->unfit_dates =
            ~wk_find_date_formats(cell->text, cell->length, ~values->unfit_dates, &values->dates_differ);
}

static void add_nature(imp_job *job, imp_values *values, const imp_table *table, const wk_cell *cell)
{
    const wk_nature nature = wk_nature_of(&table->dialect.spelling, cell);

    values->unnatural |= ~nature.natural;
    values->impossible |= ~nature.possible;
    values->kinds |= nature.nested ? BIT(WK_CELL_OBJECT) : 0;
    add_digits(job, values, &values->digits, table, cell, &nature);
    if (cell->kind == WK_CELL_LIST)
        return;
    if (cell->kind <= WK_CELL_STRING)
        add_spellings(job, values, table, cell, &nature);
    else if (cell->kind == WK_CELL_NUMBER)
        (void)note_unit(values, cell, true);
    if (nature.natural & ~BIT(ST_STRING)) {
        values->typed++;
        return;
    }
    if (values->word != IMP_MANY_WORDS)
        values->word = join_words(values->word, pf_xxh64_of(cell->text, cell->length) | 1);
    if (!values->untyped.shown)
        values->untyped = imp_example_of(job, table, cell);
}

void imp_values_detect_tags(imp_values *values, const wk_cell *cell)
{
    static const char tag[] = "\"" ST_POINT_TAG "\"";

    if (cell->kind < WK_CELL_STORED || cell->length == 0 || (cell->text[0] != '{' && cell->text[0] != '['))
        return;
    const size_t length = cell->length < TAG_REACH ? cell->length : TAG_REACH;
    values->has_tag |= cell->kind != WK_CELL_STRING && memmem(cell->text, length, "\"$", 2) != NULL;
    values->has_point |= memmem(cell->text, length, tag, strlen(tag)) != NULL;
}

/* Has add_nature already seen a number that it cannot tell from this one? If not, the shape is noted, and the caller must add it.
 *
 * Of a plain number without a sign or a trailing zero after the point, it uses only the length, the number of decimals and whether
 * it may be a serial date. That holds for a fraction only once a decimal comma is ruled out, which reads 1.234 as an integer. */
static bool repeats_shape(imp_values *values, const wk_spelling *spelling, const wk_cell *cell)
{
    const bool may_be_number = cell->kind <= WK_CELL_QUOTED || cell->kind == WK_CELL_NUMBER;
    size_t decimals;

    if (!may_be_number || values->kinds != BIT(cell->kind) || spelling->decimal_comma || spelling->date_format ||
        !wk_is_unsigned_plain(cell->text, cell->length, &decimals))
        return false;
    const bool may_be_thousands = cell->kind != WK_CELL_NUMBER && imp_marks_fit(values, IMP_DECIMAL_COMMA);
    if (decimals > 0 && (cell->text[cell->length - 1] == '0' || may_be_thousands))
        return false;
    const bool is_low = cell->text[0] >= '1' && cell->text[0] <= '5';
    const size_t length = cell->length == 1 && cell->text[0] == '0' ? 0 : cell->length; /* zero is unlike 1 to 9 */
    uint16_t *lengths = &values->shapes[is_low][decimals];
    const bool is_known = *lengths & BIT(length);
    *lengths |= (uint16_t)BIT(length);
    return is_known;
}

void imp_values_add(imp_job *job, imp_values *values, const imp_table *table, const wk_cell *cell)
{
    if (cell->kind <= WK_CELL_NULL)
        return;
    if (values->impossible != ~0u && repeats_shape(values, &table->dialect.spelling, cell)) {
        values->count++;
        values->typed++;
        return;
    }
    imp_values_detect_tags(values, cell);
    values->count++;
    values->empty += cell->length == 0;
    values->kinds |= BIT(cell->kind);
    if (cell->kind == WK_CELL_STORED && cell->length && !values->outlier)
        values->outlier = cell->text[0] == '[' ? memmem(cell->text, cell->length, "null", 4) != NULL
                                               : cell->length > 18 && st_parse_i64(cell->text, cell->length,
                                                                                   &(int64_t){0}) != ST_PARSE_OK;
    if (cell->kind == WK_CELL_STORED)
        (void)note_unit(values, cell, true);
    if (cell->kind == WK_CELL_STORED || cell->kind == WK_CELL_OBJECT)
        return;
    const uint32_t word =
        cell->kind < WK_CELL_STORED ? wk_find_null_word(cell->text, cell->length, cell->kind == WK_CELL_QUOTED) : 0;
    values->words |= word;
    values->null_words += word != 0;
    values->sure_nulls += word && wk_is_sure_null(cell->text, cell->length);
    if (!word)
        add_nature(job, values, table, cell);
    if (values->impossible == ~0u && !values->misfit.shown)
        values->misfit = imp_example_of(job, table, cell);
}

void imp_values_declare(imp_values *values, st_type stored)
{
    values->unnatural |= ~BIT(stored);
    values->impossible |= ~(BIT(stored) & INTEGERS ? NUMBERS : stored == ST_DATE ? TIMES : BIT(stored));
}

static void add_counts(imp_values *values, const imp_values *more)
{
    values->unnatural |= more->unnatural;
    values->impossible |= more->impossible;
    values->kinds |= more->kinds;
    values->has_tag |= more->has_tag;
    values->has_point |= more->has_point;
    values->has_word |= more->has_word;
    values->has_meaningful_word |= more->has_meaningful_word;
    if (!values->placeholder[0])
        memcpy(values->placeholder, more->placeholder, sizeof values->placeholder);
    values->has_other_spelling |= more->has_other_spelling;
    values->has_marks |= more->has_marks;
    values->dates_differ |= more->dates_differ;
    values->unfit_dates |= more->unfit_dates;
    values->signs |= more->signs;
    values->units |= more->units;
    values->lengths |= more->lengths;
    merge_digits(&values->digits, &more->digits);
    for (imp_marks marks = 0; marks < IMP_MARKS; marks++) {
        values->marked[marks].unnatural |= more->marked[marks].unnatural;
        merge_digits(&values->marked[marks].digits, &more->marked[marks].digits);
    }
    values->words |= more->words;
    values->sure_nulls += more->sure_nulls;
    values->word = join_words(values->word, more->word);
    values->count += more->count;
    values->empty += more->empty;
    values->null_words += more->null_words;
    values->typed += more->typed;
}

void imp_values_merge(imp_values *values, const imp_values *more)
{
    add_counts(values, more);
    for (unsigned i = 0; i < WK_CHANGES; i++)
        values->changed[i] = values->changed[i] ? values->changed[i] : more->changed[i];
    if (!values->untyped.shown)
        values->untyped = more->untyped;
    if (values->impossible == ~0u && !values->misfit.shown)
        values->misfit = more->misfit.shown ? more->misfit : values->untyped;
}

bool imp_values_may_append(const imp_values *values, const imp_values *later)
{
    return values->misfit.shown || !values->impossible || (values->impossible | later->impossible) != ~0u;
}

void imp_values_append(imp_job *job, imp_values *values, const imp_values *later)
{
    add_counts(values, later);
    values->outlier |= later->outlier;
    for (unsigned i = 0; i < WK_CHANGES; i++)
        if (!values->changed[i])
            values->changed[i] = imp_take_text(job, later->changed[i]);
    if (!values->untyped.shown)
        values->untyped = take_example(job, later->untyped);
    if (!values->misfit.shown)
        values->misfit = take_example(job, later->misfit);
}

st_type imp_values_type(const imp_values *values)
{
    unsigned left = ~values->unnatural ? ~values->unnatural : ~values->impossible;
    unsigned typed = left & ~BIT(ST_STRING);
    st_type type = !left ? WK_UNTYPED : left == ~0u || !typed ? ST_STRING : (st_type)__builtin_ctz(typed);

    if (values->kinds < BIT(WK_CELL_LIST))
        return type;
    return values->kinds == BIT(WK_CELL_LIST) && ~values->unnatural ? ST_LIST_OF(type) : ST_JSON;
}

/* ---- what the user and the loader are told ---- */

static unsigned changes_of(const imp_property *property)
{
    return property->values.digits.changes & wk_changes_of(property->type);
}

/* Is one unquoted word all that keeps the values from having another type? */
static bool is_placeholder(const imp_values *values)
{
    const char *shown = values->untyped.shown;

    return shown && values->typed > 0 && values->word != IMP_MANY_WORDS && values->kinds == BIT(WK_CELL_BARE) &&
           !strpbrk(shown, "0123456789\\") && !strstr(shown, "...");
}

static const char *suggest_null(imp_job *job, const imp_example *word)
{
    char quoted[PF_WORD_BYTES];
    const char *text = imp_format(job, "%.*s", (int)strlen(word->shown) - 2, word->shown + 1);

    return imp_format(job, "if that means no value, add --null %s", pf_word(quoted, text));
}

/* For values that stay text, although one spelling fits all that have a digit; NULL. */
static const char *suggest_spelling(const imp_values *values, bool csv)
{
    if (!values->has_other_spelling || imp_find_unit(values)[0])
        return NULL;
    if (imp_marks_fit(values, IMP_DECIMAL_COMMA))
        return wk_decimal_comma_hint(csv);
    if (imp_marks_fit(values, IMP_THOUSANDS_COMMA))
        return "if it is a number, remove its thousands separators";
    return wk_date_formats_hint(~values->unfit_dates);
}

static void report_string(imp_job *job, const imp_type *type, const imp_property *p)
{
    const imp_values *values = &p->values;
    const imp_example *first = &values->untyped;
    uint64_t odd = values->count - values->null_words - values->typed;
    const char *hint = NULL;

    if (first->shown && first->shown[0]) {
        size_t length = strlen(first->shown) - 2;
        bool csv = first->table->format == WK_FORMAT_CSV;
        hint = suggest_spelling(values, csv);
        if (csv && length > 2 && first->shown[1] == '\'' && first->shown[length] == '\'')
            hint = "if single quotes enclose the values, add --quote \"'\"";
    }
    if (values->kinds & (BIT(WK_CELL_NUMBER) | BIT(WK_CELL_BOOL)))
        hint = "its numbers and bools are stored as text";
    const bool has_placeholder = !hint && first->shown && is_placeholder(values);
    if (has_placeholder)
        hint = suggest_null(job, first);
    const op_warning code = has_placeholder ? OP_WARN_NUMBERS_AS_TEXT : OP_WARN_KEPT_AS_TEXT;
    if (first->shown && (hint || odd * (odd <= 3 ? 1 : 10) <= values->typed))
        op_warn(job->call, code,
                "%s:%" PRIu64 ": %s.%s is a string because of %s (%" PRIu64 " of %" PRIu64 " values)%s%s",
                first->table->given.path, first->line, type->name, p->name, first->shown, odd, values->count,
                hint ? "; " : "", hint ? hint : "");
    else if (hint || (values->typed > 0 && odd == 0))
        op_warn(job->call, code, "%s.%s is a string, since no other type holds all its values%s%s", type->name, p->name,
                hint ? "; " : "", hint ? hint : "");
}

static void report_separator(imp_job *job, const imp_type *type, const imp_property *p)
{
    const imp_example *first = &p->values.untyped;

    if (p->type == ST_LIST_OF(ST_STRING) && !type->label_lists && first->shown &&
        first->table->format == WK_FORMAT_CSV && first->table->dialect.quote != '\'' && strchr(first->shown, '|'))
        op_warn(job->call, OP_WARN_KEPT_AS_TEXT,
                "%s:%" PRIu64 ": %s.%s: if | separates the items of %s, name the column %s:string[]{separator:|}",
                first->table->given.path, first->line, type->name, p->name, first->shown, p->name);
}

/* One note for all columns of an import to which it applies, so that ordinary columns do not bury other notes. */
typedef struct shared_note {
    const char *type; /* of the column that it shows; NULL: there is none */
    imp_property property;
    const char *others;
    uint32_t unlisted;
} shared_note;

struct imp_value_notes {
    shared_note changes[WK_CHANGES];
};

static void add_column(imp_job *job, shared_note *note, const char *type, const imp_property *p)
{
    if (!note->type)
        *note = (shared_note){type, .property = *p};
    else if (note->others && strlen(note->others) > OTHERS_SHOWN)
        note->unlisted++;
    else
        note->others =
            imp_format(job, "%s%s%s.%s", note->others ? note->others : "", note->others ? ", " : "", type, p->name);
}

static const char *list_others(imp_job *job, const shared_note *note)
{
    return !note->others ? ""
                         : imp_format(job, " (likewise %s%s)", note->others,
                                      note->unlisted ? imp_format(job, " and %u more", note->unlisted) : "");
}

/* The other changes may make different values equal, so they are doubts (imp_doubt_digits). */
static const char *const effects[WK_CHANGES] = {[WK_CHANGE_EXPONENT] = "is read as a number with an exponent",
                                                [WK_CHANGE_QUOTES] = "loses its quotes",
                                                [WK_CHANGE_OFFSET] = "is converted to UTC and loses its offset"};

static void report_change(imp_job *job, wk_change change, const shared_note *note)
{
    const imp_property *p = &note->property;

    op_warn(job->call, OP_WARN_VALUE_CONVERTED, "%s %s, since %s.%s is of type %s%s; to keep the text, add %s",
            p->values.changed[change], effects[change], note->type, p->name, st_type_name(p->type),
            list_others(job, note),
            imp_type_flag(job, note->type, p->name, st_type_has_items(p->type) ? "json" : "string"));
}

void imp_warn_of_point_maps(imp_job *job, const char *type, const char *property)
{
    op_warn(job->call, OP_WARN_POINT_AS_MAP,
            "warning: %s.%s has the type json, so each " ST_POINT_TAG " in it is stored as a map; for points, load the "
            "rows as :LABEL=FILE into an open graph that does not declare this property, such as a new "
            "one from "
            "`sluice init NEW --open`",
            type, property);
}

void imp_report_values(imp_job *job, const imp_type *type, const imp_property *p)
{
    if (p->declared) {
        report_separator(job, type, p);
        return;
    }
    if (!job->value_notes && PF_ARENA_NEW(&job->arena, job->value_notes, 1, NULL) != SLUICE_OK) {
        job->arena.failed = true;
        return;
    }
    if (p->type != ST_STRING && p->values.words & WK_WORDS_OF_KEYS)
        op_warn(job->call, OP_WARN_VALUE_CONVERTED, "%s.%s reads %s as null; to keep the text, add %s", type->name,
                p->name, wk_first_null_word(p->values.words & WK_WORDS_OF_KEYS),
                imp_type_flag(job, type->name, p->name, "string"));
    imp_note_spelling(job, type->name, p->name, p->type, p->spelling);
    if (p->type == ST_STRING && !(p->link && p->link->form > IMP_FORM_ONE))
        report_string(job, type, p);
    for (unsigned i = 0; i < WK_CHANGES; i++)
        if (changes_of(p) & BIT(i) && effects[i])
            add_column(job, &job->value_notes->changes[i], type->name, p);
}

void imp_end_value_report(imp_job *job)
{
    const struct imp_value_notes *notes = job->value_notes;

    for (unsigned i = 0; notes && i < WK_CHANGES; i++)
        if (notes->changes[i].type)
            report_change(job, (wk_change)i, &notes->changes[i]);
    job->value_notes = NULL;
}

/* What the rows after the sample must have in common with it, so that all rows would give the same type and the same doubts. */
static wk_checks choose_checks(const imp_type *type, const imp_property *p, uint32_t null_words)
{
    const imp_digits *digits = &p->values.digits;
    const bool has_zeros = changes_of(p) & BIT(WK_CHANGE_ZEROS);
    const bool has_even_zeros = has_zeros && __builtin_popcount(digits->decimals) == 1 &&
                                wk_may_be_versions(digits->decimals | BIT(0)); /* so one integer would raise a doubt */

    if (!p->is_guessed || p->type == ST_JSON || (type->known && p->type != ST_FLOAT64))
        return 0;
    if (p->type == ST_STRING)
        return null_words && !(p->values.words & null_words & ~WK_WORDS_SURE) ? WK_NO_WORDS : 0;
    return WK_INFERRED | changes_of(p) | (has_even_zeros ? (wk_checks)digits->decimals << WK_DECIMALS_SHIFT : 0);
}

sluice_status imp_list_inferred(imp_job *job, const imp_table *table, const st_type_def *type, wk_remap *remap,
                                sluice_error *err)
{
    const imp_source *source = &job->inference->sources[table->number];
    uint32_t ends = type->edge ? 2 : 0;
    wk_checks *inferred;

    IMP_NEW(job, inferred, ends + type->property_count + 1);
    remap->inferred = inferred;
    remap->null_words = source->null_words;
    for (uint32_t end = 0; end < ends; end++) {
        const st_type_def *node = &job->schema->types[end ? type->to : type->from];
        if (node->key_count == 1 && wk_changes_of(node->properties[node->key[0]].type))
            inferred[end] = WK_INFERRED | (WK_INFERRED - 1); /* endpoints get no notes */
    }
    for (uint32_t g = 0; g < source->group_count; g++)
        IMP_EACH (const imp_property, p, source->groups[g]->type->properties) {
            const int at = st_type_find_property(type, p->name);
            if (at >= 0)
                inferred[ends + (uint32_t)at] = choose_checks(source->groups[g]->type, p, source->null_words);
        }
    return SLUICE_OK;
}
