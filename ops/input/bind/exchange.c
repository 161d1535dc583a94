/*
 * Files, lists and indexes of a binding (exchange.h).
 *
 *   list   for each run: the start of each partition and their end, as uint32_t and padded; then its entries
 *   table  the number of buckets; the start of each and their end, padded likewise; then the entries
 */
#include "ops/input/bind/exchange.h"
#include "coord/pool/phase.h"
#include "platform/files/spill.h"
#include <stdio.h>

#define FLUSH_BYTES       ((size_t)1 << 20)
#define PARTITION_ENTRIES (1u << 18)
#define PARTITIONS_MAX    1024u
#define CACHE_LINE        64u
#define AHEAD_ENTRIES     ((size_t)16)

static_assert(sizeof(bind_entry) == 32, "an entry has no padding");

/* ---- files ---- */

void bind_file_name(uint32_t binding, const char *kind, uint32_t task, char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, "b%u-%s-%u" WK_SCRATCH, binding, kind, task);
}

void bind_file_begin(bind_file *file, const wk_spool *spool, uint32_t binding, const char *kind, uint32_t task)
{
    *file = (bind_file){.spool = spool};
    bind_file_name(binding, kind, task, file->name);
}

static sluice_status write_bytes(bind_file *file, const void *bytes, size_t length, sluice_error *err)
{
    if (length == 0)
        return SLUICE_OK;
    if (!file->file.file)
        PF_TRY(wk_spool_begin(file->spool, file->name, &file->file, err));
    return wk_spool_append(&file->file, bytes, length, err);
}

static sluice_status bind_file_flush(bind_file *file, sluice_error *err)
{
    PF_TRY(write_bytes(file, file->pending.data, file->pending.length, err));
    file->pending.length = 0;
    return SLUICE_OK;
}

sluice_status bind_file_put(bind_file *file, const void *bytes, size_t length, sluice_error *err)
{
    if (length == 0)
        return SLUICE_OK;
    if (file->pending.length + length > FLUSH_BYTES)
        PF_TRY(bind_file_flush(file, err));
    return length >= FLUSH_BYTES / 4 && file->pending.length == 0
               ? write_bytes(file, bytes, length, err)
               : pf_buffer_append(&file->pending, bytes, length, err);
}

sluice_status bind_file_end(bind_file *file, sluice_status status, sluice_error *err)
{
    bool is_first = true;

    if (status == SLUICE_OK)
        status = bind_file_flush(file, err);
    if (file->file.file && status == SLUICE_OK)
        status = wk_spool_end(&file->file, &is_first, err);
    else if (file->file.file)
        wk_spool_abandon(&file->file);
    pf_buffer_free(&file->pending);
    *file = (bind_file){.has_lost = !is_first};
    return status;
}

sluice_status bind_file_map(const wk_spool *spool, uint32_t binding, const char *kind, uint32_t task, pf_map *ret_map,
                            sluice_error *err)
{
    char name[WK_SPOOL_NAME], path[WK_SPOOL_PATH];
    pf_file *file = NULL;
    bool found = false;

    *ret_map = (pf_map){0};
    bind_file_name(binding, kind, task, name);
    PF_TRY(wk_spool_has(spool, name, &found, err));
    if (!found)
        return SLUICE_OK;
    wk_spool_path(spool, name, path);
    PF_TRY(pf_open(spool->volume, path, PF_READ, &file, err));
    const sluice_status status = pf_map_file(file, ret_map, err);
    (void)pf_close(file, NULL); /* only read */
    return status;
}

sluice_status bind_fail_missing_file(sluice_error *err)
{
    return pf_fail(err, SLUICE_IO, "a temporary file of the load is missing or truncated");
}

typedef struct removal {
    const wk_spool *spool;
    char prefix[WK_SPOOL_NAME];
} removal;

static sluice_status remove_file(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const removal *of = context;
    char path[WK_SPOOL_PATH];

    if (kind != PF_KIND_FILE || strncmp(name, of->prefix, strlen(of->prefix)) != 0 || strlen(name) >= WK_SPOOL_NAME)
        return SLUICE_OK;
    wk_spool_path(of->spool, name, path);
    return pf_remove_if_there(of->spool->volume, path, err);
}

