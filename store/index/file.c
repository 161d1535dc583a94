/*
 * Reading an index file (internal.h). Opening checks the footer; a block of a part is checked when it is first read. A
 * file is mapped and holds no descriptor.
 */
#include "store/fragment/blocks.h"
#include "store/index/internal.h"

#define FOOTER_GUESS(bytes) (2048u + (bytes) / ST_BLOCK * ST_BLOCK_DIGEST)

static sluice_status fail_damaged(sluice_error *err)
{
    pf_fail(err, SLUICE_CORRUPT, "an index file is damaged");
    pf_hint(err, "`sluice index GRAPH` rebuilds it");
    return SLUICE_CORRUPT;
}

/* The parts must fill the first `end` bytes, and cover the fragment's rows and the footer's checksums, exactly. */
static bool read_parts(st_index_file *file, uint64_t end, uint64_t rows, uint64_t blocks)
{
    st_index_part next = {.file = file};
    for (uint32_t i = 0; i < file->part_count; i++) {
        const uint8_t *entry = file->map.data + end + (size_t)i * IX_PART_ENTRY;
        const uint64_t part_rows = pf_get_u64(entry);
        next.length = pf_get_u64(entry + 8);
        if (part_rows == 0 || part_rows > ST_INDEX_PART_ROWS_MAX || next.offset > end ||
            next.length > end - next.offset)
            return false;
        next.rows = (uint32_t)part_rows;
        file->parts[i] = next;
        next.first += next.rows;
        next.offset += (next.length + ST_INDEX_PART_ALIGNMENT - 1) / ST_INDEX_PART_ALIGNMENT * ST_INDEX_PART_ALIGNMENT;
        next.block += (next.length + ST_BLOCK - 1) / ST_BLOCK;
    }
    return next.offset == end && next.first == rows && next.block == blocks;
}

static sluice_status read_footer(st_index_file *file, const st_index *index, const st_fragment_info *fragment,
                                 sluice_error *err)
{
    ix_trailer trailer;
    if (file->map.length < sizeof trailer)
        return fail_damaged(err);
    const uint64_t room = file->map.length - sizeof trailer;
    memcpy(&trailer, file->map.data + room, sizeof trailer);
    if (memcmp(trailer.magic, IX_MAGIC, sizeof trailer.magic) != 0 || trailer.parts > UINT32_MAX ||
        trailer.blocks > room || trailer.parts * IX_PART_ENTRY + trailer.blocks * ST_BLOCK_DIGEST > room)
        return fail_damaged(err);
    const uint64_t end = room - trailer.blocks * ST_BLOCK_DIGEST - trailer.parts * IX_PART_ENTRY;
    PF_TRY(st_ranged_fetch(&file->map, (st_byte_range){end, file->map.length - end}, err));
    file->checksums = file->map.data + room - trailer.blocks * ST_BLOCK_DIGEST;
    if (!pf_xxh128_equal(trailer.checksum,
                         pf_xxh128_of(file->map.data + end, file->map.length - end - sizeof trailer.checksum)) ||
        !pf_xxh128_equal(trailer.definition, index->digest) ||
        !pf_sha256_equal(&trailer.fragment, ix_footer_of(index, fragment)))
        return fail_damaged(err);
    file->part_count = (uint32_t)trailer.parts;
    PF_TRY(PF_NEW(file->parts, trailer.parts, err));
    PF_TRY(PF_NEW(file->last_groups, trailer.parts, err));
    PF_TRY(PF_NEW(file->checked, trailer.blocks, err));
    return read_parts(file, end, fragment->rows, trailer.blocks) ? SLUICE_OK : fail_damaged(err);
}

static sluice_status map_bytes(st_index_file *file, pf_volume *volume, const char *path, sluice_error *err)
{
    pf_file *handle = NULL;
    pf_stat stat = {0};
    PF_TRY(pf_open(volume, path, PF_READ, &handle, err));
    sluice_status status = pf_file_stat(handle, &stat, err);
    if (status == SLUICE_OK)
        status = pf_map_file(handle, &file->map.whole, err);
    (void)pf_close(handle, NULL); /* it was only read; the mapping stays */
    file->inode = stat.inode;
    file->map.data = file->map.whole.data;
    file->map.length = file->map.whole.length;
    return status;
}

