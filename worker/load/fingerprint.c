/*
 * The fingerprints of one slice (see diff.h).
 *
 * A row is encoded as words before it is hashed: a bit for each null, then one word for each number, and two for a
 * decimal or for the hash of a value of variable length. Numbers are widened, so that the stored type does not matter.
 * All rows of a type have the same length, which makes the encoding injective and lets it proceed column by column.
 */
#include "platform/blocks.h"
#include "platform/check.h"
#include "store/arrow/bits.h"
#include "store/labels/row_filter.h"
#include "store/read/row_cursor.h"
#include "worker/load/diff.h"

#define XXH_INLINE_ALL /* rows are short: the call would cost more than the hash */
#include <xxhash.h>

#define GROUP     128u                                        /* rows that are encoded together */
#define ROW_BYTES (sizeof(wk_fingerprint) + sizeof(uint32_t)) /* with its bucket */

typedef struct encoding { /* of some columns of the batch */
    const st_column **leaves;
    uint32_t *columns; /* of each leaf */
    uint32_t count, words;
} encoding;

typedef struct hashing {
    const wk_diff *diff;
    bool stored;
    uint32_t count; /* of columns */
    st_column *columns;
    const st_column **pointers;
    bool *in_filter, *in_key;
    encoding identity, values;
    bool some_rows_keep; /* the value of some column */
    bool spills;
    st_properties row;
    pf_buffer member;
    PF_ARRAY(uint64_t) words;
    PF_ARRAY(uint8_t) keep;
    uint64_t first; /* the number of the slice's first row */
    wk_fingerprint *prints;
    uint32_t *buckets; /* of each fingerprint */
    wk_diff_slice result;
} hashing;

/* ---- encoding ---- */

static uint32_t words_of(const st_column *leaf)
{
    return st_type_has_offsets(leaf->type) || st_type_width(leaf->type) == 16 ? 2 : 1;
}

static uint32_t null_words(const encoding *e)
{
    return e->count / 64 + 1;
}

static void list_leaves(hashing *h, encoding *e, bool of_identity)
{
    e->count = e->words = 0;
    for (uint32_t i = 0; i < h->count; i++) {
        const st_column *column = &h->columns[i];
        const bool nested = column->type == ST_STRUCT;
        if (h->diff->kept[i] == ST_ALL_ROWS || (h->in_key[i] || !wk_type_has_key(h->diff->type)) != of_identity)
            continue;
        for (uint32_t m = 0; m < (nested ? column->child_count : 1); m++) {
            e->columns[e->count] = i;
            e->leaves[e->count] = nested ? &column->children[m] : column;
            e->words += words_of(e->leaves[e->count++]);
        }
    }
    e->words += null_words(e);
}

static uint64_t float_word(double value, bool is_key)
{
    uint64_t word = 0;
    if (!is_key || value != 0) /* the key -0.0 is the key 0.0 */
        memcpy(&word, &value, sizeof word);
    return word;
}

static void encode_leaf(const st_column *leaf, const uint32_t *rows, uint32_t count, bool is_key, uint64_t seed,
                        uint64_t *restrict to, size_t stride)
{
    const size_t width = st_type_width(leaf->type);

    if (st_type_has_offsets(leaf->type))
        for (uint32_t i = 0; i < count; i++, to += stride) {
            const st_datum value = st_column_datum(leaf, rows[i]);
            const XXH128_hash_t hash = XXH3_128bits_withSeed(value.bytes, value.length, seed);
            to[0] = hash.low64;
            to[1] = hash.high64;
        }
    else if (leaf->type == ST_BOOL)
        for (uint32_t i = 0; i < count; i++)
            to[i * stride] = st_bit(leaf->values, rows[i]);
    else if (leaf->type == ST_FLOAT32)
        for (uint32_t i = 0; i < count; i++)
            to[i * stride] = float_word((double)((const float *)leaf->values)[rows[i]], is_key);
    else if (leaf->type == ST_FLOAT64)
        for (uint32_t i = 0; i < count; i++)
            to[i * stride] = float_word(((const double *)leaf->values)[rows[i]], is_key);
    else if (width == 4)
        for (uint32_t i = 0; i < count; i++)
            to[i * stride] = (uint64_t)(int64_t)((const int32_t *)leaf->values)[rows[i]];
    else if (width == 8)
        for (uint32_t i = 0; i < count; i++)
            to[i * stride] = ((const uint64_t *)leaf->values)[rows[i]];
    else {
        PF_ALWAYS(width == 16);
        for (uint32_t i = 0; i < count; i++)
            memcpy(&to[i * stride], (const uint8_t *)leaf->values + rows[i] * width, width);
    }
}

