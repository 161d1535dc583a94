/*
 * Contents of a volume on real files: opening (type, link count, owner and permissions checked on the handle, never on
 * the name), reading, writing, syncing, mapping.
 *
 * A file is opened without blocking and its type is looked at afterwards, so a FIFO or a device put in its place is
 * refused and never waited for. Nothing is done to a file whose handle does not pass.
 */
#include "platform/volume/donor.h"
#include "platform/volume/mappings.h"
#include "platform/volume/volume_posix.h"

#include "platform/check.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#define OPEN_FLAGS   (O_NOFOLLOW | O_NONBLOCK | O_NOCTTY)
#define DIRECT_ALIGN 4096u
#define DIRECT_CHUNK (UINT64_C(1) << 20)
#define ZERO_BLOCK   ((size_t)64 * 1024)
#define ZERO_BEHIND  (UINT64_C(512) * 1024) /* the disk writes so much while the next zeros are copied */
/* Callers can hold mappings beyond the budget. From here on, small files are read into memory. */
#define MAPPINGS_MAX 16384u
#define SMALL_FILE   ((size_t)64 * 1024)

/* ---- handles ---- */

/* Takes `fd` over, also on failure. */
static sluice_status file_from(pf_volume *volume, const char *path, pf_access access, int fd, const struct stat *st,
                               pf_file **ret_file, sluice_error *err)
{
    pf_posix_file *file = calloc(1, sizeof *file);
    sluice_status status;

    if (file == NULL) {
        (void)close(fd);
        return pf_fail_memory(err);
    }
    status = pf_file_init(&file->base, volume, path, access, err);
    if (status != SLUICE_OK) {
        (void)close(fd);
        free(file);
        return status;
    }
    file->fd = fd;
    file->device = st->st_dev;
    file->inode = st->st_ino;
    pf_posix_fork_list(file);
    *ret_file = &file->base;
    return SLUICE_OK;
}

static sluice_status create(pf_volume *volume, const char *path, pf_file **ret_file, sluice_error *err)
{
    sluice_status status;
    struct stat st;

    PF_TRY(pf_posix_protect(pf_posix_of(volume), 0, err));
    const int fd = pf_posix_open_beneath(pf_posix_of(volume), path, O_RDWR | O_CREAT | O_EXCL | OPEN_FLAGS);
    if (fd < 0)
        return pf_volume_fail(err, errno, "creating", path);
    status = pf_posix_set_mode(fd, pf_posix_of(volume)->group_readable ? PF_GROUP_FILE_MODE : PF_FILE_MODE, path, err);
    if (status == SLUICE_OK && fstat(fd, &st) != 0)
        status = pf_volume_fail(err, errno, "examining", path);
    if (status != SLUICE_OK)
        (void)close(fd);
    else
        status = file_from(volume, path, PF_WRITE, fd, &st, ret_file, err);
    if (status != SLUICE_OK)
        (void)pf_posix_ops.remove(volume, path, NULL);
    return status;
}

sluice_status pf_posix_create(pf_volume *volume, const char *path, pf_file **ret_file, sluice_error *err)
{
    pf_posix_fork_hold(pf_posix_of(volume));
    sluice_status status = create(volume, path, ret_file, err);
    pf_posix_fork_allow(pf_posix_of(volume));
    return status;
}

static sluice_status fail_links(const char *path, uintmax_t links, sluice_error *err)
{
    (void)pf_fail(err, SLUICE_CORRUPT, "opening %s: it has %ju hard links, but must have one", path, links);
    pf_hint(err, "a copy by hard links (cp -al, rsync --link-dest) shares this file: delete that copy, or use a "
                 "real one (cp -r GRAPH NEW)");
    return SLUICE_CORRUPT;
}

