/*
 * Reading adjacency files (adjacency_format.h). Blocks are checked on first touch, in touch(), the only way to the
 * bytes of a block.
 */
#include "platform/bytes.h"
#include "platform/check.h"
#include "store/arrow/bits.h"
#include "store/format/mix.h"
#include "store/fragment/adjacency_format.h"
#include "store/fragment/blocks.h"
#include "store/fragment/ranged.h"
#include "store/fragment/search.h"
#include "store/fragment/table_files.h"
#include "store/pack/packed.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FOOTER_GUESS(bytes) (4096u + (bytes) / 2048u)

struct st_adjacency {
    st_ranged map;
    st_adjacency_footer footer;
    uint64_t marks_offset;
    const uint8_t *digests; /* of the blocks, in the map */
    st_adjacency_cover *covers;
    uint64_t *fences;
    st_adjacency_directories refs;
    st_key_directory *near, *far; /* NULL: not open yet */
    uint64_t spread, slope;       /* of near ranks */
    st_fetch mode;
    uint8_t *checked;      /* a byte per block */
    uint32_t extra_owners; /* runs that use it besides the one that opened it; each of them closes it */
    char path[ST_PATH_MAX];
};

/* ---- opening ---- */

static bool is_valid_ref(const st_directory_ref *ref, bool is_used)
{
    if (!is_used)
        return st_all_zero((const uint8_t *)ref, sizeof *ref);
    const size_t length = strnlen(ref->name, sizeof ref->name);
    return length < sizeof ref->name && st_is_object_name(ref->name, length) && ref->keys > 0 &&
           ref->keys <= ST_COLUMN_ROWS_MAX;
}

static sluice_status take_directories(st_adjacency *adjacency, const uint8_t *bytes, sluice_error *err)
{
    const st_adjacency_packing *packing = &adjacency->footer.packing;
    const st_adjacency_directories *refs = &adjacency->refs;

    memcpy(&adjacency->refs, bytes, sizeof adjacency->refs);
    if (!is_valid_ref(&refs->near, packing->has_near_ranks) || !is_valid_ref(&refs->far, packing->has_far_ranks))
        return st_sealed_damaged(err, adjacency->path, "it names an impossible key directory");
    if (packing->has_near_ranks) {
        adjacency->spread = st_rank_spread(&refs->near);
        adjacency->slope = st_adjacency_slope(&adjacency->footer, refs->near.keys);
    }
    return SLUICE_OK;
}

static sluice_status take_footer(st_adjacency *adjacency, const uint8_t *bytes, uint64_t length, sluice_error *err)
{
    const st_adjacency_footer *found = &adjacency->footer;
    uint64_t covers = found->covers * sizeof(st_adjacency_cover), fences = found->fences * 8;
    uint64_t digests = ST_BLOCK_DIGEST * found->blocks;
    size_t head = st_adjacency_footer_size(found);
    const size_t refs = st_adjacency_has_ranks(&found->packing) ? sizeof adjacency->refs : 0;
    if (length != head + digests + covers + fences + refs + ST_ADJACENCY_TAIL)
        return st_sealed_damaged(err, adjacency->path, "its footer has the wrong length");
    adjacency->digests = bytes + head;
    adjacency->marks_offset = st_adjacency_marks_offset(found);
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
    return refs > 0 ? take_directories(adjacency, adjacency->digests + digests + covers + fences, err) : SLUICE_OK;
}

static bool is_possible(const st_adjacency_packing *packing, uint32_t version)
{
    const bool may_omit_far = version > ST_ADJACENCY_WITH_FAR && packing->far_bits == 0 && packing->least == 0;
    const bool may_rank_near = version > ST_ADJACENCY_WITH_FAR && packing->near_bits > 0 && packing->near_bits < 64;
    const bool may_rank_far = version > ST_ADJACENCY_WITH_FAR && packing->far_bits < 64 && !packing->omits_far;

    if (packing->omits_far > may_omit_far || packing->has_near_ranks > may_rank_near ||
        packing->has_far_ranks > may_rank_far)
        return false;
    return packing->far_bits <= 64 && packing->near_bits <= 64 && packing->ordinal_bits <= 32 &&
           packing->position_bits >= 1 && packing->position_bits <= 32 && packing->zero == 0;
}

