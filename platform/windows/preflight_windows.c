/*
 * The preflight on Windows (platform/volume/preflight.h): only writable NTFS on a fixed local drive is supported.
 *
 * The probe's files are deleted on close, so a killed probe leaves nothing. Its evidence is an empty file that is named after
 * the volume's serial number.
 */
#include "platform/clock.h"
#include "platform/failpoint.h"
#include "platform/volume/volume_ntfs.h"
#include "platform/windows/volume_windows.h"
#include <ctype.h>
#include <inttypes.h>

static sluice_status refuse(const char *filesystem, const char *phase, const char *cause, const char *why,
                            sluice_error *err)
{
    pf_fail(err, SLUICE_UNSUPPORTED_FILESYSTEM, "%s cannot store a graph: %s", filesystem, why);
    pf_details(err, "{\"class\":\"%s\",\"phase\":\"%s\",\"cause\":\"%s\"}", filesystem, phase, cause);
    pf_hint(err, "put the graph on a fixed local NTFS drive; read-only access works anywhere");
    return SLUICE_UNSUPPORTED_FILESYSTEM;
}

static void name_class(const win_drive *drive, char ret_name[16])
{
    (void)snprintf(ret_name, 16, "%s", drive->filesystem[0] ? drive->filesystem : "unknown");
    for (char *at = ret_name; *at; at++)
        *at = isalnum((unsigned char)*at) ? (char)tolower((unsigned char)*at) : '_';
}

sluice_status win_check_drive(const win_drive *drive, sluice_error *err)
{
    const struct {
        bool refused;
        const char *cause, *why;
    } rules[] = {
        {drive->type == DRIVE_REMOTE, "kind", "it is on a network drive"},
        {drive->type == DRIVE_REMOVABLE || drive->type == DRIVE_CDROM, "removable", "it is on a removable drive"},
        {drive->type == DRIVE_RAMDISK, "volatile", "it is held in memory and does not survive a power loss"},
        {drive->type != DRIVE_FIXED, "unknown_device", "its drive is not known to be fixed"},
        {strcmp(drive->filesystem, "NTFS") != 0, "kind", "only NTFS is known to keep flushed data and names"},
        {(drive->flags & FILE_READ_ONLY_VOLUME) != 0, "read_only", "the volume is read-only"}};
    char name[16];
    name_class(drive, name);
    for (size_t i = 0; i < ARRAYSIZE(rules); i++)
        if (rules[i].refused)
            return refuse(name, "classify", rules[i].cause, rules[i].why, err);
    if (!drive->emulated)
        return SLUICE_OK;
    (void)refuse("wine", "classify", "unknown_kind", "it calls every filesystem NTFS", err);
    pf_hint(err, "write with Sluice for Linux; read-only access works anywhere");
    return SLUICE_UNSUPPORTED_FILESYSTEM;
}

/* Where the path's drive letter or share really leads, past SUBST and mapped drives. NULL if that is unknown, or is not the
 * volume of `directory`. */
static char *find_drive(const char *path, HANDLE directory)
{
    char *absolute = win_absolute_path(path), *real = NULL;
    HANDLE root;
    if (!absolute || absolute[1] != ':')
        return absolute && absolute[2] != '?' ? absolute : (free(absolute), NULL);
    if (win_create(NULL, (char[]){absolute[0], ':', '/', '\0'}, 0, FILE_OPEN, 0, &root) == 0) {
        real = win_volume_serial(root) == win_volume_serial(directory) ? win_path_of(root) : NULL;
        (void)CloseHandle(root);
    }
    free(absolute);
    return real;
}

sluice_status pf_preflight_classify(const char *path, pf_access access, pf_filesystem *ret_filesystem,
                                    sluice_error *err)
{
    /* Builds with failpoints are for tests, and those run under Wine. */
    win_drive drive = {.emulated =
                           !SLUICE_FAILPOINTS && GetProcAddress(GetModuleHandleW(L"ntdll"), "wine_get_version")};
    wchar_t name[MAX_PATH + 1];
    HANDLE directory;
    PF_TRY(PF_FAILPOINT(PREFLIGHT_CLASSIFY, err));
    if (access == PF_WRITE)
        PF_TRY(win_check_name(path, err)); /* a device would be refused as a drive */
    PF_TRY(win_open_directory(path, access, true, &directory, err));
    if (GetVolumeInformationByHandleW(directory, NULL, 0, NULL, NULL, &drive.flags, name, ARRAYSIZE(name)))
        (void)snprintf(drive.filesystem, sizeof drive.filesystem, "%ls", name);
    char *real = find_drive(path, directory);
    (void)CloseHandle(directory);
    const char root[] = {real ? real[0] : '?', ':', '\\', '\0'};
    drive.type = !real ? DRIVE_UNKNOWN : real[1] == ':' ? GetDriveTypeA(root) : DRIVE_REMOTE;
    *ret_filesystem = (pf_filesystem){.journal = strcmp(drive.filesystem, "NTFS") == 0,
                                      .read_only = (drive.flags & FILE_READ_ONLY_VOLUME) != 0};
    (void)snprintf(ret_filesystem->mount_point, sizeof ret_filesystem->mount_point, "%s", root[0] == '/' ? real : root);
    name_class(&drive, ret_filesystem->class_name);
    free(real);
    return access == PF_WRITE ? win_check_drive(&drive, err) : SLUICE_OK;
}

