/*
 * Writing Arrow IPC.
 *
 * A batch is laid out first (nodes, buffers and what their bytes are), because its message precedes its body. Plain
 * buffers are put from where they are; validity, bool bits and compressed buffers go through scratch memory of the
 * writer, which is kept from batch to batch.
 *
 * Compression is decided for each buffer, and one that stays plain is still read in place. Vectors always do: they hardly
 * shrink, and a search reads them in no order.
 *
 * Commit ids repeat, and few readers need them. So even a plain fragment of narrow rows compresses that column. Without
 * `compress_ids` its first batch stays plain, since that batch decides whether such a fragment counts as compressed.
 */
#include "platform/files/spill_buffer.h"
#include "platform/process/memory.h"
#include "store/arrow/ipc.h"
#include "store/arrow/list.h"

#include <stdlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#define CONTINUATION 0xFFFFFFFFu
#define PLAIN_MARK   UINT64_MAX /* "length" of a buffer that would not shrink: -1 */

#define ZSTD_LEVEL    1
#define SAVING_SHARE  8u     /* a buffer that shrinks by less than this part stays plain */
#define IDS_BYTES     1024u  /* fewer bytes of ids in a batch are not compressed alone */
#define COMMITS_SHARE 10u    /* commit ids are compressed alone from this part of a batch on, */
#define COMMITS_BYTES 65536u /* and from this size */

#define SCRATCH_PART 8u /* of the process's memory, for the copy of a marked buffer */

typedef enum content { NUMBERS, FLOATS, TEXT, OFFSETS, ROW_IDS, COMMITS, DECIMALS, VECTORS } content;

/* zstd's search for each kind of buffer. Numbers of eight bytes have many short matches, far apart, so their table
 * covers a whole batch; zstd makes it no larger than a buffer needs. An offset shares three bytes with the one before,
 * and only the optimal parser takes so short a match: it saves more than half. */
static const struct search {
    int strategy, match, hash_log;
} searches[] = {
    [NUMBERS] = {ZSTD_fast, 4, 18},  [FLOATS] = {ZSTD_fast, 4, 20},  [TEXT] = {ZSTD_fast, 5, 18},
    [OFFSETS] = {ZSTD_btopt, 3, 12}, [ROW_IDS] = {ZSTD_fast, 4, 18}, [COMMITS] = {ZSTD_fast, 4, 18},
    [DECIMALS] = {ZSTD_fast, 4, 18},
};
#define SEARCH_BYTES 4096u /* a shorter buffer has too little to gain: it is searched as NUMBERS */

/* The bytes of one buffer: in the column, or in the writer's scratch at `scratch`. */
typedef struct piece {
    const uint8_t *bytes;
    size_t length;
    size_t scratch;
    bool in_scratch;
    bool marked; /* it is stored after PLAIN_MARK */
    content content;
} piece;

struct st_ipc_writer {
    st_ipc_options options;
    bool compresses_row_ids; /* in a batch that has a codec */
    st_arrow_schema schema;
    st_column_spec *specs;
    uint32_t count;
    uint32_t nodes, buffers; /* of a batch */
    uint64_t offset;         /* bytes put */
    uint64_t plain_bytes;    /* of the buffers so far, before compression */
    uint64_t body_bytes;     /* and as they are stored */
    st_arrow_batch batch;    /* arrays of `nodes` and `buffers` */
    piece *pieces;
    st_column_builder **unpacked; /* per node: the offsets of a list, its items; kept until the next batch */
    pf_buffer scratch, message;
    pf_buffer schema_message, footer_schema; /* encoded once for all restarts */
    ZSTD_CCtx *zstd;
    st_arrow_block *blocks;
    uint32_t block_count, block_capacity;
};

/* ---- putting ---- */

static sluice_status put(st_ipc_writer *writer, const void *bytes, size_t length, sluice_error *err)
{
    if (!length)
        return SLUICE_OK;
    PF_TRY(writer->options.put(writer->options.context, bytes, length, err));
    writer->offset += length;
    return SLUICE_OK;
}

