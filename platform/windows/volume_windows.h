/*
 * The volume port on Windows: what the volume and its preflight share, and the seam at which tests judge other drives.
 */
#ifndef PLATFORM_WINDOWS_VOLUME_WINDOWS_H
#define PLATFORM_WINDOWS_VOLUME_WINDOWS_H

#include "platform/files/ntfs_tree.h"
#include "platform/volume/preflight.h"
#include "platform/windows/win32.h"

extern const pf_ntfs_tree win_tree;

/* USAGE if a directory cannot have the last name of this path. */
sluice_status win_check_name(const char *path, sluice_error *err);
/* Opens a user's directory. For PF_WRITE, a reparse point anywhere in the path is UNSUPPORTED_FILESYSTEM. With `or_parent`,
 * a missing directory stands for its parent. */
sluice_status win_open_directory(const char *path, pf_access access, bool or_parent, HANDLE *ret_directory,
                                 sluice_error *err);

typedef struct win_drive {
    char filesystem[16]; /* as Windows names it; empty if it does not */
    UINT type;           /* DRIVE_FIXED, ... */
    DWORD flags;         /* FILE_READ_ONLY_VOLUME, ... */
    bool emulated;       /* by Wine, which calls any filesystem NTFS */
} win_drive;
/* UNSUPPORTED_FILESYSTEM unless graphs can be written there. */
sluice_status win_check_drive(const win_drive *drive, sluice_error *err);

#endif
