/*
 * How the cells of a column are read, beyond what its heading says. An import and a load by label decide that alike, from the
 * facts that the survey has collected about all its values (imp_values).
 *
 *   | the values                                        | the column                                  |
 *   | all fit one spelling of numbers or dates          | is read in it                               |
 *   | fit several, and those give different values      | raises a question                           |
 *   | become floats that may unite different texts      | raises a doubt                              |
 *   | may be a spreadsheet's numbers for dates          | raises a doubt                              |
 *   | have another unit, such as $, than stored ones    | raises a doubt                              |
 *   | are text, with a word that is null in other ones  | raises a doubt                              |
 *   | are text only by placeholders, such as unknown    | raises a doubt                              |
 *
 * None of this applies to a column whose type is stated. The callers never convert a key, or a property that holds text.
 */
#ifndef OPS_INPUT_IMPORT_VALUE_FORMATS_H
#define OPS_INPUT_IMPORT_VALUE_FORMATS_H

#include "ops/input/import/survey.h"
#include "store/schema/guess.h"
#include "worker/ingest/column_types.h"
#include "worker/ingest/guard.h"

/* ---- --type ---- */

/* For a column that fills this property. It may go by either name. */
wk_column_type imp_find_column_type(imp_job *job, const imp_table *table, uint32_t column, const char *type,
                                    const char *property);
const char *imp_type_flag(imp_job *job, const char *type, const char *column, const char *kind); /* for a shell */
sluice_status imp_refuse_stated_type(const imp_table *table, const char *type, const char *property, st_type stored,
                                     sluice_error *err);
/* `used` has a flag for each item of --type. */
sluice_status imp_new_type_marks(imp_job *job, bool **ret_used, sluice_error *err);
void imp_mark_type_item(const imp_job *job, const wk_column_type *given, bool *used);
sluice_status imp_check_type_items(const imp_job *job, const bool *used, sluice_error *err);
/* The items, which may be NULL, with one more in front, in place of any for the same column. */
const char *imp_put_type_item(imp_job *job, const char *items, const char *item);

/* ---- types that nobody has declared ---- */

/* Does the record show that an import has chosen the types of its properties? Those of a plan or of an earlier release have no guess
 * (store/schema/guess.h). `type` may be NULL. */
bool imp_was_inferred(const imp_job *job, const st_type_def *type);
wk_codes imp_choose_codes(const imp_job *job, const st_type_def *type); /* for the rows of a stored type, or NULL */
void imp_mark_guesses(imp_job *job);                      /* gives the new properties of job->schema theirs */
bool imp_is_placeholder(const char *text, size_t length); /* such as unknown */
/* Do the values include text without a digit, and is all such text a placeholder such as unknown? */
bool imp_has_only_placeholders(const imp_values *values);
bool imp_guards_floats(const imp_job *job); /* is neither a lost zero nor a rounded value allowed? */
st_guess imp_make_guess(st_type type,
                        const imp_values *values); /* for a property of text or numbers, from its first values */
void imp_guard_unsurveyed(const imp_job *job,
                          co_load_input *input); /* has the loader judge its values (worker/ingest/guard.h) */
void imp_guard_input(const imp_job *job, co_load_input *input); /* also sets its codes and words for null */
/* For a load, before its tables are opened: guards each input, and refuses an item of --type that fits none. */
sluice_status imp_guard_load(imp_job *job, sluice_error *err);

/* ---- spellings ---- */

#define IMP_UNITS   6u
#define IMP_NO_UNIT (1u << IMP_UNITS)
/* The signs that a spreadsheet writes beside a number. Their positions are stored (store/schema/guess.h). */
extern const char *const imp_units[IMP_UNITS];

wk_spelling imp_make_spelling(imp_marks marks, const char *unit);
const char *imp_find_unit(const imp_values *values); /* the first that occurs, or "" */

/* Dropping one of several units would make different values equal. */
static inline bool imp_marks_fit(const imp_values *values, imp_marks marks)
{
    const bool has_one_unit = (values->units & (values->units - 1)) == 0;

    return has_one_unit && ~values->marked[marks].unnatural & (1u << ST_INT64 | 1u << ST_UINT64 | 1u << ST_FLOAT64);
}

typedef struct imp_spelling {
    const char *options; /* of a heading, in braces; NULL: none was found */
    wk_spelling spelling;
    bool is_doubtful;  /* another fits too, and gives other values */
    bool is_settled;   /* no other fits, so later files can rely on it */
    bool may_be_lists; /* of integers, as 1,200,300 may. That raises a question for a new property */
} imp_spelling;

