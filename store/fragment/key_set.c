/*
 * Key sets (key_set.h): a run with gaps.
 *
 * A slot is a run entry. Its home grows with its hash, and it lies there or right after the entry before it. So the
 * table is written from front to back as the sorter delivers, in memory or to a file alike, and a probe goes on from
 * the home while hashes are smaller. A gap has the greatest hash and the position ST_NOWHERE; one ends the table.
 *
 * A slot's position is the place if hashes are exact, else the offset of a record: u64 place, u32 length, the key.
 * A probe misses the cache on both, so both are prefetched for a block of rows.
 */
#include "store/fragment/key_set.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/fragment/sorter.h"
#include "store/pack/same_bytes.h"
#include <stdlib.h>

#define BLOCK  64u
#define HEADER 12u /* of a record */
#define PART   12u /* of the process's memory, for the slots and again for the records */
#define MOST   (UINT64_C(128) << 20)

void st_key_set_free(st_key_set *set)
{
    st_sorter_close(set->sorter);
    pf_spill_buffer_free(&set->slot_bytes);
    pf_spill_buffer_free(&set->record_bytes);
    pf_buffer_free(&set->encoded);
    *set = (st_key_set){0};
}

static inline uint64_t home(const st_key_set *set, uint64_t hash)
{
    __extension__ typedef unsigned __int128 product;
    return (uint64_t)((product)hash * set->homes >> 64);
}

/* Up to BLOCK of the selected rows, from the i-th on. */
static st_key_batch block_at(const st_key_batch *batch, uint32_t i)
{
    st_key_batch block = *batch;
    block.rows += i;
    block.count = batch->count - i < BLOCK ? batch->count - i : BLOCK;
    return block;
}

/* Puts the records of a block into set->encoded. */
static sluice_status encode(st_key_set *set, const st_key_batch *block, uint64_t first, size_t ret_starts[BLOCK],
                            sluice_error *err)
{
    pf_buffer *to = &set->encoded;
    to->length = 0;
    for (uint32_t i = 0; i < block->count;) {
        size_t room = to->capacity - to->length, length = 0;
        if (room >= HEADER)
            length = st_key_bytes(block->columns, block->column_count, block->rows[i], to->data + to->length + HEADER,
                                  room - HEADER);
        if (length > UINT32_MAX)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a key exceeds 4 GiB");
        if (HEADER + length > room) {
            PF_TRY(pf_buffer_reserve(to, HEADER + length, err));
            continue;
        }
        pf_put_u64(to->data + to->length, first + block->rows[i]);
        pf_put_u32(to->data + to->length + 8, (uint32_t)length);
        ret_starts[i++] = to->length;
        to->length += HEADER + length;
    }
    return SLUICE_OK;
}

static inline bool same_key(const uint8_t *a, const uint8_t *b)
{
    return pf_get_u32(a + 8) == pf_get_u32(b + 8) && st_same_bytes(a + HEADER, b + HEADER, pf_get_u32(a + 8));
}

/* ---- filling ---- */

static size_t memory_limit(void)
{
#if SLUICE_FAILPOINTS
    if (getenv("SLUICE_TEST_SPILL"))
        return 0;
#endif
    return pf_memory_part(PART, 0, MOST);
}

static sluice_status add_block(st_key_set *set, const st_key_batch *block, uint64_t first, sluice_error *err)
{
    st_run_entry entries[BLOCK];
    size_t starts[BLOCK];
    uint64_t offset = pf_spill_buffer_length(&set->record_bytes);
    if (!set->exact) {
        PF_TRY(encode(set, block, first, starts, err));
        if (offset == 0) /* with room for longer keys */
            pf_spill_buffer_expect(&set->record_bytes, set->expected * (set->encoded.length / block->count + 4));
        PF_TRY(pf_spill_buffer_append(&set->record_bytes, set->encoded.data, set->encoded.length, err));
    }
    for (uint32_t i = 0; i < block->count; i++)
        entries[i] =
            (st_run_entry){block->hashes[block->rows[i]], set->exact ? first + block->rows[i] : offset + starts[i]};
    set->count += block->count;
    return st_sorter_add_entries(set->sorter, 0, entries, block->count, err);
}

sluice_status st_key_set_add(st_key_set *set, const st_key_batch *batch, uint64_t first, sluice_error *err)
{
    PF_ALWAYS(!set->slots);
    if (!set->sorter) {
        set->exact = st_key_hash_is_exact(batch->columns, batch->column_count);
        set->record_bytes.limit = memory_limit();
        PF_TRY(st_sorter_open(NULL, NULL, 1, set->expected, &set->sorter, err));
    }
    for (uint32_t i = 0; i < batch->count; i += BLOCK) {
        const st_key_batch block = block_at(batch, i);
        PF_TRY(add_block(set, &block, first, err));
    }
    return SLUICE_OK;
}

/* ---- sealing ---- */

typedef struct table_writer {
    st_key_set *set;
    st_run_entry held[8 * BLOCK];
    uint64_t count, hash; /* slots so far; the hash of the last one */
    pf_buffer same_hash;  /* the positions of the slots that have it */
} table_writer;

static const st_run_entry gap = {UINT64_MAX, ST_NOWHERE};

static inline sluice_status put_slot(table_writer *table, st_run_entry slot, sluice_error *err)
{
    const size_t room = sizeof table->held / sizeof slot;
    table->held[table->count++ % room] = slot;
    return table->count % room ? SLUICE_OK
                               : pf_spill_buffer_append(&table->set->slot_bytes, table->held, sizeof table->held, err);
}

