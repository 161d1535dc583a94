/*
 * An arena: many small allocations that are released together. A zeroed one is empty. One thread uses it at a time.
 *
 * Blocks that grow with the number of rows belong on the heap (platform/array.h), where they can be freed early,
 * unless they are to spill: an arena with a budget counts in a ledger, which may give it mapped temporary files (ledger.h).
 * Under AddressSanitizer the bytes around each allocation, and all released bytes, are poisoned.
 */
#ifndef PLATFORM_ARENA_H
#define PLATFORM_ARENA_H

#include "platform/fail.h"
#include <stdarg.h>
#include <stddef.h>

typedef struct pf_arena {
    struct pf_arena_block *block; /* the newest */
    size_t used;                  /* bytes of that block */
    size_t bytes;                 /* taken from the heap, in all blocks */
    size_t limit;                 /* of `bytes`; 0: none */
    bool failed;                  /* an allocation has returned NULL since the last reset */
    struct pf_budget *budget;     /* may be NULL; set it while the arena is empty */
} pf_arena;

/* `count` zeroed items, aligned for any type. NULL on overflow, at the limit or without memory; never because `count`
 * is 0. */
void *pf_arena_alloc(pf_arena *arena, size_t count, size_t size);
/* A copy, followed by a zero byte. NULL as above. */
void *pf_arena_copy(pf_arena *arena, const void *bytes, size_t length);
char *pf_arena_format(pf_arena *arena, const char *fmt, ...) PF_PRINTF(2, 3);
char *pf_arena_vformat(pf_arena *arena, const char *fmt, va_list args) PF_PRINTF(2, 0);
/* Sets `pointer` to `count` zeroed items, or fails with RESOURCE_LIMIT. */
#define PF_ARENA_NEW(arena, pointer, count, err)                                                                       \
    (((pointer) = pf_arena_alloc((arena), (count), sizeof(typeof(*(pointer))))) ? SLUICE_OK : pf_fail_memory(err))

/* PF_ARRAY_RESERVE for an array whose items only this macro allocates. They are not zeroed. The memory that a large array
 * outgrows is released at once. */
#define PF_ARENA_RESERVE(arena, array, more, err)                                                                      \
    ((size_t)(more) <= (array)->capacity - (array)->count ||                                                           \
             pf_arena_grow((arena), &(array)->items, &(array)->capacity, (array)->count, (more),                       \
                           sizeof *(array)->items)                                                                     \
         ? SLUICE_OK                                                                                                   \
         : pf_fail_memory(err))
bool pf_arena_grow(pf_arena *arena, void *items, size_t *capacity, size_t count, size_t more, size_t size);
/* Releases the items of such an array early, if they are large. `bytes`: of its capacity. */
void pf_arena_drop(pf_arena *arena, void *items, size_t bytes);

/* Releases all allocations, but keeps one small block for the next ones. */
void pf_arena_reset(pf_arena *arena);
/* Releases everything. The arena keeps its limit and budget, and may be used again. */
void pf_arena_free(pf_arena *arena);

#endif
