/*
 * Finds the rows of a CSV table that a spreadsheet has for its readers, and that are no data: units below the header row, and a
 * total or a note at the end. Each raises a doubt that names its line. The CSV reader itself refuses a repeated header row.
 */
#include "ops/input/import/first_row.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/record.h"
#include "store/value/scalar.h"
#include <ctype.h>
#include <inttypes.h>
#include <math.h>

#define COLUMNS_SEEN  64u
#define COMPARED_ROWS 32u   /* with a row that may hold units */
#define TERMS_MIN     2u    /* numbers below a unit, or above their sum */
#define TAIL_BYTES    4096u /* that hold the last lines */
#define FOOTER_LINES  8u
#define SUM_TOLERANCE 1e-3
#define TOTAL_WORDS   "total totals totale totaal sum summe gesamt grand"
#define NOTE_WORDS    "source sources note notes quelle" /* before a colon */
#define UNITS         "% $ € £ eur usd m mm cm km ft g mg kg t lb l ml s ms min h days years w kw mw kwh v °c °f km/h m/s"

static uint32_t count_seen(const imp_table *table)
{
    return table->count < COLUMNS_SEEN ? table->count : COLUMNS_SEEN;
}

/* ---- units ---- */

typedef struct unit_search {
    imp_job *job;
    uint64_t line;                   /* of the first row; 0: it has a number or a date, or is malformed */
    const char *words[COLUMNS_SEEN]; /* its values; NULL */
    uint32_t typed[COLUMNS_SEEN], untyped[COLUMNS_SEEN]; /* the values below them */
} unit_search;

static void keep_words(unit_search *search, const imp_table *table)
{
    for (uint32_t i = 0; i < count_seen(table); i++)
        if (imp_shape_of(table, &table->cells[i]) > IMP_TEXT)
            return;
    search->line = table->line;
    for (uint32_t i = 0; i < count_seen(table); i++)
        if (imp_shape_of(table, &table->cells[i]) == IMP_TEXT)
            search->words[i] = imp_example_of(search->job, table, &table->cells[i]).shown;
}

static sluice_status compare_with_words(void *context, imp_table *table, sluice_error *err)
{
    unit_search *search = context;

    (void)err;
    if (table->row == 1 && !table->fault)
        keep_words(search, table);
    table->stop = search->line == 0;
    for (uint32_t i = 0; i < count_seen(table) && table->row > 1 && !table->fault; i++) {
        const imp_shape shape = imp_shape_of(table, &table->cells[i]);
        search->typed[i] += shape > IMP_TEXT;
        search->untyped[i] += shape == IMP_TEXT;
    }
    return SLUICE_OK;
}

/* The first column whose only word is a unit; IMP_NONE. One word beside a name is rather a placeholder, as in Ida,unknown,unknown,
 * unless it is a usual unit or has brackets. */
static uint32_t find_unit(const unit_search *search, const imp_table *table)
{
    uint32_t first = IMP_NONE;
    bool has_name = false, is_one_plain_word = true;

    for (uint32_t i = 0; i < count_seen(table); i++) {
        const char *word = search->words[i]; /* in quotes */
        if (!word)
            continue;
        if (search->typed[i] < TERMS_MIN || search->untyped[i] > 0) {
            has_name = true;
            continue;
        }
        if (first == IMP_NONE)
            first = i;
        const bool is_unit = strpbrk(word, "([") || imp_is_one_of(word + 1, strlen(word) - 2, UNITS);
        is_one_plain_word &= strcmp(word, search->words[first]) == 0 && !is_unit;
    }
    return has_name && is_one_plain_word ? IMP_NONE : first;
}

static sluice_status check_units(imp_job *job, imp_table *table, sluice_error *err)
{
    unit_search search = {.job = job};

    PF_TRY(
        imp_scan_run(&(imp_scan){job, table, COMPARED_ROWS, compare_with_words, &search, .with_malformed = true}, err));
    const uint32_t column = find_unit(&search, table);
    if (column == IMP_NONE)
        return SLUICE_OK;
    op_warn(job->call, OP_WARN_HEADER_DOUBTFUL,
            "warning: %s:%" PRIu64 ": this row may hold units or more names, since it has only words, such as %s above "
            "the values of column %s; remove it, or if it is the header row, add --skip-lines %" PRIu64,
            table->given.path, search.line, search.words[column], table->columns[column].name, search.line - 1);
    return op_warnings_check(job->call, err); /* before the row fails for another cause, such as an empty key */
}

/* ---- a footer ---- */

enum { POINT_IS_DECIMAL, COMMA_IS_DECIMAL, NOTATIONS }; /* the file's own is not known yet */

typedef enum footer { NO_FOOTER, TOTAL, ALL, NOTE } footer; /* All may also be a category */

typedef struct column_sum {
    double sum; /* of the rows so far */
    uint64_t terms;
} column_sum;

typedef struct footer_search {
    column_sum sums[COLUMNS_SEEN][NOTATIONS];
    uint64_t line;   /* of the first row of the footer; 0: the latest row is data */
    uint32_t column; /* whose sum that row has; IMP_NONE: it is a note */
} footer_search;

/* 0 if the cell is no number. */
static double read_amount(const imp_table *table, const wk_cell *cell, char decimal)
{
    char digits[ST_SCALAR_TEXT_MAX];
    size_t length = 0;
    double amount;

    if (cell->length > sizeof digits || imp_shape_of(table, cell) != IMP_NUMBER)
        return 0;
    for (size_t i = 0; i < cell->length; i++)
        if (cell->text[i] == decimal)
            digits[length++] = '.';
        else if (strchr("0123456789-eE", cell->text[i]))
            digits[length++] = cell->text[i];
    return st_parse_f64(digits, length, &amount) == ST_PARSE_OK ? amount : 0;
}

