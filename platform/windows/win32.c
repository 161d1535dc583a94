#include "platform/windows/win32.h"
#include "platform/clock.h"
#include "platform/files/path.h"
#include "platform/linux/kernel.h"
#include <sddl.h>

#define PATIENCE_MS 1000

/* Of the driver kit's headers. */
#define NO_REPARSE            0x1000 /* OBJ_DONT_REPARSE */
#define NT_NO_MORE_FILES      ((NTSTATUS)0x80000006)
#define NT_NO_SUCH_FILE       ((NTSTATUS)0xC000000F)
#define NT_ACCESS_DENIED      ((NTSTATUS)0xC0000022)
#define NT_SHARING_VIOLATION  ((NTSTATUS)0xC0000043)
#define NT_DELETE_PENDING     ((NTSTATUS)0xC0000056)
#define NT_IS_A_DIRECTORY     ((NTSTATUS)0xC00000BA)
#define NT_CANNOT_DELETE      ((NTSTATUS)0xC0000121)
#define NT_FILE_DELETED       ((NTSTATUS)0xC0000123)
#define NT_REPARSE_POINT_SEEN ((NTSTATUS)0xC000050B)
NTSTATUS NTAPI NtQueryDirectoryFile(HANDLE file, HANDLE event, void *routine, void *context, IO_STATUS_BLOCK *io,
                                    void *buffer, ULONG size, FILE_INFORMATION_CLASS kind, BOOLEAN single,
                                    UNICODE_STRING *mask, BOOLEAN restart);

/* ---- errors ---- */

int win_errno(DWORD error)
{
    static const struct {
        DWORD error;
        int number;
    } known[] = {{ERROR_SUCCESS, 0},
                 {ERROR_FILE_NOT_FOUND, ENOENT},
                 {ERROR_PATH_NOT_FOUND, ENOENT},
                 {ERROR_INVALID_NAME, ENOENT},
                 {ERROR_BAD_PATHNAME, ENOENT},
                 {ERROR_BAD_NETPATH, ENOENT},
                 {ERROR_BAD_NET_NAME, ENOENT},
                 {ERROR_DIRECTORY, ENOTDIR},
                 {ERROR_ACCESS_DENIED, EACCES},
                 {ERROR_WRITE_PROTECT, EROFS},
                 {ERROR_FILE_EXISTS, EEXIST},
                 {ERROR_ALREADY_EXISTS, EEXIST},
                 {ERROR_DIR_NOT_EMPTY, ENOTEMPTY},
                 {ERROR_NOT_SAME_DEVICE, EXDEV},
                 {ERROR_DISK_FULL, ENOSPC},
                 {ERROR_HANDLE_DISK_FULL, ENOSPC},
                 {1295, EDQUOT}, /* ERROR_DISK_QUOTA_EXCEEDED */
                 {ERROR_NOT_ENOUGH_MEMORY, ENOMEM},
                 {ERROR_OUTOFMEMORY, ENOMEM},
                 {ERROR_COMMITMENT_LIMIT, ENOMEM},
                 {ERROR_NO_SYSTEM_RESOURCES, ENOMEM},
                 {ERROR_TOO_MANY_OPEN_FILES, ENFILE},
                 {ERROR_FILENAME_EXCED_RANGE, ENAMETOOLONG},
                 {ERROR_BROKEN_PIPE, EPIPE},
                 {ERROR_NO_DATA, EPIPE},
                 {ERROR_PIPE_NOT_CONNECTED, EPIPE}};
    for (size_t i = 0; i < ARRAYSIZE(known); i++)
        if (known[i].error == error)
            return known[i].number;
    return WIN_ERRNO + (int)(error & 0xFFFF);
}

/* The cases are those that Win32 reports as ERROR_ACCESS_DENIED, or not at all. */
static int errno_of(NTSTATUS status)
{
    switch (status) {
    case NT_DELETE_PENDING:
    case NT_FILE_DELETED:
        return ENOENT;
    case NT_IS_A_DIRECTORY:
        return EISDIR;
    case NT_CANNOT_DELETE:
        return EBUSY;
    case NT_REPARSE_POINT_SEEN:
        return ELOOP;
    default:
        return NT_SUCCESS(status) ? 0 : win_errno(RtlNtStatusToDosError(status));
    }
}

