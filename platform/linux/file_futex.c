/* See platform/linux/file_futex.h. */
#include "platform/linux/file_futex.h"
#include "platform/test_clock.h"
#include "platform/volume/volume_posix.h"
#include <errno.h>
#include <linux/futex.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define MAPPED_BYTES 4096u

sluice_status pf_file_futex_open(pf_volume *volume, const char *path, pf_file_futex *ret_futex, sluice_error *err)
{
    pf_file *file = NULL;
    ret_futex->page = NULL;
    if (volume->simulated)
        return SLUICE_OK;
    /* A description of its own: a mapping keeps its description's locks alive, also in a forked child. */
    PF_TRY(pf_open(volume, path, PF_READ, &file, err));
    void *page = mmap(NULL, MAPPED_BYTES, PROT_READ, MAP_SHARED, pf_posix_file_of(file)->fd, 0);
    sluice_status status = page == MAP_FAILED ? pf_volume_fail(err, errno, "mapping", path) : SLUICE_OK;
    (void)pf_close(file, NULL); /* only read */
    if (status == SLUICE_OK)
        ret_futex->page = page;
    return status;
}

void pf_file_futex_close(pf_file_futex *futex)
{
    if (futex->page)
        (void)munmap(futex->page, MAPPED_BYTES);
    futex->page = NULL;
}

void pf_file_futex_wait(const pf_file_futex *futex, size_t offset, uint32_t value, uint32_t bits, pf_deadline deadline)
{
    const int64_t until_ns = pf_test_clock_to_kernel(deadline.monotonic_ns);
    struct timespec until = {.tv_sec = until_ns / 1000000000, .tv_nsec = until_ns % 1000000000};
    if (futex->page && (syscall(SYS_futex, futex->page + offset, FUTEX_WAIT_BITSET, value, &until, NULL, bits) == 0 ||
                        errno == EAGAIN || errno == EINTR || errno == ETIMEDOUT))
        return;
    const pf_world *world = pf_world_now();
    if (world->word_wait) /* simulated: any unlock wakes it */
        world->word_wait(world->context, deadline.monotonic_ns);
    else /* the file is truncated */
        pf_sleep_until(deadline.monotonic_ns);
}

/* After a failure, sleepers wake at their deadlines. */
bool pf_file_futex_wake(const pf_file_futex *futex, size_t offset, uint32_t bits, int count)
{
    return futex->page && bits != 0 &&
           syscall(SYS_futex, futex->page + offset, FUTEX_WAKE_BITSET, count, NULL, NULL, bits) > 0;
}

bool pf_file_futex_yield(const pf_file_futex *futex)
{
    return futex->page && sched_yield() == 0;
}
