/*
 * Files through the native API, for the other files of this directory.
 *
 * A function that returns int returns 0 or an errno value. A Win32 error without a counterpart is WIN_ERRNO plus its code.
 * Handles are synchronous, are not inherited, and share reading, writing and deletion. A call that meets another program's
 * handle, such as a virus scanner's, is repeated for up to a second.
 */
#ifndef PLATFORM_WINDOWS_WIN32_H
#define PLATFORM_WINDOWS_WIN32_H

#include "platform/windows/posix.h"

#define WIN32_LEAN_AND_MEAN
#include <windows.h>
#include <winternl.h>

#include "platform/array.h"

#define WIN_ERRNO         100000
#define WIN_IN_USE        (WIN_ERRNO + ERROR_SHARING_VIOLATION)
#define WIN_PATH_MAX      32768
#define WIN_IO_MAX        ((size_t)32 << 20)          /* of one read or write */
#define WIN_TICKS_TO_1970 INT64_C(116444736000000000) /* of 100 ns, since 1601 */

int win_errno(DWORD error);
HANDLE win_handle(int fd);

/* These four return a block to be freed, or NULL and errno. */
char *win_utf8(const wchar_t *text, size_t length);
wchar_t *win_path(const char *path);       /* absolute and normalized, behind \\?\ */
char *win_absolute_path(const char *path); /* the same, without the prefix and with forward slashes */
char *win_path_of(HANDLE file);            /* likewise, and without links */
/* The path of `name` in the directory of this program or library. False if it does not fit. */
bool win_beside_module(const char *name, char ret_path[PATH_MAX]);

/* NtCreateFile. With a `base`, the path is relative to it ("" is `base` again), and no reparse point is followed. Without,
 * it is a user's path. A handle with DELETE access excludes every other such handle, unless it deletes on close: so a name
 * still leads to the file when the handle renames or deletes it. */
int win_create(HANDLE base, const char *path, ACCESS_MASK access, ULONG disposition, ULONG options, HANDLE *ret_file);
/* Gives the file, open with DELETE access, a name in `directory`; with NULL, the name is a user's path. */
int win_move(HANDLE file, HANDLE directory, const char *name, bool replace);
/* Deletes a file or an empty directory, at its last close. EBUSY if it is mapped or read-only. */
int win_delete(HANDLE base, const char *path, ULONG options);
int win_flush_directory(HANDLE base, const char *path);
/* Makes a directory that, with all that is created in it, only this user and the system can access. */
int win_make_private_directory(const char *path);
/* All of the range; a read may end at the end of the file. */
int win_read_all(HANDLE file, uint64_t offset, void *bytes, size_t length, size_t *ret_got);
int win_write_all(HANDLE file, uint64_t offset, const void *bytes, size_t length, size_t *ret_written);

typedef struct win_facts {
    FILE_BASIC_INFO basic;
    FILE_STANDARD_INFO standard;
    uint64_t id; /* unique on an NTFS volume */
} win_facts;
int win_examine(HANDLE file, win_facts *ret_facts);
uint32_t win_volume_serial(HANDLE file); /* 0 if it has none */

typedef struct win_entry {
    char *name;
    DWORD attributes;
    uint64_t allocated;
} win_entry;
typedef PF_ARRAY(win_entry) win_listing;
/* Without "." and "..", in byte order. Empty after an error. */
int win_list(HANDLE base, const char *path, win_listing *ret_listing);
void win_listing_free(win_listing *listing);

#endif
