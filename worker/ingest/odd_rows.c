/* See worker/ingest/odd_rows.h. */
#include "worker/ingest/odd_rows.h"
#include "platform/reason.h"
#include "worker/ingest/csv.h"
#include "worker/ingest/usual_names.h"
#include <ctype.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define COLUMNS_SEEN  64u
#define HEAD_ROWS     12u
#define TAIL_BYTES    512u /* beside room for TAIL_ROWS */
#define TAIL_ROWS     4u
#define PIECE_BYTES   4096u
#define CHECK_IN_ROWS 4096u
#define WORDY_ROWS    3u /* at most, between the header row and the values */
#define TERMS_MIN     2u /* numbers below a unit, or above their sum */
#define FEW_DIGITS    3u /* of sums, in a row that has another sign of a total */
#define MANY_DIGITS   5u /* in a row that has none */
#define MANY_TERMS    6u /* in all columns of such a row, if it has only sums */
#define ROUNDING      1e-3
#define EXACT         1e-9

#define COUNT_WORDS "count rows records lines entries anzahl"
#define TYPE_WORDS                                                                                                     \
    "string str text varchar int integer int64 float float64 double numeric number date datetime bool boolean"

/* ---- rows and columns ---- */

typedef struct row {
    uint64_t line;
    wk_cell cells[COLUMNS_SEEN];
    wk_form forms[COLUMNS_SEEN];
    double amounts[COLUMNS_SEEN][WK_NOTATIONS];
    uint32_t filled, typed, quoted; /* cells */
    uint32_t names, rules;          /* cells with text outside the columns of numbers or dates; with a rule */
    uint32_t first;                 /* that is filled; 0 if none is */
    bool follows_gap;               /* an empty line, which is rare in this file */
    bool has_hole;                  /* it lacks a value that all rows above have */
    bool begins_total, ends_total;  /* its first value has a word such as Total there */
    bool is_nameless;               /* it has only numbers, and none in a first column that all rows above fill */
} row;

typedef struct column {
    char name[WK_SHOWN_MAX + 1];
    char word[WK_SHOWN_MAX + 1];               /* its value in a first row of only words */
    double top[WK_NOTATIONS];                  /* its number in a first row that is called a total */
    uint64_t values, marked, questions, terms; /* in the rows so far, without totals */
    uint64_t typed, untyped;                   /* likewise, below the rows of only words */
    uint64_t
        changes;   /* terms that are neither 0 nor as large as the one before: equal prices often add up to another */
    double latest; /* the size of that term */
    double sums[WK_NOTATIONS], magnitudes[WK_NOTATIONS];
} column;

typedef struct table {
    const wk_odd_search *search;
    uint64_t width;
    uint32_t seen; /* columns */
    column columns[COLUMNS_SEEN];
    row row;                        /* the current one */
    uint64_t rows, summed;          /* so far; without totals */
    uint64_t gaps, lone, valued;    /* rows that follow an empty line; have one value; have a number or a date */
    uint64_t header_line, top_line; /* that of the first row */
    uint64_t end;                   /* of the previous record */
    size_t longest;                 /* record */
    bool is_sample;                 /* rows in the middle were passed over */
    bool has_usual_name;
    bool numbers_columns;  /* the first row is 1,2,3 and so on */
    uint32_t fewest;       /* values in a row that is data */
    bool repeats_names;    /* the first row has only usual names, and no later row has any */
    struct {               /* a column without a name or any value, between two others */
        uint32_t at;       /* 0: there is none */
        bool has_ended[2]; /* a row has had no value on that side of it */
        bool keys_differ;  /* the first column recurs after it, with other values */
    } spacer;
    wk_odd_row top, footer;
} table;

static void set_odd(const table *t, wk_odd_row *odd, wk_oddity kind, uint64_t line, const char *format, ...)
    PF_PRINTF(5, 6);

/* The first cause stays. */
static void set_odd(const table *t, wk_odd_row *odd, wk_oddity kind, uint64_t line, const char *format, ...)
{
    va_list arguments;

    if (odd->kind || !(t->search->kinds & kind))
        return;
    odd->kind = kind;
    odd->line = line;
    va_start(arguments, format);
    (void)vsnprintf(odd->text, sizeof odd->text, format, arguments);
    va_end(arguments);
}

