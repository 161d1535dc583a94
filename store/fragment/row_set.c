/*
 * Row sets: 64-bit rows over CRoaring's 32-bit bitmaps, one per high word.
 *
 * Row ids come from blocks of 2^40 and positions are small, so a set has few parts, mostly one.
 */
#include "store/fragment/row_set.h"

#include "platform/bytes.h"
#include "platform/check.h"

#include <stdlib.h>
#include <string.h>

/* CRoaring 3 renamed its iterator functions and introduced this macro; its version is not visible to #if. */
#ifndef CROARING_DEPRECATED
#define roaring_iterator_init                      roaring_init_iterator
#define roaring_uint32_iterator_move_equalorlarger roaring_move_uint32_iterator_equalorlarger
#define roaring_uint32_iterator_read               roaring_read_uint32_iterator
#endif

#define CONTAINER_BYTES    ((size_t)8192) /* a container of 65,536 rows as a bitset */
#define CONTAINER_OVERHEAD ((size_t)128)

sluice_status st_row_set_headroom(size_t bytes, sluice_error *err)
{
    /* CRoaring uses the C library's heap even if the program gave us an allocator. Three containers more cover the
     * conversion of one between array, bitset and runs. */
    void *volatile block = __builtin_malloc(bytes + 3 * CONTAINER_BYTES);
    if (!block)
        return pf_fail_memory(err);
    __builtin_free(block);
    return SLUICE_OK;
}

static size_t containers_of(const roaring_bitmap_t *low)
{
    return low ? (size_t)low->high_low_container.size : 0;
}

/* Headroom for growing or adding `touched` containers, and for a larger container directory. */
static sluice_status headroom_to_change(const roaring_bitmap_t *low, size_t touched, size_t copied_bytes,
                                        sluice_error *err)
{
    size_t present = containers_of(low), grown = touched < present ? touched : present;
    return st_row_set_headroom(grown * CONTAINER_BYTES + (present + touched) * CONTAINER_OVERHEAD + copied_bytes, err);
}

sluice_status st_row_set_new(st_row_set **ret_set, sluice_error *err)
{
    *ret_set = calloc(1, sizeof **ret_set);
    return *ret_set ? SLUICE_OK : pf_fail_memory(err);
}

void st_row_set_free(st_row_set *set)
{
    if (!set)
        return;
    for (uint32_t i = 0; i < set->count; i++)
        roaring_bitmap_free(set->parts[i].low);
    free(set->parts);
    free(set);
}

/* The first part whose high word is at least `high`. */
static uint32_t find(const st_row_set *set, uint32_t high)
{
    uint32_t from = 0, to = set->count;
    while (from < to) {
        uint32_t middle = from + (to - from) / 2;
        if (set->parts[middle].high < high)
            from = middle + 1;
        else
            to = middle;
    }
    return from;
}

static sluice_status insert(st_row_set *set, uint32_t at, uint32_t high, roaring_bitmap_t *low, sluice_error *err)
{
    if (!low)
        return pf_fail_memory(err);
    if (set->count == set->capacity) {
        uint32_t capacity = set->capacity ? set->capacity * 2 : 4;
        st_row_part *parts = capacity > set->capacity ? realloc(set->parts, capacity * sizeof *parts) : NULL;
        if (!parts) {
            roaring_bitmap_free(low);
            return pf_fail_memory(err);
        }
        set->parts = parts;
        set->capacity = capacity;
    }
    memmove(set->parts + at + 1, set->parts + at, (set->count - at) * sizeof *set->parts);
    set->parts[at] = (st_row_part){high, low};
    set->count++;
    return SLUICE_OK;
}

sluice_status st_row_set_push(st_row_set *set, uint32_t high, roaring_bitmap_t *low, sluice_error *err)
{
    PF_ASSERT(!set->count || set->parts[set->count - 1].high < high);
    return insert(set, set->count, high, low, err);
}

