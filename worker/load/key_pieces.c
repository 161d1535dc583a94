/* Reads pieces (key_pieces.h): finds the ranks of keys, and passes over all keys in their order. */
#include "worker/load/key_pieces.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/fragment/unpacked.h"
#include "worker/load/key_piece_format.h"

#define AT_ONCE   128u /* keys whose cache misses overlap; a multiple of 8, as columns are sliced */
#define STEPS_MAX 12u  /* in a bucket, before it is searched by halves */

typedef struct piece {
    const wk_piece_slot *slots;
    const uint32_t *starts;
    const uint8_t *text;
    uint32_t keys, bucket_bits;
    uint64_t first_rank;
    pf_map map;
} piece;

struct wk_key_pieces {
    st_type type;
    uint32_t count, bits, mapped;
    uint64_t keys;
    piece *items;
};

/* ---- mapping ---- */

sluice_status wk_key_pieces_new(st_type type, uint32_t count, wk_key_pieces **ret_pieces, sluice_error *err)
{
    wk_key_pieces *pieces = NULL;

    PF_ASSERT(__builtin_popcount(count) == 1);
    PF_TRY(PF_NEW(pieces, 1, err));
    *pieces = (wk_key_pieces){.type = type, .count = count, .bits = (uint32_t)__builtin_ctz(count)};
    const sluice_status status = PF_NEW(pieces->items, count, err);
    if (status == SLUICE_OK)
        *ret_pieces = pieces;
    else
        free(pieces);
    return status;
}

/* False if the file is not as long as it says. */
static bool locate_parts(piece *p)
{
    const wk_piece_head *head = (const void *)p->map.data;

    if (p->map.length < sizeof *head || head->bucket_bits >= 32)
        return false;
    const uint64_t starts = sizeof *head + ((uint64_t)head->keys + 1) * sizeof *p->slots;
    const uint64_t text = starts + ((UINT64_C(1) << head->bucket_bits) + 1) * sizeof *p->starts;
    if (p->map.length < text)
        return false;
    p->keys = head->keys;
    p->bucket_bits = head->bucket_bits;
    p->slots = (const void *)(head + 1);
    p->starts = (const void *)(p->slots + p->keys + 1);
    p->text = (const uint8_t *)head + text;
    return p->map.length == text + p->slots[p->keys].offset;
}

sluice_status wk_key_pieces_add(wk_key_pieces *pieces, const wk_spool *spool, const char *name, sluice_error *err)
{
    PF_ALWAYS(pieces->mapped < pieces->count);
    piece *p = &pieces->items[pieces->mapped];
    PF_TRY(wk_spool_map(spool, name, &p->map, err));
    pieces->mapped++;
    if (!locate_parts(p))
        return pf_fail(err, SLUICE_CORRUPT, "a task's result is incomplete");
    p->first_rank = pieces->keys;
    pieces->keys += p->keys;
    return SLUICE_OK;
}

void wk_key_pieces_close(wk_key_pieces *pieces)
{
    if (!pieces)
        return;
    for (uint32_t i = 0; i < pieces->mapped; i++)
        pf_unmap(&pieces->items[i].map);
    free(pieces->items);
    free(pieces);
}

uint64_t wk_key_pieces_keys(const wk_key_pieces *pieces)
{
    PF_ASSERT(pieces->mapped == pieces->count);
    return pieces->keys;
}

static inline st_datum key_at(const piece *p, uint32_t slot)
{
    return (st_datum){p->text + p->slots[slot].offset, p->slots[slot + 1].offset - p->slots[slot].offset};
}

/* `slot` may be the one after the last key. */
static inline bool has_key_at(const piece *p, uint32_t slot, st_datum key)
{
    if (slot >= p->keys)
        return false;
    const st_datum stored = key_at(p, slot);
    return stored.length == key.length && memcmp(stored.bytes, key.bytes, key.length) == 0;
}

static inline st_datum text_at(const st_column *keys, uint64_t row)
{
    const char *text = keys->data ? (const char *)keys->data : "";
    return (st_datum){text + keys->offsets[row], (size_t)(keys->offsets[row + 1] - keys->offsets[row])};
}

/* ---- ranks ---- */

