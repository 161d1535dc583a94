/*
 * Reading runs, format run/3 and older (docs/internals/format.md has all byte by byte). Version 3:
 *
 *   0       header, 64 bytes: magic, u32 version, u32 entries of a packet, u64 table, u64 entries, zeros
 *   64      packets of 256 entries, the last one of what is left (run_packet.h)
 *   F       filter, at the next multiple of 64: split-block bloom blocks of 32 bytes, chosen by the hash's high half
 *   E       footer, at the next multiple of 64: run_footer, then XXH3-128 (low, high) of each 64 KiB of [0, E), then
 *           the first hash of each packet, then where each begins and the last one ends (u32, by 8 bytes), then u64
 *           footer length and the end magic
 *
 * Version 2 has no packets of form 1. In version 1 entries are pairs of 16 bytes, and what a packet is here is there a
 * block of 64 KiB.
 *
 * The footer is bound by its SHA-256, which the edit holds, and binds everything else. Blocks are checked on first
 * touch, in touch(), the only way to the bytes of a block. Fences let a seek touch one packet.
 *
 * A run that was mapped beyond the process's budget (platform/volume/mappings.h) is mapped only during each call. Cursors
 * therefore hold copies of their entries.
 *
 * A run may also be one fragment's share of an adjacency file (adjacency.h). Its cursors count that file's entries.
 */
#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/volume/mappings.h"
#include "store/fragment/adjacency.h"
#include "store/fragment/ranged.h"
#include "store/fragment/run_filter.h"
#include "store/fragment/run_impl.h"
#include "store/fragment/run_packet.h"
#include "store/fragment/search.h"

#include <stdlib.h>
#include <string.h>

#define FOOTER_SHARE 80u  /* the footer is rarely a larger part of the file */
#define FILTER_AHEAD 256u /* bytes; the hashes of a batch mostly ascend, so the filter is prefetched that far ahead */

struct st_run {
    pf_volume *volume;
    st_fetch mode;
    st_ranged map;
    uint64_t table;
    st_run_info info;
    bool shared; /* it is adjacency: no map, footer or fences */
    st_adjacency *adjacency;
    uint32_t ordinal;
    bool transient; /* mapped by the current call */
    run_footer footer;
    uint64_t footer_size;
    uint64_t *fences;
    uint32_t *offsets; /* of packets; NULL: version 1 */
    uint8_t *checked;  /* a byte per block */
    char path[ST_PATH_MAX];
};

/* ---- where entries are: in packets, or in blocks of version 1 ---- */

static uint64_t first_entry_of(const st_run *run, uint64_t part)
{
    if (run->offsets)
        return part * ST_RUN_PACKET;
    return part ? (part * ST_BLOCK - RUN_HEADER) / RUN_PLAIN_ENTRY : 0;
}

static uint64_t end_of(const st_run *run, uint64_t part)
{
    uint64_t end = first_entry_of(run, part + 1);
    return end < run->footer.entries ? end : run->footer.entries;
}

static uint64_t part_of(const st_run *run, uint64_t index)
{
    return run->offsets ? index / ST_RUN_PACKET : (RUN_HEADER + index * RUN_PLAIN_ENTRY) / ST_BLOCK;
}

static uint64_t entries_end(const st_run *run)
{
    return run->offsets ? (uint64_t)run->offsets[run->footer.fences] * RUN_OFFSET_UNIT
                        : RUN_HEADER + run->footer.entries * RUN_PLAIN_ENTRY;
}

/* ---- opening ---- */

static sluice_status contradicts(const st_run *run, sluice_error *err)
{
    return st_sealed_damaged(err, run->path, "its footer contradicts itself or the edit");
}

/* Packets follow each other without gaps, up to the filter. */
static sluice_status read_offsets(st_run *run, const uint8_t *bytes, sluice_error *err)
{
    uint64_t fences = run->footer.fences;

    run->offsets = malloc(4 * fences + 4);
    if (!run->offsets)
        return pf_fail_memory(err);
    memcpy(run->offsets, bytes, 4 * fences + 4);
    bool right = run->offsets[0] == RUN_HEADER / RUN_OFFSET_UNIT;
    for (uint64_t i = 0; i < fences; i++)
        right &= run->offsets[i] < run->offsets[i + 1];
    return right ? SLUICE_OK : contradicts(run, err);
}

