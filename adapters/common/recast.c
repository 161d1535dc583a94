/* See recast.h. */
#include "adapters/common/recast.h"
#include "store/read/reader.h"

sluice_status ad_recast_table(st_snapshot *cast, uint64_t table, const st_snapshot *other, pf_arena *arena,
                              sluice_error *err)
{
    const st_table_entry *entry = other ? st_view_table(other->view, table) : NULL;
    st_view *view = cast->view;
    st_table_entry *entries;
    uint32_t count = 0, at = 0;

    PF_ASSERT(cast->recast); /* so the view is its own, and owns nothing */
    PF_TRY(PF_ARENA_NEW(arena, entries, (size_t)view->table_count + 1, err));
    for (; at < view->table_count && view->tables[at].id < table; at++)
        entries[count++] = view->tables[at];
    if (entry)
        entries[count++] = *entry;
    for (; at < view->table_count; at++)
        if (view->tables[at].id != table)
            entries[count++] = view->tables[at];
    view->tables = entries;
    view->table_count = count;
    return SLUICE_OK;
}

static sluice_status list_fragment(st_table_reader *reader, const st_edit_add *add, sluice_error *err)
{
    st_row_set *dead = NULL;

    PF_TRY(add->dead.present ? st_deletion_read(st_graph_volume(reader->graph), reader->table, &add->dead, &dead, err)
                             : st_row_set_new(&dead, err));
    sluice_status status = st_reader_append(reader, add, dead, err);
    st_row_set_free(dead);
    return status;
}

sluice_status ad_recast_edit(st_snapshot *cast, const st_edit *edit, const st_snapshot *stored, pf_arena *arena,
                             sluice_error *err)
{
    st_table_reader *reader = NULL;

    PF_TRY(ad_recast_table(cast, edit->table, NULL, arena, err));
    PF_TRY(st_table_reader_get(cast, edit->table, &reader, err));
    PF_ASSERT(reader->list.count == 0);
    cast->rewritten = true;
    for (uint32_t i = 0; i < edit->add_count; i++)
        PF_TRY(list_fragment(reader, &edit->adds[i], err));
    /* The reader stays open as long as the cast, so the stored entry only gives the number of rows. */
    return ad_recast_table(cast, edit->table, stored, arena, err);
}
