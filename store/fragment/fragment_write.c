/*
 * Writing fragments, whose every byte is bound by the digest of the footer. The first rows decide whether a file is packed, so nothing
 * is put before them.
 *
 * Each buffer is hashed once, while it is put, so the file need not be read back. A writer that failed stays failed,
 * since half a batch may have been put; its file is litter that nothing names.
 */
#include "platform/array.h"
#include "platform/test_switch.h"
#include "store/arrow/ipc.h"
#include "store/fragment/attached.h"
#include "store/fragment/blocks.h"
#include "store/fragment/bounds.h"
#include "store/fragment/compression.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/fragment_groups.h"
#include "store/fragment/fragment_packer.h"
#include "store/fragment/id_ranges.h"
#include "store/fragment/sealed.h"
#include "store/fragment/thin_footer.h"
#include "store/fragment/written.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

struct st_fragment_writer {
    st_output output;
    pf_buffer memory; /* instead, for one that is attached */
    uint64_t table;
    st_column_spec *specs;
    st_ipc_writer *ipc; /* NULL before the first rows */
    fg_packer packer;   /* of a packed file */
    fg_groups groups;   /* likewise; any other file passes through it */
    bool may_pack, is_packed;
    pf_buffer checksums, messages, blocks; /* hexadecimal */
    pf_buffer rows;                        /* of the batches */
    pf_buffer type;                        /* as st_fragment_describe said */
    pf_buffer bounds;
    pf_buffer bounded;        /* for each column of a file: is it a property? */
    const st_thin_file *thin; /* NULL: it borrows nothing */
    bool lists_ids;           /* of this column: */
    uint32_t id_column;
    st_id_ranges id_ranges;
    pf_buffer id_text, codings_text;
    st_fragment_info info;
    uint32_t columns;
    st_compression compression;
    sluice_status failed;
};

static atomic_uint_fast64_t written_rows, written_bytes;

st_fragment_totals st_fragments_written(void)
{
    return (st_fragment_totals){written_rows, written_bytes};
}

/* `bytes` begin a block, and write_bytes() has reserved the room. */
static void hash_blocks(void *context, const uint8_t *bytes, size_t length)
{
    pf_buffer *text = &((st_fragment_writer *)context)->blocks;

    for (size_t at = 0; at < length; at += ST_BLOCK, text->length += ST_FRAGMENT_BLOCK_HEX)
        (void)snprintf((char *)text->data + text->length, ST_FRAGMENT_BLOCK_HEX + 1, "%016" PRIx64,
                       pf_xxh64_of(bytes + at, length - at < ST_BLOCK ? length - at : ST_BLOCK));
}

/* A small file is always read whole, and gets no checksums of blocks. */
static void finish_blocks(st_fragment_writer *writer)
{
    if (writer->output.see && st_output_offset(&writer->output) >= ST_PARTIAL_FROM_BYTES)
        hash_blocks(writer, writer->output.staging, writer->output.staged);
    writer->output.see = NULL;
}

static sluice_status write_bytes(void *context, const void *bytes, size_t length, sluice_error *err)
{
    st_fragment_writer *writer = context;
    if (writer->info.attached)
        return pf_buffer_append(&writer->memory, bytes, length, err);
    if (writer->output.see) /* afterwards the footer borrows the text, which must not move */
        PF_TRY(pf_buffer_reserve(&writer->blocks,
                                 ((writer->output.staged + length) / ST_BLOCK + 2) * ST_FRAGMENT_BLOCK_HEX, err));
    return st_output_append(&writer->output, bytes, length, err);
}

static sluice_status put(void *context, const void *bytes, size_t length, sluice_error *err)
{
    return fg_groups_put(&((st_fragment_writer *)context)->groups, bytes, length, err);
}

static sluice_status begin_packed_batch(void *context, const st_arrow_batch *batch, uint64_t body_length,
                                        sluice_error *err)
{
    return fg_groups_begin_batch(&((st_fragment_writer *)context)->groups, batch, body_length, err);
}

static sluice_status see(void *context, st_ipc_part part, const void *bytes, size_t length, sluice_error *err)
{
    st_fragment_writer *writer = context;
    char text[PF_XXH128_TEXT];

    if (part == ST_IPC_FOOTER) {
        writer->info.footer = pf_sha256_of(bytes, length);
        return SLUICE_OK;
    }
    if (part == ST_IPC_BUFFER && writer->is_packed)
        return fg_groups_note_buffer(&writer->groups, bytes, length, err);
    pf_xxh128_text(pf_xxh128_of(bytes, length), text);
    return pf_buffer_append(part == ST_IPC_MESSAGE ? &writer->messages : &writer->checksums, text, ST_FRAGMENT_HEX,
                            err);
}

