/*
 * The spellings of a text key. Programs that save a file may pad a key, put it in quotes, decode it twice, normalize it,
 * change its case, drop its accents or take it for a number.
 *
 *   canonical    in NFD, and otherwise unchanged; texts with the same one are the same text to Unicode
 *   bare form    without padding (worker/ingest/padding.h) or quotes around it
 *   normal form  that in NFKD, without the characters that Unicode calls ignorable; UTF-8 that was read as Windows-1252 or
 *                Latin-1 is restored first
 *   folded form  that with its case folded and without accents; of a plain decimal number, its shortest spelling
 *
 * The forms only serve warnings, and no key is ever stored or matched by them.
 */
#ifndef WORKER_LOAD_SPELLING_H
#define WORKER_LOAD_SPELLING_H

#include "platform/buffer.h"
#include "store/index/unicode.h"
#include "worker/ingest/header.h"

typedef struct wk_speller { /* scratch; zeroed at first */
    pf_buffer text, restored;
    st_points points;
} wk_speller;
void wk_speller_free(wk_speller *speller);

wk_name wk_bare_form(wk_name text);

typedef enum wk_key_form { WK_CANONICAL_FORM, WK_NORMAL_FORM, WK_FOLDED_FORM } wk_key_form;
/* `key` is valid UTF-8, with a zero between the members of a composite one. */
sluice_status wk_hash_form(wk_speller *speller, wk_name key, wk_key_form form, uint64_t *ret_hash, sluice_error *err);

/* The spellings that a text most probably had before. All but the first are made from the bare form in NFC. */
typedef enum wk_usual {
    WK_BARE,
    WK_COMPOSED,
    WK_DECOMPOSED,
    WK_LOWER,
    WK_UPPER,
    WK_CAPITALIZED,
    WK_NUMBER, /* its shortest spelling; from here on, empty unless the text is a plain decimal number */
    WK_WITH_PLUS,
    WK_WITH_ZERO,
    WK_WITH_TWO_ZEROS,
    WK_USUALS
} wk_usual;
/* Replaces the content of `out`. */
sluice_status wk_spell_as_usual(wk_speller *speller, wk_name text, wk_usual usual, pf_buffer *out, sluice_error *err);

#endif
