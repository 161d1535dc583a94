/*
 * An exact in-memory set of keys, filled and probed a batch at a time: the build side of a hash join.
 *
 * It copies the canonical bytes of its keys (key.h), so no fragment needs to stay open. One thread at a time.
 */
#ifndef STORE_FRAGMENT_KEY_SET_H
#define STORE_FRAGMENT_KEY_SET_H

#include "store/fragment/key.h"

typedef struct st_key_batch {
    const st_column *const *columns;
    uint32_t column_count;
    const uint64_t *hashes; /* of every row of the columns */
    uint32_t *rows, count;  /* the selected rows */
} st_key_batch;

typedef struct st_key_set { /* zeroed: empty */
    struct st_key_slot *slots;
    uint64_t capacity, count;
    pf_buffer keys, sought; /* of the members; of the rows at hand */
} st_key_set;

/* Leaves the set empty and usable. */
void st_key_set_free(st_key_set *set);
typedef struct st_key_set_size {
    uint64_t keys, bytes;
} st_key_set_size;
/* Adds the selected rows to `size`, as if they were all distinct. */
void st_key_set_measure(const st_key_batch *batch, st_key_set_size *size);
/* Makes room in a new set, which then takes st_key_set_cost bytes. A set that must grow takes up to three times that. */
sluice_status st_key_set_reserve(st_key_set *set, st_key_set_size size, sluice_error *err);
uint64_t st_key_set_cost(st_key_set_size size);
/* A key of one member must not be null. */
sluice_status st_key_set_add(st_key_set *set, const st_key_batch *batch, sluice_error *err);
/* Narrows the selection to the rows whose key is in the set (`present`), or is not. */
sluice_status st_key_set_filter(st_key_set *set, st_key_batch *batch, bool present, sluice_error *err);

/* Writes a key's canonical bytes if they fit, and returns their length, which has no limit here (key.c). */
size_t st_key_bytes(const st_column *const *columns, uint32_t count, uint64_t row, uint8_t *bytes, size_t capacity);

#endif
