/*
 * The root of a volume on real files: found without following a link, kept by its handle, recognised by (device,
 * inode).
 *
 * The user's path is resolved in one openat2 that, for writers, refuses symbolic links in every component; the absolute path that the
 * kernel then reports for the handle is kept, so that later identity checks do not depend on the working directory. The
 * parent may be another mount (a volume of a container usually is one); only the tree below the root must be one mount.
 */
#include "platform/volume/volume_posix.h"

#include "platform/check.h"
#include "platform/files/path.h"
#include "platform/flush_ban.h"
#include "platform/s3/s3.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#define OPEN_AGAIN_MAX 32u

int pf_posix_openat2(int folder, const char *path, int flags, uint64_t resolve)
{
    struct open_how how = {.flags = (uint64_t)(unsigned)(flags | O_CLOEXEC), .resolve = resolve};
    unsigned again = 0;
    int fd;

    if ((flags & O_CREAT) != 0)
        how.mode = PF_FILE_MODE;
    do { /* EAGAIN: a rename raced with the walk; or for good, when somebody holds a lease on the file */
        if ((flags & O_PATH) == 0) /* nothing can be written through such a descriptor */
            pf_standard_occupy();
        fd = pf_descriptor_raise((int)syscall(PF_SYS_OPENAT2, folder, path, &how, sizeof how));
    } while (fd < 0 && (errno == EINTR || (errno == EAGAIN && again++ < OPEN_AGAIN_MAX)));
    return fd;
}

/* Like realpath, but the last name need not exist yet. */
static bool resolve_path(const char *path, char ret_path[PATH_MAX])
{
    char parent[PATH_MAX], name[PATH_MAX];

    if (realpath(path, ret_path) != NULL)
        return true;
    if (lstat(path, &(struct stat){0}) == 0) /* a dangling link */
        return false;
    (void)snprintf(parent, sizeof parent, "%s", path);
    (void)snprintf(name, sizeof name, "%s", path);
    if (realpath(dirname(parent), ret_path) == NULL)
        return false;
    size_t length = strlen(ret_path);
    return (size_t)snprintf(ret_path + length, PATH_MAX - length, "/%s", basename(name)) < PATH_MAX - length;
}

/* What the path of a refused root really is, for the user's terminal. */
static sluice_status fail_link(const char *path, sluice_error *err)
{
    char resolved[PATH_MAX];
    sluice_status status;

    if (!resolve_path(path, resolved))
        resolved[0] = 0;
    status = pf_fail_private(err, SLUICE_UNSUPPORTED_FILESYSTEM, "the graph's path leads through a symbolic link",
                             "%s leads through a symbolic link%s%s", path, resolved[0] != 0 ? "; it resolves to " : "",
                             resolved);
    if (resolved[0] != 0)
        pf_hint(err, "give the path without links: %s", resolved);
    return status;
}

sluice_status pf_posix_fail_root(int error_number, const char *path, sluice_error *err)
{
    /* The real call answers EINVAL to empty arguments; a filter answers as before. */
    if (error_number == ENOSYS ||
        (error_number == EPERM && syscall(PF_SYS_OPENAT2, -1, "", NULL, 0L) < 0 && errno == EPERM))
        return pf_fail_call(err, error_number, "openat2", "opening the graph");
    switch (error_number) {
    case ELOOP:
        return fail_link(path, err);
    case ENOENT:
        pf_fail_private(err, SLUICE_NOT_FOUND, "no such directory", "%s: no such directory", path);
        pf_s3_hint_scheme(path, err);
        return SLUICE_NOT_FOUND;
    case ENOTDIR:
        return pf_fail_private(err, SLUICE_NOT_FOUND, "not a directory", "%s is not a directory", path);
    case EEXIST:
        return pf_fail_private(err, SLUICE_ALREADY_EXISTS, "the path already exists", "%s already exists", path);
    case EACCES:
    case EPERM:
        return pf_fail_private(err, SLUICE_PERMISSION, "no permission to open the directory", "cannot open %s: %s",
                               path, pf_errno_text(error_number));
    default:
        return pf_fail_errno(err, error_number, "opening the graph's directory");
    }
}

