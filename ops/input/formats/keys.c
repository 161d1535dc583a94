/*
 * Sets of keys in one hash table of 96-bit digests, with linear probing. Equal keys of eight successive sets are
 * neighbors, so testing a key against them costs one cache miss, while hundreds of sets form no long run. A large table lives in a temporary file.
 *
 * That table is the job's own. Keys that workers have added lie in layers, each of which is divided into ranges of hashes. A key
 * may be in several tables, and the first entry counts, in this order:
 *
 *   1. the job's own table, while it is an overlay, and then those of outer overlays
 *   2. the layers, newest first
 *   3. the caller's own table
 */
#include "ops/input/formats/job.h"
#include "platform/files/user_tree.h"
#include "platform/process/memory.h"

#define HEAP_SLOTS       (UINT64_C(1) << 18) /* 8 MiB */
#define FIRST_TEXT_BYTES 65536u
#define LINE_MASK        0xFFFFFFFFFF

/* Where the text of an entry lies, in its member `table`. Any other value is the number of a layer. */
enum { TEXT_OF_CALLER = 0, TEXT_OF_OVERLAY = 0xFFFFFF };

static bool is_plain_integer(const wk_cell *cell)
{
    for (size_t i = 0; i < cell->length; i++)
        if (cell->text[i] < (i ? '0' : '1') || cell->text[i] > '9')
            return false;
    return true;
}

sluice_status imp_key_append(imp_job *job, const wk_cell *cell, st_type type, sluice_error *err)
{
    st_datum value;
    char spelled[WK_SPELLED_MAX];
    wk_cell whole = {cell->kind, spelled, 0};

    if (type != ST_STRING && !is_plain_integer(cell) &&
        (whole.length = wk_respell(&(wk_spelling){0}, type, cell->text, cell->length, spelled)))
        cell = &whole;
    if (type != ST_STRING && !(type >= ST_INT32 && type <= ST_UINT64 && is_plain_integer(cell)) &&
        st_datum_parse(type, (st_text_style){0}, cell->text, cell->length, &job->datum, &value, NULL) == SLUICE_OK &&
        value.bytes)
        PF_TRY(st_datum_text(type, value, &job->key, err));
    else
        PF_TRY(pf_buffer_append(&job->key, cell->text, cell->length, err));
    return pf_buffer_append(&job->key, "", 1, err);
}

sluice_status imp_key_set(imp_job *job, const wk_cell *cell, st_type type, sluice_error *err)
{
    job->key.length = 0;
    return imp_key_append(job, cell, type, err);
}

imp_key imp_key_digest(const imp_job *job, uint32_t set)
{
    pf_xxh128 hash = pf_xxh128_of(job->key.data, job->key.length);
    return (imp_key){.hash = hash.low, .check = (uint32_t)hash.high, .set = set};
}

static uint64_t home_of(const imp_key *key)
{
    return key->hash + key->set / 8 * UINT64_C(0x9E3779B97F4A7C15);
}

static imp_key *slot_of(imp_key *slots, uint64_t room, const imp_key *key)
{
    for (uint64_t at = home_of(key);; at++) {
        imp_key *slot = &slots[at & (room - 1)];
        if (!slot->set || (slot->hash == key->hash && slot->check == key->check && slot->set == key->set))
            return slot;
    }
}

static imp_key_table own_table(const imp_job *job)
{
    return (imp_key_table){job->keys, job->key_room};
}

/* GCC takes a function that only prefetches for one without effect, and drops its calls unless it is inlined first. */
static inline __attribute__((always_inline)) void prefetch(imp_key_table table, const imp_key *key)
{
    if (table.room == 0)
        return;
    __builtin_prefetch(&table.slots[home_of(key) & (table.room - 1)]);
    __builtin_prefetch(&table.slots[(home_of(key) + 2) & (table.room - 1)]); /* the next cache line */
}

void imp_keys_prefetch(const imp_job *job, const imp_key *keys, size_t count)
{
    for (const imp_key *key = keys; key < keys + count; key++) {
        prefetch(own_table(job), key);
        for (const imp_key_layer *layer = job->layers; layer; layer = layer->older)
            if (layer->sets & imp_set_bit(key->set))
                prefetch(layer->ranges[imp_key_range(key, layer->range_count)], key);
    }
}

