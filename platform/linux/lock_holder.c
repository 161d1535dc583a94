/*
 * Lock holders from /proc (see platform/linux/lock_holder.h).
 *
 * F_OFD_GETLK and /proc/locks give no process for an open-file-description lock. /proc/PID/fdinfo/FD lists the locks of
 * each descriptor: "lock:\t1: OFDLCK ADVISORY  READ -1 fe:00:1234 FIRST LAST".
 */
#include "platform/linux/lock_holder.h"

#include "platform/volume/volume_posix.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The name is compared first: stat of other processes' files could hang on a dead network mount. */
static bool is_file(int descriptors, const char *fd, const pf_posix_file *file)
{
    char target[PATH_MAX];
    struct stat st;
    size_t suffix = strlen(file->base.path);
    ssize_t length = readlinkat(descriptors, fd, target, sizeof target);

    return length >= (ssize_t)suffix && memcmp(target + length - suffix, file->base.path, suffix) == 0 &&
           fstatat(descriptors, fd, &st, 0) == 0 && st.st_dev == file->device && st.st_ino == file->inode;
}

static bool has_lock(long pid, const char *fd, uint64_t byte)
{
    char text[320];
    bool found = false;

    (void)snprintf(text, sizeof text, "/proc/%ld/fdinfo/%s", pid, fd);
    FILE *info = fopen(text, "re");
    if (!info)
        return false;
    while (!found && fgets(text, sizeof text, info)) {
        const char *first = strncmp(text, "lock:", 5) == 0 ? strchr(strrchr(text, ':'), ' ') : NULL;
        found = first && strtoull(first, NULL, 10) == byte;
    }
    (void)fclose(info);
    return found;
}

static bool holds(long pid, const pf_posix_file *file, uint64_t byte)
{
    char path[48];
    bool found = false;

    (void)snprintf(path, sizeof path, "/proc/%ld/fd", pid);
    DIR *descriptors = opendir(path);
    if (!descriptors)
        return false;
    for (const struct dirent *entry; !found && (entry = readdir(descriptors)) != NULL;)
        found = is_file(dirfd(descriptors), entry->d_name, file) && has_lock(pid, entry->d_name, byte);
    (void)closedir(descriptors);
    return found;
}

static pf_holder describe(long pid)
{
    pf_holder holder = {.pid = pid};
    char path[48];

    (void)snprintf(path, sizeof path, "/proc/%ld/comm", pid);
    FILE *name = fopen(path, "re");
    if (!name)
        return holder;
    for (int i = 0, c; i + 1 < (int)sizeof holder.command && (c = fgetc(name)) != EOF && c != '\n'; i++)
        holder.command[i] = (char)(c >= ' ' && c <= '~' ? c : '?');
    (void)fclose(name);
    return holder;
}

pf_holder pf_lock_holder(pf_file *file, uint64_t byte)
{
    pf_holder holder = {0};
    DIR *processes = file->volume->ops == &pf_posix_ops ? opendir("/proc") : NULL;

    if (!processes)
        return holder;
    for (const struct dirent *entry; holder.pid == 0 && (entry = readdir(processes)) != NULL;) {
        long pid = strtol(entry->d_name, NULL, 10);
        if (pid > 0 && holds(pid, pf_posix_file_of(file), byte))
            holder = describe(pid);
    }
    (void)closedir(processes);
    return holder;
}
