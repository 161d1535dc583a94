/* See ops/input/import/syntax.h. */
#include "ops/input/import/syntax.h"
#include "ops/input/import/head.h"
#include "ops/input/import/recall.h"
#include <inttypes.h>

#define TITLE_LINES_MAX 10u /* as many as detection skips */

enum { UNREADABLE = -1, PADDED_NAME = 1, CLEAN_NAME = 2, TWO_NAMES = 2 * CLEAN_NAME }; /* the parts of a score */

/* ---- how well a dialect fits ---- */

typedef struct syntax_choice {
    imp_job *job;
    const load_input *file;
    const imp_reading *reading;
    wk_dialect stated;   /* by the request */
    bool may_lack_quote; /* the remembered one was only detected */
} syntax_choice;

typedef struct dialect_fit {
    int score;
    bool is_exact;    /* every column has a remembered name */
    bool has_padding; /* in the values of some column */
    bool uses_quotes;
    char quote;         /* as stated or detected */
    bool is_partial;    /* the file goes on after its head */
    bool names_columns; /* the first row reads like a header row */
} dialect_fit;

typedef struct row_signs {
    bool is_first_malformed, has_quotes;
    uint64_t rows, malformed;
} row_signs;

static sluice_status examine_row(void *context, imp_table *table, sluice_error *err)
{
    row_signs *signs = context;

    (void)err;
    signs->rows++;
    signs->malformed += table->fault != NULL;
    signs->is_first_malformed |= table->fault && table->row == 1;
    for (uint32_t i = 0; i < table->count && !table->fault; i++)
        signs->has_quotes |= table->cells[i].kind == WK_CELL_QUOTED;
    return SLUICE_OK;
}

/* Detection skips the spaces after delimiters, so earlier files kept them only if their delimiter was stated. */
static bool keeps_padding(const imp_reading *reading)
{
    return reading->padding == IMP_PADDING_UNKNOWN || (reading->padding == IMP_PADDED && reading->has_stated_delimiter);
}

static sluice_status rate_table(const syntax_choice *c, imp_table *table, dialect_fit *ret_fit, sluice_error *err)
{
    row_signs signs = {0};
    dialect_fit found = {.is_exact = true, .names_columns = imp_names_columns(c->job, table)};

    if (table->dialect.columns || c->may_lack_quote)
        PF_TRY(
            imp_scan_run(&(imp_scan){c->job, table, IMP_ALL_ROWS, examine_row, &signs, .with_malformed = true}, err));
    if (imp_has_padded_heading(table) || table->dialect.no_header)
        PF_TRY(imp_mark_padded_columns(c->job, table, err));
    found.uses_quotes = signs.has_quotes;
    found.quote = table->dialect.quote;
    found.has_padding = imp_find_padded_column(table) != IMP_NONE;
    const bool has_misfits = signs.is_first_malformed || signs.malformed * 2 > signs.rows;
    const bool is_malformed = table->dialect.columns && has_misfits; /* stated names fit any file */
    if (is_malformed || (table->count == 1 && !c->reading->has_one_column))
        return SLUICE_OK;
    for (uint32_t i = 0; i < table->count; i++) {
        const char *heading = table->columns[i].heading;
        const bool is_padded =
            table->dialect.no_header ? table->columns[i].padded != NULL : imp_is_padded(heading, strlen(heading));
        const bool is_clean = !is_padded || keeps_padding(c->reading);
        const bool is_known = imp_is_remembered_column(c->job, c->reading, table, i);
        if (is_known)
            found.score += is_clean ? CLEAN_NAME : PADDED_NAME;
        found.is_exact &= is_known && is_clean;
    }
    *ret_fit = found;
    return SLUICE_OK;
}

static sluice_status rate(const syntax_choice *c, const wk_dialect *dialect, dialect_fit *ret_fit, sluice_error *err)
{
    sluice_error cause = {0};
    imp_head h;
    sluice_status status = imp_head_open(c->job, c->file, dialect, &h, &cause);

    *ret_fit = (dialect_fit){.score = UNREADABLE};
    if (status == SLUICE_OK)
        status = rate_table(c, &h.table, ret_fit, &cause);
    ret_fit->is_partial = h.is_partial;
    imp_head_close(&h);
    return imp_fail_unless_misfit(status, &cause, err);
}

