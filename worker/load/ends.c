#include "worker/load/ends.h"

#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/pack/same_bytes.h"
#include "worker/load/texts.h"
#include <stdlib.h>
#include <string.h>

#define PART          6u /* of the process's memory goes into the table */
#define FILLED        4u /* a table has at least so many slots for each hash: up to half of them lie beyond the range */
#define NODES_PER_END 2u /* with more nodes than that, seeking each end in their runs is quicker */
#define STEPS_MAX     1024u /* from a slot to where its hash is: hashes that were made to collide are merged */

/* Open addressing by the leading bits of the place in the range: runs are sorted, so one walks through the table from
 * its beginning to its end. */
typedef struct table {
    uint64_t *slots; /* 0: free */
    uint64_t low, mask;
    unsigned shift;
    bool zero;        /* it has the hash 0 */
    bool undecided;   /* something did not fit into it, or was not found */
    uint32_t *places; /* per slot: of its key in `keys`; NULL: there is no need for them */
    pf_buffer keys;   /* each a u32 length and a text */
    uint64_t keys_max;
    wk_texts walked; /* the side whose runs are gone through */
} table;

/* The slot of a hash, or a free one where it would be; false: too far away. */
static inline bool find(const table *t, uint64_t hash, uint64_t *ret_slot)
{
    uint64_t slot = (hash - t->low) >> t->shift;

    for (unsigned steps = 0; steps < STEPS_MAX; steps++, slot++) {
        uint64_t there = t->slots[slot & t->mask];
        if (there == hash || there == 0) {
            *ret_slot = slot & t->mask;
            return true;
        }
    }
    return false;
}

/* ---- where a hash proves its key ---- */

static sluice_status add_hashes(void *context, uint32_t fragment, const st_run_entry *entries, uint64_t count,
                                sluice_error *err)
{
    table *t = context;
    uint64_t slot;

    (void)err;
    for (uint64_t i = 0; i < count && !t->undecided; i++) {
        if (wk_side_is_dead(t->walked.side, fragment, entries[i].position))
            continue;
        if (entries[i].hash == 0)
            t->zero = true;
        else if (find(t, entries[i].hash, &slot))
            t->slots[slot] = entries[i].hash;
        else
            t->undecided = true;
    }
    return SLUICE_OK;
}

static sluice_status seek_hashes(void *context, uint32_t fragment, const st_run_entry *entries, uint64_t count,
                                 sluice_error *err)
{
    table *t = context;

    (void)fragment, (void)err;
    for (uint64_t i = 0; i < count && !t->undecided; i++) {
        uint64_t hash = entries[i].hash, slot;
        if (i == 0 || hash != entries[i - 1].hash)
            t->undecided = hash ? !find(t, hash, &slot) || t->slots[slot] == 0 : !t->zero;
    }
    return SLUICE_OK;
}

/* ---- texts: of several with one hash the table has the last, and none with the hash 0 ---- */

static bool add_text(table *t, uint64_t hash, wk_span text)
{
    uint64_t slot;

    if (!find(t, hash, &slot) || t->keys.length + sizeof text.length + text.length > t->keys_max)
        return false;
    t->slots[slot] = hash;
    t->places[slot] = (uint32_t)t->keys.length;
    return pf_buffer_append(&t->keys, &text.length, sizeof text.length, NULL) == SLUICE_OK &&
           pf_buffer_append(&t->keys, text.bytes, text.length, NULL) == SLUICE_OK;
}

/* Finds all slots before it compares, so that the keys are fetched together. */
static bool has_texts(const table *t, const st_run_entry *entries, const wk_span *texts, uint32_t count)
{
    const uint8_t *keys[WK_TEXTS_AT_ONCE];
    uint64_t slot;

    for (uint32_t i = 0; i < count; i++) {
        if (!find(t, entries[i].hash, &slot) || t->slots[slot] == 0)
            return false;
        keys[i] = t->keys.data + t->places[slot];
        __builtin_prefetch(keys[i]);
    }
    for (uint32_t i = 0; i < count; i++)
        if (pf_get_u32(keys[i]) != texts[i].length ||
            !st_same_bytes(keys[i] + sizeof texts[i].length, texts[i].bytes, texts[i].length))
            return false;
    return true;
}