/* For a key that is not the first with its tag. A piece has no complete hashes, so they are computed again. */
static bool search_bucket(const wk_key_pieces *pieces, const piece *p, uint64_t hash, st_datum key, uint32_t *ret_slot)
{
    const uint32_t bucket = wk_piece_bucket(wk_piece_tag(hash, pieces->bits), p->bucket_bits);

    for (uint32_t low = p->starts[bucket], high = p->starts[bucket + 1]; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        const st_datum stored = key_at(p, middle);
        const int32_t offsets[2] = {0, (int32_t)stored.length};
        const st_column column = {.type = pieces->type, .length = 1, .offsets = offsets, .data = stored.bytes};
        const uint64_t stored_hash = st_key_hash_row(&(const st_column *){&column}, 1, 0);
        int order = (stored_hash > hash) - (stored_hash < hash);
        if (order == 0)
            order = wk_piece_compare_texts(stored, key);
        if (order == 0) {
            *ret_slot = middle;
            return true;
        }
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return false;
}

/* Each loop fetches what the next one reads. */
static bool rank_some(const wk_key_pieces *pieces, const st_column *keys, uint32_t *ret_ranks)
{
    const uint32_t count = (uint32_t)keys->length, bits = pieces->bits;
    uint64_t hashes[AT_ONCE];
    const piece *homes[AT_ONCE];
    uint32_t at[AT_ONCE];

    st_key_hash_rows(&keys, 1, count, hashes);
    for (uint32_t i = 0; i < count; i++) {
        homes[i] = &pieces->items[wk_piece_of(hashes[i], bits)];
        at[i] = wk_piece_bucket(wk_piece_tag(hashes[i], bits), homes[i]->bucket_bits);
        __builtin_prefetch(&homes[i]->starts[at[i]]);
    }
    for (uint32_t i = 0; i < count; i++) {
        at[i] = homes[i]->starts[at[i]];
        __builtin_prefetch(&homes[i]->slots[at[i]]);
        __builtin_prefetch((const char *)&homes[i]->slots[at[i]] + 4 * sizeof(wk_piece_slot));
    }
    for (uint32_t i = 0; i < count; i++) {
        const wk_piece_slot *slots = homes[i]->slots; /* no tag is above that of the last */
        const uint32_t tag = wk_piece_tag(hashes[i], bits), limit = at[i] + STEPS_MAX;
        uint32_t slot = at[i];
#pragma GCC unroll 4
        for (unsigned step = 0; step < 4; step++) /* without a branch to mispredict */
            slot += slots[slot].tag < tag;
        while (slots[slot].tag < tag && slot < limit)
            slot++;
        at[i] = slot;
        const uint8_t *text = homes[i]->text + slots[slot].offset;
        __builtin_prefetch(text);
        __builtin_prefetch(text + (keys->offsets[i + 1] - keys->offsets[i]));
    }
    for (uint32_t i = 0; i < count; i++) {
        const st_datum key = text_at(keys, i);
        if (!has_key_at(homes[i], at[i], key) && !search_bucket(pieces, homes[i], hashes[i], key, &at[i]))
            return false;
        ret_ranks[i] = (uint32_t)(homes[i]->first_rank + at[i]);
    }
    return true;
}

static bool rank_keys(const void *context, const st_column *keys, uint32_t *ret_ranks)
{
    const wk_key_pieces *pieces = context;

    PF_ASSERT(keys->type == pieces->type && keys->nulls == 0);
    for (uint64_t done = 0; done < keys->length; done += AT_ONCE) {
        const st_column some =
            st_column_slice(keys, done, keys->length - done < AT_ONCE ? keys->length - done : AT_ONCE);
        if (!rank_some(pieces, &some, ret_ranks + done))
            return false;
    }
    return true;
}

st_key_coder wk_key_pieces_coder(const wk_key_pieces *pieces, const st_directory_ref *directory)
{
    PF_ALWAYS(wk_key_pieces_keys(pieces) == directory->keys);
    return (st_key_coder){*directory, pieces, rank_keys};
}

/* ---- directories ---- */

/* The file has as many rows as the pieces have keys. */
static sluice_status compare_file(const wk_key_pieces *pieces, st_fragment *file, bool *ret_matches, sluice_error *err)
{
    const piece *p = pieces->items;
    uint32_t slot = 0;

    for (uint32_t batch = 0; batch < st_fragment_batches(file); batch++) {
        st_column keys;
        st_fragment_drop_unpacked(file);
        PF_TRY(st_fragment_column(file, batch, 0, &keys, err));
        if (keys.type != pieces->type)
            return SLUICE_OK;
        for (uint64_t row = 0; row < keys.length; row++) {
            for (; slot == p->keys; slot = 0)
                p++;
            if (!has_key_at(p, slot++, text_at(&keys, row)))
                return SLUICE_OK;
        }
    }
    *ret_matches = true;
    return SLUICE_OK;
}

sluice_status wk_key_pieces_match(const wk_key_pieces *pieces, pf_volume *volume, uint64_t table,
                                  const st_directory_ref *directory, bool *ret_matches, sluice_error *err)
{
    const st_fragment_info info = st_directory_info(directory);
    st_fragment *file = NULL;

    *ret_matches = false;
    if (directory->keys != wk_key_pieces_keys(pieces))
        return SLUICE_OK;
    sluice_status status = st_fragment_open(volume, table, &info, &file, err);
    if (status == SLUICE_OK)
        status = compare_file(pieces, file, ret_matches, err);
    st_fragment_close(file);
    if (status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

sluice_status wk_key_pieces_append_to(const wk_key_pieces *pieces, st_directory_writer *writer, sluice_error *err)
{
    int32_t offsets[ST_DIRECTORY_BATCH + 1];

    PF_ASSERT(pieces->mapped == pieces->count);
    for (const piece *p = pieces->items; p < pieces->items + pieces->count; p++)
        for (uint32_t first = 0, count; first < p->keys; first += count) {
            count = p->keys - first < ST_DIRECTORY_BATCH ? p->keys - first : ST_DIRECTORY_BATCH;
            for (uint32_t i = 0; i <= count; i++)
                offsets[i] = (int32_t)p->slots[first + i].offset;
            const st_column keys = {.type = pieces->type, .length = count, .offsets = offsets, .data = p->text};
            PF_TRY(st_directory_append(writer, &keys, err));
        }
    return SLUICE_OK;
}
