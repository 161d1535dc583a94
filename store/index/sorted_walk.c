/* See sorted_walk.h. */
#include "store/index/sorted_walk.h"
#include "store/index/dictionary.h"
#include "store/value/value.h"

static void set_sample(st_walk_sample *sample, const void *term, size_t length)
{
    sample->length = length;
    memcpy(sample->term, term, length);
}

void st_walk_begin(st_sorted_walk *walk, st_type type, bool descending, st_datum after, uint64_t rows)
{
    uint8_t room[16];
    const st_datum start = after.bytes ? st_sorted_term(type, after, room) : after;
    PF_ASSERT(rows > 0 && !st_type_is_nested(type));
    walk->type = type;
    walk->descending = descending;
    walk->has_start = start.bytes != NULL;
    walk->stride = (rows - 1) / ST_WALK_SAMPLES + 1;
    walk->wanted = (uint32_t)((rows - 1) / walk->stride + 1);
    walk->count = 0;
    for (uint32_t i = 0; i < ST_WALK_SAMPLES; i++)
        walk->order[i] = (uint8_t)i;
    if (walk->has_start)
        set_sample(&walk->start, start.bytes, start.length);
}

static bool precedes(const st_sorted_walk *walk, st_datum term, const st_walk_sample *sample)
{
    const int order = st_compare_terms(term.bytes, term.length, sample->term, sample->length);
    return walk->descending ? order > 0 : order < 0;
}

/* False if the walk has enough earlier samples. */
static bool add_sample(st_sorted_walk *walk, st_datum term)
{
    uint32_t at = walk->count;
    while (at > 0 && precedes(walk, term, &walk->samples[walk->order[at - 1]]))
        at--;
    if (at == walk->wanted)
        return false;
    walk->count += walk->count < walk->wanted;
    const uint8_t spare = walk->order[walk->count - 1];
    memmove(&walk->order[at + 1], &walk->order[at], walk->count - 1 - at);
    walk->order[at] = spare;
    set_sample(&walk->samples[spare], term.bytes, term.length);
    return true;
}

void st_walk_batch(st_sorted_walk *walk, st_bounds bounds, uint64_t rows)
{
    PF_ASSERT(st_is_countable(walk->type));
    if (bounds.least > bounds.greatest || (bounds.least == 0 && bounds.greatest == ST_RANK_MAX) || rows == 0)
        return;
    const uint64_t flip = walk->descending ? UINT64_MAX : 0; /* so that the words ascend */
    const uint64_t first = (uint64_t)((walk->descending ? bounds.greatest : bounds.least) >> 64) ^ flip;
    const uint64_t last = (uint64_t)((walk->descending ? bounds.least : bounds.greatest) >> 64) ^ flip;
    const uint64_t start = walk->has_start ? __builtin_bswap64(pf_get_u64(walk->start.term)) ^ flip : 0;
    const st_rank origin = walk->has_start && start >= first ? (st_rank)start + 1 : first;
    for (uint64_t i = 1; i <= walk->wanted && i * walk->stride <= rows; i++) {
        const st_rank word = origin + (st_rank)(last - first) * (i * walk->stride) / rows;
        const uint64_t term = __builtin_bswap64((uint64_t)word ^ flip);
        if (word > last || !add_sample(walk, (st_datum){&term, sizeof term}))
            break;
    }
}

/* The postings that lie ahead are those from *ret_first up to *ret_end. */
static sluice_status find_postings(const st_sorted_walk *walk, const st_dictionary *dictionary, uint64_t *ret_first,
                                   uint64_t *ret_end, sluice_error *err)
{
    st_term term;
    bool equal = false;
    *ret_first = 0;
    PF_TRY(st_dictionary_postings(dictionary, ret_end, err));
    if (!walk->has_start)
        return SLUICE_OK;
    PF_TRY(st_dictionary_seek(dictionary, walk->start.term, walk->start.length, &term, &equal, err));
    if (walk->descending)
        *ret_end = term.rows_before;
    else
        *ret_first = term.rows_before + (equal ? term.rows : 0);
    return SLUICE_OK;
}

