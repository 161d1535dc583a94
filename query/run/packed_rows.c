/*
 * See packed_rows.h. The rows are a sequence of values in linked chunks. A value is a tag and what follows it:
 *
 *   QY_NULL                    nothing
 *   QY_INTEGER, QY_FLOAT       8 bytes
 *   QY_NODE, QY_RELATIONSHIP   varints: the table, and the two halves of the id
 *   QY_STRING                  a byte for the length, and the text
 *   QY_LIST                    a varint for the length, and the items
 *   QY_MAP                     the address of a map with the same keys, and the values
 *   COPIED                     a qy_value that points to a deep copy; for other kinds, and long or nested values
 *   BORROWED                   a qy_value that points into a parameter
 *   NEXT_CHUNK                 the address at which the sequence continues. A chunk always has room for this.
 */
#include "query/run/packed_rows.h"

#include "platform/check.h"
#include "store/format/varint.h"

#define PACKED_ITEMS  1024u
#define LINK_BYTES    (1 + sizeof(void *))
#define FIRST_CHUNK   512u /* holds any value, apart from its items */
#define LARGEST_CHUNK 16384u

enum { COPIED = QY_KINDS, BORROWED, NEXT_CHUNK };

/* ---- packing ---- */

typedef struct packer {
    qy_run *run;
    pf_arena *arena;
    qy_packed_rows *rows;
} packer;

static sluice_status add_chunk(const packer *to)
{
    qy_packed_rows *rows = to->rows;
    uint8_t *chunk;
    rows->chunk_bytes += rows->chunk_bytes < LARGEST_CHUNK ? FIRST_CHUNK : 0;
    PF_TRY(PF_ARENA_NEW(to->arena, chunk, rows->chunk_bytes, to->run->cx.err));
    if (rows->tail) {
        *rows->tail = NEXT_CHUNK;
        memcpy(rows->tail + 1, &chunk, sizeof chunk);
    } else {
        rows->first = chunk;
    }
    rows->tail = chunk;
    rows->room = rows->chunk_bytes - LINK_BYTES;
    return SLUICE_OK;
}

static inline sluice_status put_value(const packer *to, uint8_t tag, const void *bytes, size_t length)
{
    qy_packed_rows *rows = to->rows;
    if (rows->room <= length)
        PF_TRY(add_chunk(to));
    PF_ASSERT(length < rows->room);
    *rows->tail = tag;
    memcpy(rows->tail + 1, bytes, length);
    rows->tail += 1 + length;
    rows->room -= 1 + length;
    return SLUICE_OK;
}

static sluice_status pack_whole(const packer *to, qy_value value)
{
    uint8_t bytes[1 + UINT8_MAX];
    if (qy_has_kind(value, QY_ENTITIES)) {
        const uint8_t *end = st_varint_put(st_varint_put(st_varint_put(bytes, value.table), (uint32_t)(value.id >> 32)),
                                           (uint32_t)value.id);
        return put_value(to, value.kind, bytes, (size_t)(end - bytes));
    }
    if (qy_has_kind(value, QY_NUMBERS))
        return put_value(to, value.kind, &value.integer, sizeof value.integer);
    if (value.kind == QY_NULL)
        return put_value(to, QY_NULL, "", 0);
    if (value.kind == QY_STRING && value.length <= UINT8_MAX) {
        bytes[0] = (uint8_t)value.length;
        if (value.length > 0)
            memcpy(bytes + 1, value.text, value.length);
        return put_value(to, QY_STRING, bytes, 1 + (size_t)value.length);
    }
    PF_TRY(qy_copy(to->run->graph, to->arena, value, &value, to->run->cx.err));
    return put_value(to, COPIED, &value, sizeof value);
}

static bool has_same_keys(qy_value a, qy_value b)
{
    for (uint32_t i = 0; a.length == b.length && i < a.length; i++)
        if (qy_compare_text(a.entries[i].key, b.entries[i].key) != 0)
            return false;
    return a.length == b.length;
}

/* A map with unfamiliar keys is copied, and serves as the shape of later ones. */
static sluice_status pack_map(const packer *to, qy_value map)
{
    qy_packed_rows *rows = to->rows;
    qy_value *copy;
    for (size_t k = 0; k < QY_RECENT_SHAPES && rows->shapes[k]; k++) {
        if (!has_same_keys(*rows->shapes[k], map))
            continue;
        PF_TRY(put_value(to, QY_MAP, &rows->shapes[k], sizeof(void *)));
        for (uint32_t i = 0; i < map.length; i++)
            PF_TRY(pack_whole(to, map.entries[i].value));
        return SLUICE_OK;
    }
    PF_TRY(PF_ARENA_NEW(to->arena, copy, 1, to->run->cx.err));
    PF_TRY(qy_copy(to->run->graph, to->arena, map, copy, to->run->cx.err));
    rows->shapes[rows->shape_count++ % QY_RECENT_SHAPES] = copy;
    return put_value(to, COPIED, copy, sizeof *copy);
}

