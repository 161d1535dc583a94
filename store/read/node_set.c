#include "store/read/node_set.h"
#include "platform/memory.h"
#include "store/fragment/key.h"
#include <stdlib.h>

#define BYTES_MAX (UINT64_C(1) << 30)

static bool holds(const st_node_set *set, uint32_t number, const st_node_key *key)
{
    if (key->count > 1 || !key->members[0]->offsets)
        return st_key_equal(set->keys.columns, number, key->members, key->row, key->count);
    st_datum a = st_column_datum(set->keys.views, number), b = st_column_datum(key->members[0], key->row);
    return a.length == b.length && memcmp(a.bytes, b.bytes, a.length) == 0;
}

uint32_t st_node_set_find(const st_node_set *set, const st_node_key *key, uint64_t hash)
{
    for (uint64_t at = hash; set->room && set->slots[at &= set->room - 1].after; at++)
        if (set->slots[at].hash == hash && (set->exact || holds(set, set->slots[at].after - 1, key)))
            return set->slots[at].after - 1;
    return ST_NO_NODE;
}

void st_node_set_prefetch(const st_node_set *set, const uint64_t *hashes, uint32_t count)
{
    const st_column *texts = set->keys.views;
    for (uint32_t i = 0; i < count && set->room; i++)
        __builtin_prefetch(&set->slots[hashes[i] & (set->room - 1)]);
    for (uint32_t i = 0; i < count && texts->offsets && texts->data; i++) {
        uint64_t at = hashes[i];
        while (set->slots[at &= set->room - 1].after && set->slots[at].hash != hashes[i])
            at++;
        const st_node_slot *slot = &set->slots[at];
        __builtin_prefetch(texts->offsets + slot->after);
        __builtin_prefetch(texts->data + slot->text);
    }
}

static void put(st_node_slot *slots, uint32_t room, st_node_slot slot)
{
    uint64_t at = slot.hash;
    while (slots[at &= room - 1].after)
        at++;
    slots[at] = slot;
}

static sluice_status grow(st_node_set *set, sluice_error *err)
{
    uint32_t room = set->room ? set->room * 2 : 64;
    uint64_t bytes = room * sizeof *set->slots + room / 2 * sizeof *set->nodes;
    for (uint32_t i = 0; i < set->keys.count; i++)
        bytes += set->keys.builders[i]->data_length;
    if (bytes > BYTES_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "more than %u nodes of one type are reached", set->count);
    st_reached *nodes = realloc(set->nodes, room / 2 * sizeof *nodes);
    if (!nodes)
        return pf_fail_memory(err);
    set->nodes = nodes;
    st_node_slot *slots = calloc(room, sizeof *slots);
    if (!slots)
        return pf_fail_memory(err);
    pf_memory_to_fill(slots, room * sizeof *slots);
    for (uint32_t i = 0; i < set->room; i++)
        if (set->slots[i].after)
            put(slots, room, set->slots[i]);
    free(set->slots);
    set->slots = slots;
    set->room = room;
    return SLUICE_OK;
}

sluice_status st_node_set_add(st_node_set *set, const st_node_key *key, st_reached node, sluice_error *err)
{
    st_key_values *keys = &set->keys;
    const st_type_def *type = key->type;
    for (uint32_t i = keys->count; i < key->count; i = ++keys->count) {
        st_column_spec spec = {.type = type->key_count ? type->properties[type->key[i]].type : ST_ROW_ID};
        PF_TRY(st_column_builder_new(&spec, &keys->builders[i], err));
        keys->columns[i] = &keys->views[i];
        set->exact = key->count == 1 && st_key_type_is_exact(spec.type);
    }
    if (set->count == set->room / 2)
        PF_TRY(grow(set, err));
    uint32_t text = (uint32_t)keys->builders[0]->data_length;
    for (uint32_t i = 0; i < keys->count; i++) {
        PF_TRY(st_append_from(keys->builders[i], key->members[i], key->row, err));
        st_builder_view(keys->builders[i], &keys->views[i]);
    }
    set->nodes[set->count++] = node;
    put(set->slots, set->room, (st_node_slot){node.hash, set->count, text});
    return SLUICE_OK;
}

void st_node_set_free(st_node_set *set)
{
    free(set->slots);
    free(set->nodes);
    st_key_values_free(&set->keys);
}
