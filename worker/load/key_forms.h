/*
 * The forms of a text key. Programs that save a file may pad a key, normalize it, put it in quotes, decode it twice, change its
 * case, drop its accents or take it for a number.
 *
 * A key is *odd* if it differs from its normal form. The forms only serve refusals: no key is stored or matched by them.
 */
#ifndef WORKER_LOAD_KEY_FORMS_H
#define WORKER_LOAD_KEY_FORMS_H

#include "platform/buffer.h"
#include "store/arrow/column.h"

typedef enum wk_key_form {
    WK_NORMAL_FORM, /* without padding (worker/ingest/padding.h), and in NFC */
    WK_FOLDED_FORM, /* also without quotes, case and accents; of a decimal number, its shortest spelling */
    /* The spellings that a key most probably had before: */
    WK_DECOMPOSED_FORM,
    WK_LOWER_FORM,
    WK_UPPER_FORM,
    WK_CAPITALIZED_FORM,
    WK_KEY_FORMS
} wk_key_form;

/* `key` is a canonical tuple (store/schema/equality.h). Replaces the content of `out` by that with each string in the form. */
sluice_status wk_make_key_form(st_datum key, wk_key_form form, pf_buffer *out, sluice_error *err);
/* Sets *has_odd if some string of the column is odd. */
sluice_status wk_find_odd_key(const st_column *column, uint64_t rows, bool *has_odd, sluice_error *err);

#endif
