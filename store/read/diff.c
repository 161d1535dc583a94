/*
 * Differences between two snapshots (diff.h): candidates of each side, joined by key.
 *
 * A candidate is a live row that the other side may lack or have differently: all live rows of a fragment that only one
 * side lists, or those of them that a commit in between touched; of a fragment that both list, the rows that only one
 * side has deleted. As many candidates of `to` as fit
 * into a block are kept by the hash of their key, all of `from` pass by and meet theirs, and the block is told; then
 * the next block. Which of `from` has met one is kept in a bit each: the others are told at the end. So memory is
 * bounded whatever the sides hold, the order is theirs, and nothing is written. Equal hashes are confirmed on the key
 * itself.
 */
#include "store/read/diff.h"
#include "platform/check.h"
#include "platform/memory.h"
#include "store/read/row_cursor.h"
#include "store/read/touched.h"
#include <stdlib.h>
#include <string.h>

/* A block's part of the memory, and its rows in any case. */
#define BLOCK_PART      4u
#define BLOCK_LEAST     UINT64_C(4096)
#define BLOCK_MOST      (UINT64_C(4) << 20)
#define INDEX_BITS      23u /* of an entry of the table; the others are of the hash, which saves a cache miss */
#define AHEAD           64u /* rows whose cache misses overlap */
#define UNPACKED_PART   8u
#define GENERATION_ROWS 512u /* comparing so many costs about as much as reading a generation */

typedef struct side {
    st_snapshot *snapshot;
    const st_type_def *type; /* NULL: the table is not there */
    st_table_reader *reader;
    uint32_t *by_name;     /* its fragments, sorted by file name */
    uint32_t *counterpart; /* per fragment: the other side's of the same name, or NO_FRAGMENT */
    uint32_t columns[ST_RUN_COLUMNS_MAX], column_count; /* of the key; 0: row ids */
    const st_row_set *rows;                             /* places of its candidates */
    st_row_set *own_rows;
    uint64_t row_bytes; /* decompressed for the first row since all was freed */
} side;

#define NO_FRAGMENT UINT32_MAX

typedef struct pair { /* rows of one key: fragment NO_FRAGMENT where a side has none */
    st_row_place from, to;
} pair;

/* The candidates of one side, in its order. */
typedef struct walk {
    side *here;
    st_row_iterator places;
    uint64_t *hashes;
    uint64_t room, first, end; /* the places of the batch at hand */
    bool dense;                /* `hashes` has all of them */
} walk;

typedef struct candidate {
    uint64_t hash;
    pair rows; /* as far as they are known */
} candidate;

typedef struct diff {
    side from, to;
    walk old_rows, new_rows;
    candidate *block; /* some of new_rows, in their order */
    uint64_t count, most;
    uint32_t *table; /* by hash: places in the block, from 1 on, under a tag; 0: empty */
    uint64_t mask;
    uint8_t *met;               /* a bit for each of old_rows, by their order */
    int *older;                 /* per property of `to`'s type: its index in `from`'s type, or -1 */
    st_column_builder **absent; /* per property of `to`'s type: what older rows have, as a column */
    uint32_t absent_count;
    uint32_t *changed;
    st_watch watch;
    uint64_t steps, unpacked_max;
    st_row_change_fn *each;
    void *context;
    uint64_t *matches; /* instead of `each`: where the next one goes (st_diff_match) */
} diff;

/* ---- the two lists ---- */

static const char *fragment_name(const side *side_, uint32_t fragment)
{
    return st_table_reader_list(side_->reader)->fragments[fragment].fragment.name;
}

static int compare_names(const void *a, const void *b, void *context)
{
    return strcmp(fragment_name(context, *(const uint32_t *)a), fragment_name(context, *(const uint32_t *)b));
}

