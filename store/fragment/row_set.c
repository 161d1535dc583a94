/*
 * Row sets: Roaring bitmaps of 64-bit rows, as one sorted array of containers.
 *
 * CRoaring is not used because it aborts the process when an allocation fails. Here that is RESOURCE_LIMIT, and the set
 * stays valid, with a part of the change.
 */
#include "store/fragment/row_set.h"

#include "platform/array.h"
#include "platform/check.h"

#include <stdlib.h>
#include <string.h>

sluice_status st_row_set_new(st_row_set **ret_set, sluice_error *err)
{
    *ret_set = calloc(1, sizeof **ret_set);
    return *ret_set ? SLUICE_OK : pf_fail_memory(err);
}

void st_row_set_free(st_row_set *set)
{
    if (!set)
        return;
    for (size_t i = 0; i < set->count; i++)
        free(set->containers[i].data);
    free(set->containers);
    free(set);
}

/* The first container whose key is at least `key`. */
static inline size_t seek(const st_row_set *set, uint64_t key)
{
    const st_container *containers = set->containers;

    if (set->count == 0)
        return 0;
    size_t at = key - containers->key; /* its place, if none before it is missing */
    if (at < set->count && containers[at].key == key)
        return at;
    at = 0;
    for (size_t count = set->count; count > 1; count -= count / 2)
        at += (containers[at + count / 2].key < key) * (count / 2);
    return at + (containers[at].key < key);
}

static inline st_container *find(const st_row_set *set, uint64_t key)
{
    size_t at = seek(set, key);
    return at < set->count && set->containers[at].key == key ? &set->containers[at] : NULL;
}

static void get_bits(const st_row_set *set, uint64_t key, uint64_t words[ST_CONTAINER_WORDS])
{
    const st_container *container = find(set, key);
    memset(words, 0, ST_CONTAINER_WORDS * sizeof *words);
    if (container)
        st_container_get_bits(container, words);
}

/* ---- changing ---- */

/* The containers have ascending keys that the set lacks. It owns their data unless this fails. */
static sluice_status insert_all(st_row_set *set, const st_container *more, size_t count, sluice_error *err)
{
    const size_t total = set->count + count;
    if (total > set->capacity) {
        PF_TRY(PF_RESIZE(set->containers, set->capacity + total, err));
        set->capacity += total;
    }
    for (; count > 0; count--) { /* from the back, so that each container moves once */
        const size_t at = seek(set, more[count - 1].key);
        memmove(set->containers + at + count, set->containers + at, (set->count - at) * sizeof *more);
        set->containers[at + count - 1] = more[count - 1];
        set->rows += more[count - 1].count;
        set->count = at;
    }
    set->count = total;
    return SLUICE_OK;
}

static sluice_status insert(st_row_set *set, st_container container, sluice_error *err)
{
    const sluice_status status = insert_all(set, &container, 1, err);
    if (status != SLUICE_OK)
        free(container.data);
    return status;
}

sluice_status st_row_set_push(st_row_set *set, st_container container, sluice_error *err)
{
    PF_ASSERT(container.count > 0 && seek(set, container.key) == set->count);
    return insert(set, container, err);
}

/* Adds a container's rows under its key. */
static sluice_status unite(st_row_set *set, st_container more, sluice_error *err)
{
    st_container *container = find(set, more.key), copy = {.key = more.key};

    if (more.count == 0)
        return SLUICE_OK;
    if (!container) {
        PF_TRY(st_container_add_all(&copy, &more, err));
        return insert(set, copy, err);
    }
    set->rows -= container->count;
    sluice_status status = st_container_add_all(container, &more, err);
    set->rows += container->count;
    return status;
}

static sluice_status add_bits(st_row_set *set, uint64_t key, const uint64_t words[ST_CONTAINER_WORDS],
                              sluice_error *err)
{
    st_container more = {.key = key};
    PF_TRY(st_container_set_bits(&more, words, err));
    sluice_status status = unite(set, more, err);
    free(more.data);
    return status;
}

/* Adds the missing containers of the leading rows that ascend, each with its first row. Row ids that statements choose
 * are scattered, and inserting their containers one by one would move the array for each. */
