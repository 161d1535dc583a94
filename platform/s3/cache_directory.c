/*
 * Finding and creating the cache directory. The files are in a subdirectory named after their layout, so the user's
 * directory may be shared with other programs and other versions.
 */
#include "platform/s3/cache_directory.h"
#include "platform/files/temporary.h"
#include "platform/reason.h"
#include "platform/s3/store_failure.h"
#include "platform/volume/volume_posix.h"
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *setting(const char *name)
{
    const char *value = getenv(name);
    return value && value[0] ? value : NULL;
}

static sluice_status unusable(const char *path, int error_number, sluice_error *err)
{
    char reason[128];
    pf_fail_private(err, SLUICE_USAGE, "the cache directory cannot be created", "the cache directory %s: %s", path,
                    strerror_r(error_number, reason, sizeof reason));
    pf_hint(err, "set SLUICE_CACHE_DIR to a writable directory on a local disk");
    return pf_blame_store(SLUICE_USAGE, PF_REASON_STORE_SETUP, err);
}

/* `path` ends with a slash. */
static sluice_status make_folders(char *path, sluice_error *err)
{
    for (char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (mkdir(path, 0700) != 0 && errno != EEXIST)
            return unusable(path, errno, err);
        *slash = '/';
    }
    return SLUICE_OK;
}

/* The path ends with a slash. */
static sluice_status find(char path[PATH_MAX], sluice_error *err)
{
    const char *own = setting("SLUICE_CACHE_DIR"), *shared = setting("XDG_CACHE_HOME"), *home = setting("HOME");

    if (pf_temporary_offered() && (!home || access(home, W_OK) != 0)) /* a container with a read-only root */
        home = pf_temporary_offered();
    if (!own && !shared && !home)
        return unusable("~/.cache/sluice", ENOENT, err);
    int length = own      ? snprintf(path, PATH_MAX, "%s/" PF_CACHE_LAYOUT "/", own)
                 : shared ? snprintf(path, PATH_MAX, "%s/sluice/" PF_CACHE_LAYOUT "/", shared)
                          : snprintf(path, PATH_MAX, "%s/.cache/sluice/" PF_CACHE_LAYOUT "/", home);
    return length < 0 || length >= PATH_MAX ? unusable(path, ENAMETOOLONG, err) : SLUICE_OK;
}

sluice_status pf_cache_directory_check(sluice_error *err)
{
    char path[PATH_MAX], existing[PATH_MAX];

    PF_TRY(find(path, err));
    memcpy(existing, path, strlen(path) + 1);
    while (access(existing[0] ? existing : ".", W_OK | X_OK) != 0) {
        size_t length = strlen(existing);
        if (errno != ENOENT || length == 0)
            return unusable(path, errno, err);
        do
            existing[--length] = '\0';
        while (length > 0 && existing[length - 1] != '/');
    }
    return SLUICE_OK;
}

sluice_status pf_cache_directory(char **ret_path, sluice_error *err)
{
    char path[PATH_MAX];

    PF_TRY(find(path, err));
    if ((*ret_path = pf_adopt_text(realpath(path, NULL))))
        return SLUICE_OK;
    PF_TRY(make_folders(path, err));
    *ret_path = pf_adopt_text(realpath(path, NULL));
    return *ret_path ? SLUICE_OK : unusable(path, errno, err);
}

sluice_status pf_cache_directory_move(const char *folder, sluice_error *err)
{
    return setenv("SLUICE_CACHE_DIR", folder, 1) == 0 ? SLUICE_OK : pf_fail_memory(err);
}

sluice_status pf_cache_directory_open(pf_volume **ret_volume, sluice_error *err)
{
    char *path = NULL;
    PF_TRY(pf_cache_directory(&path, err));
    sluice_status status = pf_volume_open(path, PF_WRITE, ret_volume, err);
    free(path);
    if (status != SLUICE_OK)
        pf_hint(err, "this is the cache directory: set SLUICE_CACHE_DIR to one that only this user can write");
    return status;
}

sluice_status pf_cache_directory_renew(pf_volume *cache, sluice_error *err)
{
    pf_posix_volume *own = pf_posix_of(cache);
    pf_volume *opened = NULL;
    char path[PATH_MAX + 1];

    (void)snprintf(path, sizeof path, "%s/", own->path);
    PF_TRY(make_folders(path, err));
    PF_TRY(pf_volume_open(own->path, PF_WRITE, &opened, err));
    pf_posix_volume *made = pf_posix_of(opened);
    pf_posix_fork_hold(own);
    int deleted = own->root;
    own->root = made->root;
    own->device = made->device;
    own->inode = made->inode;
    made->root = deleted;
    pf_posix_fork_allow(own);
    pf_volume_close(opened);
    return SLUICE_OK;
}
