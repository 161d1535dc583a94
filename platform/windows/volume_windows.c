/*
 * The volume port on NTFS. Locks, removal and directory syncs are built on its primitives by platform/volume/volume_ntfs.c.
 *
 * Every path is opened relative to the root's handle, and no reparse point is followed. A file is published as the contract
 * says: flushed, and renamed on the same write-through handle. Permissions are inherited from the root, and are not checked.
 */
#include "platform/windows/volume_windows.h"
#include "platform/files/path.h"
#include "platform/volume/mappings.h"
#include "platform/volume/volume_ntfs.h"

#define SECTOR_BYTES 4096u /* the largest that NTFS supports */
#define CHUNK_BYTES  ((size_t)256 << 10)

typedef struct ntfs_volume {
    pf_volume base;
    HANDLE root;
    char *path; /* absolute; owned */
    uint64_t id;
    uint32_t serial;
} ntfs_volume;

typedef struct ntfs_file {
    pf_file base;
    HANDLE handle;
    uint64_t id;
} ntfs_file;

static HANDLE root_of(const pf_volume *volume)
{
    return ((const ntfs_volume *)volume)->root;
}

static HANDLE handle_of(const pf_file *file)
{
    return ((const ntfs_file *)file)->handle;
}

static sluice_status status_of(int problem, const char *doing, const char *path, sluice_error *err)
{
    if (problem == ELOOP)
        return pf_fail(err, SLUICE_UNSUPPORTED_FILESYSTEM, "%s %s: a reparse point is in the way", doing, path);
    return problem ? pf_volume_fail(err, problem, doing, path) : SLUICE_OK;
}

/* ---- names ---- */

/* Opens and examines. Windows does not tell a missing directory from a file or link in its place, so this does. */
static int open_beneath(const pf_volume *volume, const char *path, ACCESS_MASK access, ULONG disposition, ULONG options,
                        HANDLE *ret_handle, win_facts *ret_facts)
{
    int problem = win_create(root_of(volume), path, access, disposition, options, ret_handle);
    if (problem == ENOENT && strchr(path, '/')) {
        char directory[PF_PATH_MAX];
        pf_path_split(path, directory, &path);
        problem = open_beneath(volume, directory, 0, FILE_OPEN, FILE_DIRECTORY_FILE, ret_handle, ret_facts);
        return problem ? problem : (CloseHandle(*ret_handle), ENOENT);
    }
    if (problem)
        return problem;
    if (!(problem = win_examine(*ret_handle, ret_facts)))
        problem = ret_facts->standard.DeletePending                                                     ? ENOENT
                  : path[0] && access && ret_facts->basic.FileAttributes & FILE_ATTRIBUTE_REPARSE_POINT ? ELOOP
                                                                                                        : 0;
    if (problem)
        (void)CloseHandle(*ret_handle);
    return problem;
}

static int examine_path(const pf_volume *volume, const char *path, win_facts *ret_facts)
{
    HANDLE handle;
    const int problem = open_beneath(volume, path, 0, FILE_OPEN, 0, &handle, ret_facts);
    if (!problem)
        (void)CloseHandle(handle);
    return problem;
}

static sluice_status fail_links(const char *path, const win_facts *facts, sluice_error *err)
{
    pf_fail(err, SLUICE_CORRUPT, "opening %s: it has %lu hard links, but must have one", path,
            facts->standard.NumberOfLinks);
    pf_hint(err, "a copy by hard links shares this file: delete that copy, or use a real one");
    return SLUICE_CORRUPT;
}

static sluice_status open_as(pf_volume *volume, const char *path, pf_access access, ULONG disposition,
                             pf_file **ret_file, sluice_error *err)
{
    ntfs_file *file = NULL;
    win_facts facts;
    HANDLE handle;
    int problem = open_beneath(volume, path, GENERIC_READ | (access == PF_WRITE ? GENERIC_WRITE : 0), disposition,
                               FILE_NON_DIRECTORY_FILE, &handle, &facts);
    if (disposition == FILE_CREATE && problem == EISDIR)
        problem = EEXIST;
    PF_TRY(status_of(problem, disposition == FILE_CREATE ? "creating" : "opening", path, err));
    sluice_status status = facts.standard.NumberOfLinks > 1 ? fail_links(path, &facts, err) : PF_NEW(file, 1, err);
    if (status == SLUICE_OK && (status = pf_file_init(&file->base, volume, path, access, err)) == SLUICE_OK) {
        file->handle = handle;
        file->id = facts.id;
        *ret_file = &file->base;
        return SLUICE_OK;
    }
    free(file);
    (void)CloseHandle(handle);
    return status;
}