const char *pf_errno_text(int error_number)
{
    static thread_local char text[160];
    if (error_number < WIN_ERRNO)
        return error_number == EDQUOT                        ? "Disk quota exceeded"
               : strerror_s(text, sizeof text, error_number) ? "?"
                                                             : text;
    if (error_number == WIN_IN_USE)
        return "another program has the file open";
    const DWORD flags = FORMAT_MESSAGE_FROM_SYSTEM | FORMAT_MESSAGE_IGNORE_INSERTS | FORMAT_MESSAGE_MAX_WIDTH_MASK;
    DWORD length = FormatMessageA(flags, NULL, (DWORD)(error_number - WIN_ERRNO),
                                  MAKELANGID(LANG_ENGLISH, SUBLANG_ENGLISH_US), text, sizeof text - 32, NULL);
    (void)snprintf(text + length, sizeof text - length, "(Windows error %d)", error_number - WIN_ERRNO);
    return text;
}

/* ---- paths ---- */

char *win_utf8(const wchar_t *text, size_t length)
{
    char *narrow = malloc(3 * length + 1);
    if (narrow)
        narrow[WideCharToMultiByte(CP_UTF8, 0, text, (int)length, narrow, 3 * (int)length, NULL, NULL)] = '\0';
    return narrow;
}

static wchar_t *utf16_path(const char *path)
{
    const size_t size = strlen(path) + 1;
    wchar_t *wide = calloc(size, sizeof *wide);
    if (wide && (size > WIN_PATH_MAX - 8 ||
                 !MultiByteToWideChar(CP_UTF8, MB_ERR_INVALID_CHARS, path, (int)size, wide, (int)size))) {
        free(wide);
        errno = size > WIN_PATH_MAX - 8 ? ENAMETOOLONG : ENOENT;
        return NULL;
    }
    for (wchar_t *at = wide; at && (at = wcschr(at, L'/'));)
        *at = L'\\';
    return wide;
}

wchar_t *win_path(const char *path)
{
    enum { ROOM = 8 };
    wchar_t *given = utf16_path(path);
    if (!given)
        return NULL;
    const DWORD size = GetFullPathNameW(given, 0, NULL, NULL);
    wchar_t *whole = calloc(size + ROOM + 1, sizeof *whole), *full = whole ? whole + ROOM : NULL;
    DWORD length = whole ? GetFullPathNameW(given, size, full, NULL) : 0;
    const bool device = length > 0 && wcsncmp(full, L"\\\\.\\", 4) == 0;
    /* Windows 10 takes DIRECTORY\NUL and DIRECTORY\CON for the devices. */
    const bool valid = length > 0 && length < size && size < WIN_PATH_MAX - ROOM &&
                       !(device && wcschr(given, L'\\') && wcsncmp(given, L"\\\\", 2) != 0);
    free(given);
    if (!valid) {
        errno = whole ? ENOENT : ENOMEM;
        free(whole);
        return NULL;
    }
    const bool prefixed = device || wcsncmp(full, L"\\\\?\\", 4) == 0, share = !prefixed && full[0] == L'\\';
    const wchar_t *rest = full + (prefixed ? 4 : share);
    const size_t head = share ? 7 : 4;
    wmemcpy(whole, L"\\\\?\\UNC", head);
    wmemmove(whole + head, rest, wcslen(rest) + 1);
    return whole;
}

static char *plain_path(const wchar_t *path)
{
    const size_t skipped = wcsncmp(path + 4, L"UNC\\", 4) == 0 ? 6 : path[4] && path[5] == L':' ? 4 : 0;
    char *plain = win_utf8(path + skipped, wcslen(path + skipped));
    if (plain && skipped == 6)
        plain[0] = '/';
    if (plain)
        pf_path_use_slashes(plain);
    return plain;
}