/* Adds the hash of each member that counts to the two words. */
static sluice_status sum_members(hashing *h, uint64_t sum[2], sluice_error *err)
{
    const wk_diff *diff = h->diff;

    for (const st_node *member = h->row.extra.first; member; member = member->next) {
        const st_named property = st_properties_member(&h->row, member);
        if (!st_named_member(&property) || wk_keeps(diff->keep, &h->row, &property, &diff->given))
            continue;
        if (diff->member_quorum > 0 && wk_tally_records(diff->given.tally, &property) < diff->member_quorum)
            continue;
        h->member.length = 0;
        PF_TRY(pf_buffer_append(&h->member, &property.length, sizeof property.length, err));
        PF_TRY(pf_buffer_append(&h->member, property.name, property.length, err));
        PF_TRY(st_node_write(member, ST_JSON_VALUE_DEPTH, &h->member, err));
        const XXH128_hash_t hash = XXH3_128bits_withSeed(h->member.data, h->member.length, diff->seed);
        sum[0] += hash.low64;
        sum[1] += hash.high64;
    }
    return SLUICE_OK;
}

/* Corrects the words of one row: for `_extra`, and for the columns that only some rows keep. */
static sluice_status encode_by_name(hashing *h, const encoding *e, uint32_t row, uint64_t *words, sluice_error *err)
{
    const wk_diff *diff = h->diff;
    const int holder = st_properties_holder(&h->row).column;
    size_t at = null_words(e);

    PF_TRY(st_properties_read(&h->row, h->columns, row, err));
    for (uint32_t l = 0; l < e->count; at += words_of(e->leaves[l++])) {
        const bool is_extra = (int)e->columns[l] == holder;
        if (!is_extra && diff->kept[e->columns[l]] != ST_SOME_ROWS)
            continue;
        const st_named property = st_properties_column(&h->row, e->columns[l]);
        if (!is_extra && !wk_keeps(diff->keep, &h->row, &property, &diff->given))
            continue;
        words[l / 64] |= UINT64_C(1) << l % 64;
        memset(&words[at], 0, words_of(e->leaves[l]) * sizeof *words);
        if (is_extra)
            PF_TRY(sum_members(h, &words[at], err));
    }
    return SLUICE_OK;
}

static sluice_status encode(hashing *h, const encoding *e, const uint32_t *rows, uint32_t count, sluice_error *err)
{
    const bool is_key = e == &h->identity && wk_type_has_key(h->diff->type);
    uint64_t *words = h->words.items;
    size_t at = null_words(e);

    memset(words, 0, (size_t)count * e->words * sizeof *words);
    for (uint32_t l = 0; l < e->count; at += words_of(e->leaves[l++])) {
        const st_column *leaf = e->leaves[l];
        encode_leaf(leaf, rows, count, is_key, h->diff->seed, words + at, e->words);
        for (size_t i = 0; leaf->validity && i < count; i++)
            if (st_column_is_null(leaf, rows[i])) {
                words[i * e->words + l / 64] |= UINT64_C(1) << l % 64;
                memset(&words[i * e->words + at], 0, words_of(leaf) * sizeof *words);
            }
    }
    for (size_t i = 0; !is_key && i < count && (h->some_rows_keep || h->spills); i++)
        if (h->some_rows_keep || st_properties_may_spill(&h->row, h->columns, rows[i]))
            PF_TRY(encode_by_name(h, e, rows[i], words + i * e->words, err));
    return SLUICE_OK;
}