static void writer_free(st_fragment_writer *writer)
{
    st_output_abandon(&writer->output);
    pf_buffer_free(&writer->memory);
    st_ipc_writer_free(writer->ipc);
    fg_packer_free(&writer->packer);
    fg_groups_free(&writer->groups);
    for (uint32_t i = 0; i < writer->columns; i++)
        st_column_spec_free(&writer->specs[i]);
    free(writer->specs);
    pf_buffer_free(&writer->checksums);
    pf_buffer_free(&writer->messages);
    pf_buffer_free(&writer->blocks);
    pf_buffer_free(&writer->rows);
    pf_buffer_free(&writer->type);
    pf_buffer_free(&writer->bounds);
    pf_buffer_free(&writer->bounded);
    PF_ARRAY_FREE(&writer->id_ranges);
    pf_buffer_free(&writer->id_text);
    pf_buffer_free(&writer->codings_text);
    free(writer);
}

static bool has_column(const st_column_spec *specs, uint32_t count, const char *name)
{
    for (uint32_t i = 0; i < count; i++)
        if (strcmp(specs[i].name, name) == 0)
            return true;
    return false;
}

static bool compresses(const st_fragment_writer *writer)
{
    return writer->compression == ST_COMPRESSION_ON;
}

/* `columns` have the first rows. */
static sluice_status begin(st_fragment_writer *writer, const st_column *columns, uint64_t rows, sluice_error *err)
{
    const uint64_t bytes = rows > 0 ? st_compressible_bytes(columns, writer->columns, 0, rows) : 0;

    writer->is_packed |= writer->may_pack && st_compression_packs(writer->compression, rows, bytes);
    if (writer->is_packed)
        PF_TRY(fg_packer_prepare(&writer->packer, writer->columns, err));
    writer->groups = (fg_groups){writer->specs, writer->columns, writer, .write = write_bytes};
    st_ipc_options options = {.file = true,
                              .magic = writer->is_packed ? ST_FRAGMENT_PACKED_MAGIC : ST_IPC_MAGIC,
                              .packed = true,
                              .compress = compresses(writer),
                              .compress_ids = writer->compression != ST_COMPRESSION_UNSET || writer->is_packed,
                              .compress_commits = writer->thin != NULL,
                              .context = writer,
                              .put = put,
                              .see = see,
                              .replace_message = writer->is_packed ? begin_packed_batch : NULL};
    const char *format = writer->thin ? ST_THIN_FORMAT : ST_FRAGMENT_FORMAT;
    st_arrow_pairs metadata = {0};
    sluice_status status;
    char text[24];

    int length = snprintf(text, sizeof text, "%" PRIu64, writer->table);
    PF_GOTO(status, done, st_arrow_pairs_add(&metadata, ST_FRAGMENT_KEY_FORM, format, strlen(format), err));
    PF_GOTO(status, done, st_arrow_pairs_add(&metadata, ST_FRAGMENT_KEY_TABLE, text, (size_t)length, err));
    PF_GOTO(status, done, st_ipc_writer_new(&options, writer->specs, writer->columns, &metadata, &writer->ipc, err));
    if (writer->lists_ids)
        st_ipc_compress_row_ids(writer->ipc);
done:
    st_arrow_pairs_free(&metadata);
    return status;
}

