/*
 * Single rows (snapshot.h, reader.h): by position, in the type's current layout; by row id.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "store/fragment/id_ranges.h"
#include "store/read/cell.h"
#include "store/read/reader.h"
#include "store/state/list.h"
#include <stdlib.h>

static sluice_status id_column(st_table_reader *reader, st_fragment *fragment, uint32_t batch, uint64_t row,
                               st_column *ret_column, sluice_error *err)
{
    int at = st_fragment_find_name(fragment, "_row_id");
    if (at < 0)
        return pf_fail(err, SLUICE_CORRUPT, "a fragment of table %llu lacks its row ids",
                       (unsigned long long)reader->table);
    return st_fragment_cell(fragment, batch, (uint32_t)at, row, ret_column, err);
}

sluice_status st_reader_row_id(st_table_reader *reader, uint32_t fragment, uint64_t position, uint64_t *ret_row,
                               sluice_error *err)
{
    const st_edit_add *add = &reader->list.fragments[fragment];
    st_fragment *opened = NULL;
    st_column ids;
    uint32_t batch = 0;
    uint64_t row = 0;
    if (!add->fragment.explicit_ids) {
        *ret_row = add->first_row + position;
        return SLUICE_OK;
    }
    if (!add->fragment.attached && add->high > 0 && add->high - add->low == add->fragment.rows - 1 &&
        position < add->fragment.rows) {
        *ret_row = add->low + position; /* they ascend without gaps */
        return SLUICE_OK;
    }
    PF_TRY(st_table_reader_fragment(reader, fragment, &opened, err));
    if (st_fragment_find_listed_id(opened, position, ret_row))
        return SLUICE_OK;
    st_fragment_locate(opened, position, &batch, &row);
    PF_TRY(id_column(reader, opened, batch, row, &ids, err));
    *ret_row = ((const uint64_t *)ids.values)[row];
    return SLUICE_OK;
}

static sluice_status find_in(st_table_reader *reader, uint32_t i, uint64_t row, bool *ret_found, uint64_t *ret_position,
                             sluice_error *err)
{
    const st_edit_add *add = &reader->list.fragments[i];
    st_fragment *fragment = NULL;
    uint64_t count = 0;

    *ret_position = row - add->first_row;
    *ret_found = !add->fragment.explicit_ids && row >= add->first_row && *ret_position < add->fragment.rows;
    if (!add->fragment.explicit_ids || (add->high > 0 && (row < add->low || row > add->high)))
        return SLUICE_OK;
    PF_TRY(st_table_reader_fragment(reader, i, &fragment, err));
    PF_TRY(st_row_ids_find(fragment, &row, 1, ret_position, &count, err));
    *ret_found = count > 0;
    return SLUICE_OK;
}

/* Finds the living row, or else the last dead one. Every update of a row leaves one behind, often as a whole fragment,
 * so fragments without a living row are searched only in a second pass. */
sluice_status st_reader_find_row(st_table_reader *reader, uint64_t row, bool *ret_found, uint32_t *ret_fragment,
                                 uint64_t *ret_position, sluice_error *err)
{
    const st_table_list *list = &reader->list;
    *ret_found = false;
    *ret_fragment = 0;
    *ret_position = 0;
    for (int all_dead = 0; all_dead <= 1; all_dead++) {
        for (uint32_t i = *ret_fragment; i < list->count; i++) {
            bool here = false;
            uint64_t position = 0;
            if ((list->dead_count[i] == list->fragments[i].fragment.rows) == all_dead)
                PF_TRY(find_in(reader, i, row, &here, &position, err));
            if (!here)
                continue;
            *ret_found = true;
            *ret_fragment = i;
            *ret_position = position;
            if (!st_table_reader_row_is_dead(reader, i, position))
                return SLUICE_OK;
        }
    }
    return SLUICE_OK;
}

sluice_status st_reader_positions(st_table_reader *reader, uint32_t i, const st_row_set *ids, st_row_set *positions,
                                  sluice_error *err)
{
    pf_volume *volume = st_graph_volume(reader->graph);
    const st_edit_add *add = &reader->list.fragments[i];
    st_item item = {.add = *add, .low = add->low, .high = add->high};
    if (item.high == 0)
        PF_TRY(st_row_ids_bounds(volume, reader->table, add, &item.low, &item.high, err));
    return st_row_ids_positions(volume, NULL, reader->table, &item, ids, positions, err);
}

sluice_status st_reader_hide(st_table_reader *reader, const st_row_set *ids, sluice_error *err)
{
    st_table_list *list = &reader->list;
    for (uint32_t i = 0; i < list->count && st_row_set_count(ids) > 0; i++) {
        if (!list->dead[i])
            PF_TRY(st_row_set_new(&list->dead[i], err));
        PF_TRY(st_reader_positions(reader, i, ids, list->dead[i], err));
        list->dead_count[i] = st_row_set_count(list->dead[i]);
    }
    return SLUICE_OK;
}

sluice_status st_reader_append(st_table_reader *reader, const st_edit_add *add, const st_row_set *dead,
                               sluice_error *err)
{
    st_table_list *list = &reader->list;
    uint32_t at = list->count;
    PF_TRY(PF_RESIZE(list->fragments, at + 1, err));
    PF_TRY(PF_RESIZE(list->dead, at + 1, err));
    PF_TRY(PF_RESIZE(list->dead_count, at + 1, err));
    PF_TRY(PF_RESIZE(reader->opened, at + 1, err));
    st_table_reader_free_initials(reader); /* they are as long as the largest fragment */
    PF_TRY(st_add_copy(add, &list->fragments[at], err));
    reader->opened[at] = (st_opened){0};
    list->dead[at] = NULL;
    list->dead_count[at] = st_row_set_count(dead);
    list->count++;
    PF_TRY(st_row_set_new(&list->dead[at], err));
    return st_row_set_add_set(list->dead[at], dead, err);
}

sluice_status st_table_row(st_snapshot *snapshot, const st_type_def *type, st_table_reader *reader, uint32_t fragment,
                           uint64_t position, st_column_builder *const *builders, uint64_t *ret_row_id,
                           sluice_error *err)
{
    st_fragment *opened = NULL;
    uint32_t ends = type->edge ? 2 : 0;
    (void)snapshot;
    PF_ASSERT(fragment < reader->list.count && type->table == reader->table);
    PF_TRY(st_table_reader_fragment(reader, fragment, &opened, err));
    for (uint32_t column = 0; column < type->property_count + ends; column++)
        PF_TRY(st_layout_append(type, column, opened, st_layout_find(type, opened, column), position, builders[column],
                                err));
    return st_reader_row_id(reader, fragment, position, ret_row_id, err);
}
