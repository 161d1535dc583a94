/*
 * The hash tables through which a graph finds rows. Each is empty when zeroed, and takes all its memory from one arena,
 * so it spills to temporary files with that arena. Nothing is ever removed from them.
 */
#ifndef QUERY_GRAPH_ROW_MAPS_H
#define QUERY_GRAPH_ROW_MAPS_H

#include "platform/arena.h"
#include "platform/array.h"
#include <stdint.h>

/* ---- from words to items that are not NULL ---- */

typedef struct qy_lookup {
    struct qy_lookup_slot *slots;
    size_t count, capacity;
} qy_lookup;

void *qy_lookup_get(const qy_lookup *lookup, uint64_t key);
sluice_status qy_lookup_put(qy_lookup *lookup, pf_arena *arena, uint64_t key, void *item, sluice_error *err);

/* ---- from the ids of rows to numbers. Neighboring ids share a page, so a pass over a table is sequential. ---- */

typedef struct qy_row_map {
    qy_lookup directories;
    uint64_t filter[4]; /* a bit for each row that was entered, which it shares with many others */
} qy_row_map;

static inline unsigned qy_row_map_bit(uint64_t id)
{
    return (unsigned)(id ^ id >> 8) % 256;
}

/* False if the row has no number. It rules out most rows of a map with few. */
static inline bool qy_row_map_may_have(const qy_row_map *map, uint64_t id)
{
    return map->filter[qy_row_map_bit(id) / 64] >> qy_row_map_bit(id) % 64 & 1;
}

/* 0 if the row has no number. */
uint32_t qy_row_map_get(const qy_row_map *map, uint64_t id);
/* The row's number, for the caller to read or change. Its address never changes. */
sluice_status qy_row_map_enter(qy_row_map *map, pf_arena *arena, uint64_t id, uint32_t **ret_number, sluice_error *err);

/* ---- from hashes of values to any number of rows. Only a hash's tag is compared, so the rows are candidates. ---- */

typedef struct qy_hashed_row {
    uint64_t id;
    const struct qy_hashed_row *previous; /* with the same tag */
} qy_hashed_row;

typedef struct qy_hashed_rows {
    struct qy_tag_slot *slots;
    size_t tags, capacity;
    PF_ARRAY(qy_hashed_row *) pages;
    uint32_t count;
} qy_hashed_rows;

uint32_t qy_hash_tag(uint64_t hash); /* never 0 */
/* The last row that was added with the tag, or NULL. */
const qy_hashed_row *qy_hashed_rows_find(const qy_hashed_rows *rows, uint32_t tag);
sluice_status qy_hashed_rows_add(qy_hashed_rows *rows, pf_arena *arena, uint32_t tag, uint64_t id, sluice_error *err);

#endif
