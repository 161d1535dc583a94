/*
 * Passes over keys (key_pass.h).
 */
#include "store/read/key_pass.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/sorter.h"
#include "store/fragment/unpacked.h"
#include "store/read/cell.h"
#include "store/read/row_cursor.h"
#include <stdlib.h>
#include <string.h>

#define KEPT_FRAGMENTS 256u /* that a walk leaves mapped for the next one */
#define SPARSE         8u   /* rows of a batch per selected one, beyond which only those are hashed */
#define UNPACKED_PART  32u  /* of the process's memory stays decompressed, for the next reader of a few rows */
#define UNPACKED_MOST  (UINT64_C(16) << 20)

/* By the low half of the hash: the sorter and key sets need the high one evenly spread. */
static uint32_t part_of(uint64_t hash, uint32_t parts)
{
    return (uint32_t)((hash & UINT32_MAX) * parts >> 32);
}

/* A column of a fragment: sparse (cells.h) with the rows in `only`, or with NULL whole. */
static sluice_status read_selected(st_fragment *fragment, uint32_t batch, int column, const st_key_batch *only,
                                   st_column *ret_column, sluice_error *err)
{
    return st_fragment_cells(fragment, batch, (uint32_t)column, only ? only->rows : NULL, only ? only->count : 0,
                             ret_column, err);
}

static sluice_status key_columns(const st_hash_walk *walk, st_fragment *fragment, uint32_t batch,
                                 const st_key_batch *only, st_column *ret_columns, const st_column **ret_key,
                                 sluice_error *err)
{
    for (uint32_t i = 0; i < walk->column_count; i++) {
        const int stored = st_layout_find(walk->reader->type, fragment, walk->columns[i]);
        PF_TRY(stored < 0 ? st_reader_absent(walk->reader, walk->columns[i], &ret_columns[i], err)
                          : read_selected(fragment, batch, stored, only, &ret_columns[i], err));
        ret_key[i] = &ret_columns[i];
    }
    return SLUICE_OK;
}

/* The row ids of a batch; `room` holds those that no column has: of the rows in `only`, or with NULL of all. */
static sluice_status id_column(const st_edit_add *add, st_fragment *fragment, uint32_t batch, uint64_t first,
                               const st_key_batch *only, uint64_t *room, st_column *ret_column, sluice_error *err)
{
    *ret_column = (st_column){.type = ST_ROW_ID, .length = st_fragment_batch_rows(fragment, batch), .values = room};
    if (!add->fragment.explicit_ids) {
        for (uint64_t row = 0; !only && row < ret_column->length; row++)
            room[row] = add->first_row + first + row;
        for (uint32_t k = 0; only && k < only->count; k++)
            room[only->rows[k]] = add->first_row + first + only->rows[k];
        return SLUICE_OK;
    }
    int at = st_fragment_find_name(fragment, ST_FRAGMENT_ROW_ID);
    if (at >= 0)
        PF_TRY(read_selected(fragment, batch, at, only, ret_column, err));
    return at >= 0 && ret_column->type == ST_ROW_ID ? SLUICE_OK
                                                    : pf_fail(err, SLUICE_CORRUPT, "a fragment lacks its row ids");
}

/* The live rows of a batch that the walk asks for. `live` is room for a byte each. */
static uint32_t select_rows(const st_hash_walk *walk, uint32_t i, uint64_t first, uint32_t rows, uint8_t *live,
                            uint32_t *ret_rows)
{
    const st_row_set *dead = walk->reader->list.dead[i];
    const uint64_t start = ST_PLACE(i, first);
    st_row_iterator only = {.set = walk->only, .next = start};
    uint32_t count = 0, kept = 0;
    for (; !walk->only && count < rows; count++)
        ret_rows[count] = count;
    for (uint64_t place; walk->only && st_row_next(&only, &place) && place - start < rows;)
        ret_rows[count++] = (uint32_t)(place - start);
    if (!dead)
        return count;
    const bool dense = count > rows / SPARSE;
    if (dense)
        st_row_set_mask(dead, first, rows, live);
    for (uint32_t k = 0; k < count; k++) {
        ret_rows[kept] = ret_rows[k];
        kept += dense ? live[ret_rows[k]] : !st_row_set_contains(dead, first + ret_rows[k]);
    }
    return kept;
}