/* What a row that begins with this text may be. */
static footer judge_first_word(const char *text, size_t length)
{
    size_t size = 0;

    while (size < length && isalpha((unsigned char)text[size]))
        size++;
    if (imp_is_one_of(text, size, TOTAL_WORDS))
        return TOTAL;
    if (imp_is_one_of(text, size, "all"))
        return ALL;
    return size < length && text[size] == ':' && imp_is_one_of(text, size, NOTE_WORDS) ? NOTE : NO_FOOTER;
}

/* A spreadsheet saves numbers as it shows them, so each may be rounded by up to a half. */
static bool is_sum(const column_sum *s, double amount)
{
    const double tolerance = fmin(fabs(amount) * SUM_TOLERANCE, (double)s->terms / 2);
    return s->terms >= TERMS_MIN && amount != 0 && fabs(s->sum - amount) <= tolerance;
}

/* Returns the first column in which the row has the sum of the rows above; IMP_NONE. */
static uint32_t add_amounts(footer_search *search, const imp_table *table)
{
    uint32_t found = IMP_NONE;

    for (uint32_t i = 0; i < count_seen(table); i++)
        for (int notation = 0; notation < NOTATIONS; notation++) {
            column_sum *s = &search->sums[i][notation];
            const double amount = read_amount(table, &table->cells[i], ".,"[notation]);
            if (found == IMP_NONE && is_sum(s, amount))
                found = i;
            s->sum += amount;
            s->terms += amount != 0;
        }
    return found;
}

/* A footer begins with a total or a note, and goes on only with rows of at most one value. */
static sluice_status follow_footer(void *context, imp_table *table, sluice_error *err)
{
    footer_search *search = context;
    footer kind = NO_FOOTER;
    uint32_t filled = 0;

    (void)err;
    if (table->fault)
        return SLUICE_OK;
    for (const wk_cell *cell = table->cells; cell < table->cells + count_seen(table); cell++)
        if (cell->length > 0 && filled++ == 0)
            kind = judge_first_word(cell->text, cell->length);
    const uint32_t column = add_amounts(search, table);
    const bool is_total = (kind == TOTAL || (kind == ALL && table->row > TERMS_MIN + 1)) && column != IMP_NONE;
    const bool is_note = kind == NOTE && filled == 1 && table->count > 1 && search->line == 0;
    if (is_total || is_note) {
        search->line = table->line;
        search->column = is_total ? column : IMP_NONE;
    } else if (filled > 1) {
        search->line = 0;
    }
    return SLUICE_OK;
}

/* Of a line without the empty fields at its start. `marks` are the bytes that are no value. */
static bool has_second_value(const char *line, const char *marks, char delimiter)
{
    const char *rest = strchr(line, delimiter);
    return rest && rest[strspn(rest, marks)] != '\0';
}

/* Does one of the last lines begin with a word such as Total, perhaps after empty fields? Only lines of one value may follow it. */
static sluice_status may_have_footer(const imp_table *table, bool *ret_may, sluice_error *err)
{
    const wk_source *source = &table->input.source;
    const size_t size = source->size < TAIL_BYTES ? (size_t)source->size : TAIL_BYTES;
    const char marks[] = {' ', '\r', table->dialect.delimiter, table->dialect.quote, '\0'};
    char tail[TAIL_BYTES + 1];

    if (size > 0)
        PF_TRY(wk_source_read(source, source->size - size, tail, size, err));
    tail[size] = '\0';
    for (unsigned lines = 0; lines < FOOTER_LINES; lines++) {
        char *end = strrchr(tail, '\n');
        if (!end)
            break;
        const char *line = end + 1 + strspn(end + 1, marks);
        *ret_may = judge_first_word(line, strlen(line)) != NO_FOOTER;
        if (*ret_may || has_second_value(line, marks, table->dialect.delimiter))
            break;
        *end = '\0';
    }
    return SLUICE_OK;
}

/* Only a file whose last lines have such a word is read for its sums. */
static sluice_status check_footer(imp_job *job, imp_table *table, sluice_error *err)
{
    const imp_reading *reading = imp_recalled_reading(job, table);
    footer_search search = {0};
    bool is_possible = false;

    if (reading && reading->signs.has_total)
        return SLUICE_OK;
    PF_TRY(may_have_footer(table, &is_possible, err));
    if (!is_possible)
        return SLUICE_OK;
    PF_TRY(imp_scan_run(&(imp_scan){job, table, IMP_ALL_ROWS, follow_footer, &search, .with_malformed = true}, err));
    if (search.line == 0)
        return SLUICE_OK;
    const char *cause = "only a note";
    if (search.column != IMP_NONE)
        cause = imp_format(job, "the sum of column %s", table->columns[search.column].name);
    op_warn(job->call, OP_WARN_READING_DOUBTFUL,
            "warning: %s:%" PRIu64 ": this row may be a footer, since it has %s; remove it if it is one",
            table->given.path, search.line, cause);
    return op_warnings_check(job->call, err);
}

sluice_status imp_check_odd_rows(imp_job *job, sluice_error *err)
{
    for (imp_table *table = job->tables; table < job->tables + job->table_count && !job->repeats; table++) {
        if (table->format != WK_FORMAT_CSV || table->doubt)
            continue;
        if (!table->dialect.no_header)
            PF_TRY(check_units(job, table, err));
        PF_TRY(check_footer(job, table, err));
    }
    return SLUICE_OK;
}
