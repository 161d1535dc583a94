/*
 * See memos.h. The words of a memo:
 *
 *   of `_extra`     positions, ascending
 *   of its values   pairs of a hash's low word and a position, by hash; likewise of a nested column
 *   of its order    entries (extra_order.h), by term
 *   of a fragment   for each bucket, and once more: where its entries start; then the entries, each a position with bits
 *                   of its hash above it
 *   of shapes       for each run of rows with one shape: its start, and the word at which that shape's next run is, or 0;
 *                   then the number of rows. `links` has each shape, with its first run as the place
 *   of the log      for each bucket: the number of its last link, from 1
 */
#include "store/read/memos.h"
#include "platform/number_map.h"
#include "store/fragment/fragment_columns.h"
#include "store/graph/caches.h"
#include "store/read/extra_order.h"
#include "store/read/filter_build.h"
#include "store/read/reader.h"
#include "store/schema/equality.h"
#include "store/schema/extra.h"
#include "store/schema/points.h"
#include "store/state/tail.h"
#include <stdatomic.h>

#define ENTRY_WORDS (sizeof(st_member_entry) / sizeof(uint32_t))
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
    bool complete; /* of a fragment; the next three members are then set */
    pf_budget *budget;
    pf_extent extent; /* owns the words */
    pf_cache evictable;
    uint64_t spent; /* by searches without it, in rows */
    /* Of the log: */
    st_list_cursor end;       /* of the rows that it has */
    PF_ARRAY(uint32_t) files; /* the fragments before that which are not in the log */
    PF_ARRAY(log_link) links;
} st_memo;

static atomic_size_t process_bytes; /* of the heap, in the complete memos of all handles */

static size_t link_bytes(const st_memo *memo)
{
    return memo->links.count * sizeof(log_link);
}

static void clear_memo(st_memo *memo)
{
    if (memo->complete) {
        process_bytes -= link_bytes(memo) + (memo->extent.mapped ? 0 : memo->extent.bytes);
        pf_cache_unregister(&memo->evictable);
        pf_budget_release(memo->budget, link_bytes(memo));
        pf_extent_free(memo->budget, &memo->extent);
    } else {
        free(memo->words.items);
    }
    free(memo->files.items);
    free(memo->links.items);
    *memo = (st_memo){.key = memo->key, .next = memo->next};
}

static bool spill_memo(st_memo *memo)
{
    if (!memo->extent.mapped && pf_extent_spill(memo->budget, &memo->extent)) {
        process_bytes -= memo->extent.bytes;
        memo->words.items = memo->extent.data;
    }
    return memo->extent.mapped;
}

static void evict_memo(void *memo)
{
    if (!spill_memo(memo))
        clear_memo(memo);
}

/* Words that have no extent yet have grown on the heap, and are needed whether or not there is room. */
static void complete(const st_table_reader *reader, st_memo *memo)
{
    const size_t grown = memo->extent.data ? 0 : memo->words.count * sizeof *memo->words.items;
    memo->complete = true;
    memo->budget = st_graph_budget(reader->graph, PF_FOR_MEMOS);
    if (!memo->extent.data)
        memo->extent = (pf_extent){memo->words.items, grown, false};
    pf_budget_reserve(memo->budget, grown + link_bytes(memo));
    process_bytes += link_bytes(memo) + (memo->extent.mapped ? 0 : memo->extent.bytes);
    pf_cache_register(&memo->evictable, memo->budget, evict_memo, memo);
    if (!pf_budget_has_room(memo->budget, 0))
        (void)spill_memo(memo);
}

static bool holds_too_much(const st_table_reader *reader)
{
    return process_bytes > pf_consumer_ceiling(PF_FOR_MEMOS, 0) ||
           st_graph_budget(reader->graph, PF_FOR_MEMOS)->mapped > PF_CACHE_MAX;
}

static void free_list(st_memo **list)
{
    for (st_memo *memo; (memo = *list); free(memo)) {
        *list = memo->next;
        clear_memo(memo);
    }
}

void st_memos_free_of(st_table_reader *reader, uint32_t fragment)
{
    free_list(&reader->opened[fragment].memos);
}

void st_memos_free(st_table_reader *reader)
{
    free_list(&reader->memos);
    for (uint32_t i = 0; reader->opened && i < reader->list.count; i++)
        st_memos_free_of(reader, i);
}

