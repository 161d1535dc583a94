/*
 * Spilling the heap: large blocks that would use up the process's memory bound (memory.h) become mappings of unnamed
 * temporary files, which the kernel pages in and out. It is for jobs whose data is small as a rule, and is accessed at
 * random. Callers use malloc and free as always.
 *
 * Together they must fit into the process's disk allowance (allowance.h).
 * Only a process of one thread may allow it. A forked child shares the blocks that it inherits, and must not write to them.
 */
#ifndef PLATFORM_FILES_SPILL_H
#define PLATFORM_FILES_SPILL_H

#include <sluice/error.h>
#include <stddef.h>

#define PF_SPILL_LEAST ((size_t)64 << 10) /* smaller blocks never spill */

#define PF_SPILL_HINT "increase --memory, or make room for temporary files in TMPDIR (default /var/tmp)"

void pf_spill_allow(bool allowed); /* blocks that have spilled stay valid in any case */
/* Until the next pf_spill_allow, blocks above this size spill even if the heap has room. For a process that is going to
 * fork: a block of the heap counts again in each child. */
void pf_spill_above(size_t bytes);

/* For arenas, in any thread: a mapped temporary file. NULL if it cannot be made, or if with the `held` bytes of the
 * caller's others it would exceed the graph's quota or the space that stays free on its disk. */
void *pf_spill_block(size_t bytes, size_t held);
void pf_spill_block_free(void *block, size_t bytes);
/* Would so much more heap bring the process near its memory bound? */
bool pf_spill_is_due(size_t bytes);

/* Zeroed memory, which the caller frees with the same size. A large area is backed by a temporary file, so that no memory
 * limit counts it. */
sluice_status pf_work_area_new(size_t bytes, void **ret_area, sluice_error *err);
void pf_work_area_free(void *area, size_t bytes); /* NULL allowed */

/* For allocation.c. */
extern unsigned pf_spilled_blocks;
/* Zeroed and aligned to a page. NULL: the heap has room, or no file could be made. */
void *pf_spill_take(size_t bytes);
/* The bytes of a block, if it has spilled; else 0. */
size_t pf_spill_size(const void *block);
/* False: it is a block of the heap. */
bool pf_spill_free(void *block);

#endif
