/*
 * A binary heap in an array, for k-way merges and heapsort. It is a macro so that comparisons and moves are inlined:
 * merges call it once per row.
 */
#ifndef STORE_FRAGMENT_HEAP_H
#define STORE_FRAGMENT_HEAP_H

#include <stddef.h>

/* Defines two functions over arrays of `type`, whose root is the first item by `bool before(const type *, const type *)`:
 *   name_build(items, count)     orders the array as a heap
 *   name_sift(items, count, at)  restores the order after items[at] was replaced by a later one; at < count */
#define ST_DEFINE_HEAP(name, type, before)                                                                             \
    static inline void name##_sift(type items[], size_t count, size_t at)                                              \
    {                                                                                                                  \
        type moving = items[at];                                                                                       \
        for (size_t child; (child = 2 * at + 1) < count; at = child) {                                                 \
            child += child + 1 < count && before(&items[child + 1], &items[child]);                                    \
            if (!before(&items[child], &moving))                                                                       \
                break;                                                                                                 \
            items[at] = items[child];                                                                                  \
        }                                                                                                              \
        items[at] = moving;                                                                                            \
    }                                                                                                                  \
    static inline void name##_build(type items[], size_t count)                                                        \
    {                                                                                                                  \
        for (size_t at = count / 2; at > 0; at--)                                                                      \
            name##_sift(items, count, at - 1);                                                                         \
    }

#endif