/* `sets` is the table's mask. */
static imp_key *find_in(imp_key_table table, uint64_t sets, const imp_key *key)
{
    if (table.room == 0 || !(sets & imp_set_bit(key->set)))
        return NULL;
    imp_key *slot = slot_of(table.slots, table.room, key);
    return slot->set ? slot : NULL;
}

static imp_key *find_in_layers(const imp_job *job, const imp_key *key)
{
    imp_key *entry = NULL;

    for (const imp_key_layer *layer = job->layers; layer && !entry; layer = layer->older)
        entry = find_in(layer->ranges[imp_key_range(key, layer->range_count)], layer->sets, key);
    return entry;
}

static const imp_key *find_below_overlay(const imp_job *job, const imp_key *key)
{
    const imp_key_overlay *overlay = job->overlay;
    const imp_key *entry = NULL;

    for (; overlay->outer && !entry; overlay = overlay->outer)
        entry = find_in(overlay->keys, overlay->sets, key);
    if (!entry)
        entry = find_in_layers(job, key);
    return entry ? entry : find_in(overlay->keys, overlay->sets, key);
}

const imp_key *imp_key_lookup(const imp_job *job, const imp_key *key)
{
    const imp_key *entry = job->overlay ? NULL : find_in_layers(job, key);

    if (!entry)
        entry = find_in(own_table(job), job->key_sets, key);
    return entry || !job->overlay ? entry : find_below_overlay(job, key);
}

const imp_key *imp_key_find(const imp_job *job, uint32_t set)
{
    imp_key key = imp_key_digest(job, set);
    return imp_key_lookup(job, &key);
}

static void free_own_table(imp_job *job)
{
    if (job->key_room > HEAP_SLOTS)
        pf_spill_unmap(job->keys, job->key_room * sizeof *job->keys);
    else
        free(job->keys);
    job->keys = NULL;
    job->key_count = job->key_room = 0;
}

void imp_keys_clear(imp_job *job)
{
    PF_ASSERT(!job->overlay);
    free_own_table(job);
    for (; job->layers; job->layers = job->layers->older)
        pf_spill_unmap(job->layers->file, job->layers->bytes);
    pf_spill_unmap(job->key_texts, job->key_text_room);
    job->key_texts = NULL;
    job->included.count = 0;
    job->key_sets = job->key_text_bytes = job->key_text_room = 0;
}

sluice_status imp_keys_reserve(imp_job *job, uint64_t more, sluice_error *err)
{
    uint64_t room = job->key_room ? job->key_room : 256, count = job->key_count;
    void *slots = NULL;

    while ((count + more) * 3 > room * 2)
        room *= 2;
    if (room == job->key_room)
        return SLUICE_OK;
    if (room > HEAP_SLOTS)
        PF_TRY(pf_spill_map(room * sizeof(imp_key), &slots, err));
    else if (!(slots = calloc(room, sizeof(imp_key))))
        return pf_fail_memory(err);
    pf_memory_to_fill(slots, room * sizeof(imp_key));
    for (uint64_t i = 0; i < job->key_room; i++)
        if (job->keys[i].set)
            *slot_of(slots, room, &job->keys[i]) = job->keys[i];
    free_own_table(job);
    job->keys = slots;
    job->key_room = room;
    job->key_count = count;
    return SLUICE_OK;
}

sluice_status imp_key_put(imp_job *job, imp_key key, imp_key **ret_entry, bool *ret_is_new, sluice_error *err)
{
    *ret_is_new = false;
    if (!job->overlay && (*ret_entry = find_in_layers(job, &key)))
        return SLUICE_OK;
    PF_TRY(imp_keys_reserve(job, 1, err));
    *ret_entry = slot_of(job->keys, job->key_room, &key);
    if ((*ret_entry)->set)
        return SLUICE_OK;
    const imp_key *below = job->overlay ? find_below_overlay(job, &key) : NULL;
    **ret_entry = below ? *below : key;
    *ret_is_new = !below;
    job->key_count++;
    job->key_sets |= imp_set_bit(key.set);
    return SLUICE_OK;
}

