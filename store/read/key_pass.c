/*
 * Passes over keys (key_pass.h).
 */
#include "store/read/key_pass.h"
#include "platform/check.h"
#include "platform/memory.h"
#include "store/fragment/fragment_format.h"
#include <stdlib.h>
#include <string.h>

#define KEPT_FRAGMENTS 256u /* that a walk leaves mapped for the next one */
#define PASS_PART      2u   /* of the process's memory */
#define ROW_BYTES      64u  /* an entry in a buffer that doubles, room to sort it, and its row */
#define PASS_LEAST     (UINT64_C(4) << 20)
#define PASS_MOST      (UINT64_C(256) << 20)

uint32_t st_key_parts(uint64_t live_rows)
{
    return (uint32_t)(live_rows / (pf_memory_part(PASS_PART, PASS_LEAST, PASS_MOST) / ROW_BYTES) + 1);
}

void st_key_pass_free(st_key_pass *pass)
{
    free(pass->rows);
    pass->rows = NULL;
    pass->count = 0;
}

/* Which of `parts` equal ranges a hash falls into. */
static uint32_t part_of(uint64_t hash, uint32_t parts)
{
    return (uint32_t)((hash >> 32) * parts >> 32);
}

/* The row ids of a batch; `room` holds those that no column has. */
static sluice_status id_column(const st_edit_add *add, st_fragment *fragment, uint32_t batch, uint64_t first,
                               uint64_t *room, st_column *ret_column, sluice_error *err)
{
    *ret_column = (st_column){.type = ST_ROW_ID, .length = st_fragment_batch_rows(fragment, batch), .values = room};
    if (!add->fragment.explicit_ids) {
        for (uint64_t row = 0; row < ret_column->length; row++)
            room[row] = add->first_row + first + row;
        return SLUICE_OK;
    }
    int at = st_fragment_find_name(fragment, ST_FRAGMENT_ROW_ID);
    if (at >= 0)
        PF_TRY(st_fragment_column(fragment, batch, (uint32_t)at, ret_column, err));
    return at >= 0 && ret_column->type == ST_ROW_ID ? SLUICE_OK
                                                    : pf_fail(err, SLUICE_CORRUPT, "a fragment lacks its row ids");
}

static sluice_status hash_batch(const st_hash_walk *walk, uint32_t i, st_fragment *fragment, uint32_t batch,
                                uint64_t first, sluice_error *err)
{
    st_column storage[ST_RUN_COLUMNS_MAX];
    const st_column *key[ST_RUN_COLUMNS_MAX] = {storage};
    uint64_t rows = st_fragment_batch_rows(fragment, batch);
    uint32_t members = walk->column_count > 0 ? walk->column_count : 1;
    sluice_status status;
    uint64_t *hashes = malloc((rows + 1) * (2 * sizeof(*hashes) + sizeof(uint32_t) + 2));
    if (!hashes)
        return pf_fail_memory(err);
    st_key_batch selected = {key, members, hashes, (uint32_t *)(hashes + 2 * rows), 0};
    uint8_t *live = (uint8_t *)(selected.rows + rows), *unwanted = live + rows;
    const st_row_set *dead = walk->reader->list.dead[i];
    PF_GOTO(status, done,
            walk->column_count > 0
                ? st_run_key(walk->reader, fragment, batch, walk->columns, members, storage, key, err)
                : id_column(&walk->reader->list.fragments[i], fragment, batch, first, hashes + rows, storage, err));
    if (dead)
        st_row_set_mask(dead, first, rows, live);
    if (walk->only)
        st_row_set_mask(walk->only, ST_PLACE(i, first), rows, unwanted);
    st_key_hash_rows(key, members, rows, hashes);
    for (uint32_t row = 0; row < rows; row++) { /* without a branch on the hash, which cannot be predicted */
        selected.rows[selected.count] = row;
        bool wanted = (!dead || live[row]) && !(walk->only && unwanted[row]) &&
                      !(walk->skips_nulls && st_key_has_null(key, members, row));
        selected.count += (uint32_t)wanted & (part_of(hashes[row], walk->parts) == walk->part);
    }
    if (walk->batch) {
        status = walk->batch(walk->context, i, first, &selected, err);
        st_fragment_drop_unpacked(fragment);
    }
    for (uint32_t k = 0; walk->row && k < selected.count && status == SLUICE_OK; k++)
        status = walk->row(walk->context, i, first + selected.rows[k], hashes[selected.rows[k]], err);
done:
    free(hashes);
    return status == SLUICE_OK ? st_watch_step(walk->watch, rows, err) : status;
}

static bool is_wanted(const st_hash_walk *walk, uint32_t fragment, uint64_t first, uint64_t rows)
{
    return !walk->only || st_row_set_count_range(walk->only, ST_PLACE(fragment, first), rows) > 0;
}

static sluice_status hash_fragment(const st_hash_walk *walk, uint32_t i, sluice_error *err)
{
    st_fragment *fragment = NULL;
    uint64_t first = 0;
    sluice_status status = SLUICE_OK;
    PF_TRY(st_table_reader_fragment(walk->reader, i, &fragment, err));
    bool transient = st_table_reader_pin(walk->reader, i); /* callbacks may read any number of other fragments */
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment) && status == SLUICE_OK; batch++) {
        if (is_wanted(walk, i, first, st_fragment_batch_rows(fragment, batch)))
            status = hash_batch(walk, i, fragment, batch, first, err);
        first += st_fragment_batch_rows(fragment, batch);
    }
    if (transient)
        st_table_reader_replace(walk->reader, i, NULL);
    return status;
}