static sluice_status add_containers(st_row_set *set, const uint64_t *rows, uint64_t count, sluice_error *err)
{
    st_container more[ST_ROW_WINDOW];
    size_t missing = 0;
    for (uint64_t i = 0; i < count && missing < ST_ROW_WINDOW && (i == 0 || rows[i] >= rows[i - 1]); i++)
        if ((i == 0 || rows[i] >> 16 != rows[i - 1] >> 16) && !find(set, rows[i] >> 16))
            more[missing++] = (st_container){.key = rows[i] >> 16, .count = 1, .first = (uint16_t)rows[i]};
    return insert_all(set, more, missing, err);
}

sluice_status st_row_set_add_many(st_row_set *set, const uint64_t *rows, uint64_t count, sluice_error *err)
{
    sluice_status status = SLUICE_OK;

    for (uint64_t i = 0; i < count && status == SLUICE_OK;) {
        uint64_t key = rows[i] >> 16;
        st_container *container = find(set, key);
        if (!container) {
            status = add_containers(set, rows + i, count - i, err);
            i++;
            continue;
        }
        set->rows -= container->count;
        for (; i < count && rows[i] >> 16 == key && status == SLUICE_OK; i++)
            status = st_container_add(container, (uint16_t)rows[i], err);
        set->rows += container->count;
    }
    return status;
}

sluice_status st_row_set_add(st_row_set *set, uint64_t row, sluice_error *err)
{
    return st_row_set_add_many(set, &row, 1, err);
}

sluice_status st_row_set_add_range(st_row_set *set, uint64_t first, uint64_t count, sluice_error *err)
{
    while (count > 0) {
        uint32_t room = ST_CONTAINER_ROWS - (uint16_t)first, rows = count < room ? (uint32_t)count : room;
        PF_TRY(unite(set, (st_container){.key = first >> 16, .count = rows, .first = (uint16_t)first}, err));
        first += rows;
        count -= rows;
    }
    return SLUICE_OK;
}

sluice_status st_row_set_add_part(st_row_set *set, uint32_t high, const st_row_set *from, uint32_t from_high,
                                  sluice_error *err)
{
    /* Sought by key each time: the two sets may be one. */
    for (uint64_t key = (uint64_t)from_high << 16; set != from || high != from_high; key++) {
        size_t at = seek(from, key);
        if (at == from->count || from->containers[at].key >> 16 != from_high)
            break;
        st_container more = from->containers[at];
        key = more.key;
        more.key = (uint64_t)high << 16 | (uint16_t)key;
        PF_TRY(unite(set, more, err));
    }
    return SLUICE_OK;
}

sluice_status st_row_set_add_set(st_row_set *set, const st_row_set *more, sluice_error *err)
{
    for (size_t i = 0; set != more && i < more->count; i++)
        PF_TRY(unite(set, more->containers[i], err));
    return SLUICE_OK;
}

/* Adds [start, start + rows) of another set as the first rows of the container `key`. */
static sluice_status add_shifted_bits(st_row_set *set, uint64_t key, const st_row_set *from, uint64_t start,
                                      uint32_t rows, sluice_error *err)
{
    uint64_t both[2 * ST_CONTAINER_WORDS], words[ST_CONTAINER_WORDS] = {0};
    const uint64_t *source = both + (uint16_t)start / 64;

    get_bits(from, start >> 16, both);
    get_bits(from, (start >> 16) + 1, both + ST_CONTAINER_WORDS);
    for (uint32_t at = 0; at * 64 < rows; at++)
        words[at] = source[at] >> start % 64 | source[at + 1] << 1 << (63 - start % 64);
    if (rows % 64)
        words[rows / 64] &= ~(UINT64_MAX << rows % 64);
    return add_bits(set, key, words, err);
}

