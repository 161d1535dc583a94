/*
 * See memos.h. The words of a memo:
 *
 *   of `_extra`     positions, ascending
 *   of a fragment   for each bucket, and once more: where its entries start; then the entries, each a position with bits
 *                   of its hash above it
 *   of the log      for each bucket: the number of its last link, from 1
 */
#include "store/read/memos.h"
#include "platform/process/memory.h"
#include "store/fragment/fragment_columns.h"
#include "store/read/filter_build.h"
#include "store/read/reader.h"
#include "store/schema/extra.h"
#include <stdatomic.h>

#define IDLE_BYTES  ((size_t)256 << 20)
#define BUCKET_ROWS 4u
#define SEARCH_ROWS 128u /* that are hashed in the time of a search that examines none */

typedef struct log_link {
    uint64_t hash, place;
    uint32_t previous; /* in its bucket */
} log_link;

typedef struct st_memo {
    pf_xxh128 key;
    struct st_memo *next;
    PF_ARRAY(uint32_t) words;
    uint32_t buckets;
    bool complete;  /* of a fragment; its words then count in held_bytes */
    uint64_t spent; /* by searches without it, in rows */
    /* Of the log: */
    uint32_t known;           /* fragments of the list */
    PF_ARRAY(uint32_t) files; /* those among them that are not in the log */
    PF_ARRAY(log_link) links;
} st_memo;

static atomic_size_t held_bytes;

static size_t bytes_of(const st_memo *memo)
{
    return memo->complete ? memo->words.count * sizeof *memo->words.items : 0;
}

static void complete(st_memo *memo)
{
    memo->complete = true;
    held_bytes += bytes_of(memo);
}

static void free_list(st_memo **list)
{
    for (st_memo *memo; (memo = *list); free(memo)) {
        *list = memo->next;
        held_bytes -= bytes_of(memo);
        free(memo->words.items);
        free(memo->files.items);
        free(memo->links.items);
    }
}

void st_memos_free(st_table_reader *reader)
{
    free_list(&reader->memos);
    for (uint32_t i = 0; reader->opened && i < reader->list.count; i++)
        free_list(&reader->opened[i].memos);
}

void st_memos_trim(st_table_reader *reader)
{
    if (held_bytes > pf_memory_part(4, 0, IDLE_BYTES))
        st_memos_free(reader);
}

static sluice_status get_memo(st_memo **list, pf_xxh128 key, st_memo **ret_memo, sluice_error *err)
{
    while (*list && memcmp(&(*list)->key, &key, sizeof key) != 0)
        list = &(*list)->next;
    if (!*list) {
        PF_TRY(PF_NEW(*list, 1, err));
        (*list)->key = key;
    }
    *ret_memo = *list;
    return SLUICE_OK;
}

/* ---- reading a fragment ---- */

typedef struct search {
    st_table_reader *reader;
    st_equality sought;
    st_effort *effort;
    st_row_places *places;
    st_memo *memo;             /* being made */
    st_datum name;             /* in `_extra` */
    PF_ARRAY(uint64_t) hashes; /* by position, of the fragment that was hashed last */
    st_filter *filter;
    st_selector *selector;
} search;

typedef sluice_status batch_fn(search *s, st_fragment *fragment, uint32_t batch, uint64_t first, sluice_error *err);

static bool is_sought(const void *context, const st_fragment *fragment, uint32_t column)
{
    const search *s = context;
    for (uint32_t k = 0; k < s->sought.count; k++)
        if (st_layout_find(s->reader->type, fragment, s->sought.columns[k]) == (int)column)
            return true;
    return false;
}

/* A file is opened again, so that the reader keeps nothing that is decompressed here. */
static sluice_status each_batch(search *s, uint32_t i, batch_fn *each, sluice_error *err)
{
    const st_fragment_info *info = &s->reader->list.fragments[i].fragment;
    st_fragment *fragment = NULL;
    sluice_status status = SLUICE_OK;
    uint64_t first = 0;
    PF_TRY(info->attached ? st_table_reader_fragment(s->reader, i, &fragment, err)
                          : st_fragment_open_columns(st_graph_volume(s->reader->graph), s->reader->table, info,
                                                     &(st_column_choice){is_sought, s, NULL}, &fragment, err));
    if (info->attached)
        st_fragment_hold(fragment);
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment); batch++) {
        PF_GOTO(status, done, each(s, fragment, batch, first, err));
        PF_GOTO(status, done, st_watch_step(s->effort->watch, st_fragment_batch_rows(fragment, batch), err));
        first += st_fragment_batch_rows(fragment, batch);
        st_fragment_drop_unpacked(fragment);
    }
done:
    st_fragment_close(fragment);
    return status;
}

static sluice_status offer(const search *s, uint32_t i, uint64_t position, sluice_error *err)
{
    return st_table_reader_row_is_dead(s->reader, i, position)
               ? SLUICE_OK
               : PF_ARRAY_PUSH(s->places, err, (uint64_t)i << 32 | position);
}

/* ---- `_extra` ---- */

