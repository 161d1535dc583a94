/*
 * The table of receipts in an opening record (manifest.h, docs/internals/format.md "Receipt table"): op id -> commit
 * for the
 * commits of earlier segments, in publication order, at most ST_RECEIPTS_MAX and none older than ST_RECEIPTS_AGE_US.
 * Fixed fields, little-endian: a look-up compares ids where they lie and parses nothing.
 *
 * Head (32 bytes): magic "SLUICERT", u32 version, u32 count, i64 floor, u64 zero. Entry (96 bytes): operation[16],
 * commit[16], request[32], u64 incarnation, u64 generation, u32 index, u32 zero, i64 time.
 */
#include "platform/array.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/test_switch.h"
#include "store/state/manifest.h"
#include <stdlib.h>
#include <string.h>

#define HEAD_BYTES  32u
#define ENTRY_BYTES 96u
#define VERSION     1u

static const char magic[8] = {'S', 'L', 'U', 'I', 'C', 'E', 'R', 'T'};

void st_receipts_free(st_receipt_table *table)
{
    free(table->items);
    *table = (st_receipt_table){0};
}

sluice_status st_receipts_add(st_receipt_table *table, const st_receipt *receipt, sluice_error *err)
{
    return PF_ARRAY_PUSH(table, err, *receipt);
}

static bool is_old(int64_t time_us, int64_t now_us)
{
    return time_us < now_us && (uint64_t)now_us - (uint64_t)time_us > (uint64_t)ST_RECEIPTS_AGE_US;
}

void st_receipts_trim(st_receipt_table *table, int64_t now_us)
{
    const uint32_t most = (uint32_t)pf_test_switch("SLUICE_TEST_RECEIPTS", ST_RECEIPTS_MAX);
    uint32_t drop = table->count > most ? table->count - most : 0;
    while (drop < table->count && is_old(table->items[drop].time_us, now_us))
        drop++;
    if (drop == 0)
        return;
    table->floor_us = table->items[drop - 1].time_us; /* times never fall along the chain */
    memmove(table->items, table->items + drop, (table->count - drop) * sizeof(*table->items));
    table->count -= drop;
}

sluice_status st_receipts_encode(const st_receipt_table *table, pf_buffer *buffer, sluice_error *err)
{
    size_t bytes = HEAD_BYTES + (size_t)table->count * ENTRY_BYTES;
    PF_TRY(pf_buffer_reserve(buffer, bytes, err));
    uint8_t *at = buffer->data + buffer->length;
    memset(at, 0, bytes);
    memcpy(at, magic, sizeof(magic));
    pf_put_u32(at + 8, VERSION);
    pf_put_u32(at + 12, table->count);
    pf_put_u64(at + 16, (uint64_t)table->floor_us);
    at += HEAD_BYTES;
    for (uint32_t i = 0; i < table->count; i++, at += ENTRY_BYTES) {
        const st_receipt *receipt = &table->items[i];
        memcpy(at, receipt->operation.bytes, 16);
        memcpy(at + 16, receipt->commit.bytes, 16);
        memcpy(at + 32, receipt->request.bytes, 32);
        pf_put_u64(at + 64, receipt->incarnation);
        pf_put_u64(at + 72, receipt->generation);
        pf_put_u32(at + 80, receipt->index);
        pf_put_u64(at + 88, (uint64_t)receipt->time_us);
    }
    buffer->length += bytes;
    return SLUICE_OK;
}

static sluice_status damaged(sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "the table of receipts of an opening record is damaged");
}

static bool read_entry(const uint8_t *at, st_receipt *receipt)
{
    memcpy(receipt->operation.bytes, at, 16);
    memcpy(receipt->commit.bytes, at + 16, 16);
    memcpy(receipt->request.bytes, at + 32, 32);
    receipt->incarnation = pf_get_u64(at + 64);
    receipt->generation = pf_get_u64(at + 72);
    receipt->index = pf_get_u32(at + 80);
    receipt->time_us = (int64_t)pf_get_u64(at + 88);
    return pf_get_u32(at + 84) == 0 && !pf_id_is_nil(&receipt->operation);
}

sluice_status st_receipts_decode(const void *bytes, size_t length, st_receipt_table *ret_table, sluice_error *err)
{
    const uint8_t *at = bytes;
    st_receipt_table table = {0};
    if (length < HEAD_BYTES || memcmp(at, magic, sizeof(magic)) != 0)
        return damaged(err);
    if (pf_get_u32(at + 8) != VERSION)
        return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "a table of receipts of another version");
    uint64_t count = pf_get_u32(at + 12);
    if (count > ST_RECEIPTS_MAX || pf_get_u64(at + 24) != 0 || length != HEAD_BYTES + count * ENTRY_BYTES)
        return damaged(err);
    table.floor_us = (int64_t)pf_get_u64(at + 16);
    table.capacity = table.count = (uint32_t)count;
    table.items = calloc(count ? (size_t)count : 1, sizeof(*table.items));
    if (!table.items)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < table.count; i++) {
        if (!read_entry(at + HEAD_BYTES + (size_t)i * ENTRY_BYTES, &table.items[i]) ||
            (i > 0 && table.items[i].time_us < table.items[i - 1].time_us)) {
            st_receipts_free(&table);
            return damaged(err);
        }
    }
    *ret_table = table;
    return SLUICE_OK;
}
