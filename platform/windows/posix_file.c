/*
 * POSIX calls on files (platform/windows/posix.h), and what platform/linux/kernel.h says about descriptors and paths.
 */
#include "platform/clock.h"
#include "platform/crc32c.h"
#include "platform/files/descriptor_path.h"
#include "platform/files/path.h"
#include "platform/linux/kernel.h"
#include "platform/windows/win32.h"
#include <inttypes.h>

/* Turns an errno value into a POSIX call's result. */
static int result_of(int problem)
{
    if (problem)
        errno = problem;
    return problem ? -1 : 0;
}

static int result_of_call(BOOL succeeded)
{
    return result_of(succeeded ? 0 : win_errno(GetLastError()));
}

HANDLE win_handle(int fd)
{
    return fd >= 0 && fd <= STDERR_FILENO ? GetStdHandle(STD_INPUT_HANDLE - (DWORD)fd) : LongToHandle(fd);
}

/* A handle never takes the number of a standard descriptor. */
void pf_standard_occupy(void)
{
}

int pf_descriptor_raise(int fd)
{
    return fd;
}

/* ---- descriptors ---- */

static int open_temporary(const char *directory, int flags, HANDLE *ret_file)
{
    char path[PATH_MAX];
    if (snprintf(path, sizeof path, "%s/sluice-%016" PRIx64, directory, pf_random_u64()) >= PATH_MAX)
        return ENAMETOOLONG;
    return win_create(NULL, path, DELETE | (flags & O_LENDABLE ? 0 : GENERIC_READ | GENERIC_WRITE), FILE_CREATE,
                      FILE_NON_DIRECTORY_FILE | FILE_DELETE_ON_CLOSE, ret_file);
}

int win_open(const char *path, int flags, ...)
{
    HANDLE file = NULL;
    const ACCESS_MASK access = flags & O_APPEND
                                   ? FILE_APPEND_DATA
                                   : (flags & O_RDONLY ? GENERIC_READ : 0) | (flags & O_WRONLY ? GENERIC_WRITE : 0);
    const ULONG disposition = flags & O_EXCL ? FILE_CREATE : flags & O_CREAT ? FILE_OVERWRITE_IF : FILE_OPEN;
    const int problem = flags & O_TMPFILE ? open_temporary(path, flags, &file)
                        : flags & O_DIRECTORY
                            ? win_create(NULL, path, FILE_ADD_FILE, FILE_OPEN, FILE_DIRECTORY_FILE, &file) /* to sync */
                            : win_create(NULL, path, access, disposition, FILE_NON_DIRECTORY_FILE, &file);
    return problem ? result_of(problem) : HandleToLong(file);
}

int win_close(int fd)
{
    return fd < 0 ? result_of(EBADF) : result_of_call(CloseHandle(win_handle(fd)));
}

int win_dup(int fd)
{
    HANDLE self = GetCurrentProcess(), copy, file = win_handle(fd);
    if (file == INVALID_HANDLE_VALUE) /* which is also the handle of the process */
        return result_of(EBADF);
    return DuplicateHandle(self, file, self, &copy, 0, FALSE, DUPLICATE_SAME_ACCESS) ? HandleToLong(copy)
                                                                                     : result_of_call(FALSE);
}

/* In UTF-16: ReadFile would lose what the console's code page lacks. Ctrl-Z or Ctrl-D at the start of a line ends the input. */
static ssize_t read_console(HANDLE console, char *bytes, size_t length)
{
    wchar_t wide[4096];
    DWORD got = 0, more = 0;
    SetLastError(0);
    if (!ReadConsoleW(console, wide, (DWORD)min(length / 3, ARRAYSIZE(wide)) - 1, &got, NULL) || got == 0)
        return result_of(GetLastError() == ERROR_OPERATION_ABORTED ? EINTR : win_errno(GetLastError()));
    if (IS_HIGH_SURROGATE(wide[got - 1]) && !ReadConsoleW(console, wide + got, 1, &more, NULL))
        return result_of_call(FALSE);
    return wide[0] == 0x1A || wide[0] == 0x04
               ? 0
               : WideCharToMultiByte(CP_UTF8, 0, wide, (int)(got + more), bytes, (int)min(length, INT_MAX), NULL, NULL);
}