/* ---- the probe ---- */

typedef struct probe {
    HANDLE directory, one, two, other; /* `other` is a second handle of `one` */
    char names[3][48];
    const char *phase;
} probe;

static const char content[] = "sluice-preflight/1";

static int create(const probe *p, unsigned name, HANDLE *ret_file)
{
    return win_create(p->directory, p->names[name], GENERIC_READ | GENERIC_WRITE | DELETE, FILE_CREATE,
                      FILE_DELETE_ON_CLOSE | FILE_WRITE_THROUGH, ret_file);
}

static bool lock_byte(HANDLE file, DWORD mode)
{
    return LockFileEx(file, mode | LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0,
                      &(OVERLAPPED){.OffsetHigh = PF_NTFS_LOCK_BASE >> 32});
}

static bool locks_exclude(const probe *p)
{
    return lock_byte(p->one, LOCKFILE_EXCLUSIVE_LOCK) && !lock_byte(p->other, 0) &&
           UnlockFileEx(p->one, 0, 1, 0, &(OVERLAPPED){.OffsetHigh = PF_NTFS_LOCK_BASE >> 32}) &&
           lock_byte(p->other, 0) && lock_byte(p->one, 0);
}

static bool mapping_matches(const probe *p)
{
    void *view = mmap(NULL, sizeof content, PROT_READ, MAP_SHARED, HandleToLong(p->other), 0);
    const bool equal = view != MAP_FAILED && memcmp(view, content, sizeof content) == 0;
    return view != MAP_FAILED && munmap(view, sizeof content) == 0 && equal;
}

/* Returns an errno value, or -1 if the filesystem broke a promise. */
static int run(probe *p)
{
    HANDLE twin = NULL;
    int problem;
#define PHASE(name, outcome)                                                                                           \
    if (p->phase = (name), (problem = (outcome)) != 0)                                                                 \
    return problem
    PHASE("create", create(p, 0, &p->one));
    PHASE("create", create(p, 1, &p->two));
    PHASE("write", win_write_all(p->one, 0, content, sizeof content, &(size_t){0}));
    PHASE("file_sync", FlushFileBuffers(p->one) ? 0 : win_errno(GetLastError()));
    PHASE("lock", win_create(p->directory, p->names[0], GENERIC_READ, FILE_OPEN, 0, &p->other));
    PHASE("lock", locks_exclude(p) ? 0 : -1);
    PHASE("exclusive", create(p, 1, &twin) == EEXIST || (twin && (CloseHandle(twin), false)) ? 0 : -1);
    PHASE("exclusive", win_move(p->one, p->directory, p->names[1], false) == EEXIST ? 0 : -1);
    PHASE("exclusive", win_move(p->one, p->directory, p->names[2], false));
    PHASE("dir_sync", win_flush_directory(p->directory, ""));
    PHASE("map", mapping_matches(p) ? 0 : -1);
#undef PHASE
    return 0;
}

static sluice_status probe_in(HANDLE directory, sluice_error *err)
{
    probe p = {.directory = directory};
    for (size_t i = 0; i < ARRAYSIZE(p.names); i++)
        (void)snprintf(p.names[i], sizeof p.names[i], PF_PROBE_PREFIX "%016" PRIx64, pf_random_u64());
    const int problem = run(&p);
    const HANDLE files[] = {p.other, p.two, p.one};
    for (size_t i = 0; i < ARRAYSIZE(files); i++)
        if (files[i])
            (void)CloseHandle(files[i]);
    if (problem > 0 && problem < WIN_ERRNO) /* a lack of space or rights says nothing about the filesystem */
        return pf_fail_errno(err, problem, "probing the filesystem");
    return problem == 0 ? SLUICE_OK
                        : refuse("ntfs", p.phase, problem > 0 ? "call" : "not_excluded",
                                 "it fails the test of locks, flushes and renames", err);
}

/* Deletes the spare files of volume_ntfs.c that a killed process left. A failure is tried again by the next probe. */
static void sweep(HANDLE directory)
{
    win_listing listing;
    (void)win_list(directory, "", &listing);
    for (size_t i = 0; i < listing.count; i++) {
        const char *name = listing.items[i].name;
        if (strncmp(name, PF_PROBE_PREFIX, strlen(PF_PROBE_PREFIX)) == 0 && strchr(name + strlen(PF_PROBE_PREFIX), '-'))
            (void)win_delete(directory, name, FILE_NON_DIRECTORY_FILE);
    }
    win_listing_free(&listing);
}

sluice_status pf_preflight_probe(const char *parent, const char *evidence_folder, sluice_error *err)
{
    char evidence[PATH_MAX + 32];
    struct stat st;
    HANDLE directory, file;
    sluice_status status = SLUICE_OK;
    PF_TRY(win_open_directory(parent, PF_WRITE, false, &directory, err));
    (void)snprintf(evidence, sizeof evidence, "%s/preflight-ntfs-%08" PRIx32, evidence_folder ? evidence_folder : "",
                   win_volume_serial(directory));
    sweep(directory);
    if ((!evidence_folder || stat(evidence, &st) != 0) && (status = probe_in(directory, err)) == SLUICE_OK &&
        evidence_folder && win_create(NULL, evidence, GENERIC_WRITE, FILE_CREATE, 0, &file) == 0)
        (void)CloseHandle(file);
    (void)CloseHandle(directory);
    return status;
}
