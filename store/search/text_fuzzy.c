/*
 * The edits between a word and a fuzzy term (text_query.h). An edit inserts, deletes or replaces a character, or swaps two
 * adjacent ones.
 *
 * This is the usual table of distances between prefixes, with a row for each character of the word. Only the cells within
 * ST_EDITS_MAX of the diagonal can matter. No row has a smaller minimum than the one before it, so a prefix whose row is
 * out of reach rules out all words that begin with it.
 */
#include "store/format/utf8.h"
#include "store/search/text_query.h"

#define BAND         (2 * ST_EDITS_MAX + 1)
#define OUT_OF_REACH (ST_EDITS_MAX + 1)
#define NO_POINT     UINT32_MAX

typedef struct band {
    uint32_t cells[BAND + 1]; /* in row i, cell k is for the term's first i + k - ST_EDITS_MAX characters */
    uint32_t least;
    uint32_t point; /* the word's character i */
} band;

/* The last character of the term's prefix for a cell. */
static uint32_t point_at(const st_query_term *term, uint32_t row, uint32_t cell)
{
    const uint32_t index = row + cell - ST_EDITS_MAX - 1; /* wraps before the first */
    return index < term->characters ? term->points[index] : NO_POINT;
}

static uint32_t smaller(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* The term is treated as if characters that match nothing followed it. */
static band first_row(void)
{
    band row = {.point = NO_POINT - 1};
    for (uint32_t k = 0; k <= BAND; k++)
        row.cells[k] = k < ST_EDITS_MAX ? OUT_OF_REACH : k - ST_EDITS_MAX;
    return row;
}

static band next_row(const st_query_term *term, uint32_t number, uint32_t point, const band *last, const band *before)
{
    band row = {.cells[BAND] = OUT_OF_REACH, .least = OUT_OF_REACH, .point = point};
    uint32_t left = OUT_OF_REACH, previous = NO_POINT;
    for (uint32_t k = 0; k < BAND; k++) {
        const uint32_t own = point_at(term, number, k);
        uint32_t edits = smaller(last->cells[k] + (own != point), smaller(last->cells[k + 1], left) + 1);
        if (own == last->point && previous == point)
            edits = smaller(edits, before->cells[k] + 1);
        left = row.cells[k] = edits;
        row.least = smaller(row.least, edits);
        previous = own;
    }
    return row;
}

/* The character after `prefix` was out of reach, so no edit is left. Only one that continues the term can replace it. */
static void find_bound(const st_query_term *term, st_datum prefix, uint32_t number, uint32_t point, const band *last,
                       st_word_bound *ret_bound)
{
    uint32_t next = NO_POINT;
    for (uint32_t k = 0; k < BAND; k++)
        if (last->cells[k] <= term->edits && point_at(term, number, k) > point)
            next = smaller(next, point_at(term, number, k));
    memcpy(ret_bound->text, prefix.bytes, prefix.length);
    ret_bound->length = prefix.length;
    if (next == NO_POINT)
        ret_bound->text[ret_bound->length++] = UINT8_MAX; /* greater than any byte of UTF-8 */
    else
        ret_bound->length += st_utf8_put(next, ret_bound->text + prefix.length);
}

uint32_t st_fuzzy_fit(const st_query_term *term, st_datum word, st_word_bound *ret_bound)
{
    const uint8_t *bytes = word.bytes;
    band last = first_row(), before = last;
    uint32_t number = 0;
    PF_ASSERT(term->edits <= ST_EDITS_MAX && word.length <= ST_WORD_MAX);
    ret_bound->length = 0;
    for (size_t at = 0; at < word.length;) {
        uint32_t point = bytes[at];
        const size_t length = point < 0x80 ? 1 : st_utf8_get(bytes + at, word.length - at, &point);
        const band row = next_row(term, ++number, point, &last, &before);
        if (row.least > term->edits) {
            find_bound(term, (st_datum){bytes, at}, number, point, &last, ret_bound);
            return 0;
        }
        before = last;
        last = row;
        at += length;
    }
    const uint32_t cell = term->characters + ST_EDITS_MAX - number; /* wraps if the word is too long */
    return cell < BAND && last.cells[cell] <= term->edits ? 1 + term->edits - last.cells[cell] : 0;
}