static sluice_status check_opened(pf_posix_volume *volume, int fd, const char *path, pf_access access,
                                  struct stat *ret_stat, sluice_error *err)
{
    if (fstat(fd, ret_stat) != 0)
        return pf_volume_fail(err, errno, "examining", path);
    const struct stat st = *ret_stat;
    if (!S_ISREG(st.st_mode))
        return pf_fail(err, SLUICE_CORRUPT, "opening %s: it is not a regular file", path);
    if (st.st_nlink == 0) /* removed between the walk and here */
        return pf_fail(err, SLUICE_NOT_FOUND, "opening %s: it was removed", path);
    if (volume->read_only_mount)
        return SLUICE_OK;
    if (st.st_nlink != 1 &&
        (access == PF_WRITE || fstatat(volume->root, PF_LINKS_FILE, &(struct stat){0}, AT_SYMLINK_NOFOLLOW) != 0))
        return fail_links(path, st.st_nlink, err);
    if (st.st_uid != volume->owner) {
        (void)pf_fail(err, SLUICE_PERMISSION, "opening %s: it does not belong to the graph's owner", path);
        pf_hint(err, "chown -R %u GRAPH", (unsigned)volume->owner);
        return SLUICE_PERMISSION;
    }
    if (!(st.st_mode & S_IWOTH))
        PF_TRY(pf_posix_protect(volume, st.st_mode, err));
    /* The walk misses a file that is renamed meanwhile. */
    if ((st.st_mode & S_IWGRP) && !(st.st_mode & S_IWOTH) &&
        (fchmod(fd, st.st_mode & 07777 & ~(mode_t)S_IWGRP) != 0 || fstat(fd, ret_stat) != 0))
        return pf_volume_fail(err, errno, "setting the permissions of", path);
    if (ret_stat->st_mode & (S_IWGRP | S_IWOTH)) {
        (void)pf_fail(err, SLUICE_PERMISSION, "opening %s: its group or others can write it", path);
        pf_hint(err, "chmod -R go-w GRAPH");
        return SLUICE_PERMISSION;
    }
    return SLUICE_OK;
}

static sluice_status open_checked(pf_volume *volume, const char *path, pf_access access, int *ret_fd,
                                  struct stat *ret_stat, sluice_error *err)
{
    *ret_fd = pf_posix_open_beneath(pf_posix_of(volume), path, (access == PF_WRITE ? O_RDWR : O_RDONLY) | OPEN_FLAGS);
    if (*ret_fd < 0)
        return pf_volume_fail(err, errno, "opening", path);
    sluice_status status = check_opened(pf_posix_of(volume), *ret_fd, path, access, ret_stat, err);
    if (status != SLUICE_OK)
        (void)close(*ret_fd);
    return status;
}

static sluice_status open_file(pf_volume *volume, const char *path, pf_access access, pf_file **ret_file,
                               sluice_error *err)
{
    struct stat st = {0};
    int fd = -1;

    PF_TRY(open_checked(volume, path, access, &fd, &st, err));
    return file_from(volume, path, access, fd, &st, ret_file, err);
}

sluice_status pf_posix_open(pf_volume *volume, const char *path, pf_access access, pf_file **ret_file,
                            sluice_error *err)
{
    pf_posix_fork_hold(pf_posix_of(volume));
    sluice_status status = open_file(volume, path, access, ret_file, err);
    pf_posix_fork_allow(pf_posix_of(volume));
    return status;
}

void pf_posix_park(pf_file *file)
{
    pf_posix_fork_hold(pf_posix_of(file->volume));
    (void)close(pf_posix_file_of(file)->fd); /* what had to be durable was synced */
    pf_posix_file_of(file)->fd = -1;
    pf_posix_fork_allow(pf_posix_of(file->volume));
}

sluice_status pf_posix_unpark(pf_file *file, sluice_error *err)
{
    pf_posix_file *parked = pf_posix_file_of(file);
    struct stat st = {0};
    int fd = -1;

    pf_posix_fork_hold(pf_posix_of(file->volume));
    sluice_status status = open_checked(file->volume, file->path, file->access, &fd, &st, err);
    if (status == SLUICE_OK && (st.st_ino != parked->inode || st.st_dev != parked->device)) {
        (void)close(fd);
        status = pf_fail(err, SLUICE_FENCED, "%s was moved or replaced", file->path);
    }
    parked->fd = status == SLUICE_OK ? fd : -1;
    pf_posix_fork_allow(pf_posix_of(file->volume));
    return status;
}