/* Everything follows from a few numbers, which are small enough not to overflow. */
static sluice_status read_layout(st_run *run, uint64_t table, uint64_t length, sluice_error *err)
{
    const run_footer *footer = &run->footer;
    uint64_t size = run->map.length;
    run_footer expected = *footer;
    bool packed = footer->version != RUN_VERSION_PLAIN;

    if (footer->entries > RUN_ENTRIES_MAX || footer->filter_blocks > RUN_ENTRIES_MAX || footer->position_bits > 64)
        return st_sealed_damaged(err, run->path, "its counts are impossible");
    expected.block_size = ST_BLOCK;
    expected.table = table;
    if (packed)
        expected.fences = (footer->entries + ST_RUN_PACKET - 1) / ST_RUN_PACKET;
    else
        expected.fences = footer->entries ? part_of(run, footer->entries - 1) + 1 : 0;
    if (footer->fences != expected.fences || footer->blocks > size / ST_BLOCK + 1 ||
        length != run->footer_size + ST_BLOCK_DIGEST * footer->blocks + 8 * footer->fences +
                      (packed ? 4 * (footer->fences + 1) : 0) + RUN_TAIL)
        return contradicts(run, err);
    const uint8_t *fences = run->map.data + size - length + run->footer_size + ST_BLOCK_DIGEST * footer->blocks;
    if (packed)
        PF_TRY(read_offsets(run, fences + 8 * footer->fences, err));
    run_lay_out(&expected, entries_end(run), footer->filter_blocks);
    if (memcmp(&expected, footer, sizeof expected) != 0 || footer->end != size - length ||
        (footer->entries && !footer->filter_blocks))
        return contradicts(run, err);
    run->fences = malloc(8 * footer->fences + 8);
    run->checked = calloc(footer->blocks, 1);
    if (!run->fences || !run->checked)
        return pf_fail_memory(err);
    memcpy(run->fences, fences, 8 * footer->fences);
    return SLUICE_OK;
}

/* Finds, bounds and authenticates the footer. */
static sluice_status read_footer(st_run *run, uint64_t table, const st_run_info *info, sluice_error *err)
{
    const uint8_t *data = run->map.data;
    uint64_t size = run->map.length;

    if (size < RUN_FOOTER_PLAIN + RUN_TAIL || memcmp(data + size - 8, RUN_END_MAGIC, 8) != 0)
        return st_sealed_damaged(err, run->path, "it has no footer");
    uint64_t length = pf_get_u64(data + size - RUN_TAIL);
    if (length < RUN_FOOTER_PLAIN + RUN_TAIL || length > size)
        return st_sealed_damaged(err, run->path, "its footer has no valid length");
    PF_TRY(st_ranged_fetch(&run->map, (st_byte_range){size - length, length}, err));
    const uint8_t *bytes = run->map.data + size - length;
    pf_sha256 digest = pf_sha256_of(bytes, length);
    if (!pf_sha256_equal(&digest, &info->footer))
        return st_sealed_damaged(err, run->path, "its footer is not the one that was written");
    memcpy(&run->footer, bytes, RUN_FOOTER_PLAIN);
    if (memcmp(run->footer.magic, RUN_FOOTER_MAGIC, 8) != 0)
        return st_sealed_damaged(err, run->path, "its footer is invalid");
    if (run->footer.version < RUN_VERSION_PLAIN || run->footer.version > RUN_VERSION)
        return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "%s has format version %u", run->path, run->footer.version);
    run->footer_size = RUN_FOOTER_PLAIN;
    if (run->footer.version != RUN_VERSION_PLAIN) {
        if (length < sizeof run->footer + RUN_TAIL)
            return contradicts(run, err);
        run->footer_size = sizeof run->footer;
        run->footer.position_bits = pf_get_u64(bytes + RUN_FOOTER_PLAIN);
    }
    PF_TRY(read_layout(run, table, length, err));
    return run->footer.entries == info->entries ? SLUICE_OK : contradicts(run, err);
}

