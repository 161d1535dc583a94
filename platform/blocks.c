/* See blocks.h. */
#include "platform/blocks.h"
#include "platform/process/memory.h"
#include <stdlib.h>

#define KEPT  4u
#define LARGE ((size_t)4 << 20)

static struct kept_block {
    void *data;
    size_t bytes;
} kept[KEPT];
static size_t kept_max; /* for each */

/* Whole multiples, so that tasks of nearly equal size share their blocks. */
static size_t rounded(size_t bytes)
{
    return bytes < LARGE || bytes > kept_max ? bytes : (bytes + LARGE - 1) / LARGE * LARGE;
}

void pf_blocks_keep(size_t bytes)
{
    for (unsigned i = 0; i < KEPT; i++) {
        free(kept[i].data);
        kept[i] = (struct kept_block){0};
    }
    kept_max = bytes / KEPT;
}

void *pf_block_take(size_t bytes)
{
    for (unsigned i = 0; bytes >= LARGE && i < KEPT; i++)
        if (kept[i].bytes >= rounded(bytes)) {
            void *block = kept[i].data;
            kept[i] = (struct kept_block){0};
            return block;
        }
    void *block = malloc(rounded(bytes));
    if (block && bytes > kept_max) /* large pages pay only for a block that is filled once */
        pf_memory_to_fill(block, bytes);
    return block;
}

void pf_block_give(void *block, size_t bytes)
{
    struct kept_block *smallest = kept;
    for (unsigned i = 1; i < KEPT; i++)
        smallest = kept[i].bytes < smallest->bytes ? &kept[i] : smallest;
    if (!block || bytes < LARGE || bytes > kept_max || smallest->bytes >= bytes) {
        free(block);
        return;
    }
    free(smallest->data);
    *smallest = (struct kept_block){block, rounded(bytes)};
}
