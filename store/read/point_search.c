/* See point_search.h. */
#include "store/read/point_search.h"
#include "store/index/point_terms.h"
#include "store/read/reader.h"
#include "store/schema/points.h"

static sluice_status add_live_rows(st_table_reader *reader, uint32_t fragment, const st_candidates *found,
                                   st_effort *effort, st_row_places *places, sluice_error *err)
{
    const uint64_t count = found->narrowed ? found->count : reader->list.fragments[fragment].fragment.rows;
    for (uint64_t i = 0; i < count; i++) {
        const uint64_t position = found->narrowed ? found->items[i] : i;
        if (!st_table_reader_row_is_dead(reader, fragment, position))
            PF_TRY(PF_ARRAY_PUSH(places, err, (uint64_t)fragment << 32 | position));
    }
    return st_watch_step(effort->watch, 1 + count, err);
}

sluice_status st_select_points(st_table_reader *reader, st_datum property, const st_box *box, st_effort *effort,
                               st_row_places *places, sluice_error *err)
{
    const st_index_def *def = st_type_point_index(reader->type);
    st_point_cover cover;
    st_candidates found = {0};
    sluice_status status = SLUICE_OK;

    PF_ALWAYS(def);
    const st_index declared = st_reader_index(reader, def);
    st_point_cover_box(property, box, &cover);
    for (uint32_t i = 0; i < reader->list.count && cover.count > 0; i++) {
        const st_edit_add *add = &reader->list.fragments[i];
        if (reader->list.dead_count[i] == add->fragment.rows)
            continue;
        const st_index index = st_index_for(&declared, &add->borrows);
        PF_GOTO(status, done, st_sorted_candidates(&index, &add->fragment, cover.ranges, cover.count, &found, err));
        PF_GOTO(status, done, add_live_rows(reader, i, &found, effort, places, err));
    }
done:
    free(found.items);
    return status;
}