/* ---- the other dialects. Each keeps the request's own flags. ---- */

static void forget_delimiter(wk_dialect *dialect)
{
    dialect->delimiter = 0;
    dialect->whitespace = dialect->skip_initial_space = false;
}

static void forget_layout(wk_dialect *dialect)
{
    forget_delimiter(dialect);
    dialect->quote = 0;
    if (!dialect->no_header) /* only a header row shows where the table starts */
        dialect->skip_lines = 0;
}

static void forget_encoding(wk_dialect *dialect)
{
    forget_layout(dialect);
    dialect->encoding = NULL;
    dialect->no_quote = false;
}

static void trim_fields(wk_dialect *dialect)
{
    forget_layout(dialect);
    dialect->trim = true;
}

/* From the smallest change to the largest, since the first of the best wins. */
static void (*const changes[])(wk_dialect *dialect) = {forget_delimiter, forget_layout, forget_encoding, trim_fields};

static wk_dialect with_request(const syntax_choice *c, wk_dialect dialect)
{
    imp_dialect_overlay(&dialect, &c->stated);
    return dialect;
}

static sluice_status find_best(const syntax_choice *c, wk_dialect *dialect, dialect_fit *best, sluice_error *err)
{
    const wk_dialect remembered = *dialect;

    PF_TRY(rate(c, dialect, best, err));
    for (size_t i = 0; i < sizeof changes / sizeof *changes && !best->is_exact; i++) {
        wk_dialect other = remembered;
        dialect_fit found;
        changes[i](&other);
        other = with_request(c, other);
        /* A space in the header row says nothing about the values, and earlier values may have kept theirs. */
        if (other.trim && !remembered.trim && (!best->has_padding || c->reading->padding != IMP_UNPADDED))
            continue;
        PF_TRY(rate(c, &other, &found, err));
        if (found.score > best->score) {
            *dialect = other;
            *best = found;
        }
    }
    return SLUICE_OK;
}

/* ---- a new title ---- */

/* It has only a first value, or too few fields for a row. */
static bool is_title(wk_name line, const imp_table *table)
{
    uint32_t fields = 1;
    bool has_later_value = false;

    for (size_t i = 0; i < line.length; i++)
        if (line.text[i] == table->dialect.delimiter)
            fields++;
        else if (fields > 1 && line.text[i] != ' ' && line.text[i] != '"')
            has_later_value = true;
    return !has_later_value || (fields < table->count && !table->dialect.short_rows);
}

/* Of those that the dialect skips, after the first `known`. */
static sluice_status are_lines_titles(const syntax_choice *c, const wk_dialect *dialect, uint32_t known, bool *ret_are,
                                      sluice_error *err)
{
    sluice_error cause = {0};
    imp_head rows, lines = {0};
    size_t offset = 0;
    wk_name line;

    sluice_status status = imp_head_open(c->job, c->file, dialect, &rows, &cause);
    if (status == SLUICE_OK)
        status = imp_head_open_lines(c->file, rows.packing, rows.table.dialect.encoding, &lines, &cause);
    *ret_are = status == SLUICE_OK;
    for (uint32_t i = 0; *ret_are && i < dialect->skip_lines && imp_head_next_line(&lines, &offset, &line); i++)
        *ret_are = i < known || is_title(line, &rows.table);
    imp_head_close(&rows);
    imp_head_close(&lines);
    return imp_fail_unless_misfit(status, &cause, err);
}

/* The first row lacks the remembered names, so a later line that has them is the header row. The lines above it are skipped only
 * if none can be a row, since sorting a file also moves its header row. */