static void keep_text(char kept[WK_SHOWN_MAX + 1], const wk_cell *cell)
{
    const size_t length = cell->length < WK_SHOWN_MAX ? cell->length : WK_SHOWN_MAX;

    memcpy(kept, cell->text, length);
    kept[length] = '\0';
}

static wk_cell cell_of(const char *text)
{
    return (wk_cell){WK_CELL_BARE, text, strlen(text)};
}

static bool is_question(const wk_cell *cell)
{
    return cell->length > 1 && cell->text[cell->length - 1] == '?';
}

static bool is_typed(const column *c)
{
    return c->typed >= TERMS_MIN && c->untyped == 0;
}

static void describe_row(table *t, wk_record *record)
{
    const wk_input *input = t->search->input;
    row *r = &t->row;

    r->line = record->line;
    r->filled = r->typed = r->quoted = r->names = r->rules = r->first = 0;
    r->has_hole = false;
    for (uint32_t i = 0; i < t->seen; i++) {
        wk_cell *cell = &r->cells[i];
        *cell = cell_of("");
        if (i < record->kept)
            cell->text = wk_csv_text(&input->lexer, record, i, &cell->length);
        if (i < record->kept && record->fields[i].flags & WK_FIELD_QUOTED)
            cell->kind = WK_CELL_QUOTED;
        r->forms[i] = wk_form_of(&input->dialect->spelling, cell);
        if (wk_is_null_token(input->dialect->null_token, cell->text, cell->length))
            r->forms[i] = WK_NO_VALUE;
        if (r->forms[i] != WK_NO_VALUE && r->filled++ == 0)
            r->first = i;
        r->typed += r->forms[i] > WK_FORM_TEXT;
        r->names += r->forms[i] == WK_FORM_TEXT && !is_typed(&t->columns[i]);
        r->rules += r->forms[i] == WK_FORM_TEXT && wk_is_rule(cell);
        r->quoted += cell->kind == WK_CELL_QUOTED;
        r->has_hole |= r->forms[i] == WK_NO_VALUE && t->summed >= TERMS_MIN && t->columns[i].values == t->summed;
        memset(r->amounts[i], 0, sizeof r->amounts[i]);
        if (r->forms[i] == WK_FORM_NUMBER)
            wk_read_amounts(cell, r->amounts[i]);
    }
    const bool has_name = r->forms[r->first] == WK_FORM_TEXT;
    r->begins_total = has_name && wk_begins_with(&r->cells[r->first], WK_TOTAL_WORDS);
    r->ends_total = has_name && wk_ends_with(&r->cells[r->first], WK_TOTAL_WORDS);
    r->is_nameless = false;
    for (uint32_t i = 0; i < r->first && r->typed == r->filled && r->has_hole; i++)
        r->is_nameless |= t->columns[i].values == t->summed;
}

static void add_to_columns(table *t)
{
    const row *r = &t->row;

    t->summed++;
    t->lone += r->filled == 1;
    t->valued += r->typed > 0;
    const bool is_below_words = t->valued > 0 || t->rows > WORDY_ROWS;
    for (uint32_t i = 0; i < t->seen; i++) {
        column *c = &t->columns[i];
        c->values += r->forms[i] != WK_NO_VALUE;
        c->marked += wk_is_marked(&r->cells[i]);
        c->questions += is_question(&r->cells[i]);
        c->terms += r->forms[i] == WK_FORM_NUMBER;
        c->typed += r->forms[i] > WK_FORM_TEXT;
        c->untyped += r->forms[i] == WK_FORM_TEXT && is_below_words;
        const double size = fmax(fabs(r->amounts[i][WK_POINT_IS_DECIMAL]), fabs(r->amounts[i][WK_COMMA_IS_DECIMAL]));
        if (size > 0 && size != c->latest) {
            c->changes++;
            c->latest = size;
        }
        for (int n = 0; n < WK_NOTATIONS; n++) {
            c->sums[n] += r->amounts[i][n];
            c->magnitudes[n] += fabs(r->amounts[i][n]);
        }
    }
}