sluice_status imp_key_add(imp_job *job, uint32_t set, imp_key **ret_new, sluice_error *err)
{
    bool is_new;

    PF_TRY(imp_key_put(job, imp_key_digest(job, set), ret_new, &is_new, err));
    if (!is_new)
        *ret_new = NULL;
    return SLUICE_OK;
}

sluice_status imp_key_get(imp_job *job, uint32_t set, imp_key **ret_entry, sluice_error *err)
{
    return imp_key_insert(job, imp_key_digest(job, set), ret_entry, err);
}

sluice_status imp_key_insert(imp_job *job, imp_key key, imp_key **ret_entry, sluice_error *err)
{
    return imp_key_put(job, key, ret_entry, &(bool){false}, err);
}

/* ---- overlays ---- */

void imp_keys_overlay(imp_job *job, imp_key_overlay *overlay)
{
    *overlay = (imp_key_overlay){job->overlay, own_table(job), job->key_count, .sets = job->key_sets};
    job->overlay = overlay;
    job->keys = NULL;
    job->key_count = job->key_room = job->key_sets = 0;
}

void imp_keys_remove_overlay(imp_job *job)
{
    imp_key_overlay *overlay = job->overlay;

    free_own_table(job);
    pf_buffer_free(&overlay->texts);
    job->keys = overlay->keys.slots;
    job->key_room = overlay->keys.room;
    job->key_count = overlay->count;
    job->key_sets = overlay->sets;
    job->overlay = overlay->outer;
}

/* ---- the texts of entries ---- */

/* The caller's texts grow with the number of rows, so they are in a temporary file. */
static sluice_status reserve_texts(imp_job *job, size_t more, sluice_error *err)
{
    const size_t room = 2 * (job->key_text_bytes + more) + FIRST_TEXT_BYTES;
    void *texts = NULL;

    if (job->key_text_bytes + more <= job->key_text_room)
        return SLUICE_OK;
    PF_TRY(pf_spill_map(room, &texts, err));
    if (job->key_texts)
        memcpy(texts, job->key_texts, job->key_text_bytes);
    pf_spill_unmap(job->key_texts, job->key_text_room);
    job->key_texts = texts;
    job->key_text_room = room;
    return SLUICE_OK;
}

sluice_status imp_key_keep_text(imp_job *job, imp_key *entry, wk_name text, sluice_error *err)
{
    if (job->overlay) {
        entry->table = TEXT_OF_OVERLAY;
        entry->line = job->overlay->texts.length & LINE_MASK;
        PF_TRY(pf_buffer_append(&job->overlay->texts, text.text, text.length, err));
        return pf_buffer_append(&job->overlay->texts, "", 1, err);
    }
    PF_TRY(reserve_texts(job, text.length + 1, err));
    entry->table = TEXT_OF_CALLER;
    entry->line = job->key_text_bytes & LINE_MASK;
    *(char *)mempcpy(job->key_texts + job->key_text_bytes, text.text, text.length) = '\0';
    job->key_text_bytes += text.length + 1;
    return SLUICE_OK;
}

const char *imp_key_text(const imp_job *job, const imp_key *entry)
{
    const imp_key_layer *layer = job->layers;

    if (entry->table == TEXT_OF_CALLER)
        return job->key_texts + entry->line;
    if (entry->table == TEXT_OF_OVERLAY)
        return (const char *)job->overlay->texts.data + entry->line;
    while (layer->number != entry->table)
        layer = layer->older;
    return layer->file + entry->line;
}

void imp_keys_move_texts(imp_job *job, uint32_t layer, uint64_t offset)
{
    for (imp_key *entry = job->keys; job->overlay->texts.length > 0 && entry < job->keys + job->key_room; entry++)
        if (entry->set && entry->table == TEXT_OF_OVERLAY) {
            entry->table = layer & 0xFFFFFF;
            entry->line = (entry->line + offset) & LINE_MASK;
        }
}