/* `first`: the number of the batch's first row. */
static sluice_status hash_group(hashing *h, const uint32_t *rows, uint32_t count, uint64_t first, sluice_error *err)
{
    wk_fingerprint *prints = h->prints + h->result.selected;
    uint32_t *buckets = h->buckets + h->result.selected;
    const uint64_t *words = h->words.items, seed = h->diff->seed;

    h->result.selected += count;
    PF_TRY(encode(h, &h->identity, rows, count, err));
    for (size_t i = 0, length = h->identity.words; i < count; i++) {
        const XXH128_hash_t hash = XXH3_128bits_withSeed(words + i * length, length * sizeof *words, seed);
        prints[i] = (wk_fingerprint){hash.low64, (uint32_t)hash.high64, (uint32_t)(first + rows[i] - h->first), 0};
        buckets[i] = (uint32_t)((hash.high64 >> 32) * h->diff->buckets >> 32);
    }
    if (h->values.count == 0)
        return SLUICE_OK;
    PF_TRY(encode(h, &h->values, rows, count, err));
    for (size_t i = 0, length = h->values.words; i < count; i++)
        prints[i].values = XXH3_64bits_withSeed(words + i * length, length * sizeof *words, seed);
    return SLUICE_OK;
}

/* ---- reading ---- */

typedef struct batch_range {
    st_fragment *opened;
    uint32_t fragment, batch;
    uint64_t position;  /* of the batch in its fragment */
    uint32_t low, high; /* its rows that are in the slice */
} batch_range;

static sluice_status read_columns(hashing *h, const batch_range *at, bool of_filter, sluice_error *err)
{
    for (uint32_t i = 0; i < h->count; i++)
        if (h->in_filter[i] == of_filter &&
            (of_filter || h->diff->kept[i] != ST_ALL_ROWS || st_properties_needs(&h->row, i)))
            PF_TRY(h->stored ? st_table_reader_column(h->diff->reader, at->opened, at->batch, i, &h->columns[i], err)
                             : st_fragment_column(at->opened, at->batch, i, &h->columns[i], err));
    return SLUICE_OK;
}

static sluice_status select_rows(hashing *h, const batch_range *at, sluice_error *err)
{
    const st_row_set *dead = h->stored ? h->diff->reader->list.dead[at->fragment] : NULL;

    PF_TRY(PF_ARRAY_RESERVE(&h->keep, at->high, err));
    uint8_t *keep = h->keep.items;
    st_row_set_mask(dead, at->position, at->high, keep);
    for (uint32_t row = at->low; h->stored && h->diff->covered && row < at->high; row++)
        keep[row] &= st_row_set_contains(h->diff->covered, wk_row_code(at->fragment, at->position + row));
    if (!h->diff->filter)
        return SLUICE_OK;
    PF_TRY(read_columns(h, at, true, err));
    memset(keep, 0, at->low); /* those rows belong to another slice */
    PF_TRY(st_row_filter_decide(h->diff->filter, h->pointers, 0, at->high, keep, err));
    const uint8_t *outside = h->stored ? NULL : memchr(keep + at->low, 0, at->high - at->low);
    if (outside && h->result.outside == WK_DIFF_NO_ROW)
        h->result.outside = wk_row_code(at->fragment, at->position + (uint64_t)(outside - keep));
    return SLUICE_OK;
}

static sluice_status hash_batch(hashing *h, const batch_range *at, uint64_t first, sluice_error *err)
{
    uint32_t rows[GROUP];

    PF_TRY(select_rows(h, at, err));
    const uint8_t *keep = h->keep.items;
    if (h->diff->buckets == 0 || !memchr(keep + at->low, 1, at->high - at->low))
        return SLUICE_OK;
    PF_TRY(read_columns(h, at, false, err));
    list_leaves(h, &h->identity, true);
    list_leaves(h, &h->values, false);
    PF_TRY(PF_ARRAY_RESERVE(&h->words, (size_t)GROUP * (h->identity.words + h->values.words), err));
    for (uint32_t row = at->low, count; row < at->high;) {
        for (count = 0; count < GROUP && row < at->high; row++) {
            rows[count] = row;
            count += keep[row];
        }
        PF_TRY(hash_group(h, rows, count, first, err));
    }
    return SLUICE_OK;
}

/* The positions [low, high) of a fragment, whose first row has the number `start`. */
static sluice_status hash_fragment(hashing *h, batch_range at, uint64_t start, uint64_t low, uint64_t high,
                                   sluice_error *err)
{
    while (low < high) {
        uint64_t row = 0;
        st_fragment_locate(at.opened, low, &at.batch, &row);
        const uint64_t rows = st_fragment_batch_rows(at.opened, at.batch);
        at.position = low - row;
        at.low = (uint32_t)row;
        at.high = (uint32_t)(rows < high - at.position ? rows : high - at.position);
        PF_ALWAYS(at.high > at.low);
        PF_TRY(hash_batch(h, &at, start + at.position, err));
        st_fragment_drop_unpacked(at.opened);
        low = at.position + at.high;
    }
    return SLUICE_OK;
}

