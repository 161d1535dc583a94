/*
 * Building a sorted index. A part is a dictionary of terms (sorted_term.h), and nothing else.
 *
 * The builder collects an entry for each value, in the order of the rows, and sorts them stably by their keys. The key
 * of a term of 8 bytes is the term. That of any other is 7 of its bytes and the number of bytes left, up to 8; entries
 * whose keys are equal and end in 8 are then sorted by their next 7 bytes.
 */
#include "platform/array.h"
#include "store/arrow/list.h"
#include "store/index/dictionary.h"
#include "store/index/point_terms.h"
#include "store/schema/points.h"

#define KEY_BYTES      7u
#define INSERTION_MAX  24u
#define RADIX_BITS_MAX 11u
/* Towards the bound on memory: an entry, its copy while sorting, and its share of the dictionary and the part. */
#define ENTRY_COST 48u
#define BYTE_COST  3u

typedef struct entry {
    uint64_t key;
    uint32_t row;
    uint32_t term; /* offset in `terms` of its u16 length and its bytes */
} entry;

typedef struct builder {
    bool words; /* all terms have 8 bytes, and `terms` stays empty */
    uint32_t rows;
    PF_ARRAY(entry) entries;
    pf_buffer terms, postings;
    st_dictionary_writer dictionary;
} builder;

static sluice_status begin(const st_type_def *type, const st_index_def *def, void **ret_builder, sluice_error *err)
{
    builder *b = NULL;
    PF_TRY(PF_NEW(b, 1, err));
    b->words = st_sorted_is_word(st_sorted_type(type->properties[def->properties[0]].type));
    *ret_builder = b;
    return SLUICE_OK;
}

static void end(void *context)
{
    builder *b = context;
    free(b->entries.items);
    pf_buffer_free(&b->terms);
    pf_buffer_free(&b->postings);
    st_dictionary_writer_free(&b->dictionary);
    free(b);
}

/* ---- collecting ---- */

static sluice_status add_term(builder *b, st_type type, st_datum value, sluice_error *err)
{
    uint8_t room[16];
    const st_datum term = st_sorted_term(type, value, room);
    PF_TRY(PF_ARRAY_PUSH(&b->entries, err, (entry){.row = b->rows, .term = (uint32_t)b->terms.length}));
    PF_TRY(pf_buffer_reserve(&b->terms, 2 + term.length, err));
    pf_put_u16(b->terms.data + b->terms.length, (uint16_t)term.length);
    memcpy(b->terms.data + b->terms.length + 2, term.bytes, term.length);
    b->terms.length += 2 + term.length;
    return SLUICE_OK;
}

static inline sluice_status add_value(builder *b, st_type type, st_datum value, sluice_error *err)
{
    uint64_t word = 0;
    if (!b->words)
        return add_term(b, type, value, err);
    return st_sorted_word(type, value.bytes, &word) ? PF_ARRAY_PUSH(&b->entries, err, (entry){word, b->rows, 0})
                                                    : SLUICE_OK;
}

static sluice_status add_items(builder *b, st_type type, st_datum rest, sluice_error *err)
{
    st_datum item;
    while (st_items_next(type, &rest, &item))
        if (item.bytes)
            PF_TRY(add_value(b, st_type_item(type), item, err));
    return st_items_end(rest, err);
}

/* An index on `_extra` has a term for each member that is a point. */
static sluice_status add_point(void *context, st_datum name, const st_point *point, sluice_error *err)
{
    uint8_t term[ST_POINT_TERM_BYTES];
    st_point_term(name, point, term);
    return add_term(context, ST_BYTES, (st_datum){term, sizeof term}, err);
}

static sluice_status add(void *context, const st_column *column, uint64_t *row, uint64_t last, size_t memory,
                         sluice_error *err)
{
    builder *b = context;
    for (; *row < last && b->entries.count * ENTRY_COST + b->terms.length * BYTE_COST < memory; ++*row, b->rows++) {
        if (st_column_is_null(column, *row))
            continue;
        const st_datum value = st_column_datum(column, *row);
        PF_TRY(column->type == ST_JSON           ? st_each_point(value, add_point, b, err)
               : st_type_has_items(column->type) ? add_items(b, column->type, value, err)
                                                 : add_value(b, column->type, value, err));
    }
    return SLUICE_OK;
}

/* ---- sorting ---- */

static void sort_by_insertion(entry *entries, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        const entry moved = entries[i];
        size_t at = i;
        for (; at > 0 && entries[at - 1].key > moved.key; at--)
            entries[at] = entries[at - 1];
        entries[at] = moved;
    }
}

