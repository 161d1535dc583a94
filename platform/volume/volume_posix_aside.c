/*
 * Locks without descriptors (pf_set_aside).
 *
 * A lock lasts as long as its open file description, and a mapping refers to the description as a descriptor does. So an
 * inaccessible mapping replaces the descriptor. Children do not inherit it. A stacked filesystem such as overlayfs maps
 * the file underneath instead, which would release the lock; so each volume first tries this with a lock of no meaning.
 */
#include "platform/ids.h"
#include "platform/volume/volume_posix.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define ASIDE_MAX   45000u              /* of the 65,530 mappings that Linux allows by default */
#define PROBE_BYTES (UINT64_C(3) << 61) /* no lock lies above */

static atomic_uint aside_count;

/* NULL on failure. */
static void *map_description(int fd)
{
    void *address = mmap(NULL, 1, PROT_NONE, MAP_SHARED, fd, 0);
    if (address == MAP_FAILED)
        return NULL;
    if (madvise(address, 1, MADV_DONTFORK) == 0)
        return address;
    (void)munmap(address, 1);
    return NULL;
}

static bool mappings_keep_locks(const pf_posix_file *file)
{
    const pf_id random = pf_id_new();
    uint64_t byte; /* of its own, or another process's probe could answer for this one */
    memcpy(&byte, random.bytes + 8, sizeof byte);
    struct flock lock = {.l_type = F_RDLCK, .l_start = (off_t)(PROBE_BYTES + (byte >> 4)), .l_len = 1};
    int fd = pf_posix_open_beneath(pf_posix_of(file->base.volume), file->base.path, O_RDONLY | O_NONBLOCK);
    if (fd < 0)
        return false;
    void *address = fcntl(fd, F_OFD_SETLK, &lock) == 0 ? map_description(fd) : NULL;
    (void)close(fd);
    if (!address)
        return false;
    lock.l_type = F_WRLCK;
    bool kept = fcntl(file->fd, F_OFD_GETLK, &lock) == 0 && lock.l_type == F_RDLCK;
    (void)munmap(address, 1);
    return kept;
}

void pf_posix_set_aside(pf_file *base)
{
    pf_posix_file *file = pf_posix_file_of(base);
    pf_posix_volume *volume = pf_posix_of(base->volume);
    pf_posix_fork_hold(volume);
    if (!volume->aside_probed)
        volume->aside_works = !volume->remote && mappings_keep_locks(file);
    volume->aside_probed = true;
    if (volume->aside_works && aside_count < ASIDE_MAX)
        file->aside = map_description(file->fd);
    if (file->aside) {
        aside_count++;
        file->aside_in = getpid();
        (void)close(file->fd);
        file->fd = -1;
    }
    pf_posix_fork_allow(volume);
}

void pf_posix_release_aside(pf_posix_file *file)
{
    if (!file->aside)
        return;
    aside_count--;
    if (file->aside_in == getpid()) /* in a child, the address may be something else's */
        (void)munmap(file->aside, 1);
}
