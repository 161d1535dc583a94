/*
 * Text indexes. A part is
 *
 *   header       u64 sum of all lengths, u32 rows whose length is not 0, u32 bytes of one length (1, 2 or 4)
 *   lengths      per row, the number of its words
 *   dictionary   of the terms, with their frequency in each row (dictionary.h)
 *   words        if the analyzer has a stemmer: a dictionary of the words before stemming, without frequencies
 *
 * A word that is in more than half of its stem's rows lists the other rows of the stem instead of its own. So the only
 * word of a stem has no postings. Files of the earlier layout (index.h) end before the words.
 *
 * A part has no word positions and no scores, which depend on the other rows of a snapshot.
 */
#ifndef STORE_INDEX_TEXT_H
#define STORE_INDEX_TEXT_H

#include "platform/bytes.h"
#include "store/index/analyzer.h"
#include "store/index/dictionary.h"

typedef struct st_text_part { /* borrows the part; needs no closing */
    uint64_t words;
    uint32_t documents, width;
    const uint8_t *lengths;
    st_dictionary dictionary;
} st_text_part;

sluice_status st_text_part_open(const st_index_part *part, st_text_part *ret_text, sluice_error *err);

/* Not for a part without them. */
sluice_status st_text_open_words(const st_text_part *text, st_dictionary *ret_words, sluice_error *err);
/* Sets the postings of an entry of that dictionary. They may be held in `room`. */
sluice_status st_text_word_postings(const st_text_part *text, st_analyzer *analyzer, const st_term *word,
                                    pf_buffer *room, st_postings *ret_postings, sluice_error *err);

static inline uint32_t st_text_length(const st_text_part *text, uint32_t row)
{
    const uint8_t *at = text->lengths + (size_t)row * text->width;
    return text->width == 1 ? *at : text->width == 2 ? pf_get_u16(at) : pf_get_u32(at);
}

#endif
