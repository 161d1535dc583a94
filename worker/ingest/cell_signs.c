/* See worker/ingest/cell_signs.h. */
#include "worker/ingest/cell_signs.h"
#include "store/value/scalar.h"
#include "worker/ingest/natural.h"
#include "worker/ingest/usual_names.h"
#include <ctype.h>
#include <string.h>

#define NOTE_WORDS  "source sources note notes quelle total" /* before a colon */
#define STAMP_WORDS "exported generated printed copyright"
#define END_WORDS   "end eof trailer" /* in capitals */
#define NOTE_MARKS  "*#(<"

/* Of a sign of a currency or a space between thousands, beyond ASCII; else 0. */
static size_t measure_sign(const char *text, size_t length)
{
    static const char *const signs[] = {"€", "£", "¥", "\u00A0", "\u202F"};

    for (size_t i = 0; (uint8_t)text[0] > 0x7F && i < sizeof signs / sizeof *signs; i++)
        if (length >= strlen(signs[i]) && memcmp(text, signs[i], strlen(signs[i])) == 0)
            return strlen(signs[i]);
    return 0;
}

/* Of text that has digits and no letters. Two hyphens or slashes between digits make a date. */
static wk_form form_of_figures(const wk_cell *cell)
{
    unsigned digits = 0, separators = 0;

    for (size_t i = 0; i < cell->length; i++) {
        const char c = cell->text[i];
        const size_t sign = measure_sign(cell->text + i, cell->length - i);
        if (c >= '0' && c <= '9')
            digits++;
        else if (sign > 0)
            i += sign - 1;
        else if (c == '/' || c == '-')
            separators += digits > 0;
        else if (!strchr(digits > 0 ? " .,:'$%" : " .+$", c))
            return WK_FORM_TEXT;
    }
    if (digits == 0)
        return WK_FORM_TEXT;
    if (separators == 2)
        return WK_FORM_DATE;
    return separators == 0 ? WK_FORM_NUMBER : WK_FORM_TEXT;
}

wk_form wk_form_of(const wk_spelling *spelling, const wk_cell *cell)
{
    if (cell->length == 0 || wk_is_null_word(cell->text, cell->length, cell->kind != WK_CELL_BARE))
        return WK_NO_VALUE;
    if (wk_read_plain_number(cell->text, cell->length, &(wk_plain_number){0}))
        return WK_FORM_NUMBER;
    const wk_form figures = form_of_figures(cell);
    if (figures != WK_FORM_TEXT)
        return figures;
    const wk_nature nature = wk_nature_of(spelling, cell);
    if (!nature.typed)
        return WK_FORM_TEXT;
    if (nature.natural & 1u << ST_BOOL)
        return WK_FORM_TRUTH;
    return nature.natural & 1u << ST_TIMESTAMP ? WK_FORM_DATE : WK_FORM_NUMBER;
}

/* 0 if the number cannot be read with that decimal mark. */
static double read_amount(const wk_cell *cell, char decimal)
{
    char digits[ST_SCALAR_TEXT_MAX];
    size_t length = 0;
    double amount;

    for (size_t i = 0; i < cell->length && length < sizeof digits; i++)
        if (cell->text[i] == decimal)
            digits[length++] = '.';
        else if (isdigit((uint8_t)cell->text[i]) || strchr("-eE", cell->text[i]))
            digits[length++] = cell->text[i];
    return st_parse_f64(digits, length, &amount) == ST_PARSE_OK ? amount : 0;
}

void wk_read_amounts(const wk_cell *cell, double ret_amounts[WK_NOTATIONS])
{
    wk_plain_number plain;

    if (!wk_read_plain_number(cell->text, cell->length, &plain)) {
        ret_amounts[WK_POINT_IS_DECIMAL] = read_amount(cell, '.');
        ret_amounts[WK_COMMA_IS_DECIMAL] = read_amount(cell, ',');
        return;
    }
    double scale = 1;
    for (unsigned i = 0; i < plain.fraction; i++)
        scale *= 10;
    ret_amounts[WK_POINT_IS_DECIMAL] = (double)plain.digits / scale;
    ret_amounts[WK_COMMA_IS_DECIMAL] = (double)plain.digits;
}

unsigned wk_count_significant_digits(const wk_cell *cell)
{
    unsigned digits = 0, significant = 0;

    for (size_t i = 0; i < cell->length; i++)
        if (cell->text[i] >= '1' && cell->text[i] <= '9')
            significant = ++digits;
        else
            digits += digits > 0 && cell->text[i] == '0';
    return significant;
}

static size_t measure_word(const char *text, size_t length)
{
    size_t size = 0;

    while (size < length && isalpha((uint8_t)text[size]))
        size++;
    return size;
}

bool wk_begins_with(const wk_cell *cell, const char *words)
{
    const size_t size = measure_word(cell->text, cell->length);

    return (size == cell->length || !isdigit((uint8_t)cell->text[size])) && wk_is_one_of(cell->text, size, words);
}

bool wk_ends_with(const wk_cell *cell, const char *words)
{
    size_t end = cell->length;

    while (end > 0 && strchr(" :", cell->text[end - 1]))
        end--;
    size_t start = end;
    while (start > 0 && cell->text[start - 1] != ' ')
        start--;
    return start < end && wk_is_one_of(cell->text + start, end - start, words);
}

bool wk_is_marked(const wk_cell *cell)
{
    return cell->length > 0 && memchr(NOTE_MARKS, cell->text[0], sizeof NOTE_MARKS - 1);
}

bool wk_is_rule(const wk_cell *cell)
{
    size_t strokes = 0;

    for (size_t i = 0; i < cell->length; i++)
        if (cell->text[i] == '-' || cell->text[i] == '=' || cell->text[i] == '.')
            strokes++;
        else if (!strchr(" :+|", cell->text[i]))
            return false;
    return strokes > 1;
}

bool wk_marks_end(const wk_cell *cell)
{
    const size_t mark = wk_is_marked(cell);
    const wk_cell rest = {cell->kind, cell->text + mark, cell->length - mark};

    return wk_begins_with(&rest, END_WORDS) && isupper((uint8_t)rest.text[1]);
}

bool wk_is_labelled_note(const wk_cell *cell)
{
    const size_t word = measure_word(cell->text, cell->length);

    return word < cell->length && cell->text[word] == ':' && wk_begins_with(cell, NOTE_WORDS);
}

bool wk_is_remark(const wk_cell *cell)
{
    if (cell->length > 0 && cell->text[0] == '*')
        return true;
    return memchr(cell->text, ' ', cell->length) && (wk_is_marked(cell) || wk_begins_with(cell, STAMP_WORDS));
}

bool wk_may_be_key(const wk_cell *cell)
{
    return !memchr(cell->text, ' ', cell->length) && wk_count_significant_digits(cell) > 0;
}

bool wk_have_same_text(const wk_cell *a, const wk_cell *b)
{
    return a->length == b->length && memcmp(a->text, b->text, a->length) == 0;
}
