/* See deletes.h. */
#include "adapters/common/deletes.h"
#include "platform/check.h"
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
