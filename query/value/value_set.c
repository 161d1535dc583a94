/*
 * A hash set of tuples (value.h), with linear probing. It has two slots for each tuple of its capacity.
 */
#include "query/value/value.h"

struct qy_slot {
    uint32_t hash, number; /* the tuple's index + 1; 0: free */
};

/* The tuple's slot, or the free one where it belongs. */
static struct qy_slot *probe(const qy_set *set, const qy_value *tuple, uint32_t hash)
{
    for (size_t mask = 2 * (size_t)set->capacity - 1, at = hash & mask;; at = (at + 1) & mask) {
        struct qy_slot *slot = &set->slots[at];
        if (slot->number == 0)
            return slot;
        if (slot->hash != hash)
            continue;
        const qy_value *other = set->tuples + (size_t)(slot->number - 1) * set->width;
        size_t same = 0;
        while (same < set->width && qy_order(tuple[same], other[same]) == 0)
            same++;
        if (same == set->width)
            return slot;
    }
}

static sluice_status grow(qy_set *set, sluice_error *err)
{
    size_t capacity = set->capacity ? 2 * (size_t)set->capacity : 4, mask = 2 * capacity - 1;
    struct qy_slot *slots;
    qy_value *tuples;
    if (capacity > INT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "more than 2^30 distinct values");
    PF_TRY(PF_ARENA_NEW(set->arena, slots, 2 * capacity, err));
    PF_TRY(PF_ARENA_NEW(set->arena, tuples, capacity * set->width, err));
    if (set->count > 0)
        memcpy(tuples, set->tuples, sizeof *tuples * set->count * set->width);
    for (size_t i = 0; i < 2 * (size_t)set->capacity; i++) {
        if (set->slots[i].number == 0)
            continue;
        size_t at = set->slots[i].hash & mask;
        while (slots[at].number != 0)
            at = (at + 1) & mask;
        slots[at] = set->slots[i];
    }
    set->slots = slots, set->tuples = tuples, set->capacity = (uint32_t)capacity;
    return SLUICE_OK;
}

sluice_status qy_set_add(qy_set *set, const qy_value *tuple, uint32_t *ret_index, sluice_error *err)
{
    if (set->count == set->capacity)
        PF_TRY(grow(set, err));
    uint64_t hash = 0;
    PF_TRY(qy_hash_all(set->graph, tuple, set->width, &hash, err));
    struct qy_slot *slot = probe(set, tuple, (uint32_t)hash);
    const uint64_t collisions = ((uint64_t)(slot - set->slots) - hash) & (2 * (uint64_t)set->capacity - 1);
    if (collisions > 16)
        PF_TRY(qy_spend(set->graph, collisions, err));
    if (slot->number == 0) {
        for (size_t i = 0; i < set->width; i++)
            PF_TRY(qy_copy(set->graph, set->arena, tuple[i], &set->tuples[(size_t)set->count * set->width + i], err));
        *slot = (struct qy_slot){(uint32_t)hash, ++set->count};
    }
    *ret_index = slot->number - 1;
    return SLUICE_OK;
}

uint32_t qy_set_find(const qy_set *set, const qy_value *tuple)
{
    uint64_t hash = 0;
    (void)qy_hash_all(NULL, tuple, set->width, &hash, NULL); /* only a graph can stop it */
    uint32_t number = set->count ? probe(set, tuple, (uint32_t)hash)->number : 0;
    return number ? number - 1 : QY_ABSENT;
}
