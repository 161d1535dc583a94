/* See worker/ingest/row_watch.h. */
#include "worker/ingest/row_watch.h"
#include "platform/array.h"
#include "worker/ingest/csv.h"
#include "worker/ingest/usual_names.h"
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define COLUMNS_SEEN  64u /* one bit each */
#define PIECE_BYTES   8192u
#define FEW_BYTES     512u /* per read, for a few rows */
#define HEAD_ROWS     1024u
#define WINDOW_BYTES  (UINT64_C(1) << 20)
#define AFFIX_BYTES   3u /* no word for a total is shorter */
#define WORDY_ROWS    3u /* at most, above the values of a table */
#define MISSES_MAX    4u /* rows that are only named like totals, after which such a name means nothing */
#define TERMS_MIN     2u
#define NAMELESS_MIN  3u /* terms and significant digits of a sum without a name */
#define ROUNDING      1e-3
#define ESTIMATED_MIN 100u /* terms from which a longer sum is estimated */
#define LEEWAY        4.0  /* of that estimate */

typedef enum total_sign { NO_TOTAL, ENDS_TOTAL, BEGINS_TOTAL, NAMELESS, TOTAL_SIGNS } total_sign;

typedef struct shape { /* of a record; the sets have a bit for each column */
    const wk_record *record;
    uint64_t figures, words;
    wk_cell first; /* value */
    total_sign total;
    bool is_lone;  /* it has one word, and else only empty cells */
    bool has_note; /* whatever the other rows have */
    bool follows_empty_line;
} shape;

typedef struct tally {
    uint64_t terms;
    double sums[WK_NOTATIONS];
} tally;

typedef struct wk_history {
    uint64_t end;    /* of its last record */
    uint64_t window; /* where that begins */
    bool is_cut;     /* rows between the head and the window were passed over */
    uint64_t width;
    uint64_t rows, gaps; /* of the head */
    uint64_t with_figure, with_figures,
        typed;                     /* columns of the head; the second has several, and the third no word beside */
    uint64_t with_word, with_hole; /* columns */
    bool has_lone_row;
    unsigned misses[TOTAL_SIGNS];
    tally all[COLUMNS_SEEN], section[COLUMNS_SEEN]; /* the section begins after the last row with a sign of a total */
    bool ends_inside;                               /* `end` may lie inside a record */
} wk_history;

/* ---- one record ---- */

static wk_cell cell_at(const wk_record *record, uint32_t i)
{
    return (wk_cell){WK_CELL_BARE, (const char *)record->text + record->fields[i].start, record->fields[i].length};
}

static uint32_t lowest(uint64_t columns)
{
    return (uint32_t)__builtin_ctzll(columns);
}

static bool has_several(uint64_t columns)
{
    return (columns & (columns - 1)) != 0;
}

static bool is_digit(char byte)
{
    return byte >= '0' && byte <= '9';
}

static bool is_letter(char byte)
{
    return (byte | 32) >= 'a' && (byte | 32) <= 'z';
}

/* A *figure* is a number or a date, as far as its first and last bytes tell. */
static bool is_figure(wk_cell cell)
{
    if (cell.length == 0)
        return false;
    const char first = cell.text[0], last = cell.text[cell.length - 1];
    if (is_digit(last))
        return !is_letter(first);
    const bool ends_with_word = cell.length > 2 && is_letter(last) && is_letter(cell.text[cell.length - 2]);
    return !ends_with_word && (is_digit(first) || (first == '-' && cell.length > 1 && is_digit(cell.text[1])));
}

static unsigned hash_affix(const char *text)
{
    return (((uint8_t)text[0] | 32u) * 961 + ((uint8_t)text[1] | 32u) * 31 + ((uint8_t)text[2] | 32u)) %
           WK_AFFIX_HASHES;
}

static bool may_name_total(const wk_row_watch *watch, wk_cell cell)
{
    while (cell.length > 0 && (cell.text[cell.length - 1] == ':' || cell.text[cell.length - 1] == ' '))
        cell.length--;
    return cell.length >= AFFIX_BYTES &&
           (watch->affixes[hash_affix(cell.text)] || watch->affixes[hash_affix(cell.text + cell.length - AFFIX_BYTES)]);
}