static sluice_status open_side(side *side_, st_snapshot *snapshot, uint64_t table, sluice_error *err)
{
    side_->snapshot = snapshot;
    side_->type = st_schema_find_table(st_snapshot_view(snapshot)->schema, table);
    if (!side_->type)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(snapshot, table, &side_->reader, err));
    side_->column_count = st_run_columns(side_->type, ST_RUN_KEY, 0, side_->columns);
    uint32_t count = st_table_reader_fragments(side_->reader);
    side_->by_name = malloc(((size_t)count + 1) * sizeof *side_->by_name);
    side_->counterpart = malloc(((size_t)count + 1) * sizeof *side_->counterpart);
    if (!side_->by_name || !side_->counterpart)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < count; i++) {
        side_->by_name[i] = i;
        side_->counterpart[i] = NO_FRAGMENT;
    }
    qsort_r(side_->by_name, count, sizeof *side_->by_name, compare_names, side_);
    return SLUICE_OK;
}

static void match_fragments(side *a, side *b)
{
    uint32_t i = 0, j = 0;
    while (i < st_table_reader_fragments(a->reader) && j < st_table_reader_fragments(b->reader)) {
        int order = strcmp(fragment_name(a, a->by_name[i]), fragment_name(b, b->by_name[j]));
        if (order == 0) {
            a->counterpart[a->by_name[i]] = b->by_name[j];
            b->counterpart[b->by_name[j]] = a->by_name[i];
        }
        i += order <= 0;
        j += order >= 0;
    }
}

/* ---- candidates ---- */

static uint64_t count_unshared(const side *here)
{
    uint64_t rows = 0;
    for (uint32_t i = 0; here->type && i < here->reader->list.count; i++)
        if (here->counterpart[i] == NO_FRAGMENT)
            rows += here->reader->list.fragments[i].fragment.rows;
    return rows;
}

static sluice_status add_candidates(side *here, const side *there, uint32_t fragment, const st_row_set *touched,
                                    sluice_error *err)
{
    const st_table_list *list = &here->reader->list;
    uint32_t twin = here->counterpart[fragment];
    st_row_set *positions = NULL;
    sluice_status status;
    if (twin != NO_FRAGMENT && (there->reader->list.dead_count[twin] == 0 ||
                                st_row_set_equal(there->reader->list.dead[twin], list->dead[fragment])))
        return SLUICE_OK;
    PF_TRY(st_row_set_new(&positions, err));
    if (twin != NO_FRAGMENT)
        status = st_row_set_add_set(positions, there->reader->list.dead[twin], err);
    else if (touched)
        status = st_reader_positions(here->reader, fragment, touched, positions, err);
    else
        status = st_row_set_add_range(positions, 0, list->fragments[fragment].fragment.rows, err);
    if (status == SLUICE_OK && list->dead[fragment])
        status = st_row_set_remove_set(positions, list->dead[fragment], err);
    if (status == SLUICE_OK)
        status = st_row_set_add_part(here->own_rows, fragment, positions, 0, err);
    st_row_set_free(positions);
    return status;
}

static sluice_status find_side(side *here, const side *there, const st_row_set *touched, sluice_error *err)
{
    PF_TRY(st_row_set_new(&here->own_rows, err));
    here->rows = here->own_rows;
    for (uint32_t i = 0; here->type && i < here->reader->list.count; i++)
        PF_TRY(add_candidates(here, there, i, touched, err));
    return SLUICE_OK;
}

static uint64_t generations_worth_reading(const diff *diff_)
{
    uint64_t from = count_unshared(&diff_->from), to = count_unshared(&diff_->to);
#if SLUICE_FAILPOINTS
    if (from > 0 && to > 0 && getenv("SLUICE_TEST_BULK"))
        return UINT64_MAX;
#endif
    return (from < to ? from : to) / GENERATION_ROWS;
}

static sluice_status find_candidates(diff *diff_, uint64_t table, sluice_error *err)
{
    uint64_t generations = generations_worth_reading(diff_);
    st_row_set *touched =
        generations > 0 ? st_touched_rows(diff_->from.snapshot, diff_->to.snapshot, table, generations) : NULL;
    sluice_status status = find_side(&diff_->from, &diff_->to, touched, err);
    if (status == SLUICE_OK)
        status = find_side(&diff_->to, &diff_->from, touched, err);
    st_row_set_free(touched);
    return status;
}

