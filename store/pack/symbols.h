/*
 * Compresses texts with a table of up to 255 *symbols* of 1 to 8 bytes, as in FSST (Boncz, Neumann and Leis, VLDB 2020). Each symbol
 * becomes its number, and any other byte follows an escape. So each text can be decoded alone.
 */
#ifndef STORE_PACK_SYMBOLS_H
#define STORE_PACK_SYMBOLS_H

#include "store/pack/integers.h"

#define ST_SYMBOL_ESCAPE 255u
#define ST_SYMBOL_BYTES  8u

typedef struct st_symbol_table { /* as it is stored; unused entries are zero */
    uint8_t symbols[256][ST_SYMBOL_BYTES];
    uint8_t lengths[256];
} st_symbol_table;

typedef struct st_symbol_encoder { /* an entry of the arrays is length << 8 | number */
    st_symbol_table table;
    uint16_t by_byte[256], by_pair[1 << 16]; /* the longest symbol of up to one and two bytes, or the escape */
    uint16_t by_triple[1 << 12];             /* a longer one, by the hash of its first three bytes; or 0 */
} st_symbol_encoder;

/* Chooses the symbols from a sample of a column with offsets. The result depends only on its values. */
sluice_status st_symbols_train(const st_column *texts, st_symbol_encoder *encoder, sluice_error *err);
/* Appends the codes of all texts. ret_offsets gets where each begins among them, and where the last ends. */
sluice_status st_symbols_encode(const st_symbol_encoder *encoder, const st_column *texts, pf_buffer *codes,
                                int64_t *ret_offsets, sluice_error *err);

bool st_symbols_are_valid(const st_symbol_table *table);
/* The length of the decoded text. */
uint64_t st_symbols_measure(const st_symbol_table *table, st_datum codes);

/* Returns the end of the text, or NULL if that is past `limit`. An escape at the end of the codes gives nothing. */
static inline uint8_t *st_symbols_decode(const st_symbol_table *table, st_datum codes, uint8_t *restrict to,
                                         const uint8_t *limit)
{
    const uint8_t *code = codes.bytes, *end = code + codes.length;

    while (code < end && to <= limit) {
        const uint8_t number = *code++;
        memcpy(to, table->symbols[number], ST_SYMBOL_BYTES);
        to += table->lengths[number];
        if (__builtin_expect(number == ST_SYMBOL_ESCAPE, 0) && code < end)
            *to++ = *code++;
    }
    return to <= limit ? to : NULL;
}

#endif
