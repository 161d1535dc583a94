/* See sorted.h. */
#include "store/index/sorted.h"
#include "platform/array.h"
#include "store/index/dictionary.h"

#define SCAN_SHARE     8u  /* of the rows, above which scanning is faster */
#define RANGES_FEW     16u /* so many are always sought ... */
#define ROWS_PER_RANGE 64u /* ... and more if seeking each costs less than scanning so many rows */
#define SORTED_MAX     64u /* more positions of a part are ordered by a bitmap */

typedef struct search {
    st_type type;
    st_candidates *candidates;
    uint64_t limit; /* of candidates */
} search;

/* The first term that is not less than the bound, or with `after` the first that is greater. */
static sluice_status seek(const st_dictionary *dictionary, st_datum bound, bool after, st_term *ret_term,
                          sluice_error *err)
{
    bool equal = false;
    PF_TRY(st_dictionary_seek(dictionary, bound.bytes, bound.length, ret_term, &equal, err));
    return equal && after ? st_term_next(ret_term, err) : SLUICE_OK;
}

/* Finds the terms [*ret_first, *ret_end) of a range. A term of full length may be truncated, so it is never excluded. */
static sluice_status find_terms(const search *s, const st_dictionary *dictionary, const st_sorted_range *range,
                                st_term *ret_first, st_term *ret_end, sluice_error *err)
{
    uint8_t room[16], above[ST_TERM_MAX];
    const st_datum low = range->low.bytes ? st_sorted_term(s->type, range->low, room) : (st_datum){"", 0};
    st_datum high = {above, sizeof above};

    PF_ASSERT(!range->prefix || (range->low.bytes && st_type_has_offsets(s->type)));
    memset(above, 0xFF, sizeof above); /* the greatest term, or with a prefix the greatest that has it */
    if (range->prefix)
        memcpy(above, low.bytes, low.length);
    else if (range->high.bytes)
        high = st_sorted_term(s->type, range->high, above);
    if (!low.bytes || !high.bytes) {
        ret_first->number = ret_end->number = 0;
        return SLUICE_OK;
    }
    PF_TRY(seek(dictionary, low, range->low.bytes && range->low_open && !range->prefix && low.length < ST_TERM_MAX,
                ret_first, err));
    return seek(dictionary, high, !range->high_open || high.length == ST_TERM_MAX, ret_end, err);
}

static sluice_status add_postings(st_candidates *candidates, const st_term *term, sluice_error *err)
{
    const uint64_t first = term->dictionary->part->first;
    st_postings postings;
    PF_TRY(st_term_postings(term, &postings, err));
    PF_TRY(PF_ARRAY_RESERVE(candidates, term->rows, err));
    while (st_postings_next(&postings))
        candidates->items[candidates->count++] = first + postings.row;
    return st_postings_end(term, &postings, err);
}

/* Makes the candidates from `first` on, which lie in the part, ascending and distinct. */
static sluice_status put_in_order(st_candidates *candidates, size_t first, const st_index_part *part, sluice_error *err)
{
    uint64_t *items = candidates->items, *bits = NULL;
    const size_t end = candidates->count, words = part->rows / 64 + 1;

    if (end - first <= SORTED_MAX) {
        pf_items_sort(items + first, end - first, sizeof *items, pf_compare_u64);
        candidates->count = first + 1;
        for (size_t i = first + 1; i < end; i++)
            if (items[i] != items[candidates->count - 1])
                items[candidates->count++] = items[i];
        return SLUICE_OK;
    }
    PF_TRY(PF_NEW(bits, words, err));
    for (size_t i = first; i < end; i++)
        bits[(items[i] - part->first) / 64] |= UINT64_C(1) << (items[i] - part->first) % 64;
    candidates->count = first;
    for (size_t word = 0; word < words; word++)
        for (uint64_t rest = bits[word]; rest; rest &= rest - 1)
            items[candidates->count++] = part->first + word * 64 + (unsigned)__builtin_ctzll(rest);
    free(bits);
    return SLUICE_OK;
}

/* Clears `narrowed` if there are too many. */
static sluice_status search_part(const search *s, const st_index_part *part, const st_sorted_range *ranges,
                                 size_t count, sluice_error *err)
{
    st_candidates *candidates = s->candidates;
    const size_t first = candidates->count;
    st_dictionary dictionary;
    st_term term, end;

    PF_TRY(st_dictionary_open(part, 0, &dictionary, err));
    for (size_t i = 0; i < count; i++) {
        PF_TRY(find_terms(s, &dictionary, &ranges[i], &term, &end, err));
        while (term.number < end.number) {
            if (candidates->count + (end.rows_before - term.rows_before) > s->limit) {
                candidates->narrowed = false;
                return SLUICE_OK;
            }
            PF_TRY(add_postings(candidates, &term, err));
            PF_TRY(st_term_next(&term, err));
        }
    }
    return candidates->count > first + 1 ? put_in_order(candidates, first, part, err) : SLUICE_OK;
}

sluice_status st_sorted_candidates(const st_index *index, const st_fragment_info *fragment,
                                   const st_sorted_range *ranges, size_t count, st_candidates *candidates,
                                   sluice_error *err)
{
    const search s = {st_sorted_type(index->type->properties[index->def->properties[0]].type), candidates,
                      fragment->rows / SCAN_SHARE};
    st_index_file *file = NULL;
    uint32_t part_count = 0;
    sluice_status status = SLUICE_OK;

    PF_ASSERT(index->def->kind == ST_INDEX_SORTED);
    candidates->count = 0;
    candidates->narrowed = false;
    if (count <= RANGES_FEW || count <= fragment->rows / ROWS_PER_RANGE)
        PF_TRY(st_index_open(index, fragment, &file, err));
    if (!file)
        return SLUICE_OK;
    const st_index_part *parts = st_index_parts(file, &part_count);
    candidates->narrowed = true;
    for (uint32_t i = 0; i < part_count && candidates->narrowed && status == SLUICE_OK; i++)
        status = search_part(&s, &parts[i], ranges, count, err);
    if (status != SLUICE_OK || !candidates->narrowed) {
        candidates->count = 0;
        candidates->narrowed = false;
    }
    if (status == SLUICE_CORRUPT) {
        pf_error_clear(err);
        status = SLUICE_OK;
    }
    st_index_close(file);
    return status;
}
