/*
 * Packed columns: the values of one batch in a small form, from which any one can be read alone, bit for bit.
 * docs/internals/format.md has the layouts.
 *
 *   | form       | for                                        | stores                                        |
 *   | integers   | integers, dates, timestamps, most decimals | packed integers (integers.h)                  |
 *   | floats     | floats with few decimal places             | those integers, and a power of ten            |
 *   | texts      | values with offsets, except vectors        | packed texts (texts.h)                        |
 *   | dictionary | such values that repeat                    | each distinct one, and its number in each row |
 *   | ranks      | endpoints                                  | each key's rank in a key directory            |
 *
 * Stored bytes may be anything. No function reads or writes outside its arguments and their ST_PACK_SLACK.
 */
#ifndef STORE_PACK_PACK_H
#define STORE_PACK_PACK_H

#include "store/pack/texts.h"

typedef enum st_pack_form {
    ST_PACK_INTEGERS,
    ST_PACK_FLOATS,
    ST_PACK_TEXTS,
    ST_PACK_DICTIONARY,
    ST_PACK_RANKS,
    ST_PACK_FORMS
} st_pack_form;

typedef struct st_pack_header {
    uint16_t form;
    uint16_t exponent;    /* of floats */
    uint32_t plain_bytes; /* of all texts */
} st_pack_header;
static_assert(sizeof(st_pack_header) == 8, "its layout is the format");

#define ST_PACK_EXPONENT_MAX 15u

/* The same division in the writer and in the reader gives the same float. */
static inline double st_pack_power(unsigned exponent)
{
    static const double powers[ST_PACK_EXPONENT_MAX + 1] = {1e0, 1e1, 1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                                            1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15};
    return powers[exponent];
}

/* ---- pack_write.c ---- */

/* Replaces the content of `out` by a column of at least one row. It stays empty if no form suits the values. */
sluice_status st_pack_column(st_text_packer *packer, const st_column *column, pf_buffer *out, sluice_error *err);
/* The same for keys without nulls, whose ranks are given. */
sluice_status st_pack_ranks(const st_column *keys, const uint32_t *ranks, pf_buffer *out, sluice_error *err);

/* ---- pack_read.c ---- */

typedef struct st_packed { /* borrows the stored bytes, and may be read by any thread */
    st_pack_header header;
    st_column shape;      /* without values */
    st_integers integers; /* the values, or the numbers in the dictionary, or the ranks */
    st_texts texts;       /* the values, or the dictionary */
} st_packed;

/* `shape` has the type, the length and the number of nulls. False if the bytes are malformed. */
bool st_packed_open(st_datum stored, st_column shape, st_packed *ret_packed);

/* The functions below read the rows [first, first + count). This one is for a type without offsets. */
void st_packed_read_values(const st_packed *packed, uint64_t first, uint64_t count, void *ret_values);
/* The bytes of their texts. These two are not for ranks, and the first leaves damage to the second, which reports CORRUPT. */
uint64_t st_packed_measure(const st_packed *packed, uint64_t first, uint64_t count);
sluice_status st_packed_read_texts(const st_packed *packed, uint64_t first, uint64_t count, st_text_output *out,
                                   sluice_error *err);

#endif
