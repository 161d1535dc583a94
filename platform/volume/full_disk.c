/* See full_disk.h. */
#include "platform/volume/full_disk.h"

static sluice_status fail_unsupported(sluice_error *err)
{
    return pf_fail(err, SLUICE_UNSUPPORTED_FILESYSTEM, "this filesystem cannot exchange files");
}

#ifdef _WIN32

pf_disk_space pf_disk_space_at(const char *path)
{
    (void)path;
    return (pf_disk_space){0};
}

sluice_status pf_truncate(pf_file *file, uint64_t size, sluice_error *err)
{
    (void)file, (void)size;
    return fail_unsupported(err);
}

sluice_status pf_exchange(pf_volume *volume, const char *one, const char *other, sluice_error *err)
{
    (void)volume, (void)one, (void)other;
    return fail_unsupported(err);
}

#else

#include "platform/check.h"
#include "platform/volume/volume_posix.h"
#include <errno.h>
#include <stdio.h>
#include <sys/vfs.h>
#include <unistd.h>

pf_disk_space pf_disk_space_at(const char *path)
{
    struct statfs disk;
    if (statfs(path, &disk) != 0)
        return (pf_disk_space){0};
    const uint64_t blocks = disk.f_files > 0 && disk.f_ffree == 0 ? 0 : disk.f_bavail;
    return (pf_disk_space){blocks * (uint64_t)disk.f_bsize, disk.f_blocks * (uint64_t)disk.f_bsize};
}

sluice_status pf_truncate(pf_file *file, uint64_t size, sluice_error *err)
{
    if (file->volume->ops != &pf_posix_ops)
        return fail_unsupported(err);
    while (ftruncate(pf_posix_file_of(file)->fd, (off_t)size) != 0)
        if (errno != EINTR)
            return pf_volume_fail(err, errno, "truncating", file->path);
    return SLUICE_OK;
}

sluice_status pf_exchange(pf_volume *volume, const char *one, const char *other, sluice_error *err)
{
    PF_ALWAYS(volume->access == PF_WRITE && !volume->allowed); /* this call asks no fence */
    if (volume->ops != &pf_posix_ops)
        return fail_unsupported(err);
    PF_TRY(pf_stat_path(volume, one, &(pf_stat){0}, err)); /* which refuses links on the way */
    PF_TRY(pf_stat_path(volume, other, &(pf_stat){0}, err));
    const int root = pf_posix_of(volume)->root;
    volume->counters.renames++; /* cached answers about names depend on this count */
    if (renameat2(root, one, root, other, RENAME_EXCHANGE) == 0)
        return SLUICE_OK;
    return errno == EINVAL ? fail_unsupported(err) : pf_volume_fail(err, errno, "replacing", other);
}

#endif
