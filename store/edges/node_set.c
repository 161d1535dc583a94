#include "store/edges/node_set.h"
#include "platform/bytes.h"
#include "platform/process/memory.h"
#include "store/fragment/key.h"
#include <stdlib.h>

#define BYTES_MAX (UINT64_C(1) << 30) /* so node numbers fit their slots */

/* Of 4 bytes or more. memcmp reads 32 at once, which reach into cache lines that were not prefetched. */
static bool same_bytes(const uint8_t *a, const uint8_t *b, size_t length)
{
    uint32_t differs = pf_get_u32(a + length - 4) ^ pf_get_u32(b + length - 4);
    for (size_t at = 0; at + 4 < length; at += 4)
        differs |= pf_get_u32(a + at) ^ pf_get_u32(b + at);
    return differs == 0;
}

static bool holds(const st_node_set *set, const st_node_slot *slot, const st_node_key *key)
{
    if (!slot->length)
        return st_key_equal(set->keys.columns, slot->after - 1u, key->members, key->row, key->count);
    st_datum text = st_column_datum(key->members[0], key->row);
    return text.length == slot->length && same_bytes(set->keys.views->data + slot->text, text.bytes, text.length);
}

uint32_t st_node_set_find(const st_node_set *set, const st_node_key *key, uint64_t hash)
{
    for (uint64_t at = hash; set->room && set->slots[at &= set->room - 1].after; at++)
        if (set->slots[at].hash == hash && (set->exact || holds(set, &set->slots[at], key)))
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
        __builtin_prefetch(texts->offsets + (slot->length ? 0 : slot->after));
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
    uint64_t length = keys->count == 1 && keys->views->offsets ? keys->builders[0]->data_length - text : 0;
    put(set->slots, set->room,
        (st_node_slot){node.hash, set->count & 0x3FFFFFFu, (length >= 4 && length < 64 ? length : 0) & 63u, text});
    return SLUICE_OK;
}

void st_node_set_free(st_node_set *set)
{
    free(set->slots);
    free(set->nodes);
    st_key_values_free(&set->keys);
}