sluice_status bind_files_remove(const wk_spool *spool, uint32_t binding, sluice_error *err)
{
    removal of = {.spool = spool};

    (void)snprintf(of.prefix, sizeof of.prefix, "b%u-", binding);
    return pf_list(spool->volume, spool->folder, remove_file, &of, err);
}

/* ---- lists ---- */

uint32_t bind_partitions_for(uint64_t entries)
{
    const uint64_t each = co_task_work(PARTITION_ENTRIES);
    const uint64_t most = each == PARTITION_ENTRIES ? PARTITIONS_MAX : 3; /* in tests, a few are enough */

    return (uint32_t)(entries / each < most ? entries / each + 1 : most);
}

void bind_exchange_fit(bind_exchange *lists, uint64_t entries)
{
    const uint32_t wanted = bind_partitions_for(entries);

    lists->span = wanted < lists->partitions ? lists->partitions / wanted : 1;
    while (lists->partitions % lists->span != 0)
        lists->span--;
}

static size_t starts_bytes(size_t count)
{
    return (count * sizeof(uint32_t) + CACHE_LINE - 1) / CACHE_LINE * CACHE_LINE;
}

/* Turns counts, of which the first is unused, into the start of each one. Placing the entries then makes them the ends. */
static void sum_counts(uint32_t *starts, uint32_t count)
{
    for (uint32_t i = 1, sum = 0; i <= count; i++) {
        const uint32_t own = starts[i];
        starts[i] = sum;
        sum += own;
    }
}

sluice_status bind_list_flush(bind_list *list, sluice_error *err)
{
    const size_t head = starts_bytes((size_t)list->partitions + 1), bytes = head + list->run.count * sizeof(bind_entry);
    const bind_entry *end = list->run.items + list->run.count;
    pf_buffer *out = &list->file.pending;

    if (list->run.count == 0)
        return SLUICE_OK;
    PF_ASSERT(out->length == 0 && list->partitions > 0);
    PF_TRY(pf_buffer_reserve(out, bytes, err));
    uint32_t *starts = memset(out->data, 0, head);
    bind_entry *sorted = (void *)(out->data + head);
    for (const bind_entry *entry = list->run.items; entry < end; entry++)
        starts[bind_partition_of(entry->hash, list->partitions) + 1]++;
    sum_counts(starts, list->partitions);
    for (const bind_entry *entry = list->run.items; entry < end; entry++)
        sorted[starts[bind_partition_of(entry->hash, list->partitions) + 1]++] = *entry;
    out->length = bytes;
    list->run.count = 0;
    return bind_file_flush(&list->file, err);
}

sluice_status bind_list_end(bind_list *list, sluice_status status, sluice_error *err)
{
    if (status == SLUICE_OK)
        status = bind_list_flush(list, err);
    status = bind_file_end(&list->file, status, err);
    free(list->run.items);
    *list = (bind_list){0};
    return status;
}

/* ---- gathering a partition ---- */

typedef struct gathering {
    pf_map *lists;
    PF_ARRAY(bind_entries) ranges; /* of the partition, in all runs */
    size_t count;
} gathering;

static sluice_status add_runs(gathering *all, const pf_map *list, const bind_exchange *lists, uint32_t partition,
                              sluice_error *err)
{
    const uint32_t first = partition * lists->span;
    const size_t head = starts_bytes((size_t)lists->partitions + 1);

    for (size_t at = 0; at < list->length;) {
        const uint32_t *starts = (const void *)(list->data + at);
        const bind_entry *entries = (const void *)(list->data + at + head);
        const bind_entries range = {entries + starts[first], starts[first + lists->span] - starts[first]};
        at += head + starts[lists->partitions] * sizeof *entries;
        PF_ALWAYS(at <= list->length);
        if ((all->count += range.count) > UINT32_MAX / 2)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a load by label has too many rows with equal values");
        PF_TRY(PF_ARRAY_PUSH(&all->ranges, err, range));
    }
    return SLUICE_OK;
}

