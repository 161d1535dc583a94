/*
 * The types that a value of a text file can have without loss.
 *
 * Inference gives a column the first type that is natural for all its values. When it has read only a sample, the loader
 * applies the same rule to the remaining rows (wk_natural_check), and import starts again if one of them would have
 * changed a type or a note. Each rule here looks at one value and can only remove types or add changes, so the result
 * does not depend on the order of the rows.
 */
#ifndef WORKER_INGEST_NATURAL_H
#define WORKER_INGEST_NATURAL_H

#include "worker/ingest/format.h"

/* What a natural type still drops from a text. Inference reports each kind once per column. */
typedef enum wk_change {
    WK_CHANGE_ZEROS,    /* 1.10 as float64 */
    WK_CHANGE_DIGITS,   /* 0.12345678901234567890 as float64 */
    WK_CHANGE_EXPONENT, /* 12e3 as float64 */
    WK_CHANGE_QUOTES,   /* the JSON string "12" as a number or bool */
    WK_CHANGE_OFFSET,   /* 10:00+02:00 as timestamp */
    WK_CHANGES
} wk_change;

#define WK_INFERRED (1u << WK_CHANGES) /* in wk_remap.inferred, with the bits of the reported changes */

typedef struct wk_nature { /* of a list: of all its items */
    unsigned natural;      /* bits by st_type */
    unsigned possible;     /* also the types that a JSON string has without its quotes */
    unsigned changes;      /* bits by wk_change */
    bool typed;            /* it reads as something other than text, though perhaps with loss */
    bool nested;           /* a list has lists or objects */
} wk_nature;

/* A *plain* number, such as -12 or 0.50, has at most 15 digits and no leading zero. Every type of numbers reads it alike. */
typedef struct wk_plain_number {
    int64_t digits;    /* with the sign, and without the point */
    unsigned fraction; /* so many of them follow the point */
} wk_plain_number;

static inline bool wk_read_plain_number(const char *text, size_t length, wk_plain_number *ret_number)
{
    const size_t sign = length > 0 && text[0] == '-';
    size_t point = 0;
    int64_t digits = 0;

    if (length == sign || length > 15 || (text[sign] == '0' && length > sign + 1 && text[sign + 1] != '.'))
        return false;
    for (size_t at = sign; at < length; at++)
        if (text[at] >= '0' && text[at] <= '9')
            digits = digits * 10 + (text[at] - '0');
        else if (text[at] == '.' && !point && at > sign && at + 1 < length)
            point = at;
        else
            return false;
    *ret_number = (wk_plain_number){sign ? -digits : digits, point ? (unsigned)(length - point - 1) : 0};
    return digits != 0 || !sign;
}

/* `cell` is text, or a JSON scalar or well-formed list. */
wk_nature wk_nature_of(const wk_spelling *spelling, const wk_cell *cell);
unsigned wk_changes_of(st_type type); /* the bits of the changes that the type makes */
/* Sets the fault if a record that was just added to `rows` contradicts the sample, or fails a check of widen.h. */
void wk_natural_check(const wk_rows *rows, wk_record *record, wk_fault *fault);

#endif