/* The bitmap for a high word, with headroom for the change that the caller is about to make. */
static sluice_status part_for(st_row_set *set, uint32_t high, size_t touched, size_t copied_bytes,
                              roaring_bitmap_t **ret_low, sluice_error *err)
{
    uint32_t at = find(set, high);
    bool present = at < set->count && set->parts[at].high == high;
    PF_TRY(headroom_to_change(present ? set->parts[at].low : NULL, touched, copied_bytes, err));
    if (!present)
        PF_TRY(insert(set, at, high, roaring_bitmap_create(), err));
    *ret_low = set->parts[at].low;
    return SLUICE_OK;
}

sluice_status st_row_set_add(st_row_set *set, uint64_t row, sluice_error *err)
{
    roaring_bitmap_t *low = NULL;
    PF_TRY(part_for(set, (uint32_t)(row >> 32), 0, 0, &low, err));
    roaring_bitmap_add(low, (uint32_t)row);
    return SLUICE_OK;
}

sluice_status st_row_set_add_many(st_row_set *set, const uint64_t *rows, uint64_t count, sluice_error *err)
{
    enum { CHUNK = 1024 };
    uint32_t lows[CHUNK];

    for (uint64_t i = 0; i < count;) {
        uint32_t high = (uint32_t)(rows[i] >> 32);
        size_t length = 0, touched = 0;
        roaring_bitmap_t *low = NULL;
        for (; length < CHUNK && i < count && rows[i] >> 32 == high; i++) {
            touched += length > 0 && rows[i] >> 16 != rows[i - 1] >> 16;
            lows[length++] = (uint32_t)rows[i];
        }
        PF_TRY(part_for(set, high, touched, 0, &low, err));
        roaring_bitmap_add_many(low, length, lows);
    }
    return SLUICE_OK;
}

sluice_status st_row_set_add_range(st_row_set *set, uint64_t first, uint64_t count, sluice_error *err)
{
    while (count > 0) {
        uint64_t from = (uint32_t)first, room = (UINT64_C(1) << 32) - from, rows = count < room ? count : room;
        roaring_bitmap_t *low = NULL;
        PF_TRY(part_for(set, (uint32_t)(first >> 32), (size_t)(rows >> 16) + 1, 0, &low, err));
        roaring_bitmap_add_range(low, from, from + rows);
        first += rows;
        count -= rows;
    }
    return SLUICE_OK;
}

sluice_status st_row_set_add_part(st_row_set *set, uint32_t high, const st_row_set *from, uint32_t from_high,
                                  sluice_error *err)
{
    uint32_t at = find(from, from_high);
    roaring_bitmap_t *low = NULL;
    if (at == from->count || from->parts[at].high != from_high)
        return SLUICE_OK;
    const roaring_bitmap_t *added = from->parts[at].low;
    PF_TRY(part_for(set, high, containers_of(added), roaring_bitmap_portable_size_in_bytes(added), &low, err));
    if (low != added)
        roaring_bitmap_or_inplace(low, added);
    return SLUICE_OK;
}

sluice_status st_row_set_add_set(st_row_set *set, const st_row_set *more, sluice_error *err)
{
    for (uint32_t i = 0; i < more->count; i++)
        PF_TRY(st_row_set_add_part(set, more->parts[i].high, more, more->parts[i].high, err));
    return SLUICE_OK;
}

#define CONTAINER_ROWS 65536u
#define ARRAY_ROWS     4096u /* a container with more is a bitset */

#define PORTABLE_HEADER 16u /* of a bitmap of one container without runs */