char *win_absolute_path(const char *path)
{
    wchar_t *wide = win_path(path);
    char *plain = wide ? plain_path(wide) : NULL;
    free(wide);
    return plain;
}

char *win_path_of(HANDLE file)
{
    wchar_t wide[WIN_PATH_MAX];
    const DWORD length = GetFinalPathNameByHandleW(file, wide, WIN_PATH_MAX, 0);
    if (length >= 4 && length < WIN_PATH_MAX)
        return plain_path(wide);
    errno = length == 0 ? win_errno(GetLastError()) : ENAMETOOLONG;
    return NULL;
}

bool win_beside_module(const char *name, char ret_path[PATH_MAX])
{
    extern IMAGE_DOS_HEADER __ImageBase;
    wchar_t wide[PATH_MAX];
    DWORD length = GetModuleFileNameW((HMODULE)&__ImageBase, wide, PATH_MAX);
    while (length > 0 && wide[length - 1] != L'\\')
        length--;
    const int used = WideCharToMultiByte(CP_UTF8, 0, wide, (int)length, ret_path, PATH_MAX, NULL, NULL);
    return used > 0 && snprintf(ret_path + used, (size_t)(PATH_MAX - used), "%s", name) < PATH_MAX - used;
}

/* The name for a native call. */
static wchar_t *native_name(HANDLE base, const char *path)
{
    if (base && strpbrk(path, "\\:")) { /* it would be a directory, or a stream of another file */
        errno = ENOENT;
        return NULL;
    }
    wchar_t *name = base ? utf16_path(path) : win_path(path);
    if (name && !base)
        name[1] = L'?';
    return name;
}

/* ---- names ---- */

/* Before a call is repeated. False: that has taken long enough. */
static bool wait_for_other_program(unsigned attempt, pf_deadline *deadline)
{
    if (attempt == 0)
        *deadline = pf_deadline_in_ms(PATIENCE_MS);
    pf_backoff(attempt, *deadline);
    return !pf_deadline_passed(*deadline);
}

int win_create(HANDLE base, const char *path, ACCESS_MASK access, ULONG disposition, ULONG options, HANDLE *ret_file)
{
    wchar_t *wide = native_name(base, path);
    if (!wide)
        return errno;
    const USHORT bytes = (USHORT)(wcslen(wide) * sizeof *wide);
    UNICODE_STRING name = {bytes, bytes, wide};
    OBJECT_ATTRIBUTES object = {.Length = sizeof object,
                                .RootDirectory = base,
                                .ObjectName = &name,
                                .Attributes = OBJ_CASE_INSENSITIVE | (base ? NO_REPARSE : 0)};
    const ULONG sharing = FILE_SHARE_READ | FILE_SHARE_WRITE |
                          (access & DELETE && !(options & FILE_DELETE_ON_CLOSE) ? 0 : FILE_SHARE_DELETE);
    IO_STATUS_BLOCK io;
    NTSTATUS status;
    pf_deadline deadline;
    unsigned attempt = 0;
    do {
        status = NtCreateFile(ret_file, access | SYNCHRONIZE | FILE_READ_ATTRIBUTES, &object, &io, NULL,
                              FILE_ATTRIBUTE_NORMAL, sharing, disposition,
                              options | FILE_SYNCHRONOUS_IO_NONALERT | (base ? FILE_OPEN_REPARSE_POINT : 0), NULL, 0);
    } while ((status == NT_SHARING_VIOLATION || (status == NT_DELETE_PENDING && disposition != FILE_OPEN)) &&
             wait_for_other_program(attempt++, &deadline));
    free(wide);
    return errno_of(status);
}

