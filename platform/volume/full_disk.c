/* See full_disk.h. */
#include "platform/volume/full_disk.h"

#ifdef _WIN32

pf_disk_space pf_disk_space_at(const char *path)
{
    (void)path;
    return (pf_disk_space){0};
}

pf_disk_space pf_disk_space_of(pf_volume *volume)
{
    (void)volume;
    return (pf_disk_space){0};
}

#else

#include "platform/volume/volume_posix.h"
#include <errno.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

static pf_disk_space space_of(const struct statfs *disk)
{
    const uint64_t blocks = disk->f_files > 0 && disk->f_ffree == 0 ? 0 : disk->f_bavail;
    if (disk->f_flags & ST_RDONLY)
        return (pf_disk_space){0};
    return (pf_disk_space){blocks * (uint64_t)disk->f_bsize, disk->f_blocks * (uint64_t)disk->f_bsize};
}

pf_disk_space pf_disk_space_at(const char *path)
{
    struct statfs disk;
    return statfs(path, &disk) == 0 ? space_of(&disk) : (pf_disk_space){0};
}

pf_disk_space pf_disk_space_of(pf_volume *volume)
{
    struct statfs disk;
    const bool is_known = volume->ops == &pf_posix_ops && fstatfs(pf_posix_of(volume)->root, &disk) == 0;
    return is_known ? space_of(&disk) : (pf_disk_space){0};
}

sluice_status pf_posix_shrink(pf_file *file, uint64_t size, sluice_error *err)
{
    while (ftruncate(pf_posix_file_of(file)->fd, (off_t)size) != 0)
        if (errno != EINTR)
            return pf_volume_fail(err, errno, "truncating", file->path);
    return SLUICE_OK;
}

sluice_status pf_posix_exchange(pf_volume *volume, const char *one, const char *other, sluice_error *err)
{
    PF_TRY(pf_stat_path(volume, one, &(pf_stat){0}, err)); /* which refuses links on the way */
    PF_TRY(pf_stat_path(volume, other, &(pf_stat){0}, err));
    const int root = pf_posix_of(volume)->root;
    volume->counters.renames++; /* only now, since it voids the names that those calls have cached */
    if (renameat2(root, one, root, other, RENAME_EXCHANGE) == 0)
        return SLUICE_OK;
    return errno == EINVAL ? pf_fail(err, SLUICE_UNSUPPORTED_FILESYSTEM, "this filesystem cannot exchange files")
                           : pf_volume_fail(err, errno, "replacing", other);
}

#endif
