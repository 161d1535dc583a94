/*
 * The row ids of a fragment as ranges of consecutive ids, which its footer may list (docs/internals/format.md).
 *
 * A fragment that merges a few loads has a few ranges. It can then compress its _row_id column at no cost to readers, which
 * compute the ids instead of decompressing them. The column stays complete, for readers that do not know the list, and
 * verification checks that both agree.
 */
#ifndef STORE_FRAGMENT_ID_RANGES_H
#define STORE_FRAGMENT_ID_RANGES_H

#include "platform/array.h"
#include "store/fragment/fragment.h"

#define ST_ID_RANGES_KEY "sluice.id_ranges"

typedef struct st_id_range {
    uint64_t position; /* of its first row in the fragment */
    uint64_t first, count;
} st_id_range;

typedef PF_ARRAY(st_id_range) st_id_ranges; /* which cover the rows from position 0 on, in order */

/* Adds the ids of the next rows. */
sluice_status st_id_ranges_add(st_id_ranges *ranges, const uint64_t *ids, uint64_t count, sluice_error *err);
sluice_status st_id_ranges_format(const st_id_ranges *ranges, pf_buffer *text, sluice_error *err);
/* `text` has a terminator. CORRUPT unless the ids ascend and are `rows` in all. The caller frees `ranges` in any case. */
sluice_status st_id_ranges_parse(const char *text, size_t length, uint64_t rows, st_id_ranges *ranges,
                                 sluice_error *err);
/* The ids of `count` rows from `position` on, which the ranges must cover. */
void st_id_ranges_fill(const st_id_ranges *ranges, uint64_t position, uint64_t count, uint64_t *ret_ids);

/* Before the first batch of a fragment with row ids: lists their ranges, and compresses them in each batch that compresses
 * its commit ids (store/arrow/ipc_write.c). */
void st_fragment_list_row_ids(st_fragment_writer *writer, uint32_t id_column);
/* False if the fragment lists no ranges, or has no such row. */
bool st_fragment_find_listed_id(const st_fragment *fragment, uint64_t position, uint64_t *ret_id);

#endif