static sluice_status put_entry(table_writer *table, st_run_entry entry, sluice_error *err)
{
    st_key_set *set = table->set;
    pf_buffer *same = &table->same_hash;
    if (entry.hash != table->hash)
        same->length = 0;
    for (size_t at = 0; at < same->length; at += 8) {
        if (set->exact || same_key(set->records + pf_get_u64(same->data + at), set->records + entry.position)) {
            set->duplicates++;
            return SLUICE_OK;
        }
    }
    if (same->length == same->capacity)
        PF_TRY(pf_buffer_reserve(same, 8, err));
    pf_put_u64(same->data + same->length, entry.position);
    same->length += 8;
    table->hash = entry.hash;
    for (uint64_t at = home(set, entry.hash); table->count < at;)
        PF_TRY(put_slot(table, gap, err));
    return put_slot(table, entry, err);
}

static sluice_status put_entries(void *context, const st_run_source *source, uint64_t count, sluice_error *err)
{
    const st_run_entry *entries;
    do {
        PF_TRY(source->next(source->context, &entries, &count, err));
        for (uint64_t i = 0; i < count; i++)
            PF_TRY(put_entry(context, entries[i], err));
    } while (count > 0);
    return SLUICE_OK;
}

sluice_status st_key_set_seal(st_key_set *set, sluice_error *err)
{
    const uint8_t *slots = NULL;
    sluice_status status;
    if (set->count == 0)
        set->slots = &gap;
    if (set->slots)
        return SLUICE_OK;
    table_writer table = {.set = set};
    set->homes = set->count + set->count / 2;
    set->slot_bytes.limit = memory_limit();
    pf_spill_buffer_expect(&set->slot_bytes, set->homes * sizeof gap + 2 * sizeof table.held);
    PF_GOTO(status, done, pf_spill_buffer_read(&set->record_bytes, &set->records, err));
    PF_GOTO(status, done, st_sorter_read(set->sorter, 0, put_entries, &table, err));
    do
        PF_GOTO(status, done, put_slot(&table, gap, err));
    while (pf_spill_buffer_length(&set->slot_bytes) < set->homes * sizeof gap ||
           pf_spill_buffer_length(&set->slot_bytes) < table.count * sizeof gap);
    PF_GOTO(status, done, pf_spill_buffer_read(&set->slot_bytes, &slots, err));
    set->slots = (const void *)slots;
done:
    pf_buffer_free(&table.same_hash);
    st_sorter_close(set->sorter);
    set->sorter = NULL;
    return status;
}

/* ---- probing ---- */

static sluice_status find_block(st_key_set *set, const st_key_batch *block, uint64_t *ret_places, sluice_error *err)
{
    const st_run_entry *slots[BLOCK];
    size_t starts[BLOCK];
    const bool exact = st_key_hash_is_exact(block->columns, block->column_count);
    for (uint32_t i = 0; i < block->count; i++) {
        slots[i] = set->slots + home(set, block->hashes[block->rows[i]]);
        __builtin_prefetch(slots[i]);
        __builtin_prefetch(slots[i] + 3); /* a probe often runs into the next cache line */
    }
    if (!exact)
        PF_TRY(encode(set, block, 0, starts, err));
    for (uint32_t i = 0; i < block->count; i++) {
        const uint64_t hash = block->hashes[block->rows[i]];
        while (slots[i]->hash < hash)
            slots[i]++;
        ret_places[i] = slots[i]->hash == hash && exact == set->exact ? slots[i]->position : ST_NOWHERE;
        if (!exact && ret_places[i] != ST_NOWHERE) {
            __builtin_prefetch(set->records + ret_places[i]);
            __builtin_prefetch(set->records + ret_places[i] + HEADER + pf_get_u32(set->encoded.data + starts[i] + 8) -
                               1);
        }
    }
    for (uint32_t i = 0; !exact && i < block->count; i++) {
        const st_run_entry *slot = slots[i];
        uint64_t offset = ret_places[i];
        while (offset != ST_NOWHERE && !same_key(set->records + offset, set->encoded.data + starts[i]))
            offset = (++slot)->hash == slots[i]->hash ? slot->position : ST_NOWHERE;
        ret_places[i] = offset == ST_NOWHERE ? ST_NOWHERE : pf_get_u64(set->records + offset);
    }
    return SLUICE_OK;
}

sluice_status st_key_set_find(st_key_set *set, const st_key_batch *batch, uint64_t *ret_places, sluice_error *err)
{
    PF_TRY(st_key_set_seal(set, err));
    for (uint32_t i = 0; i < batch->count; i += BLOCK) {
        const st_key_batch block = block_at(batch, i);
        PF_TRY(find_block(set, &block, ret_places + i, err));
    }
    return SLUICE_OK;
}

sluice_status st_key_set_filter(st_key_set *set, st_key_batch *batch, bool present, sluice_error *err)
{
    uint64_t places[BLOCK];
    uint32_t kept = 0;
    for (uint32_t i = 0; i < batch->count; i += BLOCK) {
        const st_key_batch block = block_at(batch, i);
        PF_TRY(st_key_set_find(set, &block, places, err));
        for (uint32_t k = 0; k < block.count; k++)
            if ((places[k] != ST_NOWHERE) == present)
                batch->rows[kept++] = block.rows[k];
    }
    batch->count = kept;
    return SLUICE_OK;
}
