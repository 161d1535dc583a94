/*
 * The user's directories on Windows (platform/files/user_tree.h), and their sizes (platform/volume/disk_usage.h).
 */
#include "platform/files/user_tree.h"
#include "platform/failpoint.h"
#include "platform/files/path.h"
#include "platform/volume/disk_usage.h"
#include "platform/windows/volume_windows.h"

bool pf_path_exists(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0;
}

/* To be freed; NULL without memory. */
static char *join(const char *directory, size_t length, const char *name, const char *rest)
{
    const bool slash = length > 0 && !strchr("/:", directory[length - 1]);
    char *path;
    return asprintf(&path, "%.*s%s%s%s", (int)length, directory, slash ? "/" : "", name, rest) < 0 ? NULL : path;
}

sluice_status pf_path_folder(const char *path, char **ret_folder, sluice_error *err)
{
    char *given = join(path, (size_t)(pf_path_name(path) - path), ".", "");
    char *absolute = given ? win_absolute_path(given) : NULL;
    *ret_folder = absolute ? join(absolute, strlen(absolute), "", "") : NULL;
    free(absolute);
    free(given);
    return *ret_folder ? SLUICE_OK : pf_fail_errno(err, errno, "finding the working directory");
}

static bool is_plain_directory(DWORD attributes)
{
    return (attributes & (FILE_ATTRIBUTE_DIRECTORY | FILE_ATTRIBUTE_REPARSE_POINT)) == FILE_ATTRIBUTE_DIRECTORY;
}

int pf_directory_list(const char *path, pf_directory_entry_fn *each, void *context)
{
    const DWORD unseen = FILE_ATTRIBUTE_HIDDEN | FILE_ATTRIBUTE_SYSTEM; /* Explorer's desktop.ini and Thumbs.db */
    win_listing listing;
    int problem = win_list(NULL, path, &listing);
    for (size_t i = 0; i < listing.count && !problem; i++)
        if ((listing.items[i].attributes & unseen) != unseen)
            problem = each(context, listing.items[i].name, listing.items[i].attributes & FILE_ATTRIBUTE_REPARSE_POINT);
    win_listing_free(&listing);
    return problem;
}

/* ---- trees ---- */

/* Adds up the sizes below a directory, and deletes what it has counted if asked. Returns the first errno value. */
static int walk(const char *directory, bool deletes, uint64_t *bytes)
{
    win_listing listing;
    int first = win_list(NULL, directory, &listing);
    for (size_t i = 0; i < listing.count; i++) {
        char *path = join(directory, strlen(directory), listing.items[i].name, "");
        int problem = !path ? ENOMEM : is_plain_directory(listing.items[i].attributes) ? walk(path, deletes, bytes) : 0;
        *bytes += listing.items[i].allocated;
        problem = problem || !deletes ? problem : win_delete(NULL, path, 0);
        first = first ? first : problem;
        free(path);
    }
    win_listing_free(&listing);
    return first;
}

uint64_t pf_folder_bytes(const char *path)
{
    uint64_t bytes = 0;
    (void)walk(path, false, &bytes); /* what vanishes meanwhile does not count */
    return bytes;
}

/* No host runs here, so nothing is exempt. */
uint64_t pf_folder_charge(const char *path, uint64_t quota, uint64_t *ret_exempt)
{
    (void)quota;
    *ret_exempt = 0;
    return pf_folder_bytes(path);
}

/* Only a host's gc has a filter. */
uint64_t pf_folder_charge_if(const char *path, uint64_t quota, pf_usage_filter *counts, const void *context)
{
    (void)quota, (void)counts, (void)context;
    return pf_folder_bytes(path);
}

/* ---- the primitives of platform/files/ntfs_tree.h ---- */

static int set_placeholder_mode(int mode)
{
    signed char(NTAPI * set)(signed char mode); /* Wine lacks it */
    const FARPROC found = GetProcAddress(GetModuleHandleW(L"ntdll.dll"), "RtlSetThreadPlaceholderCompatibilityMode");
    memcpy(&set, &found, sizeof set);
    return set ? set((signed char)mode) : -1;
}

static int find_reparse_point(const char *path)
{
    wchar_t *wide = win_path(path);
    int problem = wide ? 0 : errno;
    for (size_t end = wide ? wcslen(wide) : 0; !problem && end > strlen("\\\\?\\C:\\"); end--) {
        if (wide[end] != L'\\' && wide[end] != L'\0')
            continue;
        wide[end] = L'\0';
        const DWORD attributes = GetFileAttributesW(wide);
        problem = attributes != INVALID_FILE_ATTRIBUTES && attributes & FILE_ATTRIBUTE_REPARSE_POINT ? ELOOP : 0;
    }
    free(wide);
    return problem;
}

static int find(const char *path)
{
    return pf_path_exists(path) ? 0 : errno;
}

static int remove_tree(const char *path, bool link)
{
    const int problem = link ? 0 : walk(path, true, &(uint64_t){0});
    return problem && problem != ENOTDIR ? problem : win_delete(NULL, path, 0);
}