/* Drops the rows with a null or of another part, without a branch on the hash, which cannot be predicted. */
static void narrow(const st_hash_walk *walk, st_key_batch *batch)
{
    uint32_t kept = 0;
    for (uint32_t k = 0; k < batch->count; k++) {
        uint32_t row = batch->rows[kept] = batch->rows[k];
        bool null = walk->skips_nulls && st_key_has_null(batch->columns, batch->column_count, row);
        kept += (uint32_t)!null & (part_of(batch->hashes[row], walk->parts) == walk->part);
    }
    batch->count = kept;
}

/* `room` is kept from batch to batch: under a low limit, freed pages would go back to the kernel each time. */
static sluice_status hash_batch(const st_hash_walk *walk, uint32_t i, st_fragment *fragment, uint32_t batch,
                                uint64_t first, pf_buffer *room, sluice_error *err)
{
    st_table_reader *reader = walk->reader;
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *key[ST_RUN_COLUMNS_MAX] = {storage};
    const uint64_t rows = st_fragment_batch_rows(fragment, batch), words = walk->column_count > 0 ? rows : 2 * rows;
    const uint32_t members = walk->column_count > 0 ? walk->column_count : 1;
    const size_t bytes = words * sizeof(uint64_t) + rows * sizeof(uint32_t);
    if (bytes >= room->capacity) { /* exactly: a buffer would round up */
        pf_buffer_free(room);
        if (!(room->data = malloc(bytes + 1)))
            return pf_fail_memory(err);
        room->capacity = bytes + 1;
    }
    uint64_t *hashes = (void *)room->data;
    st_key_batch selected = {key, members, hashes, (uint32_t *)(hashes + words), 0};
    const uint32_t read = selected.count = select_rows(walk, i, first, (uint32_t)rows, room->data, selected.rows);
    const bool dense = read > rows / SPARSE;
    const st_key_batch *only = dense ? NULL : &selected;
    PF_TRY(walk->column_count > 0
               ? key_columns(walk, fragment, batch, only, storage, key, err)
               : id_column(&reader->list.fragments[i], fragment, batch, first, only, hashes + rows, storage, err));
    if (dense)
        st_key_hash_rows(key, members, rows, hashes);
    for (uint32_t k = 0; !dense && k < read; k++)
        hashes[selected.rows[k]] = st_key_hash_row(key, members, selected.rows[k]);
    if (walk->skips_nulls || walk->parts > 1)
        narrow(walk, &selected);
    if (walk->batch) {
        PF_TRY(walk->batch(walk->context, i, first, &selected, err));
        /* Reading a few rows must not empty the cache that lookups have filled. */
        const uint64_t most = dense || st_unpacked_is_over_budget() ? UNPACKED_MOST : UINT64_MAX;
        if (st_table_reader_unpacked(reader, i) > pf_memory_part(UNPACKED_PART, 0, most)) {
            st_fragment_drop_unpacked(fragment);
            (void)st_table_reader_unpacked(reader, i);
        }
    }
    for (uint32_t k = 0; walk->row && k < selected.count; k++)
        PF_TRY(walk->row(walk->context, i, first + selected.rows[k], hashes[selected.rows[k]], err));
    return st_watch_step(walk->watch, read, err);
}

static bool is_wanted(const st_hash_walk *walk, uint32_t fragment, uint64_t first, uint64_t rows)
{
    return !walk->only || st_row_set_count_range(walk->only, ST_PLACE(fragment, first), rows) > 0;
}

typedef struct positions { /* of one fragment: a walk takes the batches that start in [low, high) */
    uint64_t low, high;
} positions;

/* For the fragment that has `before` of the table's `rows` in front of it. */
static positions slice_of(const st_hash_walk *walk, uint64_t rows, uint64_t before)
{
    const uint64_t share = rows / walk->slices + 1;
    const uint64_t low = walk->slice * share, high = low + share;

    return (positions){low > before ? low - before : 0, high > before ? high - before : 0};
}

