/*
 * Reading adjacency files (adjacency_format.h). Blocks are checked on first touch, in touch(), the only way to the
 * bytes of a block.
 */
#include "platform/bytes.h"
#include "platform/check.h"
#include "store/fragment/adjacency_format.h"
#include "store/fragment/blocks.h"
#include "store/fragment/mix.h"
#include "store/fragment/packed.h"
#include "store/fragment/search.h"
#include <stdlib.h>
#include <string.h>

struct st_adjacency {
    pf_map map;
    st_adjacency_footer footer;
    const uint8_t *digests; /* of the blocks, in the map */
    st_adjacency_cover *covers;
    uint64_t *fences;
    uint8_t *checked; /* a byte per block */
    char path[ST_PATH_MAX];
};

/* ---- opening ---- */

static sluice_status take_footer(st_adjacency *adjacency, const uint8_t *bytes, uint64_t length, sluice_error *err)
{
    const st_adjacency_footer *found = &adjacency->footer;
    uint64_t covers = found->covers * sizeof(st_adjacency_cover), fences = found->fences * 8;
    uint64_t digests = ST_BLOCK_DIGEST * found->blocks;
    size_t head = found->version == 1 ? offsetof(st_adjacency_footer, packing) : sizeof *found;
    if (length != head + digests + covers + fences + ST_ADJACENCY_TAIL)
        return st_sealed_damaged(err, adjacency->path, "its footer has the wrong length");
    adjacency->digests = bytes + head;
    adjacency->covers = malloc(covers + 1);
    adjacency->fences = malloc(fences + 8);
    adjacency->checked = calloc(found->blocks + 1, 1);
    if (!adjacency->covers || !adjacency->fences || !adjacency->checked)
        return pf_fail_memory(err);
    memcpy(adjacency->covers, adjacency->digests + digests, covers);
    memcpy(adjacency->fences, adjacency->digests + digests + covers, fences);
    for (uint32_t i = 0; i < found->covers; i++)
        if (!memchr(adjacency->covers[i].fragment, 0, sizeof adjacency->covers[i].fragment))
            return st_sealed_damaged(err, adjacency->path, "the name of a covered fragment is not terminated");
    return SLUICE_OK;
}

static bool is_possible(const st_adjacency_packing *packing)
{
    return packing->far_bits <= 64 && packing->ordinal_bits <= 32 && packing->position_bits >= 1 &&
           packing->position_bits <= 32 && st_all_zero(packing->zeros, sizeof packing->zeros);
}

static sluice_status read_footer(st_adjacency *adjacency, uint64_t table, const st_run_info *info,
                                 st_adjacency_direction direction, sluice_error *err)
{
    const uint8_t *map = adjacency->map.data;
    uint64_t size = adjacency->map.length;
    st_adjacency_footer expected;
    if (size < ST_ADJACENCY_HEADER + sizeof expected + ST_ADJACENCY_TAIL ||
        memcmp(map + size - 8, st_adjacency_end_magic, 8) != 0)
        return st_sealed_damaged(err, adjacency->path, "it does not end as an adjacency file");
    uint64_t length = pf_get_u64(map + size - ST_ADJACENCY_TAIL);
    if (length < sizeof expected + ST_ADJACENCY_TAIL || length > size - ST_ADJACENCY_HEADER)
        return st_sealed_damaged(err, adjacency->path, "its footer has an impossible length");
    const uint8_t *bytes = map + size - length;
    pf_sha256 digest = pf_sha256_of(bytes, length);
    if (!pf_sha256_equal(&digest, &info->footer))
        return st_sealed_damaged(err, adjacency->path, "its footer is not the one that was written");
    memcpy(&adjacency->footer, bytes, sizeof expected);
    const st_adjacency_footer *found = &adjacency->footer;
    if (memcmp(found->magic, st_adjacency_footer_magic, 8) != 0)
        return st_sealed_damaged(err, adjacency->path, "its footer is invalid");
    if (found->version == 1)
        adjacency->footer.packing = (st_adjacency_packing){.far_bits = 64, .ordinal_bits = 32, .position_bits = 32};
    else if (found->version != ST_ADJACENCY_VERSION)
        return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "%s has format version %u", adjacency->path, found->version);
    if (found->edges > ST_ADJACENCY_EDGES_MAX || found->nodes > found->edges ||
        found->covers > ST_ADJACENCY_COVERS_MAX || !is_possible(&found->packing))
        return st_sealed_damaged(err, adjacency->path, "its counts are impossible");
    expected = *found;
    expected.table = table;
    expected.direction = (uint32_t)direction;
    st_adjacency_lay_out(&expected);
    if (memcmp(&expected, found, sizeof expected) != 0 || found->end != size - length || found->edges != info->entries)
        return st_sealed_damaged(err, adjacency->path, "its footer contradicts itself or the list");
    return take_footer(adjacency, bytes, length, err);
}