/* What was checked in one copy says nothing about another, unless both are complete. */
static void forget_checks(st_run *run)
{
    if (run->map.partial && run->checked)
        memset(run->checked, 0, run->footer.blocks);
}

static sluice_status map_file(st_run *run, sluice_error *err)
{
    const uint64_t bytes = run->info.bytes;
    const uint64_t tail = run->checked ? bytes - run->footer.end : bytes / FOOTER_SHARE;
    const sluice_status status = st_ranged_open(run->volume, run->path, bytes, run->mode, tail, &run->map, err);

    forget_checks(run);
    if (status != SLUICE_OK)
        st_ranged_close(&run->map);
    return status;
}

static inline sluice_status map_run(st_run *run, sluice_error *err)
{
    if (run->map.data || run->adjacency)
        return SLUICE_OK;
    run->transient = true;
    if (run->shared)
        return st_adjacency_open_run(run->volume, run->table, &run->info, run->mode, &run->adjacency, &run->ordinal,
                                     err);
    return map_file(run, err);
}

/* Ends a call that began with map_run, and returns its status. */
static inline sluice_status release_run(st_run *run, sluice_status status)
{
    if (run->transient && pf_mappings_over_budget()) {
        forget_checks(run);
        st_ranged_close(&run->map);
        st_adjacency_close(run->adjacency);
        run->adjacency = NULL;
    }
    run->transient = false;
    return status;
}

static sluice_status open_once(pf_volume *volume, uint64_t table, const st_run_info *info, st_fetch mode,
                               st_run **ret_run, sluice_error *err)
{
    sluice_status status;
    st_run *run = calloc(1, sizeof *run);

    *ret_run = NULL;
    if (!run)
        return pf_fail_memory(err);
    PF_GOTO(status, failed, st_sealed_path(table, "keys", info->name, run->path, err));
    run->volume = volume;
    run->mode = mode;
    run->table = table;
    run->info = *info;
    run->shared = st_run_is_adjacency(info, NULL);
    PF_GOTO(status, failed, map_run(run, err));
    if (!run->shared)
        PF_GOTO(status, failed, read_footer(run, table, info, err));
    *ret_run = run;
    return release_run(run, SLUICE_OK);
failed:
    st_run_close(run);
    return status;
}

static sluice_status open_run(pf_volume *volume, uint64_t table, const st_run_info *info, st_fetch mode,
                              st_run **ret_run, sluice_error *err)
{
    char path[ST_PATH_MAX];
    sluice_status status;

    do
        status = open_once(volume, table, info, mode, ret_run, err);
    while (status != SLUICE_OK && st_sealed_path(table, "keys", info->name, path, NULL) == SLUICE_OK &&
           st_sealed_retry(volume, path, status, err));
    return status;
}

sluice_status st_run_open(pf_volume *volume, uint64_t table, const st_run_info *info, st_run **ret_run,
                          sluice_error *err)
{
    return open_run(volume, table, info, ST_FETCH_WHOLE, ret_run, err);
}

sluice_status st_run_open_on_demand(pf_volume *volume, uint64_t table, const st_run_info *info, st_run **ret_run,
                                    sluice_error *err)
{
    return open_run(volume, table, info, ST_FETCH_ON_DEMAND, ret_run, err);
}

sluice_status st_run_open_sibling(const st_run *sibling, const st_run_info *info, st_run **ret_run, sluice_error *err)
{
    PF_ASSERT(st_runs_have_one_file(&sibling->info, info));
    if (!sibling->adjacency) /* beyond the budget for mappings */
        return st_run_open_on_demand(sibling->volume, sibling->table, info, ret_run, err);

    st_run *run = malloc(sizeof *run);
    *ret_run = NULL;
    if (!run)
        return pf_fail_memory(err);
    *run = (st_run){
        .volume = sibling->volume, .mode = sibling->mode, .table = sibling->table, .info = *info, .shared = true};
    const sluice_status status = st_adjacency_add_run(sibling->adjacency, info, &run->ordinal, err);
    if (status != SLUICE_OK) {
        free(run);
        return status;
    }
    run->adjacency = sibling->adjacency;
    *ret_run = run;
    return SLUICE_OK;
}