static sluice_status walk_part(st_sorted_walk *walk, const st_index_part *part, sluice_error *err)
{
    const size_t length = st_type_has_offsets(walk->type) ? 0 : st_sorted_is_word(walk->type) ? 8 : 16;
    st_dictionary dictionary;
    st_term term;
    uint64_t first = 0, end = 0;
    PF_TRY(st_dictionary_open(part, 0, &dictionary, err));
    PF_TRY(find_postings(walk, &dictionary, &first, &end, err));
    for (uint64_t i = 1; i <= walk->wanted && first + i * walk->stride <= end; i++) {
        const uint64_t posting = walk->descending ? end - i * walk->stride : first + i * walk->stride - 1;
        PF_TRY(st_dictionary_seek_posting(&dictionary, posting, &term, err));
        if (length && term.length != length)
            return st_index_fail(part, err);
        if (!add_sample(walk, (st_datum){term.text, term.length}))
            break;
    }
    return SLUICE_OK;
}

/* A damaged file counts as a missing one. */
static sluice_status close_file(st_index_file *file, sluice_status status, sluice_error *err)
{
    st_index_close(file);
    if (status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

sluice_status st_walk_fragment(st_sorted_walk *walk, const st_index *index, const st_fragment_info *fragment,
                               sluice_error *err)
{
    st_index_file *file = NULL;
    uint32_t count = 0;
    sluice_status status = SLUICE_OK;
    PF_ASSERT(index->def->kind == ST_INDEX_SORTED);
    PF_TRY(st_index_open(index, fragment, &file, err));
    const st_index_part *parts = file ? st_index_parts(file, &count) : NULL;
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++)
        status = walk_part(walk, &parts[i], err);
    return close_file(file, status, err);
}

/* The inverse of st_sorted_term. */
st_datum st_walk_end(const st_sorted_walk *walk, uint8_t room[16])
{
    const st_walk_sample *last = &walk->samples[walk->order[walk->wanted - 1]];
    const st_type type = walk->type;
    if (walk->count < walk->wanted)
        return (st_datum){0};
    if (st_type_has_offsets(type))
        return (st_datum){last->term, last->length};
    uint64_t word = __builtin_bswap64(pf_get_u64(last->term));
    if (type == ST_FLOAT32 || type == ST_FLOAT64)
        word = word & ST_SIGN_BIT ? word ^ ST_SIGN_BIT : ~word;
    else if (type != ST_BOOL && type != ST_UINT64)
        word ^= ST_SIGN_BIT;
    pf_put_u64(room, word);
    if (type == ST_FLOAT32) {
        double wide = 0;
        memcpy(&wide, room, sizeof wide);
        memcpy(room, &(float){(float)wide}, sizeof(float));
    } else if (!st_sorted_is_word(type)) {
        pf_put_u64(room, __builtin_bswap64(pf_get_u64(last->term + 8)));
        pf_put_u64(room + 8, word);
    }
    return (st_datum){room, type == ST_BOOL ? 1 : st_type_width(type)};
}

static sluice_status add_rows(const st_index_part *part, uint64_t *total, sluice_error *err)
{
    st_dictionary dictionary;
    uint64_t rows = 0;
    PF_TRY(st_dictionary_open(part, 0, &dictionary, err));
    PF_TRY(st_dictionary_postings(&dictionary, &rows, err));
    *total += rows;
    return rows <= part->rows ? SLUICE_OK : st_index_fail(part, err);
}

sluice_status st_sorted_rows(const st_index *index, const st_fragment_info *fragment, uint64_t *ret_rows,
                             sluice_error *err)
{
    st_index_file *file = NULL;
    uint32_t count = 0;
    sluice_status status = SLUICE_OK;
    *ret_rows = 0;
    PF_TRY(st_index_open(index, fragment, &file, err));
    const st_index_part *parts = file ? st_index_parts(file, &count) : NULL;
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++)
        status = add_rows(&parts[i], ret_rows, err);
    if (status != SLUICE_OK)
        *ret_rows = 0;
    return close_file(file, status, err);
}
