/* See compression.h. */
#include "store/fragment/compression.h"
#include "platform/test_switch.h"
#include "store/bucket/bucket.h"
#include "store/fragment/cache_note.h"
#include <stdio.h>
#include <stdlib.h>

#define ROWS_STEP  8u     /* columns are sliced at whole bytes of their bits */
#define LARGE_ROWS 32768u /* of the first batch of a file that is not small */
#define TINY_ROWS  1024u
#define TINY_BYTES 65536u

#define NOTE_WAIT_MS 30000 /* for other writers of an object store */

/* ---- notes: one byte, '1' for ON and '0' for OFF ---- */

static st_cache_note locate_note(pf_volume *volume, uint64_t table)
{
    st_cache_note found = {.volume = volume, .length = 1};
    (void)snprintf(found.path, sizeof found.path, "cache/compression-%llu", (unsigned long long)table);
    return found;
}

sluice_status st_compression_read_note(pf_volume *volume, uint64_t table, st_compression *ret_compression,
                                       sluice_error *err)
{
    st_cache_note found = locate_note(volume, table);

    *ret_compression = ST_COMPRESSION_UNSET;
    PF_TRY(st_cache_note_read(&found, err));
    if (found.bytes[0] == '0' || found.bytes[0] == '1')
        *ret_compression = found.bytes[0] == '1' ? ST_COMPRESSION_ON : ST_COMPRESSION_OFF;
    return SLUICE_OK;
}

sluice_status st_compression_write_note(pf_volume *volume, uint64_t table, st_compression compression,
                                        sluice_error *err)
{
    st_cache_note wanted = locate_note(volume, table);
    const st_transaction transaction = {
        .context = &wanted, .run = st_cache_note_store, .deadline = pf_deadline_in_ms(NOTE_WAIT_MS)};
    st_compression noted = ST_COMPRESSION_UNSET;

    PF_ASSERT(compression != ST_COMPRESSION_EAGER);
    PF_TRY(st_compression_read_note(volume, table, &noted, err));
    if (compression != ST_COMPRESSION_UNSET)
        wanted.bytes[0] = compression == ST_COMPRESSION_ON ? '1' : '0';
    const sluice_status status = noted == compression ? SLUICE_OK : st_bucket_transact(volume, &transaction, err);
    if (status != SLUICE_OK && err)
        err->committed = SLUICE_FALSE; /* whatever became of the note, the caller's commit comes later */
    return status;
}

/* ---- settings ---- */

static bool wants_no_column(const void *context, const st_fragment *fragment, uint32_t column)
{
    (void)context, (void)fragment, (void)column;
    return false;
}

const st_column_choice st_form_choice = {.wants = wants_no_column, .wants_form = true};

sluice_status st_fragment_read_form(pf_volume *volume, uint64_t table, const st_fragment_info *info,
                                    st_fragment_form *ret_form, sluice_error *err)
{
    st_fragment *fragment = NULL;

    PF_TRY(st_fragment_open_columns(volume, table, info, &st_form_choice, &fragment, err));
    sluice_status status = st_fragment_get_form(fragment, ret_form, err);
    st_fragment_close(fragment);
    return status;
}

sluice_status st_fragment_is_compressed(st_fragment *fragment, bool *ret_compressed, sluice_error *err)
{
    st_fragment_form form;
    PF_TRY(st_fragment_get_form(fragment, &form, err));
    *ret_compressed = st_form_is_compressed(&form);
    return SLUICE_OK;
}

void st_largest_file_offer(st_largest_file *largest, const st_fragment_info *info, uint64_t dead_rows)
{
    if (!info->attached && (!largest->info || info->rows - dead_rows > largest->live_rows))
        *largest = (st_largest_file){info, info->rows - dead_rows};
}

sluice_status st_compression_inherit(pf_volume *volume, uint64_t table, st_largest_file largest,
                                     st_compression *ret_compression, sluice_error *err)
{
    st_fragment_form form = {0};

    *ret_compression = ST_COMPRESSION_UNSET;
    if (!largest.info)
        return st_compression_read_note(volume, table, ret_compression, err);
    sluice_status status = st_fragment_read_form(volume, table, largest.info, &form, err);
    if (status == SLUICE_CORRUPT) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    if (status == SLUICE_OK && form.compression != ST_COMPRESSION_EAGER)
        *ret_compression = form.compression;
    return status;
}

bool st_packing_is_forced(void)
{
    return pf_test_switch("SLUICE_TEST_PACK", 0) == 1;
}

bool st_compression_packs(st_compression compression, uint64_t rows, uint64_t bytes)
{
    if (compression == ST_COMPRESSION_OFF)
        return false;
    if (compression == ST_COMPRESSION_ON || st_packing_is_forced())
        return true;
    if (compression == ST_COMPRESSION_EAGER)
        return rows >= TINY_ROWS || bytes >= TINY_BYTES;
    return rows >= LARGE_ROWS || bytes >= ST_COMPRESSED_BATCH_BYTES;
}

/* ---- batches ---- */

uint64_t st_compressible_bytes(const st_column *columns, uint32_t count, uint64_t first, uint64_t rows)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < count; i++) {
        const st_column *column = &columns[i];
        if (column->type == ST_STRUCT)
            bytes += st_compressible_bytes(column->children, column->child_count, first, rows);
        else if (!column->offsets)
            bytes += rows * st_type_width(column->type);
        else if (!st_vector_length(column->type))
            bytes += rows * sizeof(int32_t) + (uint64_t)(column->offsets[first + rows] - column->offsets[first]);
    }
    return bytes;
}

/* The rows are halved, down to ROWS_STEP, until they have at most ST_COMPRESSED_BATCH_BYTES without their vectors. */
uint64_t st_compression_batch_rows(const st_column *columns, uint32_t count, uint64_t first, uint64_t rows)
{
    PF_ASSERT(first < rows && first % ROWS_STEP == 0);
    for (uint64_t limit = ST_COMPRESSED_BATCH_ROWS;; limit /= 2) {
        const uint64_t taken = rows - first < limit ? rows - first : limit;
        if (limit == ROWS_STEP || st_compressible_bytes(columns, count, first, taken) <= ST_COMPRESSED_BATCH_BYTES)
            return taken;
    }
}