static sluice_status create_file(pf_volume *volume, const char *path, pf_file **ret_file, sluice_error *err)
{
    return open_as(volume, path, PF_WRITE, FILE_CREATE, ret_file, err);
}

static sluice_status open_file(pf_volume *volume, const char *path, pf_access access, pf_file **ret_file,
                               sluice_error *err)
{
    return open_as(volume, path, access, FILE_OPEN, ret_file, err);
}

static sluice_status move(pf_volume *volume, const char *from, const char *to, bool durably, sluice_error *err)
{
    char directory_path[PF_PATH_MAX];
    const char *name;
    HANDLE handle, directory;
    win_facts facts, unused;
    pf_path_split(to, directory_path, &name);
    PF_TRY(status_of(open_beneath(volume, from, DELETE | (durably ? FILE_APPEND_DATA : 0), FILE_OPEN,
                                  durably ? FILE_WRITE_THROUGH : FILE_NON_DIRECTORY_FILE, &handle, &facts),
                     "renaming", from, err));
    int problem = strcmp(from, to) == 0 ? EEXIST : 0;
    if (!problem && durably && !facts.standard.Directory && !FlushFileBuffers(handle))
        problem = win_errno(GetLastError());
    if (!problem && !(problem = open_beneath(volume, directory_path, FILE_TRAVERSE, FILE_OPEN, FILE_DIRECTORY_FILE,
                                             &directory, &unused))) {
        problem = win_move(handle, directory, name, false);
        (void)CloseHandle(directory);
    }
    (void)CloseHandle(handle);
    if (facts.standard.Directory && (problem == EACCES || problem == WIN_IN_USE))
        return pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "renaming %s: a file in it is open", from);
    return status_of(problem, "renaming to", to, err);
}

static sluice_status publish(pf_volume *volume, const char *from, const char *to, sluice_error *err)
{
    return move(volume, from, to, true, err);
}

static sluice_status rename_file(pf_volume *volume, const char *from, const char *to, sluice_error *err)
{
    return move(volume, from, to, false, err);
}

static sluice_status erase(pf_volume *volume, const char *path, sluice_error *err)
{
    const int problem = win_delete(root_of(volume), path, FILE_NON_DIRECTORY_FILE);
    if (problem == EBUSY || problem == WIN_IN_USE)
        return pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "removing %s: it is in use", path);
    return status_of(problem, "removing", path, err);
}

static sluice_status make_folder(pf_volume *volume, const char *path, sluice_error *err)
{
    win_facts facts;
    HANDLE handle;
    const int problem = open_beneath(volume, path, 0, FILE_CREATE, FILE_DIRECTORY_FILE, &handle, &facts);
    if (!problem)
        (void)CloseHandle(handle);
    return status_of(problem, "creating the directory", path, err);
}

static sluice_status remove_folder(pf_volume *volume, const char *path, sluice_error *err)
{
    return status_of(win_delete(root_of(volume), path, FILE_DIRECTORY_FILE), "removing", path, err);
}

static sluice_status flush_dir(pf_volume *volume, const char *path, sluice_error *err)
{
    char *parent;
    if (path)
        return status_of(win_flush_directory(root_of(volume), path), "syncing the directory", path, err);
    if (asprintf(&parent, "%s/..", ((ntfs_volume *)volume)->path) < 0)
        return pf_fail_memory(err);
    int problem = win_flush_directory(NULL, parent);
    free(parent);
    if (problem == EACCES) /* the write-through rename that follows does not need the parent */
        problem = 0;
    return status_of(problem, "syncing the directory above", "the graph", err);
}

static pf_kind kind_of(DWORD attributes)
{
    return attributes & FILE_ATTRIBUTE_REPARSE_POINT ? PF_KIND_OTHER
           : attributes & FILE_ATTRIBUTE_DIRECTORY   ? PF_KIND_FOLDER
                                                     : PF_KIND_FILE;
}

static sluice_status list(pf_volume *volume, const char *path, pf_list_fn *each, void *context, sluice_error *err)
{
    win_listing listing;
    sluice_status status = status_of(win_list(root_of(volume), path, &listing), "listing", path, err);
    for (size_t i = 0; i < listing.count && status == SLUICE_OK; i++)
        status = each(context, listing.items[i].name, kind_of(listing.items[i].attributes), err);
    win_listing_free(&listing);
    return status;
}