int win_move(HANDLE file, HANDLE directory, const char *name, bool replace)
{
    wchar_t *wide = native_name(directory, name);
    const size_t bytes = wide ? wcslen(wide) * sizeof *wide : 0;
    FILE_RENAME_INFORMATION *request = wide ? calloc(1, sizeof *request + bytes) : NULL;
    int problem = errno;
    if (request) {
        IO_STATUS_BLOCK io;
        NTSTATUS status;
        pf_deadline deadline;
        unsigned attempt = 0;
        request->ReplaceIfExists = replace;
        request->RootDirectory = directory;
        request->FileNameLength = (ULONG)bytes;
        memcpy((char *)request + offsetof(FILE_RENAME_INFORMATION, FileName), wide, bytes);
        /* Access is denied while the target, or a file in a directory, is open. In a graph that is the rule, not a mishap. */
        do {
            status = NtSetInformationFile(file, &io, request, (ULONG)(sizeof *request + bytes), FileRenameInformation);
        } while ((status == NT_SHARING_VIOLATION || (status == NT_ACCESS_DENIED && !directory)) &&
                 wait_for_other_program(attempt++, &deadline));
        problem = errno_of(status);
    }
    free(request);
    free(wide);
    return problem;
}

int win_delete(HANDLE base, const char *path, ULONG options)
{
    HANDLE file;
    IO_STATUS_BLOCK io;
    int problem = win_create(base, path, DELETE, FILE_OPEN, options | FILE_OPEN_REPARSE_POINT, &file);
    if (problem)
        return problem;
    problem = errno_of(NtSetInformationFile(file, &io, &(BOOLEAN){TRUE}, sizeof(BOOLEAN), FileDispositionInformation));
    (void)CloseHandle(file);
    return problem;
}

int win_flush_directory(HANDLE base, const char *path)
{
    HANDLE directory; /* a flush needs a right to write; users have this one even in the root of a drive */
    int problem = win_create(base, path, FILE_ADD_SUBDIRECTORY, FILE_OPEN, FILE_DIRECTORY_FILE, &directory);
    if (problem)
        return problem;
    problem = FlushFileBuffers(directory) ? 0 : win_errno(GetLastError());
    (void)CloseHandle(directory);
    return problem;
}

int win_make_private_directory(const char *path)
{
    alignas(TOKEN_USER) char user[sizeof(TOKEN_USER) + SECURITY_MAX_SID_SIZE];
    char rules[256], *sid = NULL;
    SECURITY_ATTRIBUTES security = {.nLength = sizeof security};
    wchar_t *wide = win_path(path);
    if (!wide)
        return errno;
    const bool made = GetTokenInformation(GetCurrentProcessToken(), TokenUser, user, sizeof user, &(DWORD){0}) &&
                      ConvertSidToStringSidA(((TOKEN_USER *)user)->User.Sid, &sid) &&
                      snprintf(rules, sizeof rules, "D:P(A;OICI;FA;;;%s)(A;OICI;FA;;;SY)", sid) > 0 &&
                      ConvertStringSecurityDescriptorToSecurityDescriptorA(rules, SDDL_REVISION_1,
                                                                           &security.lpSecurityDescriptor, NULL) &&
                      CreateDirectoryW(wide, &security);
    const int problem = made ? 0 : win_errno(GetLastError());
    (void)LocalFree(security.lpSecurityDescriptor);
    (void)LocalFree(sid);
    free(wide);
    return problem;
}

/* ---- contents ---- */

/* After a read or write has failed: the errno, or 0 to repeat it. */
static int wait_for_range(unsigned attempt, pf_deadline *deadline)
{
    const DWORD error = GetLastError();
    const bool held = error == ERROR_LOCK_VIOLATION || error == ERROR_SHARING_VIOLATION;
    return held && wait_for_other_program(attempt, deadline) ? 0 : error ? win_errno(error) : EIO;
}

int win_read_all(HANDLE file, uint64_t offset, void *bytes, size_t length, size_t *ret_got)
{
    DWORD got = 1;
    pf_deadline deadline;
    int problem = 0;
    for (*ret_got = 0; *ret_got < length && got > 0; *ret_got += got, offset += got) {
        OVERLAPPED at = {.Offset = (DWORD)offset, .OffsetHigh = (DWORD)(offset >> 32)};
        const DWORD wanted = (DWORD)min(length - *ret_got, WIN_IO_MAX);
        for (unsigned attempt = 0; !ReadFile(file, (char *)bytes + *ret_got, wanted, &got, &at); attempt++)
            if (GetLastError() == ERROR_HANDLE_EOF || (problem = wait_for_range(attempt, &deadline)))
                return problem;
        length = got < wanted ? *ret_got + got : length; /* an unbuffered handle would refuse the next offset */
    }
    return 0;
}