static sluice_status find_later_header(const syntax_choice *c, wk_dialect *dialect, dialect_fit *best,
                                       sluice_error *err)
{
    const uint32_t known = dialect->skip_lines;
    wk_dialect below = *dialect;
    dialect_fit found = {0};
    bool are_titles;

    if (best->is_exact || best->score >= TWO_NAMES || dialect->no_header || imp_option(c->job, "skip-lines")->given)
        return SLUICE_OK;
    if (!c->reading->has_stated_delimiter)
        forget_delimiter(&below);
    below = with_request(c, below);
    for (below.skip_lines = 1; below.skip_lines <= TITLE_LINES_MAX; below.skip_lines++) {
        PF_TRY(rate(c, &below, &found, err));
        if (found.score >= TWO_NAMES)
            break;
    }
    if (found.score < TWO_NAMES)
        return SLUICE_OK;
    PF_TRY(are_lines_titles(c, &below, known, &are_titles, err));
    if (are_titles) {
        *dialect = below;
        *best = found;
        return SLUICE_OK;
    }
    op_warn(c->job->call, OP_WARN_READING_DOUBTFUL,
            "warning: %s:%" PRIu32 ": this line has the remembered names of columns, but it is not read as the header "
            "row, since a line above it may be a row; if those lines are a title, add --skip-lines %" PRIu32,
            c->file->path, below.skip_lines + 1, below.skip_lines);
    return SLUICE_OK;
}

/* ---- a new header row ---- */

/* Such files had no header row. One that has exactly the remembered names is skipped; any other stays a row. */
static sluice_status find_new_header(const syntax_choice *c, wk_dialect *dialect, sluice_error *err)
{
    wk_dialect headed = *dialect;
    dialect_fit found;

    headed.no_header = false;
    headed.columns = NULL;
    PF_TRY(rate(c, &headed, &found, err));
    if (found.is_exact && dialect->columns)
        *dialect = headed;
    else if (found.names_columns || found.score > 0)
        imp_warn_of_new_header(c->job, c->file->path);
    return SLUICE_OK;
}

/* ---- what a first import would read ---- */

typedef struct value_diff {
    imp_job *job;
    const char **values; /* by row and column, under the record's dialect; NULL: the row is malformed */
    uint32_t columns;
    const char *difference; /* the first, as a message; NULL */
} value_diff;

static const char *show_cell(imp_job *job, const imp_table *table, uint32_t column)
{
    return imp_format(job, "%.*s", (int)table->cells[column].length, table->cells[column].text);
}

static sluice_status keep_values(void *context, imp_table *table, sluice_error *err)
{
    value_diff *c = context;

    (void)err;
    for (uint32_t i = 0; i < table->count && !table->fault; i++)
        c->values[(table->row - 1) * c->columns + i] = show_cell(c->job, table, i);
    return SLUICE_OK;
}

static sluice_status compare_values(void *context, imp_table *table, sluice_error *err)
{
    value_diff *c = context;

    (void)err;
    for (uint32_t i = 0; i < table->count && !table->fault && !c->difference; i++) {
        const char *kept = c->values[(table->row - 1) * c->columns + i];
        const wk_cell *cell = &table->cells[i];
        if (!kept || imp_equals((wk_name){cell->text, cell->length}, kept) ||
            !st_utf8_is_valid(cell->text, cell->length))
            continue;
        const char *before = imp_example_of(c->job, table, &(wk_cell){WK_CELL_BARE, kept, strlen(kept)}).shown;
        c->difference = imp_format(
            c->job, "%s:%" PRIu64 ": column %s: the remembered syntax reads %s, but a first import would read %s",
            table->given.path, table->line, table->columns[i].name, before, imp_example_of(c->job, table, cell).shown);
    }
    return SLUICE_OK;
}

static sluice_status compare_heads(const syntax_choice *c, const wk_dialect dialects[2], imp_head heads[2],
                                   value_diff *found, sluice_error *err)
{
    for (int i = 0; i < 2; i++)
        PF_TRY(imp_head_open(c->job, c->file, &dialects[i], &heads[i], err));
    if ((found->columns = heads[0].table.count) != heads[1].table.count || found->columns == 0)
        return SLUICE_OK;
    const uint64_t rows = heads[0].text.length / found->columns + 1; /* at most, of those that have all columns */
    IMP_NEW(c->job, found->values, rows * found->columns);
    for (int i = 0; i < 2; i++) {
        const imp_scan scan = {c->job, &heads[i].table,       rows, i ? compare_values : keep_values,
                               found,  .with_malformed = true};
        PF_TRY(imp_scan_run(&scan, err));
    }
    return SLUICE_OK;
}