static void begin_walk(walk *walk_, side *here)
{
    walk_->here = here;
    walk_->places = (st_row_iterator){.set = here->rows};
    walk_->first = walk_->end = 0;
}

/* Frees decompressed columns beyond the budget, which is on top of what a single row needs. */
static void limit_unpacked(side *side_, uint32_t fragment, uint64_t budget)
{
    st_table_reader *reader = side_->reader;
    uint64_t bytes = fragment == NO_FRAGMENT ? 0 : st_table_reader_unpacked(reader, fragment);
    if (side_->row_bytes == 0)
        side_->row_bytes = bytes;
    if (bytes <= budget + side_->row_bytes)
        return;
    side_->row_bytes = 0;
    st_reader_drop_unpacked(reader);
}

/* After reading rows of these fragments. No column may be held across it. */
static sluice_status step(diff *diff_, uint32_t from, uint32_t to, sluice_error *err)
{
    limit_unpacked(&diff_->from, from, diff_->unpacked_max);
    limit_unpacked(&diff_->to, to, diff_->unpacked_max);
    return ++diff_->steps % ST_WATCH_ROWS == 0 ? st_watch_step(diff_->watch, ST_WATCH_ROWS, err) : SLUICE_OK;
}

static sluice_status key_at(side *side_, uint32_t fragment, uint64_t position, st_column *storage,
                            const st_column **ret_key, uint64_t *ret_row, sluice_error *err)
{
    st_fragment *opened = NULL;
    uint32_t batch = 0;
    PF_TRY(st_table_reader_fragment(side_->reader, fragment, &opened, err));
    st_fragment_locate(opened, position, &batch, ret_row);
    return st_run_key(side_->reader, opened, batch, side_->columns, side_->column_count, storage, ret_key, err);
}

/* Moves to the batch that a row lies in, and hashes all of it if many are candidates. */
static sluice_status enter_batch(walk *walk_, const st_row_place *place, sluice_error *err)
{
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *key[ST_RUN_COLUMNS_MAX];
    const side *here = walk_->here;
    st_fragment *opened = NULL;
    uint32_t batch = 0;
    uint64_t row = 0;
    PF_TRY(st_table_reader_fragment(here->reader, place->fragment, &opened, err));
    st_fragment_locate(opened, place->position, &batch, &row);
    PF_TRY(st_run_key(here->reader, opened, batch, here->columns, here->column_count, storage, key, err));
    uint64_t rows = st_fragment_batch_rows(opened, batch);
    walk_->first = ST_PLACE(place->fragment, place->position - row);
    walk_->end = walk_->first + rows;
    walk_->dense = st_row_set_count_range(here->rows, walk_->first, rows) > rows / 8;
    if (!walk_->dense)
        return SLUICE_OK;
    if (rows > walk_->room) {
        uint64_t *grown = realloc(walk_->hashes, rows * sizeof *grown);
        if (!grown)
            return pf_fail_memory(err);
        walk_->hashes = grown;
        walk_->room = rows;
    }
    st_key_hash_rows(key, here->column_count, rows, walk_->hashes);
    return SLUICE_OK;
}

static sluice_status hash_of(walk *walk_, const st_row_place *place, uint64_t *ret_hash, sluice_error *err)
{
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *key[ST_RUN_COLUMNS_MAX];
    side *here = walk_->here;
    uint64_t row = 0, at = ST_PLACE(place->fragment, place->position);
    if (here->column_count == 0)
        return st_reader_row_id(here->reader, place->fragment, place->position, ret_hash, err);
    if (at >= walk_->end)
        PF_TRY(enter_batch(walk_, place, err));
    if (walk_->dense) {
        *ret_hash = walk_->hashes[at - walk_->first];
        return SLUICE_OK;
    }
    PF_TRY(key_at(here, place->fragment, place->position, storage, key, &row, err));
    *ret_hash = st_key_hash_row(key, here->column_count, row);
    return SLUICE_OK;
}