static sluice_status see(st_ipc_writer *writer, st_ipc_part part, const void *bytes, size_t length, sluice_error *err)
{
    return writer->options.see ? writer->options.see(writer->options.context, part, bytes, length, err) : SLUICE_OK;
}

static sluice_status put_zeros_to(st_ipc_writer *writer, uint64_t boundary, sluice_error *err)
{
    static const uint8_t zeros[ST_IPC_ALIGNMENT];
    return put(writer, zeros, (size_t)((0 - writer->offset) & (boundary - 1)), err);
}

/* Frames the metadata that stands in writer->message behind room for the prefix, and puts it; the body that follows is
 * aligned. */
static sluice_status put_message(st_ipc_writer *writer, sluice_error *err)
{
    pf_buffer *message = &writer->message;
    uint32_t prefix[2] = {CONTINUATION, 0};

    while ((writer->offset + message->length) % ST_IPC_ALIGNMENT)
        PF_TRY(pf_buffer_append(message, "\0\0\0\0\0\0\0", 8, err));
    prefix[1] = (uint32_t)(message->length - ST_IPC_PREFIX);
    memcpy(message->data, prefix, sizeof prefix);
    PF_TRY(see(writer, ST_IPC_MESSAGE, message->data, message->length, err));
    return put(writer, message->data, message->length, err);
}

static sluice_status begin_message(st_ipc_writer *writer, sluice_error *err)
{
    writer->message.length = 0;
    return pf_buffer_append(&writer->message, "\0\0\0\0\0\0\0", ST_IPC_PREFIX, err);
}

/* ---- beginning ---- */

static bool unpacks(const st_ipc_writer *writer, st_type type)
{
    return !writer->options.packed && st_type_has_items(type);
}

static sluice_status copy_specs(st_ipc_writer *writer, const st_column_spec *specs, uint32_t count, sluice_error *err)
{
    writer->specs = calloc(count ? count : 1, sizeof *writer->specs);
    if (!writer->specs)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t nodes, buffers;
        PF_TRY(st_column_spec_copy(&specs[i], &writer->specs[i], err));
        writer->count = i + 1;
        st_ipc_count(&specs[i], &nodes, &buffers);
        if (unpacks(writer, specs[i].type)) {
            st_column_spec item = st_items_spec(specs[i].type);
            st_ipc_count(&item, &nodes, &buffers);
            nodes++;
            buffers += st_vector_length(specs[i].type) ? 1 : 2;
        }
        writer->nodes += nodes;
        writer->buffers += buffers;
    }
    return SLUICE_OK;
}

static sluice_status allocate(st_ipc_writer *writer, sluice_error *err)
{
    writer->batch.nodes = calloc(writer->nodes + 1, sizeof *writer->batch.nodes);
    writer->batch.buffers = calloc(writer->buffers + 1, sizeof *writer->batch.buffers);
    writer->pieces = calloc(writer->buffers + 1, sizeof *writer->pieces);
    if (!writer->batch.nodes || !writer->batch.buffers || !writer->pieces)
        return pf_fail_memory(err);
    if (!writer->options.packed && !(writer->unpacked = calloc(writer->nodes + 1, sizeof(st_column_builder *))))
        return pf_fail_memory(err);
    return SLUICE_OK;
}

sluice_status st_ipc_restart(st_ipc_writer *writer, sluice_error *err)
{
    writer->offset = writer->plain_bytes = writer->body_bytes = writer->block_count = 0;
    if (writer->options.file) {
        PF_TRY(put(writer, writer->options.magic, ST_IPC_MAGIC_LENGTH, err));
        PF_TRY(put_zeros_to(writer, ST_IPC_FILE_START, err));
    }
    PF_TRY(begin_message(writer, err));
    PF_TRY(pf_buffer_append(&writer->message, writer->schema_message.data, writer->schema_message.length, err));
    return put_message(writer, err);
}

