/*
 * Encodes a staged fold for another process (store/state/folding.h). Its numbers are in binary form, and the files that it has made
 * follow as an edit's document.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "store/format/binary.h"
#include "store/state/fold.h"
#include "store/state/folding.h"

/* The fewest bytes of an item, which bound the count before it. */
enum { PAGE_BYTES = 38, PLACE_BYTES = 7 };

static void write_pages(st_binary_writer *out, const st_list_ref *pages, uint32_t count)
{
    st_write_number(out, count);
    for (const st_list_ref *page = pages; page < pages + count; page++) {
        st_write_text(out, page->file);
        st_write_bytes(out, &page->digest, sizeof page->digest);
        st_write_number(out, page->level);
        st_write_number(out, page->fragments);
        st_write_number(out, page->low);
        st_write_number(out, page->high);
    }
}

static void write_places(st_binary_writer *out, const st_edit_place *places, uint32_t count)
{
    st_write_number(out, count);
    for (const st_edit_place *place = places; place < places + count; place++) {
        st_write_number(out, place->incarnation);
        st_write_number(out, place->generation);
        st_write_number(out, place->index);
        st_write_number(out, place->at);
        st_write_number(out, place->generations);
        st_write_number(out, place->edits);
        st_write_number(out, place->bytes);
    }
}

sluice_status st_fold_encode(const st_fold *fold, pf_buffer *buffer, sluice_error *err)
{
    st_binary_writer *out = &(st_binary_writer){.buffer = buffer};
    PF_ASSERT(!fold->substituted && !fold->ledger && !st_fold_is_packed(fold));
    st_write_number(out, fold->table);
    st_write_number(out, fold->bytes_in);
    st_write_number(out, fold->bytes_out);
    st_write_number(out, fold->merged);
    write_pages(out, fold->base, fold->base_count);
    write_places(out, fold->edits, fold->edit_count);
    write_pages(out, fold->pages, fold->page_count);
    PF_TRY(st_write_end(out, err));
    return fold->made.table == 0 ? SLUICE_OK : st_edit_encode(&fold->made, buffer, err);
}

static sluice_status read_pages(st_binary_reader *in, st_list_ref **ret_pages, uint32_t *ret_count, sluice_error *err)
{
    const uint32_t count = st_read_count(in, PAGE_BYTES);
    PF_TRY(PF_NEW(*ret_pages, (size_t)count + 1, err));
    *ret_count = count;
    for (st_list_ref *page = *ret_pages; page < *ret_pages + count; page++) {
        st_read_text(in, page->file, sizeof page->file);
        st_read_bytes(in, &page->digest, sizeof page->digest);
        page->level = (uint32_t)st_read_number(in, UINT32_MAX);
        page->fragments = st_read_number(in, UINT64_MAX);
        page->low = st_read_number(in, UINT64_MAX);
        page->high = st_read_number(in, UINT64_MAX);
        (void)st_read_require(in, st_object_name_is_valid(page->file, sizeof page->file));
    }
    return SLUICE_OK;
}

static sluice_status read_places(st_binary_reader *in, st_fold *fold, sluice_error *err)
{
    const uint32_t count = st_read_count(in, PLACE_BYTES);
    PF_TRY(PF_NEW(fold->edits, (size_t)count + 1, err));
    fold->edit_count = count;
    for (st_edit_place *place = fold->edits; place < fold->edits + count; place++) {
        place->incarnation = st_read_number(in, UINT64_MAX);
        place->generation = st_read_number(in, UINT64_MAX);
        place->index = (uint32_t)st_read_number(in, UINT32_MAX);
        place->at = (uint32_t)st_read_number(in, UINT32_MAX);
        place->generations = (uint32_t)st_read_number(in, UINT32_MAX);
        place->edits = st_read_number(in, UINT64_MAX);
        place->bytes = st_read_number(in, UINT64_MAX);
    }
    return SLUICE_OK;
}

sluice_status st_fold_decode(const void *bytes, size_t length, st_fold *ret_fold, sluice_error *err)
{
    st_binary_reader *in = &(st_binary_reader){.at = bytes, .left = length};
    *ret_fold = (st_fold){.table = st_read_number(in, UINT64_MAX)};
    ret_fold->bytes_in = st_read_number(in, UINT64_MAX);
    ret_fold->bytes_out = st_read_number(in, UINT64_MAX);
    ret_fold->merged = st_read_number(in, 1);
    PF_TRY(read_pages(in, &ret_fold->base, &ret_fold->base_count, err));
    PF_TRY(read_places(in, ret_fold, err));
    PF_TRY(read_pages(in, &ret_fold->pages, &ret_fold->page_count, err));
    if (in->left > 0)
        PF_TRY(st_edit_decode(in->at, in->left, &ret_fold->made, err));
    if (!st_read_require(in, ret_fold->table >= ST_FIRST_TABLE && !st_fold_is_packed(ret_fold)))
        return pf_fail(err, SLUICE_CORRUPT, "a staged compaction is damaged");
    return SLUICE_OK;
}