void st_run_close(st_run *run)
{
    if (!run)
        return;
    st_ranged_close(&run->map);
    st_adjacency_close(run->adjacency);
    free(run->fences);
    free(run->offsets);
    free(run->checked);
    free(run);
}

bool st_run_is_shared(const st_run *run)
{
    return run->shared;
}

uint64_t st_run_entries(const st_run *run)
{
    return run->info.entries;
}

/* ---- reading ---- */

static sluice_status check_block(st_run *run, uint64_t block, sluice_error *err)
{
    const st_blocks blocks = {{0, run->footer.end}, run->map.data + run->footer.end + run->footer_size, run->checked};

    run->checked[block] = 0;
    return st_ranged_check_blocks(&run->map, &blocks, (st_byte_range){block * ST_BLOCK, 1}, err);
}

/* The one accessor: every byte of [0, E) is reached through it. */
static inline sluice_status touch(st_run *run, uint64_t block, sluice_error *err)
{
    return run->checked[block] ? SLUICE_OK : check_block(run, block, err);
}

/* Of version 1. */
static inline const st_run_entry *entry_at(const st_run *run, uint64_t index)
{
    return (const st_run_entry *)(const void *)(run->map.data + RUN_HEADER) + index;
}

static uint64_t hash_at(const void *run, uint64_t index)
{
    return entry_at(run, index)->hash;
}

static bool has_words(const st_run *run)
{
    return run->footer.version > RUN_VERSION_HASHES;
}

/* Checks the blocks of a packet, and that it is one. */
static sluice_status open_packet(st_run *run, uint64_t number, st_packet *ret_packet, sluice_error *err)
{
    uint64_t from = (uint64_t)run->offsets[number] * RUN_OFFSET_UNIT;
    uint64_t to = (uint64_t)run->offsets[number + 1] * RUN_OFFSET_UNIT;

    for (uint64_t block = from / ST_BLOCK; block <= (to - 1) / ST_BLOCK; block++)
        PF_TRY(touch(run, block, err));
    if (!st_packet_open(run->map.data + from, to - from, (unsigned)(end_of(run, number) - number * ST_RUN_PACKET),
                        (unsigned)run->footer.position_bits, has_words(run), run->fences[number], ret_packet))
        return st_sealed_damaged(err, run->path, "packet %llu is invalid", (unsigned long long)number);
    return SLUICE_OK;
}

/* How many fences are below `hash`. Without branches in the loop: their outcome would be anybody's guess. */
static uint64_t fences_below(const st_run *run, uint64_t hash)
{
    const uint64_t *base = run->fences;
    uint64_t count = run->footer.fences;

    if (!count)
        return 0;
    while (count > 1) {
        uint64_t half = count / 2;
        base += base[half - 1] < hash ? half : 0;
        count -= half;
    }
    return (uint64_t)(base - run->fences) + (*base < hash);
}

/* The first entry whose hash is at least `hash`: fences choose the packet or block, which is the only one touched. */
static sluice_status lower_bound(st_run *run, uint64_t hash, uint64_t *ret_index, sluice_error *err)
{
    uint64_t fence = fences_below(run, hash);
    st_packet packet;

    *ret_index = 0;
    if (fence == 0)
        return SLUICE_OK;
    if (run->offsets) {
        PF_TRY(open_packet(run, fence - 1, &packet, err));
        *ret_index = (fence - 1) * ST_RUN_PACKET + st_packet_seek(&packet, hash);
        return SLUICE_OK;
    }
    PF_TRY(touch(run, fence - 1, err));
    uint64_t to = fence < run->footer.fences ? run->fences[fence] : run->footer.last_hash;
    *ret_index = st_search_hash(hash_at, run, first_entry_of(run, fence - 1), end_of(run, fence - 1),
                                run->fences[fence - 1], to, hash);
    return SLUICE_OK;
}

