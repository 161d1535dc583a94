/*
 * A hash set of tuples (value.h), with linear probing. It has two slots for each tuple of its capacity.
 */
#include "query/value/value.h"

#include "platform/array.h"
#include "platform/check.h"
#include "store/format/mix.h"

struct qy_slot {
    uint32_t hash, number; /* the tuple's index + 1; 0: free */
};

#define PLAIN (QY_IS(QY_INTEGER) | QY_ENTITIES) /* equivalent to one of its kind only if their bits are equal */

static inline bool equivalent(const qy_value *a, const qy_value *b)
{
    if (a->kind == b->kind && qy_has_kind(*a, PLAIN))
        return a->id == b->id && (a->kind == QY_INTEGER || a->table == b->table);
    if (a->kind == QY_STRING && b->kind == QY_STRING)
        return a->length == b->length && memcmp(a->text, b->text, a->length) == 0;
    return qy_order(*a, *b) == 0;
}

static inline sluice_status hash_tuple(struct qy_graph *graph, const qy_value *tuple, size_t width, uint64_t *hash,
                                       sluice_error *err)
{
    if (width != 1 || qy_has_kind(*tuple, QY_CONTAINERS))
        return qy_hash_all(graph, tuple, width, hash, err);
    *hash = tuple->kind == QY_INTEGER ? st_mix(tuple->id) : qy_hash(*tuple);
    return qy_visit(graph, *tuple, err);
}

/* The tuple's slot, or the free one where it belongs. */
static inline struct qy_slot *probe(const qy_set *set, const qy_value *tuple, uint32_t hash)
{
    for (size_t mask = 2 * (size_t)set->capacity - 1, at = hash & mask;; at = (at + 1) & mask) {
        struct qy_slot *slot = &set->slots[at];
        if (slot->number == 0)
            return slot;
        if (slot->hash != hash)
            continue;
        const qy_value *other = set->tuples + (size_t)(slot->number - 1) * set->width;
        size_t same = 0;
        while (same < set->width && equivalent(&tuple[same], &other[same]))
            same++;
        if (same == set->width)
            return slot;
    }
}

static sluice_status grow(qy_set *set, sluice_error *err)
{
    size_t capacity = set->capacity ? 2 * (size_t)set->capacity : 4, mask = 2 * capacity - 1;
    const size_t width = set->width ? set->width : 1; /* `tuples` must not stay NULL */
    PF_ARRAY(qy_value) tuples = {set->tuples, set->count * width, set->capacity * width};
    PF_ARRAY(struct qy_slot) table = {0};
    if (capacity > INT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "more than 2^30 distinct values");
    PF_TRY(PF_ARENA_RESERVE(set->arena, &table, 2 * capacity, err));
    PF_TRY(PF_ARENA_RESERVE(set->arena, &tuples, capacity * width - tuples.count, err));
    PF_ALWAYS(table.items);
    struct qy_slot *slots = memset(table.items, 0, 2 * capacity * sizeof *slots);
    for (size_t i = 0; i < 2 * (size_t)set->capacity; i++) {
        if (set->slots[i].number == 0)
            continue;
        size_t at = set->slots[i].hash & mask;
        while (slots[at].number != 0)
            at = (at + 1) & mask;
        slots[at] = set->slots[i];
    }
    pf_arena_drop(set->arena, set->slots, 2 * sizeof *slots * set->capacity);
    set->slots = slots, set->tuples = tuples.items, set->capacity = (uint32_t)capacity;
    return SLUICE_OK;
}

sluice_status qy_set_add(qy_set *set, const qy_value *tuple, uint32_t *ret_index, sluice_error *err)
{
    if (set->count == set->capacity)
        PF_TRY(grow(set, err));
    uint64_t hash = 0;
    PF_TRY(hash_tuple(set->graph, tuple, set->width, &hash, err));
    struct qy_slot *slot = probe(set, tuple, (uint32_t)hash);
    const uint64_t collisions = ((uint64_t)(slot - set->slots) - hash) & (2 * (uint64_t)set->capacity - 1);
    if (collisions > 16)
        PF_TRY(qy_spend(set->graph, collisions, err));
    if (slot->number == 0) {
        for (size_t i = 0; i < set->width; i++)
            PF_TRY(qy_copy(set->graph, set->arena, tuple[i], &set->tuples[(size_t)set->count * set->width + i], err));
        *slot = (struct qy_slot){(uint32_t)hash, ++set->count};
    }
    *ret_index = slot->number - 1;
    return SLUICE_OK;
}

uint32_t qy_set_find(const qy_set *set, const qy_value *tuple)
{
    uint64_t hash = 0;
    (void)hash_tuple(NULL, tuple, set->width, &hash, NULL); /* only a graph can stop it */
    uint32_t number = set->count ? probe(set, tuple, (uint32_t)hash)->number : 0;
    return number ? number - 1 : QY_ABSENT;
}
