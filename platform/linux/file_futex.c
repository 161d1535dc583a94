/* See platform/linux/file_futex.h. */
#include "platform/linux/file_futex.h"
#include "platform/volume/volume_posix.h"
#include <errno.h>
#include <linux/futex.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

sluice_status pf_file_futex_open(pf_volume *volume, const char *path, pf_file_futex *ret_futex, sluice_error *err)
{
    pf_file *file = NULL;
    ret_futex->word = NULL;
    if (volume->simulated)
        return SLUICE_OK;
    /* A description of its own: a mapping keeps its description's locks alive, also in a forked child. */
    PF_TRY(pf_open(volume, path, PF_READ, &file, err));
    void *word = mmap(NULL, sizeof(uint32_t), PROT_READ, MAP_SHARED, pf_posix_file_of(file)->fd, 0);
    sluice_status status = word == MAP_FAILED ? pf_volume_fail(err, errno, "mapping", path) : SLUICE_OK;
    (void)pf_close(file, NULL); /* only read */
    if (status == SLUICE_OK)
        ret_futex->word = word;
    return status;
}

void pf_file_futex_close(pf_file_futex *futex)
{
    if (futex->word)
        (void)munmap(futex->word, sizeof(uint32_t));
    futex->word = NULL;
}

void pf_file_futex_wait(const pf_file_futex *futex, uint32_t value, uint32_t bits, pf_deadline deadline)
{
    struct timespec until = {.tv_sec = deadline.monotonic_ns / 1000000000,
                             .tv_nsec = deadline.monotonic_ns % 1000000000};
    if (futex->word && (syscall(SYS_futex, futex->word, FUTEX_WAIT_BITSET, value, &until, NULL, bits) == 0 ||
                        errno == EAGAIN || errno == EINTR || errno == ETIMEDOUT))
        return;
    const pf_world *world = pf_world_now();
    if (world->word_wait) /* simulated: any unlock wakes it */
        world->word_wait(world->context, deadline.monotonic_ns);
    else /* the file is truncated */
        pf_sleep_until(deadline.monotonic_ns);
}

void pf_file_futex_wake(const pf_file_futex *futex, uint32_t bits)
{
    if (futex->word && bits != 0) /* after a failure, sleepers wake at their deadlines */
        (void)syscall(SYS_futex, futex->word, FUTEX_WAKE_BITSET, INT32_MAX, NULL, NULL, bits);
}

bool pf_file_futex_yield(const pf_file_futex *futex)
{
    return futex->word && sched_yield() == 0;
}