static sluice_status absolute_path(int fd, char **ret_path, sluice_error *err)
{
    char link[64], path[PATH_MAX];
    ssize_t length;

    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    length = readlink(link, path, sizeof path);
    if (length < 0)
        return pf_fail_errno(err, errno, "reading the path of the graph's directory from /proc");
    if (length == 0 || (size_t)length == sizeof path || path[0] != '/')
        return pf_fail(err, SLUICE_IO, "the graph's directory has no path in this filesystem tree");
    *ret_path = strndup(path, (size_t)length);
    return *ret_path != NULL ? SLUICE_OK : pf_fail_memory(err);
}

static sluice_status check_owner(const struct stat *st, const char *path, sluice_error *err)
{
    sluice_status status;

    if (st->st_uid != geteuid()) {
        status =
            pf_fail_private(err, SLUICE_PERMISSION, "the graph's directory belongs to another user",
                            "%s belongs to user %u, this is user %u", path, (unsigned)st->st_uid, (unsigned)geteuid());
        if (st->st_uid == 0 && (st->st_mode & S_IWGRP)) /* as the root of a container's volume is */
            pf_hint(err, "name a new directory inside it, or run as its owner (sudo -u '#0' ...)");
        else
            pf_hint(err, "run as its owner (sudo -u '#%u' ...)", (unsigned)st->st_uid);
        return status;
    }
    if (st->st_mode & S_IWOTH) {
        status = pf_fail_private(err, SLUICE_PERMISSION, "the graph's directory can be written by others",
                                 "%s can be written by others (mode %04o)", path, (unsigned)(st->st_mode & 07777));
        pf_hint(err, "chmod -R go-w %s", pf_word((char[PF_WORD_BYTES]){0}, path));
        return status;
    }
    return SLUICE_OK;
}

/* Takes `fd` over, also on failure. */
static sluice_status volume_from(int fd, const char *path, pf_access access, pf_volume **ret_volume, sluice_error *err)
{
    pf_posix_volume *volume = calloc(1, sizeof *volume);
    struct stat st;
    struct statfs fs;
    sluice_status status = SLUICE_OK;

    if (volume == NULL) {
        (void)close(fd);
        return pf_fail_memory(err);
    }
    volume->base.ops = &pf_posix_ops;
    volume->base.access = access;
    volume->root = fd;
    if (fstat(fd, &st) != 0 || fstatfs(fd, &fs) != 0) {
        status = pf_fail_errno(err, errno, "examining the graph's directory");
        goto done;
    }
    if (access == PF_WRITE)
        PF_GOTO(status, done, check_owner(&st, path, err));
    PF_GOTO(status, done, absolute_path(fd, &volume->path, err));
    volume->device = st.st_dev;
    volume->inode = st.st_ino;
    volume->owner = st.st_uid;
    volume->group_readable = (st.st_mode & 07777) == PF_GROUP_FOLDER_MODE;
    volume->is_exposed = (st.st_mode & S_IWGRP) != 0;
    volume->read_only_mount = access == PF_READ && (fs.f_flags & ST_RDONLY) != 0;
    volume->remote = !pf_filesystem_is_local((long)fs.f_type);
done:
    if (status != SLUICE_OK)
        pf_posix_close(&volume->base);
    else
        *ret_volume = &volume->base;
    return status;
}

sluice_status pf_volume_open(const char *path, pf_access access, pf_volume **ret_volume, sluice_error *err)
{
    int fd = pf_posix_openat2(AT_FDCWD, path, O_RDONLY | O_DIRECTORY, access == PF_WRITE ? RESOLVE_NO_SYMLINKS : 0);

    if (fd < 0)
        return pf_posix_fail_root(errno, path, err);
    return volume_from(fd, path, access, ret_volume, err);
}