/* Copies the container `key` of a bitmap as a bitset. CRoaring 0.2 has no call for that but serialization. */
static sluice_status copy_container(const roaring_bitmap_t *from, uint64_t key, uint8_t bits[CONTAINER_BYTES],
                                    sluice_error *err)
{
    uint8_t bytes[PORTABLE_HEADER + CONTAINER_BYTES];
    roaring_bitmap_t *one = roaring_bitmap_from_range(key << 16, (key + 1) << 16, 1);
    if (!one)
        return pf_fail_memory(err);
    roaring_bitmap_and_inplace(one, from);
    uint64_t count = roaring_bitmap_get_cardinality(one);
    if (count > ARRAY_ROWS) {
        /* Only then: with fewer rows it writes beyond its memory when a run ends with its container. */
        (void)roaring_bitmap_remove_run_compression(one);
        PF_ALWAYS(roaring_bitmap_portable_size_in_bytes(one) == sizeof bytes);
        (void)roaring_bitmap_portable_serialize(one, (char *)bytes);
        memcpy(bits, bytes + PORTABLE_HEADER, CONTAINER_BYTES);
    } else {
        uint32_t rows[ARRAY_ROWS];
        roaring_bitmap_to_uint32_array(one, rows);
        for (uint64_t i = 0; i < count; i++)
            bits[rows[i] % CONTAINER_ROWS / 8] |= (uint8_t)(1u << rows[i] % 8);
    }
    roaring_bitmap_free(one);
    return SLUICE_OK;
}

/* Adds [start, start + rows) of a bitmap, which holds `count` there, more than ARRAY_ROWS, as the container at `to`.
 * CRoaring 0.2 cannot shift, and adds rows one by one, so the bitset is built in portable form. */
static sluice_status add_bitset(st_row_set *set, uint64_t to, const roaring_bitmap_t *from, uint32_t start,
                                uint32_t rows, uint32_t count, sluice_error *err)
{
    enum { COOKIE = 12346 };
    uint8_t bytes[PORTABLE_HEADER + CONTAINER_BYTES] = {0}, both[2 * CONTAINER_BYTES] = {0};
    roaring_bitmap_t *low = NULL;
    PF_TRY(st_row_set_headroom(4 * CONTAINER_BYTES, err));
    PF_TRY(copy_container(from, start >> 16, both, err));
    if (start % CONTAINER_ROWS + rows > CONTAINER_ROWS)
        PF_TRY(copy_container(from, (start >> 16) + 1, both + CONTAINER_BYTES, err));
    for (uint32_t row = 0; row < rows; row += 64) {
        const uint8_t *at = both + (start % CONTAINER_ROWS + row) / 64 * 8;
        uint64_t word = pf_get_u64(at) >> start % 64 | pf_get_u64(at + 8) << 1 << (63 - start % 64);
        pf_put_u64(bytes + PORTABLE_HEADER + row / 8, rows - row < 64 ? word & ~(UINT64_MAX << (rows - row)) : word);
    }
    pf_put_u32(bytes, COOKIE);
    pf_put_u32(bytes + 4, 1);
    pf_put_u32(bytes + 8, (count - 1) << 16 | (uint32_t)to >> 16);
    pf_put_u32(bytes + 12, PORTABLE_HEADER);
    roaring_bitmap_t *added = roaring_bitmap_portable_deserialize_safe((const char *)bytes, sizeof bytes);
    if (!added)
        return pf_fail_memory(err);
    sluice_status status = part_for(set, (uint32_t)(to >> 32), 1, CONTAINER_BYTES, &low, err);
    if (status == SLUICE_OK)
        roaring_bitmap_or_inplace(low, added);
    roaring_bitmap_free(added);
    return status;
}

