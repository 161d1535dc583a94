/*
 * Decoded documents as bytes (wire.h).
 */
#include "store/state/wire.h"
#include "platform/check.h"
#include <stdlib.h>
#include <string.h>

st_wire st_wire_writer(pf_buffer *into)
{
    return (st_wire){.into = into};
}

st_wire st_wire_reader(const void *bytes, size_t length)
{
    const uint8_t *from = bytes;
    return (st_wire){.at = from, .end = from + length};
}

st_wire st_wire_reader_in_place(st_shared_bytes *shared)
{
    st_wire wire = st_wire_reader(shared->bytes.data, shared->bytes.length);
    wire.in_place = shared;
    return wire;
}

sluice_status st_wire_end(const st_wire *wire, sluice_error *err)
{
    if (wire->status == SLUICE_RESOURCE_LIMIT)
        return pf_fail_memory(err);
    if (wire->status != SLUICE_OK)
        return pf_fail(err, wire->status, "bytes of the shared region are not what was written there");
    return SLUICE_OK;
}

/* Pieces are padded to whole words, so that each is aligned where it lies. */
static size_t padding_of(size_t length)
{
    return (0 - length) % sizeof(uint64_t);
}

static void put(st_wire *wire, const void *bytes, size_t length)
{
    static const uint8_t zeros[sizeof(uint64_t)];
    if (wire->status == SLUICE_OK && length > 0)
        wire->status = pf_buffer_append(wire->into, bytes, length, NULL);
    if (wire->status == SLUICE_OK && padding_of(length) > 0)
        wire->status = pf_buffer_append(wire->into, zeros, padding_of(length), NULL);
}

/* So many bytes more, and where they are. */
static const void *take(st_wire *wire, size_t length)
{
    const uint8_t *at = wire->at;
    size_t left = (size_t)(wire->end - at);
    if (wire->status == SLUICE_OK && (length > left || padding_of(length) > left - length))
        wire->status = SLUICE_INTERNAL;
    if (wire->status != SLUICE_OK)
        return NULL;
    wire->at += length + padding_of(length);
    return at;
}

void st_wire_value(st_wire *wire, void *value, size_t size)
{
    if (wire->into) {
        put(wire, value, size);
        return;
    }
    const void *from = take(wire, size);
    if (from)
        memcpy(value, from, size);
    else
        memset(value, 0, size);
}

void *st_wire_items(st_wire *wire, void *items, uint64_t count, size_t size)
{
    size_t length = 0, room = 0;
    bool fits = count <= SIZE_MAX && pf_mul_size((size_t)count, size, &length) && pf_add_size(length, size, &room);
    if (!fits && wire->status == SLUICE_OK)
        wire->status = SLUICE_INTERNAL;
    if (wire->into) {
        put(wire, items, length);
        return items;
    }
    const void *from = fits ? take(wire, length) : NULL;
    if (!from)
        return NULL;
    if (wire->in_place)
        return wire->in_place->bytes.data + ((const uint8_t *)from - wire->in_place->bytes.data);
    void *copy = malloc(room);
    if (!copy)
        wire->status = SLUICE_RESOURCE_LIMIT;
    else if (length > 0)
        memcpy(copy, from, length);
    else
        memset(copy, 0, room);
    return copy;
}

/* A text that may be none. */
static char *wire_text(st_wire *wire, char *text)
{
    uint64_t length = text && wire->into ? strlen(text) + 1 : 0;
    if (!text)
        return NULL;
    st_wire_value(wire, &length, sizeof length);
    char *copy = st_wire_items(wire, text, length, 1);
    if (!wire->into && copy && (length == 0 || copy[length - 1] != '\0')) {
        wire->status = SLUICE_INTERNAL;
        if (!wire->in_place)
            free(copy);
        copy = NULL;
    }
    return copy;
}

static void wire_add(st_wire *wire, st_edit_add *add)
{
    ST_WIRE_ARRAY(wire, add->runs, add->run_count);
    if (add->fragment.content)
        add->fragment.content = st_wire_items(wire, add->fragment.content, add->fragment.bytes, 1);
    if (!wire->into)
        add->fragment.within = wire->in_place;
}

void st_wire_edit(st_wire *wire, st_edit *edit)
{
    ST_WIRE_ARRAY(wire, edit->adds, edit->add_count);
    for (uint32_t i = 0; i < edit->add_count; i++)
        wire_add(wire, &edit->adds[i]);
    ST_WIRE_ARRAY(wire, edit->delete_rows, edit->delete_count);
    ST_WIRE_ARRAY(wire, edit->out, edit->out_count);
}

void st_wire_change(st_wire *wire, st_change *change)
{
    ST_WIRE_ARRAY(wire, change->hashes, change->hash_count);
    ST_WIRE_ARRAY(wire, change->runs, change->run_count);
    for (uint32_t i = 0; i < change->run_count && !wire->into; i++)
        change->runs[i].fragment.content = NULL; /* never its own */
}

void st_wire_changes(st_wire *wire, st_changes *changes)
{
    ST_WIRE_ARRAY(wire, changes->items, changes->count);
    for (uint32_t i = 0; i < changes->count; i++)
        st_wire_change(wire, &changes->items[i]);
}

void st_wire_commit(st_wire *wire, st_commit *commit)
{
    commit->message = wire_text(wire, commit->message);
    ST_WIRE_ARRAY(wire, commit->edits, commit->edit_count);
    ST_WIRE_ARRAY(wire, commit->merged, commit->merged_count);
}

void st_wire_delta(st_wire *wire, st_delta *delta)
{
    st_wire_commit(wire, &delta->commit);
    ST_WIRE_ARRAY(wire, delta->edits, delta->edit_count);
    for (uint32_t i = 0; i < delta->edit_count; i++)
        st_wire_edit(wire, &delta->edits[i].edit);
    st_wire_changes(wire, &delta->changes);
    ST_WIRE_ARRAY(wire, delta->rendering.lines, delta->rendering.length);
    if (wire->into)
        return;
    delta->folds = NULL;
    delta->fold_count = 0;
}

void st_wire_generation(st_wire *wire, st_generation *generation)
{
    ST_WIRE_ARRAY(wire, generation->commits, generation->commit_count);
    for (uint32_t i = 0; i < generation->commit_count; i++)
        st_wire_commit(wire, &generation->commits[i]);
    ST_WIRE_ARRAY(wire, generation->pages, generation->page_count);
    ST_WIRE_ARRAY(wire, generation->skips, generation->skip_count);
}

void st_wire_view(st_wire *wire, st_view *view)
{
    ST_WIRE_ARRAY(wire, view->tables, view->table_count);
    for (uint32_t i = 0; i < view->table_count; i++) {
        st_table_entry *entry = &view->tables[i];
        if (!wire->into)
            entry->owners = NULL;
        entry->name = wire_text(wire, entry->name);
        ST_WIRE_ARRAY(wire, entry->pages, entry->page_count);
        ST_WIRE_ARRAY(wire, entry->edits, entry->edit_count);
    }
    ST_WIRE_ARRAY(wire, view->pages, view->page_count);
    ST_WIRE_ARRAY(wire, view->skips, view->skip_count);
    if (wire->into)
        return;
    view->schema = NULL;
    view->shares = 0;
}