static sluice_status contradicts(const st_adjacency *adjacency, sluice_error *err)
{
    return st_sealed_damaged(err, adjacency->path, "its footer contradicts itself or the list");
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
    PF_TRY(st_ranged_fetch(&adjacency->map, (st_byte_range){size - length, length}, err));
    const uint8_t *bytes = adjacency->map.data + size - length;
    pf_sha256 digest = pf_sha256_of(bytes, length);
    if (!pf_sha256_equal(&digest, &info->footer))
        return st_sealed_damaged(err, adjacency->path, "its footer is not the one that was written");
    memcpy(&adjacency->footer, bytes, sizeof expected);
    const st_adjacency_footer *found = &adjacency->footer;
    if (memcmp(found->magic, st_adjacency_footer_magic, 8) != 0)
        return st_sealed_damaged(err, adjacency->path, "its footer is invalid");
    if (found->version < 1 || found->version > ST_ADJACENCY_VERSION)
        return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "%s has format version %u", adjacency->path, found->version);
    if (found->version == 1)
        adjacency->footer.packing = (st_adjacency_packing){.far_bits = 64, .ordinal_bits = 32, .position_bits = 32};
    if (!st_adjacency_is_marked(found)) {
        adjacency->footer.packing.near_bits = 64;
        adjacency->footer.packing.near_least = 0;
    }
    if (found->edges > ST_ADJACENCY_EDGES_MAX || found->nodes > found->edges ||
        found->covers > ST_ADJACENCY_COVERS_MAX || !is_possible(&found->packing, found->version))
        return st_sealed_damaged(err, adjacency->path, "its counts are impossible");
    expected = *found;
    expected.table = table;
    expected.direction = (uint32_t)direction;
    st_adjacency_lay_out(&expected);
    if (memcmp(&expected, found, sizeof expected) != 0 || found->end != size - length)
        return contradicts(adjacency, err);
    return take_footer(adjacency, bytes, length, err);
}

/* Do the entries that the list gives agree? They are those of one ordinal, or with NULL all. */
static bool has_entries(const st_adjacency *adjacency, const uint32_t *ordinal, uint64_t entries)
{
    if (!ordinal)
        return adjacency->footer.edges == entries;
    return st_adjacency_is_marked(&adjacency->footer) && *ordinal < adjacency->footer.covers &&
           adjacency->covers[*ordinal].rows == entries;
}

static sluice_status open_once(pf_volume *volume, uint64_t table, const st_run_info *info,
                               st_adjacency_direction direction, const uint32_t *ordinal, st_fetch mode,
                               st_adjacency **ret_adjacency, sluice_error *err)
{
    sluice_status status;
    st_adjacency *adjacency = calloc(1, sizeof *adjacency);
    if (!adjacency)
        return pf_fail_memory(err);
    adjacency->mode = mode;
    PF_GOTO(status, failed, st_sealed_path(table, "indexes", info->name, adjacency->path, err));
    PF_GOTO(
        status, failed,
        st_ranged_open(volume, adjacency->path, info->bytes, mode, FOOTER_GUESS(info->bytes), &adjacency->map, err));
    PF_GOTO(status, failed, read_footer(adjacency, table, info, direction, err));
    if (!has_entries(adjacency, ordinal, info->entries)) {
        status = contradicts(adjacency, err);
        goto failed;
    }
    *ret_adjacency = adjacency;
    return SLUICE_OK;
failed:
    st_adjacency_close(adjacency);
    return status;
}