static int move_through(const char *from, ULONG disposition, const char *to)
{
    HANDLE file;
    int problem = win_create(NULL, from, DELETE, disposition, FILE_WRITE_THROUGH, &file);
    if (!problem) {
        problem = win_move(file, NULL, to, false);
        (void)CloseHandle(file);
    }
    return problem == EACCES || problem == WIN_IN_USE ? EBUSY : problem;
}

static int create_durably(const char *path)
{
    char temporary[PF_NTFS_DRAFT_PATH + 4];
    (void)snprintf(temporary, sizeof temporary, "%s.new", path);
    return PF_FAILPOINT(VOLUME_PUBLISH, NULL) == SLUICE_OK ? move_through(temporary, FILE_CREATE, path) : EIO;
}

static int move(const char *from, const char *to)
{
    return move_through(from, FILE_OPEN, to);
}

const pf_ntfs_tree win_tree = {set_placeholder_mode, find_reparse_point, find, pf_directory_list,
                               remove_tree,          create_durably,     move};

/* ---- drafts ---- */

struct pf_draft {
    HANDLE lock; /* of the directory: its DELETE access excludes other builders */
    const char *target;
    bool kept;
    char directory[PATH_MAX], path[PF_NTFS_DRAFT_PATH];
};

static int lock_draft(pf_draft *draft)
{
    win_facts facts;
    int problem = win_make_private_directory(draft->directory);
    if (problem && problem != EEXIST)
        return problem;
    problem = win_create(NULL, draft->directory, DELETE, FILE_OPEN, FILE_DIRECTORY_FILE | FILE_OPEN_REPARSE_POINT,
                         &draft->lock);
    if (problem)
        return problem;
    if (!(problem = win_examine(draft->lock, &facts)))
        problem = is_plain_directory(facts.basic.FileAttributes)
                      ? pf_ntfs_clear_drafts(&win_tree, draft->directory, draft->path)
                      : ELOOP;
    if (problem)
        (void)CloseHandle(draft->lock);
    return problem;
}

sluice_status pf_draft_open(const char *target, pf_draft **ret_draft, sluice_error *err)
{
    int end = (int)strnlen(target, PATH_MAX), name;
    pf_draft *draft = NULL;
    if (end > PATH_MAX - 16)
        return pf_fail(err, SLUICE_USAGE, "the graph's path is too long");
    while (end > 1 && strchr("/\\", target[end - 1]))
        end--;
    for (name = end; name > 0 && !strchr("/\\:", target[name - 1]);)
        name--;
    PF_TRY(win_check_name(target, err));
    PF_TRY(PF_NEW(draft, 1, err));
    draft->target = target;
    (void)snprintf(draft->directory, sizeof draft->directory, "%.*s.%.*s.draft", name, target, end - name,
                   target + name);
    pf_path_use_slashes(draft->directory);
    const int problem = lock_draft(draft);
    if (!problem) {
        *ret_draft = draft;
        return SLUICE_OK;
    }
    sluice_status status = problem == WIN_IN_USE
                               ? pf_fail_private(err, SLUICE_ALREADY_EXISTS, "another process is creating the graph",
                                                 "another process is creating the graph in %s", draft->directory)
                           : problem == ENOENT ? pf_fail_private(err, SLUICE_NOT_FOUND, "no such directory",
                                                                 "%s: its parent directory does not exist", target)
                                               : pf_fail_errno(err, problem, "creating the graph's directory");
    free(draft);
    return status;
}

const char *pf_draft_path(const pf_draft *draft)
{
    return draft->path;
}

static sluice_status sync_names(const pf_draft *draft, sluice_error *err)
{
    char parent[PATH_MAX + 8];
    PF_TRY(PF_FAILPOINT(VOLUME_SYNC_DIR, err));
    (void)snprintf(parent, sizeof parent, "%s/..", draft->directory);
    int problem = win_flush_directory(NULL, parent);
    problem = problem ? problem : win_flush_directory(NULL, draft->directory);
    return problem ? pf_fail_errno(err, problem, "sync of the graph's name") : SLUICE_OK;
}

sluice_status pf_draft_publish(pf_draft *draft, sluice_error *err)
{
    PF_TRY(PF_FAILPOINT(VOLUME_PUBLISH, err));
    sluice_status status = pf_ntfs_move_draft(&win_tree, draft->path, draft->target, err);
    draft->kept = status != SLUICE_OK && status != SLUICE_ALREADY_EXISTS;
    PF_TRY(status);
    status = sync_names(draft, err);
    if (status != SLUICE_OK && err)
        err->committed = SLUICE_TRUE;
    return status;
}

void pf_draft_close(pf_draft *draft)
{
    FILE_DISPOSITION_INFO gone = {TRUE};
    if (!draft)
        return;
    /* The next draft reports a failure. With an earlier kept draft in it, the directory stays. */
    if (!draft->kept && pf_ntfs_clear_drafts(&win_tree, draft->directory, draft->path) == 0)
        (void)SetFileInformationByHandle(draft->lock, FileDispositionInfo, &gone, sizeof gone);
    (void)CloseHandle(draft->lock);
    free(draft);
}