/* ---- the top ---- */

/* A spreadsheet that has opened a file with the wrong delimiter saves each line as one cell, or with empty cells after it. */
static void check_saving(table *t, const wk_record *record)
{
    const char *name = t->columns[t->seen - 1].name, delimiter = t->search->input->dialect->delimiter;
    const char *inner = strchr(name, delimiter);
    const wk_cell *last = &t->row.cells[t->seen - 1];

    if (t->width == 1 && inner && inner[1] != ' ' && memchr(last->text, delimiter, last->length))
        set_odd(t, &t->top, WK_ODD_TOP, t->header_line,
                "each line is one value in quotes, but that value has delimiters; remove the quotes around the lines");
    if (name[0] && name[strlen(name) - 1] == ';' && last->length > 0 && last->text[last->length - 1] == ';' &&
        record->count == t->seen)
        set_odd(t, &t->top, WK_ODD_TOP, t->header_line,
                "the lines end with semicolons, which would be part of the last column; remove them");
}

static void check_first_row(table *t)
{
    const row *r = &t->row;
    uint32_t types = 0, usual = 0, dashes = 0;

    for (uint32_t i = 0; i < t->seen && r->typed == 0; i++) {
        const wk_cell *cell = &r->cells[i];
        dashes += cell->length > 0 && cell->text[0] == '-';
        if (r->forms[i] == WK_NO_VALUE)
            continue;
        keep_text(t->columns[i].word, cell);
        types += wk_is_one_of(cell->text, cell->length, TYPE_WORDS);
        usual += wk_is_usual_name(cell->text, cell->length);
    }
    t->numbers_columns = t->seen > 2;
    for (uint32_t i = 0; i < t->seen; i++)
        t->numbers_columns &= r->amounts[i][WK_POINT_IS_DECIMAL] == i + 1;
    if (r->rules > 0 && r->rules == r->filled)
        set_odd(t, &t->top, WK_ODD_TOP, r->line, "this row is only a rule below the header row; remove it");
    if (dashes > 0 && r->filled == 0 && t->seen > 1)
        set_odd(t, &t->top, WK_ODD_TOP, r->line, "this row has only dashes, as for columns without a unit; remove it");
    if (types > 2 && types == r->filled)
        set_odd(t, &t->top, WK_ODD_TOP, r->line, "this row names the types of the columns; remove it");
    t->repeats_names = usual > 1 && usual == t->seen;
    if (usual > 1 && usual * 2 > r->filled && !t->has_usual_name)
        set_odd(t, &t->top, WK_ODD_TITLE, t->header_line,
                "this row may be a title, since the next looks like a header row; remove it if it is one");
}

/* Is the column's first value unlike all below it? That is a word above numbers or dates, a tag such as #org above plain text,
 * a question above its answers, or the name that pandas gives to the index on a line of its own. */
static bool has_odd_word(const table *t, uint32_t number, uint32_t words)
{
    const column *c = &t->columns[number];
    const bool names_index = number == 0 && !c->name[0] && words == 1 && t->lone == 1 && t->rows > TERMS_MIN;
    const bool is_tag = words > 1 && strchr("#<", c->word[0]) && c->marked == 1 && c->values > TERMS_MIN;
    const wk_cell word = cell_of(c->word);
    const bool heads_answers = is_question(&word) && c->questions == 1 && c->values > TERMS_MIN;

    return is_typed(c) || names_index || is_tag || heads_answers;
}