static sluice_status hash_fragment(const st_hash_walk *walk, uint32_t i, positions slice, pf_buffer *room,
                                   sluice_error *err)
{
    st_fragment *fragment = NULL;
    uint64_t first = 0;
    sluice_status status = SLUICE_OK;
    PF_TRY(st_table_reader_fragment(walk->reader, i, &fragment, err));
    bool transient = st_table_reader_pin(walk->reader, i); /* callbacks may read any number of other fragments */
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment) && status == SLUICE_OK; batch++) {
        if (first >= slice.low && first < slice.high &&
            is_wanted(walk, i, first, st_fragment_batch_rows(fragment, batch)))
            status = hash_batch(walk, i, fragment, batch, first, room, err);
        first += st_fragment_batch_rows(fragment, batch);
    }
    if (transient)
        st_table_reader_replace(walk->reader, i, NULL);
    return status;
}

sluice_status st_hash_rows(const st_hash_walk *walk, sluice_error *err)
{
    pf_buffer room = {0};
    sluice_status status = SLUICE_OK;
    uint64_t all = 0, before = 0;
    for (uint32_t i = 0; walk->slices > 1 && i < walk->reader->list.count; i++)
        all += walk->reader->list.fragments[i].fragment.rows;
    for (uint32_t i = 0; i < walk->reader->list.count && status == SLUICE_OK; i++) {
        const uint64_t rows = walk->reader->list.fragments[i].fragment.rows;
        const positions slice = walk->slices > 1 ? slice_of(walk, all, before) : (positions){0, rows};
        before += rows;
        if (walk->reader->list.dead_count[i] == rows || slice.low >= rows || slice.high == 0 ||
            !is_wanted(walk, i, 0, rows))
            continue;
        bool passing = walk->batch && i >= KEPT_FRAGMENTS && !walk->reader->opened[i].fragment;
        status = hash_fragment(walk, i, slice, &room, err);
        if (passing)
            st_table_reader_replace(walk->reader, i, NULL);
    }
    pf_buffer_free(&room);
    return status;
}

sluice_status st_row_set_add_selected(st_row_set *set, const uint64_t *values, uint64_t first,
                                      const st_key_batch *batch, sluice_error *err)
{
    uint64_t window[ST_ROW_WINDOW];
    for (uint32_t at = 0; at < batch->count;) {
        uint32_t count = 0;
        for (; count < ST_ROW_WINDOW && at < batch->count; at++)
            window[count++] = values ? values[batch->rows[at]] : first + batch->rows[at];
        PF_TRY(st_row_set_add_many(set, window, count, err));
    }
    return SLUICE_OK;
}

sluice_status st_row_key_read(st_table_reader *reader, const uint32_t *columns, uint32_t count, uint32_t fragment,
                              uint64_t position, st_row_key *ret_key, sluice_error *err)
{
    st_fragment *opened = NULL;
    uint32_t batch = 0;
    PF_TRY(st_table_reader_fragment(reader, fragment, &opened, err));
    st_fragment_locate(opened, position, &batch, &ret_key->row);
    return st_reader_key_cells(reader, (st_row_at){opened, batch, .row = ret_key->row}, columns, count,
                               ret_key->storage, ret_key->columns, err);
}

/* ---- sets ---- */

uint64_t st_hash_walk_rows(const st_hash_walk *walk)
{
    const st_table_list *list = &walk->reader->list;
    uint64_t rows = st_row_set_count(walk->only);
    for (uint32_t i = 0; !walk->only && i < list->count; i++)
        rows += list->fragments[i].fragment.rows - list->dead_count[i];
    return walk->parts > 1 ? rows / walk->parts + rows / walk->parts / 16 : rows; /* parts differ a little */
}

static sluice_status add_keys(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch, sluice_error *err)
{
    return st_key_set_add(context, batch, ST_PLACE(fragment, first), err);
}

sluice_status st_key_set_of(st_hash_walk walk, st_key_set *set, sluice_error *err)
{
    set->expected = st_hash_walk_rows(&walk);
    walk.row = NULL;
    walk.batch = add_keys;
    walk.context = set;
    PF_TRY(st_hash_rows(&walk, err));
    return st_key_set_seal(set, err);
}

/* ---- groups ---- */

typedef struct grouping {
    st_hash_walk walk;
    uint64_t most;
    st_key_group_fn *group;
    void *context;
    st_sorter *sorter;
    bool exact;         /* equal hashes prove equal keys */
    pf_buffer places;   /* of the rows with the hash at hand */
    uint64_t row_bytes; /* st_reader_limit_unpacked */
} grouping;