static sluice_status hash_slice(hashing *h, const wk_diff_side *side, uint64_t end, sluice_error *err)
{
    const wk_diff *diff = h->diff;

    for (uint64_t row = h->first; row < end;) {
        batch_range at = {.fragment = (uint32_t)(wk_diff_place(side, row) >> 32)};
        const uint64_t start = side->starts[at.fragment], next = side->starts[at.fragment + 1];
        const st_edit_add *add =
            h->stored ? &diff->reader->list.fragments[at.fragment] : &diff->catalogue->items[at.fragment].add;
        PF_TRY(h->stored ? st_table_reader_fragment(diff->reader, at.fragment, &at.opened, err)
                         : wk_fragment_open(diff->spool, diff->type->table, &add->fragment, &at.opened, err));
        sluice_status status = hash_fragment(h, at, start, row - start, (next < end ? next : end) - start, err);
        if (!h->stored)
            st_fragment_close(at.opened);
        PF_TRY(status);
        row = next;
    }
    return SLUICE_OK;
}

/* ---- writing ---- */

/* A counting sort, which keeps the rows of a bucket in order. */
static sluice_status write_slice(const hashing *h, uint32_t slice, sluice_error *err)
{
    const size_t size = wk_fingerprint_size(h->diff->type), count = h->result.selected;
    const size_t header = ((size_t)h->diff->buckets + 1) * sizeof(uint32_t);
    char name[WK_SPOOL_NAME];
    const size_t length = header + count * size;
    uint32_t *offsets = pf_block_take(length);

    if (!offsets)
        return pf_fail_memory(err);
    memset(offsets, 0, header);
    for (size_t i = 0; i < count; i++)
        offsets[h->buckets[i]]++;
    for (uint32_t b = 1; b <= h->diff->buckets; b++)
        offsets[b] += offsets[b - 1];
    for (size_t i = count; i-- > 0;) {
        uint8_t *to = (uint8_t *)offsets + header + --offsets[h->buckets[i]] * size;
        memcpy(to, &h->prints[i], offsetof(wk_fingerprint, values));
        if (size == sizeof(wk_fingerprint))
            memcpy(to + offsetof(wk_fingerprint, values), &h->prints[i].values, sizeof h->prints[i].values);
    }
    wk_diff_file(h->diff, slice, name);
    sluice_status status = wk_spool_put(h->diff->spool, name, offsets, length, NULL, err);
    pf_block_give(offsets, length);
    return status;
}

static sluice_status open_hashing(hashing *h, uint64_t rows, sluice_error *err)
{
    const st_type_def *type = h->diff->type;
    uint32_t key[ST_RUN_COLUMNS_MAX];

    h->count = type->property_count + (type->edge ? 2 : 0);
    PF_TRY(PF_NEW(h->columns, h->count, err));
    PF_TRY(PF_NEW(h->pointers, h->count, err));
    PF_TRY(PF_NEW(h->in_filter, h->count, err));
    PF_TRY(PF_NEW(h->in_key, h->count, err));
    PF_TRY(PF_NEW(h->identity.leaves, h->count + 2 * ST_KEY_MEMBERS_MAX, err));
    PF_TRY(PF_NEW(h->values.leaves, h->count, err));
    PF_TRY(PF_NEW(h->identity.columns, h->count + 2 * ST_KEY_MEMBERS_MAX, err));
    PF_TRY(PF_NEW(h->values.columns, h->count, err));
    h->row = st_properties_of(type);
    h->spills = st_type_spills(type);
    if (!(h->prints = pf_block_take(rows * ROW_BYTES)))
        return pf_fail_memory(err);
    h->buckets = (uint32_t *)(void *)(h->prints + rows);
    if (h->diff->filter)
        st_filter_mark(h->diff->filter, h->in_filter);
    for (uint32_t i = 0; i < h->count; i++) {
        h->pointers[i] = &h->columns[i];
        h->some_rows_keep |= h->diff->kept[i] == ST_SOME_ROWS;
    }
    for (uint32_t i = st_run_columns(type, ST_RUN_KEY, 0, key); i-- > 0;)
        h->in_key[key[i]] = true;
    return SLUICE_OK;
}

