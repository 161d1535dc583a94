/*
 * The checksums of a fragment's blocks (blocks.h), and reading a few rows of a complete file by them (cells.h).
 *
 * A buffer's own checksum covers a whole batch, which is megabytes for a text. So the first rows that are read of a large,
 * plain column are verified by the blocks that hold their offsets and values, and the disk reads only those. The validity
 * is small, and is verified whole. After CELLS_MAX rows the remaining blocks are verified too, and the column is ready.
 * No byte is hashed twice, and a reader that stays gets the fast path.
 *
 * The offsets of texts of one length are computed instead, if that matches their buffer's checksum. This halves what a key
 * costs.
 *
 * A block may also hold bytes of a neighbouring column. So a block that fails is no error here: the column is then read
 * whole, and the checksums of its buffers decide. The same holds for offsets that make no sense.
 */
#include "platform/array.h"
#include "store/fragment/blocks.h"
#include "store/fragment/even_offsets.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/fragment_impl.h"

#define CELLS_MAX 128u

/* ---- blocks ---- */

static uint64_t count_blocks(const st_fragment *file)
{
    return (fg_batches_range(file).length + ST_BLOCK - 1) / ST_BLOCK;
}

static st_byte_range locate_block(const st_fragment *file, uint64_t block)
{
    return st_blocks_around(fg_batches_range(file), (st_byte_range){block * ST_BLOCK, 1});
}

sluice_status fg_blocks_prepare(st_fragment *file, const st_arrow_pairs *metadata, sluice_error *err)
{
    uint32_t length = 0;
    const char *text = st_arrow_pairs_find(metadata, ST_FRAGMENT_KEY_BLOCKS, &length);

    if (!text)
        return SLUICE_OK;
    if (length != count_blocks(file) * ST_FRAGMENT_BLOCK_HEX)
        return st_sealed_damaged(err, file->path, "it has the wrong number of checksums");
    PF_TRY(PF_NEW(file->block_sums, length, err));
    memcpy(file->block_sums, text, length);
    return PF_NEW(file->checked_blocks, count_blocks(file), err);
}

/* A malformed checksum fails like a wrong one. */
static sluice_status check_block(st_fragment *file, uint64_t block, sluice_error *err)
{
    char digits[ST_FRAGMENT_BLOCK_HEX + 1] = {0};
    bool intact = false;

    memcpy(digits, file->block_sums + block * ST_FRAGMENT_BLOCK_HEX, ST_FRAGMENT_BLOCK_HEX);
    const st_checksum expected = {.digest.low = strtoull(digits, NULL, 16), .is_short = true};
    PF_TRY(st_ranged_check(&file->map, locate_block(file, block), expected, &intact, err));
    return intact ? SLUICE_OK
                  : st_sealed_damaged(err, file->path, "block %llu is not what was written", (unsigned long long)block);
}

sluice_status fg_verify_blocks(st_fragment *file, sluice_error *err)
{
    for (uint64_t block = 0; file->block_sums && block < count_blocks(file); block++)
        PF_TRY(check_block(file, block, err));
    return SLUICE_OK;
}

bool fg_blocks_are_checked(const st_fragment *file, st_byte_range range)
{
    if (!file->checked_blocks || range.length == 0)
        return false;
    for (uint64_t block = range.offset / ST_BLOCK; block * ST_BLOCK < range.offset + range.length; block++)
        if (!file->checked_blocks[block])
            return false;
    return true;
}

sluice_status fg_check_blocks(st_fragment *file, st_byte_range range, sluice_error *err)
{
    if (range.length == 0 || fg_blocks_are_checked(file, range))
        return SLUICE_OK;
    st_ranged_expect(&file->map, st_blocks_around(fg_batches_range(file), range));
    for (uint64_t block = range.offset / ST_BLOCK; block * ST_BLOCK < range.offset + range.length; block++) {
        if (!file->checked_blocks[block])
            PF_TRY(check_block(file, block, err));
        file->checked_blocks[block] = true;
    }
    return SLUICE_OK;
}

/* ---- cells ---- */

typedef struct stored_column {
    st_fragment *file; /* that stores it */
    uint32_t batch, column;
} stored_column;

/* Its validity is buffer 0. */
static st_byte_range locate_buffer(const stored_column *stored, uint32_t buffer)
{
    return fg_buffer_range(stored->file, stored->batch, stored->file->buffers[stored->column] + buffer);
}

static uint32_t last_buffer(const stored_column *stored)
{
    return fg_last_buffer(stored->file, stored->column) - stored->file->buffers[stored->column];
}

static st_byte_range locate_column(const stored_column *stored)
{
    return fg_column_range(stored->file, stored->batch, stored->batch, stored->column);
}

static bool is_intact(const stored_column *stored, st_byte_range range)
{
    return fg_check_blocks(stored->file, range, NULL) == SLUICE_OK;
}

