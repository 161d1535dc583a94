/*
 * The mark that keeps a spreadsheet from running a cell of an exported CSV file: an apostrophe before the text.
 *
 * A reader takes an apostrophe for a mark if further apostrophes, white space and then one of = + - @ follow. Exports depend on
 * this rule, so it never changes. It leaves the writer free to decide which formulas to mark, as long as it also marks each
 * text that looks marked already.
 */
#ifndef WORKER_INGEST_TEXT_MARK_H
#define WORKER_INGEST_TEXT_MARK_H

#include <stddef.h>

#define WK_TEXT_MARK '\''

static inline bool wk_is_formula_sign(char byte)
{
    return byte == '=' || byte == '+' || byte == '-' || byte == '@';
}

static inline bool wk_has_text_mark(const char *text, size_t length)
{
    size_t at = 0;

    while (at < length && text[at] == WK_TEXT_MARK)
        at++;
    if (at == 0)
        return false;
    while (at < length && (unsigned char)text[at] <= ' ')
        at++;
    return at < length && wk_is_formula_sign(text[at]);
}

/* The text from its leading sign on; NULL if it has none. Spreadsheets may skip white space before it. */
const char *wk_find_formula_sign(const char *text, const char *end);
/* Would a spreadsheet run it, rather than only compute it? An export marks such text by default. */
bool wk_would_run(const char *text, size_t length);

#endif
