/*
 * Typed arrays on the heap.
 *
 * PF_ARRAY(T) declares a growable array; any struct with `items`, `count` and a size_t `capacity` works too. A zeroed one
 * is empty. Its owner frees `items`, or calls PF_ARRAY_FREE.
 *
 * Sizes are checked: overflow or a lack of memory is RESOURCE_LIMIT and changes nothing. Growing may move the items, so
 * a pushed value must not be read from a pointer into the same array. The macros evaluate their array, pointer and
 * count arguments more than once.
 */
#ifndef PLATFORM_ARRAY_H
#define PLATFORM_ARRAY_H

#include "platform/fail.h"
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define PF_ARRAY(T)                                                                                                    \
    struct {                                                                                                           \
        T *items;                                                                                                      \
        size_t count, capacity;                                                                                        \
    }

typedef int pf_compare_fn(const void *a, const void *b);
int pf_compare_u32(const void *a, const void *b);
int pf_compare_u64(const void *a, const void *b);

/* The functions behind the macros. `items` is the address of the pointer to the first item. */
sluice_status pf_items_new(void *items, size_t count, size_t size, sluice_error *err);
sluice_status pf_items_resize(void *items, size_t count, size_t size, sluice_error *err);
sluice_status pf_items_grow(void *items, size_t *capacity, size_t count, size_t more, size_t size, sluice_error *err);
void pf_items_sort(void *first, size_t count, size_t size, pf_compare_fn *compare);
size_t pf_items_lower_bound(const void *first, size_t count, size_t size, const void *key, pf_compare_fn *compare);

#define PF_ITEM_SIZE(pointer) sizeof(typeof(*(pointer)))

/* Makes room for `more` items after the last one. */
#define PF_ARRAY_RESERVE(array, more, err)                                                                             \
    ((size_t)(more) <= (array)->capacity - (array)->count                                                              \
         ? SLUICE_OK                                                                                                   \
         : pf_items_grow(&(array)->items, &(array)->capacity, (array)->count, (more), PF_ITEM_SIZE((array)->items),    \
                         (err)))
/* The value comes last, so that it may be a compound literal. */
#define PF_ARRAY_PUSH(array, err, ...)                                                                                 \
    (PF_ARRAY_RESERVE(array, 1, err) != SLUICE_OK                                                                      \
         ? SLUICE_RESOURCE_LIMIT                                                                                       \
         : ((array)->items[(array)->count] = (__VA_ARGS__), (array)->count++, SLUICE_OK))
#define PF_ARRAY_EXTEND(array, source, length, err)                                                                    \
    ((length) == 0 ? SLUICE_OK                                                                                         \
     : PF_ARRAY_RESERVE(array, length, err) != SLUICE_OK                                                               \
         ? SLUICE_RESOURCE_LIMIT                                                                                       \
         : (memcpy((array)->items + (array)->count, (source), PF_ITEM_SIZE((array)->items) * (length)),                \
            (array)->count += (length), SLUICE_OK))
#define PF_ARRAY_SORT(array, compare)                                                                                  \
    pf_items_sort((array)->items, (array)->count, PF_ITEM_SIZE((array)->items), (compare))
/* In a sorted array, the index of the first item for which compare(key, item) <= 0; `count` if there is none. */
#define PF_ARRAY_LOWER_BOUND(array, key, compare)                                                                      \
    pf_items_lower_bound((array)->items, (array)->count, PF_ITEM_SIZE((array)->items), (key), (compare))
#define PF_ARRAY_FREE(array) (free((array)->items), (array)->items = NULL, (array)->count = 0, (array)->capacity = 0)

/* For a plain pointer and count, without a capacity. */

/* Sets `pointer` to `count` zeroed items. It is not NULL even if `count` is 0. */
#define PF_NEW(pointer, count, err)    pf_items_new(&(pointer), (count), PF_ITEM_SIZE(pointer), (err))
#define PF_RESIZE(pointer, count, err) pf_items_resize(&(pointer), (count), PF_ITEM_SIZE(pointer), (err))
/* Reallocates on every call, so it suits only lists that stay short. */
#define PF_APPEND(pointer, count, err, ...)                                                                            \
    (PF_RESIZE(pointer, (size_t)(count) + 1, err) != SLUICE_OK                                                         \
         ? SLUICE_RESOURCE_LIMIT                                                                                       \
         : ((pointer)[count] = (__VA_ARGS__), (count)++, SLUICE_OK))

#endif