static total_sign find_total_sign(const wk_row_watch *watch, const shape *s)
{
    if (!s->figures)
        return NO_TOTAL;
    if (!s->words)
        return s->figures & 1 ? NO_TOTAL : NAMELESS;
    if (lowest(s->figures) < lowest(s->words) || !may_name_total(watch, s->first))
        return NO_TOTAL;
    if (wk_ends_with(&s->first, WK_TOTAL_WORDS))
        return ENDS_TOTAL;
    return wk_begins_with(&s->first, WK_TOTAL_WORDS) ? BEGINS_TOTAL : NO_TOTAL;
}

static shape find_shape(const wk_row_watch *watch, const wk_record *record, uint64_t previous_end)
{
    const wk_dialect *dialect = watch->input->dialect;
    const char *null_token = dialect->null_token;
    shape s = {record, .follows_empty_line = record->offset > previous_end && !dialect->comment};
    uint32_t texts = 0;

    for (uint32_t i = 0; i < record->kept && i < COLUMNS_SEEN; i++) {
        const wk_cell cell = cell_at(record, i);
        texts += cell.length > 0;
        if (cell.length == 0 || (null_token && wk_is_null_token(null_token, cell.text, cell.length)))
            continue;
        if (is_figure(cell))
            s.figures |= UINT64_C(1) << i;
        else if (!wk_is_null_word(cell.text, cell.length, false))
            s.words |= UINT64_C(1) << i;
    }
    if (!s.figures && !s.words)
        return s;
    s.first = cell_at(record, lowest(s.figures | s.words));
    s.total = find_total_sign(watch, &s);
    s.is_lone = texts == 1 && s.words;
    s.has_note = !s.figures && (s.words & 1 || record->fields[0].length == 0);
    for (uint64_t rest = s.words; rest && s.has_note; rest &= rest - 1) {
        const wk_cell cell = cell_at(record, lowest(rest));
        s.has_note = (cell.length > 2 && wk_is_rule(&cell)) || (s.is_lone && wk_is_labelled_note(&cell));
    }
    return s;
}

/* ---- the signs ---- */

static bool is_suspect(const wk_history *h, const shape *s)
{
    if (h->width == 1)
        return false;
    if (s->total == NAMELESS)
        return !(h->with_hole & 1);
    if (s->total)
        return h->misses[s->total] < MISSES_MAX;
    return !s->figures && (s->words & ~h->with_word || s->has_note || (s->is_lone && !h->has_lone_row));
}

/* A spreadsheet saves numbers as it shows them, so each may be rounded by up to a half. */
static bool is_sum(const tally *t, const double amounts[WK_NOTATIONS], uint64_t terms_min)
{
    for (int n = 0; n < WK_NOTATIONS && t->terms >= terms_min; n++)
        if (amounts[n] != 0 && fabs(t->sums[n] - amounts[n]) <= fmin(fabs(amounts[n]) * ROUNDING, (double)t->terms / 2))
            return true;
    return false;
}

/* Of a history that is cut: is the amount at least the sum of the window, and not far more than that of as many windows as lie above? */
static bool may_be_longer_sum(const wk_history *h, const tally *t, const double amounts[WK_NOTATIONS])
{
    const double most = LEEWAY * (double)h->end / WINDOW_BYTES;

    for (int n = 0; n < WK_NOTATIONS && h->is_cut && t->terms >= ESTIMATED_MIN; n++)
        if (t->sums[n] != 0 && amounts[n] / t->sums[n] >= 1 && amounts[n] / t->sums[n] <= most)
            return true;
    return false;
}

static bool has_sums(const wk_history *h, const shape *s)
{
    const uint64_t terms_min = s->total == NAMELESS ? NAMELESS_MIN : TERMS_MIN;
    unsigned sums = 0, digits = 0;

    for (uint64_t rest = s->figures; rest; rest &= rest - 1) {
        const uint32_t i = lowest(rest);
        const wk_cell cell = cell_at(s->record, i);
        double amounts[WK_NOTATIONS];
        wk_read_amounts(&cell, amounts);
        if (s->total == ENDS_TOTAL && may_be_longer_sum(h, &h->all[i], amounts))
            return true;
        if (is_sum(&h->all[i], amounts, terms_min) || is_sum(&h->section[i], amounts, terms_min)) {
            sums++;
            digits += wk_count_significant_digits(&cell);
        }
    }
    if (s->total == ENDS_TOTAL)
        return sums > 0;
    const bool are_most = sums * 2 > (unsigned)__builtin_popcountll(s->figures);
    return are_most && (s->total == BEGINS_TOTAL || digits >= NAMELESS_MIN);
}