static bool next_candidate(walk *walk_, st_row_place *ret_place)
{
    uint64_t place;
    if (!st_row_next(&walk_->places, &place))
        return false;
    *ret_place = (st_row_place){(uint32_t)(place >> 32), (uint32_t)place};
    return true;
}

/* ---- joining ---- */

uint64_t st_diff_block_rows(void)
{
#if SLUICE_FAILPOINTS
    const char *value = getenv("SLUICE_TEST_RANGE");
    unsigned long entries = value ? strtoul(value, NULL, 10) : 0;
    if (entries > 0 && entries < BLOCK_MOST)
        return entries;
#endif
    const uint64_t each =
        sizeof(candidate) + 4 * sizeof(uint32_t); /* the table has two places a row, and up to twice that */
    return pf_memory_part(BLOCK_PART, BLOCK_LEAST * each, BLOCK_MOST * each) / each;
}

static sluice_status make_block(diff *diff_, sluice_error *err)
{
    uint64_t from = st_row_set_count(diff_->from.rows), to = st_row_set_count(diff_->to.rows);
    uint64_t most = from > 0 ? st_diff_block_rows() : BLOCK_LEAST, places = 2;
    diff_->most = to < most ? to : most;
    while (places < diff_->most * 2)
        places *= 2;
    diff_->mask = places - 1;
    diff_->block = malloc((diff_->most + 1) * sizeof *diff_->block);
    diff_->table = malloc(places * sizeof *diff_->table);
    diff_->met = calloc(from / 8 + 1, 1);
    return diff_->block && diff_->table && diff_->met ? SLUICE_OK : pf_fail_memory(err);
}

/* Row ids are no hashes; their neighbours are spread. */
static uint64_t spread(uint64_t hash)
{
    return hash * UINT64_C(0x9E3779B97F4A7C15) >> 32;
}

static uint64_t place_of(const diff *diff_, uint64_t hash)
{
    return spread(hash) & diff_->mask;
}

static uint32_t tag_of(uint64_t hash)
{
    return (uint32_t)(spread(hash) >> INDEX_BITS << INDEX_BITS);
}

static sluice_status fill_block(diff *diff_, sluice_error *err)
{
    bool joins = st_row_set_count(diff_->from.rows) > 0;
    memset(diff_->table, 0, (diff_->mask + 1) * sizeof *diff_->table);
    diff_->count = 0;
    while (diff_->count < diff_->most) {
        candidate *one = &diff_->block[diff_->count];
        *one = (candidate){.rows.from.fragment = NO_FRAGMENT};
        if (!next_candidate(&diff_->new_rows, &one->rows.to))
            break;
        diff_->count++;
        if (!joins)
            continue;
        PF_TRY(hash_of(&diff_->new_rows, &one->rows.to, &one->hash, err));
        PF_TRY(step(diff_, NO_FRAGMENT, one->rows.to.fragment, err));
    }
    for (uint32_t i = 0; joins && i < diff_->count; i++) {
        uint64_t place = place_of(diff_, diff_->block[i].hash);
        if (i + AHEAD < diff_->count)
            __builtin_prefetch(&diff_->table[place_of(diff_, diff_->block[i + AHEAD].hash)]);
        while (diff_->table[place] != 0)
            place = (place + 1) & diff_->mask;
        diff_->table[place] = tag_of(diff_->block[i].hash) | (i + 1);
    }
    return SLUICE_OK;
}

static sluice_status same_key(diff *diff_, const st_row_place *from, const st_row_place *to, bool *ret_same,
                              sluice_error *err)
{
    st_column storage[2][ST_RUN_COLUMNS_MAX];
    const st_column *key[2][ST_RUN_COLUMNS_MAX];
    uint64_t rows[2];
    *ret_same = diff_->to.column_count == 0; /* the hash is the row id */
    if (*ret_same)
        return SLUICE_OK;
    PF_TRY(key_at(&diff_->from, from->fragment, from->position, storage[0], key[0], &rows[0], err));
    PF_TRY(key_at(&diff_->to, to->fragment, to->position, storage[1], key[1], &rows[1], err));
    *ret_same = st_key_equal(key[0], rows[0], key[1], rows[1], diff_->to.column_count);
    return SLUICE_OK;
}