static sluice_status pack_value(const packer *to, qy_value value)
{
    uint8_t length[ST_VARINT32_BYTES];
    if (qy_has_kind(value, QY_CONTAINERS) && value.length > 0 && value.items == to->run->lasting)
        return put_value(to, BORROWED, &value, sizeof value);
    if ((value.kind != QY_LIST && value.kind != QY_MAP) || value.length > PACKED_ITEMS)
        return pack_whole(to, value);
    PF_TRY(qy_tick(to->run, value.length));
    if (value.kind == QY_MAP)
        return pack_map(to, value);
    PF_TRY(put_value(to, QY_LIST, length, (size_t)(st_varint_put(length, value.length) - length)));
    for (uint32_t i = 0; i < value.length; i++)
        PF_TRY(pack_whole(to, value.items[i]));
    return SLUICE_OK;
}

sluice_status qy_pack_row(qy_run *run, const qy_slots *slots, pf_arena *arena, qy_packed_rows *rows)
{
    const packer to = {run, arena, rows};
    QY_EACH (slot, *slots)
        PF_TRY(pack_value(&to, run->frame[*slot]));
    rows->count++;
    return SLUICE_OK;
}

/* ---- unpacking ---- */

static inline void take_bytes(const uint8_t **at, void *bytes, size_t length)
{
    memcpy(bytes, *at, length);
    *at += length;
}

static inline uint32_t take_varint(const uint8_t **at)
{
    uint32_t number = 0;
    const bool is_valid = st_varint_get32(at, *at + ST_VARINT32_BYTES, &number);
    PF_ALWAYS(is_valid);
    return number;
}

static inline uint8_t take_tag(const uint8_t **at)
{
    if (**at == NEXT_CHUNK)
        memcpy(at, *at + 1, sizeof *at);
    return *(*at)++;
}

static qy_value unpack_whole(const uint8_t **at, uint8_t tag)
{
    qy_value value = {.kind = tag};
    if (tag == COPIED || tag == BORROWED) {
        take_bytes(at, &value, sizeof value);
    } else if (tag == QY_STRING) {
        value = qy_string((const char *)*at + 1, **at);
        *at += 1 + value.length;
    } else if (qy_has_kind(value, QY_ENTITIES)) {
        value.table = (uint16_t)take_varint(at);
        value.id = (uint64_t)take_varint(at) << 32;
        value.id |= take_varint(at);
    } else if (tag != QY_NULL) {
        take_bytes(at, &value.integer, sizeof value.integer);
    }
    return value;
}

static sluice_status unpack_list(qy_run *run, const uint8_t **at, pf_arena *arena, qy_value *ret_list)
{
    const uint32_t length = take_varint(at);
    qy_value *items;
    PF_TRY(PF_ARENA_NEW(arena, items, length, run->cx.err));
    for (uint32_t i = 0; i < length; i++)
        items[i] = unpack_whole(at, take_tag(at));
    return qy_list(&run->cx, items, length, ret_list);
}

static sluice_status unpack_map(qy_run *run, const uint8_t **at, pf_arena *arena, qy_value *ret_map)
{
    const qy_value *shape;
    qy_entry *entries;
    take_bytes(at, &shape, sizeof(void *));
    PF_TRY(PF_ARENA_NEW(arena, entries, shape->length, run->cx.err));
    for (uint32_t i = 0; i < shape->length; i++)
        entries[i] = (qy_entry){shape->entries[i].key, unpack_whole(at, take_tag(at))};
    return qy_map(&run->cx, entries, shape->length, ret_map);
}

sluice_status qy_unpack_row(qy_run *run, const qy_slots *slots, const qy_packed_rows *rows, qy_packed_cursor *cursor,
                            pf_arena *arena)
{
    PF_ASSERT(cursor->row < rows->count);
    if (cursor->row++ == 0)
        cursor->at = rows->first;
    QY_EACH (slot, *slots) {
        const uint8_t tag = take_tag(&cursor->at);
        if (tag == QY_LIST)
            PF_TRY(unpack_list(run, &cursor->at, arena, &run->frame[*slot]));
        else if (tag == QY_MAP)
            PF_TRY(unpack_map(run, &cursor->at, arena, &run->frame[*slot]));
        else
            run->frame[*slot] = unpack_whole(&cursor->at, tag);
        if (tag == BORROWED)
            run->lasting = run->frame[*slot].items;
    }
    return SLUICE_OK;
}