/* A row that is called Total may be a company or a category, but then it is like the others. */
static bool is_total(const wk_history *h, const shape *s)
{
    const bool has_hole =
        h->rows >= TERMS_MIN && (h->with_figure | h->with_word) & ~h->with_hole & ~(s->figures | s->words);
    const bool is_unlike = has_hole || s->words & h->typed & ~h->with_word;

    if (s->total == ENDS_TOTAL && is_unlike && !has_several(s->words))
        return true;
    return has_sums(h, s);
}

/* Beside a name, a letter or a word in brackets is rather a placeholder, as in Alabama,(D). */
static bool has_unit(const shape *s, uint64_t typed)
{
    const bool has_name = s->words & ~typed;

    for (uint64_t rest = s->words & typed; rest; rest &= rest - 1) {
        const wk_cell cell = cell_at(s->record, lowest(rest));
        if (wk_is_one_of(cell.text, cell.length, WK_UNITS) &&
            !(has_name && cell.length == 1 && is_letter(cell.text[0])))
            return true;
        if (!has_name && (cell.text[0] == '(' || cell.text[0] == '['))
            return true;
    }
    return false;
}

/* Names have no digits, and no two are equal, as placeholders are. Top,unlimited,custom is a row too, so without a gap above them
 * one must be a usual name. */
static bool has_names(const shape *s, uint64_t typed, bool follows_gap)
{
    bool stands_out = follows_gap;

    if (typed & ~s->words)
        return false;
    for (uint64_t rest = typed; rest; rest &= rest - 1) {
        const wk_cell cell = cell_at(s->record, lowest(rest));
        if (!is_letter(cell.text[0]) || wk_count_significant_digits(&cell) > 0)
            return false;
        stands_out |= wk_is_usual_name(cell.text, cell.length);
        for (uint64_t later = rest & (rest - 1); later; later &= later - 1) {
            const wk_cell other = cell_at(s->record, lowest(later));
            if (wk_have_same_text(&cell, &other))
                return false;
        }
    }
    return stands_out || wk_is_usual_name(s->first.text, s->first.length);
}

/* Does one of the next rows have figures where this one has words? Otherwise the words are values, as in a sorted list of codes. */
static sluice_status check_resumption(const wk_row_watch *watch, const shape *s, bool *ret_resumes, sluice_error *err)
{
    const wk_csv_start start = {
        .offset = s->record->offset + s->record->length, .line = 1, .piece = FEW_BYTES, .fields = COLUMNS_SEEN};
    wk_record *record = NULL;
    wk_csv *csv = NULL;
    sluice_status status = wk_csv_open(&watch->input->lexer, &watch->input->source, &start, &csv, err);

    *ret_resumes = false;
    for (uint32_t rows = 0; rows < WORDY_ROWS && status == SLUICE_OK && !*ret_resumes; rows++) {
        status = wk_csv_next(csv, &record, err);
        if (status != SLUICE_OK || !record)
            break;
        *ret_resumes = find_shape(watch, record, record->offset).figures & s->words;
    }
    wk_csv_close(csv);
    return status;
}

/* Of a suspect. A *gap* is an empty line in a file that has few. */
static sluice_status judge(const wk_row_watch *watch, const shape *s, unsigned *ret_flag, sluice_error *err)
{
    const wk_history *h = watch->history;
    const bool follows_gap = s->follows_empty_line && (h->gaps + 1) * 2 <= h->rows;
    const uint64_t typed = h->typed;
    const bool is_first_lone_row = s->is_lone && !h->has_lone_row && h->rows >= TERMS_MIN;
    bool stands = true;
    unsigned flag = 0;

    if (s->total) {
        flag = is_total(h, s) ? WK_FIELD_TOTAL : 0;
    } else if (s->has_note || (is_first_lone_row && (wk_is_remark(&s->first) || wk_marks_end(&s->first)))) {
        flag = WK_FIELD_NOTE;
    } else if (has_unit(s, typed)) {
        flag = WK_FIELD_WORDS;
    } else if (is_first_lone_row && follows_gap) {
        flag = WK_FIELD_NOTE;
    } else if (s->is_lone && s->words & typed && !wk_may_be_key(&s->first)) {
        flag = WK_FIELD_NOTE;
        PF_TRY(check_resumption(watch, s, &stands, err));
    } else if ((has_several(typed) || (typed && follows_gap)) && has_names(s, typed, follows_gap)) {
        flag = WK_FIELD_WORDS;
        PF_TRY(check_resumption(watch, s, &stands, err));
    }
    const wk_oddity kind = flag == WK_FIELD_WORDS ? WK_ODD_WORDS : WK_ODD_FOOTER;
    *ret_flag = stands && watch->kinds & kind ? flag : 0;
    return SLUICE_OK;
}

