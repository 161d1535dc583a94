/*
 * Values as other programs write them. A spelling is translated into the text form of its type, and only where that is
 * exact; keys on the command line, filters and schemas keep the one strict form.
 */
#ifndef WORKER_INGEST_SPELLING_H
#define WORKER_INGEST_SPELLING_H

#include "store/value/value.h"

#define WK_SPELLED_MAX 128

typedef struct wk_spelling { /* what the user declared; zero: nothing */
    const char *date_format;
    uint8_t epoch; /* timestamps are counts of: 1 seconds, 2 milliseconds, 3 microseconds, 4 nanoseconds */
    bool decimal_comma;
} wk_spelling;

/* Does it replace the type's text form? */
bool wk_spelling_applies(const wk_spelling *spelling, st_type type);
/* Returns the length of the translation; 0 if there is none. */
size_t wk_respell(const wk_spelling *spelling, st_type type, const char *text, size_t length, char out[WK_SPELLED_MAX]);
/* Reads a value of a load or a mutation, as st_datum_parse does, but also in the spellings. `untyped`: the text is a cell of a format
 * such as CSV, which has no numbers and bools of its own. */
sluice_status wk_parse_spelled(const wk_spelling *spelling, bool untyped, st_type type, st_text_style style,
                               st_datum text, st_datum_room *room, st_datum *ret_value, sluice_error *err);
/* Is it an integer of 64 bits with an exponent, such as 4.00638E+12, that has no translation because it may have lost digits? */
bool wk_is_rounded_integer(const wk_spelling *spelling, const char *text, size_t length);
bool wk_date_format_is_valid(const char *format);
/* In a column that is not text: \N, NULL or NA without quotes, or nothing within quotes. */
bool wk_is_null_word(const char *text, size_t length, bool quoted);
/* The remedy for a text of CSV or JSON that looks like a local date or number; NULL. */
const char *wk_spelling_hint(const char *text, size_t length, bool csv);

#endif