sluice_status st_row_set_add_shifted(st_row_set *set, const st_row_set *from, uint64_t first, uint64_t count,
                                     sluice_error *err)
{
    uint64_t window[ST_ROW_WINDOW], at = 0;

    while (at < count && st_row_set_read(from, first + at, window, 1) > 0 && window[0] - first < count) {
        at = (window[0] - first) / ST_CONTAINER_ROWS * ST_CONTAINER_ROWS;
        uint32_t rows = count - at < ST_CONTAINER_ROWS ? (uint32_t)(count - at) : ST_CONTAINER_ROWS;
        uint64_t present = st_row_set_count_range(from, first + at, rows);
        if (present == rows) { /* as for each fragment that an update by column replaces */
            PF_TRY(st_row_set_add_range(set, at, rows, err));
        } else if (present > ST_ROW_WINDOW) {
            PF_TRY(add_shifted_bits(set, at >> 16, from, first + at, rows, err));
        } else {
            present = st_row_set_read(from, first + at, window, (uint32_t)present);
            for (uint32_t i = 0; i < present; i++)
                window[i] -= first;
            PF_TRY(st_row_set_add_many(set, window, present, err));
        }
        at += rows;
    }
    return SLUICE_OK;
}

sluice_status st_row_set_remove_set(st_row_set *set, const st_row_set *less, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    size_t kept = 0;

    set->rows = 0;
    for (size_t i = 0; i < set->count; i++) {
        st_container container = set->containers[i];
        const st_container *removed = find(less, container.key);
        if (removed && status == SLUICE_OK)
            status = st_container_remove_all(&container, removed, err);
        set->rows += container.count;
        if (container.count > 0)
            set->containers[kept++] = container;
    }
    set->count = kept;
    return status;
}

sluice_status st_row_set_pack(st_row_set *set, sluice_error *err)
{
    uint64_t words[ST_CONTAINER_WORDS], first = 0;

    for (size_t i = 0; i < set->count; i++) {
        st_container *container = &set->containers[i];
        (void)st_container_read(container, 0, &first, 1);
        if (!container->data || !st_container_has(container, (uint16_t)first + container->count - 1) ||
            st_row_set_count_range(set, first, container->count) < container->count)
            continue;
        get_bits(set, container->key, words);
        PF_TRY(st_container_set_bits(container, words, err));
    }
    return SLUICE_OK;
}

/* ---- reading ---- */

bool st_row_set_contains(const st_row_set *set, uint64_t row)
{
    const st_container *container = set ? find(set, row >> 16) : NULL;
    return container && st_container_has(container, (uint16_t)row);
}

bool st_row_set_equal(const st_row_set *a, const st_row_set *b)
{
    uint64_t words[ST_CONTAINER_WORDS], others[ST_CONTAINER_WORDS];
    bool equal = st_row_set_count(a) == st_row_set_count(b);

    for (size_t i = 0; equal && a && i < a->count; i++) {
        get_bits(a, a->containers[i].key, words);
        get_bits(b, a->containers[i].key, others);
        equal = memcmp(words, others, sizeof words) == 0;
    }
    return equal;
}

uint64_t st_row_set_count(const st_row_set *set)
{
    return set ? set->rows : 0;
}

uint64_t st_row_set_count_range(const st_row_set *set, uint64_t first, uint64_t count)
{
    uint64_t sum = 0;

    if (!set || !count)
        return 0;
    uint64_t last = count - 1 <= UINT64_MAX - first ? first + (count - 1) : UINT64_MAX;
    for (size_t i = seek(set, first >> 16); i < set->count && set->containers[i].key <= last >> 16; i++) {
        const st_container *container = &set->containers[i];
        sum += st_container_count(container, container->key == first >> 16 ? (uint16_t)first : 0,
                                  container->key == last >> 16 ? (uint16_t)last + 1u : ST_CONTAINER_ROWS);
    }
    return sum;
}

uint32_t st_row_set_read(const st_row_set *set, uint64_t first, uint64_t *ret_rows, uint32_t room)
{
    uint32_t count = 0;

    PF_ALWAYS(room <= ST_ROW_WINDOW);
    if (!set)
        return 0;
    for (size_t i = seek(set, first >> 16); i < set->count && count < room; i++) {
        const st_container *container = &set->containers[i];
        count += st_container_read(container, container->key == first >> 16 ? (uint16_t)first : 0, ret_rows + count,
                                   room - count);
    }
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
