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