static sluice_status add_entries(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch,
                                 sluice_error *err)
{
    grouping *pass = context;
    st_run_entry entries[ST_ROW_WINDOW];
    pass->exact = st_key_hash_is_exact(batch->columns, batch->column_count);
    for (uint32_t at = 0; at < batch->count;) {
        uint32_t count = 0;
        for (; count < ST_ROW_WINDOW && at < batch->count; at++)
            entries[count++] =
                (st_run_entry){batch->hashes[batch->rows[at]], ST_PLACE(fragment, first + batch->rows[at])};
        PF_TRY(st_sorter_add_entries(pass->sorter, 0, entries, count, err));
    }
    return SLUICE_OK;
}

/* Moves the rows that have the key of the first one up to it, in their order; how many there are with it. */
static sluice_status gather_equal(grouping *pass, uint64_t *places, uint64_t count, uint64_t *ret_equal,
                                  sluice_error *err)
{
    const st_hash_walk *walk = &pass->walk;
    st_row_key last, other;
    *ret_equal = 1;
    for (uint64_t i = 1; i < count; i++) {
        const uint64_t place = places[i], before = places[*ret_equal - 1];
        PF_TRY(st_row_key_read(walk->reader, walk->columns, walk->column_count, (uint32_t)(before >> 32),
                               (uint32_t)before, &last, err));
        PF_TRY(st_row_key_read(walk->reader, walk->columns, walk->column_count, (uint32_t)(place >> 32),
                               (uint32_t)place, &other, err));
        if (st_key_equal(last.columns, last.row, other.columns, other.row, walk->column_count)) {
            memmove(places + *ret_equal + 1, places + *ret_equal, (i - *ret_equal) * sizeof *places);
            places[(*ret_equal)++] = place;
        }
        (void)st_table_reader_unpacked(walk->reader, (uint32_t)(before >> 32));
        st_reader_limit_unpacked(walk->reader, (uint32_t)(place >> 32), &pass->row_bytes);
    }
    return SLUICE_OK;
}

/* Splits the rows of one hash by their keys. */
static sluice_status finish_hash(grouping *pass, sluice_error *err)
{
    uint64_t *places = (void *)pass->places.data, left = pass->places.length / sizeof *places;
    pass->places.length = 0;
    for (uint64_t equal = left; left > pass->most; places += equal, left -= equal) {
        if (!pass->exact)
            PF_TRY(gather_equal(pass, places, left, &equal, err));
        if (equal > pass->most)
            PF_TRY(pass->group(pass->context, places, equal, err));
    }
    return SLUICE_OK;
}

static sluice_status read_groups(void *context, const st_run_source *source, uint64_t count, sluice_error *err)
{
    grouping *pass = context;
    pf_buffer *places = &pass->places;
    const st_run_entry *entries;
    uint64_t hash = 0;
    do {
        PF_TRY(source->next(source->context, &entries, &count, err));
        for (uint64_t i = 0; i < count; i++) {
            if (entries[i].hash != hash)
                PF_TRY(finish_hash(pass, err));
            hash = entries[i].hash;
            if (places->length == places->capacity)
                PF_TRY(pf_buffer_reserve(places, sizeof hash, err));
            memcpy(places->data + places->length, &entries[i].position, sizeof hash);
            places->length += sizeof hash;
            if (i % ST_WATCH_ROWS == ST_WATCH_ROWS - 1)
                PF_TRY(st_watch_step(pass->walk.watch, 0, err));
        }
    } while (count > 0);
    return finish_hash(pass, err);
}

sluice_status st_key_groups(st_hash_walk walk, uint64_t most, st_key_group_fn *group, void *context, sluice_error *err)
{
    grouping pass = {.walk = walk, .most = most, .group = group, .context = context};
    pass.walk.row = NULL;
    pass.walk.batch = add_entries;
    pass.walk.context = &pass;
    PF_TRY(st_sorter_open(NULL, NULL, 1, st_hash_walk_rows(&walk), &pass.sorter, err));
    sluice_status status = st_hash_rows(&pass.walk, err);
    if (status == SLUICE_OK)
        status = st_sorter_read(pass.sorter, 0, read_groups, &pass, err);
    st_sorter_close(pass.sorter);
    pf_buffer_free(&pass.places);
    return status;
}