static sluice_status find_members(search *s, st_fragment *fragment, uint32_t batch, uint64_t first, sluice_error *err)
{
    const int at = st_layout_find(s->reader->type, fragment, *s->sought.columns);
    st_column column = {0};
    if (at >= 0)
        PF_TRY(st_fragment_column(fragment, batch, (uint32_t)at, &column, err));
    for (uint64_t row = 0; row < column.length && column.nulls < column.length; row++) {
        if (st_column_is_null(&column, row))
            continue;
        const st_datum json = st_column_datum(&column, row);
        st_extra extra;
        if (!memmem(json.bytes, json.length, s->name.bytes, s->name.length) && !memchr(json.bytes, '\\', json.length))
            continue;
        /* A cell that cannot be read is a candidate, whose reader reports that. */
        const bool has = st_extra_read(&column, row, &extra, NULL) != SLUICE_OK ||
                         st_extra_find(&extra, s->name.bytes, s->name.length);
        st_tree_free(extra.tree);
        if (has)
            PF_TRY(PF_ARRAY_PUSH(&s->memo->words, err, (uint32_t)(first + row)));
    }
    return SLUICE_OK;
}

sluice_status st_select_extra(st_table_reader *reader, const char *name, size_t length, st_effort *effort,
                              st_row_places *places, sluice_error *err)
{
    const int column = st_hidden_column(reader->type, ST_PROPERTY_EXTRA);
    const pf_xxh128 digest = pf_xxh128_of(name, length), key = pf_xxh128_of(&digest, sizeof digest);
    search s = {reader, {&(uint32_t){(uint32_t)column}, .count = 1}, effort, places, .name = {name, length}};
    for (uint32_t i = 0; i < reader->list.count && column >= 0; i++) {
        if (reader->list.dead_count[i] == reader->list.fragments[i].fragment.rows)
            continue;
        PF_TRY(get_memo(&reader->opened[i].memos, key, &s.memo, err));
        if (!s.memo->complete) {
            s.memo->words.count = 0;
            PF_TRY(each_batch(&s, i, find_members, err));
            complete(s.memo);
        }
        for (size_t k = 0; k < s.memo->words.count; k++)
            PF_TRY(offer(&s, i, s.memo->words.items[k], err));
    }
    return SLUICE_OK;
}

/* ---- hash tables ---- */

static sluice_status hash_batch(search *s, st_fragment *fragment, uint32_t batch, uint64_t first, sluice_error *err)
{
    const uint64_t rows = st_fragment_batch_rows(fragment, batch);
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *key[ST_RUN_COLUMNS_MAX];
    s->hashes.count = first;
    PF_TRY(PF_ARRAY_RESERVE(&s->hashes, rows, err));
    PF_TRY(st_run_key(s->reader, fragment, batch, s->sought.columns, s->sought.count, storage, key, err));
    st_key_hash_rows(key, s->sought.count, rows, s->hashes.items + first);
    s->hashes.count += rows;
    s->effort->examined += rows;
    return SLUICE_OK;
}

static uint32_t bucket_of(const st_memo *memo, uint64_t hash)
{
    return (uint32_t)((hash >> 32) * memo->buckets >> 32);
}

static uint32_t position_mask(uint64_t rows)
{
    PF_ASSERT(rows > 0 && rows <= UINT32_MAX);
    return UINT32_MAX >> __builtin_clz((uint32_t)rows);
}

/* Leaves the memo incomplete if the table, with the hashes that it is made from, would exceed the memory. */
static sluice_status hash_file(search *s, uint32_t i, st_memo *memo, sluice_error *err)
{
    const uint64_t rows = s->reader->list.fragments[i].fragment.rows, words = rows / BUCKET_ROWS + 2 + rows;
    const uint32_t mask = position_mask(rows);
    uint64_t bytes = words * sizeof(uint32_t) + rows * sizeof(uint64_t);
    memo->spent = 0;
    if (bytes + held_bytes > pf_memory_part(4, 0, UINT64_MAX))
        return SLUICE_OK;
    for (uint32_t k = 0; k < s->reader->list.count && bytes + held_bytes > s->sought.memory; k++)
        for (const st_memo *other = s->reader->opened[k].memos; other; other = other->next)
            bytes += bytes_of(other);
    if (bytes > s->sought.memory)
        return SLUICE_OK;
    PF_TRY(each_batch(s, i, hash_batch, err));
    PF_TRY(PF_NEW(memo->words.items, words, err));
    memo->words.count = memo->words.capacity = words;
    memo->buckets = (uint32_t)(words - rows - 1);
    uint32_t *starts = memo->words.items, *entries = starts + memo->buckets + 1;
    for (size_t row = 0; row < s->hashes.count; row++)
        starts[bucket_of(memo, s->hashes.items[row])]++;
    for (uint32_t bucket = 0; bucket < memo->buckets; bucket++)
        starts[bucket + 1] += starts[bucket];
    for (size_t row = s->hashes.count; row-- > 0;)
        entries[--starts[bucket_of(memo, s->hashes.items[row])]] =
            ((uint32_t)s->hashes.items[row] & ~mask) | (uint32_t)row;
    complete(memo);
    return SLUICE_OK;
}

