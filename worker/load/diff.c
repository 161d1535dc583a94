/*
 * The slices of a difference, and the join of their fingerprints (see diff.h).
 *
 * The staged side of a range of buckets is counted by identity, and the stored side streams past it. So memory depends on
 * the distinct identities, however often one repeats.
 */
#include "worker/load/diff.h"

#include "platform/blocks.h"
#include "platform/check.h"
#include "store/read/reader.h"
#include <inttypes.h>
#include <stdio.h>

#define BUCKETS_MAX 65536u
#define AHEAD       16u /* fingerprints whose slots are prefetched */

/* ---- slices ---- */

static uint32_t slices_of(const wk_diff *diff, const wk_diff_side *side)
{
    return (uint32_t)((side->starts[side->fragments] + diff->slice_rows - 1) / diff->slice_rows);
}

sluice_status wk_diff_open(wk_diff *diff, sluice_error *err)
{
    wk_diff_side *staged = &diff->staged, *stored = &diff->stored;

    staged->fragments = diff->catalogue->count;
    stored->fragments = diff->reader->list.count;
    PF_TRY(PF_NEW(staged->starts, (size_t)staged->fragments + 1, err));
    PF_TRY(PF_NEW(stored->starts, (size_t)stored->fragments + 1, err));
    for (uint32_t i = 0; i < staged->fragments; i++) {
        const wk_staged *item = &diff->catalogue->items[i];
        staged->starts[i + 1] = staged->starts[i] + (item->table == diff->type->table ? item->add.fragment.rows : 0);
    }
    for (uint32_t i = 0; i < stored->fragments; i++) {
        const uint64_t rows = diff->reader->list.fragments[i].fragment.rows;
        stored->starts[i + 1] = stored->starts[i] + (diff->reader->list.dead_count[i] < rows ? rows : 0);
    }
    const uint32_t stored_slices = slices_of(diff, stored);
    stored->first_slice = staged->end_slice = stored_slices > 0 || diff->filter ? slices_of(diff, staged) : 0;
    stored->end_slice = diff->slice_count = stored->first_slice + stored_slices;
    if (stored_slices > 0)
        diff->buckets = diff->slice_count < BUCKETS_MAX ? diff->slice_count : BUCKETS_MAX;
    return PF_NEW(diff->slices, diff->slice_count, err);
}

void wk_diff_close(wk_diff *diff)
{
    free(diff->staged.starts);
    free(diff->stored.starts);
    free(diff->slices);
}

void wk_diff_file(const wk_diff *diff, uint32_t slice, char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, "prints-%u-%" PRIu64 "-%u" WK_SCRATCH, diff->plan, diff->type->table,
                   slice);
}

uint64_t wk_diff_place(const wk_diff_side *side, uint64_t row)
{
    uint32_t low = 0, high = side->fragments;

    PF_ALWAYS(row < side->starts[side->fragments]);
    while (high - low > 1) {
        const uint32_t middle = low + (high - low) / 2;
        if (side->starts[middle] <= row)
            low = middle;
        else
            high = middle;
    }
    return wk_row_code(low, row - side->starts[low]);
}

uint64_t wk_diff_selected(const wk_diff *diff, const wk_diff_side *side)
{
    uint64_t rows = 0;

    for (uint32_t i = side->first_slice; i < side->end_slice; i++)
        rows += diff->slices[i].selected;
    return rows;
}

/* One for each bucket, unless a filter has left few rows. */
uint32_t wk_diff_joins(const wk_diff *diff)
{
    if (diff->buckets == 0)
        return 0;
    const uint64_t rows = wk_diff_selected(diff, &diff->staged) + wk_diff_selected(diff, &diff->stored);
    const uint64_t joins = 2 * rows / diff->slice_rows + 1;
    return joins < diff->buckets ? (uint32_t)joins : diff->buckets;
}

/* ---- the staged identities ---- */

typedef struct identity {
    uint64_t low;
    uint32_t high;
    bool repeated;
    uint64_t values, row; /* of its first staged row */
    uint64_t unmatched;   /* staged rows */
} identity;

typedef struct joining {
    const wk_diff *diff;
    bool keyed;
    uint32_t first_bucket, end_bucket;
    identity *identities; /* one block with the slots */
    uint32_t *slots;      /* open addressing: an index into `identities`, plus 1 */
    size_t count, room, mask;
    pf_buffer bytes;
    wk_events *changes;
    st_row_set *removed;
} joining;

static inline uint32_t *find_slot(const joining *j, uint64_t low, uint32_t high)
{
    for (size_t slot = low & j->mask;; slot = (slot + 1) & j->mask) {
        const uint32_t found = j->slots[slot];
        if (found == 0 || (j->identities[found - 1].low == low && j->identities[found - 1].high == high))
            return &j->slots[slot];
    }
}