/* Splits the user's path into parent and last name; false when it has none ("/", "", "."). */
static bool split_user_path(char *path, const char **ret_parent, const char **ret_name)
{
    size_t length = strlen(path);
    char *slash;

    while (length > 1 && path[length - 1] == '/')
        path[--length] = 0;
    slash = strrchr(path, '/');
    *ret_name = slash != NULL ? slash + 1 : path;
    *ret_parent = slash == NULL ? "." : slash == path ? "/" : path;
    if (slash != NULL)
        *slash = 0;
    return (*ret_name)[0] != 0 && strcmp(*ret_name, ".") != 0 && strcmp(*ret_name, "..") != 0;
}

/* Makes `name` in the open parent, with its mode set and read back and its name durable. */
static sluice_status make_root(int parent, const char *name, const char *path, int *ret_fd, sluice_error *err)
{
    sluice_status status;
    int fd = pf_posix_make_folder_at(parent, name, PF_FOLDER_MODE);

    if (fd < 0)
        return pf_posix_fail_root(errno, path, err);
    PF_GOTO(status, undo, pf_posix_set_mode(fd, PF_FOLDER_MODE, "the graph's directory", err));
    PF_ASSERT(!pf_flushes_are_banned);
    if (fsync(parent) != 0) {
        status = pf_fail_errno(err, errno, "syncing the directory above the graph");
        goto undo;
    }
    *ret_fd = fd;
    return SLUICE_OK;
undo:
    (void)close(fd);
    (void)unlinkat(parent, name, AT_REMOVEDIR);
    return status;
}

sluice_status pf_volume_make(const char *path, pf_volume **ret_volume, sluice_error *err)
{
    PF_TRY(pf_path_check_new_directory(path, err));
    char *copy = strdup(path);
    const char *parent_path, *name;
    sluice_status status;
    int parent = -1, fd = -1;

    if (copy == NULL)
        return pf_fail_memory(err);
    if (!split_user_path(copy, &parent_path, &name)) {
        status = pf_posix_fail_root(path[0] != 0 ? EEXIST : ENOENT, path, err);
        goto done;
    }
    parent = pf_posix_openat2(AT_FDCWD, parent_path, O_RDONLY | O_DIRECTORY, RESOLVE_NO_SYMLINKS);
    if (parent < 0) {
        status = pf_posix_fail_root(errno, parent_path, err);
        goto done;
    }
    PF_GOTO(status, done, make_root(parent, name, path, &fd, err));
    status = volume_from(fd, path, PF_WRITE, ret_volume, err);
done:
    if (parent >= 0)
        (void)close(parent);
    free(copy);
    return status;
}

sluice_status pf_posix_sync_name(pf_volume *base, sluice_error *err)
{
    pf_posix_volume *volume = pf_posix_of(base);
    sluice_status status = SLUICE_OK;
    int parent = pf_posix_openat2(volume->root, "..", O_RDONLY | O_DIRECTORY, RESOLVE_NO_SYMLINKS);

    /* A parent that we may not read can only be synced with everything else. */
    if ((parent >= 0 ? fsync(parent) : syncfs(volume->root)) != 0)
        status = pf_fail_errno(err, errno, "syncing the directory above the graph");
    if (parent >= 0)
        (void)close(parent);
    return status;
}

sluice_status pf_posix_check_identity(pf_volume *base, sluice_error *err)
{
    pf_posix_volume *volume = pf_posix_of(base);
    struct stat st; /* whatever lies on the way to the name: it leads to this very folder, or not */
    int result = fstatat(AT_FDCWD, volume->path, &st, AT_SYMLINK_NOFOLLOW);

    if (result != 0 && errno == ENOMEM)
        return pf_fail_errno(err, errno, "examining the graph's directory");
    bool same = result == 0 && st.st_dev == volume->device && st.st_ino == volume->inode;
    if (!same)
        return pf_fail(err, SLUICE_FENCED, "the graph's directory was moved or replaced");
    return pf_posix_protect(volume, st.st_mode, err);
}

void pf_posix_close(pf_volume *base)
{
    pf_posix_volume *volume = pf_posix_of(base);

    pf_posix_fork_unlist(volume);
    if (volume->root >= 0)
        (void)close(volume->root);
    free(volume->path);
    free(volume);
}