/* A radix sort that starts at the highest bit in which the keys differ. Each level takes at least 4 bits. */
static void sort_keys(entry *entries, entry *scratch, size_t count)
{
    uint32_t ends[1u << RADIX_BITS_MAX];
    uint64_t differing = 0;
    bool ascending = true;

    for (size_t i = 1; i < count; i++) {
        differing |= entries[i].key ^ entries[0].key;
        ascending &= entries[i - 1].key <= entries[i].key;
    }
    if (ascending)
        return;
    if (count <= INSERTION_MAX) {
        sort_by_insertion(entries, count);
        return;
    }
    const unsigned wanted = 63 - (unsigned)__builtin_clzll(count), top = 64 - (unsigned)__builtin_clzll(differing);
    const unsigned bits = wanted < RADIX_BITS_MAX ? wanted : RADIX_BITS_MAX, shift = top > bits ? top - bits : 0;
    const uint32_t mask = (1u << bits) - 1;
    memset(ends, 0, (mask + 1) * sizeof *ends);
    for (size_t i = 0; i < count; i++)
        ends[entries[i].key >> shift & mask]++;
    for (uint32_t digit = 0, sum = 0; digit <= mask; digit++) {
        sum += ends[digit];
        ends[digit] = sum - ends[digit];
    }
    for (size_t i = 0; i < count; i++)
        scratch[ends[entries[i].key >> shift & mask]++] = entries[i];
    memcpy(entries, scratch, count * sizeof *entries);
    for (uint32_t digit = 0, first = 0; digit <= mask && shift > 0; first = ends[digit++]) {
        if (ends[digit] - first > INSERTION_MAX)
            sort_keys(entries + first, scratch, ends[digit] - first);
        else
            sort_by_insertion(entries + first, ends[digit] - first);
    }
}

static st_datum term_of(const builder *b, const entry *one)
{
    return (st_datum){b->terms.data + one->term + 2, pf_get_u16(b->terms.data + one->term)};
}

/* ---- writing ---- */

/* Entries with one term, by row. A list may repeat an item. */
static sluice_status write_term(builder *b, const entry *entries, size_t count, sluice_error *err)
{
    uint8_t word[8], *to = b->postings.data;
    uint32_t rows = 0, previous = 0;

    for (size_t i = 0; i < count; previous = entries[i++].row) {
        if (i > 0 && entries[i].row == previous)
            continue;
        to = st_posting_put(to, entries[i].row - previous, 1);
        rows++;
    }
    pf_put_u64(word, __builtin_bswap64(entries->key));
    const st_datum term = b->words ? (st_datum){word, sizeof word} : term_of(b, entries);
    return st_dictionary_add(&b->dictionary, term.bytes, term.length, rows, b->postings.data,
                             (size_t)(to - b->postings.data), err);
}

/* The terms of the entries agree in their first `depth` bytes. */
static sluice_status write_terms(builder *b, entry *entries, entry *scratch, size_t count, size_t depth,
                                 sluice_error *err)
{
    for (size_t i = 0; i < count && !b->words; i++) {
        const st_datum term = term_of(b, &entries[i]);
        const size_t left = term.length - depth;
        uint8_t key[8] = {[KEY_BYTES] = (uint8_t)(left > KEY_BYTES ? KEY_BYTES + 1 : left)};
        memcpy(key, (const uint8_t *)term.bytes + depth, left > KEY_BYTES ? KEY_BYTES : left);
        entries[i].key = __builtin_bswap64(pf_get_u64(key));
    }
    sort_keys(entries, scratch, count);
    for (size_t first = 0, next = 0; first < count; first = next) {
        while (next < count && entries[next].key == entries[first].key)
            next++;
        PF_TRY(!b->words && next - first > 1 && (entries[first].key & 0xFF) > KEY_BYTES
                   ? write_terms(b, entries + first, scratch, next - first, depth + KEY_BYTES, err)
                   : write_term(b, entries + first, next - first, err));
    }
    return SLUICE_OK;
}

static sluice_status finish(void *context, pf_buffer *part, sluice_error *err)
{
    builder *b = context;
    entry *scratch = NULL;

    /* The gaps of one term add up to less than the rows, and only a gap of 64 or more takes over a byte. */
    PF_TRY(pf_buffer_reserve(&b->postings, (size_t)b->rows + ST_POSTING_MAX, err));
    PF_TRY(PF_RESIZE(scratch, b->entries.count + 1, err));
    const sluice_status status = write_terms(b, b->entries.items, scratch, b->entries.count, 0, err);
    free(scratch);
    PF_TRY(status);
    b->entries.count = b->terms.length = b->rows = 0;
    return st_dictionary_finish(&b->dictionary, part, err);
}

const st_index_methods st_sorted_methods = {
    .layout = 1, .reproducible = true, .begin = begin, .add = add, .finish = finish, .end = end};