static bool has_padded_names(const syntax_choice *c, const wk_dialect *dialect)
{
    imp_head h;
    const bool is_padded =
        imp_head_open(c->job, c->file, dialect, &h, NULL) == SLUICE_OK && imp_has_padded_heading(&h.table);

    imp_head_close(&h);
    return is_padded;
}

/* The remembered dialect, without what was only detected. An encoding was stated, but it no longer fits a file that is UTF-8. */
static wk_dialect dialect_of_first_import(const syntax_choice *c, wk_dialect dialect)
{
    if (!c->reading->has_stated_delimiter)
        forget_delimiter(&dialect);
    if (!c->reading->has_stated_quote)
        dialect.quote = 0;
    dialect.encoding = NULL;
    return with_request(c, dialect);
}

static sluice_status warn_of_other_values(const syntax_choice *c, const wk_dialect *dialect, sluice_error *err)
{
    const wk_dialect dialects[2] = {*dialect, dialect_of_first_import(c, *dialect)};
    const bool may_differ = dialect->skip_initial_space || dialect->quote != dialects[1].quote ||
                            dialect->encoding != dialects[1].encoding ||
                            (c->reading->padding == IMP_PADDING_UNKNOWN && has_padded_names(c, dialect));
    value_diff found = {.job = c->job};
    sluice_error cause = {0};
    imp_head heads[2] = {0};
    char word[PF_WORD_BYTES];

    if (!may_differ)
        return SLUICE_OK;
    const sluice_status status = compare_heads(c, dialects, heads, &found, &cause);
    imp_head_close(&heads[0]);
    imp_head_close(&heads[1]);
    if (found.difference)
        op_warn(c->job->call, OP_WARN_READING_DOUBTFUL,
                "warning: %s; state the syntax that you mean with flags such as --delimiter and --quote, or run "
                "`sluice imports forget GRAPH %s`",
                found.difference, pf_word(word, imp_forgettable_name(c->reading)));
    return imp_fail_unless_misfit(status, &cause, err);
}

/* ---- the choice ---- */

/* The first rows do not use the remembered quote. It yields to double quotes if they have those. */
static sluice_status choose_quote(const syntax_choice *c, wk_dialect *dialect, sluice_error *err)
{
    wk_dialect usual = *dialect;
    dialect_fit found;

    usual.quote = 0;
    PF_TRY(rate(c, &usual, &found, err));
    if (found.quote == dialect->quote) /* as from a quoted header row */
        return SLUICE_OK;
    if (found.uses_quotes)
        *dialect = usual;
    else if (found.is_partial)
        op_warn(c->job->call, OP_WARN_READING_DOUBTFUL,
                "warning: %s: earlier files had text in single quotes, so this one is read in that way, but its first "
                "rows have no quotes, and a first import would expect double quotes; state the quote with --quote",
                c->file->path);
    return SLUICE_OK;
}

static sluice_status choose(const syntax_choice *c, wk_dialect *dialect, bool *ret_is_detected, sluice_error *err)
{
    const wk_dialect remembered = *dialect;
    dialect_fit best;

    PF_TRY(find_best(c, dialect, &best, err));
    PF_TRY(find_later_header(c, dialect, &best, err));
    if (c->may_lack_quote && dialect->quote && !best.uses_quotes)
        PF_TRY(choose_quote(c, dialect, err));
    if (c->reading->has_stated_no_header && dialect->no_header && !c->job->options.dialect.no_header)
        PF_TRY(find_new_header(c, dialect, err));
    *ret_is_detected = !imp_dialects_are_equal(dialect, &remembered);
    return warn_of_other_values(c, dialect, err);
}

sluice_status imp_choose_syntax(imp_job *job, co_load_input *input, const imp_reading *reading, wk_dialect *dialect,
                                bool *ret_is_detected, sluice_error *err)
{
    load_input file;

    *ret_is_detected = false;
    sluice_status status = imp_open_for_head(job, input, &file, err);
    if (status == SLUICE_OK && file.file)
        status = choose(&(syntax_choice){job, &file, reading, imp_stated_dialect(job, input),
                                         dialect->quote && !reading->has_stated_quote},
                        dialect, ret_is_detected, err);
    pf_input_close(file.file);
    return status;
}