static void close_hashing(hashing *h, uint64_t rows)
{
    free(h->columns);
    free(h->pointers);
    free(h->in_filter);
    free(h->in_key);
    free(h->identity.leaves);
    free(h->values.leaves);
    free(h->identity.columns);
    free(h->values.columns);
    st_properties_free(&h->row);
    pf_buffer_free(&h->member);
    free(h->words.items);
    free(h->keep.items);
    pf_block_give(h->prints, rows * ROW_BYTES);
}

sluice_status wk_diff_fingerprint(const wk_diff *diff, uint32_t slice, wk_diff_slice *ret_slice, sluice_error *err)
{
    hashing h = {.diff = diff, .stored = slice >= diff->stored.first_slice, .result.outside = WK_DIFF_NO_ROW};
    const wk_diff_side *side = h.stored ? &diff->stored : &diff->staged;
    sluice_status status;

    PF_ASSERT(slice < diff->slice_count);
    h.first = (slice - side->first_slice) * diff->slice_rows;
    const uint64_t left = side->starts[side->fragments] - h.first;
    const uint64_t rows = left < diff->slice_rows ? left : diff->slice_rows;
    PF_GOTO(status, done, open_hashing(&h, rows, err));
    PF_GOTO(status, done, hash_slice(&h, side, h.first + rows, err));
    if (h.result.selected > 0)
        status = write_slice(&h, slice, err);
    *ret_slice = h.result;
done:
    close_hashing(&h, rows);
    return status;
}

/* ---- single rows ---- */

/* Reads the batch that has this place. */
static sluice_status move_to(hashing *h, batch_range *at, uint64_t place, sluice_error *err)
{
    const wk_diff *diff = h->diff;
    const uint32_t fragment = (uint32_t)(place >> 32);
    uint64_t row = 0;

    if (at->opened)
        st_fragment_drop_unpacked(at->opened);
    if (h->stored) {
        PF_TRY(st_table_reader_fragment(diff->reader, fragment, &at->opened, err));
    } else if (!at->opened || at->fragment != fragment) {
        st_fragment_close(at->opened);
        at->opened = NULL;
        PF_TRY(wk_fragment_open(diff->spool, diff->type->table, &diff->catalogue->items[fragment].add.fragment,
                                &at->opened, err));
    }
    at->fragment = fragment;
    st_fragment_locate(at->opened, (uint32_t)place, &at->batch, &row);
    at->position = (uint32_t)place - row;
    at->high = (uint32_t)st_fragment_batch_rows(at->opened, at->batch);
    PF_TRY(read_columns(h, at, true, err));
    PF_TRY(read_columns(h, at, false, err));
    list_leaves(h, &h->identity, true);
    list_leaves(h, &h->values, false);
    return PF_ARRAY_RESERVE(&h->words, h->identity.words + h->values.words, err);
}

sluice_status wk_diff_each_row(const wk_diff *diff, st_table_reader *reader, const wk_catalogue *catalogue,
                               const st_row_set *places, wk_diff_row_fn *each, void *context, sluice_error *err)
{
    wk_diff source = *diff;
    hashing h = {.diff = &source, .stored = reader != NULL};
    st_row_iterator rows = {.set = places};
    batch_range at = {0};
    sluice_status status;

    source.reader = reader;
    source.catalogue = catalogue;
    PF_GOTO(status, done, open_hashing(&h, 1, err));
    for (uint64_t place; st_row_next(&rows, &place);) {
        if (place >= wk_row_code(at.fragment, at.position) + at.high)
            PF_GOTO(status, done, move_to(&h, &at, place, err));
        const uint32_t row = (uint32_t)((uint32_t)place - at.position);
        h.result.selected = 0;
        PF_GOTO(status, done, hash_group(&h, &row, 1, 0, err));
        uint8_t selected = !reader || !diff->covered || st_row_set_contains(diff->covered, place);
        if (diff->filter)
            PF_GOTO(status, done, st_row_filter_decide(diff->filter, h.pointers, row, 1, &selected, err));
        PF_GOTO(status, done, each(context, &(wk_diff_row){h.prints[0], h.buckets[0], selected, place}, err));
    }
done:
    if (!h.stored)
        st_fragment_close(at.opened);
    close_hashing(&h, 1);
    return status;
}