/* The first entry behind `from` whose hash is above `hash`, when it is near and in a block that was touched. */
static bool end_is_near(const st_run *run, uint64_t from, uint64_t hash, uint64_t *ret_index)
{
    enum { NEAR = 8 };
    for (uint64_t i = from; i < run->footer.entries && i < from + NEAR && run->checked[part_of(run, i)]; i++) {
        if (entry_at(run, i)->hash > hash) {
            *ret_index = i;
            return true;
        }
    }
    return false;
}

/* Finds and unpacks the entries of one hash with a single search, if they lie within one packet. */
static sluice_status find_in_packet(st_run *run, uint64_t hash, st_run_cursor *cursor, bool *ret_found,
                                    sluice_error *err)
{
    const uint64_t fence = fences_below(run, hash);
    const uint64_t limit = fence < run->footer.fences ? run->fences[fence] : run->footer.last_hash;
    unsigned first = 0, end = 0;
    st_packet packet;

    if (fence == 0 || limit == hash)
        return SLUICE_OK;
    PF_TRY(open_packet(run, fence - 1, &packet, err));
    st_packet_find(&packet, hash, limit, &first, &end, cursor->entries);
    cursor->from = cursor->next = (fence - 1) * ST_RUN_PACKET + first;
    cursor->end = (fence - 1) * ST_RUN_PACKET + end;
    cursor->to = end - first < ST_RUN_AHEAD ? cursor->end : cursor->from + ST_RUN_AHEAD;
    *ret_found = true;
    return SLUICE_OK;
}

static sluice_status find_range(st_run *run, uint64_t low, uint64_t high, st_run_cursor *cursor, sluice_error *err)
{
    if (run->shared)
        return st_adjacency_range(run->adjacency, low, high, &cursor->node, &cursor->next, &cursor->end, err);
    bool found = false;
    if (low < high) /* a pass over one range of hashes goes on to the others */
        PF_TRY(st_ranged_fetch(&run->map, (st_byte_range){0, run->map.length}, err));
    if (low == high && run->offsets)
        PF_TRY(find_in_packet(run, low, cursor, &found, err));
    if (found)
        return SLUICE_OK;
    PF_TRY(lower_bound(run, low, &cursor->next, err));
    cursor->end = run->footer.entries;
    if (high < run->footer.last_hash && (run->offsets || !end_is_near(run, cursor->next, high, &cursor->end)))
        PF_TRY(lower_bound(run, high + 1, &cursor->end, err));
    if (cursor->end < cursor->next)
        cursor->end = cursor->next;
    return SLUICE_OK;
}

sluice_status st_run_seek(st_run *run, uint64_t low, uint64_t high, st_run_cursor *ret_cursor, sluice_error *err)
{
    ret_cursor->run = run;
    ret_cursor->next = ret_cursor->end = ret_cursor->from = ret_cursor->to = 0;
    if (low > high || !run->info.entries || (!run->shared && (low > run->footer.last_hash || high < run->fences[0])))
        return SLUICE_OK;
    PF_TRY(map_run(run, err));
    return release_run(run, find_range(run, low, high, ret_cursor, err));
}

static sluice_status fill_cursor(st_run_cursor *cursor, sluice_error *err)
{
    st_run *run = cursor->run;
    uint64_t first = cursor->next, part = part_of(run, first), end = end_of(run, part), begin = part * ST_RUN_PACKET;
    st_packet packet;

    end = end < cursor->end ? end : cursor->end;
    end = end < first + ST_RUN_AHEAD ? end : first + ST_RUN_AHEAD;
    if (run->offsets) {
        PF_TRY(open_packet(run, part, &packet, err));
        st_packet_unpack(&packet, (unsigned)(first - begin), (unsigned)(end - begin), cursor->entries);
    } else {
        PF_TRY(touch(run, part, err));
        memcpy(cursor->entries, entry_at(run, first), (end - first) * sizeof *cursor->entries);
    }
    cursor->from = first;
    cursor->to = end;
    return SLUICE_OK;
}