sluice_status st_row_set_add_shifted(st_row_set *set, const st_row_set *from, uint64_t first, uint64_t count,
                                     sluice_error *err)
{
    uint64_t window[ST_ROW_WINDOW], at = 0;
    while (at < count && st_row_set_read(from, first + at, window, 1) > 0 && window[0] - first < count) {
        at = (window[0] - first) / CONTAINER_ROWS * CONTAINER_ROWS;
        uint32_t rows = count - at < CONTAINER_ROWS ? (uint32_t)(count - at) : CONTAINER_ROWS;
        uint64_t next = first + at, left = st_row_set_count_range(from, next, rows);
        if (left > ARRAY_ROWS && (uint32_t)next <= UINT32_MAX - rows) {
            PF_TRY(add_bitset(set, at, from->parts[find(from, (uint32_t)(next >> 32))].low, (uint32_t)next, rows,
                              (uint32_t)left, err));
            left = 0;
        }
        while (left > 0) {
            uint32_t got = st_row_set_read(from, next, window, left < ST_ROW_WINDOW ? (uint32_t)left : ST_ROW_WINDOW);
            next = window[got - 1] + 1;
            left -= got;
            for (uint32_t i = 0; i < got; i++)
                window[i] -= first;
            PF_TRY(st_row_set_add_many(set, window, got, err));
        }
        at += rows;
    }
    return SLUICE_OK;
}

sluice_status st_row_set_add_common(st_row_set *set, const st_row_set *a, const st_row_set *b, sluice_error *err)
{
    st_row_set *only_a = NULL, *common = NULL;
    sluice_status status;
    PF_GOTO(status, done, st_row_set_new(&only_a, err));
    PF_GOTO(status, done, st_row_set_new(&common, err));
    PF_GOTO(status, done, st_row_set_add_set(only_a, a, err));
    PF_GOTO(status, done, st_row_set_remove_set(only_a, b, err));
    PF_GOTO(status, done, st_row_set_add_set(common, a, err));
    PF_GOTO(status, done, st_row_set_remove_set(common, only_a, err));
    status = st_row_set_add_set(set, common, err);
done:
    st_row_set_free(only_a);
    st_row_set_free(common);
    return status;
}

sluice_status st_row_set_remove_set(st_row_set *set, const st_row_set *less, sluice_error *err)
{
    uint32_t kept = 0;
    size_t touched = 0;

    for (uint32_t i = 0; i < less->count; i++)
        touched += containers_of(less->parts[i].low);
    PF_TRY(st_row_set_headroom(touched * CONTAINER_BYTES, err));
    for (uint32_t i = 0; i < set->count; i++) {
        st_row_part part = set->parts[i];
        uint32_t at = find(less, part.high);
        if (at < less->count && less->parts[at].high == part.high)
            roaring_bitmap_andnot_inplace(part.low, less->parts[at].low);
        if (roaring_bitmap_is_empty(part.low))
            roaring_bitmap_free(part.low);
        else
            set->parts[kept++] = part;
    }
    set->count = kept;
    return SLUICE_OK;
}

bool st_row_set_contains(const st_row_set *set, uint64_t row)
{
    if (!set)
        return false;
    uint32_t high = (uint32_t)(row >> 32), at = find(set, high);
    return at < set->count && set->parts[at].high == high && roaring_bitmap_contains(set->parts[at].low, (uint32_t)row);
}

bool st_row_set_equal(const st_row_set *a, const st_row_set *b)
{
    if (!a || !b)
        return st_row_set_count(a) == st_row_set_count(b);
    bool equal = a->count == b->count;
    for (uint32_t i = 0; equal && i < a->count; i++)
        equal = a->parts[i].high == b->parts[i].high &&
                roaring_bitmap_xor_cardinality(a->parts[i].low, b->parts[i].low) == 0;
    return equal;
}

sluice_status st_row_set_pack(st_row_set *set, sluice_error *err)
{
    PF_TRY(st_row_set_headroom(0, err));
    for (uint32_t i = 0; i < set->count; i++)
        (void)roaring_bitmap_run_optimize(set->parts[i].low);
    return SLUICE_OK;
}

uint64_t st_row_set_count(const st_row_set *set)
{
    uint64_t count = 0;
    for (uint32_t i = 0; set && i < set->count; i++)
        count += roaring_bitmap_get_cardinality(set->parts[i].low);
    return count;
}

/* The last row of a range that begins at `first` and has at least one row; ranges end with the numbers. */
static uint64_t last_of(uint64_t first, uint64_t count)
{
    return count - 1 <= UINT64_MAX - first ? first + (count - 1) : UINT64_MAX;
}