/* One word beside a name is rather a placeholder, as in Ida,unknown,unknown, unless it is a usual unit or has brackets. */
static void check_units(table *t)
{
    const column *first = NULL;
    bool has_name = false, is_one_plain_word = true;
    uint32_t words = 0;
    char shown[2][WK_SHOWN_ROOM];

    for (uint32_t i = 0; i < t->seen; i++)
        words += t->columns[i].word[0] != '\0';
    for (uint32_t i = 0; i < t->seen; i++) {
        const column *c = &t->columns[i];
        if (t->numbers_columns && c->typed == 1 && c->untyped >= TERMS_MIN)
            set_odd(t, &t->top, WK_ODD_TOP, t->top_line, "this row only numbers the columns; remove it");
        if (!c->word[0])
            continue;
        if (!has_odd_word(t, i, words)) {
            has_name = true;
            continue;
        }
        if (!first)
            first = c;
        const bool is_unit = strpbrk(c->word, "([") || wk_is_one_of(c->word, strlen(c->word), WK_UNITS);
        is_one_plain_word &= strcmp(c->word, first->word) == 0 && !is_unit;
    }
    if (first && !(has_name && is_one_plain_word))
        set_odd(t, &t->top, WK_ODD_WORDS, t->top_line,
                "this row may hold units or more names, since it has only words, such as %s above the values of "
                "column %s; remove it if it does",
                wk_shown(first->word, strlen(first->word), shown[0]),
                wk_shown(first->name, strlen(first->name), shown[1]));
}

static void follow_names(table *t)
{
    for (uint32_t i = 0; i < t->seen && t->repeats_names && t->rows > 1; i++)
        t->repeats_names = !wk_is_usual_name(t->row.cells[i].text, t->row.cells[i].length);
}

/* Once the first rows are read, so that the length of the table makes no difference. */
static void check_top(table *t)
{
    check_units(t);
    if (t->repeats_names && t->rows > TERMS_MIN)
        set_odd(
            t, &t->top, WK_ODD_WORDS, t->top_line,
            "this row may be a second header row, since it has only usual names of columns; remove it if it is one");
}

/* ---- tables side by side ---- */

/* In the header row. Each side has at least two columns. */
static uint32_t find_spacer(const table *t)
{
    for (uint32_t i = 2; i + 2 < t->seen; i++)
        if (!t->columns[i].name[0] && t->columns[i - 1].name[0])
            return i;
    return 0;
}

/* Two tables side by side both begin in the first row, and neither goes on once it has ended. */
static void follow_sides(table *t)
{
    const row *r = &t->row;
    const uint32_t at = t->spacer.at;
    uint32_t second = at, filled[2] = {0};

    while (second + 1 < t->seen && !t->columns[second].name[0])
        second++;
    for (uint32_t i = 0; i < t->seen; i++)
        filled[i > at] += r->cells[i].length > 0;
    for (int side = 0; side < 2; side++) {
        const bool resumes = filled[side] > 0 && t->spacer.has_ended[side];
        if (r->cells[at].length > 0 || resumes || (filled[side] < 2 && t->rows == 1))
            t->spacer.at = 0;
        t->spacer.has_ended[side] |= filled[side] == 0;
    }
    t->spacer.keys_differ |= t->columns[0].name[0] && strcasecmp(t->columns[0].name, t->columns[second].name) == 0 &&
                             !wk_have_same_text(&r->cells[0], &r->cells[second]);
}

/* A sample can only give cause to read all rows. */
static void check_sides(table *t)
{
    if (t->spacer.at && (t->spacer.keys_differ || t->spacer.has_ended[0] != t->spacer.has_ended[1]))
        set_odd(
            t, &t->footer, WK_ODD_FOOTER, t->header_line,
            "the empty column %u may separate two tables, since their rows do not belong together; if it does, save "
            "each in a file of its own",
            t->spacer.at + 1);
}

/* ---- totals ---- */

/* A spreadsheet saves numbers as it shows them, so each may be rounded by up to a half. A sample can only rule a sum out. */
static bool is_sum(const table *t, const column *c, const double amounts[WK_NOTATIONS], double tolerance)
{
    for (int n = 0; n < WK_NOTATIONS && c->terms >= TERMS_MIN; n++) {
        const double size = fabs(amounts[n]);
        if (size > 0 && t->is_sample && (tolerance > EXACT || size >= c->magnitudes[n]))
            return true;
        if (size > 0 && fabs(c->sums[n] - amounts[n]) <= fmin(size * tolerance, (double)c->terms / 2))
            return true;
    }
    return false;
}

