/* See row_maps.h. The tables use linear probing, and their capacities are powers of two. */
#include "query/graph/row_maps.h"
#include "store/format/mix.h"
#include <string.h>

#define FIRST_SLOTS     8u
#define PAGE_ROWS       32u
#define DIRECTORY_PAGES 32u

/* Zeroed slots that pf_arena_drop can release once they are outgrown. NULL without memory. */
static void *allocate_slots(pf_arena *arena, size_t count, size_t size)
{
    void *slots = NULL;
    return pf_arena_grow(arena, &slots, &(size_t){0}, 0, count, size) ? memset(slots, 0, count * size) : NULL;
}

/* ---- words to items ---- */

struct qy_lookup_slot {
    uint64_t key;
    void *item;
};

static inline struct qy_lookup_slot *find_key(const qy_lookup *lookup, uint64_t key)
{
    size_t at = st_mix(key) & (lookup->capacity - 1);
    while (lookup->slots[at].item && lookup->slots[at].key != key)
        at = (at + 1) & (lookup->capacity - 1);
    return &lookup->slots[at];
}

void *qy_lookup_get(const qy_lookup *lookup, uint64_t key)
{
    return lookup->slots ? find_key(lookup, key)->item : NULL;
}

sluice_status qy_lookup_put(qy_lookup *lookup, pf_arena *arena, uint64_t key, void *item, sluice_error *err)
{
    if (2 * lookup->count >= lookup->capacity) {
        qy_lookup larger = {.count = lookup->count, .capacity = lookup->capacity ? 2 * lookup->capacity : FIRST_SLOTS};
        if (!(larger.slots = allocate_slots(arena, larger.capacity, sizeof *larger.slots)))
            return pf_fail_memory(err);
        for (size_t i = 0; i < lookup->capacity; i++)
            if (lookup->slots[i].item)
                *find_key(&larger, lookup->slots[i].key) = lookup->slots[i];
        pf_arena_drop(arena, lookup->slots, lookup->capacity * sizeof *lookup->slots);
        *lookup = larger;
    }
    struct qy_lookup_slot *slot = find_key(lookup, key);
    lookup->count += slot->item == NULL;
    *slot = (struct qy_lookup_slot){key, item};
    return SLUICE_OK;
}

/* ---- ids to numbers ---- */

uint32_t qy_row_map_get(const qy_row_map *map, uint64_t id)
{
    uint32_t *const *directory = qy_lookup_get(&map->directories, id / PAGE_ROWS / DIRECTORY_PAGES);
    const uint32_t *page = directory ? directory[id / PAGE_ROWS % DIRECTORY_PAGES] : NULL;
    return page ? page[id % PAGE_ROWS] : 0;
}

sluice_status qy_row_map_enter(qy_row_map *map, pf_arena *arena, uint64_t id, uint32_t **ret_number, sluice_error *err)
{
    const uint64_t key = id / PAGE_ROWS / DIRECTORY_PAGES;
    uint32_t **directory = qy_lookup_get(&map->directories, key);
    if (!directory) {
        PF_TRY(PF_ARENA_NEW(arena, directory, DIRECTORY_PAGES, err));
        PF_TRY(qy_lookup_put(&map->directories, arena, key, directory, err));
    }
    uint32_t **page = &directory[id / PAGE_ROWS % DIRECTORY_PAGES];
    if (!*page)
        PF_TRY(PF_ARENA_NEW(arena, *page, PAGE_ROWS, err));
    map->filter[qy_row_map_bit(id) / 64] |= UINT64_C(1) << qy_row_map_bit(id) % 64;
    *ret_number = &(*page)[id % PAGE_ROWS];
    return SLUICE_OK;
}

/* ---- hashes to rows ---- */

struct qy_tag_slot {
    uint32_t tag; /* 0: the slot is free */
    uint32_t last;
};

uint32_t qy_hash_tag(uint64_t hash)
{
    const uint32_t tag = (uint32_t)st_mix(hash);
    return tag ? tag : 1;
}

static struct qy_tag_slot *find_tag(const qy_hashed_rows *rows, uint32_t tag)
{
    size_t at = tag & (rows->capacity - 1);
    while (rows->slots[at].tag && rows->slots[at].tag != tag)
        at = (at + 1) & (rows->capacity - 1);
    return &rows->slots[at];
}

static qy_hashed_row *last_row(const qy_hashed_rows *rows, const struct qy_tag_slot *slot)
{
    return &rows->pages.items[slot->last / PAGE_ROWS][slot->last % PAGE_ROWS];
}

const qy_hashed_row *qy_hashed_rows_find(const qy_hashed_rows *rows, uint32_t tag)
{
    const struct qy_tag_slot *slot = rows->slots ? find_tag(rows, tag) : NULL;
    return slot && slot->tag ? last_row(rows, slot) : NULL;
}

static sluice_status grow_tags(qy_hashed_rows *rows, pf_arena *arena, sluice_error *err)
{
    qy_hashed_rows larger = *rows;
    larger.capacity = rows->capacity ? 2 * rows->capacity : FIRST_SLOTS;
    if (!(larger.slots = allocate_slots(arena, larger.capacity, sizeof *larger.slots)))
        return pf_fail_memory(err);
    for (size_t i = 0; i < rows->capacity; i++)
        if (rows->slots[i].tag)
            *find_tag(&larger, rows->slots[i].tag) = rows->slots[i];
    pf_arena_drop(arena, rows->slots, rows->capacity * sizeof *rows->slots);
    *rows = larger;
    return SLUICE_OK;
}

sluice_status qy_hashed_rows_add(qy_hashed_rows *rows, pf_arena *arena, uint32_t tag, uint64_t id, sluice_error *err)
{
    if (rows->count == INT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a statement looks up rows among at most %d values", INT32_MAX);
    if (rows->tags >= rows->capacity / 4 * 3)
        PF_TRY(grow_tags(rows, arena, err));
    if (rows->count % PAGE_ROWS == 0) {
        PF_TRY(PF_ARENA_RESERVE(arena, &rows->pages, 1, err));
        PF_TRY(PF_ARENA_NEW(arena, rows->pages.items[rows->pages.count], PAGE_ROWS, err));
        rows->pages.count++;
    }
    struct qy_tag_slot *slot = find_tag(rows, tag);
    const qy_hashed_row added = {id, slot->tag ? last_row(rows, slot) : NULL};
    rows->tags += !slot->tag;
    *slot = (struct qy_tag_slot){tag, rows->count++};
    *last_row(rows, slot) = added;
    return SLUICE_OK;
}
