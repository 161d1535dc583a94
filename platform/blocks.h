/*
 * Large blocks of memory that are filled at once, and that a worker reuses from task to task.
 *
 * The allocator returns a large block to the kernel, which must clear it for the next task. That can take as long as
 * sorting its content.
 */
#ifndef PLATFORM_BLOCKS_H
#define PLATFORM_BLOCKS_H

#include <stddef.h>

/* Allows this process, which has one thread, to keep so many bytes of freed blocks. 0, the default, frees them all. */
void pf_blocks_keep(size_t bytes);
/* Uninitialized; NULL without memory. */
void *pf_block_take(size_t bytes);
/* `bytes` as it was taken. NULL is allowed. */
void pf_block_give(void *block, size_t bytes);

#endif
