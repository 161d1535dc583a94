/*
 * A hash table from 64-bit numbers to positions in an array that the caller keeps. A zeroed one is empty.
 */
#ifndef PLATFORM_NUMBER_MAP_H
#define PLATFORM_NUMBER_MAP_H

#include "platform/fail.h"
#include <stddef.h>
#include <stdint.h>

#define PF_NO_POSITION SIZE_MAX

typedef struct pf_number_map {
    struct pf_number_slot *slots;
    size_t count, capacity;
} pf_number_map;

/* PF_NO_POSITION if the number is absent. */
size_t pf_number_map_find(const pf_number_map *map, uint64_t number);
/* Announces a lookup. Those of a large map are several times as fast if a few dozen are announced first. */
void pf_number_map_prefetch(const pf_number_map *map, uint64_t number);
/* A number that is present keeps its position. Fails only if the map must hold more numbers than it ever has. */
sluice_status pf_number_map_add(pf_number_map *map, uint64_t number, size_t position, sluice_error *err);
void pf_number_map_clear(pf_number_map *map);
void pf_number_map_free(pf_number_map *map);

#endif
