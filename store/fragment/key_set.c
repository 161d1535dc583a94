/*
 * Key sets (key_set.h): linear probing, at most three quarters full.
 *
 * A lookup misses the cache twice, on the slot and on the key, so both are prefetched for a block of rows.
 */
#include "store/fragment/key_set.h"
#include "platform/bytes.h"
#include "platform/memory.h"
#include <stdlib.h>

#define BLOCK 64u

typedef struct st_key_slot {
    uint64_t hash;
    uint32_t offset, length; /* in `keys`; length 0: free */
} slot;

void st_key_set_free(st_key_set *set)
{
    free(set->slots);
    pf_buffer_free(&set->keys);
    pf_buffer_free(&set->sought);
    *set = (st_key_set){0};
}

uint64_t st_key_set_cost(const st_key_batch *batch)
{
    uint64_t bytes = 3 * sizeof(slot) * batch->count;
    uint8_t none;
    for (uint32_t i = 0; i < batch->count; i++)
        bytes += st_key_bytes(batch->columns, batch->column_count, batch->rows[i], &none, 0);
    return bytes;
}

static sluice_status grow(st_key_set *set, sluice_error *err)
{
    uint64_t capacity = set->capacity ? 2 * set->capacity : 256;
    slot *slots = calloc(capacity, sizeof *slots);
    if (!slots)
        return pf_fail_memory(err);
    pf_memory_to_fill(slots, capacity * sizeof *slots);
    for (uint64_t i = 0; i < set->capacity; i++) {
        uint64_t at = set->slots[i].hash;
        if (!set->slots[i].length)
            continue;
        while (slots[at & (capacity - 1)].length)
            at++;
        slots[at & (capacity - 1)] = set->slots[i];
    }
    free(set->slots);
    set->slots = slots;
    set->capacity = capacity;
    PF_TRY(pf_buffer_reserve(&set->sought, 1, err));
    return pf_buffer_reserve(&set->keys, 1, err);
}

/* The first slot from `at` on that is free or has this hash. */
static inline slot *candidate(const st_key_set *set, uint64_t hash, uint64_t at)
{
    for (;; at++) {
        slot *found = &set->slots[at & (set->capacity - 1)];
        if (!found->length || found->hash == hash)
            return found;
    }
}

/* Encodes up to BLOCK selected keys from the `first` on, while their slots and the keys there are being fetched. */
static sluice_status encode_block(st_key_set *set, const st_key_batch *batch, uint32_t first, uint32_t count,
                                  size_t ret_starts[BLOCK + 1], sluice_error *err)
{
    pf_buffer *sought = &set->sought;
    sought->length = ret_starts[0] = 0;
    for (uint32_t i = 0; i < count; i++)
        __builtin_prefetch(&set->slots[batch->hashes[batch->rows[first + i]] & (set->capacity - 1)]);
    for (uint32_t i = 0; i < count;) {
        size_t room = sought->capacity - sought->length;
        size_t length = st_key_bytes(batch->columns, batch->column_count, batch->rows[first + i],
                                     sought->data + sought->length, room);
        if (length > room)
            PF_TRY(pf_buffer_reserve(sought, length, err));
        else
            ret_starts[++i] = sought->length += length;
    }
    for (uint32_t i = 0; i < count; i++) {
        uint64_t hash = batch->hashes[batch->rows[first + i]];
        const slot *found = candidate(set, hash, hash);
        __builtin_prefetch(set->keys.data + found->offset);
        __builtin_prefetch(set->keys.data + found->offset + found->length);
    }
    return SLUICE_OK;
}

/* memcmp reads whole vectors, and so cache lines that were not prefetched. A key has at least four bytes. */
static inline bool same_bytes(const uint8_t *a, const uint8_t *b, size_t length)
{
    uint32_t differ = pf_get_u32(a + length - 4) ^ pf_get_u32(b + length - 4);
    for (size_t at = 0; at + 4 < length; at += 4)
        differ |= pf_get_u32(a + at) ^ pf_get_u32(b + at);
    return differ == 0;
}

/* The slot of the key that begins at starts[0] in `sought`, or the free one for it. */
static inline slot *find(const st_key_set *set, uint64_t hash, const size_t *starts)
{
    size_t length = starts[1] - starts[0];
    slot *at = candidate(set, hash, hash);
    while (at->length &&
           (at->length != length || !same_bytes(set->keys.data + at->offset, set->sought.data + starts[0], length)))
        at = candidate(set, hash, (uint64_t)(at - set->slots) + 1);
    return at;
}

sluice_status st_key_set_add(st_key_set *set, const st_key_batch *batch, sluice_error *err)
{
    size_t starts[BLOCK + 1];
    for (uint32_t first = 0; first < batch->count; first += BLOCK) {
        uint32_t count = batch->count - first < BLOCK ? batch->count - first : BLOCK;
        if (set->count + count > set->capacity / 4 * 3)
            PF_TRY(grow(set, err));
        PF_TRY(encode_block(set, batch, first, count, starts, err));
        if (set->keys.length + starts[count] > UINT32_MAX)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a set of keys exceeds 4 GiB");
        for (uint32_t i = 0; i < count; i++) {
            uint64_t hash = batch->hashes[batch->rows[first + i]];
            slot *at = find(set, hash, starts + i);
            slot added = {hash, (uint32_t)set->keys.length, (uint32_t)(starts[i + 1] - starts[i])};
            if (at->length)
                continue;
            PF_TRY(pf_buffer_append(&set->keys, set->sought.data + starts[i], added.length, err));
            *at = added;
            set->count++;
        }
    }
    return SLUICE_OK;
}

sluice_status st_key_set_filter(st_key_set *set, st_key_batch *batch, bool present, sluice_error *err)
{
    size_t starts[BLOCK + 1];
    uint32_t kept = 0;
    if (!set->slots)
        PF_TRY(grow(set, err));
    for (uint32_t first = 0; first < batch->count; first += BLOCK) {
        uint32_t count = batch->count - first < BLOCK ? batch->count - first : BLOCK;
        PF_TRY(encode_block(set, batch, first, count, starts, err));
        for (uint32_t i = 0; i < count; i++)
            if ((find(set, batch->hashes[batch->rows[first + i]], starts + i)->length > 0) == present)
                batch->rows[kept++] = batch->rows[first + i];
    }
    batch->count = kept;
    return SLUICE_OK;
}
