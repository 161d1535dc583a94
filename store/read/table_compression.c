/* See table_compression.h. */
#include "store/read/table_compression.h"
#include "store/read/reader.h"

st_largest_file st_table_largest_file(const st_table_list *list)
{
    st_largest_file largest = {0};
    for (uint32_t i = 0; i < list->count; i++)
        st_largest_file_offer(&largest, &list->fragments[i].fragment, list->dead_count[i]);
    return largest;
}

sluice_status st_table_compression(st_snapshot *base, uint64_t table, st_compression *compression, sluice_error *err)
{
    const st_table_entry *entry = st_view_table(base->view, table);
    st_table_reader *reader = NULL;

    if (*compression != ST_COMPRESSION_UNSET || !entry || !st_schema_find_table(base->view->schema, table))
        return SLUICE_OK;
    if (entry->page_count + entry->edit_count == 0)
        return st_compression_read_note(st_graph_volume(base->graph), table, compression, err);
    sluice_status status = st_table_reader_get(base, table, &reader, err);
    if (status == SLUICE_CORRUPT) { /* an overwrite repairs it, and any writer that reads it reports the damage */
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    return st_compression_inherit(st_graph_volume(base->graph), table, st_table_largest_file(&reader->list),
                                  compression, err);
}