sluice_status pf_posix_file_close(pf_file *file, sluice_error *err)
{
    sluice_status status = SLUICE_OK;

    pf_posix_fork_hold(pf_posix_of(file->volume));
    pf_posix_fork_unlist_file(pf_posix_file_of(file));
    pf_posix_release_aside(pf_posix_file_of(file));
    pf_posix_unmap_region(pf_posix_file_of(file));
    /* The descriptor is gone after any return; EINTR says nothing about the data. */
    if (pf_posix_file_of(file)->fd >= 0 && close(pf_posix_file_of(file)->fd) != 0 && errno != EINTR)
        status = pf_volume_fail(err, errno, "closing", file->path);
    pf_posix_fork_allow(pf_posix_of(file->volume));
    pf_file_drop(file);
    return status;
}

sluice_status pf_posix_file_stat(pf_file *file, pf_stat *ret_stat, sluice_error *err)
{
    struct stat st;

    if (fstat(pf_posix_file_of(file)->fd, &st) != 0)
        return pf_volume_fail(err, errno, "examining", file->path);
    pf_posix_fill_stat(&st, ret_stat);
    return SLUICE_OK;
}

/* Only the inode's number and links are asked for. Once its times were looked at, Linux (6.13 on) gives the next write a new,
 * fine-grained one, and without a journal the flush behind that write then writes the inode too. */
sluice_status pf_posix_file_check_identity(pf_file *file, sluice_error *err)
{
    const pf_posix_file *open_one = pf_posix_file_of(file);
    const int root = pf_posix_of(file->volume)->root;
    struct statx named_one; /* whatever lies on the way to the name: it leads to this very file, or not */
    struct stat st = {0};
    int result = statx(root, file->path, AT_SYMLINK_NOFOLLOW, STATX_INO | STATX_NLINK, &named_one);

    if (result == 0) {
        st.st_ino = named_one.stx_ino;
        st.st_nlink = named_one.stx_nlink;
        st.st_dev = makedev(named_one.stx_dev_major, named_one.stx_dev_minor);
    } else if (errno == EPERM || errno == ENOSYS) { /* filtered */
        result = fstatat(root, file->path, &st, AT_SYMLINK_NOFOLLOW);
    }
    if (result != 0 && errno == ENOMEM)
        return pf_volume_fail(err, errno, "examining", file->path);
    bool same = result == 0 && st.st_ino == open_one->inode && st.st_dev == open_one->device;
    if (same && file->access == PF_WRITE && st.st_nlink > 1) /* a write would change the copy too */
        return fail_links(file->path, st.st_nlink, err);
    return same ? SLUICE_OK : pf_fail(err, SLUICE_FENCED, "%s was moved or replaced", file->path);
}

/* ---- reading ---- */

static sluice_status read_all(int fd, const char *path, uint64_t offset, uint8_t *bytes, size_t length, size_t *ret_got,
                              sluice_error *err)
{
    size_t got = 0;

    while (got < length) {
        ssize_t n = pread(fd, bytes + got, length - got, (off_t)(offset + got));
        if (n == 0)
            break;
        if (n > 0)
            got += (size_t)n;
        else if (errno != EINTR)
            return pf_volume_fail(err, errno, "reading", path);
    }
    *ret_got = got;
    return SLUICE_OK;
}

sluice_status pf_posix_read(pf_file *file, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                            sluice_error *err)
{
    return read_all(pf_posix_file_of(file)->fd, file->path, offset, bytes, length, ret_got, err);
}

/* A second description of the same inode that bypasses the page cache; -1 when the file system has no such thing. */
static int open_direct(int fd)
{
    char link[64];

    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return PF_DESCRIPTOR(open(link, O_RDONLY | O_DIRECT | O_CLOEXEC | O_NONBLOCK));
}