static int compare_hashes(const bind_entry *a, const bind_entry *b)
{
    if (a->hash != b->hash)
        return a->hash < b->hash ? -1 : 1;
    return (a->check > b->check) - (a->check < b->check);
}

static int compare_entries(const void *left, const void *right)
{
    const bind_entry *a = left, *b = right;
    const int order = compare_hashes(a, b);

    if (order != 0 || a->place != b->place)
        return order != 0 ? order : a->place < b->place ? -1 : 1;
    return a->type != b->type ? (int)a->type - (int)b->type : (int)a->rule - (int)b->rule;
}

static void sort_bucket(bind_entry *entries, uint32_t count)
{
    if (count > BIND_FEW_ENTRIES) {
        pf_items_sort(entries, count, sizeof *entries, compare_entries);
        return;
    }
    for (uint32_t i = 1, at; i < count; i++) {
        const bind_entry moved = entries[i];
        for (at = i; at > 0 && compare_entries(&entries[at - 1], &moved) > 0; at--)
            entries[at] = entries[at - 1];
        entries[at] = moved;
    }
}

static void view_table(bind_table *table, const void *bytes)
{
    table->buckets = *(const uint32_t *)bytes;
    table->starts = (const uint32_t *)bytes + 1;
    table->entries = (const void *)((const uint8_t *)bytes + starts_bytes((size_t)table->buckets + 2));
    table->count = table->starts[table->buckets];
}

/* The buckets are sorted. */
static void drop_repeats(uint32_t *starts, uint32_t buckets, bind_entry *entries)
{
    for (uint32_t i = 0, at = 0, kept = 0; i < buckets; i++) {
        for (; at < starts[i + 1]; at++)
            if (kept == 0 || memcmp(&entries[kept - 1], &entries[at], sizeof *entries) != 0)
                entries[kept++] = entries[at];
        starts[i + 1] = kept;
    }
}

/* A table is larger than the processor's cache, so this fetches the bucket of a later entry, and then its place. */
static void place_entries(bind_entries range, uint32_t *starts, uint32_t buckets, bind_entry *entries)
{
    for (size_t i = 0; i < range.count; i++) {
        if (i + 2 * AHEAD_ENTRIES < range.count) {
            bind_prefetch(&starts[bind_bucket_of(range.items[i + 2 * AHEAD_ENTRIES].hash, buckets) + 1]);
            bind_prefetch(&entries[starts[bind_bucket_of(range.items[i + AHEAD_ENTRIES].hash, buckets) + 1]]);
        }
        entries[starts[bind_bucket_of(range.items[i].hash, buckets) + 1]++] = range.items[i];
    }
}

static sluice_status make_table(const gathering *all, bool has_repeats, bind_table *table, sluice_error *err)
{
    const uint32_t buckets = (uint32_t)(all->count + 1);
    const size_t head = starts_bytes((size_t)buckets + 2);
    const bind_entries *end = all->ranges.items + all->ranges.count;

    table->bytes = head + all->count * sizeof(bind_entry);
    PF_TRY(pf_work_area_new(table->bytes, &table->block, err));
    uint32_t *starts = (uint32_t *)table->block + 1;
    bind_entry *entries = (void *)((uint8_t *)table->block + head);
    starts[-1] = buckets;
    for (const bind_entries *range = all->ranges.items; range < end; range++)
        for (size_t i = 0; i < range->count; i++)
            starts[bind_bucket_of(range->items[i].hash, buckets) + 1]++;
    sum_counts(starts, buckets);
    for (const bind_entries *range = all->ranges.items; range < end; range++)
        place_entries(*range, starts, buckets, entries);
    for (uint32_t i = 0; i < buckets; i++)
        sort_bucket(entries + starts[i], starts[i + 1] - starts[i]);
    if (has_repeats)
        drop_repeats(starts, buckets, entries);
    view_table(table, table->block);
    return SLUICE_OK;
}

