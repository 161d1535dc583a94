/*
 * Key sets (key_set.h): linear probing, at most three quarters full.
 *
 * A lookup misses the cache twice, on the slot and on the key, so both are prefetched for a block of rows.
 */
#include "store/fragment/key_set.h"
#include "platform/check.h"
#include "platform/memory.h"
#include "store/fragment/same_bytes.h"
#include <stdlib.h>

#define BLOCK 64u

typedef struct st_key_slot {
    uint64_t hash;
    uint32_t offset, size; /* in `keys`; size: the length + 1, or 0 if the slot is free */
} slot;

void st_key_set_free(st_key_set *set)
{
    free(set->slots);
    pf_buffer_free(&set->keys);
    pf_buffer_free(&set->sought);
    *set = (st_key_set){0};
}

/* Keys that their hash proves are stored without bytes. */
static bool is_exact(const st_key_batch *batch)
{
    return st_key_hash_is_exact(batch->columns, batch->column_count);
}

void st_key_set_measure(const st_key_batch *batch, st_key_set_size *size)
{
    uint8_t none;
    size->keys += batch->count;
    for (uint32_t i = is_exact(batch) ? batch->count : 0; i < batch->count; i++)
        size->bytes += st_key_bytes(batch->columns, batch->column_count, batch->rows[i], &none, 0);
}

static uint64_t slots_for(uint64_t keys)
{
    return (keys + BLOCK) / 2 * 3 + 2;
}

uint64_t st_key_set_cost(st_key_set_size size)
{
    return slots_for(size.keys) * sizeof(slot) + size.bytes;
}

/* By the low half of the hash: callers choose their ranges by the high half. */
static inline slot *home(const st_key_set *set, uint64_t hash)
{
    return &set->slots[(uint32_t)hash * set->capacity >> 32];
}

static inline slot *after(const st_key_set *set, slot *at)
{
    return at + 1 < set->slots + set->capacity ? at + 1 : set->slots;
}

static sluice_status resize(st_key_set *set, uint64_t capacity, sluice_error *err)
{
    st_key_set larger = {.slots = capacity <= UINT32_MAX ? calloc(capacity, sizeof(slot)) : NULL, .capacity = capacity};
    if (!larger.slots)
        return pf_fail_memory(err);
    pf_memory_to_fill(larger.slots, capacity * sizeof(slot));
    for (uint64_t i = 0; i < set->capacity; i++) {
        slot *at = home(&larger, set->slots[i].hash);
        if (!set->slots[i].size)
            continue;
        while (at->size)
            at = after(&larger, at);
        *at = set->slots[i];
    }
    free(set->slots);
    set->slots = larger.slots;
    set->capacity = capacity;
    PF_TRY(pf_buffer_reserve(&set->sought, 1, err));
    return pf_buffer_reserve(&set->keys, 1, err);
}

sluice_status st_key_set_reserve(st_key_set *set, st_key_set_size size, sluice_error *err)
{
    PF_ASSERT(!set->slots);
    set->keys = (pf_buffer){.data = malloc(size.bytes + 1)}; /* exactly: a buffer would round up */
    if (!set->keys.data)
        return pf_fail_memory(err);
    set->keys.capacity = size.bytes + 1;
    pf_memory_to_fill(set->keys.data, size.bytes);
    return resize(set, slots_for(size.keys), err);
}

/* The first slot from `at` on that is free or has this hash. */
static inline slot *candidate(const st_key_set *set, uint64_t hash, slot *at)
{
    while (at->size && at->hash != hash)
        at = after(set, at);
    return at;
}

/* Encodes up to BLOCK selected keys from the `first` on, while their slots and the keys there are being fetched. */
static sluice_status encode_block(st_key_set *set, const st_key_batch *batch, uint32_t first, uint32_t count,
                                  size_t ret_starts[BLOCK + 1], sluice_error *err)
{
    pf_buffer *sought = &set->sought;
    sought->length = ret_starts[0] = 0;
    for (uint32_t i = 0; i < count; i++) {
        const slot *at = home(set, batch->hashes[batch->rows[first + i]]);
        __builtin_prefetch(at);
        __builtin_prefetch(at + 3); /* a probe often runs into the next cache line */
    }
    if (is_exact(batch)) {
        memset(ret_starts, 0, (count + 1) * sizeof *ret_starts);
        return SLUICE_OK;
    }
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
        const slot *found = candidate(set, hash, home(set, hash));
        __builtin_prefetch(set->keys.data + found->offset);
        __builtin_prefetch(set->keys.data + found->offset + found->size - (found->size > 0));
    }
    return SLUICE_OK;
}

/* The slot of the key that begins at starts[0] in `sought`, or the free one for it. */
static inline slot *find(const st_key_set *set, uint64_t hash, const size_t *starts)
{
    size_t length = starts[1] - starts[0];
    slot *at = candidate(set, hash, home(set, hash));
    while (at->size && (at->size != length + 1 ||
                        !st_same_bytes(set->keys.data + at->offset, set->sought.data + starts[0], length)))
        at = candidate(set, hash, after(set, at));
    return at;
}

sluice_status st_key_set_add(st_key_set *set, const st_key_batch *batch, sluice_error *err)
{
    size_t starts[BLOCK + 1];
    for (uint32_t first = 0; first < batch->count; first += BLOCK) {
        uint32_t count = batch->count - first < BLOCK ? batch->count - first : BLOCK;
        if (set->count + count > set->capacity / 4 * 3)
            PF_TRY(resize(set, 2 * set->capacity + slots_for(BLOCK), err));
        PF_TRY(encode_block(set, batch, first, count, starts, err));
        if (set->keys.length + starts[count] >= UINT32_MAX)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a set of keys exceeds 4 GiB");
        for (uint32_t i = 0; i < count; i++) {
            uint64_t hash = batch->hashes[batch->rows[first + i]];
            slot *at = find(set, hash, starts + i);
            slot added = {hash, (uint32_t)set->keys.length, (uint32_t)(starts[i + 1] - starts[i]) + 1};
            if (at->size)
                continue;
            PF_TRY(pf_buffer_append(&set->keys, set->sought.data + starts[i], added.size - 1, err));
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
        PF_TRY(resize(set, slots_for(0), err));
    for (uint32_t first = 0; first < batch->count; first += BLOCK) {
        uint32_t count = batch->count - first < BLOCK ? batch->count - first : BLOCK;
        PF_TRY(encode_block(set, batch, first, count, starts, err));
        for (uint32_t i = 0; i < count; i++)
            if ((find(set, batch->hashes[batch->rows[first + i]], starts + i)->size > 0) == present)
                batch->rows[kept++] = batch->rows[first + i];
    }
    batch->count = kept;
    return SLUICE_OK;
}
