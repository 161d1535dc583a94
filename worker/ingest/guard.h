/*
 * Guards the numbers of a property whose type was guessed (store/schema/guess.h), where each of them is converted. A load has no
 * survey, so this is how it refuses what an import would: a code such as 007, a version such as 1.10, and too many digits.
 *
 * A guard starts from the decimals and zeros of the property's first file, and adds those of the values that it accepts.
 */
#ifndef WORKER_INGEST_GUARD_H
#define WORKER_INGEST_GUARD_H

#include "store/schema/schema.h"
#include "worker/ingest/fault.h"
#include "worker/ingest/spelling.h"

typedef struct wk_guard { /* zero: it accepts everything */
    bool refuses_codes;
    bool watches_floats;
    bool is_key;       /* so every trailing zero is refused */
    bool has_zeros;    /* it has accepted one */
    uint32_t decimals; /* as in wk_nature */
} wk_guard;

bool wk_may_be_code(const char *text,
                    size_t length); /* such as 007, -01.5, +1 and 12E3, which inference keeps as text */
/* May a trailing zero tell values apart, as in the versions 1.1 and 1.10? `decimals` is the union of their wk_nature.decimals. */
bool wk_may_be_versions(uint32_t decimals);

typedef struct wk_earlier {
    uint32_t decimals;
    bool has_zeros;
} wk_earlier;
/* What counts of a property's first file beside a later input. If that replaces all rows, only the most decimals do:
 * 1.50 may follow 1.5 and 2.25, as when amounts get a fixed format, but 1.10 may not follow 1.9. */
wk_earlier wk_earlier_floats(st_guess guess, bool replaces_rows);

/* For the quick path: would wk_guard_number accept this float in the standard spelling, and learn nothing from it? */
bool wk_guard_knows_float(const wk_guard *guard, const char *text, size_t length);

typedef struct wk_guarded {   /* a value for a property of numbers */
    const char *column;       /* of the input */
    const char *owner, *name; /* the type or label, and its property; `owner` is NULL if --type cannot name it */
    st_type type;
    const wk_spelling *spelling;
    const char *text;
    size_t length;
} wk_guarded;
/* Sets the fault if it refuses the value. */
void wk_guard_number(wk_guard *guard, const wk_guarded *value, wk_fault *fault);

#endif