sluice_status bind_table_gather(const bind_exchange *lists, uint32_t partition, bind_table *ret_table,
                                sluice_error *err)
{
    gathering all = {0};
    sluice_status status = SLUICE_OK;

    *ret_table = (bind_table){0};
    PF_TRY(PF_NEW(all.lists, lists->tasks, err));
    for (uint32_t task = 0; task < lists->tasks; task++) {
        PF_GOTO(status, done, bind_file_map(lists->spool, lists->binding, lists->kind, task, &all.lists[task], err));
        PF_GOTO(status, done, add_runs(&all, &all.lists[task], lists, partition, err));
    }
    status = make_table(&all, lists->has_repeats, ret_table, err);
done:
    for (uint32_t task = 0; task < lists->tasks; task++)
        pf_unmap(&all.lists[task]);
    free(all.lists);
    free(all.ranges.items);
    return status;
}

sluice_status bind_lists_remove(const bind_exchange *lists, sluice_error *err)
{
    char name[WK_SPOOL_NAME], path[WK_SPOOL_PATH];

    for (uint32_t task = 0; task < lists->tasks; task++) {
        bind_file_name(lists->binding, lists->kind, task, name);
        wk_spool_path(lists->spool, name, path);
        PF_TRY(pf_remove_if_there(lists->spool->volume, path, err));
    }
    return SLUICE_OK;
}

void bind_table_free(bind_table *table)
{
    pf_work_area_free(table->block, table->bytes);
    pf_unmap(&table->map);
}

/* ---- indexes ---- */

static const char *index_kind(const bind_exchange *lists, char kind[WK_SPOOL_NAME / 2])
{
    (void)snprintf(kind, WK_SPOOL_NAME / 2, "%s-index", lists->kind);
    return kind;
}

sluice_status bind_index_write(const bind_exchange *lists, uint32_t partition, sluice_error *err)
{
    char kind[WK_SPOOL_NAME / 2], name[WK_SPOOL_NAME];
    bind_table table;

    bind_file_name(lists->binding, index_kind(lists, kind), partition, name);
    sluice_status status = bind_table_gather(lists, partition, &table, err);
    if (status == SLUICE_OK)
        status = wk_spool_put(lists->spool, name, table.block, table.bytes, NULL, err);
    bind_table_free(&table);
    return status;
}

sluice_status bind_index_open(const bind_exchange *lists, bind_index *ret_index, sluice_error *err)
{
    char kind[WK_SPOOL_NAME / 2];

    *ret_index = (bind_index){0};
    PF_TRY(PF_NEW(ret_index->tables, bind_table_count(lists), err));
    ret_index->partitions = bind_table_count(lists);
    for (uint32_t i = 0; i < ret_index->partitions; i++) {
        bind_table *table = &ret_index->tables[i];
        PF_TRY(bind_file_map(lists->spool, lists->binding, index_kind(lists, kind), i, &table->map, err));
        if (table->map.length == 0)
            return bind_fail_missing_file(err);
        view_table(table, table->map.data);
        table->first = ret_index->count;
        ret_index->count += table->count;
    }
    return SLUICE_OK;
}

void bind_index_close(bind_index *index)
{
    for (uint32_t i = 0; i < index->partitions; i++)
        bind_table_free(&index->tables[i]);
    free(index->tables);
    *index = (bind_index){0};
}

/* The first entry in [first, end) that is above the sought one, or with `least` 0 not below it. */
static const bind_entry *find_bound(const bind_entry *first, const bind_entry *end, const bind_entry *sought, int least)
{
    while (end - first > BIND_FEW_ENTRIES) {
        const bind_entry *middle = first + (end - first) / 2;
        if (compare_hashes(middle, sought) < least)
            first = middle + 1;
        else
            end = middle;
    }
    while (first < end && compare_hashes(first, sought) < least)
        first++;
    return first;
}

bind_entries bind_search_bucket(bind_entries bucket, const bind_entry *sought)
{
    const bind_entry *end = bucket.items + bucket.count, *first = find_bound(bucket.items, end, sought, 0);
    return (bind_entries){first, (size_t)(find_bound(first, end, sought, 1) - first)};
}
