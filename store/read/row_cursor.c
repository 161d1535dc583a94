/* See row_cursor.h. */
#include "store/read/row_cursor.h"
#include "platform/check.h"
#include "store/fragment/unpacked.h"
#include "store/read/cell.h"
#include <stdlib.h>

sluice_status st_row_cursor_load(st_row_cursor *cursor, uint64_t place, sluice_error *err)
{
    const st_type_def *type = cursor->reader->type;
    uint32_t count = type->property_count + (type->edge ? 2 : 0), batch = 0;
    st_fragment *fragment = NULL;
    bool is_sparse = false;
    cursor->end = 0;
    if (!cursor->columns && !(cursor->columns = calloc((size_t)count + 1, sizeof *cursor->columns)))
        return pf_fail_memory(err);
    PF_TRY(st_table_reader_fragment(cursor->reader, (uint32_t)(place >> 32), &fragment, err));
    st_fragment_locate(fragment, (uint32_t)place, &batch, &cursor->row);
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(st_reader_cell(cursor->reader, (st_row_at){fragment, batch, .row = cursor->row}, i, &cursor->columns[i],
                              &is_sparse, err));
    cursor->first = place - cursor->row;
    cursor->end = is_sparse ? 0 : cursor->first + st_fragment_batch_rows(fragment, batch);
    return SLUICE_OK;
}

void st_row_cursor_close(st_row_cursor *cursor)
{
    if (cursor->columns && st_unpacked_is_over_budget())
        st_reader_drop_unpacked(cursor->reader);
    free(cursor->columns);
    *cursor = (st_row_cursor){.reader = cursor->reader};
}

void st_reader_drop_unpacked(st_table_reader *reader)
{
    for (uint32_t i = 0; i < reader->list.count; i++)
        if (reader->opened[i].fragment) {
            st_fragment_evict_unpacked(reader->opened[i].fragment);
            (void)st_table_reader_unpacked(reader, i);
        }
}

void st_reader_limit_unpacked(st_table_reader *reader, uint32_t fragment, uint64_t *row_bytes)
{
    uint64_t bytes = st_table_reader_unpacked(reader, fragment);
    if (*row_bytes == 0)
        *row_bytes = bytes;
    if (bytes <= *row_bytes || bytes - *row_bytes <= st_unpacked_reader_limit())
        return;
    *row_bytes = 0;
    st_reader_drop_unpacked(reader);
}
