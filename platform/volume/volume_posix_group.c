/*
 * Takes write permission from a volume's group.
 *
 * Kubernetes adds that permission to every file and directory of a pod's disk each time it mounts it. No file is used
 * while it has the permission, so the owner removes it. Other bits stay, so a group that may read still can.
 *
 * The walk follows no link, leaves no mount, and changes only what this user owns. It skips a file with several names, since
 * one may be outside the volume. The root is changed last, so the next process repeats a walk that was interrupted. Nothing
 * is flushed, since the same holds after a power loss.
 */
#include "platform/volume/volume_posix.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define DEPTH_MAX 32u /* no graph is nearly as deep */

static int protect(int parent, const char *name, unsigned depth);

static bool may_change(const struct stat *st)
{
    return st->st_uid == geteuid() && (S_ISDIR(st->st_mode) || (S_ISREG(st->st_mode) && st->st_nlink == 1));
}

/* These two return 0 or an errno value. */
static int protect_entries(int handle, unsigned depth)
{
    const int fd = pf_posix_openat2(handle, ".", O_RDONLY | O_DIRECTORY, 0);
    if (fd < 0)
        return errno;
    DIR *directory = fdopendir(fd);
    if (!directory) {
        (void)close(fd);
        return ENOMEM;
    }
    int problem = 0;
    while (problem == 0) {
        errno = 0;
        const struct dirent *entry = readdir(directory);
        if (!entry) {
            problem = errno;
            break;
        }
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            problem = protect(fd, entry->d_name, depth + 1);
        if (problem == ENOENT || problem == EXDEV) /* it was removed meanwhile, or is another mount */
            problem = 0;
    }
    (void)closedir(directory);
    return problem;
}

static int protect(int parent, const char *name, unsigned depth)
{
    char link[64];
    struct stat st;
    const int handle = pf_posix_openat2(parent, name, O_PATH | O_NOFOLLOW, RESOLVE_BENEATH | RESOLVE_NO_XDEV);
    if (handle < 0)
        return errno;
    int problem = fstat(handle, &st) == 0 ? 0 : errno;
    const bool is_own = problem == 0 && may_change(&st);
    if (is_own && S_ISDIR(st.st_mode) && depth < DEPTH_MAX)
        problem = protect_entries(handle, depth);
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", handle);
    if (is_own && problem == 0 && (st.st_mode & S_IWGRP) && chmod(link, st.st_mode & 07777 & ~(mode_t)S_IWGRP) != 0)
        problem = errno;
    (void)close(handle);
    return problem;
}

sluice_status pf_posix_protect(pf_posix_volume *volume, mode_t seen, sluice_error *err)
{
    struct stat root;

    if (volume->read_only_mount || !(volume->is_exposed || (seen & S_IWGRP)))
        return SLUICE_OK;
    if (volume->owner != geteuid()) {
        pf_fail(err, SLUICE_PERMISSION, "the graph can be written by its group");
        pf_hint(err, "any command of its owner on the graph corrects that, as does chmod -R g-w GRAPH");
        return SLUICE_PERMISSION;
    }
    const int problem = protect(volume->root, ".", 0);
    if (problem != 0 || fstat(volume->root, &root) != 0)
        return pf_fail_errno(err, problem != 0 ? problem : errno, "taking write permission from the graph's group");
    if (root.st_mode & S_IWGRP)
        return pf_fail(err, SLUICE_PERMISSION, "the graph can be written by its group, and chmod does not change that");
    volume->is_exposed = false;
    volume->group_readable = (root.st_mode & 07777) == PF_GROUP_FOLDER_MODE;
    return SLUICE_OK;
}