/* ---- the history ---- */

static bool is_in_head(const wk_history *h)
{
    return h->rows < HEAD_ROWS && h->end < WINDOW_BYTES;
}

static void add_row(wk_history *h, const shape *s)
{
    if (is_in_head(h)) {
        h->gaps += s->follows_empty_line;
        if (++h->rows <= WORDY_ROWS && !s->figures &&
            !s->is_lone) /* perhaps units, which tell nothing about the columns */
            return;
        h->with_figures |= h->with_figure & s->figures;
        h->with_figure |= s->figures;
        h->typed = h->with_figures & ~(h->with_word | s->words);
    }
    h->with_word |= s->words;
    h->with_hole |= ~(s->figures | s->words);
    h->has_lone_row |= s->is_lone;
    for (uint64_t rest = s->figures; rest; rest &= rest - 1) {
        const uint32_t i = lowest(rest);
        const wk_cell cell = cell_at(s->record, i);
        double amounts[WK_NOTATIONS];
        wk_read_amounts(&cell, amounts);
        h->all[i].terms++;
        h->section[i].terms++;
        for (int n = 0; n < WK_NOTATIONS; n++) {
            h->all[i].sums[n] += amounts[n];
            h->section[i].sums[n] += amounts[n];
        }
    }
    if (s->total)
        h->misses[s->total]++;
}

static bool is_row(const wk_row_watch *watch, const shape *s)
{
    const wk_dialect *dialect = watch->input->dialect;
    const uint64_t width = watch->history->width, count = s->record->count;

    if (!s->figures && !s->words)
        return false;
    if (width == 0)
        return count > 1 && (dialect->no_header || (dialect->header_first_only && s->figures));
    return count == width || (count < width && dialect->short_rows);
}

static sluice_status find_flag(const wk_row_watch *watch, const shape *s, unsigned *ret_flag, sluice_error *err)
{
    *ret_flag = 0;
    return is_row(watch, s) && is_suspect(watch->history, s) ? judge(watch, s, ret_flag, err) : SLUICE_OK;
}

/* If the window begins inside a value, its closing quote may seem to open one. */
static bool has_misread_quote(const wk_record *record)
{
    for (uint32_t i = 0; i < record->kept; i++)
        if (record->fields[i].flags & WK_FIELD_JUNK)
            return true;
    return record->unclosed;
}

static sluice_status take_record(const wk_row_watch *watch, const wk_record *record, sluice_error *err)
{
    wk_history *h = watch->history;
    const shape s = find_shape(watch, record, h->width == 0 ? record->offset : h->end);
    unsigned flag;

    if (h->is_cut && has_misread_quote(record)) {
        h->end = record->open_quote + 1;
        h->ends_inside = true;
        return SLUICE_OK;
    }
    if (!h->ends_inside && is_row(watch, &s)) {
        PF_TRY(find_flag(watch, &s, &flag, err));
        if (!flag)
            add_row(h, &s);
        if (s.total)
            memset(h->section, 0, sizeof h->section);
    }
    if (h->width == 0)
        h->width = record->count;
    h->end = record->offset + record->length;
    h->ends_inside = !is_in_head(h) && h->end < h->window;
    if (h->ends_inside) {
        h->end = h->window;
        h->is_cut = true;
        memset(h->all, 0, sizeof h->all);
        memset(h->section, 0, sizeof h->section);
    }
    return SLUICE_OK;
}

/* `is_accused`: the record is odd by the history so far. */
static bool needs_history(const wk_history *h, const shape *s, bool is_accused)
{
    return h->end < s->record->offset && is_suspect(h, s) && (is_in_head(h) || is_accused || s->total);
}

/* Until the history suffices, or goes on at another place. */
static sluice_status read_history(const wk_row_watch *watch, const shape *s, bool is_accused, sluice_error *err)
{
    const wk_history *h = watch->history;
    const wk_csv_start start = {.offset = h->end, .line = 1, .piece = PIECE_BYTES, .fields = COLUMNS_SEEN};
    wk_source above = watch->input->source;
    wk_record *record = NULL;
    wk_csv *csv = NULL;

    above.size = s->record->offset;
    sluice_status status = wk_csv_open(&watch->input->lexer, &above, &start, &csv, err);
    while (status == SLUICE_OK && needs_history(h, s, is_accused)) {
        status = wk_csv_next(csv, &record, err);
        if (status != SLUICE_OK || !record)
            break;
        status = take_record(watch, record, err);
        if (h->ends_inside)
            break;
    }
    wk_csv_close(csv);
    return status;
}

