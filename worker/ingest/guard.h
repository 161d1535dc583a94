/*
 * Guards the numbers of a property whose type was guessed (store/schema/guess.h), where each of them is converted. A load has no
 * survey, so this is how it refuses what an import would: a code such as 007, a version such as 1.10, and too many digits.
 *
 * A guard of floats collects how its values are written, so that the leader can compare them with those of other chunks and earlier
 * inputs (adapters/load/load_decimals.h).
 */
#ifndef WORKER_INGEST_GUARD_H
#define WORKER_INGEST_GUARD_H

#include "store/schema/schema.h"
#include "worker/ingest/format.h"

typedef struct wk_guard { /* zero: it accepts everything */
    bool refuses_codes;
    bool watches_floats;
    bool is_surveyed; /* so it refuses no float */
    bool is_key;      /* so every trailing zero is refused */
    wk_digits digits; /* of the floats that it has accepted */
} wk_guard;

#define WK_MEASURED (UINT32_C(1) << 31) /* among the decimals: the property's first file had too many for versions */

bool wk_may_be_code(const char *text,
                    size_t length); /* such as 007, -01.5, +1 and 12E3, which inference keeps as text */
/* May a trailing zero tell values apart, as in the versions 1.1 and 1.10? `decimals` is the union of their wk_nature.decimals. */
bool wk_may_be_versions(uint32_t decimals);

wk_digits wk_first_digits(st_guess guess); /* with which the guard of such a property begins */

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