static sluice_status select_in_file(search *s, uint32_t i, sluice_error *err)
{
    st_picks picks;
    uint64_t first = 0;
    if (!s->selector) {
        st_condition *all = NULL;
        PF_TRY(st_filter_new(&s->filter, err));
        for (uint32_t k = 0; k < s->sought.count; k++) {
            const st_column *value = s->sought.values[k];
            st_filter_push(s->filter, st_column_datum(value, 0));
            all = st_filter_and(s->filter, all,
                                st_filter_compare(s->filter, s->sought.columns[k], value->type, FILTER_EQUAL));
        }
        PF_TRY(st_filter_finish(&s->filter, all, err));
        PF_TRY(st_selector_open(s->reader, s->filter, &s->selector, err));
    }
    PF_TRY(st_selector_enter(s->selector, i, err));
    do {
        PF_TRY(st_selector_next(s->selector, s->effort, &first, &picks, err));
        for (uint64_t k = 0; k < picks.count; k++)
            PF_TRY(offer(s, i, first + picks.rows[k], err));
    } while (picks.count > 0);
    return SLUICE_OK;
}

static sluice_status search_file(search *s, uint32_t i, pf_xxh128 key, uint64_t hash, sluice_error *err)
{
    const uint64_t rows = s->reader->list.fragments[i].fragment.rows, before = s->effort->examined;
    st_memo *memo = NULL;
    if (s->reader->list.dead_count[i] == rows)
        return SLUICE_OK;
    PF_TRY(get_memo(&s->reader->opened[i].memos, key, &memo, err));
    if (memo->spent >= rows)
        PF_TRY(hash_file(s, i, memo, err));
    if (!memo->complete) {
        PF_TRY(select_in_file(s, i, err));
        memo->spent += SEARCH_ROWS + s->effort->examined - before;
        return SLUICE_OK;
    }
    const uint32_t *start = memo->words.items + bucket_of(memo, hash), *entries = memo->words.items + memo->buckets + 1;
    const uint32_t mask = position_mask(rows);
    for (uint32_t at = start[0]; at < start[1]; at++)
        if ((entries[at] ^ (uint32_t)hash) <= mask)
            PF_TRY(offer(s, i, entries[at] & mask, err));
    return SLUICE_OK;
}

/* Adds the next fragment of the list; after a failure, nothing of it. */
static sluice_status follow_list(search *s, st_memo *log, sluice_error *err)
{
    size_t linked = log->links.count;
    if (!s->reader->list.fragments[log->known].fragment.attached)
        return PF_ARRAY_PUSH(&log->files, err, log->known);
    s->hashes.count = 0;
    PF_TRY(each_batch(s, log->known, hash_batch, err));
    PF_TRY(PF_ARRAY_RESERVE(&log->links, s->hashes.count, err));
    if (log->links.capacity > UINT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "too many rows are stored in log records");
    if (log->buckets < log->links.capacity) {
        PF_TRY(PF_ARRAY_RESERVE(&log->words, log->links.capacity, err));
        log->buckets = (uint32_t)log->links.capacity;
        memset(log->words.items, 0, log->buckets * sizeof *log->words.items);
        linked = 0;
    }
    for (size_t row = 0; row < s->hashes.count; row++)
        log->links.items[log->links.count++] = (log_link){s->hashes.items[row], (uint64_t)log->known << 32 | row, 0};
    while (linked < log->links.count) {
        uint32_t *last = &log->words.items[bucket_of(log, log->links.items[linked].hash)];
        log->links.items[linked].previous = *last;
        *last = (uint32_t)++linked;
    }
    return SLUICE_OK;
}

static sluice_status search_table(search *s, sluice_error *err)
{
    const pf_xxh128 key = pf_xxh128_of(s->sought.columns, s->sought.count * sizeof *s->sought.columns);
    const uint64_t hash = st_key_hash_row(s->sought.values, s->sought.count, 0);
    st_memo *log = NULL;
    PF_TRY(get_memo(&s->reader->memos, key, &log, err));
    PF_ASSERT(log->known <= s->reader->list.count);
    for (; log->known < s->reader->list.count; log->known++)
        PF_TRY(follow_list(s, log, err));
    for (size_t k = 0; k < log->files.count; k++)
        PF_TRY(search_file(s, log->files.items[k], key, hash, err));
    for (uint32_t at = log->buckets > 0 ? log->words.items[bucket_of(log, hash)] : 0; at > 0;) {
        const log_link *link = &log->links.items[at - 1];
        if (link->hash == hash)
            PF_TRY(offer(s, (uint32_t)(link->place >> 32), (uint32_t)link->place, err));
        at = link->previous;
    }
    return SLUICE_OK;
}

sluice_status st_select_equal(st_table_reader *reader, const st_equality *equality, st_effort *effort,
                              st_row_places *places, sluice_error *err)
{
    search s = {reader, *equality, effort, .places = places};
    PF_ASSERT(equality->count > 0 && equality->count <= ST_RUN_COLUMNS_MAX);
    const sluice_status status = search_table(&s, err);
    st_selector_close(s.selector);
    st_filter_free(s.filter);
    free(s.hashes.items);
    return status;
}