sluice_status st_adjacency_open(pf_volume *volume, uint64_t table, const st_run_info *info,
                                st_adjacency_direction direction, st_adjacency **ret_adjacency, sluice_error *err)
{
    sluice_status status;
    st_adjacency *adjacency = calloc(1, sizeof *adjacency);
    if (!adjacency)
        return pf_fail_memory(err);
    PF_GOTO(status, failed, st_sealed_path(table, "indexes", info->name, adjacency->path, err));
    PF_GOTO(status, failed, st_sealed_map(volume, adjacency->path, info->bytes, &adjacency->map, err));
    PF_GOTO(status, failed, read_footer(adjacency, table, info, direction, err));
    *ret_adjacency = adjacency;
    return SLUICE_OK;
failed:
    st_adjacency_close(adjacency);
    return status;
}

void st_adjacency_close(st_adjacency *adjacency)
{
    if (!adjacency)
        return;
    pf_unmap(&adjacency->map);
    free(adjacency->covers);
    free(adjacency->fences);
    free(adjacency->checked);
    free(adjacency);
}

const st_adjacency_cover *st_adjacency_covers(const st_adjacency *adjacency, uint32_t *ret_count)
{
    *ret_count = adjacency->footer.covers;
    return adjacency->covers;
}

uint64_t st_adjacency_edges(const st_adjacency *adjacency)
{
    return adjacency->footer.edges;
}

/* ---- reading ---- */

static sluice_status check_block(st_adjacency *adjacency, uint64_t block, sluice_error *err)
{
    if (!st_block_is_whole(adjacency->map.data, adjacency->footer.end, block, adjacency->digests))
        return st_sealed_damaged(err, adjacency->path, "block %llu is not what was written", (unsigned long long)block);
    adjacency->checked[block] = 1;
    return SLUICE_OK;
}

/* `length` bytes at an offset below E, which may lie over two blocks. */
static inline sluice_status touch(st_adjacency *adjacency, uint64_t offset, uint64_t length, sluice_error *err)
{
    for (uint64_t block = offset / ST_BLOCK; block <= (offset + length - 1) / ST_BLOCK; block++)
        if (!adjacency->checked[block])
            PF_TRY(check_block(adjacency, block, err));
    return SLUICE_OK;
}

static inline uint64_t node_at(const st_adjacency *adjacency, uint64_t node)
{
    return pf_get_u64(adjacency->map.data + adjacency->footer.nodes_offset + node * 8);
}

static inline uint32_t first_at(const st_adjacency *adjacency, uint64_t node)
{
    return pf_get_u32(adjacency->map.data + adjacency->footer.firsts_offset + node * 4);
}

/* The last stretch that begins at or below `hash`; false when all begin above it. */
static bool find_stretch(const st_adjacency *adjacency, uint64_t hash, uint64_t *ret_stretch)
{
    uint64_t low = 0, high = adjacency->footer.fences;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (adjacency->fences[middle] <= hash)
            low = middle + 1;
        else
            high = middle;
    }
    *ret_stretch = low - 1;
    return low > 0;
}

sluice_status st_adjacency_find(st_adjacency *adjacency, uint64_t hash, uint64_t *ret_first, uint64_t *ret_end,
                                sluice_error *err)
{
    const st_adjacency_footer *layout = &adjacency->footer;
    uint64_t stretch = 0;
    *ret_first = *ret_end = 0;
    if (!find_stretch(adjacency, hash, &stretch))
        return SLUICE_OK;
    uint64_t low = stretch * ST_ADJACENCY_STRETCH,
             end = low + ST_ADJACENCY_STRETCH < layout->nodes ? low + ST_ADJACENCY_STRETCH : layout->nodes;
    uint64_t to = stretch + 1 < layout->fences ? adjacency->fences[stretch + 1] : UINT64_MAX;
    PF_TRY(touch(adjacency, layout->nodes_offset + low * 8, (end - low) * 8, err));
    low = st_search_hash(adjacency->map.data + layout->nodes_offset, sizeof(uint64_t), low, end,
                         adjacency->fences[stretch], to, hash);
    if (low == end || node_at(adjacency, low) != hash)
        return SLUICE_OK;
    PF_TRY(touch(adjacency, layout->firsts_offset + low * 4, 8, err));
    uint64_t first = first_at(adjacency, low), behind = first_at(adjacency, low + 1);
    if (first > behind || behind > layout->edges)
        return st_sealed_damaged(err, adjacency->path, "the entries of node %llu are out of order",
                                 (unsigned long long)low);
    *ret_first = first;
    *ret_end = behind;
    return SLUICE_OK;
}