static bool is_mean(const column *c, const double amounts[WK_NOTATIONS])
{
    for (int n = 0; n < WK_NOTATIONS && c->terms > TERMS_MIN; n++)
        if (fabs(c->sums[n] / (double)c->terms - amounts[n]) < fmin(fabs(amounts[n]) * ROUNDING * 10, 0.5))
            return true;
    return false;
}

/*
 * The first column in which the current row has the sum of the rows above; NULL. In a small table any row may have one by chance,
 * so the less else marks the row as a total, the more digits must agree.
 */
static const column *find_sum(const table *t)
{
    const row *r = &t->row;
    const wk_cell *name = &r->cells[r->first];
    const bool is_unlike = r->has_hole || (r->forms[r->first] == WK_FORM_TEXT && is_typed(&t->columns[r->first]));
    const bool is_named = r->ends_total || (r->begins_total && is_unlike);
    const bool is_hinted = is_named || r->begins_total || r->is_nameless || wk_begins_with(name, "all");
    const column *found = NULL;
    uint32_t numbers = 0, agreeing = 0, digits = 0;
    uint32_t plain_sums = 0; /* of terms that are not negative */
    uint64_t terms = 0;      /* of those */

    for (uint32_t i = 0; i < t->seen; i++) {
        const column *c = &t->columns[i];
        if (r->forms[i] != WK_FORM_NUMBER || (!is_named && strcasecmp(c->name, "id") == 0))
            continue;
        const bool has_sum = is_sum(t, c, r->amounts[i], is_hinted ? ROUNDING : EXACT);
        numbers++;
        agreeing += has_sum || is_mean(c, r->amounts[i]);
        if (has_sum && !found)
            found = c;
        if (has_sum && c->changes > TERMS_MIN)
            digits += wk_count_significant_digits(&r->cells[i]);
        if (has_sum && c->changes > TERMS_MIN && c->sums[WK_POINT_IS_DECIMAL] >= c->magnitudes[WK_POINT_IS_DECIMAL]) {
            plain_sums++;
            terms += c->changes;
        }
    }
    if (plain_sums == numbers && terms >= MANY_TERMS)
        return found;
    if (is_hinted)
        return is_named || agreeing * 2 > numbers || digits >= FEW_DIGITS ? found : NULL;
    return agreeing * 2 >= numbers && digits >= (is_unlike ? FEW_DIGITS : MANY_DIGITS) ? found : NULL;
}

/* Average may also be a category, and then occurs earlier too, or has the mean of only a year or the like. */
static bool has_means(const table *t)
{
    const row *r = &t->row;
    uint32_t numbers = 0, means = 0;

    for (uint32_t i = 0; i < t->seen; i++) {
        if (r->forms[i] != WK_FORM_NUMBER)
            continue;
        numbers++;
        means += t->is_sample || is_mean(&t->columns[i], r->amounts[i]);
    }
    return means * 2 > numbers && t->summed + 1 == t->rows;
}

/* As in Count,4 below four rows, unless the column numbers its rows from 0. */
static bool has_count(const table *t)
{
    const row *r = &t->row;
    const bool is_named = r->forms[r->first] == WK_FORM_TEXT && wk_ends_with(&r->cells[r->first], COUNT_WORDS);
    uint32_t counts = 0;

    if ((!is_named && !r->ends_total) || r->typed + 1 != r->filled || t->summed < TERMS_MIN)
        return false;
    for (uint32_t i = 0; i < t->seen; i++) {
        const double amount = r->amounts[i][WK_POINT_IS_DECIMAL], above = (double)t->summed;
        const bool numbers_rows =
            t->columns[i].sums[WK_POINT_IS_DECIMAL] == above * (above - 1) / 2 && t->columns[i].latest == above - 1;
        counts += t->is_sample ? amount >= above : amount == above && !numbers_rows;
    }
    return counts > 0 && counts == r->typed;
}

static void report_sum(table *t, uint64_t line, const char *role, const column *c)
{
    char shown[WK_SHOWN_ROOM];

    set_odd(t, &t->footer, WK_ODD_FOOTER, line,
            "this row may be %s, since it has the sum of column %s; remove it if it is one", role,
            wk_shown(c->name, strlen(c->name), shown));
}