static size_t block_bytes(const joining *j)
{
    return j->room * sizeof *j->identities + (j->mask + 1) * sizeof *j->slots;
}

/* For so many more identities, with at least two of three slots free. */
static sluice_status make_room(joining *j, size_t more, sluice_error *err)
{
    const joining old = *j;

    if (j->identities && more <= j->room - j->count)
        return SLUICE_OK;
    j->room = j->count + more + (j->count + more) / 8;
    PF_ALWAYS(j->room < UINT32_MAX);
    while (j->mask / 3 <= j->room)
        j->mask = 2 * j->mask + 1;
    j->identities = pf_block_take(block_bytes(j));
    if (!j->identities) {
        *j = old;
        return pf_fail_memory(err);
    }
    j->slots = (uint32_t *)(void *)(j->identities + j->room);
    memset(j->slots, 0, (j->mask + 1) * sizeof *j->slots);
    for (size_t i = 0; old.identities && i < j->count; i++) {
        j->identities[i] = old.identities[i];
        *find_slot(j, j->identities[i].low, j->identities[i].high) = (uint32_t)i + 1;
    }
    pf_block_give(old.identities, block_bytes(&old));
    return SLUICE_OK;
}

/* ---- passes over a side ---- */

typedef enum pass { COUNT_STAGED, MATCH_STORED, ADD_REPEATED, FIND_STAGED } pass;

/* `stored` may be WK_DIFF_NO_ROW. */
static sluice_status report(joining *j, uint64_t staged, uint64_t stored, sluice_error *err)
{
    const bool updates = stored != WK_DIFF_NO_ROW;
    const uint64_t place = wk_diff_place(&j->diff->staged, staged);
    const uint64_t other = updates ? wk_diff_place(&j->diff->stored, stored) : 0;
    const wk_event event = {.item = (uint32_t)(place >> 32),
                            .position = (uint32_t)place,
                            .has_other = updates,
                            .other_in_base = updates,
                            .other_item = (uint32_t)(other >> 32),
                            .other_position = (uint32_t)other};
    return wk_events_add(j->changes, &event, err);
}

static inline sluice_status visit(joining *j, pass which, const wk_fingerprint *print, uint64_t row, sluice_error *err)
{
    uint32_t *slot = find_slot(j, print->low, print->high);
    PF_ASSERT(j->identities);
    identity *found = *slot ? &j->identities[*slot - 1] : NULL;

    if (which == COUNT_STAGED && found) {
        found->repeated = true;
        found->unmatched++;
    } else if (which == COUNT_STAGED) {
        j->identities[j->count++] = (identity){print->low, print->high, false, print->values, row, 1};
        *slot = (uint32_t)j->count;
    } else if (which == MATCH_STORED) {
        if (!found || found->unmatched == 0 || (j->keyed && found->repeated))
            return st_row_set_add(j->removed, wk_diff_place(&j->diff->stored, row), err);
        found->unmatched--;
        if (found->values != print->values)
            return report(j, found->row, row, err);
    } else if (which == FIND_STAGED && found) {
        found->values = print->values;
        found->row = row;
    } else if (found && found->unmatched > 0) {
        found->unmatched--;
        return report(j, row, WK_DIFF_NO_ROW, err);
    }
    return SLUICE_OK;
}

/* Reads the join's fingerprints of one slice into j->bytes. */
static sluice_status read_slice(joining *j, uint32_t slice, sluice_error *err)
{
    const size_t size = wk_fingerprint_size(j->diff->type), buckets = j->end_bucket - j->first_bucket;
    char name[WK_SPOOL_NAME];
    uint32_t first, end;

    wk_diff_file(j->diff, slice, name);
    PF_TRY(wk_spool_get_range(j->diff->spool, name, j->first_bucket * sizeof first, (buckets + 1) * sizeof first,
                              &j->bytes, err));
    memcpy(&first, j->bytes.data, sizeof first);
    memcpy(&end, j->bytes.data + buckets * sizeof end, sizeof end);
    PF_ALWAYS(first <= end);
    j->bytes.length = 0;
    const uint64_t offset = ((uint64_t)j->diff->buckets + 1) * sizeof first + first * size;
    return first == end ? SLUICE_OK
                        : wk_spool_get_range(j->diff->spool, name, offset, (end - first) * size, &j->bytes, err);
}

static inline wk_fingerprint print_at(const joining *j, size_t size, size_t i)
{
    wk_fingerprint print = {0};

    memcpy(&print, j->bytes.data + i * size, offsetof(wk_fingerprint, values));
    if (j->keyed)
        memcpy(&print.values, j->bytes.data + i * size + offsetof(wk_fingerprint, values), sizeof print.values);
    return print;
}

