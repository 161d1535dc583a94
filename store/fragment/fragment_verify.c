/*
 * Checks the parts of a fragment that readers skip or trust: its schema message, padding, bounds and listed row ids, and all
 * its columns.
 */
#include "store/fragment/fragment_impl.h"

static sluice_status verify_start(st_fragment *fragment, sluice_error *err)
{
    static const char plain[ST_IPC_FILE_START] = ST_IPC_MAGIC, packed[ST_IPC_FILE_START] = ST_FRAGMENT_PACKED_MAGIC;
    const char *magic = fragment->form.is_packed ? packed : plain;
    const uint8_t *last = fragment->map.data + fragment->map.length - ST_IPC_MAGIC_LENGTH;
    uint64_t end = fragment->batch_count ? fragment->batches[0].block.offset : fragment->footer_at - ST_IPC_PREFIX;

    if (memcmp(fragment->map.data, magic, ST_IPC_FILE_START) != 0 || memcmp(last, magic, ST_IPC_MAGIC_LENGTH) != 0)
        return st_sealed_damaged(err, fragment->path, "it has the wrong magic");
    return fg_check_message(fragment, 0, ST_IPC_FILE_START, end - ST_IPC_FILE_START, err);
}

static bool has_listed_ids(const st_fragment *fragment, const stored_batch *in, const st_column *column)
{
    const uint64_t *ids = column->values;

    for (uint64_t row = 0, listed = 0; row < in->rows; row++)
        if (!st_fragment_find_listed_id(fragment, in->first_row + row, &listed) || listed != ids[row])
            return false;
    return column->nulls == 0;
}

static sluice_status verify_batch(st_fragment *fragment, uint32_t number, sluice_error *err)
{
    const stored_batch *in = &fragment->batches[number];
    const uint8_t *body = fragment->map.data + in->block.offset + in->block.metadata_length;

    if (in->block.metadata_length > 0)
        PF_TRY(fg_check_message(fragment, number + 1, in->block.offset, in->block.metadata_length, err));
    PF_TRY(fg_decode_batch(fragment, number, err));
    for (uint32_t i = 0; i < fragment->own_columns; i++) {
        st_ipc_owned owned = {0}; /* of this column only, so that verify needs little memory */
        st_column column;
        sluice_status status = fg_read_column(fragment, number, i, &owned, &column, err);
        if (status == SLUICE_OK && !st_bounds_hold(st_fragment_bounds(fragment, number, i), &column))
            status = st_sealed_damaged(err, fragment->path, "batch %u has a value outside its bounds", number);
        const bool is_listed = fragment->id_ranges.count > 0 && i == fragment->id_column;
        if (status == SLUICE_OK && is_listed && !has_listed_ids(fragment, in, &column))
            status = st_sealed_damaged(err, fragment->path, "batch %u has other row ids than the footer lists", number);
        st_ipc_owned_free(&owned);
        PF_TRY(status);
    }
    for (uint32_t i = 0; !is_row_block(fragment) && i < in->layout.buffer_count; i++) {
        const st_arrow_buffer *buffer = &in->layout.buffers[i];
        uint64_t end = buffer->offset + buffer->length, padding = (0 - end) & (ST_IPC_ALIGNMENT - 1);
        if (!st_all_zero(body + end, padding))
            return st_sealed_damaged(err, fragment->path, "the padding of batch %u is not zero", number);
    }
    return SLUICE_OK;
}

sluice_status st_fragment_verify(st_fragment *fragment, sluice_error *err)
{
    PF_ASSERT(!fragment->map.is_partial);
    if (!is_row_block(fragment))
        PF_TRY(verify_start(fragment, err));
    for (uint32_t i = 0; i < fragment->batch_count; i++)
        PF_TRY(verify_batch(fragment, i, err));
    return fg_verify_blocks(fragment, err);
}

sluice_status st_fragment_check_lenders(st_fragment *fragment, sluice_error *err)
{
    for (uint32_t i = 0; i < fg_lender_count(fragment); i++)
        PF_TRY(fg_lender_open(fragment, i, err));
    for (uint32_t column = fragment->own_columns; fragment->thin && column < fragment->columns; column++) {
        const fg_origin origin = fragment->thin->origins[column - fragment->own_columns];
        for (uint32_t batch = 0; batch < fragment->batch_count; batch++) {
            const st_bounds copy = st_fragment_bounds(fragment, batch, column);
            const st_bounds original = st_fragment_bounds(fragment->thin->lenders[origin.lender], batch, origin.column);
            if (copy.least > original.least || copy.greatest < original.greatest)
                return st_sealed_damaged(err, fragment->path, "batch %u has narrower bounds than its lender", batch);
        }
    }
    return SLUICE_OK;
}