/* Some entries from `next`, which is not the end, on. */
static sluice_status look_ahead(st_run_cursor *cursor, const st_run_entry **ret_entries, uint64_t *ret_count,
                                sluice_error *err)
{
    if (cursor->next < cursor->from || cursor->next >= cursor->to) {
        PF_TRY(map_run(cursor->run, err));
        PF_TRY(release_run(cursor->run, fill_cursor(cursor, err)));
    }
    *ret_entries = cursor->entries + (cursor->next - cursor->from);
    *ret_count = cursor->to - cursor->next;
    return SLUICE_OK;
}

/* Takes up to `most` entries of a run that is adjacency. */
static sluice_status take_shared(st_run_cursor *cursor, uint32_t ordinal, uint64_t most,
                                 const st_run_entry **ret_entries, uint64_t *ret_count, sluice_error *err)
{
    st_run *run = cursor->run;

    if (cursor->from == cursor->to && cursor->next < cursor->end) {
        PF_TRY(map_run(run, err));
        PF_TRY(release_run(run, st_adjacency_select(run->adjacency, ordinal, cursor, err)));
    }
    *ret_count = cursor->to - cursor->from < most ? cursor->to - cursor->from : most;
    *ret_entries = *ret_count > 0 ? cursor->entries + cursor->from : NULL;
    cursor->from += *ret_count;
    return SLUICE_OK;
}

sluice_status st_run_next(st_run_cursor *cursor, const st_run_entry **ret_entry, sluice_error *err)
{
    uint64_t count;

    *ret_entry = NULL;
    if (cursor->run->shared)
        return take_shared(cursor, cursor->run->ordinal, 1, ret_entry, &count, err);
    if (cursor->next >= cursor->end)
        return SLUICE_OK;
    PF_TRY(look_ahead(cursor, ret_entry, &count, err));
    cursor->next++;
    return SLUICE_OK;
}

sluice_status st_run_next_many(st_run_cursor *cursor, const st_run_entry **ret_entries, uint64_t *ret_count,
                               sluice_error *err)
{
    *ret_entries = NULL;
    *ret_count = 0;
    if (cursor->run->shared)
        return take_shared(cursor, cursor->run->ordinal, ST_RUN_AHEAD, ret_entries, ret_count, err);
    if (cursor->next >= cursor->end)
        return SLUICE_OK;
    PF_TRY(look_ahead(cursor, ret_entries, ret_count, err));
    cursor->next += *ret_count;
    return SLUICE_OK;
}

sluice_status st_run_next_nodes(st_run_cursor *cursor, const st_run_entry **ret_entries, uint64_t *ret_count,
                                sluice_error *err)
{
    return cursor->run->shared ? take_shared(cursor, ST_ADJACENCY_NODES, ST_RUN_AHEAD, ret_entries, ret_count, err)
                               : st_run_next_many(cursor, ret_entries, ret_count, err);
}

const pf_sha256 *st_run_file(const st_run *run)
{
    return &run->info.footer;
}

static uint64_t locate_filter(const st_run *run, uint64_t hash)
{
    return run->footer.filter_offset + run_filter_block_of(hash, run->footer.filter_blocks) * RUN_FILTER_BLOCK;
}

static bool filter_has(const st_run *run, uint64_t at, uint64_t hash)
{
    return run_filter_has((const uint32_t *)(const void *)(run->map.data + at), hash);
}

sluice_status st_run_may_contain(st_run *run, uint64_t hash, bool *ret_may, sluice_error *err)
{
    *ret_may = run->shared; /* it has no filter */
    if (run->shared || !run->footer.entries || hash < run->fences[0] || hash > run->footer.last_hash)
        return SLUICE_OK;
    PF_TRY(map_run(run, err));
    const uint64_t at = locate_filter(run, hash);
    if (run->map.is_partial && !st_ranged_has(&run->map, (st_byte_range){at, RUN_FILTER_BLOCK})) {
        *ret_may = true; /* the filter would cost the request that it is meant to save */
        return release_run(run, SLUICE_OK);
    }
    sluice_status status = touch(run, at / ST_BLOCK, err);
    *ret_may = status == SLUICE_OK && filter_has(run, at, hash);
    return release_run(run, status);
}

