/* See row_array.h. */
#include "worker/load/row_array.h"

#include "platform/check.h"
#include "platform/files/spill.h"
#include "platform/process/memory.h"
#include <stdlib.h>

#define HEAP_PART 8u /* of the process's memory, for one array */

sluice_status wk_row_array_new(uint64_t rows, size_t item_bytes, pf_extent *ret_array, sluice_error *err)
{
    PF_ALWAYS(rows > 0 && rows <= SIZE_MAX / item_bytes);
    const size_t bytes = rows * item_bytes;
    void *file = bytes > pf_memory_part(HEAP_PART, PF_SPILL_LEAST, UINT64_MAX) ? pf_spill_block(bytes, 0) : NULL;

    *ret_array = (pf_extent){file ? file : calloc(rows, item_bytes), bytes, .mapped = file != NULL};
    return ret_array->data ? SLUICE_OK : pf_fail_memory(err);
}

void wk_row_array_free(pf_extent *array)
{
    if (array->mapped)
        pf_spill_block_free(array->data, array->bytes);
    else
        free(array->data);
    *array = (pf_extent){0};
}
