#include "platform/arena.h"

#include "platform/check.h"
#include "platform/files/spill.h"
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

#define ALIGNMENT      _Alignof(max_align_t)
#define SMALLEST_BLOCK ((size_t)4000)
#define LARGEST_BLOCK  ((size_t)1 << 20) /* unless one allocation needs more */
#define KEPT_BLOCK     ((size_t)64 << 10)
#define LARGE_ARRAY    ((size_t)32 << 10) /* has a block of its own */

typedef struct pf_arena_block {
    struct pf_arena_block *previous;
    size_t size;
    bool mapped;
    _Alignas(max_align_t) char data[];
} pf_arena_block;

/* A small arena never spills, since it may be reset for each row. */
static pf_arena_block *map_block(const pf_arena *arena, size_t size, bool exact)
{
    pf_arena_budget *budget = arena->budget;
    if (!budget || (!exact && arena->bytes + size <= LARGE_ARRAY) ||
        (budget->heap + size <= budget->heap_limit && !pf_spill_is_due(size)))
        return NULL;
    size += exact ? 0 : KEPT_BLOCK + budget->mapped / 8; /* so that the mappings stay few */
    pf_arena_block *block =
        size <= budget->mapped_limit - budget->mapped ? pf_spill_block(sizeof *block + size, budget->mapped) : NULL;
    budget->refused |= !block;
    if (block) {
        *block = (pf_arena_block){.size = size, .mapped = true};
        budget->mapped += size;
    }
    return block;
}

static pf_arena_block *new_block(pf_arena *arena, size_t size, bool exact)
{
    pf_arena_block *block = map_block(arena, size, exact);
    if (block || (arena->limit && arena->bytes + size > arena->limit) || !(block = malloc(sizeof *block + size)))
        return block;
    *block = (pf_arena_block){.size = size};
    arena->bytes += size;
    if (arena->budget)
        arena->budget->heap += size;
    return block;
}

static void free_block(pf_arena *arena, pf_arena_block *block)
{
    ASAN_UNPOISON_MEMORY_REGION(block->data, block->size); /* a program's own allocator may reuse it */
    if (arena->budget)
        *(block->mapped ? &arena->budget->mapped : &arena->budget->heap) -= block->size;
    if (block->mapped) {
        pf_spill_block_free(block, sizeof *block + block->size);
    } else {
        arena->bytes -= block->size;
        free(block);
    }
}

/* Each block is as large as all earlier ones together, within bounds. */
static bool add_block(pf_arena *arena, size_t needed)
{
    size_t size = arena->bytes < SMALLEST_BLOCK ? SMALLEST_BLOCK : arena->bytes;
    if (arena->budget && arena->block && size > 2 * arena->block->size) /* the rest is in large arrays */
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
