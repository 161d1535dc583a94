/*
 * Calls for a disk that is almost full: its measurement, and changes that allocate nothing.
 *
 * The space is known only on a writable Linux filesystem. The changes also work on the simulated disk, and give
 * UNSUPPORTED_FILESYSTEM elsewhere.
 */
#ifndef PLATFORM_VOLUME_FULL_DISK_H
#define PLATFORM_VOLUME_FULL_DISK_H

#include "platform/volume/volume.h"

typedef struct pf_disk_space {
    uint64_t free_bytes; /* for a user other than root; 0 if no inode is left */
    uint64_t size_bytes; /* 0: unknown */
} pf_disk_space;

pf_disk_space pf_disk_space_at(const char *path);
pf_disk_space pf_disk_space_of(pf_volume *volume);
sluice_status pf_truncate(pf_file *file, uint64_t size, sluice_error *err); /* the caller syncs */
/* Atomically gives each of two files the other's name. It is durable after pf_sync_dir of both directories. */
sluice_status pf_exchange(pf_volume *volume, const char *one, const char *other, sluice_error *err);

#endif