ssize_t win_read(int fd, void *bytes, size_t length, off_t offset)
{
    HANDLE file = win_handle(fd);
    DWORD count = 0;
    size_t got = 0;
    if (offset >= 0) {
        int problem = win_read_all(file, (uint64_t)offset, bytes, length, &got);
        if (problem == EACCES && win_create(file, "", GENERIC_READ, FILE_OPEN, 0, &file) == 0) { /* O_LENDABLE */
            problem = win_read_all(file, (uint64_t)offset, bytes, length, &got);
            (void)CloseHandle(file);
        }
        return problem ? result_of(problem) : (ssize_t)got;
    }
    const DWORD type = GetFileType(file);
    if (type == FILE_TYPE_CHAR && length >= 6 && GetConsoleMode(file, &count))
        return read_console(file, bytes, length);
    do { /* an empty write to a pipe is not its end */
        if (!ReadFile(file, bytes, (DWORD)min(length, WIN_IO_MAX), &count, NULL))
            return win_errno(GetLastError()) == EPIPE || GetLastError() == ERROR_HANDLE_EOF ? 0 : result_of_call(FALSE);
    } while (count == 0 && length > 0 && type == FILE_TYPE_PIPE);
    return (ssize_t)count;
}

ssize_t win_write(int fd, const void *bytes, size_t length, off_t offset)
{
    OVERLAPPED at = {.Offset = (DWORD)offset, .OffsetHigh = (DWORD)(offset >> 32)};
    DWORD put = 0;
    return WriteFile(win_handle(fd), bytes, (DWORD)min(length, WIN_IO_MAX), &put, offset >= 0 ? &at : NULL)
               ? (ssize_t)put
               : result_of_call(FALSE);
}

off_t win_lseek(int fd, off_t offset, int whence)
{
    LARGE_INTEGER position = {.QuadPart = offset};
    return SetFilePointerEx(win_handle(fd), position, &position, (DWORD)whence) ? position.QuadPart
                                                                                : result_of_call(FALSE);
}

int win_ftruncate(int fd, off_t size)
{
    FILE_END_OF_FILE_INFO end = {.EndOfFile.QuadPart = size};
    return result_of_call(SetFileInformationByHandle(win_handle(fd), FileEndOfFileInfo, &end, sizeof end));
}

int win_fsync(int fd)
{
    if (GetFileType(win_handle(fd)) != FILE_TYPE_DISK) /* on a pipe it would wait for the reader */
        return result_of(EINVAL);
    if (FlushFileBuffers(win_handle(fd)))
        return 0;
    const DWORD error = GetLastError(); /* a network drive cannot flush a directory */
    return result_of(error == ERROR_INVALID_FUNCTION ? 0 : win_errno(error));
}

unsigned long long win_free_bytes(int fd)
{
    IO_STATUS_BLOCK result;
    FILE_FS_SIZE_INFORMATION size;
    return NtQueryVolumeInformationFile(win_handle(fd), &result, &size, sizeof size, FileFsSizeInformation) == 0
               ? (unsigned long long)size.AvailableAllocationUnits.QuadPart * size.SectorsPerAllocationUnit *
                     size.BytesPerSector
               : UINT64_MAX;
}

/* Only a pipe is waited for; anything else counts as ready, and then the read waits. */
int win_poll(struct pollfd *input, int timeout_ms)
{
    const pf_deadline deadline = pf_deadline_in_ms(timeout_ms);
    DWORD available = 0;
    for (unsigned attempt = 0;
         timeout_ms >= 0 && PeekNamedPipe(win_handle(input->fd), NULL, 0, NULL, &available, NULL) && available == 0;
         attempt++) {
        if (pf_deadline_passed(deadline))
            return 0;
        pf_backoff(attempt, deadline);
    }
    input->revents = POLLIN;
    return 1;
}

void *mmap(void *address, size_t length, int protection, int flags, int fd, off_t offset)
{
    const bool writes = protection & PROT_WRITE;
    HANDLE section = NULL;
    if (flags & MAP_ANONYMOUS)
        address = VirtualAlloc(NULL, length, MEM_RESERVE | MEM_COMMIT, PAGE_READWRITE);
    else if ((section = CreateFileMappingW(win_handle(fd), NULL, writes ? PAGE_READWRITE : PAGE_READONLY, 0, 0, NULL)))
        address = MapViewOfFile(section, writes ? FILE_MAP_WRITE : FILE_MAP_READ, (DWORD)(offset >> 32), (DWORD)offset,
                                length);
    (void)result_of_call(address != NULL);
    if (section)
        (void)CloseHandle(section);
    return address;
}

int munmap(void *address, size_t length)
{
    (void)length;
    return result_of_call(UnmapViewOfFile(address) || VirtualFree(address, 0, MEM_RELEASE));
}

/* ---- attributes ---- */

static struct timespec time_of(LARGE_INTEGER ticks)
{
    const int64_t since_1970 = ticks.QuadPart > WIN_TICKS_TO_1970 ? ticks.QuadPart - WIN_TICKS_TO_1970 : 0;
    return (struct timespec){since_1970 / 10000000, (long)(since_1970 % 10000000 * 100)};
}

