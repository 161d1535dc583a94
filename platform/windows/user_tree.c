/*
 * The user's directories on Windows (platform/files/user_tree.h), and their sizes (platform/volume/disk_usage.h).
 *
 * Listed paths have forward slashes. Patterns ignore the case of ASCII letters and have no escapes: "[[]" matches "[".
 */
#include "platform/files/user_tree.h"
#include "platform/failpoint.h"
#include "platform/files/path.h"
#include "platform/volume/disk_usage.h"
#include "platform/windows/volume_windows.h"
#include <ctype.h>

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

/* ---- finding inputs ---- */

/* Does `name` match the pattern's first component? */
static bool matches(const char *pattern, const char *name)
{
    const char *end = pattern + strcspn(pattern, "/"), *after_star = NULL, *retry = NULL;
    while (*name) {
        const char *set = pattern + 1 + (pattern < end && pattern[1] == '!');
        const char *close = *pattern == '[' && set < end ? memchr(set + 1, ']', (size_t)(end - set - 1)) : NULL;
        const int letter = tolower((unsigned char)*name);
        bool fits = pattern < end && (*pattern == '?' || (!close && tolower((unsigned char)*pattern) == letter));
        for (const char *at = set; close && at < close; at++) {
            const int low = tolower((unsigned char)*at);
            at += at[1] == '-' && at + 2 < close ? 2 : 0;
            fits |= low <= letter && letter <= tolower((unsigned char)*at);
        }
        if (*pattern == '*') {
            after_star = ++pattern;
            retry = name;
        } else if (fits != (close && pattern[1] == '!')) {
            for (name++; (close || *pattern == '?') && (*name & 0xC0) == 0x80;)
                name++;
            pattern = (close ? close : pattern) + 1;
        } else if (after_star) {
            pattern = after_star;
            name = ++retry;
        } else {
            return false;
        }
    }
    return pattern + strspn(pattern, "*") == end;
}

typedef PF_ARRAY(char *) path_list;

static sluice_status refuse_name(const char *path, sluice_error *err)
{
    pf_fail_private(err, SLUICE_USAGE, "an input file has a name that Windows reserves",
                    "%s: Windows cannot open a file of this name", path);
    pf_hint(err, "rename the file on the system that made it; if it is part of an export, whose schema would then be "
                 "lost, copy a backup of the graph instead");
    return SLUICE_USAGE;
}

/* Appends the paths that match. The first `literal` bytes of the pattern are no wildcards. */
static sluice_status match_paths(const char *pattern, size_t literal, path_list *found, sluice_error *err)
{
    const char *wild = strpbrk(pattern + literal, "*?[");
    win_listing listing;
    if (!wild) {
        if (!pf_path_exists(pattern)) /* a listed file may have come from another system */
            return pattern[literal] || pf_name_is_allowed(pf_paths(), pf_path_name(pattern))
                       ? SLUICE_OK
                       : refuse_name(pattern, err);
        PF_TRY(PF_ARRAY_PUSH(found, err, NULL));
        return (found->items[found->count - 1] = strdup(pattern)) ? SLUICE_OK : pf_fail_memory(err);
    }
    while (wild > pattern && !strchr("/:", wild[-1]))
        wild--;
    const size_t length = (size_t)(wild - pattern);
    const char *rest = wild + strcspn(wild, "/");
    char *directory = join(pattern, length, ".", "");
    const int problem = directory ? win_list(NULL, directory, &listing) : ENOMEM;
    free(directory);
    if (problem)
        return problem == ENOENT || problem == ENOTDIR
                   ? SLUICE_OK
                   : pf_fail_private(err, SLUICE_USAGE, "cannot list the input files", "%s: cannot read the directory",
                                     pattern);
    sluice_status status = SLUICE_OK;
    for (size_t i = 0; i < listing.count && status == SLUICE_OK; i++) {
        const char *name = listing.items[i].name;
        const DWORD unseen = FILE_ATTRIBUTE_HIDDEN | FILE_ATTRIBUTE_SYSTEM; /* Explorer's desktop.ini and Thumbs.db */
        if ((*name == '.' && *wild != '.') || (listing.items[i].attributes & unseen) == unseen || !matches(wild, name))
            continue;
        char *path = join(pattern, length, name, rest);
        status = path ? match_paths(path, strlen(path) - strlen(rest), found, err) : pf_fail_memory(err);
        free(path);
    }
    win_listing_free(&listing);
    return status;
}

