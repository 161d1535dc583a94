/* See fragment_groups.h. */
#include "store/fragment/fragment_groups.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/format/binary.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/unpacked.h"

/* A writer holds so much in memory. A larger batch is a group of its own, and is written at once. */
#define GROUP_BYTES (UINT64_C(4) << 20)
/* A process with less memory gives a group only a part of its budget for decoded columns. */
#define SMALL_PROCESS (4 * GROUP_BYTES)
#define BUDGET_PART   4u

/* A file of one column may be a key directory, whose bytes must depend only on its keys. */
static uint64_t limit_group(const fg_groups *groups)
{
    const bool is_small = groups->columns > 1 && pf_memory_share() < SMALL_PROCESS;

    return is_small ? st_unpacked_budget() / BUDGET_PART : GROUP_BYTES;
}

static sluice_status note_batch(fg_groups *groups, const st_arrow_batch *batch, sluice_error *err)
{
    st_binary_writer out = {.buffer = &groups->layout};
    unsigned flags = groups->is_open ? 0 : ST_LAYOUT_BEGINS_GROUP;

    if (batch->codec == ST_ARROW_ZSTD)
        flags |= ST_LAYOUT_ZSTD;
    st_write_number(&out, flags);
    for (uint32_t i = 0; i < batch->node_count; i++)
        st_write_number(&out, batch->nodes[i].nulls);
    return st_write_end(&out, err);
}

static sluice_status add_pieces(fg_groups *groups, const st_arrow_batch *batch, uint64_t body_length, sluice_error *err)
{
    for (uint32_t column = 0, first = 0, nodes = 0, buffers = 0; column < groups->columns; column++, first += buffers) {
        st_ipc_count(&groups->specs[column], &nodes, &buffers);
        const uint64_t start = batch->buffers[first].offset;
        const uint64_t end = column + 1 < groups->columns ? batch->buffers[first + buffers].offset : body_length;
        PF_TRY(PF_ARRAY_PUSH(&groups->pieces, err, (st_byte_range){groups->bytes + start, end - start}));
    }
    groups->bytes += body_length;
    return SLUICE_OK;
}

sluice_status fg_groups_begin_batch(fg_groups *groups, const st_arrow_batch *batch, uint64_t body_length,
                                    sluice_error *err)
{
    const uint64_t limit = limit_group(groups);

    if (groups->bytes + body_length > limit)
        PF_TRY(fg_groups_flush(groups, err));
    PF_TRY(note_batch(groups, batch, err));
    groups->is_open = body_length <= limit;
    return groups->is_open ? add_pieces(groups, batch, body_length, err) : SLUICE_OK;
}

sluice_status fg_groups_note_buffer(fg_groups *groups, const void *bytes, size_t length, sluice_error *err)
{
    st_binary_writer out = {.buffer = &groups->layout};

    st_write_number(&out, length);
    if (length > 0) {
        const pf_xxh128 digest = pf_xxh128_of(bytes, length);
        st_write_bytes(&out, (uint64_t[]){digest.low, digest.high}, ST_LAYOUT_DIGEST);
    }
    return st_write_end(&out, err);
}

sluice_status fg_groups_put(fg_groups *groups, const void *bytes, size_t length, sluice_error *err)
{
    if (groups->is_open)
        return pf_buffer_append(&groups->held, bytes, length, err);
    return groups->write(groups->context, bytes, length, err);
}

sluice_status fg_groups_flush(fg_groups *groups, sluice_error *err)
{
    PF_ASSERT(groups->held.length == groups->bytes);
    for (uint32_t column = 0; column < groups->columns; column++) {
        for (size_t i = column; i < groups->pieces.count; i += groups->columns) {
            const st_byte_range piece = groups->pieces.items[i];
            PF_TRY(groups->write(groups->context, groups->held.data + piece.offset, piece.length, err));
        }
    }
    groups->held.length = groups->pieces.count = groups->bytes = 0;
    groups->is_open = false;
    return SLUICE_OK;
}

void fg_groups_free(fg_groups *groups)
{
    pf_buffer_free(&groups->layout);
    pf_buffer_free(&groups->held);
    PF_ARRAY_FREE(&groups->pieces);
}
