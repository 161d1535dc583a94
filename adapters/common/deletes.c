/* See deletes.h. */
#include "adapters/common/deletes.h"
#include "platform/check.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static sluice_status add_ids(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch, sluice_error *err)
{
    (void)fragment;
    (void)first;
    return st_row_set_add_selected(context, batch->columns[0]->values, 0, batch, err);
}

sluice_status ad_row_ids(st_table_reader *reader, const st_row_set *places, st_row_set *ids, sluice_error *err)
{
    st_hash_walk walk = {.reader = reader, .only = places, .parts = 1, .batch = add_ids, .context = ids};
    return places ? st_hash_rows(&walk, err) : SLUICE_OK;
}

sluice_status ad_row_places(st_table_reader *reader, uint32_t first, const st_row_set *ids, st_row_set *places,
                            sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    for (uint32_t i = first; i < reader->list.count && st_row_set_count(ids) > 0 && status == SLUICE_OK; i++) {
        st_row_set *positions = NULL;
        PF_TRY(st_row_set_new(&positions, err));
        status = st_reader_positions(reader, i, ids, positions, err);
        if (status == SLUICE_OK && reader->list.dead[i])
            status = st_row_set_remove_set(positions, reader->list.dead[i], err);
        if (status == SLUICE_OK)
            status = st_row_set_add_part(places, i, positions, 0, err);
        st_row_set_free(positions);
    }
    return status;
}

sluice_status ad_edit_delete(pf_volume *volume, const char *name, const st_row_set *ids, st_edit *edit,
                             sluice_error *err)
{
    char directory[64];
    uint64_t count = st_row_set_count(ids);
    if (count == 0)
        return SLUICE_OK;
    if (count <= ST_LISTED_ROWS_MAX) {
        PF_TRY(st_row_set_rows(ids, &edit->delete_rows, &count, err));
        edit->delete_count = (uint32_t)count;
        return SLUICE_OK;
    }
    (void)snprintf(directory, sizeof directory, "tables/%" PRIu64 "/deletions", edit->table);
    PF_TRY(st_deletion_write(volume, edit->table, name, ids, &edit->deletes, err));
    return pf_sync_dir(volume, directory, err);
}

/* ---- arbitration ---- */

static sluice_status add_hash(void *context, uint32_t fragment, uint64_t position, uint64_t hash, sluice_error *err)
{
    st_change *set = context;
    (void)fragment;
    (void)position;
    (void)err;
    set->hashes[set->hash_count++] = hash;
    return SLUICE_OK;
}

static int by_value(const void *a, const void *b)
{
    const uint64_t *left = a, *right = b;
    return (*left > *right) - (*left < *right);
}

void ad_sort_hashes(st_change *set)
{
    uint64_t distinct = 0;
    if (set->hash_count > 1)
        qsort(set->hashes, set->hash_count, sizeof *set->hashes, by_value);
    for (uint64_t i = 0; i < set->hash_count; i++)
        if (i == 0 || set->hashes[i] != set->hashes[distinct - 1])
            set->hashes[distinct++] = set->hashes[i];
    set->hash_count = distinct;
}

static sluice_status list_hashes(st_table_reader *reader, const st_row_set *places, st_run_use use, st_change *set,
                                 sluice_error *err)
{
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    if (set->whole)
        return SLUICE_OK;
    if (!(set->hashes = malloc(st_row_set_count(places) * sizeof *set->hashes)))
        return pf_fail_memory(err);
    st_hash_walk walk = {.reader = reader,
                         .only = places,
                         .columns = columns,
                         .column_count = st_run_columns(reader->type, use, set->unique, columns),
                         .parts = 1,
                         .skips_nulls = use == ST_RUN_UNIQUE,
                         .row = add_hash,
                         .context = set};
    sluice_status status = st_hash_rows(&walk, err);
    if (status != SLUICE_OK) {
        free(set->hashes);
        return status;
    }
    ad_sort_hashes(set);
    return SLUICE_OK;
}

sluice_status ad_declare_change(co_write *write, st_table_reader *reader, const st_row_set *places, st_run_use use,
                                st_change set, sluice_error *err)
{
    st_changes *changes = &write->delta.changes;
    st_change *items = realloc(changes->items, ((size_t)changes->count + 1) * sizeof *items);
    if (!items)
        return pf_fail_memory(err);
    changes->items = items;
    PF_TRY(list_hashes(reader, places, use, &set, err));
    if (set.whole || set.hash_count > 0)
        items[changes->count++] = set;
    else
        free(set.hashes);
    return SLUICE_OK;
}

sluice_status ad_declare_deletes(co_write *write, st_table_reader *reader, const st_row_set *places,
                                 uint64_t listed_max, sluice_error *err)
{
    st_change set = {
        .table = reader->table, .space = ST_SPACE_KEY_DELETED, .whole = st_row_set_count(places) > listed_max};
    /* A whole ROW read would also meet every insert and update. Neither matters here: deletion is by row id, and all
     * unique tuples count as freed. */
    co_read read = {.kind = set.whole ? CO_READ_KEY_PRESENT : CO_READ_ROW, .set = set};
    if (st_row_set_count(places) == 0)
        return SLUICE_OK;
    PF_TRY(list_hashes(reader, places, ST_RUN_KEY, &read.set, err));
    sluice_status status = co_read_set_add(&write->reads, &read, err);
    if (status != SLUICE_OK) {
        free(read.set.hashes);
        return status;
    }
    PF_TRY(ad_declare_change(write, reader, places, ST_RUN_KEY, set, err));
    set.space = ST_SPACE_UNIQUE_FREED;
    for (uint32_t i = 0; i < reader->type->unique_count; i++) {
        set.unique = reader->type->uniques[i].id;
        PF_TRY(ad_declare_change(write, reader, places, ST_RUN_UNIQUE, set, err));
    }
    return SLUICE_OK;
}
