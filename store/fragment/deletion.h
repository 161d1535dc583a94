/*
 * Sets of rows (row ids, or positions in a fragment) in memory, and the immutable files that keep them
 * (tables/<id>/deletions/<name>): portable Roaring bitmaps of 32 bits, one per high word that occurs.
 *
 * The SHA-256 of the whole file stands in the edit. Reading checks it, then every structure inside;
 * damage is CORRUPT and names the file. Equal sets give equal bytes.
 */
#ifndef STORE_FRAGMENT_DELETION_H
#define STORE_FRAGMENT_DELETION_H

#include "platform/buffer.h"
#include "platform/digest.h"
#include "platform/volume/volume.h"

/* At most a bit for each row of a stretch that it touches, and at most two bytes for each that it has. To who only
 * looks, NULL is the empty set. */
typedef struct st_row_set st_row_set;
sluice_status st_row_set_new(st_row_set **ret_set, sluice_error *err);
void st_row_set_free(st_row_set *set); /* NULL allowed */
sluice_status st_row_set_add(st_row_set *set, uint64_t row, sluice_error *err);
/* In any order, with any repetition; ascending is fastest. */
sluice_status st_row_set_add_many(st_row_set *set, const uint64_t *rows, uint64_t count, sluice_error *err);
sluice_status st_row_set_add_set(st_row_set *set, const st_row_set *more, sluice_error *err);
sluice_status st_row_set_add_range(st_row_set *set, uint64_t first, uint64_t count, sluice_error *err);
/* Adds the rows of another set whose high 32 bits are `from_high`, with `high` in their place. */
sluice_status st_row_set_add_part(st_row_set *set, uint32_t high, const st_row_set *from, uint32_t from_high,
                                  sluice_error *err);
/* Adds row - first for each row of another set in [first, first + count): positions, for the row ids of a fragment. */
sluice_status st_row_set_add_shifted(st_row_set *set, const st_row_set *from, uint64_t first, uint64_t count,
                                     sluice_error *err);
sluice_status st_row_set_remove_set(st_row_set *set, const st_row_set *less, sluice_error *err);
bool st_row_set_contains(const st_row_set *set, uint64_t row);
bool st_row_set_equal(const st_row_set *a, const st_row_set *b);
uint64_t st_row_set_count(const st_row_set *set);
/* The least rows from `first` on, ascending, up to `room` of them; how many. */
#define ST_ROW_WINDOW 512u /* the most room */
uint32_t st_row_set_read(const st_row_set *set, uint64_t first, uint64_t *ret_rows, uint32_t room);
/* The same rows in less memory: a container whose rows are one stretch takes next to none. */
sluice_status st_row_set_pack(st_row_set *set, sluice_error *err);
/* How many rows of the set lie in [first, first + count). */
uint64_t st_row_set_count_range(const st_row_set *set, uint64_t first, uint64_t count);
/* The rows of [first, first + count), ascending, less `first` (so: positions, for row ids of a fragment). The caller
 * frees the array; *ret_rows is NULL when there are none. */
sluice_status st_row_set_range(const st_row_set *set, uint64_t first, uint64_t count, uint64_t **ret_rows,
                               uint64_t *ret_count, sluice_error *err);
/* A byte for each row of [first, first + count): 0 when the set has it, else 1. */
void st_row_set_mask(const st_row_set *set, uint64_t first, uint64_t count, uint8_t *ret_keep);
/* All rows, ascending. */
sluice_status st_row_set_rows(const st_row_set *set, uint64_t **ret_rows, uint64_t *ret_count, sluice_error *err);

/* How an edit names a deletion file. */
typedef struct st_dead_ref {
    bool present;
    char name[72];
    uint64_t rows;
    pf_sha256 digest;
} st_dead_ref;

/* The bytes of the set's file, into an empty buffer. */
sluice_status st_deletion_encode(uint64_t table, const st_row_set *set, pf_buffer *buffer, sluice_error *err);
/* Writes the set exclusively; syncs the file, not the folder. */
sluice_status st_deletion_write(pf_volume *volume, uint64_t table, const char *name, const st_row_set *set,
                                st_dead_ref *ret_ref, sluice_error *err);
sluice_status st_deletion_read(pf_volume *volume, uint64_t table, const st_dead_ref *ref, st_row_set **ret_set,
                               sluice_error *err);
/* The same from bytes (without the digest): the whole check of structure. `path` is named in errors. */
sluice_status st_deletion_decode(const void *bytes, size_t length, uint64_t table, const char *path,
                                 st_row_set **ret_set, sluice_error *err);

#endif
