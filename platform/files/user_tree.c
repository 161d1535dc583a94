#include "platform/files/user_tree.h"

#include "platform/failpoint.h"
#include "platform/files/path.h"
#include "platform/linux/kernel.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

bool pf_path_exists(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0;
}

sluice_status pf_path_folder(const char *path, char **ret_folder, sluice_error *err)
{
    const char *slash = strrchr(path, '/');
    char *here = NULL;
    int length;

    *ret_folder = NULL;
    if (path[0] != '/') {
        here = pf_adopt_text(getcwd(NULL, 0));
        if (here == NULL)
            return pf_fail_errno(err, errno, "finding the working directory");
    }
    length =
        asprintf(ret_folder, "%s%s%.*s", here ? here : "", here ? "/" : "", slash ? (int)(slash - path) + 1 : 0, path);
    free(here);
    if (length < 0) {
        *ret_folder = NULL;
        return pf_fail_memory(err);
    }
    return SLUICE_OK;
}

int pf_directory_list(const char *path, pf_directory_entry_fn *each, void *context)
{
    DIR *directory = opendir(path);
    int problem = 0;
    struct stat st;

    if (!directory)
        return errno;
    while (!problem) {
        errno = 0;
        const struct dirent *entry = readdir(directory);
        if (!entry) {
            problem = errno;
            break;
        }
        const char *name = entry->d_name;
        bool link = entry->d_type == DT_LNK;
        if (entry->d_type == DT_UNKNOWN)
            /* NOLINTNEXTLINE(clang-analyzer-unix.StdCLibraryFunctions): an open directory has a descriptor */
            link = fstatat(dirfd(directory), name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(st.st_mode);
        if (strcmp(name, ".") != 0 && strcmp(name, "..") != 0)
            problem = each(context, name, link);
    }
    (void)closedir(directory);
    return problem;
}

/* ---- drafts ---- */

struct pf_draft {
    int lock;
    const char *target;
    char directory[PATH_MAX], path[PATH_MAX + 8];
};

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *walk)
{
    (void)st;
    (void)kind;
    (void)walk;
    return remove(path);
}

static bool discard(const pf_draft *draft)
{
    return nftw(draft->path, remove_entry, 4, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) == 0 || errno == ENOENT;
}

static sluice_status lock_draft(pf_draft *draft, sluice_error *err)
{
    struct stat opened, named;

    if (mkdir(draft->directory, 0700) != 0 && errno != EEXIST)
        return errno == ENOENT ? pf_fail_private(err, SLUICE_NOT_FOUND, "no such directory",
                                                 "%s: its parent directory does not exist", draft->target)
                               : pf_fail_errno(err, errno, "creating the graph's directory");
    draft->lock = PF_DESCRIPTOR(open(draft->directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    const bool removed = draft->lock < 0 && errno == ENOENT; /* by a builder that has just finished */
    if (!removed && (draft->lock < 0 || fstat(draft->lock, &opened) != 0))
        return pf_fail_errno(err, errno, "opening the graph's temporary directory");
    if (!removed && opened.st_uid != geteuid())
        return pf_fail_private(err, SLUICE_PERMISSION, "the graph's temporary directory belongs to another user",
                               "%s belongs to another user", draft->directory);
    const bool locked = !removed && flock(draft->lock, LOCK_EX | LOCK_NB) == 0;
    if (!removed && !locked && errno != EWOULDBLOCK)
        return pf_fail_errno(err, errno, "locking the graph's temporary directory");
    if (!locked || lstat(draft->directory, &named) != 0 || named.st_ino != opened.st_ino)
        return pf_fail_private(err, SLUICE_ALREADY_EXISTS, "another process is creating the graph",
                               "another process is creating the graph in %s", draft->directory);
    return discard(draft) ? SLUICE_OK : pf_fail_errno(err, errno, "removing an unfinished graph");
}

sluice_status pf_draft_open(const char *target, pf_draft **ret_draft, sluice_error *err)
{
    PF_TRY(pf_path_check_new_directory(target, err));
    int end = (int)strnlen(target, PATH_MAX);
    if (end > PATH_MAX - 16)
        return pf_fail(err, SLUICE_USAGE, "the graph's path is too long");
    while (end > 1 && target[end - 1] == '/')
        end--;
    int name = end;
    while (name > 0 && target[name - 1] != '/')
        name--;
    pf_draft *draft = calloc(1, sizeof *draft);
    if (!draft)
        return pf_fail_memory(err);
    draft->lock = -1;
    draft->target = target;
    (void)snprintf(draft->directory, sizeof draft->directory, "%.*s.%.*s.draft", name, target, end - name,
                   target + name);
    (void)snprintf(draft->path, sizeof draft->path, "%s/graph", draft->directory);
    sluice_status status = lock_draft(draft, err);
    if (status == SLUICE_OK) {
        *ret_draft = draft;
        return SLUICE_OK;
    }
    if (draft->lock >= 0)
        (void)close(draft->lock);
    free(draft);
    return status;
}

const char *pf_draft_path(const pf_draft *draft)
{
    return draft->path;
}

/* The old name must be gone for good, too, or a later draft would empty the published directory through it. */
static sluice_status sync_names(const pf_draft *draft, sluice_error *err)
{
    PF_TRY(PF_FAILPOINT(VOLUME_SYNC_DIR, err));
    int parent = PF_DESCRIPTOR(openat(draft->lock, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    int error_number = parent < 0 || fsync(parent) != 0 || fsync(draft->lock) != 0 ? errno : 0;
    if (parent >= 0)
        (void)close(parent);
    return error_number ? pf_fail_errno(err, error_number, "sync of the graph's name") : SLUICE_OK;
}

sluice_status pf_draft_publish(pf_draft *draft, sluice_error *err)
{
    PF_TRY(PF_FAILPOINT(VOLUME_PUBLISH, err));
    if (renameat2(AT_FDCWD, draft->path, AT_FDCWD, draft->target, RENAME_NOREPLACE) != 0)
        return pf_fail_errno(err, errno, "moving the new graph into place");
    sluice_status status = sync_names(draft, err);
    if (status != SLUICE_OK && err)
        err->committed = SLUICE_TRUE;
    return status;
}

void pf_draft_close(pf_draft *draft)
{
    if (!draft)
        return;
    if (discard(draft)) /* otherwise the next draft reports it */
        (void)rmdir(draft->directory);
    (void)close(draft->lock);
    free(draft);
}
