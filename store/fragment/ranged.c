/* See ranged.h. */
#include "store/fragment/ranged.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "store/fragment/blocks.h"
#include <string.h>

#define PASS_BLOCKS 8u /* a reader that has used so many blocks in a row is left to the kernel's read-ahead */

st_ranged st_ranged_adopt(st_partial *partial, const char *path, uint64_t bytes)
{
    return (st_ranged){
        .data = st_partial_data(partial), .length = bytes, .path = path, .is_partial = true, .partial = partial};
}

sluice_status st_ranged_open(pf_volume *volume, const char *path, uint64_t bytes, st_fetch mode, uint64_t tail,
                             st_ranged *ret_file, sluice_error *err)
{
    st_partial *partial = NULL;

    *ret_file = (st_ranged){.length = bytes, .volume = volume, .path = path};
    PF_TRY(st_partial_open(volume, path, bytes, mode, &partial, err));
    if (!partial) {
        PF_TRY(st_sealed_map(volume, path, bytes, &ret_file->whole, err));
        ret_file->data = ret_file->whole.data;
        if (tail <= bytes)
            st_ranged_expect(ret_file, (st_byte_range){bytes - tail, tail});
        return SLUICE_OK;
    }
    PF_ASSERT(tail <= bytes);
    *ret_file = st_ranged_adopt(partial, path, bytes);
    ret_file->volume = volume;
    return st_ranged_fetch(ret_file, (st_byte_range){bytes - tail, tail}, err);
}

void st_ranged_close(st_ranged *file)
{
    st_partial_close(file->partial);
    pf_buffer_free(&file->checked);
    pf_unmap(&file->whole);
    *file = (st_ranged){0};
}

/* ---- moving to a complete copy ---- */

static sluice_status map_complete_copy(st_ranged *file, sluice_error *err)
{
    const st_byte_range *checked = (const void *)file->checked.data;

    pf_unmap(&file->whole);
    PF_TRY(st_sealed_map(file->volume, file->path, file->length, &file->whole, err));
    for (size_t i = 0; i < file->checked.length / sizeof *checked; i++) /* invariant 2 */
        if (memcmp(file->whole.data + checked[i].offset, file->data + checked[i].offset, checked[i].length) != 0)
            return st_sealed_damaged(err, file->path, "it has changed while it was read");
    return SLUICE_OK;
}

static sluice_status leave_partial_copy(st_ranged *file, sluice_error *err)
{
    sluice_status status;

    PF_ASSERT(file->is_partial);
    if (!file->volume)
        return pf_fail(err, SLUICE_CORRUPT, "a part of %s cannot be fetched on this thread", file->path);
    do
        status = map_complete_copy(file, err);
    while (st_sealed_retry(file->volume, file->path, status, err));
    PF_TRY(status);
    pf_buffer_free(&file->checked);
    file->data = file->whole.data;
    file->is_partial = false;
    return SLUICE_OK;
}

/* ---- ranges ---- */

bool st_ranged_has(const st_ranged *file, st_byte_range range)
{
    return !file->is_partial || st_partial_has(file->partial, range.offset, range.length);
}

void st_ranged_want(st_ranged *file, st_byte_range range)
{
    if (file->is_partial)
        st_partial_want(file->partial, range.offset, range.length);
}

void st_ranged_expect(const st_ranged *file, st_byte_range range)
{
    PF_ASSERT(range.offset <= file->length && range.length <= file->length - range.offset);
    if (file->whole.length >= ST_PARTIAL_FROM_BYTES && !file->is_partial) /* a small file takes one read anyway */
        pf_memory_to_read(file->data + range.offset, range.length);
}

sluice_status st_ranged_fetch(st_ranged *file, st_byte_range range, sluice_error *err)
{
    if (st_ranged_has(file, range))
        return SLUICE_OK;
    if (file->volume) {
        st_ranged_want(file, range);
        PF_TRY(st_partials_fetch(file->volume, &file->partial, 1, ST_FETCH_ON_DEMAND, err));
    }
    return st_ranged_has(file, range) ? SLUICE_OK : leave_partial_copy(file, err);
}

static bool has_checksum(const uint8_t *bytes, uint64_t length, st_checksum expected)
{
    return expected.is_short ? pf_xxh64_of(bytes, length) == expected.digest.low
                             : pf_xxh128_equal(pf_xxh128_of(bytes, length), expected.digest);
}

/* A column that is decompressed again is checked again, and must not lengthen the list. */
static sluice_status note_checked(st_ranged *file, st_byte_range range, sluice_error *err)
{
    const st_byte_range *checked = (const void *)file->checked.data;

    for (size_t i = 0; i < file->checked.length / sizeof *checked; i++)
        if (checked[i].offset == range.offset && checked[i].length == range.length)
            return SLUICE_OK;
    return pf_buffer_append(&file->checked, &range, sizeof range, err);
}

sluice_status st_ranged_check(st_ranged *file, st_byte_range range, st_checksum expected, bool *ret_intact,
                              sluice_error *err)
{
    *ret_intact = false;
    PF_TRY(st_ranged_fetch(file, range, err));
    while (!has_checksum(file->data + range.offset, range.length, expected)) {
        if (file->is_partial)
            PF_TRY(leave_partial_copy(file, err));
        else if (!st_sealed_retry(file->volume, file->path, SLUICE_CORRUPT, NULL))
            return SLUICE_OK;
    }
    *ret_intact = true;
    return file->is_partial && range.length > 0 ? note_checked(file, range, err) : SLUICE_OK;
}

/* ---- blocks ---- */

st_byte_range st_blocks_around(st_byte_range part, st_byte_range within)
{
    const uint64_t first = within.offset / ST_BLOCK * ST_BLOCK;
    const uint64_t end = (within.offset + within.length + ST_BLOCK - 1) / ST_BLOCK * ST_BLOCK;

    PF_ASSERT(within.offset <= part.length && within.length <= part.length - within.offset);
    return (st_byte_range){part.offset + first, within.length ? (end < part.length ? end : part.length) - first : 0};
}

static bool continues_pass(const st_blocks *blocks, uint64_t block)
{
    return block >= PASS_BLOCKS && !memchr(blocks->checked + block - PASS_BLOCKS, 0, PASS_BLOCKS);
}

sluice_status st_ranged_check_blocks(st_ranged *file, const st_blocks *blocks, st_byte_range within, sluice_error *err)
{
    PF_TRY(st_ranged_fetch(file, st_blocks_around(blocks->range, within), err));
    for (uint64_t block = within.offset / ST_BLOCK;
         within.length > 0 && block * ST_BLOCK < within.offset + within.length; block++) {
        const uint8_t *listed = blocks->digests + ST_BLOCK_DIGEST * block;
        const st_checksum expected = {.digest = {.low = pf_get_u64(listed), .high = pf_get_u64(listed + 8)}};
        const st_byte_range range = st_blocks_around(blocks->range, (st_byte_range){block * ST_BLOCK, 1});
        bool intact = false;
        if (blocks->checked[block])
            continue;
        if (!continues_pass(blocks, block))
            st_ranged_expect(file, range);
        PF_TRY(st_ranged_check(file, range, expected, &intact, err));
        if (!intact)
            return st_sealed_damaged(err, file->path, "block %llu is not what was written", (unsigned long long)block);
        blocks->checked[block] = 1;
    }
    return SLUICE_OK;
}