void st_memos_trim(st_table_reader *reader)
{
    if (holds_too_much(reader))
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
    st_datum name;             /* in `_extra`; none for a nested column */
    PF_ARRAY(uint64_t) hashes; /* by position, of the fragment that was hashed last */
    uint64_t known_rows;       /* of a tail, which need no hashes */
    pf_buffer *value;          /* room for a member's value, if those are hashed */
    bool ordered;              /* members get entries */
    st_shape_fn *shape;
    pf_number_map shapes; /* of the memo that is being made, to their links */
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
    PF_TRY(info->attached
               ? st_table_reader_fragment(s->reader, i, &fragment, err)
               : st_fragment_open_columns(st_graph_volume(s->reader->graph), s->reader->table, info,
                                          &(st_column_choice){.wants = is_sought, .context = s}, &fragment, err));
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

static sluice_status note_member(search *s, const st_node *member, uint64_t position, sluice_error *err)
{
    if (s->ordered) {
        const union {
            st_member_entry entry;
            uint32_t words[ENTRY_WORDS];
        } as = {st_member_entry_of(member, (uint32_t)position)};
        return PF_ARRAY_EXTEND(&s->memo->words, as.words, ENTRY_WORDS, err);
    }
    if (s->value) {
        s->value->length = 0;
        PF_TRY(st_canonical_node(member, st_schema_has_points(s->reader->schema), s->value, err));
        PF_TRY(PF_ARRAY_PUSH(&s->memo->words, err, (uint32_t)st_canonical_hash(st_bytes_of(s->value))));
    }
    return PF_ARRAY_PUSH(&s->memo->words, err, (uint32_t)position);
}

static sluice_status find_members(search *s, st_fragment *fragment, uint32_t batch, uint64_t first, sluice_error *err)
{
    const int at = st_layout_find(s->reader->type, fragment, *s->sought.columns);
    st_column column = {0};
    if (at >= 0)
        PF_TRY(st_fragment_column(fragment, batch, (uint32_t)at, &column, err));
    for (uint64_t row = s->known_rows; row < column.length && column.nulls < column.length; row++) {
        if (st_column_is_null(&column, row))
            continue;
        const st_datum json = st_column_datum(&column, row);
        st_extra extra;
        if (!memmem(json.bytes, json.length, s->name.bytes, s->name.length) && !memchr(json.bytes, '\\', json.length))
            continue;
        /* A cell that cannot be read has no hash, but is a candidate by name, whose reader reports that. */
        sluice_status status = st_extra_read(&column, row, &extra, s->value ? err : NULL);
        const st_node *member = st_extra_find(&extra, s->name.bytes, s->name.length);
        if (status == SLUICE_OK ? member != NULL : !s->value)
            status = note_member(s, member, first + row, err);
        st_tree_free(extra.tree);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static sluice_status hash_values(search *s, st_fragment *fragment, uint32_t batch, uint64_t first, sluice_error *err)
{
    st_column column;
    if (s->name.bytes)
        return find_members(s, fragment, batch, first, err);
    PF_TRY(st_table_reader_column(s->reader, fragment, batch, *s->sought.columns, &column, err));
    for (uint64_t row = s->known_rows, rows = st_fragment_batch_rows(fragment, batch); row < rows; row++) {
        if (st_column_is_null(&column, row))
            continue;
        s->value->length = 0;
        PF_TRY(st_canonical_datum(column.type, st_column_datum(&column, row), s->value, err));
        PF_TRY(PF_ARRAY_PUSH(&s->memo->words, err, (uint32_t)st_canonical_hash(st_bytes_of(s->value))));
        PF_TRY(PF_ARRAY_PUSH(&s->memo->words, err, (uint32_t)(first + row)));
    }
    return SLUICE_OK;
}

sluice_status st_select_extra(st_table_reader *reader, const char *name, size_t length, st_effort *effort,
                              st_row_places *places, sluice_error *err)
{
    const int column = st_extra_column(reader->type);
    const pf_xxh128 digest = pf_xxh128_of(name, length), key = pf_xxh128_of(&digest, sizeof digest);
    search s = {reader, {&(uint32_t){(uint32_t)column}, .count = 1}, effort, places, .name = {name, length}};
    for (uint32_t i = 0; i < reader->list.count && column >= 0; i++) {
        if (reader->list.dead_count[i] == reader->list.fragments[i].fragment.rows)
            continue;
        PF_TRY(get_memo(&reader->opened[i].memos, key, &s.memo, err));
        if (!s.memo->complete) {
            s.memo->words.count = 0;
            PF_TRY(each_batch(&s, i, find_members, err));
            complete(reader, s.memo);
        }
        for (size_t k = 0; k < s.memo->words.count; k++)
            PF_TRY(offer(&s, i, s.memo->words.items[k], err));
    }
    return SLUICE_OK;
}

sluice_status st_ordered_members(st_table_reader *reader, uint32_t i, st_datum name, st_effort *effort,
                                 const st_member_entry **ret_entries, size_t *ret_count, sluice_error *err)
{
    const pf_xxh128 digests[2] = {pf_xxh128_of(name.bytes, name.length), {1, 0}}; /* a key of its own */
    st_memo *memo = NULL;
    PF_TRY(get_memo(&reader->opened[i].memos, pf_xxh128_of(digests, sizeof digests), &memo, err));
    if (!memo->complete) {
        const uint32_t column = (uint32_t)st_extra_column(reader->type);
        search s = {reader, {&column, .count = 1}, effort, .memo = memo, .name = name, .ordered = true};
        if (i > 0 && holds_too_much(reader)) /* so a pass over a large table stays bounded */
            free_list(&reader->opened[i - 1].memos);
        memo->words.count = 0;
        PF_TRY(each_batch(&s, i, find_members, err));
        pf_items_sort(memo->words.items, memo->words.count / ENTRY_WORDS, sizeof **ret_entries,
                      st_compare_member_entries);
        complete(reader, memo);
    }
    *ret_entries = (const st_member_entry *)memo->words.items;
    *ret_count = memo->words.count / ENTRY_WORDS;
    return SLUICE_OK;
}

/* ---- shapes ---- */

/* A link's `previous` is its last run. */
static sluice_status begin_run(search *s, uint64_t shape, uint64_t position, sluice_error *err)
{
    st_memo *memo = s->memo;
    const size_t known = pf_number_map_find(&s->shapes, shape);
    const uint32_t run = (uint32_t)memo->words.count;
    PF_TRY(PF_ARRAY_PUSH(&memo->words, err, (uint32_t)position));
    PF_TRY(PF_ARRAY_PUSH(&memo->words, err, 0));
    if (known == PF_NO_POSITION) {
        PF_TRY(pf_number_map_add(&s->shapes, shape, memo->links.count, err));
        return PF_ARRAY_PUSH(&memo->links, err, (log_link){shape, run, run});
    }
    memo->words.items[memo->links.items[known].previous + 1] = run;
    memo->links.items[known].previous = run;
    return SLUICE_OK;
}

static sluice_status find_shapes(search *s, st_fragment *fragment, uint32_t batch, uint64_t first, sluice_error *err)
{
    const uint64_t rows = st_fragment_batch_rows(fragment, batch);
    PF_TRY(PF_ARRAY_RESERVE(&s->hashes, rows + 1, err));
    uint64_t *shapes = memset(s->hashes.items, 0, rows * sizeof *shapes);
    for (uint32_t k = 0; k < s->sought.count; k++) {
        st_column cells;
        PF_TRY(st_table_reader_column(s->reader, fragment, batch, s->sought.columns[k], &cells, err));
        cells.length = rows; /* that of an absent property may be longer */
        PF_TRY(s->shape(s->reader->type, s->sought.columns[k], &cells, shapes, err));
    }
    for (uint64_t row = 0; row < rows; row++)
        if (row == 0 || shapes[row] != shapes[row - 1])
            PF_TRY(begin_run(s, shapes[row], first + row, err));
    return SLUICE_OK;
}

static sluice_status offer_shape(const search *s, uint32_t i, const log_link *link, pf_number_map *found,
                                 sluice_error *err)
{
    const uint32_t *words = s->memo->words.items;
    const size_t before = s->places->count;
    uint64_t run = link->place;
    do {
        for (uint32_t at = words[run]; at < words[run + 2]; at++) {
            PF_TRY(offer(s, i, at, err));
            if (s->places->count > before)
                return pf_number_map_add(found, link->hash, 0, err);
        }
    } while ((run = words[run + 1]) != 0);
    return SLUICE_OK;
}

static sluice_status search_shapes(search *s, uint32_t i, pf_xxh128 key, pf_number_map *found, sluice_error *err)
{
    PF_TRY(get_memo(&s->reader->opened[i].memos, key, &s->memo, err));
    if (!s->memo->complete) {
        s->memo->words.count = s->memo->links.count = 0;
        pf_number_map_free(&s->shapes);
        s->shapes = (pf_number_map){0};
        PF_TRY(each_batch(s, i, find_shapes, err));
        PF_TRY(PF_ARRAY_PUSH(&s->memo->words, err, (uint32_t)s->reader->list.fragments[i].fragment.rows));
        complete(s->reader, s->memo);
    }
    for (size_t k = 0; k < s->memo->links.count; k++)
        if (pf_number_map_find(found, s->memo->links.items[k].hash) == PF_NO_POSITION)
            PF_TRY(offer_shape(s, i, &s->memo->links.items[k], found, err));
    if (holds_too_much(s->reader))
        free_list(&s->reader->opened[i].memos);
    return SLUICE_OK;
}

sluice_status st_select_shapes(st_table_reader *reader, const uint32_t *columns, uint32_t count, st_shape_fn *shape,
                               st_row_places *places, sluice_error *err)
{
    const pf_xxh128 digests[] = {pf_xxh128_of(columns, count * sizeof *columns), {(uintptr_t)shape, 0}};
    const pf_xxh128 key = pf_xxh128_of(digests, sizeof digests);
    st_effort effort = {0};
    search s = {reader, {columns, .count = count}, &effort, places, .shape = shape};
    pf_number_map found = {0};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < reader->list.count && status == SLUICE_OK; i++)
        if (reader->list.dead_count[i] < reader->list.fragments[i].fragment.rows)
            status = search_shapes(&s, i, key, &found, err);
    pf_number_map_free(&found);
    pf_number_map_free(&s.shapes);
    free(s.hashes.items);
    return status;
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
    s->effort->examined += rows - s->known_rows;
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

static void fill_table(const search *s, st_memo *memo)
{
    const uint32_t mask = position_mask(s->hashes.count);
    memo->words.items = memo->extent.data;
    memo->words.count = memo->extent.bytes / sizeof *memo->words.items;
    memo->buckets = (uint32_t)(memo->words.count - s->hashes.count - 1);
    uint32_t *starts = memo->words.items, *entries = starts + memo->buckets + 1;
    for (size_t row = 0; row < s->hashes.count; row++)
        starts[bucket_of(memo, s->hashes.items[row])]++;
    for (uint32_t bucket = 0; bucket < memo->buckets; bucket++)
        starts[bucket + 1] += starts[bucket];
    for (size_t row = s->hashes.count; row-- > 0;)
        entries[--starts[bucket_of(memo, s->hashes.items[row])]] =
            ((uint32_t)s->hashes.items[row] & ~mask) | (uint32_t)row;
}

/* Leaves the memo incomplete if there is no room for the table, or for the hashes that it is made from. */
static sluice_status hash_file(const search *s, uint32_t i, st_memo *memo, sluice_error *err)
{
    const uint64_t rows = s->reader->list.fragments[i].fragment.rows;
    pf_budget *budget = st_graph_budget(s->reader->graph, PF_FOR_MEMOS);
    pf_extent table = pf_extent_take(budget, (rows / BUCKET_ROWS + 2 + rows) * sizeof(uint32_t));
    pf_extent hashes = table.data ? pf_extent_take(budget, rows * sizeof(uint64_t)) : (pf_extent){0};
    search pass = {s->reader, s->sought, s->effort, .hashes = {.items = hashes.data, .capacity = rows}};
    const sluice_status status = hashes.data ? each_batch(&pass, i, hash_batch, err) : SLUICE_OK;
    PF_ALWAYS(pass.hashes.items == hashes.data); /* opening the fragment has checked its number of rows */
    memo->spent = 0;
    if (hashes.data && status == SLUICE_OK) {
        memo->extent = table;
        fill_table(&pass, memo);
    }
    pf_extent_free(budget, &hashes);
    if (memo->extent.data)
        complete(s->reader, memo);
    else
        pf_extent_free(budget, &table);
    return status;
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

static sluice_status search_members(search *s, uint32_t i, st_memo *memo, uint32_t hash, sluice_error *err)
{
    const size_t pair = 2 * sizeof hash;
    if (!memo->complete) {
        memo->words.count = 0;
        s->memo = memo;
        PF_TRY(each_batch(s, i, hash_values, err));
        pf_items_sort(memo->words.items, memo->words.count / 2, pair, pf_compare_u32);
        complete(s->reader, memo);
    }
    size_t at = 2 * pf_items_lower_bound(memo->words.items, memo->words.count / 2, pair, &hash, pf_compare_u32);
    for (; at < memo->words.count && memo->words.items[at] == hash; at += 2)
        PF_TRY(offer(s, i, memo->words.items[at + 1], err));
    return SLUICE_OK;
}

static sluice_status search_file(search *s, uint32_t i, pf_xxh128 key, uint64_t hash, sluice_error *err)
{
    const uint64_t rows = s->reader->list.fragments[i].fragment.rows, before = s->effort->examined;
    st_memo *memo = NULL;
    if (s->reader->list.dead_count[i] == rows)
        return SLUICE_OK;
    PF_TRY(get_memo(&s->reader->opened[i].memos, key, &memo, err));
    if (s->value)
        return search_members(s, i, memo, (uint32_t)(hash >> 32), err);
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

/* As hash_batch would: a member's word is the high one of its row's hash, and other rows have 0. */
static sluice_status hash_members(search *s, uint32_t i, sluice_error *err)
{
    const uint64_t rows = s->reader->list.fragments[i].fragment.rows;
    st_memo pairs = {0};
    PF_TRY(PF_ARRAY_RESERVE(&s->hashes, rows, err));
    while (s->hashes.count < rows)
        s->hashes.items[s->hashes.count++] = 0;
    s->memo = &pairs;
    const sluice_status status = each_batch(s, i, hash_values, err);
    for (size_t at = 0; at + 1 < pairs.words.count; at += 2)
        s->hashes.items[pairs.words.items[at + 1]] = (uint64_t)pairs.words.items[at] << 32;
    s->memo = NULL;
    free(pairs.words.items);
    return status;
}

/* Adds the rest of the fragment at the memo's end; after a failure, nothing of it. */
static sluice_status follow_list(search *s, st_memo *log, sluice_error *err)
{
    const uint32_t i = log->end.fragment;
    size_t linked = log->links.count;
    if (!s->reader->list.fragments[i].fragment.attached)
        return PF_ARRAY_PUSH(&log->files, err, i);
    s->hashes.count = 0;
    s->known_rows = log->end.position;
    const sluice_status status = s->value ? hash_members(s, i, err) : each_batch(s, i, hash_batch, err);
    s->known_rows = 0;
    PF_TRY(status);
    PF_TRY(PF_ARRAY_RESERVE(&log->links, s->hashes.count - log->end.position, err));
    if (log->links.capacity > UINT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "too many rows are stored in log records");
    if (log->buckets < log->links.capacity) {
        PF_TRY(PF_ARRAY_RESERVE(&log->words, log->links.capacity, err));
        log->buckets = (uint32_t)log->links.capacity;
        memset(log->words.items, 0, log->buckets * sizeof *log->words.items);
        linked = 0;
    }
    for (size_t row = log->end.position; row < s->hashes.count; row++)
        log->links.items[log->links.count++] = (log_link){s->hashes.items[row], (uint64_t)i << 32 | row, 0};
    while (linked < log->links.count) {
        uint32_t *last = &log->words.items[bucket_of(log, log->links.items[linked].hash)];
        log->links.items[linked].previous = *last;
        *last = (uint32_t)++linked;
    }
    return SLUICE_OK;
}

static sluice_status search_table(search *s, pf_xxh128 key, uint64_t hash, sluice_error *err)
{
    const st_table_list *list = &s->reader->list;
    st_memo *log = NULL;
    PF_TRY(get_memo(&s->reader->memos, key, &log, err));
    for (; st_list_cursor_seek(&log->end, list); log->end.position = list->fragments[log->end.fragment].fragment.rows)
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
    const sluice_status status =
        search_table(&s, pf_xxh128_of(equality->columns, equality->count * sizeof *equality->columns),
                     st_key_hash_row(equality->values, equality->count, 0), err);
    st_selector_close(s.selector);
    st_filter_free(s.filter);
    free(s.hashes.items);
    return status;
}

static sluice_status search_value(search s, pf_xxh128 key, st_datum value, sluice_error *err)
{
    pf_buffer room = {0};
    s.value = &room;
    const sluice_status status = search_table(&s, key, st_canonical_hash(value) << 32, err);
    pf_buffer_free(&room);
    free(s.hashes.items);
    return status;
}

sluice_status st_select_extra_equal(st_table_reader *reader, const char *name, size_t length, st_datum value,
                                    st_effort *effort, st_row_places *places, sluice_error *err)
{
    const int column = st_extra_column(reader->type);
    /* A key of its own, which changes when maps become points, as their hashes do. */
    const pf_xxh128 digests[2] = {pf_xxh128_of(name, length), {0, st_schema_has_points(reader->schema)}};
    const uint32_t extra = (uint32_t)column;
    const search s = {reader, {&extra, .count = 1}, effort, places, .name = {name, length}};
    return column < 0 ? SLUICE_OK : search_value(s, pf_xxh128_of(digests, sizeof digests), value, err);
}

sluice_status st_select_nested_equal(st_table_reader *reader, uint32_t column, st_datum value, st_effort *effort,
                                     st_row_places *places, sluice_error *err)
{
    const search s = {reader, {&column, .count = 1}, effort, .places = places};
    return search_value(s, pf_xxh128_of(&column, sizeof column), value, err);
}