st_sought_hash st_sought_hash_of(uint64_t hash)
{
    uint32_t bits[RUN_FILTER_WORDS] = {0};
    st_sought_hash sought = {.hash = hash};
    static_assert(sizeof sought.bits == RUN_FILTER_BLOCK, "a block is four words");
    run_filter_add(bits, hash);
    memcpy(sought.bits, bits, sizeof bits);
    return sought;
}

static inline bool block_has(const uint8_t *block, const st_sought_hash *sought)
{
    typedef uint64_t half __attribute__((vector_size(RUN_FILTER_BLOCK / 2)));
    half low, high, wanted_low, wanted_high;
    memcpy(&low, block, sizeof low);
    memcpy(&high, block + sizeof low, sizeof high);
    memcpy(&wanted_low, &sought->bits[0], sizeof low);
    memcpy(&wanted_high, &sought->bits[2], sizeof high);
    const half missing = (wanted_low & ~low) | (wanted_high & ~high);
    return (missing[0] | missing[1]) == 0;
}

static bool has_mapped_filter(const st_run *run)
{
    return run->map.data && !run->map.is_partial && run->footer.entries > 0;
}

uint32_t st_runs_skip_absent(st_run *const *runs, uint32_t first, uint32_t count, uint64_t hash)
{
    const st_sought_hash sought = st_sought_hash_of(hash);
    for (uint32_t i = first; i < count; i++) {
        const st_run *run = runs[i];
        if (!run || !has_mapped_filter(run))
            return i;
        const uint64_t at = locate_filter(run, hash);
        if (!run->checked[at / ST_BLOCK])
            return i;
        __builtin_prefetch(run->map.data + at + 2 * RUN_FILTER_BLOCK); /* a load asks in ascending order */
        if (block_has(run->map.data + at, &sought))
            return i;
    }
    return count;
}

static void prefetch_entry(const st_run *run, uint64_t hash)
{
    const uint64_t fence = fences_below(run, hash);
    if (!run->offsets || fence == 0 || fence == run->footer.fences)
        return;
    const uint64_t from = (uint64_t)run->offsets[fence - 1] * RUN_OFFSET_UNIT;
    const uint64_t to = (uint64_t)run->offsets[fence] * RUN_OFFSET_UNIT;
    const uint64_t base = run->fences[fence - 1], limit = run->fences[fence];
    if (base < hash && hash < limit)
        st_packet_prefetch(run->map.data + from, to - from, (unsigned)run->footer.position_bits,
                           (double)(hash - base) / (double)(limit - base));
}

/* Returns how many it selected, or UINT32_MAX if it met a block that is not verified yet. No branch depends on the
 * filter, so its reads overlap. */
static uint32_t select_by_filter(const st_run *run, const st_sought_hash *sought, uint32_t count,
                                 uint32_t *restrict ret_selected)
{
    const uint8_t *data = run->map.data, *checked = run->checked;
    const uint64_t offset = run->footer.filter_offset, blocks = run->footer.filter_blocks;
    size_t selected = 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t at = offset + run_filter_block_of(sought[i].hash, blocks) * RUN_FILTER_BLOCK;
        if (!checked[at / ST_BLOCK])
            return UINT32_MAX;
        __builtin_prefetch(data + at + FILTER_AHEAD);
        ret_selected[selected] = i;
        selected += block_has(data + at, &sought[i]);
    }
    return (uint32_t)selected;
}

sluice_status st_run_select(st_run *run, const st_sought_hash *sought, uint32_t count, uint32_t *ret_selected,
                            uint32_t *ret_count, sluice_error *err)
{
    *ret_count = has_mapped_filter(run) ? select_by_filter(run, sought, count, ret_selected) : UINT32_MAX;
    if (*ret_count != UINT32_MAX) {
        for (uint32_t i = 0; i < *ret_count; i++)
            prefetch_entry(run, sought[ret_selected[i]].hash);
        return SLUICE_OK;
    }
    *ret_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        bool may = false;
        PF_TRY(st_run_may_contain(run, sought[i].hash, &may, err));
        if (may)
            ret_selected[(*ret_count)++] = i;
    }
    return SLUICE_OK;
}

