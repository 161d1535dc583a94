/*
 * Values as other programs write them. A spelling is translated into the text form of its type, and only where that is
 * exact; keys on the command line, filters and schemas keep the one strict form.
 */
#ifndef WORKER_INGEST_SPELLING_H
#define WORKER_INGEST_SPELLING_H

#include "store/value/value.h"
#include <string.h>

#define WK_SPELLED_MAX 128

typedef struct wk_spelling { /* what the user declared, or inference has found; zero: nothing */
    const char *date_format;
    uint8_t epoch;      /* timestamps are counts of: 1 seconds, 2 milliseconds, 3 microseconds, 4 nanoseconds */
    bool decimal_comma; /* 1,5 and 1.234,5 */
    bool thousands;     /* 1,234.5. With either, spaces or apostrophes may separate the thousands instead */
    char unit[8];       /* such as $ or kg, which stands before or after each number. Only with one of those two */
} wk_spelling;

bool wk_is_spelled_type(st_type type); /* a number, a time or a bool */
/* Does it replace the type's text form? */
bool wk_spelling_applies(const wk_spelling *spelling, st_type type);
/* Returns the length of the translation; 0 if there is none. It drops the padding around a number, a time or a bool, and
 * narrows their full-width digits. */
size_t wk_respell(const wk_spelling *spelling, st_type type, const char *text, size_t length, char out[WK_SPELLED_MAX]);
/* Reads a value of a load or a mutation, as st_datum_parse does, but also in the spellings. `untyped`: the text is a cell of a format
 * such as CSV, which has no numbers and bools of its own. */
sluice_status wk_parse_spelled(const wk_spelling *spelling, bool untyped, st_type type, st_text_style style,
                               st_datum text, st_datum_room *room, st_datum *ret_value, sluice_error *err);
/* Is it an integer of 64 bits with an exponent, such as 4.00638E+12, that has no translation because it may have lost digits? */
bool wk_is_rounded_integer(const wk_spelling *spelling, const char *text, size_t length);
/* Does the text end with the unit, or, unless that is %, begin with it after any minus sign? */
bool wk_has_unit(const char *unit, const char *text, size_t length);
/* Does a number lack the digits 1 to 9? Zero is the same in every unit, so it may be written without one. */
bool wk_is_zero(const char *text, size_t length);
bool wk_date_format_is_valid(const char *format);
/* The remedy for a text of CSV or JSON that looks like a local date or number; NULL. */
const char *wk_spelling_hint(const char *text, size_t length, bool csv);

/* ---- the usual formats of dates. A set of them is a bit mask, so that a column can keep those that fit all its values. ---- */

/* The candidates that fit the text. Sets *differ if two of them read it as different times. */
uint64_t wk_find_date_formats(const char *text, size_t length, uint64_t candidates, bool *differ);
const char *wk_first_date_format(uint64_t formats); /* of a set that is not empty */
const char *wk_date_formats_hint(uint64_t formats); /* NULL if the set is empty */
const char *wk_decimal_comma_hint(bool csv);

/* ---- words for null. A set of them is a bit mask too. ---- */

#define WK_WORD_BLANK    1u     /* only padding, or nothing within quotes */
#define WK_WORDS_SURE    6u     /* NULL and \N, which a text column may also read as null */
#define WK_WORDS_OF_KEYS (~15u) /* all but those and NA: a key or an endpoint may be such a text */

/* The bit of the word that a cell of CSV is, if it is null among numbers, times and bools; else 0. */
uint32_t wk_find_null_word(const char *text, size_t length, bool quoted);
const char *wk_first_null_word(uint32_t words); /* of a set that is not empty */

static inline bool wk_is_null_word(const char *text, size_t length, bool quoted)
{
    return wk_find_null_word(text, length, quoted) != 0;
}

/* One of WK_WORDS_SURE, without padding. */
static inline bool wk_is_sure_null(const char *text, size_t length)
{
    return (length == 4 && memcmp(text, "NULL", 4) == 0) || (length == 2 && memcmp(text, "\\N", 2) == 0);
}

/* Is the text one of the words of wk_dialect.null_token, which may be NULL? */
bool wk_is_null_token(const char *tokens, const char *text, size_t length);

#endif