/* ---- notes ---- */

static void report_footer(table *t, uint64_t line, const char *cause)
{
    set_odd(t, &t->footer, WK_ODD_FOOTER, line, "this row may be a footer, since %s; remove it if it is one", cause);
}

/* As psql and sqlcmd end their output: (3 rows) */
static bool counts_rows(const wk_cell *cell)
{
    return cell->length > 2 && cell->text[0] == '(' && isdigit((uint8_t)cell->text[1]) &&
           memmem(cell->text, cell->length, " row", 4);
}

/* A note usually has fewer values than a row, and differs from the values above it by a mark, a gap or its type. */
static bool is_note(const table *t)
{
    const row *r = &t->row;
    const wk_cell *cell = &r->cells[r->first];
    const column *c = &t->columns[r->first];
    const bool is_labelled = wk_is_labelled_note(cell);

    if (r->forms[r->first] != WK_FORM_TEXT || t->rows == 1)
        return false;
    if (t->width == 1)
        return counts_rows(cell) && c->marked == 0;
    if (r->rules == r->filled || (r->has_hole && (is_labelled || r->follows_gap || wk_marks_end(cell))))
        return true;
    if (r->filled > 1)
        return r->follows_gap && (is_labelled || wk_is_remark(cell));
    const bool stands_out =
        r->follows_gap || (is_typed(c) && !wk_may_be_key(cell)) || (wk_is_remark(cell) && c->marked == 0);
    return is_labelled || (stands_out && t->lone == 0);
}

/* A footer begins with a total or a note, and goes on only with more of those, or with rows of fewer values than any above it. */
static void follow_footer(table *t)
{
    const row *r = &t->row;
    const wk_cell *last = &r->cells[t->seen - 1];
    const column *summed = t->width > 1 ? find_sum(t) : NULL;
    const char *cause = NULL;

    if (summed)
        report_sum(t, r->line, "a footer", summed);
    else if (r->ends_total && r->names <= 1 && (r->has_hole || has_means(t)))
        cause = "it is named like a total, and is unlike the rows above";
    else if (has_count(t))
        cause = "it has the number of the rows above";
    else if (is_note(t))
        cause = "it has only a note";
    else if (r->filled == 0 && r->quoted == t->seen && t->seen > 1 && t->rows > 1)
        cause = "it has only empty values";
    else if (last->length > 0 && last->text[last->length - 1] == '\x1A')
        cause = "it ends with the character that marks the end of a file in DOS";
    else if ((t->width == 1 || (r->filled > 1 && r->filled >= t->fewest)) && !r->ends_total)
        t->footer.kind = 0;
    if (cause)
        report_footer(t, r->line, cause);
}

/* ---- reading ---- */

static void take_header(table *t, wk_record *record)
{
    t->width = record->count;
    t->seen = record->kept;
    t->header_line = record->line;
    describe_row(t, record);
    for (uint32_t i = 0; i < t->seen; i++) {
        const wk_cell *cell = &t->row.cells[i];
        if (t->search->has_header)
            keep_text(t->columns[i].name, cell);
        else
            (void)snprintf(t->columns[i].name, sizeof t->columns[i].name, "column%u", i + 1);
        t->has_usual_name |= wk_is_usual_name(cell->text, cell->length);
    }
    t->spacer.at = find_spacer(t);
}

static void take_row(table *t, wk_record *record, bool follows_empty_line)
{
    const row *r = &t->row;

    describe_row(t, record);
    t->gaps += follows_empty_line;
    t->row.follows_gap = follows_empty_line && t->gaps * 2 <= t->rows;
    if (++t->rows == 1)
        t->top_line = r->line;
    if (t->rows == 1 && t->search->has_header) {
        check_saving(t, record);
        check_first_row(t);
    }
    for (uint32_t i = 0; t->rows == 1 && r->ends_total && i < t->seen; i++)
        memcpy(t->columns[i].top, r->amounts[i], sizeof r->amounts[i]);
    follow_names(t);
    if (t->spacer.at)
        follow_sides(t);
    follow_footer(t);
    if (!t->footer.kind && (t->fewest == 0 || r->filled < t->fewest))
        t->fewest = r->filled;
    const bool is_subtotal = r->ends_total || r->is_nameless || (r->begins_total && r->has_hole);
    if (!is_subtotal)
        add_to_columns(t);
    if (t->rows == HEAD_ROWS)
        check_top(t);
}

