/*
 * What writing on overlayfs needs beyond the common probe.
 *
 * The kernel copies a file or directory of a lower layer to the upper one when it is first changed, and does not sync
 * the new name. A commit that is synced into such a file could be lost with the name. So before the first write through
 * a mount, everything that a writer may change in place is copied up and synced: the directories above and inside the
 * graph, and its files outside tables/. Table files are immutable and stay in their layer.
 *
 * Crash rule: each copy-up is atomic and changes no content. The probe's evidence is written afterwards, so a pass that
 * was interrupted is repeated. Other processes may run the same pass, or write, concurrently.
 */
#include "platform/volume/preflight_impl.h"
#include "platform/volume/volume_posix.h"

#include <errno.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

bool pf_has_extents(int fd)
{
    struct fiemap map = {.fm_length = FIEMAP_MAX_OFFSET}; /* without room for extents the kernel only counts them */

    return ioctl(fd, FS_IOC_FIEMAP, &map) == 0 && map.fm_mapped_extents > 0;
}

/* Syncs the directories above this one, up to the root of the mount. */
static sluice_status sync_ancestors(int directory, sluice_error *err)
{
    struct stat child, parent;
    sluice_status status = SLUICE_OK;
    int fd = pf_posix_openat2(directory, "..", O_RDONLY | O_DIRECTORY, RESOLVE_NO_XDEV);

    if (fd < 0) /* one that we may not read can only be synced with everything else */
        return errno == EXDEV || syncfs(directory) == 0 ? SLUICE_OK : pf_fail_errno(err, errno, "syncing the overlay");
    if (fstat(directory, &child) != 0 || fstat(fd, &parent) != 0 || fsync(fd) != 0)
        status = pf_fail_errno(err, errno, "syncing a directory above the graph");
    else if (child.st_ino != parent.st_ino)
        status = sync_ancestors(fd, err);
    (void)close(fd);
    return status;
}

typedef struct walk {
    pf_volume *volume;
    const char *directory;
} walk;

static sluice_status copy_up(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const walk *in = context;
    const pf_posix_volume *volume = pf_posix_of(in->volume);
    char path[PF_PATH_MAX];
    sluice_error local = {0};
    sluice_status status = SLUICE_OK;

    if ((size_t)snprintf(path, sizeof path, "%s%s%s", in->directory, in->directory[0] ? "/" : "", name) >=
            sizeof path ||
        kind == PF_KIND_OTHER || (kind == PF_KIND_FILE && strncmp(path, "tables/", 7) == 0))
        return SLUICE_OK;
    /* Opening for writing copies a file up; setting its times, a directory. */
    int fd = pf_posix_open_beneath(volume, path, O_NONBLOCK | (kind == PF_KIND_FILE ? O_RDWR : O_DIRECTORY));
    if (fd < 0 || (kind == PF_KIND_FOLDER && futimens(fd, NULL) != 0))
        status = pf_volume_fail(&local, errno, "copying up", path);
    else if (kind == PF_KIND_FOLDER)
        status = pf_list(in->volume, path, copy_up, &(walk){in->volume, path}, &local);
    /* NOLINTNEXTLINE(clang-analyzer-unix.StdCLibraryFunctions): pf_volume_fail never returns SLUICE_OK */
    if (status == SLUICE_OK && fsync(fd) != 0)
        status = pf_volume_fail(&local, errno, "syncing", path);
    if (fd >= 0)
        (void)close(fd);
    if (status == SLUICE_OK || status == SLUICE_NOT_FOUND || status == SLUICE_PERMISSION)
        return SLUICE_OK; /* what is gone, or not writable, takes no write later either */
    if (err)
        *err = local;
    return status;
}

sluice_status pf_overlay_prepare(const char *path, int directory, sluice_error *err)
{
    pf_volume *volume = NULL;

    PF_TRY(sync_ancestors(directory, err));
    if (faccessat(directory, "locks/graph", F_OK, 0) != 0) /* the parent of a new graph */
        return SLUICE_OK;
    PF_TRY(pf_volume_open(path, PF_WRITE, &volume, err));
    sluice_status status = copy_up(&(walk){volume, ""}, "", PF_KIND_FOLDER, err);
    pf_volume_close(volume);
    return status;
}
