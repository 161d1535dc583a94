/*
 * Reads from a fragment's footer where its batches are, with their rows and checksums (fragment_format.h).
 *
 * A plain file has a message before each batch, which is decoded when the batch is read. The footer of a packed file describes
 * every buffer, so all its batches are decoded here. Each gets its group as its body, and a message of no bytes.
 *
 * In both, the batches must fill the file from the schema to the end of the stream. So every buffer lies within the file.
 */
#include "platform/array.h"
#include "store/format/binary.h"
#include "store/fragment/fragment_impl.h"

/* A row of `count` checksums in hexadecimal. */
static sluice_status take_checksums(const st_fragment *fragment, const st_arrow_pairs *pairs, const char *key,
                                    uint64_t count, pf_xxh128 **ret_sums, sluice_error *err)
{
    uint32_t length;
    const char *text = st_arrow_pairs_find(pairs, key, &length);
    char digits[PF_XXH128_TEXT] = {0};

    if (!text || length % ST_FRAGMENT_HEX || length / ST_FRAGMENT_HEX != count)
        return st_sealed_damaged(err, fragment->path, "it has the wrong number of checksums");
    *ret_sums = calloc(count + 1, sizeof **ret_sums);
    if (!*ret_sums)
        return pf_fail_memory(err);
    for (uint64_t i = 0; i < count; i++) {
        memcpy(digits, text + i * ST_FRAGMENT_HEX, ST_FRAGMENT_HEX);
        if (!pf_xxh128_parse(digits, &(*ret_sums)[i]))
            return st_sealed_damaged(err, fragment->path, "a checksum is malformed");
    }
    return SLUICE_OK;
}

/* Takes "<digits>," off the front of a text; false when it does not begin so, or the number is 0 or too large. */
static bool take_rows(const char **text, uint64_t *ret_rows)
{
    const char *at = *text;

    *ret_rows = 0;
    for (; *at >= '0' && *at <= '9'; at++) {
        *ret_rows = *ret_rows * 10 + (uint64_t)(*at - '0');
        if (*ret_rows == 0 || *ret_rows > ST_COLUMN_ROWS_MAX)
            return false;
    }
    *text = at + 1;
    return *at == ',' && *ret_rows;
}

/* Sets the batches, with their rows alone. */
static sluice_status take_row_counts(st_fragment *fragment, const st_arrow_pairs *pairs, sluice_error *err)
{
    uint32_t length = 0, count = 0;
    const char *rows = st_arrow_pairs_find(pairs, ST_FRAGMENT_KEY_ROWS, &length);

    for (uint32_t i = 0; rows && i < length; i++)
        count += rows[i] == ',';
    PF_TRY(PF_NEW(fragment->batches, count, err));
    fragment->batch_count = count;
    for (uint32_t i = 0; i < count; i++) {
        stored_batch *into = &fragment->batches[i];
        into->first_row = fragment->rows;
        if (!take_rows(&rows, &into->rows))
            return st_sealed_damaged(err, fragment->path, "the row count of batch %u is missing", i);
        fragment->rows += into->rows; /* fewer than 2^31 each: cannot overflow */
    }
    return rows && *rows ? st_sealed_damaged(err, fragment->path, "its row counts are malformed") : SLUICE_OK;
}

/* ---- plain files ---- */

static sluice_status take_blocks(st_fragment *fragment, const st_arrow_footer *footer, sluice_error *err)
{
    const uint64_t end_at = fg_batches_range(fragment).length, count = fragment->batch_count;
    uint64_t at = footer->batch_count ? footer->batches[0].offset : end_at;

    if (footer->batch_count != count)
        return st_sealed_damaged(err, fragment->path, "it has the wrong number of row counts");
    if (at < ST_IPC_FILE_START || at > end_at)
        return st_sealed_damaged(err, fragment->path, "it has no schema");
    for (uint32_t i = 0; i < count; i++) {
        const st_arrow_block *block = &footer->batches[i];
        const uint64_t room = end_at - at;
        if (block->offset != at || block->metadata_length < ST_IPC_PREFIX || block->metadata_length > room ||
            block->body_length > room - block->metadata_length || (at + block->metadata_length) % ST_IPC_ALIGNMENT)
            return st_sealed_damaged(err, fragment->path, "batch %u is not where it should be", i);
        fragment->batches[i].block = *block;
        at += block->metadata_length + block->body_length;
    }
    if (at != end_at)
        return st_sealed_damaged(err, fragment->path, "its batches do not end where the footer begins");
    PF_TRY(take_checksums(fragment, &footer->metadata, ST_FRAGMENT_KEY_HEADS, count + 1, &fragment->messages, err));
    return take_checksums(fragment, &footer->metadata, ST_FRAGMENT_KEY_SUMS, count * fragment->buffers_per_batch,
                          &fragment->checksums, err);
}

/* ---- packed files ---- */

typedef struct layout_reader {
    st_binary_reader in;
    uint32_t nodes;    /* of a batch */
    uint64_t room;     /* the bytes before the end of the stream that no buffer has taken yet */
    pf_xxh128 of_none; /* the checksum of an empty buffer */
} layout_reader;

static uint64_t pad_buffer(uint64_t length)
{
    return (length + ST_IPC_ALIGNMENT - 1) / ST_IPC_ALIGNMENT * ST_IPC_ALIGNMENT;
}