static sluice_status each_text(table *t, bool adds, uint32_t fragment, const st_run_entry *entries, uint64_t count,
                               sluice_error *err)
{
    wk_span texts[WK_TEXTS_AT_ONCE];

    for (uint32_t some; count > 0 && !t->undecided; entries += some, count -= some) {
        some = count < WK_TEXTS_AT_ONCE ? (uint32_t)count : WK_TEXTS_AT_ONCE;
        for (uint32_t i = 0; i < some; i++) {
            uint64_t slot = (entries[i].hash - t->low) >> t->shift & t->mask;
            __builtin_prefetch(&t->slots[slot]);
            __builtin_prefetch(&t->places[slot]);
        }
        PF_TRY(wk_texts_get(&t->walked, fragment, entries, some, texts, err));
        if (!adds)
            t->undecided = !has_texts(t, entries, texts, some);
        for (uint32_t i = 0; adds && i < some && !t->undecided; i++)
            if (!wk_side_is_dead(t->walked.side, fragment, entries[i].position))
                t->undecided = !add_text(t, entries[i].hash, texts[i]);
    }
    return SLUICE_OK;
}

static sluice_status add_texts(void *context, uint32_t fragment, const st_run_entry *entries, uint64_t count,
                               sluice_error *err)
{
    return each_text(context, true, fragment, entries, count, err);
}

static sluice_status seek_texts(void *context, uint32_t fragment, const st_run_entry *entries, uint64_t count,
                                sluice_error *err)
{
    return each_text(context, false, fragment, entries, count, err);
}

/* ---- the whole ---- */

/* Slots for so many nodes; false: there is no memory for them. */
static bool make_table(table *t, uint64_t nodes, wk_range range, bool by_text)
{
    uint64_t memory = pf_memory_part(PART, 0, UINT32_MAX), slots = 1;
    uint64_t slot_bytes = sizeof *t->slots + (by_text ? sizeof *t->places : 0);
    unsigned bits = 0, range_bits = range.high > range.low ? 64 - (unsigned)__builtin_clzll(range.high - range.low) : 0;

    for (; slots / FILLED <= nodes; slots *= 2, bits++)
        if (2 * slots * slot_bytes > memory)
            return false;
    t->shift = range_bits > bits ? range_bits - bits : 0;
    t->low = range.low;
    t->mask = slots - 1;
    t->keys_max = memory / 2; /* a buffer doubles */
    t->slots = calloc(slots, slot_bytes);
    if (!t->slots)
        return false;
    pf_memory_to_fill(t->slots, slots * slot_bytes);
    t->places = by_text ? (uint32_t *)(void *)(t->slots + slots) : NULL;
    return true;
}

static sluice_status walk(table *t, wk_side *side, const wk_run_plan *plan, wk_range range, wk_block_fn *each,
                          sluice_error *err)
{
    if (!side || t->undecided)
        return SLUICE_OK;
    t->walked = (wk_texts){.side = side, .plan = plan};
    sluice_status status = wk_stream_blocks(side, plan->use, range, each == seek_hashes, each, t, err);
    wk_texts_free(&t->walked);
    return status;
}

static sluice_status check_piece(const wk_ends *ends, bool *ret_there, sluice_error *err)
{
    table t = {0};
    uint64_t nodes[2] = {0, 0}, edges = 0;
    sluice_status status;

    *ret_there = false;
    PF_TRY(wk_stream_entries(ends->edges, ends->end->use, ends->range, &edges, err));
    for (unsigned i = 0; i < 2 && ends->nodes[i]; i++)
        PF_TRY(wk_stream_entries(ends->nodes[i], ST_RUN_KEY, ends->range, &nodes[i], err));
    uint64_t all = nodes[0] + nodes[1];
    if (all / NODES_PER_END > edges || !make_table(&t, all, ends->range, ends->by_text))
        return SLUICE_OK;
    for (unsigned i = 0; i < 2; i++)
        PF_GOTO(status, done,
                walk(&t, ends->nodes[i], ends->key, ends->range, ends->by_text ? add_texts : add_hashes, err));
    PF_GOTO(status, done, walk(&t, ends->edges, ends->end, ends->range, ends->by_text ? seek_texts : seek_hashes, err));
    *ret_there = !t.undecided;
done:
    free(t.slots);
    pf_buffer_free(&t.keys);
    return status;
}

sluice_status wk_ends_are_there(const wk_ends *ends, bool *ret_there, sluice_error *err)
{
    uint64_t width = (ends->range.high - ends->range.low) / ends->pieces; /* of a piece, less one */
    wk_ends piece = *ends;

    for (;; piece.range.low = piece.range.high + 1) {
        piece.range.high = ends->range.high - piece.range.low > width ? piece.range.low + width : ends->range.high;
        PF_TRY(check_piece(&piece, ret_there, err));
        if (!*ret_there || piece.range.high == ends->range.high)
            return SLUICE_OK;
    }
}
