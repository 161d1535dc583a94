/*
 * See spill.h. A file's space is allocated before it is mapped, so a full disk fails the allocation instead of raising
 * SIGBUS later. In builds with failpoints, SLUICE_TEST_BULK spills every block that may.
 */
#include "platform/files/spill.h"
#include "platform/files/shared_scratch.h"
#include "platform/files/user_tree.h"
#include "platform/process/memory.h"
#include "platform/volume/allowance.h"
#include "platform/volume/free_space.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>

#define BLOCKS_MAX  4096u
#define PAGE        4096u
#define RESERVE_MAX (UINT64_C(128) << 20) /* of the bound, for blocks that cannot spill */
#define HEAP_BYTES  ((size_t)12 << 20)    /* of a work area, at most */

static struct spilled {
    void *data;
    size_t bytes;
} blocks[BLOCKS_MAX];
unsigned pf_spilled_blocks;
static bool spills;
static size_t heap_block_max;

void pf_spill_allow(bool allowed)
{
    spills = allowed;
    heap_block_max = SIZE_MAX;
}

void pf_spill_above(size_t bytes)
{
    heap_block_max = bytes;
}

/* Asks the kernel, which enforces the bound. */
static bool bound_has_room(size_t bytes)
{
    size_t wanted = bytes + pf_memory_part(2, 0, RESERVE_MAX);
    void *probe = mmap(NULL, wanted, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    return probe != MAP_FAILED && munmap(probe, wanted) == 0;
}

static bool heap_has_room(size_t bytes)
{
#if SLUICE_FAILPOINTS
    if (getenv("SLUICE_TEST_BULK"))
        return false;
#endif
    return bytes <= heap_block_max && bound_has_room(bytes);
}

bool pf_spill_is_due(size_t bytes)
{
    return pf_memory_share() != PF_MEMORY_UNBOUND && !bound_has_room(bytes);
}

/* `room`: the free bytes that the disk must have. */
static void *map_file(size_t bytes, uint64_t room)
{
    pf_scratch *file = NULL;
    void *data = MAP_FAILED;
    if (!pf_allowance_reserve(bytes))
        return NULL;
    if (pf_scratch_open(&file, NULL) == SLUICE_OK && pf_descriptor_free_bytes(pf_scratch_descriptor(file)) >= room &&
        posix_fallocate(pf_scratch_descriptor(file), 0, (off_t)bytes) == 0)
        data = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, pf_scratch_descriptor(file), 0);
    pf_scratch_close(file);
    if (data != MAP_FAILED)
        return data;
    pf_allowance_release(bytes);
    return NULL;
}

/* The allowance of a hosted read counts nothing, so the quota is checked here too. */
void *pf_spill_block(size_t bytes, size_t held)
{
    const uint64_t quota = pf_allowance_quota();
    return quota && held + bytes > quota ? NULL : map_file(bytes, held + 2 * bytes);
}

void pf_spill_block_free(void *block, size_t bytes)
{
    (void)munmap(block, bytes);
    pf_allowance_release(bytes);
}

void *pf_spill_take(size_t bytes)
{
    if (!spills || bytes > INT64_MAX || pf_spilled_blocks == BLOCKS_MAX || heap_has_room(bytes))
        return NULL;
    void *data = map_file(bytes, 0);
    if (data)
        blocks[pf_spilled_blocks++] = (struct spilled){data, bytes};
    return data;
}

static struct spilled *find(const void *block)
{
    for (unsigned i = (uintptr_t)block % PAGE == 0 ? pf_spilled_blocks : 0; i-- > 0;)
        if (blocks[i].data == block)
            return &blocks[i];
    return NULL;
}

size_t pf_spill_size(const void *block)
{
    const struct spilled *found = find(block);
    return found ? found->bytes : 0;
}

bool pf_spill_free(void *block)
{
    struct spilled *found = find(block);
    if (!found)
        return false;
    pf_spill_block_free(found->data, found->bytes);
    *found = blocks[--pf_spilled_blocks];
    return true;
}

sluice_status pf_spill_map(size_t bytes, void **ret_memory, sluice_error *err)
{
    pf_scratch *file = NULL;
    PF_TRY(pf_scratch_open(&file, err));
    int fd = pf_scratch_descriptor(file), error_number = posix_fallocate(fd, 0, (off_t)bytes); /* else SIGBUS if full */
    void *memory = error_number ? NULL : mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (memory == MAP_FAILED)
        error_number = errno;
    pf_scratch_close(file);
    if (error_number)
        return pf_fail_errno(err, error_number, "a temporary file in TMPDIR");
    *ret_memory = memory;
    return SLUICE_OK;
}

sluice_status pf_scratch_map(const pf_scratch *scratch, size_t bytes, void **ret_memory, sluice_error *err)
{
    void *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, pf_scratch_descriptor(scratch), 0);

    if (memory == MAP_FAILED)
        return pf_fail_errno(err, errno, "a temporary file in TMPDIR");
    *ret_memory = memory;
    return SLUICE_OK;
}

void pf_spill_unmap(void *memory, size_t bytes)
{
    if (memory)
        (void)munmap(memory, bytes);
}

sluice_status pf_work_area_new(size_t bytes, void **ret_area, sluice_error *err)
{
    if (bytes > HEAP_BYTES)
        return pf_spill_map(bytes, ret_area, err);
    return (*ret_area = calloc(bytes + 1, 1)) ? SLUICE_OK : pf_fail_memory(err);
}

void pf_work_area_free(void *area, size_t bytes)
{
    if (bytes > HEAP_BYTES)
        pf_spill_unmap(area, bytes);
    else
        free(area);
}
