/* See container.h. */
#include "store/fragment/container.h"

#include <stdlib.h>
#include <string.h>

#define BITSET_BYTES (ST_CONTAINER_WORDS * sizeof(uint64_t))
#define FEW          64u /* rows are added one by one rather than through a bitset */

static inline uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* The bits of word `at` that lie in [from, to), which overlaps it. */
static inline uint64_t bits_between(uint32_t at, uint32_t from, uint32_t to)
{
    return (at == from / 64 ? UINT64_MAX << from % 64 : UINT64_MAX) &
           (at == to / 64 ? ~(UINT64_MAX << to % 64) : UINT64_MAX);
}

/* How many values of an array, which has some, are below `low`. No branch depends on the data. */
static inline uint32_t rank(const st_container *array, uint32_t low)
{
    const uint16_t *values = array->data;
    uint32_t at = 0;

    for (uint32_t count = array->count; count > 1; count -= count / 2)
        at += (values[at + count / 2] < low) * (count / 2);
    return at + (values[at] < low);
}

/* ---- reading ---- */

bool st_container_has(const st_container *container, uint32_t low)
{
    if (!container->data)
        return low - container->first < container->count;
    if (!container->room)
        return ((const uint64_t *)container->data)[low / 64] >> low % 64 & 1;
    uint32_t at = rank(container, low);
    return at < container->count && ((const uint16_t *)container->data)[at] == low;
}

uint32_t st_container_count(const st_container *container, uint32_t from, uint32_t to)
{
    const uint64_t *words = container->data;
    uint32_t count = 0, first = container->first, end = first + container->count;

    if (to - from == ST_CONTAINER_ROWS)
        return container->count;
    if (!words)
        return to <= first || end <= from ? 0 : least(to, end) - (from > first ? from : first);
    if (container->room)
        return rank(container, to) - rank(container, from);
    for (uint32_t at = from / 64; at * 64 < to; at++)
        count += (uint32_t)__builtin_popcountll(words[at] & bits_between(at, from, to));
    return count;
}

uint32_t st_container_read(const st_container *container, uint32_t from, uint64_t *ret_rows, uint32_t room)
{
    const uint64_t *words = container->data;
    const uint16_t *values = container->data;
    uint64_t base = container->key << 16;
    uint32_t count = 0;

    if (!words) {
        uint32_t skipped = from > container->first ? least(from - container->first, container->count) : 0;
        base += container->first + skipped;
        for (room = least(room, container->count - skipped); count < room; count++)
            ret_rows[count] = base + count;
    } else if (container->room) {
        uint32_t skipped = rank(container, from);
        for (room = least(room, container->count - skipped); count < room; count++)
            ret_rows[count] = base + values[skipped + count];
    } else {
        for (uint32_t at = from / 64; at < ST_CONTAINER_WORDS && count < room; at++)
            for (uint64_t word = words[at] & bits_between(at, from, ST_CONTAINER_ROWS); word && count < room;
                 word &= word - 1)
                ret_rows[count++] = base + 64 * at + (uint32_t)__builtin_ctzll(word);
    }
    return count;
}

void st_container_get_bits(const st_container *container, uint64_t words[ST_CONTAINER_WORDS])
{
    const uint16_t *values = container->data;
    uint32_t end = container->first + container->count;

    if (!values)
        for (uint32_t at = container->first / 64; at * 64 < end; at++)
            words[at] |= bits_between(at, container->first, end);
    else if (container->room)
        for (uint32_t i = 0; i < container->count; i++)
            words[values[i] / 64] |= UINT64_C(1) << values[i] % 64;
    else
        for (uint32_t at = 0; at < ST_CONTAINER_WORDS; at++)
            words[at] |= ((const uint64_t *)container->data)[at];
}

/* ---- changing ---- */

static void replace(st_container *container, st_container by)
{
    free(container->data);
    by.key = container->key;
    *container = by;
}

sluice_status st_container_set(st_container *container, const void *data, uint32_t count, sluice_error *err)
{
    uint16_t room = count <= ST_ARRAY_ROWS ? (uint16_t)count : 0;
    size_t bytes = room ? room * sizeof(uint16_t) : BITSET_BYTES;
    void *copy = malloc(bytes);

    if (!copy)
        return pf_fail_memory(err);
    memcpy(copy, data, bytes);
    replace(container, (st_container){.count = count, .room = room});
    container->data = copy;
    return SLUICE_OK;
}