/* Copies [offset, offset + length) out of aligned direct reads. *ret_able false: this file cannot be read so. */
static sluice_status read_direct(int fd, const char *path, uint64_t offset, uint8_t *bytes, size_t length,
                                 bool *ret_able, size_t *ret_got, sluice_error *err)
{
    uint64_t end = offset + length, at = offset & ~(uint64_t)(DIRECT_ALIGN - 1);
    uint8_t *chunk = aligned_alloc(DIRECT_ALIGN, DIRECT_CHUNK);
    sluice_status status = SLUICE_OK;
    size_t got = 0;

    if (chunk == NULL)
        return pf_fail_memory(err);
    *ret_able = true;
    while (at < end) {
        uint64_t want = end - at < DIRECT_CHUNK ? end - at : DIRECT_CHUNK;
        size_t rounded = (size_t)((want + DIRECT_ALIGN - 1) & ~(uint64_t)(DIRECT_ALIGN - 1));
        ssize_t n = pread(fd, chunk, rounded, (off_t)at);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0 && errno == EINVAL) {
            *ret_able = false;
            break;
        }
        if (n < 0) {
            status = pf_volume_fail(err, errno, "reading past the cache", path);
            break;
        }
        uint64_t from = at < offset ? offset - at : 0;
        uint64_t to = (uint64_t)n < end - at ? (uint64_t)n : end - at;
        if (to > from) {
            memcpy(bytes + (at + from - offset), chunk + from, (size_t)(to - from));
            got += (size_t)(to - from);
        }
        if ((size_t)n < rounded) /* the end of the file */
            break;
        at += (uint64_t)n;
    }
    free(chunk);
    *ret_got = got;
    return status;
}

sluice_status pf_posix_read_medium(pf_file *file, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                                   sluice_error *err)
{
    int fd = pf_posix_file_of(file)->fd, direct;
    sluice_status status = SLUICE_OK;
    bool able = false;

    /* Clean cached pages go first, so that whoever reads next through the cache sees the medium too. All of the file's:
     * the kernel keeps a page or large folio that a range covers in part, and their sizes vary. */
    pf_posix_uncache(file);
    direct = open_direct(fd);
    if (direct >= 0) {
        status = read_direct(direct, file->path, offset, bytes, length, &able, ret_got, err);
        (void)close(direct);
    }
    if (status == SLUICE_OK && !able)
        status = read_all(fd, file->path, offset, bytes, length, ret_got, err);
    return status;
}

/* ---- writing ---- */

sluice_status pf_posix_write(pf_file *file, uint64_t offset, const void *bytes, size_t length, size_t *ret_written,
                             sluice_error *err)
{
    const uint8_t *from = bytes;

    while (*ret_written < length) {
        ssize_t n = pwrite(pf_posix_file_of(file)->fd, from + *ret_written, length - *ret_written,
                           (off_t)(offset + *ret_written));
        if (n > 0)
            *ret_written += (size_t)n;
        else if (n == 0) /* not seen on regular files; never loop on it */
            return pf_fail(err, SLUICE_IO, "writing %s: nothing was written", file->path);
        else if (errno != EINTR)
            return pf_volume_fail(err, errno, "writing", file->path);
    }
    return SLUICE_OK;
}

