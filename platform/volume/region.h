/*
 * The region of a lock file: its first bytes, which the writers of a branch share through the page cache.
 *
 * A lock file is empty until a writer extends it with pf_zero_fill. The region is changed with pf_write and read through a
 * read-only mapping, so a full disk gives an error and no signal. It is never synced. Windows and object stores have none.
 *
 * The length of the file is checked before each use of the mapping. Only a truncation in between can raise SIGBUS.
 */
#ifndef PLATFORM_VOLUME_REGION_H
#define PLATFORM_VOLUME_REGION_H

#include "platform/volume/volume.h"

#define PF_REGION_BYTES 512u

bool pf_volume_has_regions(const pf_volume *volume);
/* A hash of the path by which the volume checks its identity. Requires a volume with regions. */
uint64_t pf_volume_hash_path(pf_volume *volume);
/* Is the file long enough? It is no counted call, and is false on a volume without regions. */
sluice_status pf_file_has_region(pf_file *file, bool *ret_has, sluice_error *err);
/* Tries an exclusive lock on one byte, and then reads the region's first `count` words. One check of the file's full path
 * replaces those of pf_lock and pf_volume_check_identity. False, with no lock held, if the byte is busy, the file has no
 * region, the path no longer leads to it, or a call fails. pf_lock then finds and reports the cause. */
bool pf_try_lock_region(pf_file *file, uint64_t byte, uint64_t *ret_words, size_t count);

#endif