/* A key is live once on each side: whoever has met its row meets no other. */
static sluice_status meet(diff *diff_, const st_row_place *from, uint64_t hash, const candidate **ret_met,
                          sluice_error *err)
{
    bool same = false;
    for (uint64_t place = place_of(diff_, hash); diff_->table[place] != 0 && !same; place = (place + 1) & diff_->mask) {
        uint32_t index = diff_->table[place] ^ tag_of(hash);
        if (index >> INDEX_BITS)
            continue;
        candidate *one = &diff_->block[index - 1];
        if (one->hash != hash || one->rows.from.fragment != NO_FRAGMENT)
            continue;
        PF_TRY(same_key(diff_, from, &one->rows.to, &same, err));
        if (same) {
            one->rows.from = *from;
            *ret_met = one;
        }
    }
    return SLUICE_OK;
}

typedef struct passer {
    st_row_place place;
    uint64_t hash, number; /* in the order of `from` */
} passer;

static sluice_status meet_all(diff *diff_, const passer *passers, uint32_t count, sluice_error *err)
{
    for (const passer *one = passers; one < passers + count; one++) {
        const candidate *met = NULL;
        PF_TRY(meet(diff_, &one->place, one->hash, &met, err));
        if (!met)
            continue;
        PF_TRY(step(diff_, one->place.fragment, met->rows.to.fragment, err));
        diff_->met[one->number / 8] |= (uint8_t)(1u << one->number % 8);
    }
    return SLUICE_OK;
}

/* All of `from` that has met nobody yet passes by the block. */
static sluice_status join_block(diff *diff_, sluice_error *err)
{
    passer passers[AHEAD];
    uint32_t count = 0;
    begin_walk(&diff_->old_rows, &diff_->from);
    for (uint64_t i = 0; next_candidate(&diff_->old_rows, &passers[count].place); i++) {
        passer *one = &passers[count];
        if (diff_->met[i / 8] >> i % 8 & 1)
            continue;
        one->number = i;
        PF_TRY(hash_of(&diff_->old_rows, &one->place, &one->hash, err));
        __builtin_prefetch(&diff_->table[place_of(diff_, one->hash)]);
        PF_TRY(step(diff_, one->place.fragment, NO_FRAGMENT, err));
        count = (count + 1) % AHEAD;
        if (count == 0)
            PF_TRY(meet_all(diff_, passers, AHEAD, err));
    }
    return meet_all(diff_, passers, count, err);
}

/* ---- comparing values ---- */

static sluice_status prepare_properties(diff *diff_, sluice_error *err)
{
    const st_type_def *from = diff_->from.type, *to = diff_->to.type;
    size_t count = (size_t)to->property_count + 1;
    diff_->older = malloc(count * sizeof *diff_->older);
    diff_->absent = calloc(count, sizeof(st_column_builder *));
    diff_->changed = malloc(count * sizeof *diff_->changed);
    if (!diff_->older || !diff_->absent || !diff_->changed)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < to->property_count; i++) {
        const st_property *property = &to->properties[i];
        st_column_spec spec = {.name = property->name, .type = property->type, .nullable = true};
        diff_->older[i] = -1;
        for (uint32_t j = 0; j < from->property_count; j++) {
            if (from->properties[j].id == property->id)
                diff_->older[i] = (int)j;
        }
        PF_TRY(st_column_builder_new(&spec, &diff_->absent[i], err));
        diff_->absent_count++;
        PF_TRY(st_value_append(&property->initial, diff_->absent[i], err));
    }
    return SLUICE_OK;
}