static void drop_time_zone(st_arrow_field *field)
{
    for (uint32_t i = 0; i < field->child_count; i++)
        drop_time_zone(&field->children[i]);
    free(field->timezone);
    field->timezone = NULL;
}

sluice_status st_ipc_writer_new(const st_ipc_options *options, const st_column_spec *specs, uint32_t count,
                                const st_arrow_pairs *metadata, st_ipc_writer **ret_writer, sluice_error *err)
{
    sluice_status status;
    st_ipc_writer *writer = calloc(1, sizeof *writer);

    *ret_writer = NULL;
    if (!writer)
        return pf_fail_memory(err);
    writer->options = *options;
    if (!options->magic)
        writer->options.magic = ST_IPC_MAGIC;
    writer->compresses_row_ids = options->compress_ids;
    PF_GOTO(status, failed, copy_specs(writer, specs, count, err));
    PF_GOTO(status, failed, allocate(writer, err));
    PF_GOTO(status, failed, st_arrow_schema_from_specs(specs, count, &writer->schema, err));
    for (uint32_t i = 0; i < count; i++)
        if (unpacks(writer, specs[i].type))
            PF_GOTO(status, failed, st_arrow_field_unpack(&writer->schema.fields[i], &specs[i], err));
    for (uint32_t i = 0; options->local && i < count; i++)
        if (options->local[i])
            drop_time_zone(&writer->schema.fields[i]);
    for (uint32_t i = 0; metadata && i < metadata->count; i++)
        PF_GOTO(status, failed,
                st_arrow_pairs_add(&writer->schema.metadata, metadata->items[i].key, metadata->items[i].value,
                                   metadata->items[i].value_length, err));
    PF_GOTO(status, failed, st_arrow_encode_schema(&writer->schema, &writer->schema_message, err));
    PF_GOTO(status, failed, st_ipc_restart(writer, err));
    *ret_writer = writer;
    return SLUICE_OK;
failed:
    st_ipc_writer_free(writer);
    return status;
}

void st_ipc_compress_row_ids(st_ipc_writer *writer)
{
    writer->compresses_row_ids = true;
}

void st_ipc_writer_free(st_ipc_writer *writer)
{
    if (!writer)
        return;
    for (uint32_t i = 0; i < writer->count; i++)
        st_column_spec_free(&writer->specs[i]);
    free(writer->specs);
    st_arrow_schema_free(&writer->schema);
    st_arrow_batch_free(&writer->batch);
    for (uint32_t i = 0; writer->unpacked && i < writer->nodes; i++)
        st_column_builder_free(writer->unpacked[i]);
    free(writer->unpacked);
    free(writer->pieces);
    free(writer->blocks);
    pf_buffer_free(&writer->scratch);
    pf_buffer_free(&writer->message);
    pf_buffer_free(&writer->schema_message);
    pf_buffer_free(&writer->footer_schema);
    ZSTD_freeCCtx(writer->zstd);
    free(writer);
}

/* ---- laying a batch out ---- */

typedef struct layout {
    uint32_t node, piece;
} layout;

static void add_bytes(st_ipc_writer *writer, layout *at, const void *bytes, size_t length)
{
    writer->pieces[at->piece++] = (piece){.bytes = bytes, .length = length};
}

/* Bits go through scratch: what is behind the last one must be zero. */
static sluice_status add_bits(st_ipc_writer *writer, layout *at, const uint8_t *bits, uint64_t count, sluice_error *err)
{
    size_t length = (size_t)((count + 7) / 8), from = writer->scratch.length;

    PF_TRY(pf_buffer_append(&writer->scratch, bits, length, err));
    if (count % 8)
        writer->scratch.data[from + length - 1] &= (uint8_t)((1u << (count % 8)) - 1);
    writer->pieces[at->piece++] = (piece){.length = length, .scratch = from, .in_scratch = true};
    return SLUICE_OK;
}