static void take_record(table *t, wk_record *record)
{
    const wk_dialect *dialect = t->search->input->dialect;
    const bool is_first = t->width == 0, is_short = record->count < t->width && dialect->short_rows;
    const bool follows_empty_line = !is_first && record->offset > t->end && !dialect->comment;

    if (record->length > t->longest)
        t->longest = record->length;
    if (is_first)
        take_header(t, record);
    if ((!is_first || !t->search->has_header) && !record->unclosed && (record->count == t->width || is_short))
        take_row(t, record, follows_empty_line);
}

/* From `offset` on. With `may_skip`, it stops after the first rows, and sets is_sample, if more than the tail is left. From the middle of
 * a file, the first record is a part of one. */
static sluice_status read_rows(table *t, uint64_t offset, bool may_skip, sluice_error *err)
{
    const wk_odd_search *search = t->search;
    const wk_csv_start start = {.offset = offset, .line = 1, .piece = PIECE_BYTES, .fields = COLUMNS_SEEN};
    const bool is_tail = t->is_sample;
    wk_record *record = NULL;
    wk_csv *csv = NULL;
    sluice_status status = wk_csv_open(&search->input->lexer, &search->input->source, &start, &csv, err);

    for (uint64_t count = 1; status == SLUICE_OK; count++) {
        status = wk_csv_next(csv, &record, err);
        if (status != SLUICE_OK || !record)
            break;
        if (!is_tail || count > 1)
            take_record(t, record);
        t->end = record->offset + record->length;
        if (may_skip && count == HEAD_ROWS + 1 &&
            search->input->source.size > t->end + TAIL_BYTES + TAIL_ROWS * t->longest) {
            t->is_sample = true;
            break;
        }
        if (count % CHECK_IN_ROWS == 0 && search->check_in)
            status = search->check_in(search->context, err);
    }
    wk_csv_close(csv);
    return status;
}

static sluice_status read_table(table *t, const wk_odd_search *search, bool may_skip, sluice_error *err)
{
    memset(t, 0, sizeof *t);
    t->search = search;
    PF_TRY(read_rows(t, search->input->mark, may_skip, err));
    if (t->is_sample)
        PF_TRY(read_rows(t, search->input->source.size - TAIL_BYTES - TAIL_ROWS * t->longest, false, err));
    if (t->rows < HEAD_ROWS)
        check_top(t);
    check_sides(t);
    for (const column *c = t->columns; c < t->columns + t->seen; c++)
        if (is_sum(t, c, c->top, ROUNDING))
            report_sum(t, t->top_line, "a total", c);
    return SLUICE_OK;
}

sluice_status wk_find_odd_row(const wk_odd_search *search, wk_odd_row *ret_row, sluice_error *err)
{
    table *t = malloc(sizeof *t);
    sluice_error cause = {0};

    if (!t)
        return pf_fail_memory(err);
    const bool has_gaps = search->input->dialect->skip_blank_rows; /* any of which may be above another table */
    sluice_status status = read_table(t, search, !has_gaps, &cause);
    if (status == SLUICE_OK && t->is_sample && t->footer.kind && !t->top.kind)
        status = read_table(t, search, false, &cause);
    *ret_row = t->top.kind ? t->top : t->footer;
    free(t);
    if (status == SLUICE_RESOURCE_LIMIT && pf_reason_of(&cause) != PF_REASON_NO_MEMORY) {
        /* A record is too long, which the caller's reader reports by its line. */
        ret_row->kind = 0;
        return SLUICE_OK;
    }
    if (status != SLUICE_OK && err)
        *err = cause;
    return status;
}