/* `volume` NULL: in memory. `name` may be empty. */
static sluice_status create(pf_volume *volume, const char *path, uint64_t table, const char *name,
                            const st_column_spec *specs, uint32_t count, st_compression compression,
                            const st_thin_file *thin, st_fragment_writer **ret_writer, sluice_error *err)
{
    sluice_status status;
    st_fragment_writer *writer;

    *ret_writer = NULL;
    if (strlen(name) >= sizeof writer->info.name)
        return pf_fail(err, SLUICE_INTERNAL, "the name of a fragment is too long");
    writer = calloc(1, sizeof *writer);
    if (!writer)
        return pf_fail_memory(err);
    memcpy(writer->info.name, name, strlen(name) + 1);
    writer->info.explicit_ids =
        has_column(specs, count, ST_FRAGMENT_ROW_ID) && has_column(specs, count, ST_FRAGMENT_COMMIT);
    writer->info.attached = volume == NULL;
    writer->thin = thin;
    writer->table = table;
    writer->may_pack = volume && name[0] && !thin;
    writer->is_packed = thin && thin->is_packed;
    writer->compression = compression;
    PF_GOTO(status, failed, PF_NEW(writer->specs, (size_t)count + 1, err));
    for (; writer->columns < count; writer->columns++)
        PF_GOTO(status, failed, st_column_spec_copy(&specs[writer->columns], &writer->specs[writer->columns], err));
    for (uint32_t i = 0; volume && i < count; i++)
        PF_GOTO(status, failed, pf_buffer_append(&writer->bounded, &(uint8_t){specs[i].property != 0}, 1, err));
    if (volume)
        PF_GOTO(status, failed, st_output_create(volume, path, &writer->output, err));
    writer->output.see = volume && name[0] && !pf_test_without("block-sums") ? hash_blocks : NULL;
    writer->output.context = writer;
    if (!volume)
        PF_GOTO(status, failed, begin(writer, NULL, 0, err));
    *ret_writer = writer;
    return SLUICE_OK;
failed:
    writer_free(writer);
    return status;
}

sluice_status st_fragment_create(pf_volume *volume, uint64_t table, const char *name, const st_column_spec *specs,
                                 uint32_t count, st_compression compression, st_fragment_writer **ret_writer,
                                 sluice_error *err)
{
    char path[ST_PATH_MAX];

    *ret_writer = NULL;
    PF_TRY(st_sealed_path(table, ST_FRAGMENT_FOLDER, name, path, err));
    return create(volume, path, table, name, specs, count, compression, NULL, ret_writer, err);
}

sluice_status st_fragment_create_thin(pf_volume *volume, uint64_t table, const st_thin_file *file,
                                      st_fragment_writer **ret_writer, sluice_error *err)
{
    char path[ST_PATH_MAX];

    PF_ASSERT(volume);
    *ret_writer = NULL;
    PF_TRY(st_sealed_path(table, ST_FRAGMENT_FOLDER, file->name, path, err));
    return create(volume, path, table, file->name, file->specs, file->count, file->compression, file, ret_writer, err);
}

sluice_status st_fragment_create_at(pf_volume *volume, const char *path, uint64_t table, const st_column_spec *specs,
                                    uint32_t count, st_fragment_writer **ret_writer, sluice_error *err)
{
    PF_TRY(create(volume, path, table, "", specs, count, ST_COMPRESSION_UNSET, NULL, ret_writer, err));
    (*ret_writer)->output.scratch = true; /* no edit names it */
    return SLUICE_OK;
}

void st_fragment_list_row_ids(st_fragment_writer *writer, uint32_t id_column)
{
    PF_ASSERT(writer->info.explicit_ids && writer->info.rows == 0 && !writer->info.attached && !writer->thin);
    writer->lists_ids = true;
    writer->id_column = id_column;
}

void st_fragment_pack_as_given(st_fragment_writer *writer)
{
    PF_ASSERT(!writer->ipc);
    writer->is_packed = writer->packer.is_required = true;
}

void st_fragment_code_endpoint(st_fragment_writer *writer, uint32_t end, const st_key_coder *coder)
{
    PF_ASSERT(!writer->ipc && !writer->thin && end < 2 && st_type_has_offsets(writer->specs[end].type));
    writer->packer.coders[end] = coder;
    /* However small it is, since one fragment of text would cost a load its whole check of endpoints. */
    writer->is_packed |= writer->may_pack && writer->compression != ST_COMPRESSION_OFF;
}

st_codings st_fragment_writer_codings(const st_fragment_writer *writer)
{
    return fg_packer_codings(&writer->packer);
}

static sluice_status note_rows(st_fragment_writer *writer, uint64_t rows, sluice_error *err)
{
    char text[24];
    return pf_buffer_append(&writer->rows, text, (size_t)snprintf(text, sizeof text, "%" PRIu64 ",", rows), err);
}