static sluice_status open_file(pf_volume *volume, uint64_t table, const st_run_info *info,
                               st_adjacency_direction direction, const uint32_t *ordinal, st_fetch mode,
                               st_adjacency **ret_adjacency, sluice_error *err)
{
    char path[ST_PATH_MAX];
    sluice_status status;

    do
        status = open_once(volume, table, info, direction, ordinal, mode, ret_adjacency, err);
    while (status != SLUICE_OK && st_sealed_path(table, "indexes", info->name, path, NULL) == SLUICE_OK &&
           st_sealed_retry(volume, path, status, err));
    return status;
}

sluice_status st_adjacency_open(pf_volume *volume, uint64_t table, const st_run_info *info,
                                st_adjacency_direction direction, st_adjacency **ret_adjacency, sluice_error *err)
{
    return open_file(volume, table, info, direction, NULL, ST_FETCH_ON_DEMAND, ret_adjacency, err);
}

void st_adjacency_close(st_adjacency *adjacency)
{
    if (!adjacency)
        return;
    if (adjacency->extra_owners > 0) {
        adjacency->extra_owners--;
        return;
    }
    st_ranged_close(&adjacency->map);
    st_directory_close(adjacency->near);
    st_directory_close(adjacency->far);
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

bool st_adjacency_has_far(const st_adjacency *adjacency)
{
    return !adjacency->footer.packing.omits_far;
}

bool st_adjacency_is_named_with_far(const st_run_info *file)
{
    return file->name[0] != '\0' && !strstr(file->name, ST_ADJACENCY_NEAR_ONLY);
}

/* ---- reading ---- */

static sluice_status check_blocks(st_adjacency *adjacency, uint64_t offset, uint64_t length, sluice_error *err)
{
    const st_blocks blocks = {{0, adjacency->footer.end}, adjacency->digests, adjacency->checked};
    return st_ranged_check_blocks(&adjacency->map, &blocks, (st_byte_range){offset, length}, err);
}

/* `length` bytes at an offset below E, which may lie over two blocks. */
static inline sluice_status touch(st_adjacency *adjacency, uint64_t offset, uint64_t length, sluice_error *err)
{
    for (uint64_t block = offset / ST_BLOCK; block <= (offset + length - 1) / ST_BLOCK; block++)
        if (!adjacency->checked[block])
            return check_blocks(adjacency, offset, length, err);
    return SLUICE_OK;
}

/* The nodes [first, end), of which there is one at least. */
static inline sluice_status touch_nodes(st_adjacency *adjacency, uint64_t first, uint64_t end, sluice_error *err)
{
    uint64_t bits = adjacency->footer.packing.near_bits, skipped = first * bits / 8;
    return touch(adjacency, adjacency->footer.nodes_offset + skipped, (end * bits + 7) / 8 - skipped, err);
}

static inline uint64_t word_at(const st_adjacency *adjacency, uint64_t node)
{
    const st_adjacency_packing *packing = &adjacency->footer.packing;
    const uint8_t *nodes = adjacency->map.data + adjacency->footer.nodes_offset;

    return st_bits_at(nodes, node * packing->near_bits, packing->near_bits) + packing->near_least;
}

static inline uint64_t rank_at(const st_adjacency *adjacency, uint64_t node)
{
    return word_at(adjacency, node) + (node * adjacency->slope >> ST_SLOPE_BITS);
}

/* Its hash, or its spread rank. */
static inline uint64_t node_at(const void *context, uint64_t node)
{
    const st_adjacency *adjacency = context;

    if (adjacency->footer.packing.near_bits == 64)
        return pf_get_u64(adjacency->map.data + adjacency->footer.nodes_offset + node * 8);
    if (adjacency->footer.packing.has_near_ranks)
        return rank_at(adjacency, node) * adjacency->spread;
    return st_mix(word_at(adjacency, node));
}

static sluice_status open_directory(st_adjacency *adjacency, const st_directory_ref *ref, st_key_directory **directory,
                                    sluice_error *err)
{
    if (*directory)
        return SLUICE_OK;
    return st_directory_open(adjacency->map.volume, adjacency->footer.table, ref, adjacency->mode, directory, err);
}

static sluice_status hash_rank(st_adjacency *adjacency, st_key_directory *directory, uint64_t rank, uint64_t *ret_hash,
                               sluice_error *err)
{
    PF_TRY(st_directory_load(directory, adjacency->map.volume, rank, rank + 1, err));
    *ret_hash = st_directory_hash(directory, rank);
    return SLUICE_OK;
}

static inline sluice_status hash_node(st_adjacency *adjacency, uint64_t node, uint64_t *ret_hash, sluice_error *err)
{
    if (!adjacency->footer.packing.has_near_ranks) {
        *ret_hash = node_at(adjacency, node);
        return SLUICE_OK;
    }
    PF_TRY(open_directory(adjacency, &adjacency->refs.near, &adjacency->near, err));
    return hash_rank(adjacency, adjacency->near, rank_at(adjacency, node), ret_hash, err);
}

/* Number `i` at O. */
static inline sluice_status stored_first(st_adjacency *adjacency, uint64_t i, uint64_t *ret_entry, sluice_error *err)
{
    PF_TRY(touch(adjacency, adjacency->footer.firsts_offset + i * 4, 4, err));
    *ret_entry = pf_get_u32(adjacency->map.data + adjacency->footer.firsts_offset + i * 4);
    return SLUICE_OK;
}

static sluice_status out_of_order(const st_adjacency *adjacency, uint64_t node, sluice_error *err)
{
    return st_sealed_damaged(err, adjacency->path, "node %llu is out of order", (unsigned long long)node);
}

/* The marked entry at or behind `from` that has `skipped` others before it; UINT64_MAX when there is none. */
static inline sluice_status find_mark(st_adjacency *adjacency, uint64_t from, unsigned skipped, uint64_t *ret_entry,
                                      sluice_error *err)
{
    uint64_t wanted = UINT64_MAX << from % 64;

    *ret_entry = UINT64_MAX;
    for (uint64_t word = from / 64; word <= adjacency->footer.edges / 64; word++, wanted = UINT64_MAX) {
        PF_TRY(touch(adjacency, adjacency->marks_offset + word * 8, 8, err));
        uint64_t marks = pf_get_u64(adjacency->map.data + adjacency->marks_offset + word * 8) & wanted;
        unsigned count = skipped == 0 ? marks != 0 : (unsigned)__builtin_popcountll(marks);
        if (count > skipped) {
            for (; skipped > 0; skipped--)
                marks &= marks - 1;
            *ret_entry = word * 64 + (unsigned)__builtin_ctzll(marks);
            break;
        }
        skipped -= count;
    }
    return SLUICE_OK;
}

/* The first entry of a node; of the one behind the last, the number of entries. */
static sluice_status first_of(st_adjacency *adjacency, uint64_t node, uint64_t *ret_entry, sluice_error *err)
{
    const st_adjacency_footer *layout = &adjacency->footer;

    *ret_entry = layout->edges;
    if (!st_adjacency_is_marked(layout)) {
        PF_TRY(stored_first(adjacency, node, ret_entry, err));
    } else if (node < layout->nodes) {
        PF_TRY(stored_first(adjacency, node / ST_ADJACENCY_SAMPLE, ret_entry, err));
        PF_TRY(find_mark(adjacency, *ret_entry, node % ST_ADJACENCY_SAMPLE, ret_entry, err));
    }
    return *ret_entry <= layout->edges ? SLUICE_OK : out_of_order(adjacency, node, err);
}

/* The entry behind those of a node that begin at `first`. */
static inline sluice_status end_of(st_adjacency *adjacency, uint64_t node, uint64_t first, uint64_t *ret_entry,
                                   sluice_error *err)
{
    PF_TRY(st_adjacency_is_marked(&adjacency->footer) ? find_mark(adjacency, first + 1, 0, ret_entry, err)
                                                      : stored_first(adjacency, node + 1, ret_entry, err));
    return first < *ret_entry && *ret_entry <= adjacency->footer.edges ? SLUICE_OK : out_of_order(adjacency, node, err);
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

typedef struct node_range {
    uint64_t low, end;
    uint64_t from, to; /* the hashes at its edges */
} node_range;

/* Every second stretch lies in two blocks. Hashes are spread evenly, so the nodes around a guess nearly always enclose
 * the hash, and then the other block is not read. */
static sluice_status narrow_stretch(st_adjacency *adjacency, uint64_t hash, node_range *range, sluice_error *err)
{
    enum { MARGIN = 128 }; /* four standard deviations */
    const double share = (double)(hash - range->from) / ((double)(range->to - range->from) + 1);
    const uint64_t guess = range->low + (uint64_t)(share * (double)(range->end - range->low - 1));
    const uint64_t low = guess > range->low + MARGIN ? guess - MARGIN : range->low;
    const uint64_t end = guess + MARGIN < range->end ? guess + MARGIN : range->end;

    PF_TRY(touch_nodes(adjacency, low, end, err));
    const uint64_t from = node_at(adjacency, low), to = end < range->end ? node_at(adjacency, end - 1) : range->to;
    if (from <= hash && hash <= to)
        *range = (node_range){low, end, from, to};
    return SLUICE_OK;
}

static bool is_node_checked(const st_adjacency *adjacency, uint64_t node)
{
    const st_adjacency_footer *layout = &adjacency->footer;
    return adjacency->checked[(layout->nodes_offset + node * layout->packing.near_bits / 8) / ST_BLOCK];
}

/* The first node whose hash is at least this one, and whether it is the same. */
static sluice_status find_node(st_adjacency *adjacency, uint64_t hash, uint64_t *ret_node, bool *ret_same,
                               sluice_error *err)
{
    const st_adjacency_footer *layout = &adjacency->footer;
    uint64_t stretch = 0;
    *ret_node = 0;
    *ret_same = false;
    if (!find_stretch(adjacency, hash, &stretch))
        return SLUICE_OK;
    uint64_t low = stretch * ST_ADJACENCY_STRETCH,
             end = low + ST_ADJACENCY_STRETCH < layout->nodes ? low + ST_ADJACENCY_STRETCH : layout->nodes;
    uint64_t to = stretch + 1 < layout->fences ? adjacency->fences[stretch + 1] : UINT64_MAX;
    node_range range = {low, end, adjacency->fences[stretch], to};
    if (!is_node_checked(adjacency, low) || !is_node_checked(adjacency, end - 1))
        PF_TRY(narrow_stretch(adjacency, hash, &range, err));
    PF_TRY(touch_nodes(adjacency, range.low, range.end, err));
    *ret_node = st_search_hash(node_at, adjacency, range.low, range.end, range.from, range.to, hash);
    *ret_same = *ret_node < range.end && node_at(adjacency, *ret_node) == hash;
    return SLUICE_OK;
}

/* Replaces a range of hashes by that of the spread ranks which have them. It is empty if *low > *high. */
static sluice_status rank_range(st_adjacency *adjacency, uint64_t *low, uint64_t *high, sluice_error *err)
{
    uint64_t first = 0, last = 0;
    bool is_equal = false;

    PF_TRY(open_directory(adjacency, &adjacency->refs.near, &adjacency->near, err));
    if (*low < *high)
        PF_TRY(st_directory_fetch(adjacency->near, adjacency->map.volume, err));
    PF_TRY(st_directory_find(adjacency->near, adjacency->map.volume, *low, &first, &is_equal, err));
    PF_TRY(st_directory_find(adjacency->near, adjacency->map.volume, *high, &last, &is_equal, err));
    const uint64_t end = last + is_equal;
    *low = first < end ? first * adjacency->spread : 1;
    *high = first < end ? (end - 1) * adjacency->spread : 0;
    return SLUICE_OK;
}

sluice_status st_adjacency_range(st_adjacency *adjacency, uint64_t low, uint64_t high, uint64_t *ret_node,
                                 uint64_t *ret_first, uint64_t *ret_end, sluice_error *err)
{
    uint64_t behind = 0;
    bool same = false;

    *ret_node = *ret_first = *ret_end = 0;
    if (low < high) /* a pass over one range of hashes goes on to the others */
        PF_TRY(st_ranged_fetch(&adjacency->map, (st_byte_range){0, adjacency->map.length}, err));
    if (adjacency->footer.packing.has_near_ranks)
        PF_TRY(rank_range(adjacency, &low, &high, err));
    if (low > high)
        return SLUICE_OK;
    PF_TRY(find_node(adjacency, low, ret_node, &same, err));
    if (low == high && !same)
        return SLUICE_OK;
    PF_TRY(first_of(adjacency, *ret_node, ret_first, err));
    if (low == high)
        return end_of(adjacency, *ret_node, *ret_first, ret_end, err);
    PF_TRY(find_node(adjacency, high, &behind, &same, err));
    PF_TRY(first_of(adjacency, behind + same, ret_end, err));
    return *ret_first <= *ret_end ? SLUICE_OK : out_of_order(adjacency, behind, err);
}

sluice_status st_adjacency_find(st_adjacency *adjacency, uint64_t hash, uint64_t *ret_first, uint64_t *ret_end,
                                sluice_error *err)
{
    uint64_t node = 0;
    return st_adjacency_range(adjacency, hash, hash, &node, ret_first, ret_end, err);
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
    if (!adjacency->footer.packing.has_far_ranks)
        return SLUICE_OK;
    PF_TRY(open_directory(adjacency, &adjacency->refs.far, &adjacency->far, err));
    return hash_rank(adjacency, adjacency->far, st_unmix(ret_adjacent->far), &ret_adjacent->far, err);
}

sluice_status st_adjacency_far_words(st_adjacency *adjacency, uint64_t first, uint64_t end, uint64_t *ret_words,
                                     sluice_error *err)
{
    const st_adjacency_packing packing = adjacency->footer.packing;
    uint64_t step = st_adjacency_entry_bits(&packing), bit = first * step;

    PF_ASSERT(first < end && end <= adjacency->footer.edges);
    PF_TRY(touch_entries(adjacency, first, end, err));
    const uint8_t *entries = adjacency->map.data + ST_ADJACENCY_HEADER;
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
    for (uint64_t node = 0, entry = 0, end = 0; node < layout->nodes; node++) {
        uint64_t near = 0;
        PF_TRY(hash_node(adjacency, node, &near, err));
        PF_TRY(end_of(adjacency, node, entry, &end, err));
        for (; entry < end; entry++) {
            st_adjacent edge;
            PF_TRY(st_adjacency_get(adjacency, entry, &edge, err));
            ret_sums[edge.ordinal] += st_adjacent_digest(near, &edge);
        }
    }
    return SLUICE_OK;
}

/* ---- as a run ---- */

/* Splits "<file>.<ordinal>", where the file ends in ".out" or ".in". */
static bool parse_run(const st_run_info *run, st_run_info *ret_file, st_adjacency_direction *ret_direction,
                      uint32_t *ret_ordinal)
{
    const char *dot = strrchr(run->name, '.');
    size_t digits = dot ? strlen(dot + 1) : 0;

    if (digits == 0 || digits > 7 || strspn(dot + 1, "0123456789") != digits)
        return false;
    *ret_ordinal = (uint32_t)strtoul(dot + 1, NULL, 10);
    *ret_file = *run;
    ret_file->name[dot - run->name] = 0;
    dot = strrchr(ret_file->name, '.');
    *ret_direction = dot && strcmp(dot, ".in") == 0 ? ST_ADJACENCY_IN : ST_ADJACENCY_OUT;
    return dot && (*ret_direction == ST_ADJACENCY_IN || strcmp(dot, ".out") == 0);
}

bool st_run_is_adjacency(const st_run_info *run, char ret_file[sizeof run->name])
{
    st_run_info file;
    st_adjacency_direction direction;
    uint32_t ordinal;

    if (!parse_run(run, &file, &direction, &ordinal))
        return false;
    if (ret_file)
        memcpy(ret_file, file.name, sizeof file.name);
    return true;
}

bool st_runs_have_one_file(const st_run_info *a, const st_run_info *b)
{
    char file_of_a[sizeof a->name], file_of_b[sizeof b->name];

    return a->bytes == b->bytes && pf_sha256_equal(&a->footer, &b->footer) && st_run_is_adjacency(a, file_of_a) &&
           st_run_is_adjacency(b, file_of_b) && strcmp(file_of_a, file_of_b) == 0;
}

bool st_adjacency_name_run(const st_run_info *file, uint32_t ordinal, uint64_t rows, st_run_info *ret_run)
{
    *ret_run = (st_run_info){.entries = rows, .bytes = file->bytes, .footer = file->footer};
    int length = snprintf(ret_run->name, sizeof ret_run->name, "%s.%u", file->name, ordinal);
    return length > 0 && (size_t)length < sizeof ret_run->name;
}

bool st_adjacency_as_run(const st_adjacency *adjacency, const st_run_info *file, uint32_t ordinal, st_run_info *ret_run)
{
    return st_adjacency_is_marked(&adjacency->footer) && ordinal < adjacency->footer.covers &&
           st_adjacency_name_run(file, ordinal, adjacency->covers[ordinal].rows, ret_run);
}

sluice_status st_adjacency_open_run(pf_volume *volume, uint64_t table, const st_run_info *run, st_fetch mode,
                                    st_adjacency **ret_adjacency, uint32_t *ret_ordinal, sluice_error *err)
{
    st_run_info file;
    st_adjacency_direction direction;

    PF_ALWAYS(parse_run(run, &file, &direction, ret_ordinal));
    return open_file(volume, table, &file, direction, ret_ordinal, mode, ret_adjacency, err);
}

sluice_status st_adjacency_add_run(st_adjacency *adjacency, const st_run_info *run, uint32_t *ret_ordinal,
                                   sluice_error *err)
{
    st_run_info file;
    st_adjacency_direction direction;

    PF_ALWAYS(parse_run(run, &file, &direction, ret_ordinal));
    if (!has_entries(adjacency, ret_ordinal, run->entries))
        return contradicts(adjacency, err);
    adjacency->extra_owners++;
    return SLUICE_OK;
}

/* Of the entries up to `end`, until the cursor is full; nodes stand in for their hashes. Without a branch: an entry of
 * another fragment is written over. */
static uint64_t select_entries(const st_adjacency *adjacency, uint32_t ordinal, uint64_t end, st_run_cursor *cursor)
{
    const st_adjacency_packing packing = adjacency->footer.packing;
    const uint8_t *entries = adjacency->map.data + ST_ADJACENCY_HEADER;
    const uint8_t *marks = adjacency->map.data + adjacency->marks_offset;
    uint64_t entry = cursor->next, node = cursor->node, count = 0, step = st_adjacency_entry_bits(&packing);
    uint64_t mask = (UINT64_C(1) << packing.ordinal_bits) - 1;

    for (uint64_t bit = entry * step + packing.far_bits; entry < end && count < ST_RUN_AHEAD; entry++, bit += step) {
        const bool begins = st_bit(marks, entry);
        node += begins;
        cursor->entries[count] = (st_run_entry){node - 1, bit + packing.ordinal_bits};
        count += ordinal == ST_ADJACENCY_NODES ? begins : (pf_get_u64(entries + bit / 8) >> bit % 8 & mask) == ordinal;
    }
    for (uint64_t i = 0; i < count; i++)
        cursor->entries[i].position = st_bits_at(entries, cursor->entries[i].position, packing.position_bits);
    cursor->next = entry;
    cursor->node = node;
    return count;
}

sluice_status st_adjacency_select(st_adjacency *adjacency, uint32_t ordinal, st_run_cursor *cursor, sluice_error *err)
{
    enum { AT_ONCE = 2048 };

    while (cursor->from == cursor->to && cursor->next < cursor->end) {
        uint64_t first = cursor->next, end = cursor->end - first < AT_ONCE ? cursor->end : first + AT_ONCE;
        PF_TRY(touch_entries(adjacency, first, end, err));
        PF_TRY(touch(adjacency, adjacency->marks_offset + first / 8, (end + 7) / 8 - first / 8, err));
        uint64_t count = select_entries(adjacency, ordinal, end, cursor);
        if (count == 0)
            continue;
        uint64_t low = cursor->entries[0].hash, high = cursor->entries[count - 1].hash;
        if (low > high || high >= adjacency->footer.nodes)
            return out_of_order(adjacency, high, err);
        PF_TRY(touch_nodes(adjacency, low, high + 1, err));
        for (uint64_t i = 0; i < count; i++)
            PF_TRY(hash_node(adjacency, cursor->entries[i].hash, &cursor->entries[i].hash, err));
        cursor->from = 0;
        cursor->to = count;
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

/* Hashes ascend, and the entries of each node begin where those of the one before end. */
static sluice_status verify_nodes(st_adjacency *adjacency, sluice_error *err)
{
    const st_adjacency_footer *layout = &adjacency->footer;
    uint64_t entry = 0, first = 0, before = 0;
    for (uint64_t i = 0; i < layout->nodes; i++) {
        uint64_t hash = node_at(adjacency, i);
        first = entry;
        if (i % ST_ADJACENCY_SAMPLE == 0)
            PF_TRY(stored_first(adjacency, st_adjacency_is_marked(layout) ? i / ST_ADJACENCY_SAMPLE : i, &first, err));
        if (i == 0 && first == 0) /* the other marks are found by end_of */
            PF_TRY(first_of(adjacency, 0, &first, err));
        if (first != entry || (i > 0 && before >= hash) ||
            (i % ST_ADJACENCY_STRETCH == 0 && adjacency->fences[i / ST_ADJACENCY_STRETCH] != hash))
            return out_of_order(adjacency, i, err);
        PF_TRY(end_of(adjacency, i, first, &entry, err));
        before = hash;
    }
    PF_TRY(first_of(adjacency, layout->nodes, &first, err));
    return entry == layout->edges && first == entry
               ? SLUICE_OK
               : st_sealed_damaged(err, adjacency->path, "its nodes do not end with its entries");
}

/* Entries ascend within their node; each fragment has as many as rows. */
static sluice_status verify_entries(st_adjacency *adjacency, sluice_error *err)
{
    const st_adjacency_footer *layout = &adjacency->footer;
    uint64_t *rows = calloc((size_t)layout->covers + 1, sizeof *rows);
    sluice_status status = SLUICE_OK;
    if (!rows)
        return pf_fail_memory(err);
    for (uint64_t node = 0, first = 0, end = 0; node < layout->nodes && status == SLUICE_OK; node++, first = end) {
        st_adjacent last = {0}, entry;
        status = end_of(adjacency, node, first, &end, err);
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
    uint64_t entries_end = st_adjacency_entries_end(&layout->packing, layout->edges),
             nodes_end = st_adjacency_nodes_end(layout);
    uint64_t firsts_end = st_adjacency_firsts_end(layout), marks_end = st_adjacency_marks_end(layout);
    memset(adjacency->checked, 0, layout->blocks);
    PF_TRY(check_blocks(adjacency, 0, layout->end, err));
    const uint8_t *map = adjacency->map.data;
    PF_TRY(verify_header(adjacency, err));
    PF_TRY(verify_nodes(adjacency, err));
    PF_TRY(verify_entries(adjacency, err));
    if (!st_all_zero(map + entries_end, layout->nodes_offset - entries_end) ||
        !st_all_zero(map + nodes_end, layout->firsts_offset - nodes_end) ||
        !st_all_zero(map + firsts_end, adjacency->marks_offset - firsts_end) ||
        !st_all_zero(map + marks_end, layout->end - marks_end) ||
        (st_adjacency_is_marked(layout) && map[marks_end - 1] >> layout->edges % 8 != 1))
        return st_sealed_damaged(err, adjacency->path, "its padding is not zero");
    return SLUICE_OK;
}