typedef struct expansion {
    struct stat except;
    pf_path_fn *each;
    void *context;
} expansion;

static sluice_status expand(const expansion *e, const char *path, int depth, sluice_error *err);

static int compare_paths(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static sluice_status expand_pattern(const expansion *e, const char *pattern, size_t literal, int depth,
                                    sluice_error *err)
{
    path_list found = {0};
    sluice_status status = match_paths(pattern, literal, &found, err);
    if (status == SLUICE_OK && found.count == 0 && depth == 0)
        status = pf_fail_private(err, SLUICE_USAGE, "cannot list the input files", "%s: no file matches", pattern);
    if (status == SLUICE_OK)
        qsort(found.items, found.count, sizeof(char *), compare_paths);
    for (size_t i = 0; i < found.count; i++) {
        if (status == SLUICE_OK)
            status = expand(e, found.items[i], depth, err);
        free(found.items[i]);
    }
    PF_ARRAY_FREE(&found);
    return status;
}

static sluice_status expand(const expansion *e, const char *path, int depth, sluice_error *err)
{
    struct stat st;
    if (stat(path, &st) != 0 || !S_ISDIR(st.st_mode))
        return e->each(e->context, path, depth > 0, err);
    if (st.st_ino != 0 && st.st_dev == e->except.st_dev && st.st_ino == e->except.st_ino)
        return SLUICE_OK;
    if (depth == PF_TREE_DEPTH)
        return pf_fail_private(err, SLUICE_RESOURCE_LIMIT, "input directories are nested too deeply",
                               "%s: more than %d levels of directories", path, PF_TREE_DEPTH);
    char *pattern = join(path, strlen(path), "[!_]*", "");
    sluice_status status = pattern ? expand_pattern(e, pattern, strlen(path), depth + 1, err) : pf_fail_memory(err);
    free(pattern);
    return status;
}

sluice_status pf_path_expand(const char *path, const char *except, pf_path_fn *each, void *context, sluice_error *err)
{
    expansion e = {.each = each, .context = context};
    char *copy = strdup(path);
    if (!copy)
        return pf_fail_memory(err);
    pf_path_use_slashes(copy);
    (void)stat(except, &e.except); /* it need not exist */
    const size_t prefix = strncmp(copy, "//?/", 4) == 0 ? 4 : 0;
    sluice_status status = strpbrk(copy + prefix, "*?[") && !pf_path_exists(copy)
                               ? expand_pattern(&e, copy, prefix, 0, err)
                               : expand(&e, copy, 0, err);
    free(copy);
    return status;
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

/* ---- drafts ---- */

struct pf_draft {
    HANDLE lock; /* of the directory: its DELETE access excludes other builders */
    const char *target;
    char directory[PATH_MAX], path[PATH_MAX + 8];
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
        problem = is_plain_directory(facts.basic.FileAttributes) ? walk(draft->directory, true, &(uint64_t){0}) : ELOOP;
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
    (void)snprintf(draft->path, sizeof draft->path, "%s/graph", draft->directory);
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
    HANDLE graph;
    PF_TRY(PF_FAILPOINT(VOLUME_PUBLISH, err));
    int problem = win_create(NULL, draft->path, DELETE, FILE_OPEN, FILE_DIRECTORY_FILE | FILE_WRITE_THROUGH, &graph);
    if (!problem) {
        problem = win_move(graph, NULL, draft->target, false);
        (void)CloseHandle(graph);
    }
    if (problem)
        return pf_fail_errno(err, problem, "moving the new graph into place");
    sluice_status status = sync_names(draft, err);
    if (status != SLUICE_OK && err)
        err->committed = SLUICE_TRUE;
    return status;
}

void pf_draft_close(pf_draft *draft)
{
    FILE_DISPOSITION_INFO gone = {TRUE};
    if (!draft)
        return;
    if (walk(draft->directory, true, &(uint64_t){0}) == 0) /* otherwise the next draft reports it */
        (void)SetFileInformationByHandle(draft->lock, FileDispositionInfo, &gone, sizeof gone);
    (void)CloseHandle(draft->lock);
    free(draft);
}