static sluice_status add_offsets(st_ipc_writer *writer, layout *at, const st_column *column, sluice_error *err)
{
    size_t length = ((size_t)column->length + 1) * sizeof(int32_t), from = writer->scratch.length;

    if (column->offsets[0] == 0) {
        add_bytes(writer, at, column->offsets, length);
        return SLUICE_OK;
    }
    PF_TRY(pf_buffer_append(&writer->scratch, column->offsets, length, err)); /* a slice: its offsets begin anew */
    for (uint64_t i = 0; i <= column->length; i++) {
        int32_t offset = column->offsets[i] - column->offsets[0];
        memcpy(writer->scratch.data + from + i * sizeof offset, &offset, sizeof offset);
    }
    writer->pieces[at->piece++] = (piece){.length = length, .scratch = from, .in_scratch = true};
    return SLUICE_OK;
}

static content classify_values(const st_column_spec *spec)
{
    if (spec->type == ST_ROW_ID && strcmp(spec->name, "_row_id") == 0) /* endpoints may have that type too */
        return ROW_IDS;
    return spec->type == ST_FLOAT64                 ? FLOATS
           : spec->type == ST_COMMIT_ID             ? COMMITS
           : st_type_kind(spec->type) == ST_DECIMAL ? DECIMALS
                                                    : NUMBERS;
}

static sluice_status lay_out_column(st_ipc_writer *writer, layout *at, const st_column *from,
                                    const st_column_spec *spec, st_ipc_rows rows, sluice_error *err)
{
    if (from->type != spec->type || from->length != rows.total || from->child_count != spec->child_count ||
        (from->nulls && (!spec->nullable || !from->validity)))
        return pf_fail(err, SLUICE_INTERNAL, "a column does not fit its fragment");
    st_column column = st_column_slice(from, rows.first, rows.count);
    writer->batch.nodes[at->node++] = (st_arrow_node){rows.count, column.nulls};
    if (column.nulls)
        PF_TRY(add_bits(writer, at, column.validity, rows.count, err));
    else
        add_bytes(writer, at, NULL, 0);

    if (unpacks(writer, column.type)) {
        st_column_builder **offsets = &writer->unpacked[at->node - 1], **items = offsets + 1;
        st_column_spec item = st_items_spec(column.type);
        st_column_builder_free(*offsets);
        st_column_builder_free(*items);
        PF_TRY(st_items_unpack(&column, offsets, items, err));
        if (!st_vector_length(column.type))
            add_bytes(writer, at, (*offsets)->values, (rows.count + 1) * sizeof(int32_t));
        st_builder_view(*items, &column);
        return lay_out_column(writer, at, &column, &item, (st_ipc_rows){0, column.length, column.length}, err);
    }
    if (column.type == ST_BOOL)
        return add_bits(writer, at, column.values, rows.count, err);
    if (st_type_has_offsets(column.type)) {
        PF_TRY(add_offsets(writer, at, &column, err));
        writer->pieces[at->piece - 1].content = OFFSETS;
        add_bytes(writer, at, column.data ? column.data + column.offsets[0] : NULL,
                  (size_t)(column.offsets[rows.count] - column.offsets[0]));
        writer->pieces[at->piece - 1].content = st_vector_length(column.type) ? VECTORS : TEXT;
    } else if (column.type != ST_STRUCT) {
        add_bytes(writer, at, column.values, rows.count * st_type_width(column.type));
        writer->pieces[at->piece - 1].content = classify_values(spec);
    }
    for (uint32_t m = 0; m < spec->child_count; m++)
        PF_TRY(lay_out_column(writer, at, &from->children[m], &spec->children[m], rows, err));
    return SLUICE_OK;
}