/* Reads a batch but for the offsets of its buffers. Malformed bytes fail the reader. */
static sluice_status read_batch(st_fragment *fragment, uint32_t number, layout_reader *reader, sluice_error *err)
{
    stored_batch *into = &fragment->batches[number];
    st_arrow_batch *layout = &into->layout;
    pf_xxh128 *sums = fragment->checksums + (size_t)number * fragment->buffers_per_batch;
    const uint64_t flags = st_read_number(&reader->in, ST_LAYOUT_BEGINS_GROUP | ST_LAYOUT_ZSTD);

    into->begins_group = flags & ST_LAYOUT_BEGINS_GROUP;
    *layout = (st_arrow_batch){.length = into->rows,
                               .node_count = reader->nodes,
                               .buffer_count = fragment->buffers_per_batch,
                               .codec = flags & ST_LAYOUT_ZSTD ? ST_ARROW_ZSTD : ST_ARROW_PLAIN};
    PF_TRY(PF_NEW(layout->nodes, layout->node_count, err));
    PF_TRY(PF_NEW(layout->buffers, layout->buffer_count, err));
    for (uint32_t i = 0; i < layout->node_count; i++)
        layout->nodes[i] = (st_arrow_node){into->rows, st_read_number(&reader->in, into->rows)};
    for (uint32_t i = 0; i < layout->buffer_count; i++) {
        const uint64_t length = st_read_number(&reader->in, reader->room);
        layout->buffers[i].length = length;
        reader->room -= pad_buffer(length); /* it is a multiple of the alignment */
        sums[i] = reader->of_none;
        if (length > 0) {
            st_read_bytes(&reader->in, &sums[i].low, sizeof sums[i].low);
            st_read_bytes(&reader->in, &sums[i].high, sizeof sums[i].high);
        }
    }
    return SLUICE_OK;
}

/* Places the buffers of the batches [first, end), column by column, and advances *at past them. */
static sluice_status place_group(st_fragment *fragment, uint32_t first, uint32_t end, uint64_t *at, sluice_error *err)
{
    uint64_t length = 0;

    for (uint32_t column = 0; column < fragment->own_columns; column++) {
        for (uint32_t batch = first; batch < end; batch++) {
            st_arrow_buffer *buffers = fragment->batches[batch].layout.buffers;
            for (uint32_t i = fragment->buffers[column]; i <= fg_last_buffer(fragment, column); i++) {
                buffers[i].offset = length;
                length += pad_buffer(buffers[i].length);
            }
        }
    }
    for (uint32_t batch = first; batch < end; batch++) {
        stored_batch *in = &fragment->batches[batch];
        if (st_ipc_check_batch(&in->layout, length, fragment->specs, fragment->own_columns, NULL) != SLUICE_OK)
            return st_sealed_damaged(err, fragment->path, "batch %u does not fit its schema", batch);
        in->block = (st_arrow_block){.offset = *at, .body_length = length};
        in->decoded = true;
    }
    *at += length;
    return SLUICE_OK;
}

uint32_t fg_group_end(const st_fragment *file, uint32_t batch)
{
    PF_ASSERT(file->form.is_packed && batch < file->batch_count);
    do
        batch++;
    while (batch < file->batch_count && !file->batches[batch].begins_group);
    return batch;
}

static sluice_status take_groups(st_fragment *fragment, const st_arrow_footer *footer, sluice_error *err)
{
    uint32_t length = 0;
    const char *text = st_arrow_pairs_find(&footer->metadata, ST_FRAGMENT_KEY_LAYOUT, &length);
    const uint64_t buffers = (uint64_t)fragment->batch_count * fragment->buffers_per_batch;
    layout_reader reader = {{(const uint8_t *)text, .left = length},
                            .room = fg_batches_range(fragment).length,
                            .of_none = pf_xxh128_of("", 0)};

    /* Each buffer takes a byte, which bounds what is allocated. */
    if (!text || footer->batch_count > 0 || buffers > length || reader.room % ST_IPC_ALIGNMENT)
        return st_sealed_damaged(err, fragment->path, "the layout of its batches is malformed");
    for (uint32_t i = 0, nodes = 0, unused = 0; i < fragment->own_columns; i++, reader.nodes += nodes)
        st_ipc_count(&fragment->specs[i], &nodes, &unused);
    PF_TRY(PF_NEW(fragment->checksums, buffers, err));
    for (uint32_t i = 0; i < fragment->batch_count && !reader.in.failed; i++)
        PF_TRY(read_batch(fragment, i, &reader, err));
    const bool has_first_group = fragment->batch_count == 0 || fragment->batches[0].begins_group;
    if (!st_read_is_complete(&reader.in) || !has_first_group || reader.room < ST_IPC_FILE_START)
        return st_sealed_damaged(err, fragment->path, "the layout of its batches is malformed");
    uint64_t at = reader.room; /* the magic and the schema have the rest */
    for (uint32_t first = 0, end = 0; first < fragment->batch_count; first = end) {
        end = fg_group_end(fragment, first);
        PF_TRY(place_group(fragment, first, end, &at, err));
    }
    PF_ASSERT(at == fg_batches_range(fragment).length);
    return take_checksums(fragment, &footer->metadata, ST_FRAGMENT_KEY_HEADS, 1, &fragment->messages, err);
}

sluice_status fg_take_batches(st_fragment *fragment, const st_arrow_footer *footer, sluice_error *err)
{
    static const uint8_t end[ST_IPC_PREFIX] = {0xFF, 0xFF, 0xFF, 0xFF};

    if (fragment->footer_at < ST_IPC_FILE_START + sizeof end)
        return st_sealed_damaged(err, fragment->path, "it has no schema");
    if (memcmp(fragment->map.data + fragment->footer_at - sizeof end, end, sizeof end) != 0)
        return st_sealed_damaged(err, fragment->path, "its batches do not end where the footer begins");
    PF_TRY(take_row_counts(fragment, &footer->metadata, err));
    return fragment->form.is_packed ? take_groups(fragment, footer, err) : take_blocks(fragment, footer, err);
}