int win_write_all(HANDLE file, uint64_t offset, const void *bytes, size_t length, size_t *ret_written)
{
    DWORD put = 0;
    pf_deadline deadline;
    int problem;
    for (*ret_written = 0; *ret_written < length; *ret_written += put, offset += put) {
        OVERLAPPED at = {.Offset = (DWORD)offset, .OffsetHigh = (DWORD)(offset >> 32)};
        const DWORD wanted = (DWORD)min(length - *ret_written, WIN_IO_MAX);
        for (unsigned attempt = 0; !WriteFile(file, (const char *)bytes + *ret_written, wanted, &put, &at); attempt++)
            if ((problem = wait_for_range(attempt, &deadline)))
                return problem;
        if (put == 0)
            return EIO;
    }
    return 0;
}

int win_examine(HANDLE file, win_facts *ret_facts)
{
    IO_STATUS_BLOCK io;
    NTSTATUS status =
        NtQueryInformationFile(file, &io, &ret_facts->basic, sizeof ret_facts->basic, FileBasicInformation);
    if (NT_SUCCESS(status))
        status = NtQueryInformationFile(file, &io, &ret_facts->standard, sizeof ret_facts->standard,
                                        FileStandardInformation);
    if (!NT_SUCCESS(NtQueryInformationFile(file, &io, &ret_facts->id, sizeof ret_facts->id, FileInternalInformation)))
        ret_facts->id = 0; /* some network drives have none; those are only read */
    return errno_of(status);
}

uint32_t win_volume_serial(HANDLE file)
{
    BY_HANDLE_FILE_INFORMATION facts;
    return GetFileInformationByHandle(file, &facts) ? facts.dwVolumeSerialNumber : 0;
}

/* ---- listing ---- */

static int add_entries(const char *block, win_listing *listing)
{
    for (const FILE_DIRECTORY_INFORMATION *found = (const void *)block;;
         found = (const void *)((const char *)found + found->NextEntryOffset)) {
        win_entry entry = {win_utf8(found->FileName, found->FileNameLength / sizeof(wchar_t)), found->FileAttributes,
                           (uint64_t)found->AllocationSize.QuadPart};
        if (!entry.name)
            return ENOMEM;
        if (strcmp(entry.name, ".") == 0 || strcmp(entry.name, "..") == 0) {
            free(entry.name);
        } else if (PF_ARRAY_PUSH(listing, NULL, entry) != SLUICE_OK) {
            free(entry.name);
            return ENOMEM;
        }
        if (found->NextEntryOffset == 0)
            return 0;
    }
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const win_entry *)a)->name, ((const win_entry *)b)->name);
}

int win_list(HANDLE base, const char *path, win_listing *ret_listing)
{
    alignas(8) char block[16384];
    HANDLE directory;
    IO_STATUS_BLOCK io;
    *ret_listing = (win_listing){0};
    int problem = win_create(base, path, FILE_LIST_DIRECTORY, FILE_OPEN, FILE_DIRECTORY_FILE, &directory);
    if (problem)
        return problem;
    while (!problem) {
        const NTSTATUS status = NtQueryDirectoryFile(directory, NULL, NULL, NULL, &io, block, sizeof block,
                                                     FileDirectoryInformation, FALSE, NULL, FALSE);
        if (status == NT_NO_MORE_FILES || status == NT_NO_SUCH_FILE)
            break;
        problem = NT_SUCCESS(status) ? add_entries(block, ret_listing) : errno_of(status);
    }
    (void)CloseHandle(directory);
    if (problem)
        win_listing_free(ret_listing);
    qsort(ret_listing->items, ret_listing->count, sizeof(win_entry), by_name);
    return problem;
}

void win_listing_free(win_listing *listing)
{
    for (size_t i = 0; i < listing->count; i++)
        free(listing->items[i].name);
    PF_ARRAY_FREE(listing);
}