/* ---- verify ---- */

static sluice_status verify_header(const st_run *run, sluice_error *err)
{
    const uint8_t *header = run->map.data;
    if (memcmp(header, RUN_MAGIC, 8) != 0 || pf_get_u32(header + 8) != run->footer.version ||
        pf_get_u32(header + 12) != (run->offsets ? ST_RUN_PACKET : RUN_PLAIN_ENTRY) ||
        pf_get_u64(header + 16) != run->footer.table || pf_get_u64(header + 24) != run->footer.entries ||
        !st_all_zero(header + 32, RUN_HEADER - 32))
        return st_sealed_damaged(err, run->path, "its header contradicts its footer");
    return SLUICE_OK;
}

static sluice_status verify_packets(st_run *run, sluice_error *err)
{
    uint64_t bits = 0;

    for (uint64_t i = 0; run->offsets && i < run->footer.fences; i++) {
        const uint8_t *bytes = run->map.data + (uint64_t)run->offsets[i] * RUN_OFFSET_UNIT;
        uint64_t length = (uint64_t)(run->offsets[i + 1] - run->offsets[i]) * RUN_OFFSET_UNIT;
        st_packet packet;
        PF_TRY(open_packet(run, i, &packet, err));
        if (!st_packet_is_canonical(bytes, length, &packet, has_words(run), &bits))
            return st_sealed_damaged(err, run->path, "packet %llu is not in order", (unsigned long long)i);
    }
    if (run->offsets &&
        bits >> (run->footer.position_bits ? run->footer.position_bits - 1 : 0) != (run->footer.position_bits ? 1 : 0))
        return st_sealed_damaged(err, run->path, "its positions have the wrong width");
    return SLUICE_OK;
}

static sluice_status verify_entries(st_run *run, sluice_error *err)
{
    st_run_cursor cursor = {.run = run, .end = run->footer.entries};
    const st_run_entry *entries;
    st_run_entry before = {0};
    uint64_t count, index = 0;

    for (;;) {
        PF_TRY(st_run_next_many(&cursor, &entries, &count, err));
        if (count == 0)
            break;
        for (uint64_t i = 0; i < count; i++, index++) {
            const st_run_entry *entry = &entries[i];
            if (index &&
                (before.hash > entry->hash || (before.hash == entry->hash && before.position >= entry->position)))
                return st_sealed_damaged(err, run->path, "entry %llu is out of order", (unsigned long long)index);
            if (!filter_has(run, locate_filter(run, entry->hash), entry->hash))
                return st_sealed_damaged(err, run->path, "its filter lacks entry %llu", (unsigned long long)index);
            uint64_t part = part_of(run, index);
            if (index == first_entry_of(run, part) && run->fences[part] != entry->hash)
                return st_sealed_damaged(err, run->path, "fence %llu is wrong", (unsigned long long)part);
            before = *entry;
        }
    }
    if (run->footer.last_hash != before.hash)
        return st_sealed_damaged(err, run->path, "its last hash is wrong");
    return SLUICE_OK;
}

sluice_status st_run_verify(st_run *run, sluice_error *err)
{
    const run_footer *layout = &run->footer;
    uint64_t end = entries_end(run), filter_end = layout->filter_offset + layout->filter_blocks * RUN_FILTER_BLOCK;

    PF_ALWAYS(!run->shared);
    PF_TRY(map_run(run, err));
    run->transient = false; /* stays mapped until it is closed */
    for (uint64_t block = 0; block < layout->blocks; block++)
        PF_TRY(check_block(run, block, err));
    PF_TRY(verify_header(run, err));
    PF_TRY(verify_packets(run, err));
    PF_TRY(verify_entries(run, err));
    if (!st_all_zero(run->map.data + end, layout->filter_offset - end) ||
        !st_all_zero(run->map.data + filter_end, layout->end - filter_end))
        return st_sealed_damaged(err, run->path, "its padding is not zero");
    return SLUICE_OK;
}