/* A mark that says "compressed" needs no check, since it only leads to reading the column whole. */
static bool is_plain(const stored_column *stored, uint32_t buffer)
{
    const st_fragment *file = stored->file;
    const st_byte_range range = locate_buffer(stored, buffer), mark = {range.offset, ST_CODEC_MARK};

    if (file->batches[stored->batch].layout.codec == ST_ARROW_PLAIN || range.length == 0)
        return true;
    if (range.length < mark.length)
        return false;
    st_ranged_expect(&file->map, mark);
    return pf_get_u64(file->map.data + mark.offset) == ST_CODEC_PLAIN && is_intact(stored, mark) &&
           pf_get_u64(file->map.data + mark.offset) == ST_CODEC_PLAIN; /* the check may have repaired the copy */
}

static bool may_be_sparse(const stored_column *stored)
{
    const st_type type = stored->file->specs[stored->column].type;

    if (!stored->file->block_sums || type == ST_STRUCT || type == ST_BOOL)
        return false;
    if (locate_column(stored).length / 2 <= ST_BLOCK)
        return false;
    for (uint32_t buffer = last_buffer(stored); buffer > 0; buffer--)
        if (!is_plain(stored, buffer))
            return false;
    return true;
}

static st_byte_range locate_bytes(const stored_column *stored, const void *bytes, uint64_t length)
{
    return (st_byte_range){(uint64_t)((const uint8_t *)bytes - stored->file->map.data), length};
}

/* NULL unless they are what is stored. */
static const int32_t *compute_offsets(const stored_column *stored)
{
    const st_fragment *file = stored->file;
    const stored_batch *in = &file->batches[stored->batch];
    const uint64_t bytes = locate_buffer(stored, last_buffer(stored)).length;
    const size_t buffer = (size_t)stored->batch * file->buffers_per_batch + file->buffers[stored->column] + 1;

    if (in->layout.codec != ST_ARROW_PLAIN || in->rows > ST_EVEN_ROWS_MAX || bytes % in->rows != 0)
        return NULL;
    const int32_t *offsets = st_even_offsets(bytes / in->rows);
    if (offsets && pf_xxh128_equal(pf_xxh128_of(offsets, (in->rows + 1) * sizeof *offsets), file->checksums[buffer]))
        return offsets;
    return NULL;
}

/* A null has a slot too, which callers may copy. */
static bool is_row_intact(const stored_column *stored, const st_column *sparse, bool has_stored_offsets, uint32_t row)
{
    PF_ASSERT(row < sparse->length);
    if (has_stored_offsets) {
        const int32_t *offsets = &sparse->offsets[row];
        const st_byte_range values = locate_buffer(stored, last_buffer(stored));
        const bool has_mark = stored->file->batches[stored->batch].layout.codec != ST_ARROW_PLAIN && values.length > 0;
        const uint64_t room = values.length - (has_mark ? ST_CODEC_MARK : 0);
        if (!is_intact(stored, locate_bytes(stored, offsets, 2 * sizeof *offsets)))
            return false;
        if (offsets[0] < 0 || offsets[1] < offsets[0] || (uint64_t)offsets[1] > room)
            return false;
    }
    const st_datum value = st_column_datum(sparse, row);
    return value.length == 0 || is_intact(stored, locate_bytes(stored, value.bytes, value.length));
}

sluice_status fg_read_by_blocks(st_fragment *fragment, uint32_t batch, uint32_t column, const uint32_t *rows,
                                uint64_t count, bool *ret_done, sluice_error *err)
{
    const size_t at = (size_t)batch * fragment->columns + column;
    column_state *state = &fragment->states[at];
    st_column *sparse = &fragment->cache[at];
    stored_column stored = {fragment, batch, column};

    PF_ASSERT(!state->ready);
    *ret_done = false;
    PF_TRY(fg_resolve_column(&stored.file, batch, &stored.column, err));
    if (stored.file->map.partial) /* fragment_ranges.c has decided */
        return SLUICE_OK;
    if (!state->is_sparse) {
        if (!may_be_sparse(&stored)) {
            st_ranged_expect(&stored.file->map, locate_column(&stored));
            return SLUICE_OK;
        }
        st_ranged_expect(&stored.file->map, locate_buffer(&stored, 0));
        PF_TRY(fg_cache_column(fragment, batch, column, last_buffer(&stored), err));
        const int32_t *computed = sparse->offsets ? compute_offsets(&stored) : NULL;
        state->has_stored_offsets = sparse->offsets && !computed;
        if (computed)
            sparse->offsets = computed;
    }
    if (state->cells + count > CELLS_MAX) {
        (void)is_intact(&stored, locate_column(&stored)); /* spares the checksums of the buffers */
        return SLUICE_OK;
    }
    state->cells = (uint8_t)(state->cells + count);
    for (uint64_t i = 0; i < count; i++)
        if (!is_row_intact(&stored, sparse, state->has_stored_offsets, rows[i]))
            return SLUICE_OK;
    *ret_done = true;
    return SLUICE_OK;
}