static sluice_status finish_opening(sluice_status status, const st_index *index, const st_fragment_info *fragment,
                                    st_index_file **file, sluice_error *err)
{
    (*file)->map.path = (*file)->path;
    if (status == SLUICE_OK)
        status = read_footer(*file, index, fragment, err);
    if (status != SLUICE_OK) {
        st_index_close(*file);
        *file = NULL;
    }
    return status;
}

sluice_status ix_file_map(const st_index *index, const st_fragment_info *fragment, st_index_file **ret_file,
                          sluice_error *err)
{
    char path[ST_INDEX_PATH];
    st_index_path(index, fragment->name, path);
    PF_TRY(PF_NEW(*ret_file, 1, err));
    return finish_opening(map_bytes(*ret_file, st_graph_volume(index->graph), path, err), index, fragment, ret_file,
                          err);
}

sluice_status ix_file_open_listed(const st_index *index, const st_fragment_info *fragment, uint64_t bytes,
                                  st_index_file **ret_file, sluice_error *err)
{
    PF_TRY(PF_NEW(*ret_file, 1, err));
    st_index_file *file = *ret_file;
    st_index_path(index, fragment->name, file->path);
    const sluice_status status = st_ranged_open(st_graph_volume(index->graph), file->path, bytes, ST_FETCH_ON_DEMAND,
                                                FOOTER_GUESS(bytes), &file->map, err);
    return finish_opening(status, index, fragment, ret_file, err);
}

sluice_status ix_file_copy(const st_index *index, const st_fragment_info *fragment, const void *bytes, size_t length,
                           st_index_file **ret_file, sluice_error *err)
{
    PF_TRY(PF_NEW(*ret_file, 1, err));
    st_index_file *file = *ret_file;
    file->map.length = length;
    file->map.data = file->built =
        aligned_alloc(ST_INDEX_PART_ALIGNMENT, (length / ST_INDEX_PART_ALIGNMENT + 1) * ST_INDEX_PART_ALIGNMENT);
    if (file->built && length > 0)
        memcpy(file->built, bytes, length);
    return finish_opening(file->built ? SLUICE_OK : pf_fail_memory(err), index, fragment, ret_file, err);
}

void st_index_close(st_index_file *file)
{
    if (!file || file->shares-- > 0)
        return;
    st_ranged_close(&file->map);
    free(file->built);
    free(file->parts);
    free(file->last_groups);
    free(file->checked);
    free(file);
}

const st_index_part *st_index_parts(const st_index_file *file, uint32_t *ret_count)
{
    *ret_count = file->part_count;
    return file->parts;
}

/* An object that gc has removed counts as damaged, since the fragment still has the answer. */
static sluice_status check_blocks(const st_index_part *part, st_byte_range range, sluice_error *err)
{
    st_index_file *file = part->file;
    const st_blocks blocks = {
        {part->offset, part->length}, file->checksums + part->block * ST_BLOCK_DIGEST, file->checked + part->block};
    const sluice_status status = st_ranged_check_blocks(&file->map, &blocks, range, err);

    if (status != SLUICE_CORRUPT && status != SLUICE_READ_SET_CHANGED)
        return status;
    pf_error_clear(err);
    return st_index_fail(part, err);
}

sluice_status st_index_read(const st_index_part *part, uint64_t offset, uint64_t length, const uint8_t **ret_bytes,
                            sluice_error *err)
{
    const uint8_t *checked = part->file->checked + part->block;

    if (offset > part->length || length > part->length - offset)
        return st_index_fail(part, err);
    for (uint64_t block = offset / ST_BLOCK; length > 0 && block * ST_BLOCK < offset + length; block++)
        if (!checked[block])
            PF_TRY(check_blocks(part, (st_byte_range){offset, length}, err));
    *ret_bytes = part->file->map.data + part->offset + offset;
    return SLUICE_OK;
}

bool st_index_want(const st_index_part *part, uint64_t offset, uint64_t length)
{
    if (!part->file->map.is_partial || offset > part->length || length > part->length - offset)
        return false;
    const st_byte_range blocks =
        st_blocks_around((st_byte_range){part->offset, part->length}, (st_byte_range){offset, length});
    st_ranged_want(&part->file->map, blocks);
    return !st_ranged_has(&part->file->map, blocks);
}

sluice_status st_index_fail(const st_index_part *part, sluice_error *err)
{
    part->file->damaged = !part->file->built;
    return fail_damaged(err);
}

bool st_index_is_damaged(const st_index_file *file)
{
    return file && file->damaged;
}
