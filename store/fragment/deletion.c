/*
 * Deletion files, format deletions/1, little-endian (docs/internals/format.md has the same byte by byte):
 *
 *   0    header, 64 bytes: magic, u32 version, u32 parts, u64 table, u64 rows, u64 bytes of the file, XXH3-128 (low,
 * high) of all that follows the header, XXH3-64 of the header up to here 64   per part 16 bytes: u32 high word
 * (ascending), u32 length, u64 rows …    the parts' bitmaps in Roaring's portable format, each padded with zeros to a
 * multiple of 8
 */
#include "store/fragment/deletion.h"

#include "platform/buffer.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "store/fragment/row_set.h"
#include "store/fragment/sealed.h"

#include <string.h>

#define VERSION      1u
#define HEADER       64u
#define PART         16u
#define HEADER_CHECK 56u

[[gnu::nonstring]] static const char magic[8] = "SLUICED1";

/* ---- reading a bitmap in the portable format ---- */

#define COOKIE_PLAIN    12346u /* no run containers */
#define COOKIE_RUNS     12347u
#define OFFSETS_FROM    4u /* containers from which on a bitmap with runs has offsets */
#define BITSET_BYTES    8192u
#define CONTAINERS_MAX  65536u
#define CONTAINER_ENTRY 4u

static bool array_is_sorted(const uint8_t *bytes, uint32_t count)
{
    for (size_t i = 1; i < count; i++)
        if (pf_get_u16(bytes + 2 * i) <= pf_get_u16(bytes + 2 * i - 2))
            return false;
    return true;
}

static bool bitset_counts(const uint8_t *bytes, uint32_t count)
{
    uint32_t ones = 0;
    for (uint32_t i = 0; i < BITSET_BYTES; i += 8)
        ones += (uint32_t)__builtin_popcountll(pf_get_u64(bytes + i));
    return ones == count;
}

/* Runs ascend, neither touch nor overlap, and hold `count` values. */
static bool runs_are_sorted(const uint8_t *bytes, uint32_t runs, uint32_t count)
{
    uint32_t next = 0, sum = 0;
    for (size_t i = 0; i < runs; i++) {
        uint32_t start = pf_get_u16(bytes + 4 * i), length = pf_get_u16(bytes + 4 * i + 2) + 1;
        if ((i && start <= next) || start + length > 65536)
            return false;
        next = start + length;
        sum += length;
    }
    return sum == count;
}

/* The length of a container's bytes if they are sound and within `room`, else 0. */
static size_t container_length(const uint8_t *bytes, size_t room, bool is_run, uint32_t count)
{
    if (is_run) {
        if (room < 2)
            return 0;
        uint32_t runs = pf_get_u16(bytes);
        size_t length = 2 + 4 * (size_t)runs;
        return length <= room && runs && runs_are_sorted(bytes + 2, runs, count) ? length : 0;
    }
    size_t length = count <= ST_ARRAY_ROWS ? 2 * (size_t)count : BITSET_BYTES;
    if (length > room)
        return 0;
    return (count <= ST_ARRAY_ROWS ? array_is_sorted(bytes, count) : bitset_counts(bytes, count)) ? length : 0;
}

/* `bytes` are sound. */
static sluice_status push_container(st_row_set *set, st_container container, const uint8_t *bytes, bool is_run,
                                    sluice_error *err)
{
    if (!is_run) {
        PF_TRY(st_container_set(&container, bytes, container.count, err));
    } else if (pf_get_u16(bytes) == 1) {
        container.first = pf_get_u16(bytes + 2);
    } else {
        uint64_t words[ST_CONTAINER_WORDS] = {0};
        for (size_t i = 0; i < pf_get_u16(bytes); i++)
            st_container_get_bits(
                &(st_container){.first = pf_get_u16(bytes + 2 + 4 * i), .count = pf_get_u16(bytes + 4 + 4 * i) + 1u},
                words);
        PF_TRY(st_container_set_bits(&container, words, err));
    }
    return st_row_set_push(set, container, err);
}

typedef struct bitmap_layout { /* where its parts begin */
    size_t flags, keys, offsets, containers;
    bool has_offsets;
} bitmap_layout;

static bitmap_layout layout_of(size_t count, bool has_runs)
{
    bitmap_layout layout = {.flags = 4, .keys = has_runs ? 4 + (count + 7) / 8 : 8};
    layout.has_offsets = !has_runs || count >= OFFSETS_FROM;
    layout.offsets = layout.keys + CONTAINER_ENTRY * count;
    layout.containers = layout.offsets + (layout.has_offsets ? 4 * count : 0);
    return layout;
}