static pf_stat stat_of(const pf_volume *volume, const win_facts *facts)
{
    const bool is_root = facts->id == ((const ntfs_volume *)volume)->id && facts->standard.Directory;
    return (pf_stat){.kind =
                         is_root ? PF_KIND_FOLDER : kind_of(facts->basic.FileAttributes), /* a reader's may be a link */
                     .size = (uint64_t)facts->standard.EndOfFile.QuadPart,
                     .device = ((const ntfs_volume *)volume)->serial,
                     .inode = facts->id,
                     .links = facts->standard.NumberOfLinks,
                     .mode = facts->standard.Directory ? 0700 : 0600,
                     .allocated = (uint64_t)facts->standard.AllocationSize.QuadPart};
}

static sluice_status stat_path(pf_volume *volume, const char *path, pf_stat *ret_stat, sluice_error *err)
{
    win_facts facts;
    PF_TRY(status_of(examine_path(volume, path, &facts), "examining", path, err));
    *ret_stat = stat_of(volume, &facts);
    return SLUICE_OK;
}

/* ---- one file ---- */

static sluice_status read_file(pf_file *file, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                               sluice_error *err)
{
    return status_of(win_read_all(handle_of(file), offset, bytes, length, ret_got), "reading", file->path, err);
}

static sluice_status read_medium(pf_file *file, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                                 sluice_error *err)
{
    HANDLE direct = NULL;
    char *chunk = pf_aligned_alloc(SECTOR_BYTES, CHUNK_BYTES);
    int problem =
        chunk ? win_create(handle_of(file), "", GENERIC_READ, FILE_OPEN, FILE_NO_INTERMEDIATE_BUFFERING, &direct)
              : ENOMEM;
    *ret_got = 0;
    for (size_t part = 1; !problem && part > 0 && *ret_got < length; *ret_got += part) {
        const uint64_t at = offset + *ret_got;
        const size_t skipped = at % SECTOR_BYTES, wanted = min(skipped + length - *ret_got, CHUNK_BYTES);
        problem =
            win_read_all(direct, at - skipped, chunk, (wanted + SECTOR_BYTES - 1) / SECTOR_BYTES * SECTOR_BYTES, &part);
        part = part > skipped ? min(part, wanted) - skipped : 0;
        memcpy((char *)bytes + *ret_got, chunk + skipped, part);
    }
    if (direct)
        (void)CloseHandle(direct);
    free(chunk);
    return status_of(problem, "reading past the cache", file->path, err);
}

static sluice_status write_file(pf_file *file, uint64_t offset, const void *bytes, size_t length, size_t *ret_written,
                                sluice_error *err)
{
    return status_of(win_write_all(handle_of(file), offset, bytes, length, ret_written), "writing", file->path, err);
}

static sluice_status check_call(BOOL succeeded, const char *doing, const pf_file *file, sluice_error *err)
{
    return succeeded ? SLUICE_OK : pf_volume_fail(err, win_errno(GetLastError()), doing, file->path);
}

static sluice_status sync_file(pf_file *file, sluice_error *err)
{
    return check_call(FlushFileBuffers(handle_of(file)), "syncing", file, err);
}

static void write_behind(pf_file *file, uint64_t offset, uint64_t length)
{
    (void)file, (void)offset, (void)length; /* Windows does that by itself */
}

static sluice_status file_stat(pf_file *file, pf_stat *ret_stat, sluice_error *err)
{
    win_facts facts;
    PF_TRY(status_of(win_examine(handle_of(file), &facts), "examining", file->path, err));
    *ret_stat = stat_of(file->volume, &facts);
    return SLUICE_OK;
}

static sluice_status zero_fill(pf_file *file, uint64_t size, uint64_t *ret_written, sluice_error *err)
{
    static char zeros[CHUNK_BYTES]; /* never written */
    pf_stat now;
    sluice_status status = file_stat(file, &now, err);
    for (size_t put = 0; status == SLUICE_OK && now.size < size; now.size += put, *ret_written += put)
        status = write_file(file, now.size, zeros, min(size - now.size, CHUNK_BYTES), &put, err);
    return status;
}

static sluice_status file_check_identity(pf_file *file, sluice_error *err)
{
    win_facts named;
    const int problem = examine_path(file->volume, file->path, &named);
    if (problem == ENOMEM)
        return pf_fail_memory(err);
    if (problem || named.id != ((ntfs_file *)file)->id)
        return pf_fail(err, SLUICE_FENCED, "%s was moved or replaced", file->path);
    return file->access == PF_WRITE && named.standard.NumberOfLinks > 1 ? fail_links(file->path, &named, err)
                                                                        : SLUICE_OK;
}