int win_fstat(int fd, struct stat *ret_stat)
{
    HANDLE file = win_handle(fd);
    win_facts facts;
    if (GetFileType(file) != FILE_TYPE_DISK) { /* pipes differ by their names */
        alignas(FILE_NAME_INFO) uint8_t name[1024] = {0};
        (void)GetFileInformationByHandleEx(file, FileNameInfo, name, sizeof name);
        *ret_stat = (struct stat){.st_mode = WIN_IFIFO, .st_ino = pf_crc32c(0, name, sizeof name)};
        return 0;
    }
    if (result_of(win_examine(file, &facts)) != 0)
        return -1;
    *ret_stat = (struct stat){.st_dev = win_volume_serial(file),
                              .st_ino = facts.id,
                              .st_mode = facts.standard.Directory ? WIN_IFDIR | 0700 : WIN_IFREG | 0600,
                              .st_size = facts.standard.EndOfFile.QuadPart,
                              .st_mtim = time_of(facts.basic.LastWriteTime),
                              .st_ctim = time_of(facts.basic.ChangeTime)};
    return 0;
}

int stat(const char *path, struct stat *ret_stat)
{
    HANDLE file;
    if (_strnicmp(path, "\\\\.\\pipe\\", 9) == 0 || _strnicmp(path, "//./pipe/", 9) == 0) {
        *ret_stat = (struct stat){.st_mode = WIN_IFIFO}; /* opening it would use up its connection */
        return 0;
    }
    if (result_of(win_create(NULL, path, 0, FILE_OPEN, 0, &file)) != 0)
        return -1;
    const int result = win_fstat(HandleToLong(file), ret_stat);
    (void)CloseHandle(file);
    return result;
}

int win_check_writable(const char *path)
{
    const int fd = win_open(path, O_WRONLY);
    return fd < 0 ? -1 : win_close(fd);
}

/* ---- names ---- */

int win_mkdir(const char *path)
{
    HANDLE directory;
    const int problem = win_create(NULL, path, 0, FILE_CREATE, FILE_DIRECTORY_FILE, &directory);
    return problem ? result_of(problem) : result_of_call(CloseHandle(directory));
}

int win_rename(const char *from, const char *to)
{
    HANDLE file;
    int problem = win_create(NULL, from, DELETE, FILE_OPEN, FILE_WRITE_THROUGH, &file);
    if (!problem) {
        problem = win_move(file, NULL, to, true);
        (void)CloseHandle(file);
    }
    return result_of(problem);
}

int win_unlink(const char *path)
{
    return result_of(win_delete(NULL, path, FILE_NON_DIRECTORY_FILE));
}

char *win_realpath(const char *path, char ret_path[PATH_MAX])
{
    HANDLE file;
    if (result_of(win_create(NULL, path, 0, FILE_OPEN, 0, &file)) != 0)
        return NULL;
    char *found = win_path_of(file);
    (void)CloseHandle(file);
    if (!found && !(found = win_absolute_path(path))) /* some drives cannot name a handle */
        return NULL;
    const size_t size = strlen(found) + 1;
    char *result = !ret_path ? win_allocate(size, 1) : size <= PATH_MAX ? ret_path : NULL; /* see pf_adopt_text */
    if (result)
        memcpy(result, found, size);
    else
        errno = ret_path ? ENAMETOOLONG : ENOMEM;
    free(found);
    return result;
}

/* A drive's root has the parent ".", so that a walk upwards ends. */
char *dirname(char *path)
{
    static char here[] = ".";
    const size_t drive = path[0] && path[1] == ':' ? 2 : 0, root = drive + (path[drive] == '/' || path[drive] == '\\');
    size_t length = strlen(path);
    pf_path_use_slashes(path);
    if (drive && length == root)
        return here;
    while (length > root && path[length - 1] == '/')
        length--;
    while (length > root && path[length - 1] != '/')
        length--;
    while (length > root && path[length - 1] == '/')
        length--;
    path[length] = '\0';
    return length > 0 ? path : here;
}

bool pf_descriptor_path(int fd, char ret_path[PF_SPILL_PATH])
{
    char *path = win_path_of(win_handle(fd));
    const bool plain = path && strlen(path) < MAX_PATH && !strpbrk(path, "[=");
    (void)snprintf(ret_path, PF_SPILL_PATH, "%s", path ? path : "");
    free(path);
    return plain;
}

const char *pf_default_scratch_directory(void)
{
    const char *directory = getenv("TMP");
    return directory || (directory = getenv("TEMP")) ? directory : ".";
}

const char *pf_default_zone_directory(void)
{
    static thread_local char path[PATH_MAX];
    return win_beside_module("zoneinfo", path) ? path : "zoneinfo";
}