sluice_status st_container_set_bits(st_container *container, const uint64_t words[ST_CONTAINER_WORDS],
                                    sluice_error *err)
{
    uint16_t values[ST_ARRAY_ROWS];
    uint32_t count = 0, first = 0, end = 0;

    for (uint32_t at = 0; at < ST_CONTAINER_WORDS; at++) {
        if (!words[at])
            continue;
        first = count ? first : 64 * at + (uint32_t)__builtin_ctzll(words[at]);
        end = 64 * at + 64 - (uint32_t)__builtin_clzll(words[at]);
        count += (uint32_t)__builtin_popcountll(words[at]);
    }
    if (end - first == count) {
        replace(container, (st_container){.count = count, .first = (uint16_t)first});
        return SLUICE_OK;
    }
    if (count > ST_ARRAY_ROWS)
        return st_container_set(container, words, count, err);
    for (uint32_t at = first / 64, i = 0; at * 64 < end; at++)
        for (uint64_t word = words[at]; word; word &= word - 1)
            values[i++] = (uint16_t)(64 * at + (uint32_t)__builtin_ctzll(word));
    return st_container_set(container, values, count, err);
}

static sluice_status add_through_bits(st_container *container, const st_container *more, sluice_error *err)
{
    uint64_t words[ST_CONTAINER_WORDS] = {0};

    st_container_get_bits(container, words);
    st_container_get_bits(more, words);
    return st_container_set_bits(container, words, err);
}

/* Makes a stretch or a full array, with fewer than ST_ARRAY_ROWS rows, an array with room for more. */
static sluice_status grow_array(st_container *container, sluice_error *err)
{
    uint32_t room = least(container->count + container->count / 2 + 7, ST_ARRAY_ROWS);
    uint16_t *values = realloc(container->data, room * sizeof *values);

    if (!values)
        return pf_fail_memory(err);
    for (uint32_t i = 0; !container->room && i < container->count; i++)
        values[i] = (uint16_t)(container->first + i);
    container->data = values;
    container->room = (uint16_t)room;
    return SLUICE_OK;
}

sluice_status st_container_add(st_container *container, uint32_t low, sluice_error *err)
{
    uint32_t count = container->count;

    if (container->data && !container->room) {
        uint64_t *word = (uint64_t *)container->data + low / 64;
        container->count += !(*word >> low % 64 & 1);
        *word |= UINT64_C(1) << low % 64;
        return SLUICE_OK;
    }
    if (!container->data && (count == 0 || low + 1 == container->first || low == container->first + count)) {
        container->first = (uint16_t)(count ? least(low, container->first) : low);
        container->count++;
        return SLUICE_OK;
    }
    bool appends = container->data && ((const uint16_t *)container->data)[count - 1] < low;
    if (!appends && st_container_has(container, low))
        return SLUICE_OK;
    if (count >= ST_ARRAY_ROWS)
        return add_through_bits(container, &(st_container){.count = 1, .first = (uint16_t)low}, err);
    if (!container->data || count == container->room)
        PF_TRY(grow_array(container, err));
    uint16_t *values = container->data;
    uint32_t at = appends ? count : rank(container, low);
    if (at < count)
        memmove(values + at + 1, values + at, (count - at) * sizeof *values);
    values[at] = (uint16_t)low;
    container->count++;
    return SLUICE_OK;
}

sluice_status st_container_add_all(st_container *container, const st_container *more, sluice_error *err)
{
    uint64_t rows[FEW];

    if (container->count == 0 && more->data)
        return st_container_set(container, more->data, more->count, err);
    if (container->count == 0) {
        replace(container, *more);
        return SLUICE_OK;
    }
    if (more->count > FEW)
        return add_through_bits(container, more, err);
    for (uint32_t i = 0, count = st_container_read(more, 0, rows, FEW); i < count; i++)
        PF_TRY(st_container_add(container, (uint16_t)rows[i], err));
    return SLUICE_OK;
}

static sluice_status remove_through_bits(st_container *container, const st_container *less, sluice_error *err)
{
    uint64_t words[ST_CONTAINER_WORDS] = {0}, removed[ST_CONTAINER_WORDS] = {0};

    st_container_get_bits(container, words);
    st_container_get_bits(less, removed);
    for (uint32_t at = 0; at < ST_CONTAINER_WORDS; at++)
        words[at] &= ~removed[at];
    return st_container_set_bits(container, words, err);
}

sluice_status st_container_remove_all(st_container *container, const st_container *less, sluice_error *err)
{
    uint16_t *values = container->data;
    uint32_t kept = 0;

    if (!container->room || container->count > FEW)
        return remove_through_bits(container, less, err);
    for (uint32_t i = 0; i < container->count; i++)
        if (!st_container_has(less, values[i]))
            values[kept++] = values[i];
    container->count = kept;
    if (kept == 0)
        replace(container, (st_container){0});
    return SLUICE_OK;
}