static sluice_status write_batch(st_fragment_writer *writer, const st_column *columns, st_ipc_rows rows,
                                 sluice_error *err)
{
    if (writer->is_packed)
        PF_TRY(fg_packer_pack(&writer->packer, columns, rows, err));
    PF_TRY(st_ipc_write_rows(writer->ipc, columns, rows, writer->packer.substitutes, err));
    PF_TRY(note_rows(writer, rows.count, err));
    if (writer->lists_ids) {
        const uint64_t *ids = columns[writer->id_column].values;
        PF_TRY(st_id_ranges_add(&writer->id_ranges, ids + rows.first, rows.count, err));
    }
    for (size_t i = 0; i < writer->bounded.length; i++) {
        const st_column slice = st_column_slice(&columns[i], rows.first, rows.count);
        PF_TRY(st_bounds_append(writer->bounded.data[i] ? &slice : NULL, rows.count, &writer->bounds, err));
    }
    return SLUICE_OK;
}

/* Of the batch that begins at `first`. Coded endpoints take few bytes. */
static uint64_t count_batch_rows(const st_fragment_writer *writer, const st_column *columns, uint64_t first,
                                 uint64_t rows)
{
    const uint32_t coded = writer->packer.coders[0] && writer->packer.coders[1] ? 2 : 0;

    if (!(writer->is_packed || compresses(writer)) || writer->thin || writer->packer.is_required)
        return rows;
    return st_compression_batch_rows(columns + coded, writer->columns - coded, first, rows);
}

sluice_status st_fragment_write(st_fragment_writer *writer, const st_column *columns, uint64_t rows, sluice_error *err)
{
    if (writer->failed != SLUICE_OK)
        return pf_fail(err, writer->failed, "an earlier batch of this fragment failed");
    for (uint32_t i = 0; i < writer->columns && rows > 0; i++)
        if (columns[i].type != writer->specs[i].type || columns[i].length != rows)
            return writer->failed = pf_fail(err, SLUICE_INTERNAL, "a column does not fit its fragment");
    if (!writer->ipc && rows > 0)
        writer->failed = begin(writer, columns, rows, err);
    for (uint64_t first = 0, count; first < rows && writer->failed == SLUICE_OK; first += count) {
        count = count_batch_rows(writer, columns, first, rows);
        writer->failed = write_batch(writer, columns, (st_ipc_rows){first, count, rows}, err);
    }
    writer->info.rows += rows;
    return writer->failed;
}

sluice_status st_fragment_describe(st_fragment_writer *writer, const void *type, size_t length, sluice_error *err)
{
    writer->type.length = 0;
    return length > ST_FRAGMENT_TYPE_MAX ? SLUICE_OK : pf_buffer_append(&writer->type, type, length, err);
}

/* Borrows both texts, for encoding only. */
static st_arrow_pair pair_of(char *key, const pf_buffer *text)
{
    return (st_arrow_pair){key, (char *)text->data, (uint32_t)strlen(key), (uint32_t)text->length};
}

