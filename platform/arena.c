#include "platform/arena.h"

#include "platform/check.h"
#include "platform/ledger.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#define RED_ZONE 16
#else
#define ASAN_POISON_MEMORY_REGION(bytes, length)   ((void)0)
#define ASAN_UNPOISON_MEMORY_REGION(bytes, length) ((void)0)
#define RED_ZONE                                   0
#endif

#define ALIGNMENT      alignof(max_align_t)
#define SMALLEST_BLOCK ((size_t)4000)
#define LARGEST_BLOCK  ((size_t)1 << 20) /* unless one allocation needs more */
#define KEPT_BLOCK     ((size_t)64 << 10)
#define LARGE_ARRAY    ((size_t)32 << 10) /* has a block of its own */

typedef struct pf_arena_block {
    struct pf_arena_block *previous;
    size_t size;
    bool mapped;
    alignas(max_align_t) char data[];
} pf_arena_block;

static bool spills(const pf_arena *arena)
{
    return arena->budget && pf_budget_spills(arena->budget);
}

/* A small arena never spills, since it may be reset for each row. Files grow, so that the mappings stay few. A block that
 * cannot have a file comes from the heap. */
static pf_arena_block *new_block(pf_arena *arena, size_t size, bool exact)
{
    pf_budget *budget = arena->budget;
    const size_t bytes = sizeof(pf_arena_block) + size;
    pf_extent extent = {0};
    if ((exact || arena->bytes + size > LARGE_ARRAY) && spills(arena))
        extent = pf_budget_map_block(budget, bytes, exact ? 0 : KEPT_BLOCK + budget->mapped / 8);
    if (!extent.data && (!arena->limit || arena->bytes + size <= arena->limit))
        extent = budget ? pf_budget_allocate_block(budget, bytes) : (pf_extent){malloc(bytes), bytes, false};
    pf_arena_block *block = extent.data;
    if (block) {
        *block = (pf_arena_block){.size = extent.bytes - sizeof *block, .mapped = extent.mapped};
        arena->bytes += extent.mapped ? 0 : size;
    } else if (budget) {
        pf_budget_note_denial(budget, size);
    }
    return block;
}

static void free_block(pf_arena *arena, pf_arena_block *block)
{
    ASAN_UNPOISON_MEMORY_REGION(block->data, block->size); /* a program's own allocator may reuse it */
    arena->bytes -= block->mapped ? 0 : block->size;
    if (arena->budget)
        pf_extent_free(arena->budget, &(pf_extent){block, sizeof *block + block->size, block->mapped});
    else
        free(block);
}

/* Each block is as large as all earlier ones together, within bounds. */
static bool add_block(pf_arena *arena, size_t needed)
{
    size_t size = arena->bytes < SMALLEST_BLOCK ? SMALLEST_BLOCK : arena->bytes;
    if (arena->block && size > 2 * arena->block->size && spills(arena)) /* the rest is in large arrays */
        size = 2 * arena->block->size;
    if (size > LARGEST_BLOCK)
        size = LARGEST_BLOCK;
    pf_arena_block *block = new_block(arena, size < needed ? needed : size, false);
    if (!block)
        return false;
    block->previous = arena->block;
    ASAN_POISON_MEMORY_REGION(block->data, block->size);
    arena->block = block;
    arena->used = 0;
    return true;
}

void *pf_arena_alloc(pf_arena *arena, size_t count, size_t size)
{
    size_t length;
    if (pf_mul_size(count, size, &length) && length < SIZE_MAX / 4) {
        size_t padded = (length + RED_ZONE + ALIGNMENT - 1) & ~(ALIGNMENT - 1);
        if ((arena->block && padded <= arena->block->size - arena->used) || add_block(arena, padded)) {
            char *bytes = arena->block->data + arena->used;
            arena->used += padded;
            ASAN_UNPOISON_MEMORY_REGION(bytes, length);
            return memset(bytes, 0, length);
        }
    }
    arena->failed = true;
    return NULL;
}

/* Its block goes behind the newest, which small allocations continue to fill. That one is never empty, so `used` still
 * shows that the arena holds something. */
static void *alloc_large(pf_arena *arena, size_t bytes)
{
    pf_arena_block *block = pf_arena_alloc(arena, 1, 1) ? new_block(arena, bytes, true) : NULL;
    if (!block)
        return NULL;
    block->previous = arena->block->previous;
    arena->block->previous = block;
    return block->data;
}

void pf_arena_drop(pf_arena *arena, void *items, size_t bytes)
{
    if (bytes < LARGE_ARRAY)
        return;
    pf_arena_block **link = &arena->block->previous;
    while ((*link)->data != items)
        link = &(*link)->previous;
    pf_arena_block *block = *link;
    PF_ALWAYS(block->size == bytes);
    *link = block->previous;
    free_block(arena, block);
}

bool pf_arena_grow(pf_arena *arena, void *items, size_t *capacity, size_t count, size_t more, size_t size)
{
    size_t wanted, bytes;
    void *old, *grown = NULL;
    PF_ASSERT(count <= *capacity);
    const bool fits = pf_add_size(count, more, &wanted);
    wanted = wanted > 2 * *capacity ? wanted : 2 * *capacity;
    const size_t limit = arena->limit;
    arena->limit += limit && limit < SIZE_MAX / 2 ? *capacity * size : 0; /* the old items are about to go */
    if (fits && pf_mul_size(wanted, size, &bytes) && bytes < SIZE_MAX / 4)
        grown = bytes < LARGE_ARRAY ? pf_arena_alloc(arena, 1, bytes) : alloc_large(arena, bytes);
    arena->limit = limit;
    if (!grown) {
        arena->failed = true;
        return false;
    }
    memcpy(&old, items, sizeof old);
    if (count > 0)
        memcpy(grown, old, count * size);
    pf_arena_drop(arena, old, *capacity * size);
    memcpy(items, &grown, sizeof grown);
    *capacity = wanted;
    return true;
}

void *pf_arena_copy(pf_arena *arena, const void *bytes, size_t length)
{
    void *copy = pf_arena_alloc(arena, length < SIZE_MAX ? length + 1 : length, 1);
    return copy && length ? memcpy(copy, bytes, length) : copy;
}

char *pf_arena_vformat(pf_arena *arena, const char *fmt, va_list args)
{
    va_list measured;
    va_copy(measured, args);
    int length = vsnprintf(NULL, 0, fmt, measured);
    va_end(measured);
    char *text = pf_arena_alloc(arena, length < 0 ? SIZE_MAX : (size_t)length + 1, 1);
    if (text)
        (void)vsnprintf(text, (size_t)length + 1, fmt, args);
    return text;
}

char *pf_arena_format(pf_arena *arena, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    char *text = pf_arena_vformat(arena, fmt, args);
    va_end(args);
    return text;
}

static void release(pf_arena *arena, size_t keep_up_to)
{
    pf_arena_block *kept = NULL;
    for (pf_arena_block *block = arena->block, *previous; block; block = previous) {
        previous = block->previous;
        if (!kept && keep_up_to && block->size <= keep_up_to && !block->mapped) {
            kept = block;
            kept->previous = NULL;
            ASAN_POISON_MEMORY_REGION(kept->data, kept->size);
        } else {
            free_block(arena, block);
        }
    }
    *arena = (pf_arena){.block = kept, .bytes = kept ? kept->size : 0, .limit = arena->limit, .budget = arena->budget};
}

void pf_arena_reset(pf_arena *arena)
{
    if (arena->block || arena->failed)
        release(arena, KEPT_BLOCK);
}

void pf_arena_free(pf_arena *arena)
{
    release(arena, 0);
}