/* The value of a property of `to` in a row of either side: a column and a row in it. */
static sluice_status value_at(diff *diff_, side *side_, const st_row_place *place, uint32_t property,
                              st_column *ret_column, uint64_t *ret_row, sluice_error *err)
{
    st_fragment *opened = NULL;
    uint32_t batch = 0;
    PF_TRY(st_table_reader_fragment(side_->reader, place->fragment, &opened, err));
    int at = st_fragment_find_property(opened, diff_->to.type->properties[property].id);
    if (at < 0 || (side_ == &diff_->from && diff_->older[property] < 0)) {
        st_builder_view(diff_->absent[property], ret_column);
        *ret_row = 0;
        return SLUICE_OK;
    }
    st_fragment_locate(opened, place->position, &batch, ret_row);
    return st_fragment_column(opened, batch, (uint32_t)at, ret_column, err);
}

/* The properties that differ, into diff->changed. Ends of edges are part of the key, or never change. */
static sluice_status compare_rows(diff *diff_, const pair *rows, uint32_t *ret_count, sluice_error *err)
{
    *ret_count = 0;
    for (uint32_t i = 0; i < diff_->to.type->property_count; i++) {
        st_column before, after;
        uint64_t row_before = 0, row_after = 0;
        PF_TRY(value_at(diff_, &diff_->from, &rows->from, i, &before, &row_before, err));
        PF_TRY(value_at(diff_, &diff_->to, &rows->to, i, &after, &row_after, err));
        if (!st_value_same(&before, row_before, &after, row_after))
            diff_->changed[(*ret_count)++] = i;
    }
    return SLUICE_OK;
}

/* Fills change->key: of a parallel edge its ends, which are no key and yet what people know it by. */
static sluice_status name_row(side *side_, const st_row_place *place, st_column *storage, const st_column **key,
                              st_row_change *change, sluice_error *err)
{
    static const uint32_t both_ends[] = {0, 1};
    PF_ASSERT(side_->type); /* it has the row */
    bool parallel = side_->type->edge && side_->column_count == 0;
    uint32_t count = parallel ? 2 : side_->column_count, batch = 0;
    st_fragment *opened = NULL;
    if (side_->column_count == 0)
        PF_TRY(st_reader_row_id(side_->reader, place->fragment, place->position, &change->row_id, err));
    PF_TRY(st_table_reader_fragment(side_->reader, place->fragment, &opened, err));
    st_fragment_locate(opened, place->position, &batch, &change->key_row);
    change->key = key;
    change->key_count = count;
    return st_run_key(side_->reader, opened, batch, parallel ? both_ends : side_->columns, count, storage, key, err);
}

static sluice_status tell_change(diff *diff_, const pair *rows, sluice_error *err)
{
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *key[ST_RUN_COLUMNS_MAX];
    st_row_change change = {.kind = ST_UPDATED, .from = rows->from, .to = rows->to, .properties = diff_->changed};
    if (rows->from.fragment == NO_FRAGMENT)
        change.kind = ST_INSERTED;
    else if (rows->to.fragment == NO_FRAGMENT)
        change.kind = ST_DELETED;
    else
        PF_TRY(compare_rows(diff_, rows, &change.property_count, err));
    if (change.kind == ST_UPDATED && change.property_count == 0)
        return SLUICE_OK;
    if (change.kind == ST_DELETED)
        PF_TRY(name_row(&diff_->from, &rows->from, storage, key, &change, err));
    else
        PF_TRY(name_row(&diff_->to, &rows->to, storage, key, &change, err));
    return diff_->each(diff_->context, &change, err);
}

static sluice_status tell(diff *diff_, const pair *rows, sluice_error *err)
{
    if (diff_->matches) {
        *diff_->matches++ =
            rows->from.fragment == NO_FRAGMENT ? ST_NOWHERE : ST_PLACE(rows->from.fragment, rows->from.position);
        return SLUICE_OK;
    }
    PF_TRY(tell_change(diff_, rows, err));
    return step(diff_, rows->from.fragment, rows->to.fragment, err);
}

