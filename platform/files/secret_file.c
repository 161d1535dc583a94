/*
 * Creating a secret's file (see platform/files/secret_file.h). It is written without a name, and then linked.
 */
#include "platform/files/secret_file.h"

#include "platform/failpoint.h"
#include "platform/files/user_file.h"
#include "platform/linux/kernel.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SECRET_MODE 0600

static sluice_status fail_create(const char *path, sluice_error *err)
{
    const int error_number = errno;
    const sluice_status code = pf_fail_errno(err, error_number, "creating a secret's file");
    return pf_fail_private(err, code, "cannot create a secret's file", "cannot create %s: %s", path,
                           pf_errno_text(error_number));
}

static sluice_status write_and_link(int fd, const char *path, const char *line, sluice_error *err)
{
    char unnamed[40];
    if (fchmod(fd, SECRET_MODE) != 0 || dprintf(fd, "%s\n", line) < 0 || fsync(fd) != 0)
        return fail_create(path, err);
    PF_TRY(PF_FAILPOINT(SECRET_BEFORE_LINK, err));
    (void)snprintf(unnamed, sizeof unnamed, PF_DESCRIPTOR_PATH, fd);
    if (linkat(AT_FDCWD, unnamed, AT_FDCWD, path, AT_SYMLINK_FOLLOW) != 0 && errno != EEXIST)
        return fail_create(path, err);
    return SLUICE_OK;
}

static sluice_status create_in(int directory, const char *path, const char *line, sluice_error *err)
{
    const int fd = PF_DESCRIPTOR(openat(directory, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, SECRET_MODE));
    if (fd < 0)
        return fail_create(path, err);
    const sluice_status status = write_and_link(fd, path, line, err);
    (void)close(fd);
    PF_TRY(status);
    return fsync(directory) == 0 ? SLUICE_OK : fail_create(path, err);
}

/* Whoever can write the file can choose the secret. Kubernetes gives that permission to the group at each mount. */
static sluice_status protect(const char *path, const struct stat *st, sluice_error *err)
{
    const bool is_exposed = S_ISREG(st->st_mode) && st->st_uid == geteuid() && (st->st_mode & S_IWGRP);
    if (!is_exposed)
        return SLUICE_OK;
    /* The group may also write the directory, and so replace the file with a link. */
    if (fchmodat(AT_FDCWD, path, st->st_mode & 07777 & ~(mode_t)S_IWGRP, AT_SYMLINK_NOFOLLOW) != 0 && errno != EROFS)
        return pf_fail_errno(err, errno, "taking write permission from the group of a secret's file");
    return SLUICE_OK;
}

sluice_status pf_secret_file_ensure(const char *path, const char *line, sluice_error *err)
{
    char *parent = NULL;
    struct stat st;
    if (lstat(path, &st) == 0)
        return protect(path, &st, err);
    PF_TRY(pf_path_folder(path, &parent, err));
    const int directory = PF_DESCRIPTOR(open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    const sluice_status status = directory < 0 ? fail_create(path, err) : create_in(directory, path, line, err);
    if (directory >= 0)
        (void)close(directory);
    free(parent);
    return status;
}