static sluice_status lay_out(st_ipc_writer *writer, const st_column *columns, st_ipc_rows rows, sluice_error *err)
{
    layout at = {0};

    writer->scratch.length = 0;
    writer->batch.length = rows.count;
    writer->batch.node_count = writer->nodes;
    writer->batch.buffer_count = writer->buffers;
    for (uint32_t i = 0; i < writer->count; i++)
        PF_TRY(lay_out_column(writer, &at, &columns[i], &writer->specs[i], rows, err));
    PF_ASSERT(at.node == writer->nodes && at.piece == writer->buffers);
    return SLUICE_OK;
}

static const uint8_t *piece_bytes(const st_ipc_writer *writer, const piece *part)
{
    return part->in_scratch ? writer->scratch.data + part->scratch : part->bytes;
}

static sluice_status choose_search(ZSTD_CCtx *zstd, const piece *part, sluice_error *err)
{
    PF_ASSERT(part->content != VECTORS);
    const struct search *search = &searches[part->length < SEARCH_BYTES ? NUMBERS : part->content];

    if (ZSTD_isError(ZSTD_CCtx_setParameter(zstd, ZSTD_c_compressionLevel, ZSTD_LEVEL)) ||
        ZSTD_isError(ZSTD_CCtx_setParameter(zstd, ZSTD_c_strategy, search->strategy)) ||
        ZSTD_isError(ZSTD_CCtx_setParameter(zstd, ZSTD_c_minMatch, search->match)) ||
        ZSTD_isError(ZSTD_CCtx_setParameter(zstd, ZSTD_c_hashLog, search->hash_log)))
        return pf_fail(err, SLUICE_INTERNAL, "zstd refuses its parameters");
    return SLUICE_OK;
}

/* Replaces a piece by its compressed form: the plain length, then zstd, or -1 and the plain bytes where zstd saves
 * little. Decimals always get a frame, since the -1 would end their alignment to 16 bytes. */
static sluice_status compress_piece(st_ipc_writer *writer, piece *part, sluice_error *err)
{
    size_t bound = ZSTD_compressBound(part->length), from = writer->scratch.length;
    uint64_t mark = part->length;

    if (!part->length)
        return SLUICE_OK;
    if (!writer->zstd && !(writer->zstd = ZSTD_createCCtx()))
        return pf_fail_memory(err);
    PF_TRY(pf_buffer_reserve(&writer->scratch, 8 + bound, err));
    const uint8_t *bytes = piece_bytes(writer, part);
    uint8_t *to = writer->scratch.data + from;
    PF_TRY(choose_search(writer->zstd, part, err));
    size_t size = ZSTD_compress2(writer->zstd, to + 8, bound, bytes, part->length);
    if (ZSTD_getErrorCode(size) == ZSTD_error_memory_allocation)
        return pf_fail_memory(err);
    if (ZSTD_isError(size))
        return pf_fail(err, SLUICE_INTERNAL, "compressing a buffer failed: %s", ZSTD_getErrorName(size));
    part->marked = part->content != DECIMALS && size >= part->length - part->length / SAVING_SHARE;
    if (part->marked)
        return SLUICE_OK;
    memcpy(to, &mark, sizeof mark);
    writer->scratch.length += 8 + size;
    part->scratch = from;
    part->length = 8 + size;
    part->in_scratch = true;
    return SLUICE_OK;
}

static size_t stored_length(const piece *part)
{
    return part->length + (part->marked ? 8 : 0);
}

static bool compresses_commits(const st_ipc_writer *writer)
{
    uint64_t all = 0, commits = 0;

    for (const piece *part = writer->pieces; part < writer->pieces + writer->buffers; part++) {
        if (part->content == DECIMALS) /* a mark would end their alignment to 16 bytes */
            return false;
        all += part->length;
        commits += part->content == COMMITS ? part->length : 0;
    }
    if (writer->options.compress_commits)
        return commits >= IDS_BYTES;
    return writer->options.packed && writer->block_count > 0 && commits >= COMMITS_BYTES &&
           commits >= all / COMMITS_SHARE;
}

