/*
 * See platform/number_map.h. Linear probing in a table that is at most half full.
 */
#include "platform/number_map.h"
#include "platform/array.h"
#include "platform/process/memory.h"

typedef struct pf_number_slot {
    uint64_t number;
    size_t successor; /* of its position; 0: the slot is free */
} slot;

static size_t home_of(const pf_number_map *map, uint64_t number)
{
    return (size_t)((number * UINT64_C(0x9e3779b97f4a7c15)) >> 32) & (map->capacity - 1);
}

static slot *slot_of(const pf_number_map *map, uint64_t number)
{
    size_t at = home_of(map, number);
    while (map->slots[at].successor && map->slots[at].number != number)
        at = (at + 1) & (map->capacity - 1);
    return &map->slots[at];
}

size_t pf_number_map_find(const pf_number_map *map, uint64_t number)
{
    return map->count ? slot_of(map, number)->successor - 1 : PF_NO_POSITION;
}

void pf_number_map_prefetch(const pf_number_map *map, uint64_t number)
{
    if (map->count == 0)
        return;
    const size_t at = home_of(map, number);
    __builtin_prefetch(&map->slots[at]);
    __builtin_prefetch(&map->slots[(at + 2) & (map->capacity - 1)]); /* a probe often runs into the next cache line */
}

static sluice_status grow(pf_number_map *map, sluice_error *err)
{
    pf_number_map larger = {.count = map->count, .capacity = map->capacity ? 2 * map->capacity : 16};
    PF_TRY(PF_NEW(larger.slots, larger.capacity, err));
    pf_memory_to_fill(larger.slots, larger.capacity * sizeof(slot)); /* or each lookup misses the TLB too */
    memset(larger.slots, 0, larger.capacity * sizeof(slot));         /* a new page that is read first faults twice */
    for (size_t i = 0; i < map->capacity; i++)
        if (map->slots[i].successor)
            *slot_of(&larger, map->slots[i].number) = map->slots[i];
    free(map->slots);
    *map = larger;
    return SLUICE_OK;
}

sluice_status pf_number_map_add(pf_number_map *map, uint64_t number, size_t position, sluice_error *err)
{
    if (pf_number_map_find(map, number) != PF_NO_POSITION)
        return SLUICE_OK;
    if (2 * map->count >= map->capacity)
        PF_TRY(grow(map, err));
    *slot_of(map, number) = (slot){number, position + 1};
    map->count++;
    return SLUICE_OK;
}

void pf_number_map_clear(pf_number_map *map)
{
    if (map->count)
        memset(map->slots, 0, map->capacity * sizeof *map->slots);
    map->count = 0;
}

void pf_number_map_free(pf_number_map *map)
{
    free(map->slots);
    *map = (pf_number_map){0};
}