static sluice_status run_pass(joining *j, pass which, sluice_error *err)
{
    const wk_diff_side *side = which == MATCH_STORED ? &j->diff->stored : &j->diff->staged;
    const size_t size = wk_fingerprint_size(j->diff->type);

    for (uint32_t slice = side->first_slice; slice < side->end_slice; slice++) {
        if (j->diff->slices[slice].selected == 0)
            continue;
        PF_TRY(read_slice(j, slice, err));
        const size_t count = j->bytes.length / size;
        const uint64_t first = (slice - side->first_slice) * j->diff->slice_rows;
        if (which == COUNT_STAGED)
            PF_TRY(make_room(j, count, err));
        for (size_t i = 0; i < count; i++) {
            const wk_fingerprint print = print_at(j, size, i);
            if (i + AHEAD < count)
                __builtin_prefetch(&j->slots[print_at(j, size, i + AHEAD).low & j->mask]);
            PF_TRY(visit(j, which, &print, first + print.row, err));
        }
    }
    return SLUICE_OK;
}

static sluice_status run_join(joining *j, sluice_error *err)
{
    const uint64_t staged = wk_diff_selected(j->diff, &j->diff->staged);
    bool repeated = false;

    PF_TRY(make_room(j, staged / j->diff->buckets * (j->end_bucket - j->first_bucket), err));
    PF_TRY(run_pass(j, COUNT_STAGED, err));
    PF_TRY(run_pass(j, MATCH_STORED, err));
    for (size_t i = 0; i < j->count; i++) {
        identity *left = &j->identities[i];
        repeated |= left->unmatched > 0 && left->repeated;
        if (left->unmatched == 0 || left->repeated)
            continue;
        left->unmatched = 0;
        PF_TRY(report(j, left->row, WK_DIFF_NO_ROW, err));
    }
    return repeated ? run_pass(j, ADD_REPEATED, err) : SLUICE_OK;
}

sluice_status wk_diff_join(const wk_diff *diff, uint32_t join, wk_events *changes, st_row_set *removed,
                           sluice_error *err)
{
    const uint64_t joins = wk_diff_joins(diff);

    PF_ALWAYS(join < joins);
    joining j = {.diff = diff,
                 .keyed = wk_type_has_key(diff->type),
                 .first_bucket = (uint32_t)((uint64_t)diff->buckets * join / joins),
                 .end_bucket = (uint32_t)((uint64_t)diff->buckets * (join + 1) / joins),
                 .changes = changes,
                 .removed = removed};
    sluice_status status = run_join(&j, err);

    pf_block_give(j.identities, block_bytes(&j));
    pf_buffer_free(&j.bytes);
    return status;
}

/* ---- single identities ---- */

#define SPARSE 16u /* nearly every staged row misses, which is fastest in an empty table */

static sluice_status find_in_bucket(joining *j, wk_diff_row *rows, size_t count, sluice_error *err)
{
    PF_TRY(make_room(j, count * SPARSE + 64, err));
    for (size_t i = 0; i < count; i++) {
        const wk_fingerprint *print = &rows[i].print;
        j->identities[j->count++] = (identity){.low = print->low, .high = print->high, .row = WK_DIFF_NO_ROW};
        *find_slot(j, print->low, print->high) = (uint32_t)j->count;
    }
    PF_TRY(run_pass(j, FIND_STAGED, err));
    for (size_t i = 0; i < count; i++) {
        const identity *found = &j->identities[i];
        rows[i].print.values = found->values;
        rows[i].place = found->row == WK_DIFF_NO_ROW ? WK_DIFF_NO_ROW : wk_diff_place(&j->diff->staged, found->row);
    }
    return SLUICE_OK;
}

sluice_status wk_diff_find_staged(const wk_diff *diff, wk_diff_row *rows, size_t count, sluice_error *err)
{
    pf_buffer bytes = {0};
    sluice_status status = SLUICE_OK;

    for (size_t first = 0, end = 0; first < count && status == SLUICE_OK; first = end) {
        const uint32_t bucket = rows[first].bucket;
        joining j = {.diff = diff,
                     .keyed = wk_type_has_key(diff->type),
                     .first_bucket = bucket,
                     .end_bucket = bucket + 1,
                     .bytes = bytes};
        while (end < count && rows[end].bucket == bucket)
            end++;
        status = find_in_bucket(&j, rows + first, end - first, err);
        pf_block_give(j.identities, block_bytes(&j));
        bytes = j.bytes;
    }
    pf_buffer_free(&bytes);
    return status;
}