static sluice_status put_footer(st_fragment_writer *writer, sluice_error *err)
{
    static char rows[] = ST_FRAGMENT_KEY_ROWS, heads[] = ST_FRAGMENT_KEY_HEADS, sums[] = ST_FRAGMENT_KEY_SUMS,
                type[] = ST_FRAGMENT_KEY_TYPE, bounds[] = ST_BOUNDS_KEY, compression[] = ST_FRAGMENT_KEY_COMPRESSION;
    static char thin[] = ST_THIN_KEY, thin_bounds[] = ST_THIN_KEY_BOUNDS, blocks[] = ST_FRAGMENT_KEY_BLOCKS;
    static char id_ranges[] = ST_ID_RANGES_KEY, packed[] = ST_FRAGMENT_KEY_PACKED, coded[] = ST_FRAGMENT_KEY_CODINGS;
    static char layout[] = ST_FRAGMENT_KEY_LAYOUT;
    const st_codings codings = fg_packer_codings(&writer->packer);
    char setting[32], plain_bytes[24];
    if (writer->failed != SLUICE_OK)
        return pf_fail(err, writer->failed, "an earlier batch of this fragment failed");
    if (!writer->ipc)
        PF_TRY(begin(writer, NULL, 0, err));
    PF_TRY(fg_groups_flush(&writer->groups, err));
    const st_arrow_pair buffers =
        writer->is_packed ? pair_of(layout, &writer->groups.layout) : pair_of(sums, &writer->checksums);
    const size_t buffer_bytes = writer->checksums.length + writer->groups.layout.length;
    PF_TRY(st_id_ranges_format(&writer->id_ranges, &writer->id_text, err));
    const size_t batch_bytes = writer->rows.length + writer->messages.length + buffer_bytes + writer->bounds.length;
    if (batch_bytes + writer->id_text.length >= UINT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the footer of a file would be too large");
    st_arrow_pair pairs[12] = {pair_of(rows, &writer->rows), pair_of(heads, &writer->messages), buffers};
    uint32_t count = 3;
    finish_blocks(writer);
    if (writer->blocks.length > 0)
        pairs[count++] = pair_of(blocks, &writer->blocks);
    if (writer->type.length > 0)
        pairs[count++] = pair_of(type, &writer->type);
    if (writer->bounds.length > 0 && writer->info.rows >= ST_BOUNDS_ROWS)
        pairs[count++] = pair_of(bounds, &writer->bounds);
    if (writer->id_text.length > 0)
        pairs[count++] = pair_of(id_ranges, &writer->id_text);
    if (writer->thin)
        pairs[count++] = pair_of(thin, &writer->thin->footer);
    if (writer->thin && writer->thin->bounds.length > 0 && writer->info.rows >= ST_BOUNDS_ROWS)
        pairs[count++] = pair_of(thin_bounds, &writer->thin->bounds);
    if (writer->is_packed) {
        writer->info.plain_bytes = st_ipc_plain_bytes(writer->ipc);
        const int length = snprintf(plain_bytes, sizeof plain_bytes, "%" PRIu64, writer->info.plain_bytes);
        pairs[count++] = (st_arrow_pair){packed, plain_bytes, sizeof packed - 1, (uint32_t)length};
    }
    if (!st_codings_equal(&codings, &(st_codings){0})) {
        PF_TRY(st_fields_encode(st_codings_fields, &codings, &writer->codings_text, err));
        pairs[count++] = pair_of(coded, &writer->codings_text);
    }
    if (writer->compression != ST_COMPRESSION_UNSET) {
        const char *plain = writer->compression == ST_COMPRESSION_OFF ? ST_FRAGMENT_OFF : ST_FRAGMENT_DECLINED;
        const int length = compresses(writer) ? snprintf(setting, sizeof setting, ST_FRAGMENT_ON "%" PRIu64,
                                                         st_ipc_plain_bytes(writer->ipc))
                                              : snprintf(setting, sizeof setting, "%s", plain);
        pairs[count++] = (st_arrow_pair){compression, setting, sizeof compression - 1, (uint32_t)length};
    }
    return st_ipc_finish(writer->ipc, &(st_arrow_pairs){pairs, count}, err);
}

static sluice_status finish(st_fragment_writer *writer, st_fragment_info *ret_info, sluice_error *err)
{
    PF_TRY(put_footer(writer, err));
    if (writer->info.attached) {
        writer->info.bytes = writer->memory.length;
        writer->info.content = writer->memory.data;
        writer->memory = (pf_buffer){0};
    } else {
        PF_TRY(st_output_finish(&writer->output, &writer->info.bytes, err));
        written_rows += writer->info.rows;
        written_bytes += writer->is_packed ? writer->info.plain_bytes : writer->info.bytes;
    }
    *ret_info = writer->info;
    return SLUICE_OK;
}

sluice_status st_fragment_finish(st_fragment_writer *writer, st_fragment_info *ret_info, sluice_error *err)
{
    sluice_status status = finish(writer, ret_info, err);
    writer_free(writer);
    return status;
}

sluice_status st_fragment_encode(st_fragment_writer *writer, const char *name, const st_column *columns, uint64_t rows,
                                 st_fragment_info *ret_info, sluice_error *err)
{
    PF_ALWAYS(writer->info.attached && strlen(name) < sizeof writer->info.name);
    PF_TRY(pf_buffer_reserve(&writer->memory, (size_t)writer->info.bytes, err)); /* probably as large as the last */
    writer->info = (st_fragment_info){.explicit_ids = writer->info.explicit_ids, .attached = true};
    memcpy(writer->info.name, name, strlen(name));
    writer->memory.length = writer->checksums.length = writer->messages.length = writer->rows.length = 0;
    PF_TRY(st_ipc_restart(writer->ipc, err));
    PF_TRY(st_fragment_write(writer, columns, rows, err));
    return finish(writer, ret_info, err);
}

void st_fragment_abandon(st_fragment_writer *writer)
{
    if (writer)
        writer_free(writer);
}

void st_fragment_drop_content(st_fragment_info *info)
{
    free(info->content);
    info->content = NULL;
}