static bool needs_codec(const st_ipc_writer *writer)
{
    uint64_t ids = 0;

    if (writer->options.compress || !writer->options.compress_ids)
        return writer->options.compress || compresses_commits(writer);
    for (const piece *part = writer->pieces; part < writer->pieces + writer->buffers; part++)
        ids += part->content == ROW_IDS || part->content == COMMITS ? part->length : 0;
    return ids >= IDS_BYTES;
}

/* In a batch that has a codec. */
static bool should_compress(const st_ipc_writer *writer, content kind)
{
    if (writer->options.compress)
        return kind != VECTORS;
    return kind == COMMITS || kind == DECIMALS || (kind == ROW_IDS && writer->compresses_row_ids);
}

static sluice_status put_buffer(st_ipc_writer *writer, const uint8_t *bytes, size_t length, sluice_error *err)
{
    PF_TRY(see(writer, ST_IPC_BUFFER, bytes, length, err));
    PF_TRY(put(writer, bytes, length, err));
    return put_zeros_to(writer, ST_IPC_ALIGNMENT, err);
}

/* Joins the mark and the bytes in a mapped file. A batch of a thin fragment may exceed the process's memory. */
static sluice_status put_long_marked(st_ipc_writer *writer, const piece *part, sluice_error *err)
{
    pf_spill_buffer joined = {0};
    const uint8_t *bytes = NULL;
    sluice_status status;

    PF_GOTO(status, done, pf_spill_buffer_append(&joined, &(uint64_t){PLAIN_MARK}, 8, err));
    PF_GOTO(status, done, pf_spill_buffer_append(&joined, piece_bytes(writer, part), part->length, err));
    PF_GOTO(status, done, pf_spill_buffer_read(&joined, &bytes, err));
    status = put_buffer(writer, bytes, stored_length(part), err);
done:
    pf_spill_buffer_free(&joined);
    return status;
}

static sluice_status put_body(st_ipc_writer *writer, sluice_error *err)
{
    const bool is_thin = writer->options.compress_commits;

    for (uint32_t i = 0; i < writer->buffers; i++) {
        const piece *part = &writer->pieces[i];
        const uint8_t *bytes = piece_bytes(writer, part);
        if (part->marked && is_thin && part->length > pf_memory_part(SCRATCH_PART, 0, UINT64_MAX)) {
            PF_TRY(put_long_marked(writer, part, err));
            continue;
        }
        if (part->marked) { /* `see` takes it in one piece */
            PF_TRY(pf_buffer_reserve(&writer->scratch, stored_length(part), err));
            uint8_t *copy = writer->scratch.data + writer->scratch.length;
            memcpy(copy, &(uint64_t){PLAIN_MARK}, 8);
            memcpy(copy + 8, piece_bytes(writer, part), part->length);
            bytes = copy;
        }
        PF_TRY(put_buffer(writer, bytes, stored_length(part), err));
    }
    return SLUICE_OK;
}

static sluice_status add_block(st_ipc_writer *writer, const st_arrow_block *block, sluice_error *err)
{
    if (writer->block_count == writer->block_capacity) {
        uint32_t capacity = writer->block_capacity ? writer->block_capacity * 2 : 16;
        st_arrow_block *blocks = realloc(writer->blocks, capacity * sizeof *blocks);
        if (!blocks)
            return pf_fail_memory(err);
        writer->blocks = blocks;
        writer->block_capacity = capacity;
    }
    writer->blocks[writer->block_count++] = *block;
    return SLUICE_OK;
}

static void substitute_columns(st_ipc_writer *writer, const st_ipc_substitute *substitutes)
{
    piece *first = writer->pieces;

    PF_ASSERT(writer->options.packed);
    for (uint32_t i = 0, nodes = 0, count = 0; i < writer->count; i++, first += count) {
        const pf_buffer *bytes = &substitutes[i].bytes;
        size_t length = 0;
        st_ipc_count(&writer->specs[i], &nodes, &count);
        for (uint32_t k = 0; k < count; k++)
            length += stored_length(&first[k]);
        if (bytes->length == 0 || (bytes->length >= length && !substitutes[i].is_required))
            continue;
        memset(first, 0, count * sizeof *first);
        *first = (piece){.bytes = bytes->data, .length = bytes->length};
    }
}

