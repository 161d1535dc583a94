/*
 * The volume port on NTFS's rules: locks, removal and the namespace barrier, written once for the Windows volume and for
 * the simulated disk's NTFS mode (docs/internals/locking.md#ntfs).
 *
 * An implementation points its volumes' `ops` at the `volume` member of a pf_ntfs_ops, fills the five primitives, and puts
 * the functions below into that member. Three of its own operations have further duties:
 *   publish     flushes the file and renames it on the same write-through handle. LIVE_WRITER_CONTENTION for a directory
 *               with an open or mapped file below it
 *   file_close  calls pf_ntfs_unlock_all first
 *   open, stat_path, publish and the primitives answer NOT_FOUND for a file whose deletion is pending
 */
#ifndef PLATFORM_VOLUME_VOLUME_NTFS_H
#define PLATFORM_VOLUME_VOLUME_NTFS_H

#include "platform/volume/volume_impl.h"

#define PF_NTFS_LOCK_BASE (UINT64_C(1) << 63) /* added to every lock's offset: no data lies there */
#define PF_NTFS_GUARD     (PF_NTFS_LOCK_BASE - 1)

typedef struct pf_ntfs_ops {
    pf_volume_ops volume;
    /* LockFileEx without waiting, at exactly these offsets. Either mode works on a handle that only reads. */
    sluice_status (*lock)(pf_file *file, uint64_t start, uint64_t length, pf_lock_mode mode, bool *ret_busy,
                          sluice_error *err);
    /* UnlockFileEx of one range that was locked. */
    sluice_status (*unlock)(pf_file *file, uint64_t start, uint64_t length, sluice_error *err);
    /* Renames a regular file without replacing or flushing; it may be open or mapped. A directory is CORRUPT (EISDIR). */
    sluice_status (*rename)(pf_volume *volume, const char *from, const char *to, sluice_error *err);
    /* Deletes a regular file, or marks it for deletion if it is open. LIVE_WRITER_CONTENTION if it is mapped, or held by
     * a program that does not share deletion. */
    sluice_status (*erase)(pf_volume *volume, const char *path, sluice_error *err);
    /* FlushFileBuffers on a directory. NULL is the one above the root. */
    sluice_status (*flush_dir)(pf_volume *volume, const char *path, sluice_error *err);
} pf_ntfs_ops;

sluice_status pf_ntfs_remove(pf_volume *volume, const char *path, sluice_error *err);
sluice_status pf_ntfs_sync_dir(pf_volume *volume, const char *path, sluice_error *err);
sluice_status pf_ntfs_sync_name(pf_volume *volume, sluice_error *err);
sluice_status pf_ntfs_lock_try(pf_file *file, uint64_t start, uint64_t length, pf_lock_mode mode, bool *ret_busy,
                               sluice_error *err);
sluice_status pf_ntfs_unlock(pf_file *file, uint64_t start, uint64_t length, sluice_error *err);
sluice_status pf_ntfs_lock_is_free(pf_file *file, uint64_t start, uint64_t length, bool *ret_free, sluice_error *err);

/* Windows releases the locks of a closed handle only eventually. A failure is left to that. */
void pf_ntfs_unlock_all(pf_file *file);

#endif