uint64_t st_row_set_count_range(const st_row_set *set, uint64_t first, uint64_t count)
{
    uint64_t sum = 0;

    if (!set || !count)
        return 0;
    uint64_t last = last_of(first, count);
    for (uint32_t i = find(set, (uint32_t)(first >> 32)); i < set->count && set->parts[i].high <= last >> 32; i++) {
        uint64_t base = (uint64_t)set->parts[i].high << 32;
        uint64_t from = first > base ? first - base : 0;
        uint64_t to = last - base < UINT32_MAX ? last - base : UINT32_MAX;
        sum += roaring_bitmap_range_cardinality(set->parts[i].low, from, to + 1);
    }
    return sum;
}

/* Of one part: as st_row_set_read. */
static uint32_t read_part(const st_row_part *part, uint64_t first, uint64_t *ret_rows, uint32_t room)
{
    uint64_t base = (uint64_t)part->high << 32;
    uint32_t lows[ST_ROW_WINDOW];
    roaring_uint32_iterator_t at;

    roaring_iterator_init(part->low, &at);
    if (first > base && !roaring_uint32_iterator_move_equalorlarger(&at, (uint32_t)(first - base)))
        return 0;
    uint32_t count = roaring_uint32_iterator_read(&at, lows, room);
    for (uint32_t i = 0; i < count; i++)
        ret_rows[i] = base + lows[i];
    return count;
}

uint32_t st_row_set_read(const st_row_set *set, uint64_t first, uint64_t *ret_rows, uint32_t room)
{
    uint32_t count = 0;

    PF_ALWAYS(room <= ST_ROW_WINDOW);
    if (!set)
        return 0;
    for (uint32_t i = find(set, (uint32_t)(first >> 32)); i < set->count && count < room; i++)
        count += read_part(&set->parts[i], first, ret_rows + count, room - count);
    return count;
}

void st_row_set_mask(const st_row_set *set, uint64_t first, uint64_t count, uint8_t *ret_keep)
{
    uint64_t rows[ST_ROW_WINDOW];

    memset(ret_keep, 1, count);
    for (uint64_t next = first;; next = rows[ST_ROW_WINDOW - 1] + 1) {
        uint32_t got = st_row_set_read(set, next, rows, ST_ROW_WINDOW), i = 0;
        for (; i < got && rows[i] - first < count; i++)
            ret_keep[rows[i] - first] = 0;
        if (i < ST_ROW_WINDOW)
            return;
    }
}

sluice_status st_row_set_range(const st_row_set *set, uint64_t first, uint64_t count, uint64_t **ret_rows,
                               uint64_t *ret_count, sluice_error *err)
{
    uint64_t total = st_row_set_count_range(set, first, count), copied = 0;
    size_t bytes;

    *ret_rows = NULL;
    *ret_count = 0;
    if (!total)
        return SLUICE_OK;
    uint64_t *rows = pf_mul_size(total, sizeof *rows, &bytes) ? malloc(bytes) : NULL;
    if (!rows)
        return pf_fail_memory(err);
    for (uint64_t next = first; copied < total;) {
        uint32_t room = total - copied < ST_ROW_WINDOW ? (uint32_t)(total - copied) : ST_ROW_WINDOW;
        uint32_t got = st_row_set_read(set, next, rows + copied, room);
        PF_ALWAYS(got == room);
        next = rows[copied + got - 1] + 1;
        while (got-- > 0)
            rows[copied++] -= first;
    }
    *ret_rows = rows;
    *ret_count = total;
    return SLUICE_OK;
}

sluice_status st_row_set_rows(const st_row_set *set, uint64_t **ret_rows, uint64_t *ret_count, sluice_error *err)
{
    /* A range has at most 2^64 - 1 rows: the very last number is no row id (ids and positions stay below). */
    return st_row_set_range(set, 0, UINT64_MAX, ret_rows, ret_count, err);
}