/* Bytes behind an entry are read with it, and none of their bits is used; behind the last lie nodes and footer. */
static inline sluice_status touch_entries(st_adjacency *adjacency, uint64_t first, uint64_t end, sluice_error *err)
{
    const st_adjacency_packing *packing = &adjacency->footer.packing;
    uint64_t offset = ST_ADJACENCY_HEADER + first * st_adjacency_entry_bits(packing) / 8;
    return touch(adjacency, offset, st_adjacency_entries_end(packing, end) - offset, err);
}

static inline st_adjacent entry_at(const st_adjacency *adjacency, uint64_t entry)
{
    const st_adjacency_packing *packing = &adjacency->footer.packing;
    const uint8_t *entries = adjacency->map.data + ST_ADJACENCY_HEADER;
    uint64_t bit = entry * st_adjacency_entry_bits(packing), far = st_bits_at(entries, bit, packing->far_bits);

    bit += packing->far_bits;
    return (st_adjacent){.far = packing->far_bits < 64 ? st_mix(far + packing->least) : far,
                         .ordinal = (uint32_t)st_bits_at(entries, bit, packing->ordinal_bits),
                         .position =
                             (uint32_t)st_bits_at(entries, bit + packing->ordinal_bits, packing->position_bits)};
}

sluice_status st_adjacency_get(st_adjacency *adjacency, uint64_t entry, st_adjacent *ret_adjacent, sluice_error *err)
{
    PF_ASSERT(entry < adjacency->footer.edges);
    PF_TRY(touch_entries(adjacency, entry, entry + 1, err));
    *ret_adjacent = entry_at(adjacency, entry);
    if (ret_adjacent->ordinal >= adjacency->footer.covers ||
        ret_adjacent->position >= adjacency->covers[ret_adjacent->ordinal].rows)
        return st_sealed_damaged(err, adjacency->path, "entry %llu refers to an edge that it does not cover",
                                 (unsigned long long)entry);
    return SLUICE_OK;
}

sluice_status st_adjacency_far_words(st_adjacency *adjacency, uint64_t first, uint64_t end, uint64_t *ret_words,
                                     sluice_error *err)
{
    const st_adjacency_packing packing = adjacency->footer.packing;
    const uint8_t *entries = adjacency->map.data + ST_ADJACENCY_HEADER;
    uint64_t step = st_adjacency_entry_bits(&packing), bit = first * step;

    PF_ASSERT(first < end && end <= adjacency->footer.edges);
    PF_TRY(touch_entries(adjacency, first, end, err));
    if (packing.far_bits <= ST_SHORT_BITS) {
        uint64_t mask = (UINT64_C(1) << packing.far_bits) - 1;
        for (uint64_t i = 0; i < end - first; i++, bit += step)
            ret_words[i] = (pf_get_u64(entries + bit / 8) >> bit % 8 & mask) + packing.least;
        return SLUICE_OK;
    }
    for (uint64_t i = 0; i < end - first; i++, bit += step) {
        uint64_t far = st_bits_at(entries, bit, packing.far_bits);
        ret_words[i] = packing.far_bits < 64 ? far + packing.least : st_unmix(far);
    }
    return SLUICE_OK;
}

sluice_status st_adjacency_sum(st_adjacency *adjacency, uint64_t *ret_sums, sluice_error *err)
{
    const st_adjacency_footer *layout = &adjacency->footer;
    memset(ret_sums, 0, layout->covers * sizeof *ret_sums);
    PF_TRY(touch(adjacency, 0, layout->end, err));
    for (uint64_t node = 0, entry = 0; node < layout->nodes; node++) {
        for (uint64_t end = first_at(adjacency, node + 1); entry < end && entry < layout->edges; entry++) {
            st_adjacent edge;
            PF_TRY(st_adjacency_get(adjacency, entry, &edge, err));
            ret_sums[edge.ordinal] += st_adjacent_digest(node_at(adjacency, node), &edge);
        }
    }
    return SLUICE_OK;
}