sluice_status pf_posix_zero_fill(pf_file *file, uint64_t size, uint64_t *ret_written, sluice_error *err)
{
    static uint8_t zeros[ZERO_BLOCK]; /* never written */
    struct stat st;
    int fd = pf_posix_file_of(file)->fd;

    if (fstat(fd, &st) != 0)
        return pf_volume_fail(err, errno, "examining", file->path);
    /* A compressing btrfs would store zeros in next to no blocks, but never compresses into preallocated ones. If this
     * fails for lack of space, so do the writes. */
    struct statfs fs;
    if (size > (uint64_t)st.st_size && fstatfs(fd, &fs) == 0 && fs.f_type == BTRFS_SUPER_MAGIC)
        (void)fallocate(fd, FALLOC_FL_KEEP_SIZE, st.st_size, (off_t)size - st.st_size);
    for (uint64_t at = (uint64_t)st.st_size, started = 0; at < size;) {
        uint64_t left = size - at;
        /* Larger writes get larger folios in the page cache, which slow every later flush of one block. */
        ssize_t n = pwrite(fd, zeros, left < ZERO_BLOCK ? (size_t)left : ZERO_BLOCK, (off_t)at);
        if (n == 0)
            return pf_fail(err, SLUICE_IO, "writing %s: nothing was written", file->path);
        if (n < 0 && errno != EINTR)
            return pf_volume_fail(err, errno, "filling with zeros", file->path);
        if (n > 0) {
            at += (uint64_t)n;
            *ret_written += (uint64_t)n;
        }
        if (at - started >= ZERO_BEHIND) {
            pf_posix_write_behind(file, started, at - started);
            started = at;
        }
    }
    return SLUICE_OK;
}

sluice_status pf_posix_sync(pf_file *file, sluice_error *err)
{
    int result;

    do { /* an interrupted wait has reported no write-back error, so asking again loses none */
        result = fdatasync(pf_posix_file_of(file)->fd);
    } while (result != 0 && errno == EINTR);
    return result == 0 ? SLUICE_OK : pf_volume_fail(err, errno, "syncing", file->path);
}

void pf_posix_write_behind(pf_file *file, uint64_t offset, uint64_t length)
{
    (void)sync_file_range(pf_posix_file_of(file)->fd, (off_t)offset, (off_t)length, SYNC_FILE_RANGE_WRITE);
}

void pf_posix_uncache(pf_file *file)
{
    (void)posix_fadvise(pf_posix_file_of(file)->fd, 0, 0, POSIX_FADV_DONTNEED);
}

/* ---- mapping ---- */

static void release_map(pf_map *map)
{
    (void)munmap(map->private_, map->length);
    pf_mappings_remove(map->length);
}

static void release_copy(pf_map *map)
{
    free(map->private_);
}

static sluice_status fail_map(int error_number, const pf_file *file, sluice_error *err)
{
    sluice_status status = pf_volume_fail(err, error_number, "mapping", file->path);

    if (error_number == ENOMEM)
        pf_hint(err, "`sluice optimize GRAPH` merges a table's files; or raise vm.max_map_count or the memory limit");
    return status;
}

static sluice_status map_by_copy(pf_file *file, size_t size, pf_map *ret_map, sluice_error *err)
{
    size_t got = 0;
    uint8_t *copy = aligned_alloc(64, (size + 63) & ~(size_t)63); /* as Arrow buffers are aligned */

    if (copy == NULL)
        return fail_map(ENOMEM, file, err);
    sluice_status status = pf_posix_read(file, 0, copy, size, &got, err);
    if (status == SLUICE_OK)
        pf_map_init(ret_map, copy, got, release_copy, copy);
    else
        free(copy);
    return status;
}

sluice_status pf_posix_map(pf_file *file, pf_map *ret_map, sluice_error *err)
{
    struct stat st;
    void *address;
    int fd = pf_posix_file_of(file)->fd;

    if (fstat(fd, &st) != 0)
        return pf_volume_fail(err, errno, "examining", file->path);
    if (st.st_size == 0) {
        pf_map_init(ret_map, NULL, 0, NULL, NULL);
        return SLUICE_OK;
    }
    if (pf_posix_of(file->volume)->remote || (pf_mappings_count() >= MAPPINGS_MAX && (size_t)st.st_size <= SMALL_FILE))
        return map_by_copy(file, (size_t)st.st_size, ret_map, err);
    if (!pf_mappings_add((uint64_t)st.st_size))
        return fail_map(ENOMEM, file, err);
    address = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_SHARED, fd, 0);
    if (address == MAP_FAILED) {
        pf_mappings_remove((uint64_t)st.st_size);
        return fail_map(errno, file, err);
    }
    pf_map_init(ret_map, address, (size_t)st.st_size, release_map, address);
    return SLUICE_OK;
}