static sluice_status compare_candidates(diff *diff_, sluice_error *err)
{
    pair rows = {.to.fragment = NO_FRAGMENT};
    if (diff_->from.type && diff_->to.type)
        PF_TRY(prepare_properties(diff_, err));
    PF_TRY(make_block(diff_, err));
    diff_->unpacked_max = pf_memory_part(UNPACKED_PART, 0, UINT64_MAX / 2);
    begin_walk(&diff_->new_rows, &diff_->to);
    do {
        PF_TRY(fill_block(diff_, err));
        if (diff_->count > 0)
            PF_TRY(join_block(diff_, err));
        for (uint64_t i = 0; i < diff_->count; i++)
            PF_TRY(tell(diff_, &diff_->block[i].rows, err));
    } while (diff_->count == diff_->most && diff_->most > 0);
    begin_walk(&diff_->old_rows, &diff_->from);
    for (uint64_t i = 0; diff_->each && next_candidate(&diff_->old_rows, &rows.from); i++)
        if (!(diff_->met[i / 8] >> i % 8 & 1))
            PF_TRY(tell(diff_, &rows, err));
    return SLUICE_OK;
}

static void free_side(side *side_)
{
    free(side_->by_name);
    free(side_->counterpart);
    st_row_set_free(side_->own_rows);
}

static sluice_status open_sides(diff *diff_, st_snapshot *from, st_snapshot *to, uint64_t table, sluice_error *err)
{
    PF_TRY(open_side(&diff_->from, from, table, err));
    PF_TRY(open_side(&diff_->to, to, table, err));
    if (diff_->from.type && diff_->to.type)
        match_fragments(&diff_->from, &diff_->to);
    return diff_->from.rows ? SLUICE_OK : find_candidates(diff_, table, err);
}

static sluice_status run(diff *diff_, st_snapshot *from, st_snapshot *to, uint64_t table, sluice_error *err)
{
    sluice_status status = open_sides(diff_, from, to, table, err);
    if (status == SLUICE_OK)
        status = compare_candidates(diff_, err);
    for (uint32_t i = 0; i < diff_->absent_count; i++)
        st_column_builder_free(diff_->absent[i]);
    free(diff_->absent);
    free(diff_->older);
    free(diff_->changed);
    free(diff_->block);
    free(diff_->table);
    free(diff_->met);
    free(diff_->old_rows.hashes);
    free(diff_->new_rows.hashes);
    free_side(&diff_->from);
    free_side(&diff_->to);
    return status;
}

sluice_status st_diff_table_with(st_snapshot *from, st_snapshot *to, uint64_t table, const st_diff_options *options,
                                 st_row_change_fn *each, void *context, sluice_error *err)
{
    diff diff_ = {.from.rows = options->from_rows,
                  .to.rows = options->to_rows,
                  .watch = options->watch,
                  .each = each,
                  .context = context};
    return run(&diff_, from, to, table, err);
}

sluice_status st_diff_table(st_snapshot *from, st_snapshot *to, uint64_t table, st_row_change_fn *each, void *context,
                            sluice_error *err)
{
    return st_diff_table_with(from, to, table, &(st_diff_options){0}, each, context, err);
}

sluice_status st_diff_match(st_snapshot *from, st_snapshot *to, uint64_t table, const st_diff_options *options,
                            uint64_t *ret_places, sluice_error *err)
{
    diff diff_ = {.from.rows = options->from_rows, .to.rows = options->to_rows, .watch = options->watch};
    diff_.matches = ret_places;
    return run(&diff_, from, to, table, err);
}

sluice_status st_diff_candidates(st_snapshot *from, st_snapshot *to, uint64_t table, st_diff_rows *ret_rows,
                                 sluice_error *err)
{
    diff diff_ = {0};
    sluice_status status = open_sides(&diff_, from, to, table, err);
    *ret_rows = (st_diff_rows){diff_.from.own_rows, diff_.to.own_rows};
    diff_.from.own_rows = diff_.to.own_rows = NULL;
    free_side(&diff_.from);
    free_side(&diff_.to);
    return status;
}

void st_diff_rows_free(st_diff_rows *rows)
{
    st_row_set_free(rows->from);
    st_row_set_free(rows->to);
    *rows = (st_diff_rows){0};
}
