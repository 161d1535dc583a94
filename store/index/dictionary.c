/* See dictionary.h. */
#include "store/index/dictionary.h"
#include "platform/test_switch.h"
#include "store/index/internal.h"

#define GROUP_TERMS 16u
#define HEADER      8u
#define GROUP_ENTRY 12u
#define ENTRY_MAX   (4 * 5 + ST_TERM_MAX)
#define NEAR_GROUPS 4u

/* ---- writing ---- */

static sluice_status add_group(st_dictionary_writer *writer, sluice_error *err)
{
    const uint32_t group[] = {(uint32_t)writer->entries.length, (uint32_t)writer->postings.length,
                              (uint32_t)writer->rows};
    if (writer->entries.length > UINT32_MAX || writer->postings.length > UINT32_MAX || writer->rows > UINT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a row has too many values for an index");
    return pf_buffer_append(&writer->groups, group, sizeof group, err);
}

static inline sluice_status make_room(pf_buffer *buffer, size_t more, sluice_error *err)
{
    return buffer->capacity - buffer->length >= more ? SLUICE_OK : pf_buffer_reserve(buffer, more, err);
}

sluice_status st_dictionary_add(st_dictionary_writer *writer, const void *term, size_t length, uint32_t rows,
                                const void *postings, size_t bytes, sluice_error *err)
{
    const uint8_t *text = term;
    size_t shared = 0;

    PF_ASSERT(length <= ST_TERM_MAX && rows > 0);
    while (shared < length && shared < writer->last_length && text[shared] == writer->last[shared])
        shared++;
    PF_ASSERT(writer->terms == 0 ||
              (shared < length && (shared == writer->last_length || text[shared] > writer->last[shared])));
    if (writer->terms % GROUP_TERMS == 0) {
        PF_TRY(add_group(writer, err));
        shared = 0;
    }
    PF_TRY(make_room(&writer->entries, ENTRY_MAX, err));
    PF_TRY(make_room(&writer->postings, bytes, err));
    uint8_t *to = writer->entries.data + writer->entries.length;
    to = st_varint_put(to, (uint32_t)shared);
    to = st_varint_put(to, (uint32_t)(length - shared));
    to = st_varint_put(to, rows);
    to = st_varint_put(to, (uint32_t)bytes);
    for (size_t i = shared; i < length; i++)
        *to++ = writer->last[i] = text[i];
    writer->entries.length = (size_t)(to - writer->entries.data);
    if (bytes > 0)
        memcpy(writer->postings.data + writer->postings.length, postings, bytes);
    writer->postings.length += bytes;
    writer->last_length = length;
    writer->terms++;
    writer->rows += rows;
    return SLUICE_OK;
}

sluice_status st_dictionary_finish(st_dictionary_writer *writer, pf_buffer *part, sluice_error *err)
{
    const uint32_t header[] = {(uint32_t)writer->terms, (uint32_t)writer->entries.length};
    pf_buffer *const sections[] = {&writer->groups, &writer->entries, &writer->postings};

    PF_TRY(add_group(writer, err));
    PF_TRY(pf_buffer_reserve(part,
                             HEADER + writer->groups.length + writer->entries.length + writer->postings.length +
                                 ST_INDEX_PART_ALIGNMENT,
                             err));
    PF_TRY(pf_buffer_append(part, header, sizeof header, err));
    for (size_t i = 0; i < sizeof sections / sizeof *sections; i++) {
        if (sections[i]->length > 0)
            PF_TRY(pf_buffer_append(part, sections[i]->data, sections[i]->length, err));
        sections[i]->length = 0;
    }
    writer->terms = writer->rows = writer->last_length = 0;
    return SLUICE_OK;
}

void st_dictionary_writer_free(st_dictionary_writer *writer)
{
    pf_buffer_free(&writer->groups);
    pf_buffer_free(&writer->entries);
    pf_buffer_free(&writer->postings);
}

/* ---- reading ---- */

static uint32_t count_groups(const st_dictionary *dictionary)
{
    return (uint32_t)(((uint64_t)dictionary->terms + GROUP_TERMS - 1) / GROUP_TERMS);
}

sluice_status st_dictionary_open(const st_index_part *part, uint64_t offset, st_dictionary *ret_dictionary,
                                 sluice_error *err)
{
    const uint8_t *header = NULL;
    PF_TRY(st_index_read(part, offset, HEADER, &header, err));
    *ret_dictionary = (st_dictionary){.part = part, .terms = pf_get_u32(header), .groups = offset + HEADER};
    ret_dictionary->entries = ret_dictionary->groups + ((uint64_t)count_groups(ret_dictionary) + 1) * GROUP_ENTRY;
    ret_dictionary->postings = ret_dictionary->entries + pf_get_u32(header + 4);
    return ret_dictionary->postings <= part->length ? SLUICE_OK : st_index_fail(part, err);
}

static sluice_status read_entry(st_term *term, sluice_error *err)
{
    const st_index_part *part = term->dictionary->part;
    const uint8_t *end = term->group_end;
    uint32_t shared = 0, more = 0;

    if (!st_varint_get32(&term->next, end, &shared) || !st_varint_get32(&term->next, end, &more) ||
        !st_varint_get32(&term->next, end, &term->rows) || !st_varint_get32(&term->next, end, &term->postings_bytes) ||
        shared > term->length || more > ST_TERM_MAX - shared || more > (size_t)(end - term->next) || term->rows == 0 ||
        term->rows > part->rows)
        return st_index_fail(part, err);
    if (more == 1) /* as for most numbers, where a call would double the cost */
        term->text[shared] = *term->next;
    else
        memcpy(term->text + shared, term->next, more);
    term->next += more;
    term->length = shared + more;
    return SLUICE_OK;
}

/* Moves to the first term of a group, or after the last group to the end. */
static sluice_status enter_group(st_term *term, uint32_t group, sluice_error *err)
{
    const st_dictionary *dictionary = term->dictionary;
    const bool is_end = group == count_groups(dictionary);
    const uint8_t *entry = NULL;

    PF_TRY(st_index_read(dictionary->part, dictionary->groups + (uint64_t)group * GROUP_ENTRY,
                         is_end ? GROUP_ENTRY : 2 * GROUP_ENTRY, &entry, err));
    term->number = is_end ? dictionary->terms : group * GROUP_TERMS;
    term->postings = dictionary->postings + pf_get_u32(entry + 4);
    term->rows_before = pf_get_u32(entry + 8);
    term->length = term->rows = term->postings_bytes = 0;
    if (is_end)
        return SLUICE_OK;
    const uint64_t first = pf_get_u32(entry), length = pf_get_u32(entry + GROUP_ENTRY) - first;
    PF_TRY(st_index_read(dictionary->part, dictionary->entries + first, length, &term->next, err));
    term->group_end = term->next + length;
    return read_entry(term, err);
}

sluice_status st_term_next(st_term *term, sluice_error *err)
{
    PF_ASSERT(term->number < term->dictionary->terms);
    const uint32_t group = term->number++ / GROUP_TERMS;
    if (term->number % GROUP_TERMS == 0 || term->number == term->dictionary->terms)
        return enter_group(term, group + 1, err);
    term->rows_before += term->rows;
    term->postings += term->postings_bytes;
    return read_entry(term, err);
}

sluice_status st_dictionary_end(const st_dictionary *dictionary, uint64_t *ret_offset, sluice_error *err)
{
    st_term end = {.dictionary = dictionary};
    PF_TRY(enter_group(&end, count_groups(dictionary), err));
    *ret_offset = end.postings;
    return SLUICE_OK;
}

static uint32_t *last_group(const st_dictionary *dictionary)
{
    const st_index_file *file = dictionary->part->file;
    return &file->last_groups[dictionary->part - file->parts];
}

typedef struct bisection {
    uint32_t low, high;             /* the sought group is in [low, high) */
    uint32_t outer_low, outer_high; /* a range around that, which results from halving all groups */
    uint32_t last;                  /* the group of the last seek; 0: none */
} bisection;

static bisection start_bisection(const st_dictionary *dictionary)
{
    const uint32_t groups = count_groups(dictionary);
    return (bisection){.high = groups, .outer_high = groups, .last = *last_group(dictionary)};
}

/* The bounds of a short range are close together, and so are consecutive pages. So a search first tries both sides of the
 * last seek, and then costs the same in a part of any size. Other searches share their first pivots, which stay cached. */
static uint32_t choose_pivot(bisection *b)
{
    PF_ASSERT(b->high - b->low > 1);
    if (b->high - b->low <= 2 * NEAR_GROUPS)
        return b->low + (b->high - b->low) / 2;
    if (b->last > 0 && b->last >= b->low && b->last < b->high)
        return b->last + NEAR_GROUPS < b->high ? b->last + NEAR_GROUPS : b->last - NEAR_GROUPS;
    for (;;) {
        const uint32_t middle = b->outer_low + (b->outer_high - b->outer_low) / 2;
        if (middle > b->low && middle < b->high)
            return middle;
        *(middle <= b->low ? &b->outer_low : &b->outer_high) = middle;
    }
}

static sluice_status enter_sought_group(st_term *term, const bisection *b, sluice_error *err)
{
    const uint32_t hint = b->low > 0 ? b->low : 1;
    if (b->last > 0 || !pf_test_without("near_seeks"))
        *last_group(term->dictionary) = hint;
    return enter_group(term, b->low, err);
}

sluice_status st_dictionary_seek(const st_dictionary *dictionary, const void *text, size_t length, st_term *ret_term,
                                 bool *ret_equal, sluice_error *err)
{
    bisection b = start_bisection(dictionary); /* for the last group that does not begin after `text` */
    int order = 1;

    ret_term->dictionary = dictionary;
    while (b.high - b.low > 1) {
        const uint32_t middle = choose_pivot(&b);
        PF_TRY(enter_group(ret_term, middle, err));
        *(st_compare_terms(ret_term->text, ret_term->length, text, length) <= 0 ? &b.low : &b.high) = middle;
    }
    PF_TRY(enter_sought_group(ret_term, &b, err));
    while (ret_term->number < dictionary->terms &&
           (order = st_compare_terms(ret_term->text, ret_term->length, text, length)) < 0)
        PF_TRY(st_term_next(ret_term, err));
    if (ret_equal)
        *ret_equal = order == 0;
    return SLUICE_OK;
}

/* By byte, since the text is short, and wider loads would wait for the bytes that read_entry has just stored. */
static bool is_before(const st_term *term, const uint8_t *text, size_t length)
{
    size_t at = 0;
    while (at < length && at < term->length && term->text[at] == text[at])
        at++;
    return at < length && (at == term->length || term->text[at] < text[at]);
}

sluice_status st_term_skip(st_term *term, const void *text, size_t length, sluice_error *err)
{
    const uint32_t start = term->number;
    while (term->number - start < 2 * GROUP_TERMS) { /* which cost as much as a seek */
        PF_TRY(st_term_next(term, err));
        if (term->rows == 0 || !is_before(term, text, length))
            return SLUICE_OK;
    }
    PF_TRY(st_dictionary_seek(term->dictionary, text, length, term, NULL, err));
    return term->number > start ? SLUICE_OK : st_index_fail(term->dictionary->part, err);
}

static sluice_status count_before(const st_dictionary *dictionary, uint32_t group, uint64_t *ret_postings,
                                  sluice_error *err)
{
    const uint8_t *entry = NULL;
    PF_TRY(
        st_index_read(dictionary->part, dictionary->groups + (uint64_t)group * GROUP_ENTRY, GROUP_ENTRY, &entry, err));
    *ret_postings = pf_get_u32(entry + 8);
    return SLUICE_OK;
}

sluice_status st_dictionary_postings(const st_dictionary *dictionary, uint64_t *ret_count, sluice_error *err)
{
    return count_before(dictionary, count_groups(dictionary), ret_count, err);
}

sluice_status st_dictionary_seek_posting(const st_dictionary *dictionary, uint64_t posting, st_term *ret_term,
                                         sluice_error *err)
{
    bisection b = start_bisection(dictionary);
    while (b.high - b.low > 1) {
        const uint32_t middle = choose_pivot(&b);
        uint64_t before = 0;
        PF_TRY(count_before(dictionary, middle, &before, err));
        *(before <= posting ? &b.low : &b.high) = middle;
    }
    ret_term->dictionary = dictionary;
    PF_TRY(enter_sought_group(ret_term, &b, err));
    while (ret_term->number < dictionary->terms && ret_term->rows_before + ret_term->rows <= posting)
        PF_TRY(st_term_next(ret_term, err));
    return ret_term->number < dictionary->terms ? SLUICE_OK : st_index_fail(dictionary->part, err);
}

sluice_status st_term_postings(const st_term *term, st_postings *ret_postings, sluice_error *err)
{
    const st_index_part *part = term->dictionary->part;
    *ret_postings = (st_postings){.left = term->rows, .rows = part->rows};
    PF_TRY(st_index_read(part, term->postings, term->postings_bytes, &ret_postings->at, err));
    ret_postings->end = ret_postings->at + term->postings_bytes;
    return SLUICE_OK;
}
