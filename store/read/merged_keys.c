/* See merged_keys.h. The entries are sorted, and the first bits of a hash choose its **bucket** of them. */
#include "store/read/merged_keys.h"

#include "platform/array.h"
#include "platform/check.h"
#include "store/graph/caches.h"
#include "store/read/key_pass.h"
#include <stdlib.h>

#define ROWS_PER_PROBE 4u    /* that can be merged in the time of one probe of a fragment */
#define PROBES_MIN     1024u /* between two attempts to merge */
#define BUCKET_ROWS    16u   /* at most, on average; so many that `starts` stays in the processor's cache */

struct st_merged_keys {
    st_run_use use;
    uint32_t unique;
    st_graph *graph;
    uint64_t probes, next_attempt; /* of fragments that are not covered */
    uint32_t covered;
    unsigned shift;        /* from a hash to its bucket */
    st_run_entry *entries; /* their positions are places */
    uint32_t *starts;      /* of each bucket, and the end of the last */
    uint64_t bytes;
    pf_cache evictable;
    struct st_merged_keys *next;
};

static void evict(void *context)
{
    st_merged_keys *merged = context;
    free(merged->entries);
    free(merged->starts);
    merged->entries = NULL;
    merged->starts = NULL;
    merged->covered = 0;
    merged->probes = merged->next_attempt = 0;
    if (merged->bytes == 0)
        return;
    pf_budget_update(st_graph_budget(merged->graph, PF_FOR_LOOKUPS), &merged->bytes, 0);
    pf_cache_unregister(&merged->evictable);
}

void st_merged_keys_free(st_table_reader *reader)
{
    for (st_merged_keys *merged; (merged = reader->merged) != NULL; free(merged)) {
        reader->merged = merged->next;
        evict(merged);
    }
}

/* All but a last one that may grow (store/state/tail.h). */
static uint32_t count_mergeable(const st_table_list *list)
{
    return list->count - (list->count > 0 && list->fragments[list->count - 1].fragment.attached);
}

/* Appends those of the live rows. */
static sluice_status add_entries(st_merged_keys *merged, st_table_reader *reader, uint32_t fragment, uint32_t *count,
                                 sluice_error *err)
{
    const st_run_ref run = {.use = merged->use, .unique = merged->unique};
    st_run_entry *entries = NULL;
    uint64_t entry_count = 0;
    if (reader->list.dead_count[fragment] == reader->list.fragments[fragment].fragment.rows)
        return SLUICE_OK;
    const sluice_status status = st_reader_hash_rows(reader, fragment, &run, &entries, &entry_count, err);
    for (uint64_t i = 0; i < entry_count && status == SLUICE_OK; i++)
        if (!st_table_reader_row_is_dead(reader, fragment, entries[i].position))
            merged->entries[(*count)++] = (st_run_entry){entries[i].hash, ST_PLACE(fragment, entries[i].position)};
    free(entries);
    return status;
}

static sluice_status fill(st_merged_keys *merged, st_table_reader *reader, uint64_t rows, uint64_t buckets,
                          sluice_error *err)
{
    uint32_t count = 0;
    PF_TRY(PF_NEW(merged->entries, rows + 1, err));
    PF_TRY(PF_NEW(merged->starts, buckets + 1, err));
    for (uint32_t i = 0; i < count_mergeable(&reader->list); i++)
        PF_TRY(add_entries(merged, reader, i, &count, err));
    PF_ASSERT(count <= rows);
    PF_TRY(st_run_sort(merged->entries, count, err));
    for (uint32_t i = 0; i < count; i++)
        merged->starts[(merged->entries[i].hash >> merged->shift) + 1]++;
    for (uint64_t bucket = 0; bucket < buckets; bucket++)
        merged->starts[bucket + 1] += merged->starts[bucket];
    return SLUICE_OK;
}

static sluice_status merge_if_worthwhile(st_merged_keys *merged, st_table_reader *reader, sluice_error *err)
{
    pf_budget *budget = st_graph_budget(reader->graph, PF_FOR_LOOKUPS);
    uint64_t rows = 0, buckets = 2;
    unsigned shift = 63;
    for (uint32_t i = 0; i < reader->list.count; i++)
        rows += reader->list.fragments[i].fragment.rows;
    merged->next_attempt = merged->probes + PROBES_MIN;
    if (merged->probes < PROBES_MIN + rows / ROWS_PER_PROBE || rows >= UINT32_MAX)
        return SLUICE_OK;
    for (; buckets * BUCKET_ROWS < rows; shift--)
        buckets *= 2;
    const uint64_t bytes = rows * sizeof *merged->entries + buckets * sizeof *merged->starts;
    if (!pf_budget_has_room(budget, 2 * bytes)) /* sorting needs a copy */
        return SLUICE_OK;
    evict(merged);
    merged->shift = shift;
    const sluice_status status = fill(merged, reader, rows, buckets, err);
    if (status != SLUICE_OK) {
        evict(merged);
        return status;
    }
    merged->covered = count_mergeable(&reader->list);
    pf_budget_update(budget, &merged->bytes, bytes);
    pf_cache_register(&merged->evictable, budget, evict, merged);
    return SLUICE_OK;
}

/* A long bucket has a common value, for which the fragments' own runs are better. */
static void search(const st_merged_keys *merged, uint64_t hash, st_merged_matches *matches)
{
    const uint32_t *start = &merged->starts[hash >> merged->shift];
    const st_run_entry *first = &merged->entries[start[0]], *end = &merged->entries[start[1]];
    uint32_t below = 0, count = 0;
    if (end - first > 4 * BUCKET_ROWS)
        return;
    for (const st_run_entry *entry = first; entry < end; entry++) { /* no branch waits for memory */
        below += entry->hash < hash;
        count += entry->hash == hash;
    }
    if (count > ST_MERGED_MATCHES_MAX)
        return;
    for (; matches->count < count; matches->count++)
        matches->places[matches->count] = first[below + matches->count].position;
    matches->covered = merged->covered;
}

sluice_status st_merged_keys_find(st_table_reader *reader, st_run_use use, uint32_t unique, uint64_t hash,
                                  st_merged_matches *ret_matches, sluice_error *err)
{
    st_merged_keys *merged = reader->merged;
    PF_ASSERT(use == ST_RUN_KEY || use == ST_RUN_UNIQUE);
    while (merged && (merged->use != use || merged->unique != unique))
        merged = merged->next;
    if (!merged) {
        PF_TRY(PF_NEW(merged, 1, err));
        *merged = (st_merged_keys){.use = use, .unique = unique, .graph = reader->graph, .next = reader->merged};
        reader->merged = merged;
    }
    if (merged->probes > merged->next_attempt && merged->covered < count_mergeable(&reader->list))
        PF_TRY(merge_if_worthwhile(merged, reader, err));
    ret_matches->covered = ret_matches->count = 0;
    ret_matches->probes = &merged->probes;
    if (merged->covered > 0)
        search(merged, hash, ret_matches);
    return SLUICE_OK;
}