sluice_status st_hash_rows(const st_hash_walk *walk, sluice_error *err)
{
    for (uint32_t i = 0; i < walk->reader->list.count; i++) {
        if (!is_wanted(walk, i, 0, walk->reader->list.fragments[i].fragment.rows))
            continue;
        bool passing = walk->batch && i >= KEPT_FRAGMENTS && !walk->reader->opened[i].fragment;
        PF_TRY(hash_fragment(walk, i, err));
        if (passing)
            st_table_reader_replace(walk->reader, i, NULL);
    }
    return SLUICE_OK;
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

/* ---- passes ---- */

/* Appends run entries whose position is (fragment, position). */
static sluice_status gather(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch, sluice_error *err)
{
    for (uint32_t i = 0; i < batch->count; i++) {
        st_run_entry entry = {batch->hashes[batch->rows[i]], ST_PLACE(fragment, first + batch->rows[i])};
        PF_TRY(pf_buffer_append(context, &entry, sizeof entry, err));
    }
    return SLUICE_OK;
}

static sluice_status sort_rows(st_key_pass *pass, st_run_entry *entries, uint64_t count, sluice_error *err)
{
    PF_TRY(st_run_sort(entries, count, err));
    if (!(pass->rows = malloc((count + 1) * sizeof(*pass->rows))))
        return pf_fail_memory(err);
    for (uint64_t i = 0; i < count; i++)
        pass->rows[i] =
            (st_key_row){entries[i].hash, (uint32_t)(entries[i].position >> 32), (uint32_t)entries[i].position};
    pass->count = count;
    return SLUICE_OK;
}

sluice_status st_row_key_read(st_table_reader *reader, const uint32_t *columns, uint32_t count, uint32_t fragment,
                              uint64_t position, st_row_key *ret_key, sluice_error *err)
{
    st_fragment *opened = NULL;
    uint32_t batch = 0;
    PF_TRY(st_table_reader_fragment(reader, fragment, &opened, err));
    st_fragment_locate(opened, position, &batch, &ret_key->row);
    return st_run_key(reader, opened, batch, columns, count, ret_key->storage, ret_key->columns, err);
}

sluice_status st_key_pass_fill(st_key_pass *pass, sluice_error *err)
{
    pf_buffer entries = {0};
    st_hash_walk walk = {.reader = pass->reader,
                         .columns = pass->columns,
                         .column_count = pass->column_count,
                         .part = pass->part,
                         .parts = pass->parts,
                         .skips_nulls = pass->skips_nulls,
                         .batch = gather,
                         .context = &entries,
                         .watch = pass->watch};
    st_key_pass_free(pass);
    sluice_status status = st_hash_rows(&walk, err);
    if (status == SLUICE_OK)
        status = sort_rows(pass, (void *)entries.data, entries.length / sizeof(st_run_entry), err);
    pf_buffer_free(&entries);
    PF_TRY(status);
    if (pass->count > 0) {
        st_row_key any;
        PF_TRY(st_row_key_read(pass->reader, pass->columns, pass->column_count, pass->rows[0].fragment,
                               pass->rows[0].position, &any, err));
        pass->exact = st_key_hash_is_exact(any.columns, pass->column_count);
    }
    return SLUICE_OK;
}

/* ---- groups ---- */

/* Moves the rows that have the key of the first one up to it, in their order; how many there are with it. */
static sluice_status gather_equal(st_key_pass *pass, st_key_row *rows, uint64_t count, uint64_t *ret_equal,
                                  sluice_error *err)
{
    st_row_key first, other;
    *ret_equal = 1;
    for (uint64_t i = 1; i < count; i++) {
        st_key_row row = rows[i];
        PF_TRY(st_row_key_read(pass->reader, pass->columns, pass->column_count, rows[0].fragment, rows[0].position,
                               &first, err));
        PF_TRY(
            st_row_key_read(pass->reader, pass->columns, pass->column_count, row.fragment, row.position, &other, err));
        if (!st_key_equal(first.columns, first.row, other.columns, other.row, pass->column_count))
            continue;
        memmove(rows + *ret_equal + 1, rows + *ret_equal, (i - *ret_equal) * sizeof(*rows));
        rows[(*ret_equal)++] = row;
    }
    return SLUICE_OK;
}

sluice_status st_key_pass_groups(st_key_pass *pass, st_key_group_fn *group, void *context, sluice_error *err)
{
    for (uint64_t first = 0, end; first < pass->count; first = end) {
        end = first + 1;
        while (end < pass->count && pass->rows[end].hash == pass->rows[first].hash)
            end++;
        for (uint64_t at = first, equal; at + 1 < end; at += equal) {
            equal = end - at;
            if (!pass->exact)
                PF_TRY(gather_equal(pass, pass->rows + at, end - at, &equal, err));
            if (equal > 1)
                PF_TRY(group(context, pass->rows + at, equal, err));
        }
    }
    return SLUICE_OK;
}
