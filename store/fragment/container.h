/*
 * Containers: the rows of a set that share all but their low 16 bits, as in Roaring bitmaps (row_set.h).
 *
 * A call that fails for lack of memory leaves a valid container, with at most a part of the change.
 */
#ifndef STORE_FRAGMENT_CONTAINER_H
#define STORE_FRAGMENT_CONTAINER_H

#include "platform/fail.h"

#define ST_CONTAINER_ROWS  65536u
#define ST_CONTAINER_WORDS 1024u /* of a bitset */
#define ST_ARRAY_ROWS      4096u /* the most in an array */

/* A stretch, perhaps empty, without `data`; else a sorted array of up to ST_ARRAY_ROWS values, or a bitset of more. */
typedef struct st_container {
    uint64_t key; /* row >> 16 */
    void *data;   /* owned */
    uint32_t count;
    uint16_t first; /* of a stretch */
    uint16_t room;  /* of an array; 0: a stretch or a bitset */
} st_container;

/* These two replace the rows of a container. `data`: an array or a bitset, according to `count`, at any alignment. */
sluice_status st_container_set(st_container *container, const void *data, uint32_t count, sluice_error *err);
sluice_status st_container_set_bits(st_container *container, const uint64_t words[ST_CONTAINER_WORDS],
                                    sluice_error *err);
/* Sets the bits of its rows, and clears none. */
void st_container_get_bits(const st_container *container, uint64_t words[ST_CONTAINER_WORDS]);

sluice_status st_container_add(st_container *container, uint32_t low, sluice_error *err);
sluice_status st_container_add_all(st_container *container, const st_container *more, sluice_error *err);
sluice_status st_container_remove_all(st_container *container, const st_container *less, sluice_error *err);

bool st_container_has(const st_container *container, uint32_t low);
uint32_t st_container_count(const st_container *container, uint32_t from, uint32_t to); /* in [from, to), not empty */
/* As st_row_set_read. */
uint32_t st_container_read(const st_container *container, uint32_t from, uint64_t *ret_rows, uint32_t room);

#endif
