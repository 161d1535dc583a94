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

#include "platform/bytes.h"
#include "worker/ingest/format.h"

/* What a natural type still drops from a text. Inference reports each kind once per column. */
typedef enum wk_change {
    WK_CHANGE_ZEROS,     /* 1.10 as float64 */
    WK_CHANGE_DIGITS,    /* 0.12345678901234567890 as float64 */
    WK_CHANGE_EXPONENT,  /* 12e3 as float64 */
    WK_CHANGE_QUOTES,    /* the JSON string "12" as a number or bool */
    WK_CHANGE_OFFSET,    /* 10:00+02:00 as timestamp */
    WK_CHANGE_SHORTENED, /* 4.00638E+12, an integer that has lost digits already, as float64 */
    WK_CHANGES
} wk_change;

/* The checks of a column in wk_remap.inferred. Its lowest bits are the changes that the sample has. */
#define WK_INFERRED (1u << WK_CHANGES) /* no value may be unlike those of the sample */
#define WK_NO_ROUNDING                                                                                                 \
    (WK_INFERRED << 1) /* no integer that a float does not hold exactly, even if it is the shortest text of one */
#define WK_NO_CODES (WK_INFERRED << 2) /* no number with a leading zero, such as 007, unless its heading has a type */
#define WK_NO_WORDS (WK_INFERRED << 3) /* no text that is one of wk_remap.null_words */
#define WK_DECIMALS_SHIFT 32u          /* from this bit on, the only wk_nature.decimals that are allowed; 0: any */

typedef struct wk_nature { /* of a list: of all its items */
    unsigned natural;      /* bits by st_type */
    unsigned possible;     /* also the types that a JSON string has without its quotes */
    unsigned changes;      /* bits by wk_change */
    bool typed;            /* it reads as something other than text, though perhaps with loss */
    bool nested;           /* a list has lists or objects */
    bool is_fraction;      /* a number that is no integer */
    uint32_t decimals;     /* of a number in CSV, other than zero and without an exponent: bit n for n of them */
} wk_nature;

/* A *plain* number, such as -12 or 0.50, has at most 15 digits and no leading zero. Every type of numbers reads it alike. */
#define WK_PLAIN_BYTES 15u
typedef struct wk_plain_number {
    int64_t digits;    /* with the sign, and without the point */
    unsigned fraction; /* so many of them follow the point */
} wk_plain_number;

static inline bool wk_read_plain_number(const char *text, size_t length, wk_plain_number *ret_number)
{
    const size_t sign = length > 0 && text[0] == '-';
    size_t point = 0;
    int64_t digits = 0;

    if (length == sign || length > WK_PLAIN_BYTES || (text[sign] == '0' && length > sign + 1 && text[sign + 1] != '.'))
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

/* Bit n is set if byte n is no digit. The text has 1 to WK_PLAIN_BYTES bytes, and no byte beyond them is read. */
static inline unsigned wk_find_nondigits(const char *text, size_t length)
{
    const uint64_t ones = UINT64_C(0x0101010101010101), gather = UINT64_C(0x0002040810204081);
    const size_t half = length >= 8 ? 8 : 4;
    unsigned found[2] = {0}; /* in its first and its last bytes, which overlap */

    if (length < 4) {
        for (size_t at = 0; at < length; at++)
            found[0] |= (unsigned)(text[at] < '0' || text[at] > '9') << at;
        return found[0];
    }
    for (size_t i = 0; i < 2; i++) {
        const uint8_t *from = (const uint8_t *)text + i * (length - half);
        const uint64_t values = (half == 8 ? pf_get_u64(from) : pf_get_u32(from)) ^ ones * '0';
        const uint64_t above_nine = (((values & ones * 0x7F) + ones * 0x76) | values) & ones * 0x80;
        found[i] = (unsigned)(above_nine * gather >> 56) & ((1u << half) - 1);
    }
    return found[0] | found[1] << (length - half);
}

/* Is it a plain number without a sign? This is faster than reading it. */
static inline bool wk_is_unsigned_plain(const char *text, size_t length, size_t *ret_decimals)
{
    if (length == 0 || length > WK_PLAIN_BYTES || (text[0] == '0' && length > 1 && text[1] != '.'))
        return false;
    const unsigned others = wk_find_nondigits(text, length);
    *ret_decimals = 0;
    if (others == 0)
        return true;
    const size_t point = (size_t)__builtin_ctz(others);
    *ret_decimals = length - point - 1;
    return others == 1u << point && text[point] == '.' && point > 0 && *ret_decimals > 0;
}

/* `cell` is text, or a JSON scalar or well-formed list. */
wk_nature wk_nature_of(const wk_spelling *spelling, const wk_cell *cell);
unsigned wk_changes_of(st_type type); /* the bits of the changes that the type makes */
/* Is the text an integer whose digits this type of floats would change? */
bool wk_float_rounds_integer(st_type type, const char *text, size_t length);
void wk_refuse_rounded(const wk_target *target, st_type type, const char *text, size_t length, wk_fault *fault);
/* Sets the fault if a record that was just added to `rows` fails a check of its input. */
void wk_natural_check(const wk_rows *rows, wk_record *record, wk_fault *fault);

#endif
