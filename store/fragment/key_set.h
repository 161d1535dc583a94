/*
 * An exact set of keys, each with the place of its first row: the build side of a hash join. It is filled, then probed,
 * a batch at a time.
 *
 * It copies the canonical bytes of its keys (key.h), so a probe reads and decompresses no fragment. It takes 24 bytes a
 * key, and unless hashes are exact 12 more and the key. What exceeds a sixth of the process's share, or 256 MiB, lies
 * in mapped temporary files. One thread at a time. After an error it can only be freed.
 */
#ifndef STORE_FRAGMENT_KEY_SET_H
#define STORE_FRAGMENT_KEY_SET_H

#include "platform/files/spill_buffer.h"
#include "store/fragment/key.h"
#include "store/fragment/run.h"

#define ST_NOWHERE UINT64_MAX /* a place of no row */

typedef struct st_key_batch {
    const st_column *const *columns;
    uint32_t column_count;
    const uint64_t *hashes; /* of every row of the columns */
    uint32_t *rows, count;  /* the selected rows */
} st_key_batch;

typedef struct st_key_set { /* zeroed: empty */
    uint64_t expected;      /* rows that will be added, if the caller knows */
    uint64_t count;         /* rows added */
    uint64_t duplicates;    /* of them, those with the key of an earlier one; once it is sealed */
    /* Private: */
    bool exact;
    struct st_sorter *sorter;
    pf_spill_buffer slot_bytes, record_bytes;
    const st_run_entry *slots; /* once it is sealed, as are these: */
    const uint8_t *records;
    uint64_t homes;
    pf_buffer encoded; /* of the rows at hand */
} st_key_set;

/* Leaves the set empty and usable. */
void st_key_set_free(st_key_set *set);
/* Row i of the columns has the place first + i. A key of one member must not be null. */
sluice_status st_key_set_add(st_key_set *set, const st_key_batch *batch, uint64_t first, sluice_error *err);
/* Ends adding. The first probe does this by itself. */
sluice_status st_key_set_seal(st_key_set *set, sluice_error *err);
/* Sets ret_places[i] to the place of the key of the i-th selected row, or to ST_NOWHERE. */
sluice_status st_key_set_find(st_key_set *set, const st_key_batch *batch, uint64_t *ret_places, sluice_error *err);
/* Narrows the selection to the rows whose key is in the set (`present`), or is not. */
sluice_status st_key_set_filter(st_key_set *set, st_key_batch *batch, bool present, sluice_error *err);

/* Writes a key's canonical bytes if they fit, and returns their length, which has no limit here (key.c). */
size_t st_key_bytes(const st_column *const *columns, uint32_t count, uint64_t row, uint8_t *bytes, size_t capacity);

#endif