static void release_map(pf_map *map)
{
    (void)munmap(map->private_, map->length);
    pf_mappings_remove(map->length);
}

static sluice_status map_file(pf_file *file, pf_map *ret_map, sluice_error *err)
{
    pf_stat now;
    PF_TRY(file_stat(file, &now, err));
    pf_map_init(ret_map, NULL, 0, NULL, NULL);
    if (now.size == 0)
        return SLUICE_OK;
    if (!pf_mappings_add(now.size))
        return status_of(ENOMEM, "mapping", file->path, err);
    void *view = mmap(NULL, now.size, PROT_READ, MAP_SHARED, HandleToLong(handle_of(file)), 0);
    if (view == MAP_FAILED) {
        pf_mappings_remove(now.size);
        return pf_volume_fail(err, errno, "mapping", file->path);
    }
    pf_map_init(ret_map, view, now.size, release_map, view);
    return SLUICE_OK;
}

static sluice_status file_close(pf_file *file, sluice_error *err)
{
    pf_ntfs_unlock_all(file);
    const sluice_status status = check_call(CloseHandle(handle_of(file)), "closing", file, err);
    pf_file_drop(file);
    return status;
}

static sluice_status lock(pf_file *file, uint64_t start, uint64_t length, pf_lock_mode mode, bool *ret_busy,
                          sluice_error *err)
{
    OVERLAPPED at = {.Offset = (DWORD)start, .OffsetHigh = (DWORD)(start >> 32)};
    const DWORD flags = LOCKFILE_FAIL_IMMEDIATELY | (mode == PF_LOCK_EXCLUSIVE ? LOCKFILE_EXCLUSIVE_LOCK : 0);
    const bool taken = LockFileEx(handle_of(file), flags, 0, (DWORD)length, (DWORD)(length >> 32), &at);
    *ret_busy = !taken && GetLastError() == ERROR_LOCK_VIOLATION;
    return check_call(taken || *ret_busy, "locking", file, err);
}

static sluice_status unlock(pf_file *file, uint64_t start, uint64_t length, sluice_error *err)
{
    OVERLAPPED at = {.Offset = (DWORD)start, .OffsetHigh = (DWORD)(start >> 32)};
    return check_call(UnlockFileEx(handle_of(file), 0, (DWORD)length, (DWORD)(length >> 32), &at), "unlocking", file,
                      err);
}

/* Timers are precise to half a millisecond, so pauses begin there. They stay alike, or the oldest waiter would try least. */
static bool lock_wait(pf_file *file, unsigned attempt, pf_deadline deadline)
{
    (void)file;
    pf_backoff(attempt < 512 ? 3 : attempt, deadline);
    return true;
}

/* ---- the root ---- */

static void close_volume(pf_volume *volume)
{
    (void)CloseHandle(root_of(volume));
    free(((ntfs_volume *)volume)->path);
    free(volume);
}

static sluice_status check_identity(pf_volume *base, sluice_error *err)
{
    const ntfs_volume *volume = (const ntfs_volume *)base;
    win_facts named;
    HANDLE handle;
    int problem = win_create(NULL, volume->path, 0, FILE_OPEN, 0, &handle);
    if (!problem) {
        problem = win_examine(handle, &named);
        (void)CloseHandle(handle);
    }
    if (problem == ENOMEM)
        return pf_fail_memory(err);
    return !problem && named.id == volume->id
               ? SLUICE_OK
               : pf_fail(err, SLUICE_FENCED, "the graph's directory was moved or replaced");
}

static const pf_ntfs_ops ops = {.volume = {.close = close_volume,
                                           .check_identity = check_identity,
                                           .sync_name = pf_ntfs_sync_name,
                                           .create = create_file,
                                           .open = open_file,
                                           .publish = publish,
                                           .remove = pf_ntfs_remove,
                                           .make_folder = make_folder,
                                           .remove_folder = remove_folder,
                                           .sync_dir = pf_ntfs_sync_dir,
                                           .list = list,
                                           .stat_path = stat_path,
                                           .read = read_file,
                                           .read_medium = read_medium,
                                           .write = write_file,
                                           .sync = sync_file,
                                           .write_behind = write_behind,
                                           .zero_fill = zero_fill,
                                           .file_stat = file_stat,
                                           .file_check_identity = file_check_identity,
                                           .map = map_file,
                                           .file_close = file_close,
                                           .lock_try = pf_ntfs_lock_try,
                                           .lock_wait = lock_wait,
                                           .unlock = pf_ntfs_unlock,
                                           .lock_is_free = pf_ntfs_lock_is_free},
                                .lock = lock,
                                .unlock = unlock,
                                .rename = rename_file,
                                .erase = erase,
                                .flush_dir = flush_dir};

