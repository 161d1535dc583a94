/* See scan_slice.h. st_scan_only_slice is in scan.c. */
#include "store/read/scan_slice.h"
#include "store/state/footprint.h"

st_slice st_slice_from(const st_table_list *list, uint64_t first, uint64_t rows, uint64_t bytes)
{
    st_slice slice = {first, first};

    while (slice.end >> 32 < list->count && rows > 0 && bytes > 0) {
        const st_edit_add *add = &list->fragments[slice.end >> 32];
        const uint64_t left = add->fragment.rows - (uint32_t)slice.end;
        const uint64_t row_bytes = st_add_plain_bytes(add) / (add->fragment.rows + 1) + 1;
        const uint64_t fitting = rows < bytes / row_bytes + 1 ? rows : bytes / row_bytes + 1;
        if (fitting < left) {
            slice.end += fitting;
            break;
        }
        slice.end = ((slice.end >> 32) + 1) << 32;
        rows -= left;
        bytes -= left * row_bytes < bytes ? left * row_bytes : bytes;
    }
    return slice;
}
