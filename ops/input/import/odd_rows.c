/*
 * Finds the rows of a CSV table that a spreadsheet has for its readers, and that are no data: units below the header row, and a
 * total at the end. Each raises a doubt that names its line. The CSV reader itself refuses a repeated header row.
 */
#include "ops/input/import/first_row.h"
#include "store/value/scalar.h"
#include <inttypes.h>
#include <math.h>

#define COLUMNS_SEEN  64u
#define COMPARED_ROWS 32u   /* with a row that may hold units */
#define TERMS_MIN     2u    /* numbers below a unit, or above their sum */
#define TAIL_BYTES    4096u /* that hold the last line */
#define SUM_TOLERANCE 1e-3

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

/* The first column whose only word is a unit; IMP_NONE. One word beside a name is rather a placeholder, as in Ida,unknown,unknown. */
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
        is_one_plain_word &= strcmp(word, search->words[first]) == 0 && !strpbrk(word, "([");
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

/* ---- a total ---- */

enum { POINT_IS_DECIMAL, COMMA_IS_DECIMAL, NOTATIONS }; /* the file's own is not known yet */

typedef struct total_search {
    uint64_t line; /* of the latest row */
    struct column_sum {
        double sum, last; /* of the rows before the latest, and its own amount */
        uint64_t terms;
    } sums[COLUMNS_SEEN][NOTATIONS];
} total_search;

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

static sluice_status add_amounts(void *context, imp_table *table, sluice_error *err)
{
    total_search *search = context;

    (void)err;
    search->line = table->line;
    for (uint32_t i = 0; i < count_seen(table); i++)
        for (int notation = 0; notation < NOTATIONS; notation++) {
            struct column_sum *s = &search->sums[i][notation];
            s->sum += s->last;
            s->terms += s->last != 0;
            s->last = table->fault ? 0 : read_amount(table, &table->cells[i], ".,"[notation]);
        }
    return SLUICE_OK;
}

/* Does the last line begin with a word such as Total, perhaps after empty fields? */
static sluice_status ends_with_total(const imp_table *table, bool *ret_ends, sluice_error *err)
{
    const wk_source *source = &table->input.source;
    size_t end = source->size < TAIL_BYTES ? (size_t)source->size : TAIL_BYTES;
    char tail[TAIL_BYTES + 1];

    if (end > 0)
        PF_TRY(wk_source_read(source, source->size - end, tail, end, err));
    while (end > 0 && (tail[end - 1] == '\n' || tail[end - 1] == '\r'))
        end--;
    tail[end] = '\0';
    const char *line = memrchr(tail, '\n', end);
    if (line) {
        const char marks[] = {'\n', ' ', ':', table->dialect.delimiter, table->dialect.quote, '\0'};
        line += strspn(line, marks);
        *ret_ends = imp_is_one_of(line, strcspn(line, marks), "total totals totale totaal sum summe gesamt grand all");
    }
    return SLUICE_OK;
}

/* A spreadsheet saves numbers as it shows them, so each may be rounded by up to a half. */
static bool is_sum(const struct column_sum *s)
{
    const double tolerance = fmin(fabs(s->last) * SUM_TOLERANCE, (double)s->terms / 2);
    return s->terms >= TERMS_MIN && s->last != 0 && fabs(s->sum - s->last) <= tolerance;
}

/* Only a file whose last line has such a word is read for its sums. */
static sluice_status check_total(imp_job *job, imp_table *table, sluice_error *err)
{
    total_search search = {0};
    bool may_have_total = false;

    PF_TRY(ends_with_total(table, &may_have_total, err));
    if (!may_have_total)
        return SLUICE_OK;
    PF_TRY(imp_scan_run(&(imp_scan){job, table, IMP_ALL_ROWS, add_amounts, &search, .with_malformed = true}, err));
    for (uint32_t i = 0; i < count_seen(table) * NOTATIONS; i++) {
        if (!is_sum(&search.sums[i / NOTATIONS][i % NOTATIONS]))
            continue;
        op_warn(job->call, OP_WARN_READING_DOUBTFUL,
                "warning: %s:%" PRIu64 ": the last row may be a footer, since it has the sum of column %s; remove it "
                "if it is one",
                table->given.path, search.line, table->columns[i / NOTATIONS].name);
        return op_warnings_check(job->call, err);
    }
    return SLUICE_OK;
}

sluice_status imp_check_odd_rows(imp_job *job, sluice_error *err)
{
    for (imp_table *table = job->tables; table < job->tables + job->table_count && !job->repeats; table++) {
        if (table->format != WK_FORMAT_CSV || table->doubt)
            continue;
        if (!table->dialect.no_header)
            PF_TRY(check_units(job, table, err));
        PF_TRY(check_total(job, table, err));
    }
    return SLUICE_OK;
}
