/*
 * Key sets (key_set.h): linear probing, at most three quarters full.
 *
 * A lookup misses the cache twice, on the slot and on the key, so both are prefetched some rows ahead.
 */
#include "store/fragment/key_set.h"
#include "platform/memory.h"
#include <stdlib.h>

#define AHEAD 8u

typedef struct st_key_slot {
    uint64_t hash;
    uint32_t offset, length; /* in `keys`; length 0: free */
} slot;

void st_key_set_free(st_key_set *set)
{
    free(set->slots);
    pf_buffer_free(&set->keys);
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

/* The slot of the i-th selected key, or the free one for it. The key's bytes are left after the end of `keys`. */
static sluice_status find(st_key_set *set, const st_key_batch *batch, uint32_t i, slot **ret_slot, size_t *ret_length,
                          sluice_error *err)
{
    pf_buffer *keys = &set->keys;
    uint64_t row = batch->rows[i], hash = batch->hashes[row];
    size_t length;
    if (i + 2 * AHEAD < batch->count) {
        uint64_t soon = batch->hashes[batch->rows[i + AHEAD]];
        __builtin_prefetch(&set->slots[batch->hashes[batch->rows[i + 2 * AHEAD]] & (set->capacity - 1)]);
        __builtin_prefetch(keys->data + candidate(set, soon, soon)->offset);
    }
    for (;;) {
        size_t room = keys->capacity - keys->length;
        length = st_key_bytes(batch->columns, batch->column_count, row, keys->data + keys->length, room);
        if (length <= room)
            break;
        PF_TRY(pf_buffer_reserve(keys, length, err));
    }
    slot *at = candidate(set, hash, hash);
    while (at->length &&
           (at->length != length || memcmp(keys->data + at->offset, keys->data + keys->length, length) != 0))
        at = candidate(set, hash, (uint64_t)(at - set->slots) + 1);
    *ret_slot = at;
    *ret_length = length;
    return SLUICE_OK;
}

sluice_status st_key_set_add(st_key_set *set, const st_key_batch *batch, sluice_error *err)
{
    for (uint32_t i = 0; i < batch->count; i++) {
        slot *at = NULL;
        size_t length = 0;
        if (set->count >= set->capacity / 4 * 3)
            PF_TRY(grow(set, err));
        PF_TRY(find(set, batch, i, &at, &length, err));
        if (at->length)
            continue;
        if (set->keys.length + length > UINT32_MAX)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a set of keys exceeds 4 GiB");
        *at = (slot){batch->hashes[batch->rows[i]], (uint32_t)set->keys.length, (uint32_t)length};
        set->keys.length += length;
        set->count++;
    }
    return SLUICE_OK;
}

sluice_status st_key_set_filter(st_key_set *set, st_key_batch *batch, bool present, sluice_error *err)
{
    uint32_t kept = 0;
    if (!set->slots)
        PF_TRY(grow(set, err));
    for (uint32_t i = 0; i < batch->count; i++) {
        slot *at = NULL;
        size_t length = 0;
        PF_TRY(find(set, batch, i, &at, &length, err));
        if ((at->length > 0) == present)
            batch->rows[kept++] = batch->rows[i];
    }
    batch->count = kept;
    return SLUICE_OK;
}