sluice_status win_check_name(const char *path, sluice_error *err)
{
    char name[PATH_MAX];
    const char *end = path + strlen(path);
    while (end > path && strchr("/\\", end[-1]))
        end--;
    const char *start = pf_path_name_before(path, end);
    (void)snprintf(name, sizeof name, "%.*s", (int)(end - start), start);
    if (!name[strspn(name, ".")] || pf_name_is_allowed(pf_paths(), name))
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "Windows does not allow the directory's name",
                    "%s: Windows does not allow this name", path);
    pf_hint(err, "%s",
            strchr(name, '"')
                ? "on a command line, \\\" is a quote: omit the backslash at the end of a quoted path"
                : "avoid <>:\"|?*, a final dot or space, and the names of devices, such as NUL and con.txt");
    return SLUICE_USAGE;
}

static sluice_status fail_root(int problem, const char *path, sluice_error *err)
{
    PF_TRY(win_check_name(path, err));
    switch (problem) {
    case ELOOP:
        pf_fail_private(err, SLUICE_UNSUPPORTED_FILESYSTEM, "the graph's path leads through a reparse point",
                        "%s leads through a reparse point: a link, junction, mounted folder or cloud folder", path);
        pf_hint(err, "give the path of the directory itself, on a local NTFS drive and outside OneDrive");
        return SLUICE_UNSUPPORTED_FILESYSTEM;
    case ENOENT:
        return pf_fail_private(err, SLUICE_NOT_FOUND, "no such directory", "%s: no such directory", path);
    case ENOTDIR:
        return pf_fail_private(err, SLUICE_NOT_FOUND, "not a directory", "%s is not a directory", path);
    case EEXIST:
        return pf_fail_private(err, SLUICE_ALREADY_EXISTS, "the path already exists", "%s already exists", path);
    case EACCES:
        return pf_fail_private(err, SLUICE_PERMISSION, "no permission to open the directory",
                               "no permission to open or create %s", path);
    default:
        return pf_fail_errno(err, problem, "opening the graph's directory");
    }
}

sluice_status win_open_directory(const char *path, pf_access access, bool or_parent, HANDLE *ret_directory,
                                 sluice_error *err)
{
    char *parent = NULL;
    int problem = access == PF_WRITE ? pf_ntfs_find_reparse_point(&win_tree, path) : 0;
    if (!problem)
        problem = win_create(NULL, path, FILE_LIST_DIRECTORY, FILE_OPEN, FILE_DIRECTORY_FILE, ret_directory);
    if (problem == ENOENT && or_parent && path[0]) {
        problem = asprintf(&parent, "%s/..", path) < 0
                      ? ENOMEM
                      : win_create(NULL, parent, 0, FILE_OPEN, FILE_DIRECTORY_FILE, ret_directory);
        free(parent);
    }
    return problem ? fail_root(problem, path, err) : SLUICE_OK;
}

sluice_status pf_volume_open(const char *path, pf_access access, pf_volume **ret_volume, sluice_error *err)
{
    win_facts facts = {0};
    HANDLE root;
    PF_TRY(win_open_directory(path, access, false, &root, err));
    ntfs_volume *volume = malloc(sizeof *volume);
    char *absolute = volume ? win_absolute_path(path) : NULL;
    const int problem = absolute ? win_examine(root, &facts) : errno;
    if (!absolute || problem) {
        (void)CloseHandle(root);
        free(absolute);
        free(volume);
        return fail_root(problem, path, err);
    }
    *volume = (ntfs_volume){{.ops = &ops.volume, .access = access}, root, absolute, facts.id, win_volume_serial(root)};
    *ret_volume = &volume->base;
    return SLUICE_OK;
}

sluice_status pf_volume_make(const char *path, pf_volume **ret_volume, sluice_error *err)
{
    pf_volume *volume = NULL;
    int problem = pf_ntfs_find_reparse_point(&win_tree, path);
    if (problem || (problem = win_make_private_directory(path)))
        return fail_root(problem, path, err);
    sluice_status status = pf_volume_open(path, PF_WRITE, &volume, err);
    if (status == SLUICE_OK && (status = pf_ntfs_sync_name(volume, err)) == SLUICE_OK) {
        *ret_volume = volume;
        return SLUICE_OK;
    }
    pf_volume_close(volume);
    (void)win_delete(NULL, path, FILE_DIRECTORY_FILE); /* it is empty */
    return status;
}
