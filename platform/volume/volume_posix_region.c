/*
 * The region of a lock file (platform/volume/region.h) on real files.
 *
 * A mapping keeps its open file description alive, with all locks of that, also in a forked child. So the region is mapped
 * through a descriptor of its own, which never holds a lock.
 */
#include "platform/digest.h"
#include "platform/join.h"
#include "platform/volume/region.h"
#include "platform/volume/volume_posix.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sysmacros.h>
#include <unistd.h>

sluice_status pf_posix_length(pf_file *file, uint64_t *ret_length, sluice_error *err)
{
    const off_t end = lseek(pf_posix_file_of(file)->fd, 0, SEEK_END); /* all reads and writes name their offset */
    if (end < 0)
        return pf_volume_fail(err, errno, "examining", file->path);
    *ret_length = (uint64_t)end;
    return SLUICE_OK;
}

/* It asks for no times, for the reason given at pf_posix_file_check_identity. */
static bool is_in_place_with_region(const pf_posix_file *file)
{
    char path[PATH_MAX];
    struct statx named;
    if (!PF_JOIN(path, sizeof path, pf_posix_of(file->base.volume)->path, "/", file->base.path) ||
        statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_INO | STATX_NLINK | STATX_SIZE, &named) != 0)
        return false;
    const bool is_same =
        named.stx_ino == file->inode && makedev(named.stx_dev_major, named.stx_dev_minor) == file->device;
    return is_same && named.stx_nlink == 1 && named.stx_size >= PF_REGION_BYTES;
}

static bool map_region(pf_posix_file *file)
{
    struct stat opened;
    const int fd = pf_posix_open_beneath(pf_posix_of(file->base.volume), file->base.path, O_RDONLY | O_NONBLOCK);
    if (fd < 0)
        return false;
    const bool is_same = fstat(fd, &opened) == 0 && opened.st_ino == file->inode && opened.st_dev == file->device;
    void *address = is_same ? mmap(NULL, PF_REGION_BYTES, PROT_READ, MAP_SHARED, fd, 0) : MAP_FAILED;
    (void)close(fd);
    if (address != MAP_FAILED)
        file->region = address;
    return file->region != NULL;
}

bool pf_posix_read_region(pf_file *base, uint64_t *ret_words, size_t count)
{
    pf_posix_file *file = pf_posix_file_of(base);
    if (pf_posix_of(base->volume)->remote || !is_in_place_with_region(file) || (!file->region && !map_region(file)))
        return false;
    const _Atomic uint64_t *words = file->region;
    for (size_t i = 0; i < count; i++)
        ret_words[i] = atomic_load(&words[i]);
    return true;
}

uint64_t pf_posix_hash_path(pf_volume *volume)
{
    const char *path = pf_posix_of(volume)->path;
    return pf_xxh64_of(path, strlen(path));
}

void pf_posix_unmap_region(pf_posix_file *file)
{
    if (file->region)
        (void)munmap(file->region, PF_REGION_BYTES);
}