/* Appends its rows. *ret_sound is set only if `bytes` are one portable bitmap of exactly `length` bytes. */
static sluice_status decode_bitmap(st_row_set *set, uint64_t high, const uint8_t *bytes, size_t length, bool *ret_sound,
                                   sluice_error *err)
{
    if (length < 8)
        return SLUICE_OK;
    uint32_t cookie = pf_get_u32(bytes);
    bool has_runs = (cookie & 0xFFFF) == COOKIE_RUNS;
    uint32_t containers = has_runs ? (cookie >> 16) + 1 : pf_get_u32(bytes + 4);
    bitmap_layout layout = layout_of(containers, has_runs);
    size_t at = layout.containers;
    if ((!has_runs && cookie != COOKIE_PLAIN) || containers == 0 || containers > CONTAINERS_MAX || at > length)
        return SLUICE_OK;
    for (size_t i = 0; i < containers; i++) {
        const uint8_t *entry = bytes + layout.keys + CONTAINER_ENTRY * i;
        st_container container = {.key = high << 16 | pf_get_u16(entry), .count = pf_get_u16(entry + 2) + 1u};
        bool is_run = has_runs && (bytes[layout.flags + i / 8] >> (i & 7)) & 1;
        size_t size = container_length(bytes + at, length - at, is_run, container.count);
        if (!size || (i && pf_get_u16(entry) <= pf_get_u16(entry - CONTAINER_ENTRY)) ||
            (layout.has_offsets && pf_get_u32(bytes + layout.offsets + 4 * i) != at))
            return SLUICE_OK;
        PF_TRY(push_container(set, container, bytes + at, is_run, err));
        at += size;
    }
    *ret_sound = at == length;
    return SLUICE_OK;
}

/* ---- decoding ---- */

static sluice_status decode_header(const uint8_t *bytes, size_t length, uint64_t table, const char *path,
                                   sluice_error *err)
{
    if (length < HEADER || memcmp(bytes, magic, sizeof magic) != 0)
        return st_sealed_damaged(err, path, "it is not a deletion file");
    if (pf_get_u32(bytes + 8) != VERSION)
        return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "%s has format version %u", path, pf_get_u32(bytes + 8));
    pf_xxh128 content = pf_xxh128_of(bytes + HEADER, length - HEADER);
    if (pf_get_u64(bytes + HEADER_CHECK) != pf_xxh64_of(bytes, HEADER_CHECK) || pf_get_u64(bytes + 32) != length ||
        pf_get_u64(bytes + 40) != content.low || pf_get_u64(bytes + 48) != content.high)
        return st_sealed_damaged(err, path, "it is not what was written");
    if (pf_get_u64(bytes + 16) != table || pf_get_u32(bytes + 12) > (length - HEADER) / PART)
        return st_sealed_damaged(err, path, "its header is impossible");
    return SLUICE_OK;
}

static sluice_status decode_part(st_row_set *set, const uint8_t *bytes, size_t length, const uint8_t *entry,
                                 const char *path, size_t *at, sluice_error *err)
{
    uint32_t high = pf_get_u32(entry);
    size_t size = pf_get_u32(entry + 4), padded = (size + 7) & ~(size_t)7;
    uint64_t before = set->rows;
    bool sound = false;

    if (padded <= length - *at && (!set->count || set->containers[set->count - 1].key >> 16 < high))
        PF_TRY(decode_bitmap(set, high, bytes + *at, size, &sound, err));
    if (!sound || set->rows - before != pf_get_u64(entry + 8) || !st_all_zero(bytes + *at + size, padded - size))
        return st_sealed_damaged(err, path, "part %td is impossible", (entry - bytes - HEADER) / PART);
    *at += padded;
    return SLUICE_OK;
}

sluice_status st_deletion_decode(const void *data, size_t length, uint64_t table, const char *path,
                                 st_row_set **ret_set, sluice_error *err)
{
    const uint8_t *bytes = data;
    st_row_set *set = NULL;
    sluice_status status;

    *ret_set = NULL;
    PF_TRY(decode_header(bytes, length, table, path, err));
    PF_TRY(st_row_set_new(&set, err));
    uint32_t parts = pf_get_u32(bytes + 12);
    size_t at = HEADER + (size_t)PART * parts;
    for (size_t i = 0; i < parts; i++)
        PF_GOTO(status, failed, decode_part(set, bytes, length, bytes + HEADER + PART * i, path, &at, err));
    if (at != length || st_row_set_count(set) != pf_get_u64(bytes + 24)) {
        status = st_sealed_damaged(err, path, "its counts contradict each other");
        goto failed;
    }
    *ret_set = set;
    return SLUICE_OK;
failed:
    st_row_set_free(set);
    return status;
}

