/* See platform/linux/file_memory.h. */
#include "platform/linux/file_memory.h"
#include "platform/check.h"
#include "platform/test_clock.h"
#include "platform/volume/volume_posix.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <linux/magic.h>
#include <sched.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#define MAPPED_BYTES (PF_MEMORY_BLOCKS * PF_MEMORY_BLOCK)
#define PERIOD_MS    100

/* An overlay does not show what lies below it. On XFS, `cp` makes files share their blocks. */
static int choose_allocation(int fd)
{
    struct statfs disk;
    if (fstatfs(fd, &disk) != 0)
        return -1;
    if (disk.f_type == XFS_SUPER_MAGIC)
        return FALLOC_FL_UNSHARE_RANGE;
    return disk.f_type == EXT4_SUPER_MAGIC ? 0 : -1;
}

static sluice_status map_again(pf_file *second, pf_file_memory *memory, sluice_error *err)
{
    const pf_posix_file *own = pf_posix_file_of(memory->file), *mapped = pf_posix_file_of(second);
    if (mapped->inode != own->inode || mapped->device != own->device)
        return pf_fail(err, SLUICE_FENCED, "%s was moved or replaced", second->path);
    void *mapping = mmap(NULL, MAPPED_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, mapped->fd, 0);
    if (mapping == MAP_FAILED)
        return pf_volume_fail(err, errno, "mapping", second->path);
    memory->mapping = mapping;
    memory->allocation = choose_allocation(mapped->fd);
    return SLUICE_OK;
}

sluice_status pf_file_memory_open(pf_file *file, pf_file_memory *ret_memory, sluice_error *err)
{
    pf_file *second = NULL;
    *ret_memory = (pf_file_memory){.file = file, .allocation = -1};
    if (file->volume->simulated)
        return SLUICE_OK;
    /* A description of its own: a mapping keeps its description's locks alive, also in a forked child. */
    PF_TRY(pf_open(file->volume, file->path, PF_WRITE, &second, err));
    const sluice_status status = map_again(second, ret_memory, err);
    (void)pf_close(second, NULL); /* nothing was written */
    return status;
}

void pf_file_memory_close(pf_file_memory *memory)
{
    if (memory->mapping)
        (void)munmap(memory->mapping, MAPPED_BYTES);
    memory->mapping = NULL;
}

/* A write fault reserves space for a whole page or folio, so no hole may remain, even after `end`. */
static void allocate(pf_file_memory *memory, uint64_t end)
{
    uint64_t length = 0;
    if (pf_posix_length(memory->file, &length, NULL) != SLUICE_OK)
        return;
    if (length < end)
        length = end;
    if (length > MAPPED_BYTES)
        length = MAPPED_BYTES;
    if (fallocate(pf_posix_file_of(memory->file)->fd, memory->allocation, 0, (off_t)length) == 0)
        memory->allocated = length;
}

/* The address of these bytes, or NULL if they must be reached by a system call. */
static uint8_t *locate(pf_file_memory *memory, uint64_t offset, size_t length)
{
    const uint64_t block_end = (offset / PF_MEMORY_BLOCK + 1) * PF_MEMORY_BLOCK;
    PF_ALWAYS(block_end <= MAPPED_BYTES && length <= block_end - offset);
    if (memory->allocation < 0)
        return NULL;
    if (pf_deadline_passed(memory->period_end)) {
        memory->allocated = 0;
        memory->period_end = pf_deadline_in_ms(PERIOD_MS);
    }
    if (memory->allocated < block_end)
        allocate(memory, block_end);
    return memory->allocated >= block_end ? memory->mapping + offset : NULL;
}

static void copy_in_order(void *to, const void *from, size_t length)
{
    atomic_thread_fence(memory_order_seq_cst);
    memcpy(to, from, length);
    atomic_thread_fence(memory_order_seq_cst);
}

sluice_status pf_file_memory_read(pf_file_memory *memory, uint64_t offset, void *bytes, size_t length,
                                  sluice_error *err)
{
    const uint8_t *address = locate(memory, offset, length);
    if (!address)
        return pf_read_padded(memory->file, offset, bytes, length, err);
    copy_in_order(bytes, address, length);
    return SLUICE_OK;
}

sluice_status pf_file_memory_write(pf_file_memory *memory, uint64_t offset, const void *bytes, size_t length,
                                   sluice_error *err)
{
    uint8_t *address = locate(memory, offset, length);
    if (!address)
        return pf_write(memory->file, offset, bytes, length, err);
    copy_in_order(address, bytes, length);
    return SLUICE_OK;
}

void pf_file_memory_wait(const pf_file_memory *memory, size_t offset, uint32_t value, uint32_t bits,
                         pf_deadline deadline)
{
    const int64_t until_ns = pf_test_clock_to_kernel(deadline.monotonic_ns);
    struct timespec until = {.tv_sec = until_ns / 1000000000, .tv_nsec = until_ns % 1000000000};
    if (memory->mapping &&
        (syscall(SYS_futex, memory->mapping + offset, FUTEX_WAIT_BITSET, value, &until, NULL, bits) == 0 ||
         errno == EAGAIN || errno == EINTR || errno == ETIMEDOUT))
        return;
    const pf_world *world = pf_world_now();
    if (world->word_wait) /* simulated: any unlock wakes it */
        world->word_wait(world->context, deadline.monotonic_ns);
    else /* the file is truncated */
        pf_sleep_until(deadline.monotonic_ns);
}

/* After a failure, sleepers wake at their deadlines. */
bool pf_file_memory_wake(const pf_file_memory *memory, size_t offset, uint32_t bits, int count)
{
    return memory->mapping && bits != 0 &&
           syscall(SYS_futex, memory->mapping + offset, FUTEX_WAKE_BITSET, count, NULL, NULL, bits) > 0;
}

bool pf_file_memory_yield(const pf_file_memory *memory)
{
    return memory->mapping && sched_yield() == 0;
}
