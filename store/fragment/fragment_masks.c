/*
 * Checks that callers of cells.h read only the rows that they asked for. Real columns are sparse only in large files, and even
 * there a row's neighbours are usually present. So a wrong caller would pass nearly every test.
 *
 * With SLUICE_TEST_SPARSE, every fragment gives sparse columns. Their values and offsets are copies in which the rows that nobody has
 * asked for are garbage, and poisoned under ASan. Like a partial copy, it lasts until the fragment is closed.
 */
#include "platform/test_switch.h"
#include "store/fragment/fragment_impl.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(bytes, length)   ((void)0)
#define ASAN_UNPOISON_MEMORY_REGION(bytes, length) ((void)0)
#endif

#define GARBAGE 0xA5 /* is not UTF-8 */

sluice_status fg_masks_prepare(st_fragment *fragment, sluice_error *err)
{
    if (!pf_test_switch("SLUICE_TEST_SPARSE", 0))
        return SLUICE_OK;
    fragment->masked = calloc(2 * (size_t)fragment->batch_count * fragment->columns + 1, sizeof(uint8_t *));
    return fragment->masked ? SLUICE_OK : pf_fail_memory(err);
}

void fg_masks_free(st_fragment *fragment)
{
    for (size_t i = 0; fragment->masked && i < 2 * (size_t)fragment->batch_count * fragment->columns; i++)
        free(fragment->masked[i]);
    free(fragment->masked);
}

static uint8_t *make_garbage(size_t length)
{
    const size_t room = (length / ST_COLUMN_ALIGNMENT + 1) * ST_COLUMN_ALIGNMENT;
    uint8_t *values = aligned_alloc(ST_COLUMN_ALIGNMENT, room);

    if (values) {
        memset(values, GARBAGE, room);
        ASAN_POISON_MEMORY_REGION(values, room);
    }
    return values;
}

static void reveal(uint8_t *copy, const void *whole, st_datum part)
{
    uint8_t *slot = copy + ((const uint8_t *)part.bytes - (const uint8_t *)whole);

    ASAN_UNPOISON_MEMORY_REGION(slot, part.length);
    memcpy(slot, part.bytes, part.length);
}

sluice_status fg_read_masked(st_fragment *fragment, uint32_t batch, uint32_t column, const uint32_t *rows,
                             uint64_t count, st_column *ret_column, sluice_error *err)
{
    const size_t at = (size_t)batch * fragment->columns + column;

    PF_TRY(st_fragment_column(fragment, batch, column, ret_column, err));
    fragment->states[at].is_sparse = rows && ret_column->type != ST_STRUCT && ret_column->type != ST_BOOL;
    if (!rows || !fragment->states[at].is_sparse)
        return SLUICE_OK;
    const st_column whole = *ret_column;
    const bool has_offsets = st_type_has_offsets(whole.type);
    uint8_t **values = &fragment->masked[2 * at], **offsets = values + 1;
    if (!*values)
        *values =
            make_garbage(has_offsets ? (size_t)whole.offsets[whole.length] : whole.length * st_type_width(whole.type));
    if (!*offsets && has_offsets)
        *offsets = make_garbage((whole.length + 1) * sizeof *whole.offsets);
    if (!*values || (!*offsets && has_offsets))
        return pf_fail_memory(err);
    for (uint64_t i = 0; i < count; i++) {
        reveal(*values, has_offsets ? whole.data : whole.values, st_column_datum(&whole, rows[i]));
        if (has_offsets)
            reveal(*offsets, whole.offsets, (st_datum){&whole.offsets[rows[i]], 2 * sizeof *whole.offsets});
    }
    if (has_offsets) {
        ret_column->data = *values;
        ret_column->offsets = (const void *)*offsets;
    } else {
        ret_column->values = *values;
    }
    return SLUICE_OK;
}