/* ---- verify ---- */

static sluice_status verify_header(const st_adjacency *adjacency, sluice_error *err)
{
    const uint8_t *header = adjacency->map.data;
    const st_adjacency_footer *layout = &adjacency->footer;
    if (memcmp(header, st_adjacency_magic, 8) != 0 || pf_get_u32(header + 8) != layout->version ||
        pf_get_u32(header + 12) != layout->direction || pf_get_u64(header + 16) != layout->table ||
        pf_get_u64(header + 24) != layout->edges || pf_get_u64(header + 32) != layout->nodes ||
        !st_all_zero(header + 40, ST_ADJACENCY_HEADER - 40))
        return st_sealed_damaged(err, adjacency->path, "its header contradicts its footer");
    return SLUICE_OK;
}

static sluice_status verify_nodes(const st_adjacency *adjacency, sluice_error *err)
{
    const st_adjacency_footer *layout = &adjacency->footer;
    bool right = first_at(adjacency, layout->nodes) == layout->edges;
    for (uint64_t i = 0; i < layout->nodes && right; i++) {
        right = first_at(adjacency, i) < first_at(adjacency, i + 1) && (i > 0 || first_at(adjacency, i) == 0) &&
                (i == 0 || node_at(adjacency, i - 1) < node_at(adjacency, i)) &&
                (i % ST_ADJACENCY_STRETCH != 0 || adjacency->fences[i / ST_ADJACENCY_STRETCH] == node_at(adjacency, i));
        if (!right)
            return st_sealed_damaged(err, adjacency->path, "node %llu is out of order", (unsigned long long)i);
    }
    return right ? SLUICE_OK : st_sealed_damaged(err, adjacency->path, "its nodes do not end with its entries");
}

/* Entries ascend within their node; each fragment has as many as rows. */
static sluice_status verify_entries(st_adjacency *adjacency, sluice_error *err)
{
    const st_adjacency_footer *layout = &adjacency->footer;
    uint64_t *rows = calloc((size_t)layout->covers + 1, sizeof *rows);
    sluice_status status = SLUICE_OK;
    if (!rows)
        return pf_fail_memory(err);
    for (uint64_t node = 0; node < layout->nodes && status == SLUICE_OK; node++) {
        st_adjacent last = {0}, entry;
        uint64_t first = first_at(adjacency, node), end = first_at(adjacency, node + 1);
        for (uint64_t i = first; i < end && status == SLUICE_OK; i++, last = entry) {
            status = st_adjacency_get(adjacency, i, &entry, err);
            if (status != SLUICE_OK)
                break;
            rows[entry.ordinal]++;
            if (i > first &&
                (entry.ordinal < last.ordinal || (entry.ordinal == last.ordinal && entry.position <= last.position)))
                status = st_sealed_damaged(err, adjacency->path, "entry %llu is out of order", (unsigned long long)i);
        }
    }
    for (uint32_t i = 0; i < layout->covers && status == SLUICE_OK; i++)
        if (rows[i] != adjacency->covers[i].rows)
            status =
                st_sealed_damaged(err, adjacency->path, "fragment %u has %llu entries", i, (unsigned long long)rows[i]);
    free(rows);
    return status;
}

sluice_status st_adjacency_verify(st_adjacency *adjacency, sluice_error *err)
{
    const st_adjacency_footer *layout = &adjacency->footer;
    const uint8_t *map = adjacency->map.data;
    uint64_t entries_end = st_adjacency_entries_end(&layout->packing, layout->edges),
             nodes_end = layout->nodes_offset + layout->nodes * 8;
    uint64_t firsts_end = layout->firsts_offset + (layout->nodes + 1) * 4;
    for (uint64_t block = 0; block < layout->blocks; block++)
        PF_TRY(check_block(adjacency, block, err));
    PF_TRY(verify_header(adjacency, err));
    PF_TRY(verify_nodes(adjacency, err));
    PF_TRY(verify_entries(adjacency, err));
    if (!st_all_zero(map + entries_end, layout->nodes_offset - entries_end) ||
        !st_all_zero(map + nodes_end, layout->firsts_offset - nodes_end) ||
        !st_all_zero(map + firsts_end, layout->end - firsts_end))
        return st_sealed_damaged(err, adjacency->path, "its padding is not zero");
    return SLUICE_OK;
}