static sluice_status find_verdict(const wk_row_watch *watch, const shape *s, bool is_accused, unsigned *ret_flag,
                                  sluice_error *err)
{
    const wk_history *h = watch->history;

    for (uint64_t previous_end = UINT64_MAX; h->end != previous_end && needs_history(h, s, is_accused);) {
        previous_end = h->end;
        PF_TRY(read_history(watch, s, is_accused, err));
    }
    return find_flag(watch, s, ret_flag, err);
}

static uint64_t find_window(const wk_record *record)
{
    const uint64_t block = record->offset / WINDOW_BYTES;

    return block > 0 ? (block - 1) * WINDOW_BYTES : 0;
}

/* ---- the watch ---- */

void wk_row_watch_begin(wk_row_watch *ret_watch, const wk_input *input, unsigned kinds)
{
    *ret_watch = (wk_row_watch){input, .kinds = kinds & (WK_ODD_WORDS | WK_ODD_FOOTER)};
    for (const char *word = WK_TOTAL_WORDS, *at = word; *word; at++) {
        if (*at != ' ' && *at != '\0')
            continue;
        ret_watch->affixes[hash_affix(word)] = ret_watch->affixes[hash_affix(at - AFFIX_BYTES)] = true;
        word = at + (*at == ' ');
    }
}

void wk_row_watch_end(wk_row_watch *watch)
{
    free(watch->history);
    watch->history = NULL;
}

static bool has_figure(wk_row_watch *watch, const wk_record *record)
{
    if (watch->probe < record->kept && is_figure(cell_at(record, watch->probe)))
        return true;
    for (uint32_t i = 0; i < record->kept && i < COLUMNS_SEEN; i++)
        if (is_figure(cell_at(record, i))) {
            watch->probe = i;
            return true;
        }
    return false;
}

/* Is the record no suspect, as far as that is known without its shape? Nearly all are. */
static bool is_ordinary(wk_row_watch *watch, const wk_record *record)
{
    const wk_history *h = watch->history;
    const wk_cell first = cell_at(record, 0);

    if (is_figure(first))
        return true;
    if (first.length == 0 || may_name_total(watch, first))
        return false;
    if (has_figure(watch, record))
        return true;
    if (!h || wk_is_rule(&first))
        return false;
    uint64_t texts = 0;
    for (uint32_t i = 0; i < record->kept && i < COLUMNS_SEEN; i++)
        texts |= (uint64_t)(record->fields[i].length > 0) << i;
    return h->width == 1 || (has_several(texts) && !(texts & ~h->with_word));
}

static sluice_status examine(wk_row_watch *watch, const wk_record *record, uint64_t previous_end, unsigned *ret_flag,
                             sluice_error *err)
{
    const shape s = find_shape(watch, record, previous_end);

    if (!watch->history) {
        PF_TRY(PF_NEW(watch->history, 1, err));
        watch->history->end = watch->input->mark;
        watch->history->window = find_window(record);
    }
    PF_TRY(find_verdict(watch, &s, false, ret_flag, err));
    if (*ret_flag)
        PF_TRY(find_verdict(watch, &s, true, ret_flag, err));
    return SLUICE_OK;
}

sluice_status wk_watch_row(wk_row_watch *watch, const wk_record *record, unsigned *ret_flag, sluice_error *err)
{
    const uint64_t previous_end = watch->end;

    watch->end = record->offset + record->length;
    *ret_flag = 0;
    if (watch->history && watch->history->window != find_window(record))
        wk_row_watch_end(watch);
    if (!watch->kinds || is_ordinary(watch, record))
        return SLUICE_OK;
    return examine(watch, record, previous_end, ret_flag, err);
}

const char *wk_describe_odd_row(unsigned flags)
{
    if (flags & WK_FIELD_TOTAL)
        return "this row may be a total, since it has the name or the sums of one; remove it if it is one";
    if (flags & WK_FIELD_NOTE)
        return "this row may be a title or a note, since it is unlike the rows above; remove it if it is one";
    return "this row may hold units or begin another table, since it has words among numbers or dates; remove it if it "
           "does";
}