imp_spelling imp_find_spelling(imp_job *job, const imp_table *table, const imp_values *values);
/* A column such as 1.251, for which none was found, is doubtful if another column of its table has a decimal comma. */
/* May these integers with commas be lists, by their values or by the column's name? */
bool imp_may_be_lists(const imp_spelling *found, const imp_values *values, const char *column);
bool imp_points_may_separate(const imp_table *table, const imp_values *values);
bool imp_has_decimal_comma(const imp_values *values);
/* Marks that were found hold only for files of the same name and delimiter. */
bool imp_trusts_spelling(imp_job *job, const imp_table *table, const wk_column_type *found);
/* Refuses values that fit only another spelling, if skipping rows would hide that. */
sluice_status imp_check_recalled_spelling(imp_job *job, const imp_table *table, const char *column,
                                          const imp_values *values, const imp_spelling *recalled, sluice_error *err);
imp_spelling imp_recall_spelling(imp_job *job, const wk_column_type *found); /* which has only options */
bool imp_spelling_converts(const imp_spelling *found, st_type type);
/* Returns their type in that spelling. They become the values as it reads them, unless some do not fit. */
st_type imp_respell_values(imp_values *values, const wk_spelling *spelling);
/* Tells the user that a new property of the type `of` is converted. `found` may be NULL. */
void imp_note_spelling(imp_job *job, const char *type, const char *column, st_type of, const imp_spelling *found);
/* The text and the hint of the question that a doubtful spelling raises. */
const char *imp_ask_of_spelling(imp_job *job, const char *type, const char *column, const imp_values *values,
                                const imp_spelling *found, const char **ret_hint);

/* ---- doubts. Their text is NULL if there is none. ---- */

typedef struct imp_floats { /* a property whose values become floats */
    st_type stored;         /* WK_UNTYPED: it is new */
    bool is_key;
    const char *options; /* of its spelling; NULL */
} imp_floats;

/* Would the values be numbers, dates or bools in a new property, once their placeholders are null? */
bool imp_has_numbers_or_dates(imp_job *job, const imp_table *table, const imp_values *values);
/* Of a later file, for a property of unproven text (imp_has_unproven_text) with this guess. */
imp_finding_note imp_doubt_later_numbers(imp_job *job, const imp_table *table, const char *type, const char *column,
                                         const imp_values *values, st_guess guess);
imp_finding_note imp_doubt_digits(imp_job *job, const char *type, const char *column, const imp_values *values,
                                  imp_floats floats);
/* Of a new property. */
imp_finding_note imp_doubt_serials(imp_job *job, const imp_table *table, const char *type, const char *column,
                                   const imp_values *values);
/* Of a later file, for a property of numbers with this guess. `found` is the spelling that would be applied. */
imp_finding_note imp_doubt_unit(imp_job *job, const imp_table *table, const char *type, const char *column,
                                const imp_values *values, const imp_spelling *found, st_guess guess);
/* Of a column of text that has some of the `words` that are null elsewhere in its file. */
imp_finding_note imp_doubt_words(imp_job *job, const imp_table *table, const char *type, const char *column,
                                 uint32_t words);
/* Of the first values of a property, if all are words such as NA. It may be empty, or be about North America.
 * Also if nothing but placeholders such as unknown makes text of its numbers or dates. */
imp_finding_note imp_doubt_only_words(imp_job *job, const imp_table *table, const char *type, const char *column,
                                      const imp_values *values);
/* Of the first values of a property in a load by type, which applies no format that it has to find. */
imp_finding_note imp_doubt_unstated_format(imp_job *job, const imp_table *table, const char *type, const char *column,
                                           const imp_values *values);

/* ---- evolve.c ---- */

bool imp_meets_inferred_vector(const imp_job *job); /* in the type of an input */

/* ---- later_numbers.c ---- */

/* Is the property text only because no file has shown its type? Under --evolve, one without a value takes the type of the input. */
sluice_status imp_has_unproven_text(imp_job *job, const st_type_def *type, const st_property *property, bool *ret_has,
                                    sluice_error *err);
/* Does a load have an input for such a property, which the binder would not survey, or for one of percentages? */
sluice_status imp_needs_column_survey(imp_job *job, bool *ret_meets, sluice_error *err);
/* Raise the doubts of imp_doubt_later_numbers and of imp_doubt_unit for such inputs, whose tables must be open. */
sluice_status imp_survey_unproven_text(imp_job *job, sluice_error *err);
sluice_status imp_survey_percentages(imp_job *job, imp_table *table, sluice_error *err);

/* ---- files that quote every field ---- */

/* Such a file cannot write a bare null, so this sets quoted_nulls, unless the graph has read such files otherwise. Under a label
 * the property decides that for each column, so it only sets table->quotes_every_field. */
sluice_status imp_find_quoted_nulls(imp_job *job, imp_table *table, sluice_error *err);

/* ---- infer/column_formats.c ---- */

void imp_forget_formats(imp_job *job); /* that an earlier round of inference has found */
sluice_status imp_settle_formats(imp_inference *in, sluice_error *err);

#endif