static sluice_status read_once(pf_volume *volume, uint64_t table, const char *path, const st_dead_ref *ref,
                               st_row_set **ret_set, sluice_error *err)
{
    pf_file *file = NULL;
    pf_map map = {0};
    sluice_status status;

    PF_TRY(st_sealed_open(volume, path, &file, err));
    PF_GOTO(status, done, pf_map_file(file, &map, err));
    pf_sha256 digest = pf_sha256_of(map.data, map.length);
    if (!pf_sha256_equal(&digest, &ref->digest)) {
        status = st_sealed_damaged(err, path, "it is not what was written");
        goto done;
    }
    PF_GOTO(status, done, st_deletion_decode(map.data, map.length, table, path, ret_set, err));
    if (st_row_set_count(*ret_set) != ref->rows) {
        st_row_set_free(*ret_set);
        *ret_set = NULL;
        status = st_sealed_damaged(err, path, "its count contradicts the edit");
    }
done:
    pf_unmap(&map);
    (void)pf_close(file, NULL);
    return status;
}

sluice_status st_deletion_read(pf_volume *volume, uint64_t table, const st_dead_ref *ref, st_row_set **ret_set,
                               sluice_error *err)
{
    char path[ST_PATH_MAX];
    sluice_status status;

    *ret_set = NULL;
    PF_TRY(st_sealed_path(table, "deletions", ref->name, path, err));
    do
        status = read_once(volume, table, path, ref, ret_set, err);
    while (st_sealed_retry(volume, path, status, err));
    return status;
}

/* ---- writing ---- */

/* The bits of a container that begin a run, or follow the end of one. */
static uint64_t edges_of(const uint64_t words[ST_CONTAINER_WORDS], uint32_t at)
{
    return words[at] ^ (words[at] << 1 | (at ? words[at - 1] >> 63 : 0));
}

/* How many runs the container is written as; 0: an array or a bitset is no longer. */
static uint32_t runs_to_write(const st_container *container, uint64_t ret_words[ST_CONTAINER_WORDS])
{
    uint32_t runs = 0;

    memset(ret_words, 0, BITSET_BYTES);
    st_container_get_bits(container, ret_words);
    for (uint32_t at = 0; at < ST_CONTAINER_WORDS; at++)
        runs += ret_words[at] ? (uint32_t)__builtin_popcountll(edges_of(ret_words, at) & ret_words[at]) : 0;
    return (container->count <= ST_ARRAY_ROWS ? 2 * runs < container->count : 2 + 4 * runs < BITSET_BYTES) ? runs : 0;
}

/* Returns the end of what it wrote: at most BITSET_BYTES + 2 bytes. */
static uint8_t *put_container(uint8_t *to, const uint64_t words[ST_CONTAINER_WORDS], uint32_t count, uint32_t runs)
{
    uint8_t *values = runs ? to + 2 : to, *end = values;

    if (!runs && count > ST_ARRAY_ROWS)
        return (uint8_t *)memcpy(to, words, BITSET_BYTES) + BITSET_BYTES;
    for (uint32_t at = 0; at < ST_CONTAINER_WORDS; at++)
        for (uint64_t word = runs ? edges_of(words, at) : words[at]; word; word &= word - 1, end += 2)
            pf_put_u16(end, (uint16_t)(64 * at + (uint32_t)__builtin_ctzll(word)));
    if (!runs)
        return end;
    pf_put_u16(to, (uint16_t)runs);
    if (words[ST_CONTAINER_WORDS - 1] >> 63) /* the last run ends with the container, at 2^16 */
        pf_put_u16(end, 0);
    for (uint8_t *run = values; run < values + 4 * (size_t)runs; run += 4) /* its end becomes its length less one */
        pf_put_u16(run + 2, (uint16_t)(pf_get_u16(run + 2) - pf_get_u16(run) - 1));
    return values + 4 * (size_t)runs;
}