sluice_status st_ipc_write_rows(st_ipc_writer *writer, const st_column *columns, st_ipc_rows rows,
                                const st_ipc_substitute *substitutes, sluice_error *err)
{
    st_arrow_block block = {.offset = writer->offset};

    PF_TRY(lay_out(writer, columns, rows, err));
    const bool has_codec = needs_codec(writer);
    writer->batch.codec = has_codec ? ST_ARROW_ZSTD : ST_ARROW_PLAIN;
    for (piece *part = writer->pieces; part < writer->pieces + writer->buffers; part++) {
        writer->plain_bytes += part->length;
        if (has_codec && should_compress(writer, part->content))
            PF_TRY(compress_piece(writer, part, err));
        else
            part->marked = has_codec && part->length > 0;
    }
    if (substitutes)
        substitute_columns(writer, substitutes);
    for (uint32_t i = 0; i < writer->buffers; i++) {
        const size_t length = stored_length(&writer->pieces[i]);
        writer->batch.buffers[i] = (st_arrow_buffer){block.body_length, length};
        block.body_length += (length + ST_IPC_ALIGNMENT - 1) & ~(uint64_t)(ST_IPC_ALIGNMENT - 1);
    }
    writer->body_bytes += block.body_length;
    if (writer->options.replace_message) {
        PF_TRY(writer->options.replace_message(writer->options.context, &writer->batch, block.body_length, err));
        return put_body(writer, err);
    }
    PF_TRY(begin_message(writer, err));
    PF_TRY(st_arrow_encode_batch(&writer->batch, block.body_length, &writer->message, err));
    PF_TRY(put_message(writer, err));
    block.metadata_length = (uint32_t)writer->message.length;
    PF_TRY(put_body(writer, err));
    return writer->options.file ? add_block(writer, &block, err) : SLUICE_OK;
}

sluice_status st_ipc_write(st_ipc_writer *writer, const st_column *columns, uint64_t rows, sluice_error *err)
{
    uint64_t step = writer->options.packed ? rows : st_items_batch_rows(writer->specs, writer->count), first = 0;

    for (; rows - first > step; first += step)
        PF_TRY(st_ipc_write_rows(writer, columns, (st_ipc_rows){first, step, rows}, NULL, err));
    return st_ipc_write_rows(writer, columns, (st_ipc_rows){first, rows - first, rows}, NULL, err);
}

uint64_t st_ipc_plain_bytes(const st_ipc_writer *writer)
{
    return writer->offset - writer->body_bytes + writer->plain_bytes;
}

/* ---- ending ---- */

sluice_status st_ipc_finish(st_ipc_writer *writer, const st_arrow_pairs *metadata, sluice_error *err)
{
    static const uint32_t end[2] = {CONTINUATION, 0};
    st_arrow_footer footer = {.schema = writer->schema,
                              .batches = writer->blocks,
                              .batch_count = writer->block_count,
                              .schema_cache = &writer->footer_schema};

    PF_TRY(put(writer, end, sizeof end, err));
    if (!writer->options.file)
        return SLUICE_OK;
    if (metadata)
        footer.metadata = *metadata;
    writer->message.length = 0;
    PF_TRY(st_arrow_encode_footer(&footer, &writer->message, err));
    if (writer->message.length > INT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the footer of a file would be too large");
    uint32_t length = (uint32_t)writer->message.length;
    PF_TRY(see(writer, ST_IPC_FOOTER, writer->message.data, length, err));
    PF_TRY(pf_buffer_append(&writer->message, &length, sizeof length, err));
    PF_TRY(pf_buffer_append(&writer->message, writer->options.magic, ST_IPC_MAGIC_LENGTH, err));
    return put(writer, writer->message.data, writer->message.length, err);
}
