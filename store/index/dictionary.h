/*
 * A dictionary: terms in byte order, each with its postings, the rows of a part that have it. It ends a part of a sorted
 * or text index.
 *
 *   header    u32 terms, u32 bytes of all entries
 *   groups    for every 16th term, and once for the end: u32 offset of its entry, u32 offset of its postings, and u32
 *             sum of the rows of all earlier terms
 *   entries   varints: bytes shared with the previous term (0 at the start of a group), other bytes, rows, bytes of its
 *             postings; then the other bytes
 *   postings  per row a varint, 2 * gap + (frequency == 1), then the frequency unless it is 1. A gap is the row minus
 *             the previous row; the first gap is the row.
 *
 * Readers trust nothing: every failure goes through st_index_read or st_index_fail.
 */
#ifndef STORE_INDEX_DICTIONARY_H
#define STORE_INDEX_DICTIONARY_H

#include "platform/bytes.h"
#include "store/format/varint.h"
#include "store/fragment/sorted_term.h"
#include "store/index/index.h"

#define ST_POSTING_MAX 10u /* bytes */

/* The order of terms: by memcmp, then by length. The first eight bytes decide for numbers, and for most strings. */
static inline int st_compare_terms(const void *a, size_t a_length, const void *b, size_t b_length)
{
    const size_t shorter = a_length < b_length ? a_length : b_length;
    if (shorter >= 8 && pf_get_u64(a) != pf_get_u64(b))
        return __builtin_bswap64(pf_get_u64(a)) < __builtin_bswap64(pf_get_u64(b)) ? -1 : 1;
    const int order = shorter > 0 ? memcmp(a, b, shorter) : 0;
    return order ? order : (a_length > b_length) - (a_length < b_length);
}

/* ---- writing ---- */

/* Returns the end of the posting. */
static inline uint8_t *st_posting_put(uint8_t *to, uint32_t gap, uint32_t frequency)
{
    to = st_varint_put(to, 2 * gap + (frequency == 1));
    return frequency == 1 ? to : st_varint_put(to, frequency);
}

typedef struct st_dictionary_writer { /* a zeroed one is empty */
    pf_buffer groups, entries, postings;
    uint64_t terms, rows;
    size_t last_length;
    uint8_t last[ST_TERM_MAX];
} st_dictionary_writer;

/* Adds a term that is greater than all before it (by memcmp, then length), which `rows` rows have. */
sluice_status st_dictionary_add(st_dictionary_writer *writer, const void *term, size_t length, uint32_t rows,
                                const void *postings, size_t bytes, sluice_error *err);
/* Appends the dictionary to a part, and empties the writer. */
sluice_status st_dictionary_finish(st_dictionary_writer *writer, pf_buffer *part, sluice_error *err);
void st_dictionary_writer_free(st_dictionary_writer *writer);

/* ---- reading ---- */

typedef struct st_dictionary { /* borrows the part; needs no closing */
    const st_index_part *part;
    uint32_t terms;
    uint64_t groups, entries, postings; /* offsets in the part */
} st_dictionary;
/* The dictionary that begins at `offset` of a part. */
sluice_status st_dictionary_open(const st_index_part *part, uint64_t offset, st_dictionary *ret_dictionary,
                                 sluice_error *err);
/* The offset in the part of what follows it. */
sluice_status st_dictionary_end(const st_dictionary *dictionary, uint64_t *ret_offset, sluice_error *err);

typedef struct st_term { /* a cursor; borrows the dictionary */
    const st_dictionary *dictionary;
    uint32_t number;      /* dictionary->terms at the end, where `rows` is 0 */
    uint32_t rows;        /* that have the term, deleted ones included */
    uint64_t rows_before; /* the sum for all earlier terms */
    size_t length;
    uint8_t text[ST_TERM_MAX];
    uint64_t postings; /* offset in the part */
    uint32_t postings_bytes;
    const uint8_t *next, *group_end;
} st_term;
/* Moves to the first term that is not less than `text`, or to the end. *ret_equal may be NULL. */
sluice_status st_dictionary_seek(const st_dictionary *dictionary, const void *text, size_t length, st_term *ret_term,
                                 bool *ret_equal, sluice_error *err);
/* The number of postings. They are counted through the terms in order, */
sluice_status st_dictionary_postings(const st_dictionary *dictionary, uint64_t *ret_count, sluice_error *err);
/* and this moves to the term that has one of them. */
sluice_status st_dictionary_seek_posting(const st_dictionary *dictionary, uint64_t posting, st_term *ret_term,
                                         sluice_error *err);
sluice_status st_term_next(st_term *term, sluice_error *err); /* not at the end */
/* Like st_dictionary_seek, but only forward, and quicker for a near term. Moves by at least one; not at the end. */
sluice_status st_term_skip(st_term *term, const void *text, size_t length, sluice_error *err);

typedef struct st_postings {
    const uint8_t *at, *end;
    uint32_t row, frequency; /* of the current posting */
    uint32_t left, rows;     /* postings to come; rows of the part */
} st_postings;
sluice_status st_term_postings(const st_term *term, st_postings *ret_postings, sluice_error *err);

/* Moves to the next posting, whose row is below the part's rows. After false, call st_postings_end. */
static inline bool st_postings_next(st_postings *postings)
{
    uint32_t code = 0;
    postings->frequency = 1;
    if (postings->left == 0 || !st_varint_get32(&postings->at, postings->end, &code) ||
        (!(code & 1) && !st_varint_get32(&postings->at, postings->end, &postings->frequency)) ||
        code / 2 >= postings->rows - postings->row)
        return false;
    postings->row += code / 2;
    postings->left--;
    return true;
}

static inline sluice_status st_postings_end(const st_term *term, const st_postings *postings, sluice_error *err)
{
    return postings->left == 0 ? SLUICE_OK : st_index_fail(term->dictionary->part, err);
}

#endif