/* Appends the bitmap of containers that share their high word, and fills in its entry. */
static sluice_status encode_part(pf_buffer *buffer, size_t entry_at, const st_container *containers, size_t count,
                                 sluice_error *err)
{
    uint64_t words[ST_CONTAINER_WORDS], rows = 0;
    size_t start = buffer->length;
    bool has_runs = false;

    for (size_t i = 0; i < count && !has_runs; i++)
        has_runs = runs_to_write(&containers[i], words) > 0;
    bitmap_layout layout = layout_of(count, has_runs);
    PF_TRY(pf_buffer_reserve(buffer, layout.containers, err));
    memset(buffer->data + start, 0, layout.containers);
    pf_put_u32(buffer->data + start, has_runs ? COOKIE_RUNS | (uint32_t)(count - 1) << 16 : COOKIE_PLAIN);
    if (!has_runs)
        pf_put_u32(buffer->data + start + 4, (uint32_t)count);
    buffer->length += layout.containers;
    for (size_t i = 0; i < count; i++) {
        PF_TRY(pf_buffer_reserve(buffer, BITSET_BYTES + 2, err));
        uint8_t *bitmap = buffer->data + start;
        uint32_t runs = runs_to_write(&containers[i], words);
        if (runs)
            bitmap[layout.flags + i / 8] |= (uint8_t)(1u << i % 8);
        pf_put_u32(bitmap + layout.keys + CONTAINER_ENTRY * i,
                   (containers[i].count - 1) << 16 | (uint16_t)containers[i].key);
        if (layout.has_offsets)
            pf_put_u32(bitmap + layout.offsets + 4 * i, (uint32_t)(buffer->length - start));
        uint8_t *to = buffer->data + buffer->length;
        size_t size = (size_t)(put_container(to, words, containers[i].count, runs) - to);
        PF_ALWAYS(container_length(to, size, runs > 0, containers[i].count) == size);
        buffer->length += size;
        rows += containers[i].count;
    }
    pf_put_u32(buffer->data + entry_at, (uint32_t)(containers->key >> 16));
    pf_put_u32(buffer->data + entry_at + 4, (uint32_t)(buffer->length - start));
    pf_put_u64(buffer->data + entry_at + 8, rows);
    return pf_buffer_align(buffer, 8, err);
}

/* The first container after `at` that has another high word. */
static size_t part_end(const st_row_set *set, size_t at)
{
    uint64_t high = set->containers[at].key >> 16;
    while (at < set->count && set->containers[at].key >> 16 == high)
        at++;
    return at;
}

sluice_status st_deletion_encode(uint64_t table, const st_row_set *set, pf_buffer *buffer, sluice_error *err)
{
    static const uint8_t zeros[HEADER];
    uint32_t parts = 0;

    PF_ASSERT(buffer->length == 0);
    PF_TRY(pf_buffer_append(buffer, zeros, HEADER, err));
    for (size_t at = 0; set && at < set->count; at = part_end(set, at))
        PF_TRY(pf_buffer_append(buffer, zeros, PART, err));
    for (size_t at = 0; set && at < set->count; at = part_end(set, at))
        PF_TRY(encode_part(buffer, HEADER + (size_t)PART * parts++, &set->containers[at], part_end(set, at) - at, err));
    uint8_t *header = buffer->data;
    memcpy(header, magic, sizeof magic);
    pf_put_u32(header + 8, VERSION);
    pf_put_u32(header + 12, parts);
    pf_put_u64(header + 16, table);
    pf_put_u64(header + 24, st_row_set_count(set));
    pf_put_u64(header + 32, buffer->length);
    pf_xxh128 content = pf_xxh128_of(header + HEADER, buffer->length - HEADER);
    pf_put_u64(header + 40, content.low);
    pf_put_u64(header + 48, content.high);
    pf_put_u64(header + HEADER_CHECK, pf_xxh64_of(header, HEADER_CHECK));
    return SLUICE_OK;
}

sluice_status st_deletion_write(pf_volume *volume, uint64_t table, const char *name, const st_row_set *set,
                                st_dead_ref *ret_ref, sluice_error *err)
{
    char path[ST_PATH_MAX];
    pf_buffer buffer = {0};
    st_output output = {0};
    uint64_t bytes;
    sluice_status status;

    if (strlen(name) >= sizeof ret_ref->name)
        return pf_fail(err, SLUICE_INTERNAL, "the name of a deletion file is too long");
    PF_TRY(st_sealed_path(table, "deletions", name, path, err));
    PF_GOTO(status, done, st_deletion_encode(table, set, &buffer, err));
    PF_GOTO(status, done, st_output_create(volume, path, &output, err));
    PF_GOTO(status, done, st_output_append(&output, buffer.data, buffer.length, err));
    PF_GOTO(status, done, st_output_finish(&output, &bytes, err));
    st_dead_ref ref = {.present = true, .rows = st_row_set_count(set)};
    memcpy(ref.name, name, strlen(name) + 1); /* which may be that of *ret_ref */
    ref.digest = pf_sha256_of(buffer.data, buffer.length);
    *ret_ref = ref;
done:
    st_output_abandon(&output);
    pf_buffer_free(&buffer);
    return status;
}
