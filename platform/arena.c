#include "platform/arena.h"

#include "platform/check.h"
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

typedef struct pf_arena_block {
    struct pf_arena_block *previous;
    size_t size;
    _Alignas(max_align_t) char data[];
} pf_arena_block;

/* Each block is as large as all earlier ones together, within bounds. */
static bool add_block(pf_arena *arena, size_t needed)
{
    size_t size = arena->bytes < SMALLEST_BLOCK ? SMALLEST_BLOCK : arena->bytes;
    if (size > LARGEST_BLOCK)
        size = LARGEST_BLOCK;
    if (size < needed)
        size = needed;
    if (arena->limit && arena->bytes + size > arena->limit)
        return false;
    pf_arena_block *block = malloc(sizeof *block + size);
    if (!block)
        return false;
    block->previous = arena->block;
    block->size = size;
    ASAN_POISON_MEMORY_REGION(block->data, size);
    arena->block = block;
    arena->used = 0;
    arena->bytes += size;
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
        if (!kept && keep_up_to && block->size <= keep_up_to) {
            kept = block;
            kept->previous = NULL;
            ASAN_POISON_MEMORY_REGION(kept->data, kept->size);
        } else {
            ASAN_UNPOISON_MEMORY_REGION(block->data, block->size); /* a program's own allocator may reuse it */
            free(block);
        }
    }
    *arena = (pf_arena){.block = kept, .bytes = kept ? kept->size : 0, .limit = arena->limit};
}

void pf_arena_reset(pf_arena *arena)
{
    release(arena, KEPT_BLOCK);
}

void pf_arena_free(pf_arena *arena)
{
    release(arena, 0);
}
