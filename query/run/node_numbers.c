/* See node_numbers.h. */
#include "query/run/node_numbers.h"
#include "store/format/mix.h"

#define LEAST_SLOTS 64

static_assert(QY_MAX_PATTERN <= UINT16_MAX, "a key holds the number of any section");

/* The slot with the key's number, or the free one where that belongs. */
static inline uint32_t *find_slot(const qy_node_numbers *numbers, qy_node_key key)
{
    const uint64_t rest = (uint64_t)key.hops << 32 | (uint64_t)key.section << 16 | key.table;
    for (size_t at = st_mix(key.id + rest * UINT64_C(0x9E3779B97F4A7C15));; at++) {
        uint32_t *slot = &numbers->slots.items[at & (numbers->slots.count - 1)];
        if (*slot == QY_NO_NUMBER)
            return slot;
        const qy_node_key *known = &numbers->keys.items[*slot];
        if (known->id == key.id && known->table == key.table && known->section == key.section &&
            known->hops == key.hops)
            return slot;
    }
}

static sluice_status grow_slots(qy_node_numbers *numbers, pf_arena *arena, sluice_error *err)
{
    const size_t count = numbers->slots.count ? 4 * numbers->slots.count : LEAST_SLOTS;
    if (numbers->keys.count > INT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a search for paths follows more than 2^31 relationships");
    PF_TRY(PF_ARENA_RESERVE(arena, &numbers->slots, count - numbers->slots.count, err));
    numbers->slots.count = count;
    memset(numbers->slots.items, 0xFF, count * sizeof *numbers->slots.items);
    for (uint32_t i = 0; i < numbers->keys.count; i++)
        *find_slot(numbers, numbers->keys.items[i]) = i;
    return SLUICE_OK;
}

uint32_t qy_find_node_number(const qy_node_numbers *numbers, qy_node_key key)
{
    return numbers->slots.count ? *find_slot(numbers, key) : QY_NO_NUMBER;
}

sluice_status qy_number_node(qy_node_numbers *numbers, pf_arena *arena, qy_node_key key, uint32_t *ret_number,
                             sluice_error *err)
{
    if (2 * numbers->keys.count >= numbers->slots.count)
        PF_TRY(grow_slots(numbers, arena, err));
    uint32_t *slot = find_slot(numbers, key);
    if (*slot == QY_NO_NUMBER) {
        PF_TRY(PF_ARENA_RESERVE(arena, &numbers->keys, 1, err));
        *slot = (uint32_t)numbers->keys.count;
        numbers->keys.items[numbers->keys.count++] = key;
    }
    *ret_number = *slot;
    return SLUICE_OK;
}
