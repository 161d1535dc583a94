/*
 * Packed texts: the stored bytes of each text, and their offsets as packed integers. Any one can be read alone.
 * All texts have one *coding*: they are stored as they are, as UUIDs (uuids.h), or as the codes of symbols (symbols.h).
 */
#ifndef STORE_PACK_TEXTS_H
#define STORE_PACK_TEXTS_H

#include "store/pack/symbols.h"
#include "store/pack/uuids.h"

typedef enum st_text_coding { ST_TEXT_VERBATIM, ST_TEXT_UUIDS, ST_TEXT_SYMBOLS, ST_TEXT_CODINGS } st_text_coding;

/* Packs the batches of one column. It keeps its symbols while they serve. Zeroed at first. */
typedef struct st_text_packer {
    st_symbol_encoder *encoder; /* NULL: not trained yet */
    double trained_ratio;       /* of codes to text, in the batch that trained it */
    uint32_t skipped;           /* batches that are still to be stored verbatim, since symbols did not pay */
} st_text_packer;
void st_text_packer_free(st_text_packer *packer);

/* Appends a multiple of 8 bytes. The column has offsets, and at least one row. */
sluice_status st_texts_pack(st_text_packer *packer, const st_column *column, pf_buffer *out, sluice_error *err);

typedef struct st_texts {
    st_text_coding coding;
    uint32_t count, stored_bytes, plain_bytes;
    st_integers offsets; /* count + 1 of them. They are checked as they are used */
    const uint8_t *stored;
    const st_symbol_table *table;
} st_texts;
/* Takes texts from the start of *input, which they then borrow. False if they are malformed. */
bool st_texts_take(st_datum *input, st_texts *ret_texts);

/* Where decoded texts go. ST_PACK_SLACK bytes after `limit` may be overwritten. */
typedef struct st_text_output {
    int32_t *offset; /* the last one that was written */
    uint8_t *data, *at, *limit;
} st_text_output;

/* Appends the texts [first, first + count). False if they are malformed or do not fit. */
bool st_texts_read(const st_texts *texts, uint64_t first, uint64_t count, st_text_output *out);

/* The stored form of one text. Its `bytes` are NULL if the offsets are malformed. */
static inline st_datum st_texts_locate(const st_texts *texts, uint64_t i)
{
    PF_ASSERT(i < texts->count);
    const uint64_t start = st_integers_at(&texts->offsets, i), end = st_integers_at(&texts->offsets, i + 1);
    return start <= end && end <= texts->stored_bytes ? (st_datum){texts->stored + start, end - start} : (st_datum){0};
}

uint64_t st_texts_measure(const st_texts *texts, st_datum stored); /* its length once it is decoded */

/* Appends a text from st_texts_locate. False if it is malformed or does not fit. */
static inline bool st_texts_decode(const st_texts *texts, st_datum stored, st_text_output *out)
{
    const size_t room = (size_t)(out->limit - out->at);

    if (!stored.bytes)
        return false;
    if (texts->coding == ST_TEXT_SYMBOLS) {
        uint8_t *end = st_symbols_decode(texts->table, stored, out->at, out->limit);
        if (!end)
            return false;
        out->at = end;
    } else if (texts->coding == ST_TEXT_UUIDS && stored.length > 0) {
        if (stored.length != ST_UUID_BYTES || room < ST_UUID_TEXT)
            return false;
        st_uuid_format(stored.bytes, out->at);
        out->at += ST_UUID_TEXT;
    } else {
        if (room < stored.length)
            return false;
        for (size_t done = 0; done < stored.length; done += ST_PACK_SLACK) /* faster than a call, for short texts */
            memcpy(out->at + done, (const uint8_t *)stored.bytes + done, ST_PACK_SLACK);
        out->at += stored.length;
    }
    *++out->offset = (int32_t)(out->at - out->data);
    return true;
}

#endif
